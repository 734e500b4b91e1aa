package gongji.client;

/** A type and a number are no identity document. The message names the cause, and never the number. */
public final class InvalidDocumentException extends IllegalArgumentException {
    private static final long serialVersionUID = 1;

    /** The cause. {@link OddNumbers#ADMIT} admits the last four. */
    public enum Fault {
        TYPE("the type is not a code of up to six digits, such as 01"),
        NO_NUMBER("the number is missing"),
        MASKED("the number is masked"),
        FLOATING_POINT("a program has rounded the number, and its last digits are lost"),
        STRAY_SIGN("the number has a quotation mark, a separator or an unreadable character"),
        TYPE_LETTERS("the code of the type has letters"),
        FORM("the number has neither the 18 nor the 15 digits of an identity card"),
        BIRTH_DATE("the number has no valid date of birth"),
        CHECK_DIGIT("the number has a wrong check digit");

        private final String message;

        Fault(String message) {
            this.message = message;
        }
    }

    private final Fault fault;

    InvalidDocumentException(Fault fault) {
        super(fault.message);
        this.fault = fault;
    }

    public Fault fault() {
        return fault;
    }
}
