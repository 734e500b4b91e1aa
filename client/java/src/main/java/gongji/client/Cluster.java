package gongji.client;

import com.google.protobuf.Message;

/** The cluster of a node. A node that is joining lacks the ledger's id, and a new one lacks both ids. */
final class Cluster {
    /** The fields of ServerInfoResponse. The library has no classes for the operators' service. */
    private static final int CLUSTER_FIELD = 4, LEDGER_FIELD = 9;

    /** The id of the ledger's first cluster. */
    final String ledger;
    /** A UUID of version 7, so that the ids of later restores are greater. */
    final String id;

    Cluster(String ledger, String id) {
        this.ledger = ledger;
        this.id = id;
    }

    boolean isRestored() {
        return !ledger.isEmpty() && !id.equals(ledger);
    }

    /** True if this restored cluster comes after another one of its ledger. */
    boolean replaces(Cluster other) {
        boolean isRelated = !other.id.isEmpty() && (other.ledger.isEmpty() || other.ledger.equals(ledger));
        return isRelated && (other.id.equals(ledger) || other.id.compareTo(id) < 0);
    }

    /** Reads an answer of ServerInfo that was parsed as an empty message. */
    static Cluster of(Message info) {
        return new Cluster(Failure.field(info.getUnknownFields(), LEDGER_FIELD).toStringUtf8(),
            Failure.field(info.getUnknownFields(), CLUSTER_FIELD).toStringUtf8());
    }
}
