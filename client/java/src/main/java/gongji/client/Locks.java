package gongji.client;

import static gongji.client.Database.execute;
import static gongji.client.Database.exists;
import static gongji.client.Database.require;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
import java.util.UUID;

/**
 * Lets others wait for the end of a caller's transaction. That inserts a new key, and a second insert of the key blocks until it has committed
 * or rolled back. Unlike an update, such an insert works under every isolation level.
 */
final class Locks {
    private static final String INSERT = "INSERT INTO gongji_locks (id) VALUES (?)";
    private static final String SELECT = "SELECT id FROM gongji_locks WHERE id = ?";
    private static final String DELETE = "DELETE FROM gongji_locks WHERE id = ?";

    private final Database database;

    Locks(Database database) {
        this.database = database;
    }

    /** Refuses a connection that cannot hold a lock, as far as that shows without a statement. */
    static void requireTransaction(Connection transaction) {
        try {
            require(!transaction.getAutoCommit(), "the connection of your transaction, but this one has auto-commit");
            require(!transaction.isReadOnly(), "a transaction that may write, but this one is read-only");
        } catch (SQLException failure) {
            throw PlatformException.of(failure);
        }
    }

    /** Returns a new lock, which the transaction holds until it ends. */
    String take(Connection transaction) {
        String lock = UUID.randomUUID().toString();
        return database.autoCommit(own -> {
            require(Objects.equals(own.getCatalog(), transaction.getCatalog()), "a pool on the database of your transaction");
            execute(transaction, INSERT, lock);
            require(!exists(own, SELECT, lock), "tables with transactions, such as InnoDB's, and a pool that sees nothing uncommitted");
            return lock;
        });
    }

    /** True if waiting for a lock would be waiting for this transaction itself. */
    boolean isHeldBy(Connection transaction, String lock) {
        return lock != null && database.autoCommit(own -> exists(transaction, SELECT, lock) && !exists(own, SELECT, lock));
    }

    /** Returns once the transaction that has taken a lock has ended. Fails after a second. */
    void await(String lock) {
        if (lock == null) return;
        database.autoCommit(own -> {
            // Most have committed long ago, and PostgreSQL would log each duplicate key.
            if (execute(own, DELETE, lock) == 1) return null;
            Database.insertIfAbsent(own, INSERT, lock);
            return execute(own, DELETE, lock);
        });
    }
}
