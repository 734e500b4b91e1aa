package gongji.client;

import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import okhttp3.ConnectionPool;

/** The nodes of a cluster. Makes single attempts, and leaves a node that shows no sign of life. */
final class Nodes {
    /** The time without a byte after which a node is asked for a sign of life, and the time that it has for one. */
    private static final long QUIET = 500_000_000, PATIENCE = 1_000_000_000;

    final Rota rota;
    final Certificates certificates;
    /** True once a node has required seals. */
    volatile boolean seals;
    private final List<Link> links = new ArrayList<>();
    private final Set<Stream<?>> streams = ConcurrentHashMap.newKeySet();
    private final Threads threads = new Threads();
    private final Succession succession = new Succession();
    /** Asks all nodes for their clusters. Null before the first call. */
    private Survey survey;
    /** The search for a rival of each restored cluster, by its id. */
    private final Map<String, Survey> rivalSearches = new ConcurrentHashMap<>();

    Nodes(String addresses, Certificates certificates) {
        this.certificates = certificates;
        for (String address : addresses.split(",", -1)) links.add(new Link(address.trim(), certificates, new ConnectionPool()));
        rota = new Rota(links.size());
    }

    /** Sends a request once, and returns its only answer. */
    <T> T ask(Retry.Turn turn, String path, Message request, Map<String, String> metadata, Parser<T> parser) throws Failure {
        Link link = links.get(turn.node);
        admit(turn, link);
        Exchange exchange = new Exchange(link, path, request, metadata, turn.end - System.nanoTime());
        try {
            return await(turn, link, exchange, () -> exchange.only(parser));
        } finally {
            exchange.cancel();
        }
    }

    /** Returns the cluster of a node, unless a restore has replaced it. Nothing else may be sent to the node before. */
    private Cluster admit(Retry.Turn turn, Link link) throws Failure {
        if (rota.size > 1) survey().await(turn);
        Cluster known = link.cluster();
        Cluster cluster = known == null ? identify(turn, link) : known;
        if (rota.size > 1 && cluster.isRestored()) {
            rivalSearches.computeIfAbsent(cluster.id, id -> new Survey(rota.size, threads, other -> noteIfRival(cluster, other))).await(turn);
        }
        succession.check(link.address, cluster);
        return cluster;
    }

    private Cluster identify(Retry.Turn turn, Link link) throws Failure {
        Exchange exchange = new Exchange(link, "/gongji.v1.Cluster/ServerInfo", Empty.getDefaultInstance(), Collections.emptyMap(), 0);
        try {
            Cluster cluster = Cluster.of(await(turn, link, exchange, () -> exchange.only(Empty.parser())));
            succession.note(link.address, cluster);
            // A node may join a cluster while the connection lasts.
            if (!cluster.ledger.isEmpty()) exchange.wire.cluster = cluster;
            return cluster;
        } catch (Failure failure) {
            // This is no node's port for clients, which the call itself will report.
            if (failure.code == Failure.UNIMPLEMENTED) return new Cluster("", "");
            failure.wasSent = false;
            throw failure;
        } finally {
            exchange.cancel();
        }
    }

    private synchronized Survey survey() {
        if (survey == null) survey = new Survey(rota.size, threads, turn -> identify(turn, links.get(turn.node)));
        return survey;
    }

    /** Notes a node whose cluster was restored elsewhere, and still answers a linearizable read. */
    private void noteIfRival(Cluster restored, Retry.Turn turn) throws Failure {
        Link link = links.get(turn.node);
        if (!restored.replaces(identify(turn, link))) return;
        Exchange exchange = new Exchange(link, "/gongji.v1.Query/GetRestore", Empty.getDefaultInstance(), Collections.emptyMap(), 0);
        try {
            await(turn, link, exchange, () -> exchange.only(Empty.parser()));
            succession.noteRival();
        } finally {
            exchange.cancel();
        }
    }

    /** The messages of one answer. It has a connection of its own, because a slow reader would hold up all calls on it. */
    final class Stream<T> implements AutoCloseable {
        private final Link link;
        private final Exchange exchange;
        private final Parser<T> parser;
        private final Duration silence;
        private Cluster cluster;
        private T first;

        private Stream(Link link, Exchange exchange, Parser<T> parser, Duration silence) {
            this.link = link;
            this.exchange = exchange;
            this.parser = parser;
            this.silence = silence;
        }

        /** Returns null at the end. Fails if the answer has a longer pause than `silence`. */
        T next() throws Failure {
            succession.check(link.address, cluster);
            T message = first;
            first = null;
            if (message != null) return message;
            long progress = exchange.progress();
            Future<T> next = threads.start(exchange, () -> exchange.next(parser));
            for (long since = System.nanoTime(); System.nanoTime() - since < silence.toNanos(); ) {
                try {
                    return result(exchange, next, QUIET);
                } catch (TimeoutException notYet) {
                    if (exchange.progress() == progress) continue;
                    progress = exchange.progress();
                    since = System.nanoTime();
                }
            }
            throw exchange.abandon("the node has sent nothing for " + silence.getSeconds() + " seconds", null);
        }

        @Override
        public void close() {
            exchange.cancel();
            link.close();
            streams.remove(this);
        }
    }

    /** Sends a request once, and waits for the first message of its answer. */
    <T> Stream<T> stream(Retry.Turn turn, String path, Message request, Map<String, String> metadata, Parser<T> parser,
            Duration silence) throws Failure {
        // The thread of this pool ends within a second after the stream.
        Link link = new Link(links.get(turn.node).address, certificates, new ConnectionPool(1, 1, TimeUnit.SECONDS));
        Stream<T> stream = new Stream<>(link, new Exchange(link, path, request, metadata, 0), parser, silence);
        streams.add(stream);
        if (rota.isClosed) link.close();
        try {
            stream.cluster = admit(turn, link);
            stream.first = await(turn, link, stream.exchange, () -> stream.exchange.next(parser));
            if (stream.first == null) throw Failure.lost(link.address + ": the answer is empty");
            return stream;
        } catch (Failure failure) {
            stream.close();
            throw failure;
        }
    }

    /** A node that only waits for a new leader or for its turn answers other calls meanwhile. A frozen one does not. */
    private <T> T await(Retry.Turn turn, Link link, Exchange exchange, Callable<T> work) throws Failure {
        long before = link.heard(), heard = before, since = System.nanoTime();
        // Each silent node doubles the patience, because this machine's own line may be the slow one.
        long patience = QUIET + (PATIENCE << Math.min(turn.silences, 3));
        Future<T> answer = threads.start(exchange, work);
        Exchange probe = null;
        try {
            for (long left; (left = turn.end - System.nanoTime()) > 0; ) {
                try {
                    return result(exchange, answer, Math.min(left, QUIET));
                } catch (TimeoutException notYet) {
                    if (link.heard() != heard) {
                        heard = link.heard();
                        since = System.nanoTime();
                    } else if (rota.size > 1 && System.nanoTime() - since >= patience) {
                        Failure failure = exchange.abandon("the node shows no sign of life", null);
                        failure.isSilence = true;
                        link.hangUp();
                        throw failure;
                    } else if (rota.size > 1 && exchange.wasSent()) {
                        if (probe != null) probe.cancel();
                        Exchange asked = new Exchange(link, "/grpc.health.v1.Health/Check", Empty.getDefaultInstance(),
                            Collections.emptyMap(), 0);
                        probe = asked;
                        threads.start(exchange, () -> asked.only(Empty.parser()));
                    }
                }
            }
            Failure failure = exchange.abandon("no reply in time", null);
            // A connection can hang for ever without breaking.
            if (link.heard() == before) link.hangUp();
            throw failure;
        } finally {
            if (probe != null) probe.cancel();
        }
    }

    private static <T> T result(Exchange exchange, Future<T> step, long nanos) throws Failure, TimeoutException {
        try {
            return step.get(nanos, TimeUnit.NANOSECONDS);
        } catch (ExecutionException ended) {
            if (ended.getCause() instanceof Failure) throw (Failure) ended.getCause();
            throw exchange.abandon(ended.getCause().toString(), ended.getCause());
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            throw exchange.abandon("the thread was interrupted", interrupt);
        }
    }

    void close() {
        rota.isClosed = true;
        hangUp();
        threads.close(this::hangUp);
    }

    private void hangUp() {
        links.forEach(Link::close);
        streams.forEach(Stream::close);
    }
}
