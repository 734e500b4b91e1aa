package gongji.client;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import gongji.client.LedgerException.Kind;
import gongji.v1.Caller;
import gongji.v1.CheckDonorsResponse;
import gongji.v1.GetReceiptRequest;
import gongji.v1.GetReceiptResponse;
import gongji.v1.Reason;
import gongji.v1.SubmitRequest;
import gongji.v1.SubmitResponse;
import gongji.v1.Transaction;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;

/**
 * A client for the nodes of a cluster. Any number of threads may share it.
 *
 * <p>Any node takes every call. Each call begins at the node that has last answered, and goes on at the next if that one is silent or
 * unavailable. The client waits as long as a busy node asks. Once it has seen a restored cluster at one of its addresses, it sends
 * nothing to the cluster that the restore has replaced. The clients that methods such as {@link #actingAs} and {@link #within} return
 * share their connections with this one.
 */
public final class Client extends Calls implements LedgerClient {
    /** A node that has not heard from the leader for longer may be cut off, or belong to a cluster that a restore has replaced. */
    static final long MAX_AGE_MS = 2000;
    /** The most bytes of one transaction. */
    private static final int TRANSACTION_BYTES_MAX = 1 << 20;
    /** The longest silence of a node between two parts of a list. */
    private static final Duration LIST_SILENCE = Duration.ofMinutes(2);

    private final Nodes nodes;
    private final Caller caller;
    /** The metadata that name members of staff in each transaction. */
    private final Map<String, String> staff;
    /** The metadata that state the pseudonymisation key in each call. */
    private final Map<String, String> key;
    private final Policy policy;

    private Client(Nodes nodes, Caller caller, Map<String, String> staff, Map<String, String> key, Policy policy) {
        this.nodes = nodes;
        this.caller = caller;
        this.staff = staff;
        this.key = key;
        this.policy = policy;
    }

    /**
     * Creates a client. Connections are made when they are needed.
     *
     * @param addresses some nodes, such as "10.32.0.5:7701,10.41.0.5:7701"
     * @param certificates null only if all addresses begin with http://, for nodes with --insecure on this machine
     */
    public static Client of(String addresses, Certificates certificates) {
        return new Client(new Nodes(addresses, certificates), null, Collections.emptyMap(), Collections.emptyMap(), Policy.DEFAULT);
    }

    @Override
    public Client actingAs(Caller caller) {
        return new Client(nodes, caller, staff, key, policy);
    }

    @Override
    public Client stating(PersonKey key) {
        return new Client(nodes, caller, staff, Collections.singletonMap("gongji-key-fingerprint", key.fingerprint()), policy);
    }

    @Override
    public Client sentBy(String login) {
        return naming("gongji-staff", login);
    }

    @Override
    public Client approvedBy(String login) {
        return naming("gongji-approver", login);
    }

    private Client naming(String role, String login) {
        return new Client(nodes, caller, with(staff, Collections.singletonMap(role, Objects.requireNonNull(login, "login"))), key, policy);
    }

    @Override
    public Client within(Duration deadline) {
        return new Client(nodes, caller, staff, key, policy.within(deadline));
    }

    @Override
    public Client attempting(Duration attempt) {
        return new Client(nodes, caller, staff, key, policy.attempting(attempt));
    }

    @Override
    public Client fromFirstNode() {
        return new Client(nodes, caller, staff, key, policy.fromFirstNode());
    }

    @Override
    public Client inOneRound() {
        return new Client(nodes, caller, staff, key, policy.inOneRound());
    }

    @Override
    public Answer submit(Transaction transaction) throws LedgerException {
        if (transaction.getSerializedSize() > TRANSACTION_BYTES_MAX) {
            throw new LedgerException(Kind.MALFORMED, "transaction: has more than " + TRANSACTION_BYTES_MAX + " bytes");
        }
        String id = transaction.getRequestId().toLowerCase(Locale.ROOT);
        try {
            return retry().run(node -> {
                boolean sealed = nodes.seals;
                try {
                    return submitOnce(node, transaction, id, sealed);
                } catch (Failure failure) {
                    if (sealed || failure.reason != Reason.REASON_SEAL_MISSING || nodes.certificates == null) throw failure;
                    nodes.seals = true;
                    return submitOnce(node, transaction, id, true);
                }
            });
        } catch (Retry.GivenUp end) {
            return end.ofTransaction(id);
        }
    }

    private Answer submitOnce(Retry.Turn node, Transaction transaction, String id, boolean sealed) throws Failure {
        SubmitRequest request = sealed
            ? Seals.request(transaction, nodes.certificates.current())
            : SubmitRequest.newBuilder().setTransaction(transaction).build();
        SubmitResponse response = nodes.ask(node, "/gongji.v1.Ledger/Submit", request, with(key, staff), SubmitResponse.parser());
        if (!response.getResult().getRequestId().equals(id)) throw Failure.lost("the answer is not about this transaction");
        return new Answer(response.getResult());
    }

    @Override
    public Optional<Answer> receipt(String requestId) throws LedgerException {
        GetReceiptResponse found = getReceipt(GetReceiptRequest.newBuilder().setRequestId(requestId).setCaller(caller()).build());
        return found.hasResult() ? Optional.of(new Answer(found.getResult())) : Optional.empty();
    }

    @Override
    public Feed feed(long fromIndex) {
        if (fromIndex < 0) throw new IllegalArgumentException("a log index is never below 0");
        return new ResumingFeed(new FeedConnection(nodes, reader(), policy.attempt), Math.max(fromIndex, 1));
    }

    @Override
    public Feed feedFromNow() {
        return new ResumingFeed(new FeedConnection(nodes, reader(), policy.attempt), 0);
    }

    @Override
    public void close() {
        nodes.close();
    }

    @Override
    Transaction.Builder envelope() {
        return Transaction.newBuilder().setRequestId(Values.newRequestId()).setCaller(caller());
    }

    @Override
    <T> T query(String path, Message request, Parser<T> parser) throws LedgerException {
        AtomicReference<T> stale = new AtomicReference<>();
        try {
            return retry().run(node -> {
                T answer = nodes.ask(node, path, request, reader(), parser);
                if (!policy.hasOneRound || !isStaleDenial(answer)) return answer;
                stale.set(answer);
                throw Failure.unsent("the node has no leader, and may not know of a new donor");
            });
        } catch (Retry.GivenUp end) {
            if (stale.get() != null) return stale.get();
            throw end.ofQuery();
        }
    }

    private static boolean isStaleDenial(Object answer) {
        if (!(answer instanceof CheckDonorsResponse)) return false;
        CheckDonorsResponse donors = (CheckDonorsResponse) answer;
        return donors.getHasNoDonors() && donors.getHeader().getAgeMs() > MAX_AGE_MS;
    }

    /** No other node can continue a list, so only its beginning is tried again. */
    @Override
    <T> void list(String path, Message request, Parser<T> parser, Consumer<? super T> parts) throws LedgerException {
        try (Nodes.Stream<T> stream = retry().run(node -> nodes.stream(node, path, request, reader(), parser, LIST_SILENCE))) {
            for (T part; (part = stream.next()) != null; ) parts.accept(part);
        } catch (Retry.GivenUp end) {
            throw end.ofQuery();
        } catch (Failure failure) {
            throw new LedgerException(Kind.NO_ANSWER, "the list has broken off: " + failure.getMessage(), failure);
        }
    }

    private Retry retry() {
        return new Retry(nodes.rota, policy);
    }

    private Caller caller() {
        if (caller == null) throw new IllegalStateException("this needs a caller: use the client that actingAs returns");
        return caller;
    }

    /** The metadata of queries and feeds. They name the person for whom the app reads. */
    private Map<String, String> reader() {
        boolean isPerson = caller != null && caller.hasPerson();
        return isPerson ? with(key, Collections.singletonMap("gongji-person", caller.getPerson())) : key;
    }

    private static Map<String, String> with(Map<String, String> metadata, Map<String, String> more) {
        Map<String, String> both = new HashMap<>(metadata);
        both.putAll(more);
        return both;
    }
}
