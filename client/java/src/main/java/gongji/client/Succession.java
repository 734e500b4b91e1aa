package gongji.client;

import java.util.Collections;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The restored clusters that a client has seen. It sends nothing to those before them, because both would pay from the same quotas.
 * If such a one still has a quorum, the restored one may be a rehearsal. Then they are rivals, and the client uses neither.
 * Of different ledgers, it uses only the one that has the most addresses.
 */
final class Succession {
    /** The newest restored cluster, by its ledger. */
    private final Map<String, Cluster> newest = new ConcurrentHashMap<>();
    /** The ledger that each address has last named. */
    private final Map<String, String> ledgers = new ConcurrentHashMap<>();
    private volatile boolean hasRivals;

    void note(String address, Cluster cluster) {
        ledgers.compute(address, (same, earlier) -> cluster.ledger.isEmpty() ? null : cluster.ledger);
        if (cluster.isRestored()) newest.merge(cluster.ledger, cluster, (one, other) -> other.replaces(one) ? other : one);
    }

    void noteRival() {
        hasRivals = true;
    }

    /** Fails if a restore has replaced the cluster of the node at an address, if there are rivals, or if it has another ledger. */
    void check(String address, Cluster cluster) throws Failure {
        if (hasRivals) {
            throw Failure.unsent("both a cluster and a restored copy of it are running: "
                + "remove the address of a rehearsal, or stop the old cluster, and restart this program");
        }
        if (newest.values().stream().anyMatch(restored -> restored.replaces(cluster))) {
            throw Failure.unsent(address + ": the node belongs to a cluster that a restore has replaced: stop that node");
        }
        int votes = votesFor(cluster.ledger);
        if (votes > 0 && ledgers.values().stream().anyMatch(other -> !other.equals(cluster.ledger) && votesFor(other) >= votes)) {
            throw Failure.unsent(address + ": the addresses lead to different ledgers: remove or replace the wrong node");
        }
    }

    private int votesFor(String ledger) {
        return Collections.frequency(ledgers.values(), ledger);
    }
}
