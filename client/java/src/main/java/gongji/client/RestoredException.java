package gongji.client;

/** The ledger was restored to an index that the feed has passed. */
public final class RestoredException extends LedgerException {
    private static final long serialVersionUID = 1;

    private final long firstLost;

    /** Creates an exception, as a fake of a feed throws it. */
    public RestoredException(long firstLost) {
        super(Kind.RESTORED, "the ledger has taken back the entries from index " + firstLost + " on");
        this.firstLost = firstLost;
    }

    RestoredException(long firstLost, Failure failure) {
        super(Kind.RESTORED, failure.getMessage(), failure);
        this.firstLost = firstLost;
    }

    /** The first index that was taken back. Undo what you have booked from this index on, and follow again from it. */
    public long getFirstLost() {
        return firstLost;
    }
}
