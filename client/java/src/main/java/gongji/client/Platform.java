package gongji.client;

import gongji.client.BillTable.Row;
import gongji.client.LedgerException.Kind;
import gongji.v1.BillRevised;
import gongji.v1.CheckDonorsRequest;
import gongji.v1.CheckDonorsResponse;
import gongji.v1.Consistency;
import gongji.v1.ForecastRequest;
import gongji.v1.ForecastResponse;
import gongji.v1.GetBillRequest;
import gongji.v1.GetRestoreRequest;
import gongji.v1.Local;
import gongji.v1.ReconcileRequest;
import gongji.v1.ReconcileRow;
import gongji.v1.ReplyHeader;
import gongji.v1.ReviseBill;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import javax.sql.DataSource;

/**
 * Lets relatives pay the bills of a province's platform, as docs/platform.md describes. Any number of threads and instances may use it.
 *
 * <p>A bill is marked as unsent on a connection of this class, before the ledger hears of it. Its aid is stored in your transaction. So if you
 * roll back or crash, the mark stays, and {@link #resend} takes the aid back. Your transaction must see rows that were committed after
 * it began, as with READ COMMITTED, or with MySQL's default.
 */
public final class Platform {
    /** The statements that create its tables. */
    public static final List<String> SCHEMA = Collections.unmodifiableList(Arrays.asList(
        "CREATE TABLE gongji_bills (issuer VARCHAR(12) NOT NULL, bill VARCHAR(64) NOT NULL, caller VARCHAR(12) NOT NULL, "
            + "person VARCHAR(36) NOT NULL, med_type VARCHAR(8), premium INTEGER NOT NULL, premium_year INTEGER NOT NULL, "
            + "aid NUMERIC(15, 2) NOT NULL, revision INTEGER NOT NULL, unsent_since NUMERIC(15), changed NUMERIC(15) NOT NULL, "
            + "PRIMARY KEY (issuer, bill))",
        "CREATE INDEX gongji_bills_person ON gongji_bills (person)",
        "CREATE INDEX gongji_bills_unsent ON gongji_bills (unsent_since)",
        "CREATE INDEX gongji_bills_changed ON gongji_bills (changed)",
        "CREATE TABLE gongji_restores (restored_at NUMERIC(15) NOT NULL)"));

    /** What becomes of a cancellation, a refund or a reversal. */
    public enum Change {
        /** Commit your own part. */
        DONE,
        /** Refuse the message. */
        REFUSED,
        /** The aid is as before, and the message may succeed later. Answer it with HTTP 504. */
        NO_ANSWER
    }

    /** The longest wait for a node's word on donors, and for all calls of one message. */
    private static final Duration CHECK = Duration.ofMillis(500), BUDGET = Duration.ofSeconds(3);
    /** A node that has not heard from the leader for longer may be cut off, or belong to a cluster that a restore has replaced. */
    private static final long MAX_AGE_MS = 2000;
    private static final Consistency LOCAL = Consistency.newBuilder().setLocal(Local.getDefaultInstance()).build();
    private static final Consistency LINEARIZABLE = Consistency.getDefaultInstance();
    /** The time after which no message is still working on a row. */
    private static final Duration SETTLED = Duration.ofSeconds(10);
    /** Allows for the difference between clocks. */
    private static final Duration MARGIN = Duration.ofMinutes(5);
    private static final Duration ALARM = Duration.ofHours(1);
    private static final ZoneOffset BEIJING = ZoneOffset.ofHours(8);

    private final LedgerClient ownNode, ledger;
    private final BillTable table;
    /** The time of the last restore whose rows are marked. */
    private volatile long restoredAt;

    /**
     * Creates an instance. Call {@link #resend} before the first bill, which also opens the connections.
     *
     * @param ownNode a client with only the address of the province's own node
     * @param ledger another one, with that address and those of some other provinces
     * @param database a pool for this class alone, with auto-commit, on the database of your transactions
     */
    public Platform(LedgerClient ownNode, LedgerClient ledger, DataSource database) {
        this.ownNode = ownNode;
        this.ledger = ledger;
        this.table = new BillTable(database);
    }

    /** The aid that a new bill would get (2206). It may have any number. Without an answer, there is no aid. */
    public BigDecimal dryRun(Bill bill, BigDecimal share) {
        return dryRun(null, bill, share, deadline());
    }

    /**
     * Settles a new bill (2207), and returns its aid. The rest of the share is cash.
     *
     * @throws SQLException if the aid was not stored. Roll back, and refuse the message.
     */
    public BigDecimal settle(Connection transaction, Bill bill, BigDecimal share) throws SQLException {
        long deadline = deadline();
        if (dryRun(Objects.requireNonNull(transaction), bill, share, deadline).signum() == 0) return BigDecimal.ZERO;
        Row row = table.find(bill.issuer(), bill.number).orElse(new Row(bill));
        if (send(row, share, false, deadline) == Change.DONE) table.store(transaction, row);
        return row.aid;
    }

    /**
     * Sets the aid that is to stand after a cancellation (2208), a refund or a reversal (2601). Call it for any bill.
     *
     * @throws SQLException if the aid was not stored. Roll back, and refuse the message.
     */
    public Change change(Connection transaction, Bill bill, BigDecimal aid) throws SQLException {
        Objects.requireNonNull(transaction);
        Row row = table.find(bill.issuer(), bill.number).orElse(new Row(bill));
        int direction = aid.compareTo(row.aid);
        if (direction == 0 && row.unsentSince == null) return Change.DONE;
        Change change = send(row, aid, true, deadline());
        // Money can be given back later, but only the ledger promises more.
        if (change != Change.DONE && direction > 0 || change == Change.REFUSED && direction < 0) return change;
        row.aid = aid;
        table.store(transaction, row);
        return Change.DONE;
    }

    /** Sends the unsent bills as they stand. Call it every minute. Returns those that have been unsent for an hour, for an alert. */
    public List<Bill> resend() throws SQLException {
        try {
            noteRestore(ledger.getRestore(GetRestoreRequest.getDefaultInstance()).getHeader());
            long settled = System.currentTimeMillis() - SETTLED.toMillis();
            for (Row row : table.select("unsent_since > 0 AND changed <= ?", settled)) resend(row, deadline());
        } catch (LedgerException failure) {
            Retry.LOG.warning("no bill is sent again now: " + failure.getMessage());
        }
        List<Bill> overdue = new ArrayList<>();
        for (Row row : table.select("unsent_since <= ?", System.currentTimeMillis() - ALARM.toMillis())) overdue.add(row.bill);
        return overdue;
    }

    /**
     * Compares a day of a province with the ledger, and sends the bills again that differ.
     *
     * @param premiums gets the rows of all premiums, also of those from the app and the counters
     * @return the issuers and numbers of the bills that still differ
     */
    public Set<String> reconcile(String province, LocalDate day, Consumer<ReconcileRow> premiums) throws SQLException, LedgerException {
        Map<List<String>, BigDecimal> standing = new HashMap<>();
        long start = day.atStartOfDay(BEIJING).toInstant().toEpochMilli();
        for (Row row : table.select("changed >= ? AND changed < ?", start, start + Duration.ofDays(1).toMillis())) {
            standing.put(Arrays.asList(row.bill.issuer(), row.bill.number), null);
        }
        ledger.reconcile(ReconcileRequest.newBuilder().setArea(province).setDay(day.toString()).build(), part -> {
            for (ReconcileRow row : part.getRowsList()) {
                boolean isPremium = row.getInstitution().isEmpty();
                if (isPremium) premiums.accept(row);
                if (row.getBill().isEmpty()) continue;
                // A premium from the app may have the number of a bill, so only the bill itself can tell.
                standing.put(Arrays.asList(isPremium ? province : row.getInstitution(), row.getBill()),
                    isPremium ? null : new BigDecimal(row.getStandingAid()));
            }
        });
        Set<String> differing = new TreeSet<>();
        for (Map.Entry<List<String>, BigDecimal> entry : standing.entrySet()) {
            String issuer = entry.getKey().get(0), number = entry.getKey().get(1);
            Optional<Row> row = table.find(issuer, number);
            BigDecimal own = row.map(found -> found.aid).orElse(BigDecimal.ZERO);
            if (entry.getValue() != null && own.compareTo(entry.getValue()) == 0 || own.compareTo(aidInLedger(issuer, number)) == 0) continue;
            if (!row.isPresent() || !resend(row.get(), deadline())) differing.add(issuer + " " + number);
        }
        return differing;
    }

    private BigDecimal dryRun(Connection transaction, Bill bill, BigDecimal share, long deadline) {
        try {
            CheckDonorsResponse donors = checkDonors(bill.person);
            if (donors.getHasNoDonors() || share.signum() == 0) return BigDecimal.ZERO;
            noteRestore(donors.getHeader());
            // A settlement gets its aid from the revision, so it needs the leader's forecast only to believe that there is none.
            boolean isLocal = transaction != null && donors.getHeader().getAgeMs() <= MAX_AGE_MS;
            ForecastResponse forecast;
            do {
                resendFor(transaction, bill.person, deadline);
                forecast = forecast(bill, share, isLocal ? LOCAL : LINEARIZABLE, deadline);
                if (isLocal && aidIn(forecast).signum() == 0) forecast = forecast(bill, share, LINEARIZABLE, deadline);
            } while (noteRestore(forecast.getHeader()));
            return aidIn(forecast);
        } catch (LedgerException | SQLException failure) {
            Retry.LOG.warning("bill " + bill + " gets no aid: " + failure.getMessage());
            return BigDecimal.ZERO;
        }
    }

    private ForecastResponse forecast(Bill bill, BigDecimal share, Consistency consistency, long deadline) throws LedgerException {
        LedgerClient issuer = until(deadline).actingAs(bill.caller());
        ReviseBill trial = bill.revision(1, share, false).toBuilder().setBill("dry-run").build();
        return issuer.forecast(ForecastRequest.newBuilder().setTransaction(issuer.prepare(trial)).setConsistency(consistency).build());
    }

    private static BigDecimal aidIn(ForecastResponse forecast) {
        return new Answer(forecast.getResult()).getEvent(BillRevised.class).map(event -> new BigDecimal(event.getAid())).orElse(BigDecimal.ZERO);
    }

    /** An answer counts at any age: if the node is cut off, no relative could pay anyway. */
    private CheckDonorsResponse checkDonors(String person) throws LedgerException {
        CheckDonorsRequest request = CheckDonorsRequest.newBuilder().setPerson(person).build();
        try {
            return ownNode.within(CHECK).checkDonors(request);
        } catch (LedgerException downOrBehind) {
            return ledger.within(CHECK).checkDonors(request);
        }
    }

    /** Sends a patient's unsent bills, which may hold quota or have lost it. */
    private void resendFor(Connection transaction, String person, long deadline) throws SQLException {
        for (Row row : table.select("person = ? AND unsent_since > 0", person)) {
            if (transaction == null || !BillTable.hasChanged(transaction, row)) resend(row, deadline);
        }
    }

    /** Returns true if the ledger now has the row's aid. */
    private boolean resend(Row row, long deadline) {
        try {
            if (send(row, row.aid, true, deadline) != Change.DONE) return false;
            table.store(null, row);
            return true;
        } catch (SQLException failure) {
            Retry.LOG.warning("bill " + row.bill + " stays unsent: " + failure.getMessage());
            return false;
        }
    }

    /** Marks a row, and sends a revision. If that is done, the row gets its aid, and must still be stored. */
    private Change send(Row row, BigDecimal amount, boolean exact, long deadline) throws SQLException {
        table.mark(row, row.revision + 1);
        Answer answer;
        try {
            LedgerClient issuer = until(deadline).actingAs(row.bill.caller());
            answer = issuer.submit(issuer.prepare(row.bill.revision(row.revision, amount, exact)));
        } catch (LedgerException failure) {
            Retry.LOG.warning("bill " + row.bill + " was not sent: " + failure.getMessage());
            return Change.NO_ANSWER;
        }
        Optional<BillRevised> revised = answer.getEvent(BillRevised.class);
        if (!revised.isPresent()) {
            Retry.LOG.warning("bill " + row.bill + " stays unsent: " + answer);
            return answer.getOutcome() == Answer.Outcome.REFUSED ? Change.REFUSED : Change.NO_ANSWER;
        }
        if (revised.get().getRevision() > row.revision) {
            // The mark fails if another message has overtaken this one. Otherwise, the database has lost revisions.
            table.mark(row, revised.get().getRevision());
            return send(row, amount, exact, deadline);
        }
        row.aid = new BigDecimal(revised.get().getAid());
        row.unsentSince = null;
        return Change.DONE;
    }

    /** Marks the rows that a restore may have lost. Returns true if the restore is new to this instance. */
    private boolean noteRestore(ReplyHeader header) throws SQLException {
        long at = header.getRestoredAt().getSeconds() * 1000;
        if (at == 0 || at == restoredAt) return false;
        table.markAfterRestore(at, header.getLostAfter().getSeconds() * 1000 - MARGIN.toMillis());
        restoredAt = at;
        return true;
    }

    private BigDecimal aidInLedger(String issuer, String number) throws LedgerException {
        try {
            return new BigDecimal(ledger.getBill(GetBillRequest.newBuilder().setIssuer(issuer).setBill(number).build()).getBill().getAid());
        } catch (LedgerException failure) {
            if (failure.getKind() == Kind.ABSENT) return BigDecimal.ZERO;
            throw failure;
        }
    }

    private static long deadline() {
        return System.nanoTime() + BUDGET.toNanos();
    }

    private LedgerClient until(long deadline) throws LedgerException {
        Duration left = Duration.ofNanos(deadline - System.nanoTime());
        if (left.toMillis() < 1) throw new LedgerException(Kind.NOT_SENT, "the message has used up its time");
        return ledger.within(left).attempting(BUDGET.dividedBy(2));
    }
}
