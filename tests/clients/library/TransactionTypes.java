import gongji.client.*;
import gongji.v1.Transaction;
import java.nio.file.Paths;
import java.time.Duration;
import java.util.Scanner;

/** Prepares and submits each line of `gongji submit --example all`, and prints its outcome, for library.py. */
public class TransactionTypes {
    public static void main(String[] arguments) throws Exception {
        Certificates certificates = Certificates.in(Paths.get(System.getenv("GONGJI_CERTS")));
        try (Client ledger = Client.of(System.getenv("GONGJI_ADDR"), certificates).within(Duration.ofMinutes(2))) {
            for (Scanner lines = new Scanner(System.in, "UTF-8"); lines.hasNextLine(); ) {
                Transaction line = LedgerJson.parse(lines.nextLine(), Transaction.class);
                Scenes.same(line, LedgerJson.parse(LedgerJson.print(line), Transaction.class));
                Object call = line.getField(Transaction.getDescriptor().findFieldByNumber(line.getCallCase().getNumber()));
                Object prepared = LedgerClient.class.getMethod("prepare", call.getClass()).invoke(ledger.actingAs(line.getCaller()), call);
                try {
                    System.out.println(ledger.submit((Transaction) prepared).getOutcome() + " " + line.getCallCase());
                } catch (LedgerException failure) {
                    System.out.println(failure.getKind() + " " + line.getCallCase() + ": " + failure.getMessage());
                }
            }
        }
    }
}
