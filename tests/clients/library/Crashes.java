import gongji.client.*;
import gongji.v1.*;
import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.math.BigDecimal;
import java.nio.file.*;
import java.util.*;

/**
 * Runs the example of a platform with a file for each bill. It runs the timer, prints each bill's aid there and in the ledger, and
 * then works on each line of its input: a message, a bill, a person, an amount, and a fault. That is "kill-N" after the Nth step,
 * "lost-request", "lost-answer", "timer" for a timer that runs before the answer is stored, or anything else for none.
 */
public class Crashes implements Platform.Store {
    private static final Path FOLDER = Paths.get("settlements");
    private static Platform platform;
    private static String fault = "";
    private static int steps;

    public static void main(String[] args) throws Exception {
        Files.createDirectories(FOLDER);
        try (Client client = Client.of(System.getenv("GONGJI_ADDR"), Certificates.in(Paths.get(System.getenv("GONGJI_CERTS"))))) {
            Crashes store = new Crashes();
            LedgerClient ledger = client.within(java.time.Duration.ofMinutes(2));
            String province = args[0].substring(1, 3);
            platform = new Platform(ledger, faulty(ledger), store);
            platform.resend();
            Map<String, BigDecimal> paid = new HashMap<>();
            ledger.reconcile(ReconcileRequest.newBuilder().setArea(province).setDay(args[1]).build(), part ->
                part.getRowsList().forEach(row -> paid.merge(row.getBill(), new BigDecimal(row.getParts().getAid()), BigDecimal::add)));
            for (Platform.Bill bill : store.all()) {
                System.out.printf(Locale.ROOT, "%s %.2f %.2f%n", bill.number, bill.aid, paid.getOrDefault(bill.number, BigDecimal.ZERO));
            }
            System.out.println("differing " + platform.reconcile(province, args[1], new ArrayList<>(), premium -> {}));
            for (Scanner input = new Scanner(System.in); input.hasNext(); ) {
                String message = input.next();
                Platform.Bill bill = bill(message.equals("premium") ? args[0].substring(1, 7) : args[0], Bills.number(input.next()), input.next());
                BigDecimal amount = new BigDecimal(input.next());
                fault = input.next();
                steps = 0;
                try {
                    boolean isDone = true;
                    if (message.equals("change")) isDone = platform.change(store.find("", bill.number), amount, () -> {});
                    else platform.settle(bill, amount, () -> {});
                    System.out.println((isDone ? "answered after " : "refused after ") + steps);
                } catch (IOException overtaken) {
                    System.out.println("overtaken");
                }
            }
        }
    }

    private static Platform.Bill bill(String issuer, String number, String person) {
        Platform.Bill bill = new Platform.Bill();
        bill.issuer = issuer;
        bill.number = number;
        bill.person = person;
        if (issuer.length() == 6) {
            bill.premium = Premium.PREMIUM_RESIDENT;
            bill.year = 2026;
        }
        return bill;
    }

    private static void step() {
        if (fault.equals("kill-" + ++steps)) Runtime.getRuntime().halt(0);
    }

    private static LedgerClient faulty(LedgerClient ledger) {
        Answer unknown = new Answer(Result.newBuilder().setOutcome(Outcome.OUTCOME_UNKNOWN).build());
        Class<?>[] type = {LedgerClient.class};
        return (LedgerClient) Proxy.newProxyInstance(type[0].getClassLoader(), type, (proxy, method, arguments) -> {
            boolean submits = method.getName().equals("submit");
            if (submits && fault.equals("lost-request")) return unknown;
            try {
                Object result = method.invoke(ledger, arguments);
                if (submits) step();
                if (submits && fault.equals("timer")) {
                    fault = "";
                    platform.resend();
                }
                if (submits && fault.equals("lost-answer")) return unknown;
                return result instanceof LedgerClient ? faulty((LedgerClient) result) : result;
            } catch (InvocationTargetException thrown) {
                throw thrown.getCause();
            }
        });
    }

    private List<Platform.Bill> all() throws IOException {
        List<Platform.Bill> bills = new ArrayList<>();
        for (String number : new TreeSet<>(Arrays.asList(FOLDER.toFile().list()))) bills.add(find("", number));
        return bills;
    }

    @Override
    public Platform.Bill find(String institution, String number) throws IOException {
        if (!Files.exists(FOLDER.resolve(number))) return null;
        List<String> lines = Files.readAllLines(FOLDER.resolve(number));
        Platform.Bill bill = bill(lines.get(0), number, lines.get(1));
        bill.aid = new BigDecimal(lines.get(2));
        bill.revision = Integer.parseInt(lines.get(3));
        bill.unsent = Boolean.parseBoolean(lines.get(4));
        return bill;
    }

    @Override
    public List<Platform.Bill> unsent() throws IOException {
        List<Platform.Bill> bills = all();
        bills.removeIf(bill -> !bill.unsent);
        return bills;
    }

    @Override
    public void commit(Platform.Bill bill, Runnable ownPart) throws IOException {
        Platform.Bill stored = find("", bill.number);
        if (bill.revision != (stored == null ? 1 : stored.revision + 1)) throw new IOException("the row has changed");
        Files.write(FOLDER.resolve(bill.number), Arrays.asList(bill.issuer, bill.person, "" + bill.aid, "" + bill.revision, "" + bill.unsent));
        step();
    }
}
