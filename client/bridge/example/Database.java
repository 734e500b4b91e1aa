import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.sql.Statement;
import java.util.Deque;
import java.util.Properties;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Transactions over a small pool of connections. A platform uses its own pool, with the same timeouts. */
final class Database {
    private static final int CONNECTIONS = 32;
    private static final int NETWORK_TIMEOUT_SECONDS = 4;

    interface Work<T> {
        T run(Connection connection) throws SQLException;
    }

    private final Properties settings;
    private final Semaphore permits = new Semaphore(CONNECTIONS, true);
    private final Deque<Connection> idle = new ConcurrentLinkedDeque<>();

    Database(Properties settings) {
        this.settings = settings;
        DriverManager.setLoginTimeout(NETWORK_TIMEOUT_SECONDS);
    }

    /** Runs work and commits it. After an exception, the outcome is unknown, and no lock is held. */
    <T> T transaction(Work<T> work) throws SQLException, InterruptedException {
        if (!permits.tryAcquire(1, TimeUnit.SECONDS)) {
            throw new SQLTransientException("all connections are in use", "08004");
        }
        Connection connection = idle.poll();
        try {
            if (connection == null) {
                connection = DriverManager.getConnection(
                    settings.getProperty("url"), settings.getProperty("user"), settings.getProperty("password"));
                configure(connection);
            }
            T result = work.run(connection);
            connection.commit();
            idle.push(connection);
            connection = null;
            return result;
        } finally {
            permits.release();
            if (connection != null) {
                discard(connection);
            }
        }
    }

    private static void configure(Connection connection) throws SQLException {
        connection.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_SECONDS * 1000);
        // A call waits a second for a lock, so that a locked account does not use up the connections.
        boolean isPostgresql = connection.getMetaData().getDatabaseProductName().equals("PostgreSQL");
        try (Statement statement = connection.createStatement()) {
            statement.execute(isPostgresql
                ? "SET lock_timeout = '1s'; SET idle_in_transaction_session_timeout = '5s'"
                : "SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 1");
        }
        // A call that has waited for a lock must see the entry that the holder of the lock has written.
        connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
        connection.setAutoCommit(false);
    }

    /** Ends a failed transaction. If its connection is broken, the idle ones are probably broken, too. */
    private void discard(Connection connection) {
        try (Connection failed = connection) {
            failed.rollback();
        } catch (SQLException broken) {
            for (Connection other = idle.poll(); other != null; other = idle.poll()) {
                try {
                    other.close();
                } catch (SQLException alsoBroken) {
                    // The database ends the session by itself.
                }
            }
        }
    }

    static PreparedStatement prepare(Connection connection, String sql, Object... values) throws SQLException {
        PreparedStatement statement = connection.prepareStatement(sql);
        for (int index = 0; index < values.length; index++) {
            statement.setObject(index + 1, values[index]);
        }
        return statement;
    }

    /** Returns the number of rows that the statement has changed. */
    static int update(Connection connection, String sql, Object... values) throws SQLException {
        try (PreparedStatement statement = prepare(connection, sql, values)) {
            return statement.executeUpdate();
        }
    }
}
