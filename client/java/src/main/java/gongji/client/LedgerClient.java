package gongji.client;

import gongji.v1.Caller;
import gongji.v1.Transaction;
import java.time.Duration;
import java.util.Optional;

/**
 * All calls of a {@link Client}. Code that depends on this interface can be tested without nodes.
 *
 * <p>Later versions add methods for new transaction types and queries. A fake from a mocking library or
 * {@link java.lang.reflect.Proxy} needs no change then.
 */
public interface LedgerClient extends LedgerCalls, AutoCloseable {
    /** Returns a client that prepares transactions of this caller. As a person, it also reads for this person. */
    LedgerClient actingAs(Caller caller);

    /**
     * Returns a client that states this key's fingerprint in every call. If the ledger has another key, the calls are rejected with
     * REASON_WRONG_PERSON_KEY, instead of finding nobody.
     */
    LedgerClient stating(PersonKey key);

    /** Returns a client whose transactions the ledger records as those of this clerk. Only an agency's certificate may name one. */
    LedgerClient sentBy(String login);

    /** Returns a client whose transactions the ledger records as approved by this member of staff. */
    LedgerClient approvedBy(String login);

    /** Returns a client with another limit for a call with all its attempts. The default is 15 seconds. */
    LedgerClient within(Duration deadline);

    /**
     * Returns a client with another limit for one attempt, after which the next node is tried. The default is 4 seconds. A node
     * without any sign of life is left after 1.5 seconds, if there is another one.
     */
    LedgerClient attempting(Duration attempt);

    /** Returns a client whose calls begin at the first address. If that node answers, all clients that share it return there. */
    LedgerClient fromFirstNode();

    /** Returns a client that gives a call up when it has tried each node once. It takes a stale "no donors" only as the last resort. */
    LedgerClient inOneRound();

    /**
     * Sends a transaction until its outcome is known or the deadline has passed. It is never done twice, however often
     * it is sent. An interrupt of the thread ends the call like the deadline.
     *
     * @throws LedgerException if this call has certainly not done it. An earlier call with it may have.
     */
    Answer submit(Transaction transaction) throws LedgerException;

    /**
     * Returns the outcome of an earlier request of this client's caller, if the ledger remembers one. A copy that is
     * still on its way may be decided later. Despite the name, the answer is not signed.
     */
    Optional<Answer> receipt(String requestId) throws LedgerException;

    /** Follows the events that concern this client's certificate, from a log index on. The ledger begins at 1. */
    Feed feed(long fromIndex);

    /** Follows the events that come after the first call of {@link Feed#next}. */
    Feed feedFromNow();

    /**
     * Closes the connections and feeds of this client, and of all that share them, and waits for the end of their threads. An open
     * connection keeps the JVM alive.
     */
    @Override
    void close();
}
