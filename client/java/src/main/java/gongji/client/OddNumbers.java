package gongji.client;

/** What becomes of an odd number: one that is legible, but cannot be that of its document. Registers have a few. */
public enum OddNumbers {
    /** It gets no id. This is for whoever enrols persons. */
    REFUSE,
    /** It gets an id. This is for known exceptions, and for looking somebody up. */
    ADMIT
}
