package gongji.client;

import gongji.client.LedgerException.Kind;
import gongji.v1.BillRevised;
import gongji.v1.CheckDonorsRequest;
import gongji.v1.CheckDonorsResponse;
import gongji.v1.Consistency;
import gongji.v1.ForecastRequest;
import gongji.v1.ForecastResponse;
import gongji.v1.GetBillRequest;
import gongji.v1.GetRestoreRequest;
import gongji.v1.GetRestoreResponse;
import gongji.v1.ReconcileRequest;
import gongji.v1.ReconcileRow;
import gongji.v1.ReplyHeader;
import gongji.v1.ReportRepeated;
import gongji.v1.Restore;
import gongji.v1.ReviseBill;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.LocalDate;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/** The calls of a {@link Platform} to the ledger, with their time limits. Each failure is a {@link PlatformException}. */
final class BillCalls {
    /** The longest wait for one node's word on donors. */
    private static final Duration CHECK = Duration.ofMillis(500);
    /** The longest wait for all calls of one message. */
    private static final Duration BUDGET = Duration.ofSeconds(3);

    private interface Call<T> {
        T run() throws LedgerException;
    }

    private final LedgerClient ledger;
    /** The last failure that means a wrong request, certificate, clock or key. */
    private final AtomicReference<String> rejection = new AtomicReference<>();

    BillCalls(LedgerClient ledger) {
        this.ledger = ledger;
    }

    /** The end of a message that begins now, by System.nanoTime. */
    static long deadline() {
        return System.nanoTime() + BUDGET.toNanos();
    }

    CheckDonorsResponse checkDonors(String person, long deadline) {
        return call(() -> until(deadline).attempting(CHECK).inOneRound().checkDonors(CheckDonorsRequest.newBuilder().setPerson(person).build()));
    }

    ForecastResponse forecast(Bill bill, BigDecimal share, Consistency consistency, long deadline) {
        ReviseBill trial = bill.revision(1, share, false).toBuilder().setBill("dry-run").build();
        return call(() -> {
            LedgerClient issuer = until(deadline).actingAs(bill.caller());
            return issuer.forecast(ForecastRequest.newBuilder().setTransaction(issuer.prepare(trial)).setConsistency(consistency).build());
        });
    }

    BillRevised revise(Bill bill, int revision, BigDecimal amount, boolean exact, long deadline) {
        return revised(call(() -> {
            LedgerClient issuer = until(deadline).actingAs(bill.caller());
            return issuer.submit(issuer.prepare(bill.revision(revision, amount, exact)));
        }));
    }

    /** Fails unless a revision or its forecast is done. */
    BillRevised revised(Answer answer) {
        if (answer.getOutcome() == Answer.Outcome.CONFLICT) rejection.set(answer.toString());
        return answer.getEvent(BillRevised.class).orElseThrow(() -> PlatformException.of(answer));
    }

    ReplyHeader header() {
        return restore("").getHeader();
    }

    /** Asks the own node first, so that all calls return to it once it answers. No patient waits, so there is time for two silent nodes. */
    private GetRestoreResponse restore(String province) {
        GetRestoreRequest request = GetRestoreRequest.newBuilder().setProvince(province).build();
        return call(() -> until(deadline() + BUDGET.toNanos()).fromFirstNode().getRestore(request));
    }

    /** Says that the bills were sent again after the restore of that second, if the province's checklist waits for that. */
    void reportRepeated(String province, long restoredAt) {
        Restore restore = restore(province).getRestore();
        if (restore.getRestoredAt().getSeconds() * 1000 != restoredAt || !restore.hasChecklist() || restore.getChecklist().getHasBills()) return;
        Answer answer = call(() -> {
            LedgerClient office = until(deadline()).actingAs(Callers.province(province));
            return office.submit(office.prepare(ReportRepeated.newBuilder().setProgram("bills").setRestoredAt(restore.getRestoredAt()).build()));
        });
        if (answer.getOutcome() != Answer.Outcome.DONE) throw PlatformException.of(answer);
    }

    void readDay(String province, LocalDate day, Consumer<ReconcileRow> rows) {
        call(() -> {
            ledger.reconcile(ReconcileRequest.newBuilder().setArea(province).setDay(day.toString()).build(), part -> part.getRowsList().forEach(rows));
            return null;
        });
    }

    BigDecimal aid(String issuer, String number) {
        return call(() -> {
            try {
                return new BigDecimal(ledger.getBill(GetBillRequest.newBuilder().setIssuer(issuer).setBill(number).build()).getBill().getAid());
            } catch (LedgerException failure) {
                if (failure.getKind() == Kind.ABSENT) return BigDecimal.ZERO;
                throw failure;
            }
        });
    }

    /** Returns the last rejection, once. */
    Optional<String> takeRejection() {
        return Optional.ofNullable(rejection.getAndSet(null));
    }

    private <T> T call(Call<T> call) {
        try {
            return call.run();
        } catch (LedgerException failure) {
            if (failure.getKind() == Kind.REJECTED || failure.getKind() == Kind.MALFORMED) rejection.set(failure.getReason() + ": " + failure.getMessage());
            throw PlatformException.of(failure);
        }
    }

    private LedgerClient until(long deadline) throws LedgerException {
        Duration left = Duration.ofNanos(deadline - System.nanoTime());
        if (left.toMillis() < 1) throw new LedgerException(Kind.NOT_SENT, "the message has used up its time");
        return ledger.within(left).attempting(BUDGET.dividedBy(2));
    }
}
