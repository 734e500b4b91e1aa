import gongji.client.*;
import gongji.v1.*;
import java.nio.file.*;

public class Pay {
    public static void main(String[] args) throws Exception {
        Certificates certificates = Certificates.in(Paths.get(System.getenv("GONGJI_CERTS")));
        try (Client ledger = Client.of(System.getenv("GONGJI_ADDR"), certificates)) {
            Client hospital = ledger.actingAs(Callers.institution(args[0])).within(java.time.Duration.ofMinutes(2));
            for (java.util.Scanner bills = new java.util.Scanner(System.in); bills.hasNext(); ) {
                ReviseBill first = ReviseBill.newBuilder().setRevision(1)
                    .setBill(bills.next()).setBeneficiary(bills.next()).setAmount(bills.next()).build();
                Answer answer = hospital.submit(hospital.prepare(first));
                System.out.println(answer + answer.getEvent(BillRevised.class).map(bill -> ", aid " + bill.getAid()).orElse(""));
            }
        }
    }
}
