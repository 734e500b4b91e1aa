import gongji.client.*;
import gongji.v1.*;
import java.io.IOException;
import java.io.Serializable;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.*;

/**
 * The part of a province's platform that calls the ledger. docs/platform.md explains it.
 *
 * <p>Each change is stored before it is sent, and is committed once the ledger has decided. An exception means that the outcome
 * is unknown. The caller holds the lock of the settlement's row, so that only one thread works on it.
 */
public class Platform {
    public enum State { SETTLED, CANCELLED, REVERSED }

    /** The columns that mutual aid adds to a settlement. */
    public static class Settlement implements Serializable {
        private static final long serialVersionUID = 1;
        public String institution, setlId;
        public State state = State.SETTLED;
        /** acct_mulaid_pay. It stays as it is after a cancellation. */
        public BigDecimal aid = BigDecimal.ZERO;
        /** The transaction whose outcome is not stored yet, or null, and the state to which it leads. */
        public byte[] pending;
        public State wanted;
    }

    /** The platform's own database. */
    public interface Store {
        /** Returns null for an unknown settlement. */
        Settlement find(String setlId) throws IOException;

        List<Settlement> pending() throws IOException;

        /** Stores it durably. Unless something is pending, the platform books its own part in the same transaction. */
        void commit(Settlement settlement) throws IOException;
    }

    private final LedgerClient ownNode, ledger;
    private final Store store;
    private volatile Instant lastFailure = Instant.EPOCH;

    /** {@code ownNode} has only the address of the province's own node, and a deadline of some 300 ms. */
    public Platform(LedgerClient ownNode, LedgerClient ledger, Store store) {
        this.ownNode = ownNode;
        this.ledger = ledger;
        this.store = store;
    }

    /** The aid that a settlement would get (2206). Treatment does not wait: without an answer, there is none. */
    public BigDecimal dryRun(Settle share) {
        if (hasNoDonors(share.getBeneficiary())) return BigDecimal.ZERO;
        try {
            ForecastRequest request = ForecastRequest.newBuilder().setTransaction(prepare(share)).build();
            return new Answer(as(share.getInstitution()).forecast(request).getResult()).getEvent(Settled.class)
                .map(paid -> new BigDecimal(share.getAmount()).subtract(new BigDecimal(paid.getCash())))
                .orElse(BigDecimal.ZERO);
        } catch (LedgerException failure) {
            lastFailure = Instant.now();
            System.err.println(share.getReference() + " gets no aid: " + failure.getMessage());
            return BigDecimal.ZERO;
        }
    }

    private boolean hasNoDonors(String patient) {
        try {
            CheckDonorsResponse found = ownNode.checkDonors(CheckDonorsRequest.newBuilder().setPerson(patient).build());
            // A node that is cut off does not know of new donors. Its answer counts only while the others fail, too.
            boolean isCurrent = found.getHeader().getAgeMs() <= 2000;
            return !found.getMayHaveAid() && (isCurrent || Instant.now().isBefore(lastFailure.plusSeconds(10)));
        } catch (LedgerException downOrBehind) {
            return false;
        }
    }

    /** Pays the aid of a settlement (2207). A repeated message gets the stored result. */
    public Settlement settle(Settle share) throws IOException, LedgerException {
        Settlement row = store.find(share.getBill());
        if (row != null) return finish(row);
        row = new Settlement();
        row.institution = share.getInstitution();
        row.setlId = share.getBill();
        return change(row, State.SETTLED, dryRun(share).signum() > 0 ? prepare(share) : null);
    }

    /** Cancels a settlement (2208). The state stays SETTLED if the ledger refuses. */
    public Settlement cancel(String setlId, String cancellationId) throws IOException, LedgerException {
        Settlement row = finish(store.find(setlId));
        if (row.state != State.SETTLED) return row;
        if (row.aid.signum() == 0) return change(row, State.CANCELLED, null);
        TrackCancellation step = TrackCancellation.newBuilder().setPayment(paid(row).getPayment())
            .setStep(CancellationStep.CANCELLATION_STEP_CONFIRMED).setReference(cancellationId).setNumber(cancellationId).build();
        return change(row, State.CANCELLED, as(row.institution).prepare(step));
    }

    /** Reverses a cancellation (2601 of 2208). The state stays CANCELLED if the money has paid another bill meanwhile. */
    public Settlement reverseCancellation(String setlId, String cancellationId) throws IOException, LedgerException {
        Settlement row = finish(store.find(setlId));
        if (row.state != State.CANCELLED) return row;
        if (row.aid.signum() == 0) return change(row, State.SETTLED, null);
        Payment payment = paid(row);
        for (Cancellation cancellation : payment.getCancellationsList()) {
            if (!cancellation.getNumber().equals(cancellationId)) continue;
            TrackCancellation step = TrackCancellation.newBuilder().setPayment(payment.getPayment())
                .setStep(CancellationStep.CANCELLATION_STEP_WITHDRAWN).setReference(cancellation.getReference()).build();
            return change(row, State.SETTLED, as(row.institution).prepare(step));
        }
        return row;
    }

    /** Reverses a settlement (2601 of 2207). */
    public Settlement reverseSettlement(String setlId) throws IOException, LedgerException {
        Settlement row = finish(store.find(setlId));
        if (row.state != State.SETTLED) return row;
        if (row.aid.signum() == 0) return change(row, State.REVERSED, null);
        ReversePayment reversal = ReversePayment.newBuilder().setReference(paid(row).getReference()).build();
        return change(row, State.REVERSED, as(row.institution).prepare(reversal));
    }

    /** Finishes what a crash or a timeout has left. Call it at the start, and then every minute. */
    public void recover() throws IOException, LedgerException {
        for (Settlement row : store.pending()) finish(row);
    }

    /** Returns the settlements that differ, among those that the platform or the ledger has changed on a day. */
    public Set<String> reconcile(String institution, String day, Set<String> changed) throws IOException, LedgerException {
        Set<String> bills = new TreeSet<>(changed), differing = new TreeSet<>();
        as(institution).reconcile(ReconcileRequest.newBuilder().setInstitution(institution).setDay(day).build(),
            part -> part.getRowsList().forEach(row -> bills.add(row.getBill())));
        bills.remove("");
        for (String bill : bills) {
            Settlement row = store.find(bill);
            BigDecimal ours = row != null && row.state == State.SETTLED ? row.aid : BigDecimal.ZERO;
            if (ours.compareTo(standingAid(institution, bill)) != 0) differing.add(bill);
        }
        return differing;
    }

    private Settlement change(Settlement row, State wanted, Transaction transaction) throws IOException, LedgerException {
        if (transaction == null) {
            row.state = wanted;
        } else {
            row.pending = transaction.toByteArray();
            row.wanted = wanted;
        }
        store.commit(row);
        return finish(row);
    }

    /** Sends the pending transaction, for the first time or again, and commits its outcome. */
    private Settlement finish(Settlement row) throws IOException, LedgerException {
        if (row.pending == null) return row;
        Transaction transaction = Transaction.parseFrom(row.pending);
        Answer answer = as(row.institution).submit(transaction);
        boolean isExpired = answer.getResult().getReason() == Reason.REASON_REQUEST_EXPIRED;
        if (answer.getOutcome() == Answer.Outcome.UNKNOWN || answer.getOutcome() == Answer.Outcome.CONFLICT && !isExpired) {
            throw new IOException("the outcome is unknown: " + answer);
        }
        // After a day, the ledger has forgotten the request. The payment still shows what it has done.
        if (transaction.hasSettle()) {
            Optional<Settled> paid = answer.getEvent(Settled.class);
            row.aid = paid.isPresent()
                ? new BigDecimal(transaction.getSettle().getAmount()).subtract(new BigDecimal(paid.get().getCash()))
                : standingAid(row.institution, row.setlId);
        } else if (standingAid(row.institution, row.setlId).signum() > 0 == (row.wanted == State.SETTLED)) {
            row.state = row.wanted;
        }
        row.pending = null;
        store.commit(row);
        return row;
    }

    private BigDecimal standingAid(String institution, String bill) throws LedgerException {
        return payment(institution, bill).orElse(Payment.getDefaultInstance()).getLegsList().stream()
            .map(leg -> new BigDecimal(leg.getAmount()).subtract(new BigDecimal(leg.getRefunded())))
            .reduce(BigDecimal.ZERO, BigDecimal::add);
    }

    private Payment paid(Settlement row) throws IOException, LedgerException {
        return payment(row.institution, row.setlId).orElseThrow(() -> new IOException("a restore has lost " + row.setlId));
    }

    private Optional<Payment> payment(String institution, String bill) throws LedgerException {
        FindPaymentRequest request = FindPaymentRequest.newBuilder().setInstitution(institution).setReference(bill).build();
        return as(institution).findPayment(request).getPaymentsList().stream().filter(paid -> paid.getBill().equals(bill)).findFirst();
    }

    /** The platform has used the patient's own account already. */
    private Transaction prepare(Settle share) {
        return as(share.getInstitution()).prepare(share.toBuilder().setUseOwnAccount(false).build());
    }

    private LedgerClient as(String institution) {
        return ledger.actingAs(Callers.institution(institution));
    }
}
