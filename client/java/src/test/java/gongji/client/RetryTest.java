package gongji.client;

import static gongji.v1.Reason.*;
import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import gongji.client.LedgerException.Kind;
import gongji.v1.Outcome;
import gongji.v1.Reason;
import gongji.v1.Result;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.Test;

/** The way of a call over three nodes that fail as a script says. */
public class RetryTest {
    private final Rota rota = new Rota(3);
    private final List<Integer> asked = new ArrayList<>();
    private Policy policy = Policy.DEFAULT.within(Duration.ofHours(1));

    static Failure said(Reason reason) {
        Failure failure = new Failure(Failure.textOf(reason).getGrpcCode(), reason.name(), null);
        failure.reason = reason;
        return failure;
    }

    private static Failure unreachable() {
        Failure failure = Failure.lost("connection refused");
        failure.wasSent = false;
        return failure;
    }

    /** The attempt after the last failure succeeds, unless the client gives up there. */
    private Answer.Outcome submit(boolean givesUp, Failure... failures) throws LedgerException {
        List<Failure> left = new ArrayList<>(Arrays.asList(failures));
        try {
            return new Retry(rota, policy).run(turn -> {
                asked.add(turn.node);
                rota.isClosed = givesUp && left.size() == 1;
                if (!left.isEmpty()) throw left.remove(0);
                return Answer.Outcome.DONE;
            });
        } catch (Retry.GivenUp end) {
            return end.ofTransaction("id").getOutcome();
        }
    }

    @Test
    public void theNodeThatHasAnsweredIsAskedFirst() throws Exception {
        submit(false, unreachable(), said(REASON_NO_LEADER));
        submit(false);
        assertEquals(Arrays.asList(0, 1, 2, 2), asked);
    }

    @Test
    public void anUnavailableNodeIsLeftAtOnceWhateverItsReason() throws Exception {
        Failure isNew = new Failure(Failure.UNAVAILABLE, "new", null);
        isNew.reason = REASON_NOT_BEGUN;
        Failure leaderless = said(REASON_NO_LEADER);
        leaderless.pause = 1_000_000;
        assertEquals(Answer.Outcome.DONE, submit(false, isNew, leaderless));
        assertEquals(Arrays.asList(0, 1, 2), asked);
    }

    @Test
    public void anUnavailableNodeDelaysNoOtherInALaterRound() throws Exception {
        Failure stopping = said(REASON_NODE_STOPPING);
        stopping.pause = Duration.ofHours(2).toNanos();
        assertEquals(Answer.Outcome.DONE, submit(false, stopping, unreachable(), unreachable(), stopping));
    }

    @Test
    public void aCallFromTheFirstNodeBringsTheClientBackOnceThatAnswers() throws Exception {
        Policy usual = policy;
        submit(false, unreachable(), unreachable());
        policy = usual.fromFirstNode();
        submit(false, unreachable(), unreachable());
        submit(false);
        policy = usual;
        submit(false);
        assertEquals(Arrays.asList(0, 1, 2, 0, 1, 2, 0, 0), asked);
    }

    @Test
    public void oneRoundAsksEachNodeOnceEvenABusyOne() {
        Failure busy = said(REASON_OVERLOADED);
        busy.pause = 1_000_000;
        policy = policy.inOneRound();
        assertThrows(LedgerException.class, () -> submit(false, busy, unreachable(), unreachable()));
        assertEquals(Arrays.asList(0, 1, 2), asked);
    }

    @Test
    public void aBusyNodeGetsItsPauseAndIsLeftOnlyIfItStaysBusy() throws Exception {
        Failure busy = said(REASON_OVERLOADED);
        busy.pause = 50_000_000;
        long begun = System.nanoTime();
        submit(false, busy, busy);
        assertTrue(System.nanoTime() - begun >= 2 * busy.pause);
        assertEquals(Arrays.asList(0, 0, 1), asked);
    }

    @Test
    public void notSentMeansThatNoAttemptCanHaveBeenDone() {
        LedgerException end = assertThrows(LedgerException.class,
            () -> submit(true, unreachable(), said(REASON_NO_LEADER), said(REASON_OVERLOADED), said(REASON_NODE_STOPPING)));
        assertEquals(Kind.NOT_SENT, end.getKind());
        assertEquals(Kind.REJECTED, assertThrows(LedgerException.class, () -> submit(false, said(REASON_CALLER_NOT_YOURS))).getKind());
    }

    @Test
    public void oneAttemptThatMayHaveBeenDoneMakesTheOutcomeUnknown() throws Exception {
        for (Failure doubt : Arrays.asList(Failure.lost("broken pipe"), said(REASON_OUTCOME_UNKNOWN), new Failure(1, "cancelled", null))) {
            assertEquals(Answer.Outcome.UNKNOWN, submit(true, doubt, unreachable(), said(REASON_NO_LEADER)));
            assertEquals(Answer.Outcome.UNKNOWN, submit(false, doubt, said(REASON_CALLER_NOT_YOURS)));
        }
    }

    @Test
    public void onlyARefusalThatSpeaksForAllCopiesIsCalledRefused() {
        Result.Builder result = Result.newBuilder().setOutcome(Outcome.OUTCOME_REFUSED);
        for (Reason reason : Arrays.asList(REASON_REQUEST_EXPIRED, REASON_REQUEST_TOO_EARLY, REASON_REQUEST_REUSED, REASON_NOT_BEGUN)) {
            assertEquals(Answer.Outcome.CONFLICT, new Answer(result.setReason(reason).build()).getOutcome());
        }
        Answer newer = new Answer(result.setReasonValue(8999).build());
        assertEquals(Answer.Outcome.REFUSED, newer.getOutcome());
        assertTrue(newer.getReasonText().getZh().contains("8999"));
        assertEquals(Answer.Outcome.UNKNOWN, new Answer(result.setOutcomeValue(99).build()).getOutcome());
    }
}
