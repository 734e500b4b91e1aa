package gongji.client;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.protobuf.Duration;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import gongji.v1.Options;
import gongji.v1.Reason;
import gongji.v1.ReasonText;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The end of one attempt without an answer: a node's gRPC status, or a fault of the connection. */
final class Failure extends Exception {
    private static final long serialVersionUID = 1;

    static final int NOT_FOUND = 5, OUT_OF_RANGE = 11, UNIMPLEMENTED = 12, UNAVAILABLE = 14, UNAUTHENTICATED = 16;
    /** The gRPC codes that another attempt would get again. */
    private static final List<Integer> SETTLED = Arrays.asList(3, NOT_FOUND, 6, 7, 9, OUT_OF_RANGE, UNIMPLEMENTED, UNAUTHENTICATED);

    final int code;
    Reason reason = Reason.REASON_UNSPECIFIED;
    final Map<String, String> metadata = new HashMap<>();
    boolean isMalformed;
    /** The pause in nanoseconds for which a busy node asks, or 0. */
    long pause;
    /** False if no byte of the request has left this machine. */
    boolean wasSent = true;
    /** True if the node has shown no sign of life. */
    boolean isSilence;

    Failure(int code, String message, Throwable cause) {
        super(message, cause, false, false);
        this.code = code;
    }

    /** A failure that says nothing about the request. */
    static Failure lost(String message) {
        return new Failure(UNAVAILABLE, message, null);
    }

    /** A failure before the request has left. */
    static Failure unsent(String message) {
        Failure failure = lost(message);
        failure.wasSent = false;
        return failure;
    }

    /** Reads the details in a google.rpc.Status. */
    static Failure of(int code, String message, byte[] status) throws InvalidProtocolBufferException {
        Failure failure = new Failure(code, message, null);
        for (ByteString bytes : UnknownFieldSet.parseFrom(status).getField(3).getLengthDelimitedList()) {
            Any detail = Any.parseFrom(bytes);
            UnknownFieldSet fields = UnknownFieldSet.parseFrom(detail.getValue());
            String type = detail.getTypeUrl();
            if (type.endsWith("/google.rpc.BadRequest")) {
                failure.isMalformed = true;
            } else if (type.endsWith("/google.rpc.RetryInfo")) {
                Duration delay = Duration.parseFrom(field(fields, 1));
                failure.pause = delay.getSeconds() * 1_000_000_000 + delay.getNanos();
            } else if (type.endsWith("/google.rpc.ErrorInfo") && field(fields, 2).toStringUtf8().equals("gongji.v1")) {
                String name = field(fields, 1).toStringUtf8();
                if (Reason.getDescriptor().findValueByName(name) != null) failure.reason = Reason.valueOf(name);
                for (ByteString pair : fields.getField(3).getLengthDelimitedList()) {
                    UnknownFieldSet entry = UnknownFieldSet.parseFrom(pair);
                    failure.metadata.put(field(entry, 1).toStringUtf8(), field(entry, 2).toStringUtf8());
                }
            }
        }
        return failure;
    }

    static ByteString field(UnknownFieldSet fields, int number) {
        return fields.getField(number).getLengthDelimitedList().stream().findFirst().orElse(ByteString.EMPTY);
    }

    static ReasonText textOf(Reason reason) {
        return reason.getValueDescriptor().getOptions().getExtension(Options.reasonText);
    }

    boolean hasReason() {
        return reason != Reason.REASON_UNSPECIFIED;
    }

    /** True if another attempt may have another result. UNAVAILABLE is true of only one node, whatever its reason. */
    boolean mayPass() {
        return code == UNAVAILABLE || (hasReason() ? textOf(reason).getRetryable() : !SETTLED.contains(code));
    }

    /** True if a node may have begun to work on the request. */
    boolean mayHaveReached() {
        return wasSent && (hasReason() ? reason == Reason.REASON_OUTCOME_UNKNOWN : mayPass() || code == OUT_OF_RANGE);
    }
}
