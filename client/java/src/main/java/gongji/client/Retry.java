package gongji.client;

import gongji.client.LedgerException.Kind;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;

/** Repeats one call at one node after the other, until it succeeds, fails for good, or its deadline passes. */
final class Retry {
    static final Logger LOG = Logger.getLogger("gongji.client");
    /** The shortest pause after a round that ends at an unavailable node, in nanoseconds. */
    private static final long ROUND_PAUSE = 200_000_000;

    /** The conditions of one attempt. */
    static final class Turn {
        final int node;
        /** Its end, by System.nanoTime. */
        final long end;
        /** The number of nodes that this call has left because they showed no sign of life. */
        final int silences;

        Turn(int node, long end, int silences) {
            this.node = node;
            this.end = end;
            this.silences = silences;
        }
    }

    interface Attempt<T> {
        T run(Turn turn) throws Failure;
    }

    /** The failure of all attempts. */
    static final class GivenUp extends Exception {
        private static final long serialVersionUID = 1;

        private final Failure last;
        /** True if any attempt may have reached a node that began to work on it. */
        private final boolean reached;

        GivenUp(Failure last, boolean reached) {
            this.last = last;
            this.reached = reached;
        }

        LedgerException ofQuery() {
            if (!last.mayPass()) return LedgerException.of(last);
            return new LedgerException(Kind.NO_ANSWER, "no answer: " + last.getMessage(), last);
        }

        Answer ofTransaction(String requestId) throws LedgerException {
            if (reached) return Answer.unknown(requestId, last.getMessage());
            if (!last.mayPass()) throw LedgerException.of(last);
            throw new LedgerException(Kind.NOT_SENT, "not sent: " + last.getMessage(), last);
        }
    }

    private final Rota rota;
    private final Policy policy;
    private final long deadline;

    Retry(Rota rota, Policy policy) {
        this.rota = rota;
        this.policy = policy;
        this.deadline = System.nanoTime() + policy.deadline.toNanos();
    }

    <T> T run(Attempt<T> one) throws GivenUp {
        Backoff backoff = new Backoff();
        boolean reached = false, wasBusy = false;
        int node = policy.beginsAtFirstNode ? 0 : rota.preferred();
        for (int failures = 1, silences = 0; ; failures++) {
            long now = System.nanoTime();
            Failure failure;
            try {
                T answer = one.run(new Turn(node, now + Math.min(deadline - now, policy.attempt.toNanos()), silences));
                rota.stayWith(node);
                return answer;
            } catch (Failure found) {
                failure = found;
            }
            LOG.fine(failure::getMessage);
            if (failure.isSilence) silences++;
            reached |= failure.mayHaveReached();
            if (!failure.mayPass() || rota.isClosed || Thread.currentThread().isInterrupted()) throw new GivenUp(failure, reached);
            // All nodes lead to one leader, so a busy node is left only if it stays busy.
            boolean isBusy = failure.pause > 0 && failure.code != Failure.UNAVAILABLE && !policy.hasOneRound;
            if (!isBusy || wasBusy) {
                rota.leave(node);
                node = (node + 1) % rota.size;
            }
            if (policy.hasOneRound && failures == rota.size) throw new GivenUp(failure, reached);
            wasBusy |= isBusy;
            // The first round has no pauses. Later, a node that gives a reason speaks for the others, too, unless it is unavailable.
            boolean isUnfit = failure.hasReason() && failure.code == Failure.UNAVAILABLE;
            boolean isDue = failures % rota.size == 0 || failures > rota.size && failure.hasReason() && !isUnfit;
            long pause = isBusy || isDue ? backoff.pause(Math.max(failure.pause, isUnfit ? ROUND_PAUSE : 0)) : 0;
            if (pause >= deadline - System.nanoTime() || !sleep(pause)) throw new GivenUp(failure, reached);
        }
    }

    /** Returns false if the thread is interrupted. */
    static boolean sleep(long nanos) {
        try {
            TimeUnit.NANOSECONDS.sleep(nanos);
            return true;
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
