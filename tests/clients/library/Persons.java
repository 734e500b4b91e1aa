import gongji.client.PersonKey;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.List;

/** Computes the ids of a file of vectors with the jar alone, for library.py: Persons FILE */
public class Persons {
    public static void main(String[] arguments) throws Exception {
        List<String> lines = Files.readAllLines(Paths.get(arguments[0]));
        for (String line : lines.subList(1, lines.size())) {
            String[] cells = line.split("\t");
            PersonKey key = PersonKey.of(cells[0]);
            System.out.println(key.fingerprint() + " " + key.person(cells[2], cells[3]));
        }
    }
}
