package gongji.client;

import static gongji.client.RetryTest.said;
import static gongji.v1.Reason.REASON_INDEX_COMPACTED;
import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;

import gongji.client.LedgerException.Kind;
import gongji.v1.FeedEvent;
import gongji.v1.FeedResponse;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.Test;

/** A feed from two nodes that send what a script says. */
public class FeedTest {
    private final List<Long> wanted = new ArrayList<>();

    private Feed feed(long from, Object... script) {
        return new ResumingFeed(new ResumingFeed.Source() {
            @Override
            public FeedResponse read(long next) throws Failure {
                Object step = script[wanted.size()];
                wanted.add(next);
                if (step instanceof Failure) throw (Failure) step;
                return (FeedResponse) step;
            }

            @Override
            public int nodes() {
                return 2;
            }

            @Override
            public boolean isClosed() {
                return wanted.size() == script.length;
            }

            @Override
            public void close() {}
        }, from);
    }

    private static FeedResponse message(long next, boolean more, String... ids) {
        FeedResponse.Builder message = FeedResponse.newBuilder().setNext(next).setMore(more);
        for (String id : ids) message.addEventsBuilder().setId(id).setIndex(Long.parseLong(id.split("-")[0]));
        return message.build();
    }

    private static String shown(Feed.Page page) {
        return page.getEvents().stream().map(FeedEvent::getId).collect(Collectors.toList()) + " " + page.getNext();
    }

    @Test
    public void anEntryThatBreaksOffComesOnceAndWhole() throws Exception {
        Feed feed = feed(5, message(6, true, "5-0", "6-0"), message(6, true, "6-1"), Failure.lost("killed"),
            message(6, true, "5-0", "6-0", "6-1"), message(8, false, "6-2", "7-0"));
        assertEquals("[5-0] 6", shown(feed.next()));
        assertEquals("[6-0, 6-1, 6-2, 7-0] 8", shown(feed.next()));
        assertEquals(Arrays.asList(5L, 6L, 6L, 6L, 6L), wanted);
        assertEquals(Kind.STOPPED, assertThrows(LedgerException.class, feed::next).getKind());
    }

    @Test
    public void aGapEndsTheFeedOnlyIfNoNodeHasTheIndex() throws Exception {
        Failure gap = said(REASON_INDEX_COMPACTED);
        Feed feed = feed(5, gap, message(6, false, "5-0"), gap, message(6, false), gap);
        assertEquals("[5-0] 6", shown(feed.next()));
        assertEquals("[] 6", shown(feed.next()));
        assertEquals(Kind.COMPACTED, assertThrows(LedgerException.class, feed::next).getKind());
    }
}
