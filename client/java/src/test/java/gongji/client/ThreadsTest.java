package gongji.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import gongji.client.LedgerException.Kind;
import gongji.v1.Settle;
import java.io.DataInputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.junit.After;
import org.junit.Test;

/** Closing a client whose node takes payments and feeds, and never answers them. */
public class ThreadsTest {
    private static final int PREFACE_BYTES = 24;
    private static final int HEADERS = 1;
    private static final byte[] EMPTY_SETTINGS = {0, 0, 0, 4, 0, 0, 0, 0, 0};
    /** The whole answer to the first request of a connection, which is stream 3: status 200, and the gRPC status UNIMPLEMENTED. */
    private static final String NO_CLUSTER = "\0\0\21\1\5\0\0\0\3" + "\210" + "\0\13grpc-status\00212";

    private final ServerSocket node = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    private final List<Socket> connections = new ArrayList<>();
    private final Set<Thread> known = new HashSet<>(Thread.getAllStackTraces().keySet());

    public ThreadsTest() throws Exception {}

    @After
    public void stopTheNode() throws Exception {
        for (Socket connection : connections) connection.close();
        node.close();
    }

    private Client client() {
        return Client.of("http://localhost:" + node.getLocalPort(), null).actingAs(Callers.institution("H41010000001"))
            .within(Duration.ofHours(1)).attempting(Duration.ofHours(1));
    }

    /** Begins a call in a thread of the test, and returns once the node has its request. */
    private <T> FutureTask<T> pending(Callable<T> call) throws Exception {
        FutureTask<T> task = new FutureTask<>(call);
        Thread caller = new Thread(task);
        known.add(caller);
        caller.start();
        Socket connection = node.accept();
        connections.add(connection);
        connection.getOutputStream().write(EMPTY_SETTINGS);
        DataInputStream frames = new DataInputStream(connection.getInputStream());
        frames.readFully(new byte[PREFACE_BYTES]);
        readRequest(frames);
        connection.getOutputStream().write(NO_CLUSTER.getBytes("ISO-8859-1"));
        readRequest(frames);
        return task;
    }

    private static void readRequest(DataInputStream frames) throws Exception {
        int head;
        do {
            // A frame of HTTP/2 has its length in three bytes, its type in one, and five more before its contents.
            head = frames.readInt();
            frames.readFully(new byte[5 + (head >>> 8)]);
        } while ((head & 0xff) != HEADERS);
    }

    private Set<Thread> others() {
        Set<Thread> others = new HashSet<>(Thread.getAllStackTraces().keySet());
        others.removeAll(known);
        return others;
    }

    private static Callable<Answer> payment(Client client) {
        return () -> client.submit(client.prepare(Settle.getDefaultInstance()));
    }

    @Test
    public void noThreadOutlivesCloseAndAPaymentUnderWayIsUnknown() throws Exception {
        for (int round = 0; round < 20; round++) {
            Client client = client();
            FutureTask<Answer> paid = pending(payment(client));
            FutureTask<LedgerException> stopped = pending(() -> assertThrows(LedgerException.class, client.feed(1)::next));
            assertTrue(others().size() > 2);
            boolean isInterrupted = round % 2 == 1;
            if (isInterrupted) Thread.currentThread().interrupt();
            client.close();
            assertEquals(isInterrupted, Thread.interrupted());
            assertEquals(Collections.emptySet(), others());
            assertEquals(Answer.Outcome.UNKNOWN, paid.get().getOutcome());
            assertEquals(Kind.STOPPED, stopped.get().getKind());
            assertEquals(Kind.NOT_SENT, assertThrows(LedgerException.class, payment(client)::call).getKind());
        }
    }

    @Test
    public void anotherClientKeepsItsThreads() throws Exception {
        try (Client other = client()) {
            FutureTask<Answer> waiting = pending(payment(other));
            try (Client client = client()) {
                pending(payment(client));
            }
            assertEquals(false, waiting.isDone());
        }
        assertEquals(Collections.emptySet(), others());
    }
}
