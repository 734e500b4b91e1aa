package gongji.client;

import gongji.client.LedgerException.Kind;
import gongji.v1.FeedEvent;
import gongji.v1.FeedResponse;
import gongji.v1.Reason;
import java.util.ArrayList;
import java.util.List;

/** A feed that goes on at another node if one fails, behind the last whole log entry. */
final class ResumingFeed extends Feed {
    /** The messages of one node after the other. */
    interface Source {
        /** Returns the next message. After a failure, the next node begins at `from`, or now if that is 0. */
        FeedResponse read(long from) throws Failure;

        int nodes();

        boolean isClosed();

        void close();
    }

    private final Source source;
    private final Backoff backoff = new Backoff();
    /** The events of an entry that has not arrived in full. */
    private final List<FeedEvent> begun = new ArrayList<>();
    private long next;
    private long committed;
    /** The number of nodes in a row that lack the index, or whose program is too old. */
    private int unable;

    ResumingFeed(Source source, long next) {
        this.source = source;
        this.next = next;
    }

    @Override
    public Page next() throws LedgerException {
        for (int failures = 0; !source.isClosed() && !Thread.currentThread().isInterrupted(); ) {
            try {
                FeedResponse message = source.read(next);
                backoff.reset();
                List<FeedEvent> events = take(message);
                if (!message.getMore() || !events.isEmpty()) return new Page(events, next, committed);
            } catch (Failure failure) {
                // The next node sends the whole entry again.
                begun.clear();
                judge(failure);
                Retry.LOG.fine(failure::getMessage);
                if (source.isClosed()) break;
                if (++failures == 2 * source.nodes()) Retry.LOG.warning("the feed waits for a node: " + failure.getMessage());
                Retry.sleep(backoff.pause(failure.pause));
            }
        }
        throw new LedgerException(Kind.STOPPED, "the feed was closed or interrupted");
    }

    /** Returns the events of the entries that a message completes. Those that were returned before are skipped. */
    private List<FeedEvent> take(FeedResponse message) {
        for (FeedEvent event : message.getEventsList()) {
            if (event.getIndex() >= next) begun.add(event);
        }
        int whole = 0;
        while (whole < begun.size() && begun.get(whole).getIndex() < message.getNext()) whole++;
        List<FeedEvent> events = new ArrayList<>(begun.subList(0, whole));
        begun.subList(0, whole).clear();
        committed = Math.max(committed, message.getCommitted());
        // A node greets with a heartbeat before it knows if it has the index.
        if (next < message.getNext()) {
            next = message.getNext();
            unable = 0;
        }
        return events;
    }

    /** Throws if no other node can help. */
    private void judge(Failure failure) throws LedgerException {
        String restored = failure.metadata.get("restored");
        if (restored != null) throw new RestoredException(Long.parseLong(restored) + 1, failure);
        boolean isCompacted = failure.reason == Reason.REASON_INDEX_COMPACTED;
        if (isCompacted || failure.code == Failure.UNIMPLEMENTED) {
            if (++unable < source.nodes()) return;
            unable = 0;
            throw new LedgerException(isCompacted ? Kind.COMPACTED : Kind.REJECTED, failure.getMessage(), failure);
        }
        unable = 0;
        if (!failure.mayPass()) throw LedgerException.of(failure);
    }

    @Override
    public void close() {
        source.close();
    }
}
