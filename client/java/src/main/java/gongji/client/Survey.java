package gongji.client;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** A question to all nodes at once. */
final class Survey {
    /** The longest time for which calls wait for all answers. */
    private static final long WAIT = 1_000_000_000;
    /** The timeout of an answer. One that comes after the wait counts for later calls. */
    private static final long TIMEOUT = 5_000_000_000L;

    interface Question {
        void ask(Retry.Turn turn) throws Failure;
    }

    private final CountDownLatch unanswered;
    private final long end = System.nanoTime() + WAIT;

    Survey(int nodes, Threads threads, Question question) {
        unanswered = new CountDownLatch(nodes);
        for (int node = 0; node < nodes; node++) {
            Retry.Turn turn = new Retry.Turn(node, System.nanoTime() + TIMEOUT, 3);
            threads.start(() -> {
                try {
                    question.ask(turn);
                } catch (Failure failure) {
                    Retry.LOG.fine(failure::getMessage);
                } finally {
                    unanswered.countDown();
                }
            });
        }
    }

    /** Returns when all nodes have answered, or the wait is over. Fails if the turn ends before. */
    void await(Retry.Turn turn) throws Failure {
        long now = System.nanoTime();
        try {
            if (end - now <= 0 || unanswered.await(Math.min(end - now, turn.end - now), TimeUnit.NANOSECONDS)) return;
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            throw Failure.unsent("the thread was interrupted");
        }
        if (turn.end - end < 0) throw Failure.unsent("not all nodes have named their clusters in time");
    }
}
