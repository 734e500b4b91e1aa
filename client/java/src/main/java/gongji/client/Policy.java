package gongji.client;

import java.time.Duration;

/** The limits within which a call is retried, and the node at which it begins. */
final class Policy {
    static final Policy DEFAULT = new Policy(Duration.ofSeconds(15), Duration.ofSeconds(4), false, false);

    final Duration deadline;
    final Duration attempt;
    final boolean beginsAtFirstNode;
    final boolean hasOneRound;

    private Policy(Duration deadline, Duration attempt, boolean beginsAtFirstNode, boolean hasOneRound) {
        this.deadline = deadline;
        this.attempt = attempt;
        this.beginsAtFirstNode = beginsAtFirstNode;
        this.hasOneRound = hasOneRound;
    }

    Policy within(Duration deadline) {
        return new Policy(limit(deadline), attempt, beginsAtFirstNode, hasOneRound);
    }

    Policy attempting(Duration attempt) {
        return new Policy(deadline, limit(attempt), beginsAtFirstNode, hasOneRound);
    }

    Policy fromFirstNode() {
        return new Policy(deadline, attempt, true, hasOneRound);
    }

    Policy inOneRound() {
        return new Policy(deadline, attempt, beginsAtFirstNode, true);
    }

    private static Duration limit(Duration time) {
        if (time.toMillis() < 1 || time.toDays() > 365) throw new IllegalArgumentException("not from 1 ms to a year: " + time);
        return time;
    }
}
