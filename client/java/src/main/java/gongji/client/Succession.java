package gongji.client;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** The restored clusters that a client has seen. It sends nothing to those before them, because both would pay from the same quotas. */
final class Succession {
    /** The id of the newest restored cluster, by its ledger. */
    private final Map<String, String> newest = new ConcurrentHashMap<>();

    void note(Cluster cluster) {
        boolean isRestored = !cluster.ledger.isEmpty() && !cluster.id.equals(cluster.ledger);
        if (isRestored) newest.merge(cluster.ledger, cluster.id, (one, other) -> one.compareTo(other) > 0 ? one : other);
    }

    /** Fails if a restore has replaced the cluster of the node at an address. */
    void check(String address, Cluster cluster) throws Failure {
        for (Map.Entry<String, String> restored : newest.entrySet()) {
            boolean isRelated = !cluster.id.isEmpty() && (cluster.ledger.isEmpty() || cluster.ledger.equals(restored.getKey()));
            if (isRelated && (cluster.id.equals(restored.getKey()) || cluster.id.compareTo(restored.getValue()) < 0)) {
                throw Failure.unsent(address + ": the node belongs to a cluster that a restore has replaced: stop that node");
            }
        }
    }
}
