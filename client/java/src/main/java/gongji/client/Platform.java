package gongji.client;

import gongji.client.BillTable.Row;
import gongji.client.PlatformException.Kind;
import gongji.v1.BillRevised;
import gongji.v1.CheckDonorsResponse;
import gongji.v1.Consistency;
import gongji.v1.ForecastResponse;
import gongji.v1.Local;
import gongji.v1.ReconcileRow;
import gongji.v1.ReplyHeader;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import javax.sql.DataSource;

/**
 * Lets relatives pay the bills of a province's platform, as docs/province/platform.md describes. Any number of threads and instances may use it.
 *
 * <p>Your {@link Settlements} are the truth. Before the ledger hears of a bill, your transaction takes a lock, and the bill is marked as unsent on
 * another connection. Once your transaction has ended, {@link #resend} brings the ledger to whatever it has committed.
 *
 * <p>All failures are unchecked: a {@link PlatformException}, or an {@link IllegalStateException} for an unfit connection.
 */
public final class Platform {
    /** The statements that create its tables. */
    public static final List<String> SCHEMA = Schema.CREATE;
    /** The statements that upgrade the tables of version 0.7.0. */
    public static final List<String> SCHEMA_UPGRADE = Schema.UPGRADE;

    private static final Consistency LOCAL = Consistency.newBuilder().setLocal(Local.getDefaultInstance()).build();
    private static final Consistency LINEARIZABLE = Consistency.getDefaultInstance();
    /** The time after which the timer seldom has to wait for a row's lock. */
    private static final Duration SETTLED = Duration.ofSeconds(10);
    /** Allows for the difference between clocks. */
    private static final Duration MARGIN = Duration.ofMinutes(5);
    private static final Duration ALARM = Duration.ofHours(1);
    private static final ZoneOffset BEIJING = ZoneOffset.ofHours(8);

    private final BillCalls ledger;
    private final Database database;
    private final BillTable table;
    private final Locks locks;
    private final Settlements settlements;
    /** The time of the last restore whose rows are marked. */
    private volatile long restoredAt;
    /** The time by which they were marked, until the ledger knows that they are sent. Otherwise 0. */
    private volatile long markedAt;

    /**
     * Creates an instance, and checks its tables. Call {@link #resend} before the first bill, which also opens the connections.
     *
     * @param ledger a client with the address of the province's own node, and then those of two other provinces
     * @param key the key with which you compute the ids of patients
     * @param pool a pool for this class alone, with auto-commit, on the database of your transactions
     */
    public Platform(LedgerClient ledger, PersonKey key, DataSource pool, Settlements settlements) {
        this.ledger = new BillCalls(ledger.stating(key));
        this.database = new Database(pool);
        this.table = new BillTable(database);
        this.locks = new Locks(database);
        this.settlements = settlements;
        Schema.check(database);
    }

    /** The aid that a new bill would get (2206). It may have any number. */
    public Aid dryRun(Bill bill, BigDecimal share) {
        return dryRun(null, bill, share, BillCalls.deadline());
    }

    /**
     * Settles a new bill (2207). Store its aid in your transaction.
     *
     * @throws PlatformException if the database has failed
     */
    public Aid settle(Connection transaction, Bill bill, BigDecimal share) {
        long deadline = BillCalls.deadline();
        Locks.requireTransaction(transaction);
        Aid forecast = dryRun(transaction, bill, share, deadline);
        if (forecast.getAmount().signum() == 0) return forecast;
        Row row = rowOf(bill);
        String lock = locks.take(transaction);
        locks.await(row.lock);
        try {
            BigDecimal aid = send(row, lock, share, false, deadline);
            table.noteAnswer(row, aid);
            return Aid.of(aid);
        } catch (PlatformException failure) {
            if (failure.getKind() == Kind.DATABASE) throw failure;
            return cash(bill, failure);
        }
    }

    /**
     * Sets the aid that is to stand after a cancellation (2208), a refund or a reversal (2601). Call it for any bill, and store that aid in your
     * transaction.
     *
     * @throws PlatformException if the change is refused, more aid has no answer, or the database has failed
     */
    public void change(Connection transaction, Bill bill, BigDecimal aid) {
        long deadline = BillCalls.deadline();
        Locks.requireTransaction(transaction);
        Row row = rowOf(bill);
        locks.await(row.lock);
        int direction = aid.compareTo(committedAid(bill));
        if (direction == 0 && (row.revision == 0 || row.unsentSince == null && row.ledgerHas(aid))) return;
        try {
            table.noteAnswer(row, send(row, locks.take(transaction), aid, true, deadline));
        } catch (PlatformException failure) {
            // Money can be given back later, but only the ledger promises more.
            if (failure.getKind() == Kind.DATABASE || direction > 0 || direction < 0 && failure.getKind() == Kind.REFUSED) throw failure;
            warnUnsent(row, failure);
        }
    }

    /**
     * Brings the ledger to the committed aid of the unsent bills, and tells it when a restore lacks none. Call it every minute.
     *
     * @return the texts of alerts: for each bill that has been unsent for an hour, and for a wrong request, certificate, clock or key
     */
    public List<String> resend() {
        try {
            noteRestore(ledger.header());
            mend(table.select("unsent_since > 0 AND changed <= ?", System.currentTimeMillis() - SETTLED.toMillis()), BillCalls::deadline);
            reportRepeated();
        } catch (PlatformException failure) {
            if (failure.getKind() == Kind.DATABASE) throw failure;
            Retry.LOG.warning("no bill is sent again now: " + failure.getMessage());
        }
        List<String> alerts = new ArrayList<>();
        ledger.takeRejection().ifPresent(rejection -> alerts.add("the ledger rejects this platform's calls: " + rejection));
        for (Row row : table.select("unsent_since <= ?", System.currentTimeMillis() - ALARM.toMillis())) {
            alerts.add("bill " + row.bill + " has been unsent for an hour");
        }
        return alerts;
    }

    /**
     * Compares the bills that have changed on a day, in the ledger or in the platform, and brings the ledger to their committed aid.
     *
     * @param premiums gets the rows of all premiums, also of those from the app and the counters
     * @return the issuers and numbers of the bills that still differ
     */
    public Set<String> reconcile(String province, LocalDate day, Consumer<ReconcileRow> premiums) {
        // The keys are an issuer and a number in the ledger.
        Map<List<String>, BigDecimal> standing = new HashMap<>();
        ledger.readDay(province, day, row -> {
            boolean isPremium = row.getInstitution().isEmpty();
            if (isPremium) premiums.accept(row);
            if (row.getBill().isEmpty()) return;
            // A premium from the app may have the number of a bill, so only the bill itself can tell.
            standing.put(Arrays.asList(isPremium ? province : row.getInstitution(), row.getBill()), isPremium ? null : new BigDecimal(row.getStandingAid()));
        });
        Map<List<String>, String> setlIds = new HashMap<>();
        database.autoCommit(own -> {
            settlements.changedOn(own, day, (issuer, setlId) -> setlIds.put(Arrays.asList(issuer, Bills.number(setlId)), setlId));
            return null;
        });
        Set<List<String>> keys = new HashSet<>(standing.keySet());
        keys.addAll(setlIds.keySet());
        long start = day.atStartOfDay(BEIJING).toInstant().toEpochMilli();
        for (Row row : table.select("changed >= ? AND changed < ?", start, start + Duration.ofDays(1).toMillis())) {
            keys.add(Arrays.asList(row.bill.issuer(), row.bill.number));
        }

        Set<String> differing = new TreeSet<>();
        List<Row> wrong = new ArrayList<>();
        for (List<String> key : keys) {
            String issuer = key.get(0);
            String number = key.get(1);
            try {
                Optional<Row> row = table.find(issuer, number);
                BigDecimal own = row.isPresent() ? committedAid(row.get().bill) : committedAid(issuer, setlIds.getOrDefault(key, number));
                boolean isCash = !row.isPresent() && own.signum() == 0 && !standing.containsKey(key);
                BigDecimal listed = standing.get(key);
                if (isCash || listed != null && own.compareTo(listed) == 0 || own.compareTo(ledger.aid(issuer, number)) == 0) continue;
                if (row.isPresent()) {
                    row.get().ledgerAid = null;
                    wrong.add(row.get());
                } else {
                    differing.add(issuer + " " + number);
                }
            } catch (PlatformException failure) {
                if (failure.getKind() != Kind.DATABASE) throw failure;
                Retry.LOG.warning("bill " + issuer + " " + number + " is not compared: " + failure.getMessage());
                differing.add(issuer + " " + number);
            }
        }
        for (Row row : mend(wrong, BillCalls::deadline)) differing.add(row.bill.toString());
        return differing;
    }

    private Aid dryRun(Connection transaction, Bill bill, BigDecimal share, long deadline) {
        try {
            CheckDonorsResponse donors = ledger.checkDonors(bill.person, deadline);
            if (donors.getHasNoDonors() || share.signum() == 0) return Aid.NONE;
            noteRestore(donors.getHeader());
            // A settlement gets its aid from the revision, so it needs the leader's forecast only to believe that there is none.
            boolean isLocal = transaction != null && donors.getHeader().getAgeMs() <= Client.MAX_AGE_MS;
            ForecastResponse forecast;
            do {
                mendFor(transaction, bill.person, deadline);
                forecast = ledger.forecast(bill, share, isLocal ? LOCAL : LINEARIZABLE, deadline);
                if (isLocal && !givesAid(forecast)) forecast = ledger.forecast(bill, share, LINEARIZABLE, deadline);
            } while (noteRestore(forecast.getHeader()));
            return Aid.of(new BigDecimal(ledger.revised(new Answer(forecast.getResult())).getAid()));
        } catch (PlatformException failure) {
            return cash(bill, failure);
        }
    }

    private static boolean givesAid(ForecastResponse forecast) {
        return new Answer(forecast.getResult()).getEvent(BillRevised.class).filter(event -> new BigDecimal(event.getAid()).signum() > 0).isPresent();
    }

    private static Aid cash(Bill bill, PlatformException failure) {
        Retry.LOG.warning("bill " + bill + " gets no aid: " + failure.getMessage());
        return Aid.lostTo(failure);
    }

    /** Mends a patient's unsent bills, which may hold quota or have lost it. */
    private void mendFor(Connection transaction, String person, long deadline) {
        List<Row> rows = table.select("person = ? AND unsent_since > 0", person);
        rows.removeIf(row -> transaction != null && locks.isHeldBy(transaction, row.lock));
        mend(rows, () -> deadline);
    }

    /** Brings the ledger to the committed aid of rows. Returns those for which that has failed. */
    private List<Row> mend(List<Row> rows, LongSupplier deadline) {
        List<Row> failed = new ArrayList<>();
        Map<Row, BigDecimal> committed = new HashMap<>();
        for (Row row : rows) {
            attempt(row, failed, () -> {
                locks.await(row.lock);
                BigDecimal aid = committedAid(row.bill);
                if (row.ledgerHas(aid)) table.noteSent(row, aid);
                else committed.put(row, aid);
            });
        }
        List<Row> differing = new ArrayList<>(committed.keySet());
        // Lower aid comes first, because it frees quota.
        differing.sort(Comparator.comparing(committed::get));
        for (Row row : differing) attempt(row, failed, () -> table.noteSent(row, send(row, null, committed.get(row), true, deadline.getAsLong())));
        return failed;
    }

    private static void attempt(Row row, List<Row> failed, Runnable step) {
        try {
            step.run();
        } catch (PlatformException failure) {
            warnUnsent(row, failure);
            failed.add(row);
        }
    }

    private static void warnUnsent(Row row, PlatformException failure) {
        Retry.LOG.warning("bill " + row.bill + " stays unsent: " + failure.getMessage());
    }

    /** Marks a row whose last lock has ended, and sends a revision. Returns its aid. */
    private BigDecimal send(Row row, String lock, BigDecimal amount, boolean exact, long deadline) {
        for (int revision = row.revision + 1; ; ) {
            table.mark(row, revision, lock);
            BillRevised revised = ledger.revise(row.bill, revision, amount, exact, deadline);
            if (revised.getRevision() <= revision) return new BigDecimal(revised.getAid());
            // The next mark fails if another message has overtaken this one. Otherwise, the database has lost revisions.
            revision = revised.getRevision() + 1;
        }
    }

    /** Marks the rows that a restore may have lost. Returns true if the restore is new to this instance. */
    private boolean noteRestore(ReplyHeader header) {
        long at = header.getRestoredAt().getSeconds() * 1000;
        if (at == 0 || at == restoredAt) return false;
        table.markAfterRestore(at, header.getLostAfter().getSeconds() * 1000 - MARGIN.toMillis());
        markedAt = System.currentTimeMillis();
        restoredAt = at;
        return true;
    }

    /** Ticks the bills off the province's checklist, once all that a restore may have lost are sent. */
    private void reportRepeated() {
        long restore = restoredAt;
        long marked = markedAt;
        if (marked == 0 || !table.select("unsent_since <= ?", marked).isEmpty()) return;
        table.province().ifPresent(province -> ledger.reportRepeated(province, restore));
        if (restore == restoredAt) markedAt = 0;
    }

    private Row rowOf(Bill bill) {
        return table.find(bill.issuer(), bill.number).orElse(new Row(bill));
    }

    private BigDecimal committedAid(Bill bill) {
        return committedAid(bill.issuer(), bill.setlId);
    }

    private BigDecimal committedAid(String issuer, String setlId) {
        BigDecimal aid = database.autoCommit(own -> {
            // Its hash would name no settlement, and the aid would be taken back.
            if (setlId == null) throw new SQLException("its row in gongji_bills lacks the setl_id");
            try {
                return settlements.aid(own, issuer, setlId);
            } catch (RuntimeException failure) {
                // One such bill must not stop the timer for all others.
                throw new SQLException("Settlements.aid has failed: " + failure, failure);
            }
        });
        return aid == null ? BigDecimal.ZERO : aid;
    }
}
