package gongji.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertNotNull;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import java.io.File;
import java.util.Collections;
import java.util.Scanner;
import java.util.Set;
import java.util.TreeSet;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.Test;

/** The contents of the finished jar. */
public class JarTest {
    private static File source() throws Exception {
        return new File(Client.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    }

    private static Set<String> all(String pattern, String text) {
        Set<String> found = new TreeSet<>();
        for (Matcher match = Pattern.compile(pattern).matcher(text); match.find(); ) found.add(match.group());
        return found;
    }

    @Test
    public void theTestsHaveTheJarAndNoneOfItsLibraries() throws Exception {
        assertTrue(source().toString(), source().isFile());
        for (String name : new String[] {"com.google.protobuf.Message", "com.google.gson.Gson", "okhttp3.Call", "org.bouncycastle.crypto.Mac"}) {
            assertThrows(name, ClassNotFoundException.class, () -> Class.forName(name));
        }
    }

    @Test
    public void protobufKeepsTheClassesThatNoOtherRefersTo() throws Exception {
        Class.forName("gongji.shaded.protobuf.ExtensionSchemaFull");
        Class.forName("gongji.shaded.protobuf.Api");
    }

    @Test
    public void eachLibraryIsRenamedAndHasItsNoticeAndLicence() throws Exception {
        try (JarFile jar = new JarFile(source())) {
            Set<String> libraries = new TreeSet<>();
            for (JarEntry entry : Collections.list(jar.entries())) {
                if (entry.isDirectory() || entry.getName().matches("META-INF/(MANIFEST.MF|LICENSE|NOTICE|licenses/.*)")) continue;
                assertTrue(entry.getName(), entry.getName().matches("gongji/(client|v1|shaded)/.*\\.class"));
                libraries.addAll(all("gongji\\.shaded\\.\\w+", entry.getName().replace('/', '.')));
            }
            String notice = new Scanner(jar.getInputStream(jar.getEntry("META-INF/NOTICE")), "UTF-8").useDelimiter("\\A").next();
            assertEquals(libraries, all("gongji\\.shaded\\.\\w+", notice));
            assertFalse(notice, notice.contains("${"));
            for (String licence : all("META-INF/[\\w/.]+", notice)) assertNotNull(licence, jar.getEntry(licence));
        }
    }
}
