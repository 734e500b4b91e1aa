package gongji.client;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import java.io.IOException;
import java.net.URLDecoder;
import java.util.Base64;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import okhttp3.Call;
import okhttp3.Headers;
import okhttp3.Interceptor;
import okhttp3.MediaType;
import okhttp3.Request;
import okhttp3.RequestBody;
import okhttp3.Response;
import okio.Buffer;
import okio.BufferedSource;

/** One gRPC call: a request, the messages of its answer, and its status. */
final class Exchange {
    private static final MediaType GRPC = MediaType.parse("application/grpc");
    private static final int MESSAGE_BYTES_MAX = 32 << 20;

    /** A request leaves WAITING once, so one that was abandoned there can never be sent. */
    private enum Stage { WAITING, SENT, ABANDONED }

    private final AtomicReference<Stage> stage = new AtomicReference<>(Stage.WAITING);
    private final String address;
    private final Call call;
    private final ReentrantLock reading = new ReentrantLock();
    private final AtomicLong progress = new AtomicLong();
    private Response response;
    /** The connection that has taken the request. */
    volatile Wire wire;

    /** The node learns of the time limit in nanoseconds, unless it is 0. */
    Exchange(Link link, String path, Message message, Map<String, String> metadata, long limit) {
        Buffer body = new Buffer().writeByte(0).writeInt(message.getSerializedSize()).write(message.toByteArray());
        Request.Builder request = new Request.Builder().url(link.url.resolve(path)).tag(Exchange.class, this)
            .header("te", "trailers").header("accept-encoding", "identity").header("user-agent", "gongji-java")
            .post(RequestBody.create(GRPC, body.readByteString()));
        if (limit > 0) request.header("grpc-timeout", Math.min(limit / 1_000_000 + 1, 99_999_999) + "m");
        // The node must refuse a wrong value. Without a person, the app would get the events of all persons.
        metadata.forEach((name, value) -> request.header(name, value.matches("[!-~]+") ? value : "?"));
        address = link.address;
        call = link.http.newCall(request.build());
    }

    /** Lets a request onto a connection that the node has accepted. */
    static Response admit(Interceptor.Chain chain) throws IOException {
        Exchange exchange = chain.request().tag(Exchange.class);
        exchange.wire = (Wire) chain.connection().socket();
        exchange.wire.awaitGreeting();
        if (!exchange.stage.compareAndSet(Stage.WAITING, Stage.SENT)) {
            throw new IOException("the request was abandoned");
        }
        return chain.proceed(chain.request());
    }

    /** Returns the next message of the answer, or null after the status OK. The first call sends the request. */
    <T> T next(Parser<T> parser) throws Failure {
        reading.lock();
        try {
            if (response == null) response = call.execute();
            if (response.code() != 200) throw new IOException("the answer has the HTTP status " + response.code());
            if (response.header("grpc-status") != null) return end(response.headers());
            BufferedSource body = response.body().source();
            if (body.exhausted()) return end(response.trailers());
            int flags = body.readByte(), length = body.readInt();
            if (flags != 0 || length < 0 || length > MESSAGE_BYTES_MAX) throw new IOException("the answer is not gRPC, or too large");
            Buffer message = new Buffer();
            while (message.size() < length) {
                if (body.read(message, length - message.size()) < 0) throw new IOException("the answer has broken off");
                progress.incrementAndGet();
            }
            return parser.parseFrom(message.readByteArray());
        } catch (IOException | RuntimeException broken) {
            throw abandon(broken.getMessage() == null ? broken.toString() : broken.getMessage(), broken);
        } finally {
            reading.unlock();
            if (call.isCanceled()) release();
        }
    }

    <T> T only(Parser<T> parser) throws Failure {
        T message = next(parser);
        if (message == null || next(parser) != null) throw abandon("the answer has not exactly one message", null);
        return message;
    }

    private <T> T end(Headers status) throws IOException, Failure {
        String code = status.get("grpc-status"), message = status.get("grpc-message"), details = status.get("grpc-status-details-bin");
        if (code == null) throw new IOException("the answer has no status");
        if (code.equals("0")) return null;
        message = message == null ? "gRPC status " + code : URLDecoder.decode(message.replace("+", "%2B"), "UTF-8");
        throw Failure.of(Integer.parseInt(code), message, Base64.getDecoder().decode(details == null ? "" : details));
    }

    /** A number that grows whenever bytes of a message come. */
    long progress() {
        return progress.get();
    }

    boolean wasSent() {
        return stage.get() == Stage.SENT;
    }

    /** Ends the call, from any thread. */
    void cancel() {
        stage.compareAndSet(Stage.WAITING, Stage.ABANDONED);
        call.cancel();
        release();
    }

    /** Gives the answer back to OkHttp. If a thread reads it, that one does so. */
    private void release() {
        if (!reading.tryLock()) return;
        try {
            if (response != null) response.close();
        } finally {
            reading.unlock();
        }
    }

    /** Ends the call. The failure says if the request has left. */
    Failure abandon(String problem, Throwable cause) {
        cancel();
        Failure failure = new Failure(Failure.UNAVAILABLE, address + ": " + problem, cause);
        failure.wasSent = wasSent();
        return failure;
    }
}
