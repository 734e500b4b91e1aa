package gongji.client;

import com.google.protobuf.Message;
import gongji.v1.Event;
import gongji.v1.Reason;
import gongji.v1.ReasonText;
import gongji.v1.Result;
import java.util.Optional;

/** The answer to a transaction. */
public final class Answer {
    /** The outcome of a transaction. */
    public enum Outcome {
        /** It is in the ledger for good. */
        DONE,
        /** A rule forbids it, and nothing has changed. This is final. */
        REFUSED,
        /** It was done, and reversed later. Only a repeated request gets this answer. */
        REVERSED,
        /** It may have been done, or may still be done. Send the same transaction again, or reverse it. */
        UNKNOWN,
        /**
         * The request id is too old, too new or used for something else, or the ledger has not begun. This request did
         * nothing, but another one with the same id may have been done, or may still be done.
         */
        CONFLICT
    }

    private final Result result;

    /** Reads a result, such as that of a forecast. */
    public Answer(Result result) {
        this.result = result;
    }

    static Answer unknown(String requestId, String cause) {
        return new Answer(Result.newBuilder().setRequestId(requestId).setOutcome(gongji.v1.Outcome.OUTCOME_UNKNOWN)
            .setReason(Reason.REASON_OUTCOME_UNKNOWN).setProblem(cause).build());
    }

    /** The outcome. One that this version does not know is UNKNOWN. */
    public Outcome getOutcome() {
        switch (result.getOutcome()) {
            case OUTCOME_DONE: return Outcome.DONE;
            case OUTCOME_REVERSED: return Outcome.REVERSED;
            case OUTCOME_REFUSED: return isFinal(result.getReason()) ? Outcome.REFUSED : Outcome.CONFLICT;
            default: return Outcome.UNKNOWN;
        }
    }

    private static boolean isFinal(Reason reason) {
        return reason != Reason.REASON_REQUEST_EXPIRED && reason != Reason.REASON_REQUEST_TOO_EARLY
            && reason != Reason.REASON_REQUEST_REUSED && reason != Reason.REASON_NOT_BEGUN;
    }

    /** The first event of a kind, such as {@code Settled.class}. Empty unless the outcome is DONE. */
    public <T extends Message> Optional<T> getEvent(Class<T> kind) {
        if (getOutcome() != Outcome.DONE) return Optional.empty();
        for (Event event : result.getEventsList()) {
            for (Object content : event.getAllFields().values()) {
                if (kind.isInstance(content)) return Optional.of(kind.cast(content));
            }
        }
        return Optional.empty();
    }

    /** The reason in Chinese and English, with advice. The texts are empty if the transaction was done. */
    public ReasonText getReasonText() {
        if (result.getReason() != Reason.UNRECOGNIZED) return Failure.textOf(result.getReason());
        int number = result.getReasonValue();
        return ReasonText.newBuilder().setZh("被拒绝，原因编号 " + number).setEn("Refused for reason " + number).build();
    }

    /** All fields: the request id, the reason, the hint, the log index and the events. */
    public Result getResult() {
        return result;
    }

    @Override
    public String toString() {
        String reason = getReasonText().getEn(), problem = result.getProblem();
        return getOutcome() + " " + result.getRequestId() + (reason.isEmpty() ? "" : ": " + reason)
            + (problem.isEmpty() ? "" : " (" + problem + ")");
    }
}
