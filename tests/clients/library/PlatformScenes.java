import gongji.client.*;
import gongji.client.PlatformException.Kind;
import gongji.v1.GetBillRequest;
import java.math.BigDecimal;
import java.net.*;
import java.nio.file.Paths;
import java.sql.*;
import java.time.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.logging.*;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Platform with Spring's transactions and a real ledger: PlatformScenes NEW-NODE NAME=URL... Each database must be empty. */
public class PlatformScenes {
    private static final BigDecimal SHARE = new BigDecimal("10.00");
    private static final BigDecimal ZERO = new BigDecimal("0.00");
    private static final ZoneOffset BEIJING = ZoneOffset.ofHours(8);
    private static final LocalDate TODAY = LocalDate.now(BEIJING);
    /** On this day, only the settlements know of changes, as for an old bill. */
    private static final LocalDate OTHER_DAY = TODAY.minusDays(2);
    private static final String PATIENT = System.getenv("FATHER");
    private static PersonKey key;
    private static Client ledger;

    /** All bills in a database have numbers that begin with its name. */
    private final String name;
    private final Tills tills;
    private final DataSource pool;
    private volatile boolean poolIsEmpty;
    private Platform platform;

    private PlatformScenes(String name, String url) {
        this.name = name;
        tills = new Tills(url);
        pool = new DriverManagerDataSource(url) {
            @Override
            public Connection getConnection() throws SQLException {
                if (poolIsEmpty) throw new SQLTransientConnectionException("the pool has no free connection");
                return super.getConnection();
            }
        };
    }

    public static void main(String[] arguments) throws Exception {
        Logger.getLogger("").setLevel(Level.SEVERE);
        key = PersonKey.read(Paths.get("person.key"));
        // A busy machine gets three times half a second for the donor check.
        try (Client client = client(Scenes.NODES, Scenes.NODES, Scenes.NODES)) {
            ledger = client;
            PlatformScenes scenes = null;
            PlatformScenes onPostgres = null;
            for (String database : Arrays.copyOfRange(arguments, 1, arguments.length)) {
                scenes = new PlatformScenes(database.split("=")[0], database.split("=", 2)[1]);
                scenes.upgradesTheTablesOfTheLastVersion();
                scenes.create();
                scenes.settlesAndChangesUnderEachIsolation();
                scenes.failuresRollBack();
                scenes.theTimerMendsSlips();
                scenes.theNightMendsOrReportsSlips();
                scenes.theTimerWaitsForASlowTransaction();
                scenes.numbersAreComparedExactly();
                scenes.unfitConnectionsAreRefused();
                if (scenes.name.equals("postgresql")) onPostgres = scenes;
                System.out.println(scenes.name);
            }
            scenes.paysWhileTheOwnNodeIsUnfit(arguments[0]);
            scenes.anotherKeyGivesAWarningAndAnAlert();
            onPostgres.reportsWhenTheLostBillsAreBack();
        }
    }

    private void upgradesTheTablesOfTheLastVersion() throws Exception {
        tills.sql.execute("CREATE TABLE gongji_bills (issuer VARCHAR(12) NOT NULL, bill VARCHAR(64) NOT NULL, caller VARCHAR(12) NOT NULL, "
            + "person VARCHAR(36) NOT NULL, med_type VARCHAR(8), premium INTEGER NOT NULL, premium_year INTEGER NOT NULL, "
            + "aid NUMERIC(15, 2) NOT NULL, revision INTEGER NOT NULL, unsent_since NUMERIC(15), changed NUMERIC(15) NOT NULL, "
            + "PRIMARY KEY (issuer, bill))");
        tills.sql.execute("CREATE TABLE gongji_restores (restored_at NUMERIC(15) NOT NULL)");
        tills.sql.execute("INSERT INTO gongji_restores VALUES (1000), (1000)");
        Client hospital = ledger.actingAs(Callers.institution(Scenes.HOSPITAL));
        for (String old : Arrays.asList("sent", "rolled-back", "has#hash")) {
            String number = Bills.number(name + old);
            Scenes.expect(Answer.Outcome.DONE, hospital.submit(hospital.prepare(
                gongji.v1.ReviseBill.newBuilder().setBill(number).setRevision(1).setBeneficiary(PATIENT).setAmount("10.00").build())));
            boolean stands = !old.equals("rolled-back");
            tills.sql.update("INSERT INTO gongji_bills VALUES (?, ?, ?, ?, '11', 0, 0, ?, 2, " + (old.equals("sent") ? "NULL" : "1") + ", 1)",
                Scenes.HOSPITAL, number, Scenes.HOSPITAL, PATIENT, stands ? SHARE : ZERO);
            if (stands) tills.store(name + old, SHARE, TODAY);
        }
        fails(PlatformException.class, () -> platform(ledger));

        Platform.SCHEMA_UPGRADE.forEach(tills.sql::execute);
        platform = platform(ledger);
        Scenes.same(1, count("gongji_restores WHERE restored_at = 1000"));
        Scenes.same(Arrays.asList("bill " + bill("has#hash") + " has been unsent for an hour"), platform.resend());
        tills.sql.update("UPDATE gongji_bills SET setl_id = ? WHERE setl_id IS NULL", name + "has#hash");
        runTimer();
        stands("has#hash", SHARE);
        stands("rolled-back", ZERO);
        tills.in.plain(() -> change("sent", ZERO));
        stands("sent", ZERO);
        haveKeys();
        for (String table : Arrays.asList("bills", "locks", "restores")) tills.sql.execute("DROP TABLE gongji_" + table);
    }

    private void create() throws Exception {
        Platform.SCHEMA.forEach(tills.sql::execute);
        haveKeys();
        platform = platform(ledger);
        eventually(() -> platform.dryRun(bill("warm"), SHARE).getAmount().equals(SHARE));
    }

    private void haveKeys() throws SQLException {
        try (Connection own = pool.getConnection()) {
            for (String table : Arrays.asList("gongji_bills", "gongji_locks", "gongji_restores")) {
                Scenes.same(true, own.getMetaData().getPrimaryKeys(own.getCatalog(), null, table).next());
            }
        }
    }

    private void settlesAndChangesUnderEachIsolation() throws Exception {
        Scenes.same(SHARE, tills.in.plain(() -> settle("plain")));
        Scenes.same(SHARE, tills.in.repeatable(() -> settle("repeatable")));
        Scenes.same(SHARE, tills.in.serializable(() -> settle("serializable")));
        Scenes.same(SHARE, tills.in.plain(() -> settle("first").min(settle("second"))));
        tills.in.plain(() -> change("plain", ZERO));
        tills.in.repeatable(() -> change("repeatable", ZERO));
        tills.in.serializable(() -> change("serializable", ZERO));
        tills.in.plain(() -> change("plain", SHARE));
        runTimer();
        for (String bill : Arrays.asList("plain", "first", "second")) stands(bill, SHARE);
        for (String bill : Arrays.asList("repeatable", "serializable")) stands(bill, ZERO);
        Scenes.same(3, inLedger("plain").getRevision());
        Scenes.same(0, count("gongji_locks"));
    }

    private void failuresRollBack() throws Exception {
        tills.in.plain(() -> settle("fails"));
        poolIsEmpty = true;
        changeFails(Kind.DATABASE, ZERO);
        poolIsEmpty = false;
        changeFails(Kind.REFUSED, new BigDecimal("9000.00"));
        try (Client nobody = client(closedPort())) {
            Platform usual = platform;
            platform = platform(nobody.inOneRound());
            changeFails(Kind.NO_ANSWER, SHARE.add(SHARE));
            tills.in.plain(() -> change("fails", ZERO));
            platform = usual;
        }
        runTimer();
        stands("fails", ZERO);
    }

    private void changeFails(Kind kind, BigDecimal aid) {
        Scenes.same(kind, fails(PlatformException.class, () -> tills.in.plain(() -> change("fails", aid))).getKind());
        Scenes.same(SHARE, tills.aid(name + "fails"));
    }

    private void theTimerMendsSlips() throws Exception {
        tills.in.plain(() -> platform.settle(tills.transaction(), bill("not-stored"), SHARE));
        tills.in.plain(() -> settle("kept"));
        fails(ArithmeticException.class, () -> tills.in.plain(() -> change("kept", ZERO).divide(ZERO)));
        fails(ArithmeticException.class, () -> tills.in.plain(() -> settle("undone").divide(ZERO)));
        runTimer();
        stands("not-stored", ZERO);
        stands("kept", SHARE);
        stands("undone", ZERO);
    }

    private void theNightMendsOrReportsSlips() throws Exception {
        tills.in.plain(() -> settle("old#1"));
        runTimer();
        tills.store(name + "old#1", ZERO, OTHER_DAY);
        tills.store(name + "cash", ZERO, OTHER_DAY);
        tills.store(name + "never-sent", SHARE, OTHER_DAY);
        Scenes.same(Arrays.asList(bill("never-sent").toString()), new ArrayList<>(platform.reconcile("41", OTHER_DAY, premium -> {})));
        stands("old#1", ZERO);

        tills.in.plain(() -> settle("forgotten"));
        tills.sql.update("DELETE FROM gongji_bills WHERE setl_id = ?", name + "forgotten");
        tills.sql.update("DELETE FROM tills WHERE setl_id = ?", name + "forgotten");
        Set<String> differing = platform.reconcile("41", LocalDate.now(BEIJING), premium -> {});
        Scenes.same(true, differing.contains(bill("forgotten").toString()) && !differing.contains(bill("kept").toString()));
    }

    private void theTimerWaitsForASlowTransaction() throws Exception {
        ExecutorService other = Executors.newSingleThreadExecutor();
        try {
            tills.in.plain(() -> {
                settle("slow");
                Scenes.same(1, other.submit(this::timer).get());
                Future<?> cancellation = other.submit(() -> tills.in.plain(() -> {
                    platform.change(tills.transaction(), bill("slow"), ZERO);
                    return null;
                }));
                Scenes.same(Kind.DATABASE, ((PlatformException) fails(ExecutionException.class, cancellation::get).getCause()).getKind());
                return null;
            });
        } finally {
            other.shutdown();
        }
        runTimer();
        stands("slow", SHARE);
        Scenes.same(1, inLedger("slow").getRevision());
    }

    private void numbersAreComparedExactly() throws Exception {
        for (String bill : Arrays.asList("x", "X", "x ")) Scenes.same(SHARE, tills.in.plain(() -> settle(bill)));
        tills.in.plain(() -> change("X", ZERO));
        runTimer();
        stands("x", SHARE);
        stands("X", ZERO);
        stands("x ", SHARE);
    }

    private void unfitConnectionsAreRefused() throws Exception {
        try (Connection outside = pool.getConnection()) {
            refuses("auto-commit", () -> platform.settle(outside, bill("unfit"), SHARE));
        }
        refuses("read-only", () -> tills.in.readOnly(() -> settle("unfit")));
        if (!name.equals("postgresql")) {
            tills.sql.execute("ALTER TABLE gongji_locks ENGINE MyISAM");
            refuses("InnoDB", () -> tills.in.plain(() -> settle("unfit")));
            tills.sql.execute("DELETE FROM gongji_bills");
            tills.sql.execute("ALTER TABLE gongji_bills CONVERT TO CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci");
            refuses("collation", () -> platform(ledger));
        }
        Scenes.fails(LedgerException.Kind.ABSENT, () -> inLedger("unfit"));
    }

    private void paysWhileTheOwnNodeIsUnfit(String newNode) throws Exception {
        try (ServerSocket silent = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            String hung = "127.0.0.1:" + silent.getLocalPort();
            String[][] unfit = {{newNode, closedPort()}, {hung, hung}, {closedPort(), newNode}};
            for (String[] two : unfit) {
                try (Client three = client(two[0], two[1], Scenes.NODES)) {
                    platform = platform(three);
                    tills.sql.update("UPDATE gongji_bills SET unsent_since = changed");
                    Scenes.same(0, timer());
                    Scenes.same(SHARE, tills.in.plain(() -> settle("via-" + two[0])));
                }
            }
        }
    }

    private void anotherKeyGivesAWarningAndAnAlert() throws Exception {
        platform = new Platform(ledger, PersonKey.of("the-key-of-a-test"), pool, tills);
        Aid aid = tills.in.plain(() -> platform.settle(tills.transaction(), bill("other-key"), SHARE));
        Scenes.same("0.00 本次未使用共济支付：人员密钥与共济账本不一致", aid.toString());
        Scenes.same(true, platform.resend().get(0).contains("REASON_WRONG_PERSON_KEY"));
    }

    private void reportsWhenTheLostBillsAreBack() throws Exception {
        Scanner operator = new Scanner(System.in, "UTF-8");
        platform = platform(ledger);
        System.out.println("save");
        operator.nextLine();
        Scenes.same(SHARE, tills.in.plain(() -> settle("lost")));
        System.out.println("restore");
        operator.nextLine();

        // The warnings and alerts say why, if the platform does not find the restored ledger.
        Logger.getLogger("").setLevel(Level.WARNING);
        eventually(() -> {
            java.util.List<String> alerts = platform.resend();
            alerts.forEach(System.err::println);
            return alerts.isEmpty() && count("gongji_restores") == 1;
        });
        Scenes.same(count("gongji_bills WHERE unsent_since > 0") == 0, hasBills());
        eventually(() -> timer() == 0 && hasBills());
        stands("lost", SHARE);
    }

    private static boolean hasBills() throws LedgerException {
        return ledger.getRestore(gongji.v1.GetRestoreRequest.newBuilder().setProvince("41").build()).getRestore().getChecklist().getHasBills();
    }

    private Platform platform(LedgerClient client) {
        return new Platform(client, key, pool, tills);
    }

    private Bill bill(String bill) {
        return Bill.of(Scenes.HOSPITAL, name + bill, PATIENT, "11");
    }

    private BigDecimal settle(String bill) {
        BigDecimal aid = platform.settle(tills.transaction(), bill(bill), SHARE).getAmount();
        tills.store(name + bill, aid, TODAY);
        return aid;
    }

    /** The settlement changes first, so that only a rollback undoes that. */
    private BigDecimal change(String bill, BigDecimal aid) {
        tills.store(name + bill, aid, TODAY);
        platform.change(tills.transaction(), bill(bill), aid);
        return aid;
    }

    /** Runs the timer as if its ten seconds were over. Returns the number of rows that stay unsent. */
    private int timer() {
        tills.sql.update("UPDATE gongji_bills SET changed = changed - 10000");
        platform.resend();
        return count("gongji_bills WHERE unsent_since > 0");
    }

    private void runTimer() throws Exception {
        eventually(() -> timer() == 0);
    }

    private int count(String rows) {
        return tills.sql.queryForObject("SELECT COUNT(*) FROM " + rows, Integer.class);
    }

    private gongji.v1.BillRecord inLedger(String bill) throws LedgerException {
        return ledger.getBill(GetBillRequest.newBuilder().setIssuer(Scenes.HOSPITAL).setBill(Bills.number(name + bill)).build()).getBill();
    }

    private void stands(String bill, BigDecimal aid) throws LedgerException {
        String own = Objects.toString(tills.aid(name + bill), "0.00");
        Scenes.same(name + bill + " " + aid + " " + aid, name + bill + " " + own + " " + inLedger(bill).getAid());
    }

    private static Client client(String... addresses) throws Exception {
        return Scenes.client(String.join(",", addresses), Paths.get("gateway"));
    }

    private static String closedPort() throws Exception {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return "127.0.0.1:" + socket.getLocalPort();
        }
    }

    private static void eventually(Callable<Boolean> condition) throws Exception {
        for (Instant end = Instant.now().plusSeconds(60); !condition.call(); Thread.sleep(100)) {
            if (Instant.now().isAfter(end)) throw new AssertionError("not within a minute");
        }
    }

    private static void refuses(String words, Callable<?> call) {
        String message = fails(IllegalStateException.class, call).getMessage();
        if (!message.contains(words)) throw new AssertionError(message);
    }

    private static <T extends Exception> T fails(Class<T> kind, Callable<?> call) {
        try {
            throw new AssertionError("no " + kind.getSimpleName() + ", but " + call.call());
        } catch (Exception failure) {
            if (!kind.isInstance(failure)) throw new AssertionError("no " + kind.getSimpleName(), failure);
            return kind.cast(failure);
        }
    }
}
