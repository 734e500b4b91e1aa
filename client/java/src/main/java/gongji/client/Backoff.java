package gongji.client;

import java.util.concurrent.ThreadLocalRandom;

/** Growing pauses in nanoseconds. Each is shortened by up to half at random, so that clients do not come back together. */
final class Backoff {
    private static final long MIN = 10_000_000, MAX = 1_000_000_000;

    private long next = MIN;

    /** Returns the next pause, which is at least the one for which a node has asked. */
    long pause(long asked) {
        long whole = next;
        next = Math.min(whole * 2, MAX);
        return Math.max(whole / 2 + partOf(whole / 2), asked + partOf(asked / 2));
    }

    void reset() {
        next = MIN;
    }

    private static long partOf(long whole) {
        return (long) (whole * ThreadLocalRandom.current().nextDouble());
    }
}
