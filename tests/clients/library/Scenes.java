import gongji.client.*;
import gongji.client.Answer.Outcome;
import gongji.client.LedgerException.Kind;
import gongji.shaded.protobuf.Message;
import gongji.v1.*;
import java.io.PrintStream;
import java.lang.reflect.Method;
import java.net.*;
import java.nio.file.*;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;

/** Uses the jar with real nodes, for library.py: Scenes SCENE ARGUMENT... */
public class Scenes {
    static final String HOSPITAL = "H41010000001", NODES = System.getenv("GONGJI_ADDR"), PATIENT = System.getenv("PATIENT");
    static final Path CERTS = Paths.get(System.getenv("GONGJI_CERTS"));

    static Client client(String nodes, Path certs) throws Exception {
        return Client.of(nodes, Certificates.in(certs)).actingAs(Callers.institution(HOSPITAL)).within(Duration.ofMinutes(2));
    }

    /** Without a bill, only the request id protects from a second payment. */
    static Settle settle(String amount, String reference) {
        return Settle.newBuilder().setInstitution(HOSPITAL).setBeneficiary(PATIENT).setAmount(amount).setReference(reference).build();
    }

    static void same(Object expected, Object found) {
        if (!expected.equals(found)) throw new AssertionError("expected " + expected + ", found " + found);
    }

    static Answer expect(Outcome outcome, Answer answer) {
        if (answer.getOutcome() != outcome) throw new AssertionError("expected " + outcome + ", found " + answer);
        return answer;
    }

    static LedgerException fails(Kind kind, Callable<?> call) throws Exception {
        try {
            throw new AssertionError("expected " + kind + ", found " + call.call());
        } catch (LedgerException failure) {
            if (failure.getKind() != kind) throw new AssertionError("expected " + kind + ", found " + failure.getKind(), failure);
            return failure;
        }
    }

    static int payments(Client ledger, String reference) throws Exception {
        return ledger.findPayment(FindPaymentRequest.newBuilder().setInstitution(HOSPITAL).setReference(reference).build()).getPaymentsCount();
    }

    static void outcomes(Client ledger) throws Exception {
        Transaction payment = ledger.prepare(settle("98.60", "outcomes"));
        Result forecast = ledger.forecast(ForecastRequest.newBuilder().setTransaction(payment).build()).getResult();
        same("98.60", new Answer(forecast).getEvent(Settled.class).get().getOwn());
        same(Optional.empty(), ledger.receipt(payment.getRequestId()));
        same("0.00", expect(Outcome.DONE, ledger.submit(payment)).getEvent(Settled.class).get().getCash());
        same(true, expect(Outcome.DONE, ledger.submit(payment)).getResult().getRepeated());
        expect(Outcome.DONE, ledger.receipt(payment.getRequestId()).get());
        Answer reused = expect(Outcome.CONFLICT, ledger.submit(payment.toBuilder().setSettle(settle("1.00", "outcomes")).build()));
        expect(Outcome.DONE, new Answer(reused.getResult().getFirst()));
        expect(Outcome.DONE, ledger.submit(ledger.prepare(Reverse.newBuilder().setOriginal(payment.getRequestId()).build())));
        same(Optional.empty(), expect(Outcome.REVERSED, ledger.submit(payment)).getEvent(Settled.class));

        Settle tooMuch = settle("900000.00", "refused").toBuilder().setAllOrNothing(true).build();
        same(true, expect(Outcome.REFUSED, ledger.submit(ledger.prepare(tooMuch))).getReasonText().getZh().matches(".*\\p{IsHan}.*"));
        same(true, fails(Kind.MALFORMED, () -> ledger.submit(ledger.prepare(settle("1.5", "wrong")))).getMessage().contains("settle.amount"));
        Transaction forbidden = ledger.actingAs(Callers.national()).prepare(RegisterArea.newBuilder().setArea("410200").build());
        same(Reason.REASON_CALLER_NOT_YOURS, fails(Kind.REJECTED, () -> ledger.submit(forbidden)).getReason());
        fails(Kind.ABSENT, () -> ledger.getPayment(GetPaymentRequest.newBuilder().setPayment("999999-0").build()));
    }

    /** An agency's desk names its clerk and the approver, and finds them again. */
    static void desk(Path folder) throws Exception {
        try (Client office = client(NODES, folder).actingAs(Callers.national())) {
            Transaction area = office.prepare(RegisterArea.newBuilder().setArea("410300").build());
            same(true, fails(Kind.MALFORMED, () -> office.sentBy("\u674e").submit(area)).getMessage().contains("gongji-staff"));
            Result done = expect(Outcome.DONE, office.sentBy("wu.min").approvedBy("he.jun").submit(area)).getResult();
            String id = done.getIndex() + "-" + done.getPlace();
            Sender sender = office.getDecision(GetDecisionRequest.newBuilder().setDecision(id).build()).getDecision().getSender();
            same("national wu.min he.jun", sender.getName() + " " + sender.getStaff() + " " + sender.getApprover());
            // The client from which the clerk's was made names nobody.
            expect(Outcome.DONE, office.submit(office.prepare(RegisterArea.newBuilder().setArea("410400").build())));
            ListDecisionsResponse hers = office.listDecisions(ListDecisionsRequest.newBuilder().setStaff("wu.min").build());
            same(1, hers.getDecisionsCount());
            same(id, hers.getDecisions(0).getDecision());
        }
    }

    static void threads(Client ledger) throws Exception {
        Transaction payment = ledger.prepare(settle("1.00", "threads"));
        ExecutorService threads = Executors.newFixedThreadPool(8);
        Callable<Answer> pay = () -> ledger.submit(payment);
        for (Future<Answer> answer : threads.invokeAll(Collections.nCopies(32, pay))) expect(Outcome.DONE, answer.get());
        threads.shutdown();
        same(1, payments(ledger, "threads"));
    }

    /** The first address takes connections and says nothing, like a frozen node. */
    static void memory() throws Exception {
        try (ServerSocket mute = new ServerSocket(0, 100, InetAddress.getLoopbackAddress())) {
            String address = "127.0.0.1:" + mute.getLocalPort();
            try (Client ledger = client(address + "," + NODES, CERTS)) {
                for (int i = 0; i < 20; i++) same(1, payments(ledger, "threads"));
            }
            int connections = 0;
            mute.setSoTimeout(200);
            try {
                for (; ; connections++) mute.accept().close();
            } catch (SocketTimeoutException all) {
                if (connections >= 10) throw new AssertionError(connections + " of 20 calls began at the silent node");
            }
            try (Client ledger = client(address, CERTS).within(Duration.ofMillis(300))) {
                fails(Kind.NOT_SENT, () -> ledger.submit(ledger.prepare(settle("1.00", "never"))));
            }
        }
    }

    /** Nothing is sent if one end refuses the other's certificate, and the client says why. */
    static void refusedCertificate(String folder, String word) throws Exception {
        try (Client ledger = client(NODES, Paths.get(folder))) {
            Transaction payment = ledger.prepare(settle("1.00", "never"));
            // On a busy machine, the last attempt may end before the handshake.
            for (long millis = 200; ; millis += millis / 4) {
                Client hasty = ledger.within(Duration.ofMillis(millis));
                String message = fails(Kind.NOT_SENT, () -> hasty.submit(payment)).getMessage();
                if (message.matches("(?is).*(" + word + ").*")) return;
                if (millis > 20_000) throw new AssertionError(message);
            }
        }
    }

    /** A client whose certificate is refused goes on as soon as its folder has a good one. */
    static void renewal(Path folder) throws Exception {
        try (Client ledger = client(NODES, folder)) {
            fails(Kind.NO_ANSWER, () -> payments(ledger.within(Duration.ofMillis(300)), "threads"));
            try (DirectoryStream<Path> files = Files.newDirectoryStream(CERTS)) {
                for (Path file : files) Files.write(folder.resolve(file.getFileName()), Files.readAllBytes(file));
            }
            same(1, payments(ledger, "threads"));
        }
    }

    /** A node freezes with a payment in its socket. */
    static void unknown(String node, String process) throws Exception {
        try (Client ledger = client(node, CERTS)) {
            Transaction payment = ledger.prepare(settle("1.00", "unknown"));
            for (Answer answer = null; answer == null; ) {
                same(0, payments(ledger, "unknown"));
                new ProcessBuilder("sh", "-c", "kill -STOP " + process).start().waitFor();
                Thread.sleep(200);
                try {
                    answer = ledger.within(Duration.ofSeconds(1)).submit(payment);
                    if (answer.getOutcome() != Outcome.DONE) expect(Outcome.UNKNOWN, answer);
                } catch (LedgerException tooBusyToSend) {
                    same(Kind.NOT_SENT, tooBusyToSend.getKind());
                } finally {
                    new ProcessBuilder("sh", "-c", "kill -CONT " + process).start().waitFor();
                }
            }
            expect(Outcome.DONE, ledger.submit(payment));
            same(1, payments(ledger, "unknown"));
        }
    }

    /** Prints the bill and the amount of each row of these days. */
    static void days(Client ledger, List<String> days) throws Exception {
        for (String day : days) {
            ledger.reconcile(ReconcileRequest.newBuilder().setInstitution(HOSPITAL).setDay(day).build(),
                part -> part.getRowsList().forEach(row -> System.out.println(row.getBill() + " " + row.getParts().getAmount())));
        }
    }

    /** Prints the payments of the feed. Another thread closes it after the last one. */
    static void follow(Client ledger, int payments) throws Exception {
        Feed feed = ledger.feed(1);
        feed.next().getEvents().forEach(Scenes::print);
        System.out.println("open");
        while (printed < payments) feed.next().getEvents().forEach(Scenes::print);
        new Thread(feed::close).start();
        fails(Kind.STOPPED, () -> {
            for (; ; ) feed.next().getEvents().forEach(Scenes::print);
        });
    }

    static int printed;

    static void print(FeedEvent event) {
        if (!event.getEvent().hasSettled()) return;
        System.out.println(event.getEvent().getSettled().getPayment());
        printed++;
    }

    /** The reader has been past the index of a restore. The restored node wants seals. */
    static void restored(Client ledger, long kept, long next) throws Exception {
        Feed past = ledger.feed(next);
        LedgerException told = fails(Kind.RESTORED, () -> {
            for (; ; ) same(0, past.next().getEvents().size());
        });
        same(kept + 1, ((RestoredException) told).getFirstLost());
        Feed again = ledger.feed(kept + 1), fresh = ledger.feedFromNow();
        fresh.next();
        Transaction.Builder payment = ledger.prepare(settle("7.00", "sealed")).toBuilder();
        payment.setNotAfter(Values.timestamp(Instant.now().plusSeconds(600).plusNanos(123)));
        Settled paid = expect(Outcome.DONE, ledger.submit(payment.build())).getEvent(Settled.class).get();
        for (Feed feed : Arrays.asList(again, fresh)) {
            List<FeedEvent> events;
            do events = feed.next().getEvents(); while (events.isEmpty());
            same(paid.getPayment(), events.get(0).getEvent().getSettled().getPayment());
        }
    }

    /** The old cluster runs again beside the restored one, which may as well be a rehearsal. */
    static void rivals(Client restored, String old) throws Exception {
        try (Client both = client(old + "," + NODES, CERTS); Client before = client(old, CERTS)) {
            expect(Outcome.DONE, before.submit(before.prepare(settle("1.00", "before"))));
            Client hasty = both.within(Duration.ofSeconds(5));
            LedgerException refused = fails(Kind.NOT_SENT, () -> hasty.submit(hasty.prepare(settle("1.00", "rivals"))));
            same(true, refused.getMessage().contains("rehearsal"));
            same(0, payments(before, "rivals") + payments(restored, "rivals"));
        }
    }

    /** One node of the old cluster runs again, and its address comes first. */
    static void successor(Client restored, String old) throws Exception {
        try (Client both = client(old + "," + NODES, CERTS)) {
            Feed feed = both.feedFromNow();
            feed.next();
            Settled paid = expect(Outcome.DONE, both.submit(both.prepare(settle("1.00", "both")))).getEvent(Settled.class).get();
            same(1, payments(restored, "both"));
            List<FeedEvent> events;
            do events = feed.next().getEvents(); while (events.isEmpty());
            same(paid.getPayment(), events.get(0).getEvent().getSettled().getPayment());
        }
    }

    /** Each line has a query, its request and the answer of the HTTP port. Prints the library's answer, and the port's as it was read. */
    static void json(Client ledger) throws Exception {
        PrintStream out = new PrintStream(System.out, true, "UTF-8");
        for (Scanner lines = new Scanner(System.in, "UTF-8"); lines.hasNextLine(); ) {
            String[] cells = lines.nextLine().split("\t");
            Method query = Arrays.stream(LedgerClient.class.getMethods()).filter(it -> it.getName().equals(cells[0])).findAny().get();
            Message request = LedgerJson.parse(cells[1], query.getParameterTypes()[0].asSubclass(Message.class));
            Message answer = (Message) query.invoke(ledger, request);
            out.println(LedgerJson.print(answer));
            out.println(LedgerJson.print(LedgerJson.parse(cells[2], answer.getClass())));
        }
    }

    static void noThreadIsLeft() {
        Thread.getAllStackTraces().forEach((thread, stack) -> {
            boolean isOurs = thread.getName().matches("(?i).*(gongji|okhttp|okio).*") || Arrays.toString(stack).contains("gongji.shaded");
            if (!isOurs) return;
            System.err.println(thread + " has outlived its client: " + Arrays.toString(stack));
            System.exit(1);
        });
    }

    public static void main(String[] arguments) throws Exception {
        try (Client ledger = client(NODES, CERTS)) {
            switch (arguments[0]) {
                case "calls":
                    outcomes(ledger);
                    threads(ledger);
                    desk(Paths.get(arguments[5]));
                    memory();
                    refusedCertificate(arguments[1], "certification path|signature|trust anchor");
                    refusedCertificate(arguments[2], "alert|not accepted");
                    renewal(Paths.get(arguments[2]));
                    unknown(arguments[3], arguments[4]);
                    same(0, payments(ledger, "never"));
                    break;
                case "json": json(ledger); break;
                case "days": days(ledger, Arrays.asList(arguments).subList(1, arguments.length)); break;
                case "follow": follow(ledger, Integer.parseInt(arguments[1])); break;
                case "restored": restored(ledger, Long.parseLong(arguments[1]), Long.parseLong(arguments[2])); break;
                case "rivals": rivals(ledger, arguments[1]); break;
                case "successor": successor(ledger, arguments[1]); break;
                default: throw new AssertionError(arguments[0]);
            }
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        noThreadIsLeft();
    }
}
