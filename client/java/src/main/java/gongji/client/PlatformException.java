package gongji.client;

import gongji.v1.Reason;
import java.sql.SQLException;

/** A failure of {@link Platform}, after which your transaction must roll back. It is unchecked, so that Spring does so. */
public final class PlatformException extends RuntimeException {
    private static final long serialVersionUID = 1;

    /** The kind of a failure. */
    public enum Kind {
        /** A rule forbids the change. Refuse the message. */
        REFUSED,
        /** The message may succeed later. Answer it with HTTP 504. */
        NO_ANSWER,
        /** A statement has failed, or another message is working on the bill. Refuse the message. */
        DATABASE
    }

    private final Kind kind;
    private final String cashierText;

    private PlatformException(Kind kind, String message, String cashierText, Throwable cause) {
        super(message, cause);
        this.kind = kind;
        this.cashierText = cashierText;
    }

    static PlatformException of(Answer answer) {
        Kind kind = answer.getOutcome() == Answer.Outcome.REFUSED ? Kind.REFUSED : Kind.NO_ANSWER;
        return new PlatformException(kind, answer.toString(), answer.getReasonText().getZh(), null);
    }

    static PlatformException of(LedgerException failure) {
        Reason reason = failure.getReason();
        String text = reason == Reason.REASON_UNSPECIFIED ? "共济账本没有应答" : Failure.textOf(reason).getZh();
        return new PlatformException(Kind.NO_ANSWER, failure.getMessage(), text, failure);
    }

    static PlatformException of(SQLException failure) {
        return new PlatformException(Kind.DATABASE, failure.getMessage(), "平台数据库操作失败", failure);
    }

    /** The kind of the failure. */
    public Kind getKind() {
        return kind;
    }

    /** The reason in Chinese. */
    public String getCashierText() {
        return cashierText;
    }
}
