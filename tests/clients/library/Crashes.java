import gongji.client.*;
import gongji.v1.*;
import java.io.*;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.*;
import java.util.*;

/**
 * Runs the example of a platform with a file for each settlement. It recovers, prints its settlements, and then works on
 * each line of its input: a message, a bill, a patient, and a fault. That is "kill-N" after the Nth step, or "lost-request" or
 * "lost-answer", or anything else for none.
 */
public class Crashes implements Platform.Store {
    private static final Path FOLDER = Paths.get("settlements");
    private static String fault = "";
    private static int steps;

    public static void main(String[] args) throws Exception {
        Files.createDirectories(FOLDER);
        try (Client client = Client.of(System.getenv("GONGJI_ADDR"), Certificates.in(Paths.get(System.getenv("GONGJI_CERTS"))))) {
            Crashes store = new Crashes();
            LedgerClient ledger = client.within(java.time.Duration.ofMinutes(2));
            Platform platform = new Platform(ledger, faulty(ledger), store);
            platform.recover();
            for (String bill : bills()) System.out.println(bill + " " + store.find(bill).state + " " + store.find(bill).aid);
            System.out.println("differing " + platform.reconcile(args[0], args[1], bills()));
            for (Scanner input = new Scanner(System.in); input.hasNext(); ) {
                String message = input.next(), bill = input.next(), patient = input.next();
                fault = input.next();
                steps = 0;
                try {
                    if (message.equals("cancel")) platform.cancel(bill, "C" + bill);
                    else if (message.equals("uncancel")) platform.reverseCancellation(bill, "C" + bill);
                    else if (message.equals("reverse")) platform.reverseSettlement(bill);
                    else platform.settle(Settle.newBuilder().setInstitution(args[0]).setBeneficiary(patient).setAmount("7.00")
                        .setBill(bill).setReference("M" + bill).build());
                    System.out.println("answered after " + steps);
                } catch (IOException unknown) {
                    System.out.println("unknown");
                }
            }
        }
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
                if (submits && fault.equals("lost-answer")) return unknown;
                return result instanceof LedgerClient ? faulty((LedgerClient) result) : result;
            } catch (InvocationTargetException thrown) {
                throw thrown.getCause();
            }
        });
    }

    private static Set<String> bills() {
        return new TreeSet<>(Arrays.asList(FOLDER.toFile().list()));
    }

    @Override
    public Platform.Settlement find(String bill) throws IOException {
        if (!Files.exists(FOLDER.resolve(bill))) return null;
        try (ObjectInputStream file = new ObjectInputStream(Files.newInputStream(FOLDER.resolve(bill)))) {
            return (Platform.Settlement) file.readObject();
        } catch (ClassNotFoundException impossible) {
            throw new AssertionError(impossible);
        }
    }

    @Override
    public List<Platform.Settlement> pending() throws IOException {
        List<Platform.Settlement> rows = new ArrayList<>();
        for (String bill : bills()) if (find(bill).pending != null) rows.add(find(bill));
        return rows;
    }

    @Override
    public void commit(Platform.Settlement row) throws IOException {
        try (ObjectOutputStream file = new ObjectOutputStream(Files.newOutputStream(FOLDER.resolve(row.setlId)))) {
            file.writeObject(row);
        }
        step();
    }
}
