import gongji.client.*;
import gongji.v1.*;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.*;
import java.util.function.Consumer;

/** The part of a province's platform that calls the ledger. docs/platform.md explains it. It needs no locks. */
public class Platform {
    /** A settlement or a premium, as its row has it. */
    public static class Bill {
        /** An institution's code, or the insuring area of a premium; {@code Bills.number(setl_id)}; and the person's id. */
        public String issuer, number, person;
        public String medType = "";
        public Premium premium = Premium.PREMIUM_UNSPECIFIED;
        public int year;
        /** What relatives are paying, as the till was last told. */
        public BigDecimal aid = BigDecimal.ZERO;
        public int revision;
        /** True while the ledger may have another amount. */
        public boolean unsent;
    }

    /** The platform's own database. */
    public interface Store {
        /** The institution is empty for a premium. Returns null for an unknown bill. */
        Bill find(String institution, String number) throws IOException;

        /** The unsent bills that have not changed for a minute. */
        List<Bill> unsent() throws IOException;

        /** Stores a bill and the platform's own part in one transaction. Throws unless its stored revision is the one before. */
        void commit(Bill bill, Runnable ownPart) throws IOException;
    }

    private static final Runnable NOTHING = () -> {};
    private final LedgerClient ownNode, ledger;
    private final Store store;
    private volatile Instant lastFailure = Instant.EPOCH;

    /** {@code ownNode} has only the address of the province's own node, and a deadline of some 300 ms. */
    public Platform(LedgerClient ownNode, LedgerClient ledger, Store store) {
        this.ownNode = ownNode;
        this.ledger = ledger;
        this.store = store;
    }

    /** The aid that a new bill would get (2206). Treatment does not wait: without an answer, there is none. */
    public BigDecimal dryRun(Bill bill, BigDecimal share) {
        if (hasNoDonors(bill.person)) return BigDecimal.ZERO;
        try {
            Transaction next = issuer(bill).prepare(revision(bill, share).setRevision(bill.revision + 1).build());
            Result result = issuer(bill).forecast(ForecastRequest.newBuilder().setTransaction(next).build()).getResult();
            return aidIn(new Answer(result), bill.revision + 1).orElse(BigDecimal.ZERO);
        } catch (LedgerException failure) {
            failed(bill, failure);
            return BigDecimal.ZERO;
        }
    }

    /** Settles a new bill (2207). Its aid is set before the own part runs. Without an answer, the share is cash. */
    public void settle(Bill bill, BigDecimal share, Runnable ownPart) throws IOException {
        if (dryRun(bill, share).signum() > 0) send(bill, revision(bill, share));
        commit(bill, ownPart);
    }

    /** Refunds, cancels or reverses: sets the aid that is to stand. Returns false if the message must be refused. */
    public boolean change(Bill bill, BigDecimal aid, Runnable ownPart) throws IOException {
        int direction = aid.compareTo(bill.aid);
        if (direction != 0) {
            Answer answer = send(bill, revision(bill, aid).setExact(true));
            // Money can be given back later, but more is promised only by the ledger.
            if (bill.unsent && (direction > 0 || answer.getOutcome() != Answer.Outcome.UNKNOWN)) return false;
            bill.aid = aid;
        }
        commit(bill, ownPart);
        return true;
    }

    /** Sends the unsent bills as they stand. Call it every minute. */
    public void resend() throws IOException {
        for (Bill bill : store.unsent()) resend(bill);
    }

    /** Compares a day with the bills whose aid has changed on it. Returns those that differ even after they were sent again. */
    public Set<String> reconcile(String province, String day, List<Bill> changed, Consumer<ReconcileRow> premiums)
        throws IOException, LedgerException {
        Map<List<String>, BigDecimal> theirs = new HashMap<>();
        for (Bill bill : changed) theirs.put(Arrays.asList(bill.year == 0 ? bill.issuer : "", bill.number), null);
        ledger.reconcile(ReconcileRequest.newBuilder().setArea(province).setDay(day).build(), part -> {
            for (ReconcileRow row : part.getRowsList()) {
                if (row.getInstitution().isEmpty()) premiums.accept(row);
                if (!row.getBill().isEmpty()) theirs.put(Arrays.asList(row.getInstitution(), row.getBill()), new BigDecimal(row.getStandingAid()));
            }
        });
        Set<String> differing = new TreeSet<>();
        for (List<String> key : theirs.keySet()) {
            Bill bill = store.find(key.get(0), key.get(1));
            boolean agrees = theirs.get(key) != null && theirs.get(key).compareTo(bill == null ? BigDecimal.ZERO : bill.aid) == 0;
            if (!agrees && (bill == null || !resend(bill))) differing.add(String.join(" ", key));
        }
        return differing;
    }

    private boolean resend(Bill bill) {
        try {
            Answer answer = send(bill, revision(bill, bill.aid).setExact(true));
            boolean agrees = !bill.unsent;
            if (bill.unsent) System.err.println(bill.number + " stays unsent: " + answer);
            else commit(bill, NOTHING);
            return agrees;
        } catch (IOException changedMeanwhile) {
            System.err.println(bill.number + " is not stored: " + changedMeanwhile.getMessage());
            return false;
        }
    }

    /** Marks the bill before it is sent, so that the timer takes back whatever no commit confirms. */
    private Answer send(Bill bill, ReviseBill.Builder wish) throws IOException {
        bill.unsent = true;
        commit(bill, NOTHING);
        try {
            Answer answer = issuer(bill).submit(issuer(bill).prepare(wish.setRevision(bill.revision).build()));
            aidIn(answer, bill.revision).ifPresent(aid -> {
                bill.aid = aid;
                bill.unsent = false;
            });
            return answer;
        } catch (LedgerException failure) {
            failed(bill, failure);
            return new Answer(Result.newBuilder().setOutcome(Outcome.OUTCOME_UNKNOWN).build());
        }
    }

    private void commit(Bill bill, Runnable ownPart) throws IOException {
        bill.revision++;
        store.commit(bill, ownPart);
    }

    private boolean hasNoDonors(String person) {
        try {
            CheckDonorsResponse found = ownNode.checkDonors(CheckDonorsRequest.newBuilder().setPerson(person).build());
            // A node that is cut off does not know of new donors. Its answer counts only while the others fail, too.
            return found.getHasNoDonors() && (found.getHeader().getAgeMs() <= 2000 || Instant.now().isBefore(lastFailure.plusSeconds(10)));
        } catch (LedgerException downOrBehind) {
            return false;
        }
    }

    private void failed(Bill bill, LedgerException failure) {
        lastFailure = Instant.now();
        System.err.println(bill.number + " has no answer from the ledger: " + failure.getMessage());
    }

    private static Optional<BigDecimal> aidIn(Answer answer, int revision) {
        return answer.getEvent(BillRevised.class).filter(event -> event.getRevision() == revision).map(event -> new BigDecimal(event.getAid()));
    }

    private static ReviseBill.Builder revision(Bill bill, BigDecimal amount) {
        return ReviseBill.newBuilder().setBill(bill.number).setBeneficiary(bill.person).setAmount(amount.setScale(2).toPlainString())
            .setMedType(bill.medType).setPremium(bill.premium).setYear(bill.year);
    }

    private LedgerClient issuer(Bill bill) {
        return ledger.actingAs(bill.year == 0 ? Callers.institution(bill.issuer) : Callers.agency(bill.issuer));
    }
}
