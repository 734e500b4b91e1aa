package gongji.client;

import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertThrows;

import java.util.Arrays;
import org.junit.Test;

/** Which clusters a restore replaces. */
public class SuccessionTest {
    @Test
    public void onlyTheLedgerWithTheMostAddressesIsUsed() throws Exception {
        Succession succession = new Succession();
        Cluster real = new Cluster("1", "1"), stray = new Cluster("2", "2");
        succession.note("a", stray);
        succession.note("b", real);
        assertThrows(Failure.class, () -> succession.check("b", real));
        succession.note("c", real);
        succession.check("b", real);
        assertThrows(Failure.class, () -> succession.check("a", stray));
    }

    @Test
    public void onlyALaterRestoreOfTheSameLedgerReplacesACluster() throws Exception {
        Succession succession = new Succession();
        // The first cluster's clock was ahead.
        for (String cluster : Arrays.asList("9", "5", "4")) succession.note("a", new Cluster("9", cluster));
        for (Cluster replaced : Arrays.asList(new Cluster("9", "9"), new Cluster("9", "4"),
                new Cluster("", "9"), new Cluster("", "4"))) {
            assertFalse(assertThrows(Failure.class, () -> succession.check("a", replaced)).mayHaveReached());
        }
        for (Cluster other : Arrays.asList(new Cluster("9", "5"), new Cluster("9", "6"), new Cluster("1", "1"),
                new Cluster("", "5"), new Cluster("", ""))) {
            succession.check("a", other);
        }
    }
}
