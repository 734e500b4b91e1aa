package gongji.client;

import gongji.v1.Reason;

/** A call without an outcome. This call has not changed the ledger. */
public class LedgerException extends Exception {
    private static final long serialVersionUID = 1;

    /** The kind of a failure. */
    public enum Kind {
        /** A field is wrong, and the message names it. Sending it again cannot succeed. */
        MALFORMED,
        /**
         * No node has begun to work on the transaction before the deadline: none was reached, a certificate was refused, or
         * there was no leader. The message has the last cause. The transaction may be sent again.
         */
        NOT_SENT,
        /** A query was not answered before the deadline, or a list has broken off. */
        NO_ANSWER,
        /** The record does not exist, or this client may not see it. */
        ABSENT,
        /** The nodes do not allow the request. */
        REJECTED,
        /** No node has the journal from the feed's index on. */
        COMPACTED,
        /** Entries that the feed has returned were taken back: see {@link RestoredException}. */
        RESTORED,
        /** The feed or its client was closed, or the thread was interrupted. */
        STOPPED
    }

    private final Kind kind;
    private final Reason reason;

    /** Creates an exception without a reason, as a fake of a client throws it. */
    public LedgerException(Kind kind, String message) {
        this(kind, message, Reason.REASON_UNSPECIFIED);
    }

    /** Creates an exception with a node's reason. */
    public LedgerException(Kind kind, String message, Reason reason) {
        super(message);
        this.kind = kind;
        this.reason = reason;
    }

    LedgerException(Kind kind, String message, Failure last) {
        super(message, last.getCause());
        this.kind = kind;
        this.reason = last.reason;
    }

    /** Converts a failure that another attempt would meet again. */
    static LedgerException of(Failure failure) {
        Kind kind = failure.isMalformed ? Kind.MALFORMED : failure.code == Failure.NOT_FOUND ? Kind.ABSENT : Kind.REJECTED;
        return new LedgerException(kind, failure.getMessage(), failure);
    }

    /** The kind of the failure. */
    public Kind getKind() {
        return kind;
    }

    /** The reason that the last node gave, or REASON_UNSPECIFIED. */
    public Reason getReason() {
        return reason;
    }
}
