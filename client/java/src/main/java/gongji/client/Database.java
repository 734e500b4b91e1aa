package gongji.client;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import javax.sql.DataSource;

/** Runs the statements of a {@link Platform}. Each failure is a {@link PlatformException}. */
final class Database {
    /** The longest wait for another transaction, in seconds. */
    private static final int TIMEOUT = 1;

    interface Work<T> {
        T on(Connection connection) throws SQLException;
    }

    private final DataSource pool;

    Database(DataSource pool) {
        this.pool = pool;
    }

    /** Works on a connection whose statements count at once, whatever becomes of the caller's transaction. */
    <T> T autoCommit(Work<T> work) {
        try (Connection own = pool.getConnection()) {
            require(own.getAutoCommit(), "a pool with auto-commit, whose connections take no part in your transactions");
            return work.on(own);
        } catch (SQLException failure) {
            throw PlatformException.of(failure);
        }
    }

    /** Refuses a connection on which a promise of Platform would not hold. */
    static void require(boolean holds, String need) {
        if (!holds) throw new IllegalStateException("Platform needs " + need);
    }

    static boolean exists(Connection connection, String sql, Object... values) throws SQLException {
        try (PreparedStatement statement = prepare(connection, TIMEOUT, sql, values); ResultSet found = statement.executeQuery()) {
            return found.next();
        }
    }

    static int execute(Connection connection, String sql, Object... values) throws SQLException {
        try (PreparedStatement statement = prepare(connection, TIMEOUT, sql, values)) {
            return statement.executeUpdate();
        }
    }

    /** Inserts a row, unless its key exists. */
    static void insertIfAbsent(Connection own, String sql, Object key) throws SQLException {
        try {
            execute(own, sql, key);
        } catch (SQLException failure) {
            // This is the standard's class for a violated constraint.
            if (failure.getSQLState() == null || !failure.getSQLState().startsWith("23")) throw failure;
        }
    }

    /** The timeout is in seconds, or 0 for none. */
    static PreparedStatement prepare(Connection connection, int timeout, String sql, Object... values) throws SQLException {
        PreparedStatement statement = connection.prepareStatement(sql);
        statement.setQueryTimeout(timeout);
        for (int place = 0; place < values.length; place++) statement.setObject(place + 1, values[place]);
        return statement;
    }
}
