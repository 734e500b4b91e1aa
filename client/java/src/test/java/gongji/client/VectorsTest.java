package gongji.client;

import static org.junit.Assert.assertArrayEquals;
import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import gongji.v1.Transaction;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import java.util.stream.Collectors;
import org.junit.Test;

/** The forms that all programs must agree on. */
public class VectorsTest {
    private static List<String> vectors(String file) throws Exception {
        return Files.readAllLines(Paths.get("../../tests/vectors", file));
    }

    @Test
    public void personsHaveTheIdsOfTheVectors() throws Exception {
        List<String> lines = vectors("persons.tsv");
        assertTrue(lines.size() > 5);
        for (String line : lines.subList(1, lines.size())) {
            String[] cells = line.split("\t");
            for (String file : new String[] {cells[0], "\ufeff \u3000" + cells[0] + "\r\n"}) {
                assertEquals(cells[1], PersonKey.of(file).fingerprint());
                assertEquals(line, cells[4], PersonKey.of(file).person(cells[2], cells[3]));
            }
        }
        assertThrows(IllegalArgumentException.class, () -> PersonKey.of(" \n"));
    }

    @Test
    public void documentsHaveTheVerdictsOfTheVectors() throws Exception {
        List<String> lines = vectors("documents.tsv");
        assertTrue(lines.size() > 40);
        for (String line : lines.subList(1, lines.size())) {
            String[] cells = line.split("\t");
            String fault = cells[3].replaceAll("(?<=.)([A-Z])", "_$1").toUpperCase(Locale.ROOT);
            assertEquals(line, cells[2].equals("good") ? cells[4] : fault, idOrFault(cells[0], cells[1], OddNumbers.REFUSE));
            assertEquals(line, cells[2].equals("refused") ? fault : cells[4], idOrFault(cells[0], cells[1], OddNumbers.ADMIT));
        }
        assertThrows(InvalidDocumentException.class, () -> PersonKey.of("made-up-key").person("01", "110105194912310021"));
    }

    private static String idOrFault(String type, String number, OddNumbers odd) {
        try {
            return PersonKey.of("made-up-key").person(type, number, odd);
        } catch (InvalidDocumentException refused) {
            return refused.fault().name();
        }
    }

    @Test
    public void sealedTransactionsHaveTheBytesOfTheVectors() throws Exception {
        List<String> hex = vectors("seal.json").stream().map(line -> line.replaceAll("[ \",]", ""))
            .filter(line -> line.matches("[0-9a-f]+")).collect(Collectors.toList());
        assertEquals(4, hex.size());
        for (int i = 0; i < 2; i++) {
            Transaction sent = Transaction.parseFrom(new BigInteger(hex.get(i), 16).toByteArray());
            assertArrayEquals(new BigInteger(hex.get(i + 2), 16).toByteArray(), Seals.withDefaults(sent).toByteArray());
        }
    }

    @Test
    public void aRequestIdIsAUuidOfVersionSevenWithItsTime() {
        long before = System.currentTimeMillis();
        UUID id = UUID.fromString(Values.newRequestId());
        assertEquals(7, id.version());
        assertEquals(2, id.variant());
        assertEquals(before, id.getMostSignificantBits() >>> 16, 600_000);
    }

    @Test
    public void amountsAreNeverRounded() {
        assertEquals("98.60", Values.yuan(new BigDecimal("98.6")));
        assertEquals("98.60", Values.yuan(new BigDecimal("98.6000")));
        assertEquals("1000.00", Values.yuan(new BigDecimal("1E+3")));
        assertThrows(IllegalArgumentException.class, () -> Values.yuan(new BigDecimal("98.605")));
    }

    @Test
    public void unusableAddressesAreRefusedAtOnce() {
        Client.of("http://127.0.0.1:7701, http://[::1]:7701/", null).close();
        for (String wrong : new String[] {"", "http://localhost", "http://localhost:1,", "grpc://localhost:1", "localhost:1",
            "http://localhost.example:1"}) {
            assertThrows(wrong, IllegalArgumentException.class, () -> Client.of(wrong, null));
        }
    }
}
