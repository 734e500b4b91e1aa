import gongji.client.*;
import gongji.v1.*;
import java.nio.file.*;

public class Pay {
    public static void main(String[] args) throws Exception {
        Certificates certificates = Certificates.in(Paths.get(System.getenv("GONGJI_CERTS")));
        try (Client ledger = Client.of(System.getenv("GONGJI_ADDR"), certificates)) {
            Client hospital = ledger.actingAs(Callers.institution(args[0])).within(java.time.Duration.ofMinutes(2));
            for (java.util.Scanner bills = new java.util.Scanner(System.in); bills.hasNext(); ) {
                Settle settle = Settle.newBuilder().setInstitution(args[0])
                    .setBill(bills.next()).setBeneficiary(bills.next()).setAmount(bills.next()).build();
                Path stored = Paths.get(settle.getBill() + ".request");
                if (!Files.exists(stored)) Files.write(stored, hospital.prepare(settle).toByteArray());
                Answer answer = hospital.submit(Transaction.parseFrom(Files.readAllBytes(stored)));
                System.out.println(answer + answer.getEvent(Settled.class).map(paid -> ", cash " + paid.getCash()).orElse(""));
            }
        }
    }
}
