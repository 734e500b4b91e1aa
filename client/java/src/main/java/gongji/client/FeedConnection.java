package gongji.client;

import gongji.v1.FeedRequest;
import gongji.v1.FeedResponse;
import java.time.Duration;
import java.util.Map;

/** The stream of a feed at the preferred node. */
final class FeedConnection implements ResumingFeed.Source {
    /** The longest silence of a node. Nodes send a message every two seconds. */
    private static final Duration SILENCE = Duration.ofSeconds(15);

    private final Nodes nodes;
    /** A feed chooses its node alone, because it also leaves nodes that serve payments well. */
    private int node;
    private final Map<String, String> metadata;
    private final Duration attempt;
    private volatile Nodes.Stream<FeedResponse> stream;
    private volatile boolean isClosed;
    private int silences;

    FeedConnection(Nodes nodes, Map<String, String> metadata, Duration attempt) {
        this.nodes = nodes;
        this.metadata = metadata;
        this.attempt = attempt;
        node = nodes.rota.preferred();
    }

    @Override
    public FeedResponse read(long from) throws Failure {
        try {
            if (stream == null) {
                FeedRequest request = from == 0 ? FeedRequest.getDefaultInstance() : FeedRequest.newBuilder().setFromIndex(from).build();
                Retry.Turn turn = new Retry.Turn(node, System.nanoTime() + attempt.toNanos(), silences);
                stream = nodes.stream(turn, "/gongji.v1.Ledger/Feed", request, metadata, FeedResponse.parser(), SILENCE);
                silences = 0;
                if (isClosed) throw Failure.lost("the feed is closed");
            }
            FeedResponse message = stream.next();
            if (message == null) throw Failure.lost("the stream has ended");
            return message;
        } catch (Failure failure) {
            if (stream != null) stream.close();
            stream = null;
            if (failure.isSilence) silences++;
            node = (node + 1) % nodes();
            throw failure;
        }
    }

    @Override
    public int nodes() {
        return nodes.rota.size;
    }

    @Override
    public boolean isClosed() {
        return isClosed || nodes.rota.isClosed;
    }

    @Override
    public void close() {
        isClosed = true;
        Nodes.Stream<FeedResponse> open = stream;
        if (open != null) open.close();
    }
}
