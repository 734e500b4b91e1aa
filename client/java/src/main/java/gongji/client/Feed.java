package gongji.client;

import gongji.v1.FeedEvent;
import java.util.Collections;
import java.util.List;

/**
 * The events that concern a client, whoever caused them, each once and in the order of the log. If a node fails, the
 * feed goes on at another one. One thread reads a feed, and any thread may close it.
 */
public abstract class Feed implements AutoCloseable {
    /** The events of some whole log entries. */
    public static final class Page {
        private final List<FeedEvent> events;
        private final long next;
        private final long committed;

        /** Creates a page, as a fake of a feed needs it. */
        public Page(List<FeedEvent> events, long next, long committed) {
            this.events = Collections.unmodifiableList(events);
            this.next = next;
            this.committed = committed;
        }

        /** The events, in order. There may be none. */
        public List<FeedEvent> getEvents() {
            return events;
        }

        /** The index from which to continue after a restart. Store it in one transaction with the effects of the events. */
        public long getNext() {
            return next;
        }

        /** The highest committed index that a node has reported. The reader has caught up once getNext is above it. */
        public long getCommitted() {
            return committed;
        }
    }

    /** For fakes. {@link LedgerClient#feed} returns a real feed. */
    protected Feed() {}

    /**
     * Waits for the next page, through any failure of nodes. While a node answers, a page comes every few seconds. A node
     * that sends nothing for 15 seconds is left.
     *
     * @throws RestoredException if the ledger has taken back entries before this page
     * @throws LedgerException if the feed would have a gap, is not allowed, or was stopped
     */
    public abstract Page next() throws LedgerException;

    @Override
    public abstract void close();
}
