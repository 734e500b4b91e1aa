package gongji.client;

import gongji.v1.Premium;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import javax.sql.DataSource;

/** The tables of a {@link Platform}. Every change of a row raises its revision, and fails if another has come first. */
final class BillTable {
    /** The longest wait for a row that another transaction has locked, in seconds. */
    private static final int TIMEOUT = 1;
    /** The same for marking all rows that a restore may have lost. */
    private static final int RESTORE_TIMEOUT = 30;

    /** A bill as it was read. Times are in milliseconds since 1970. */
    static final class Row {
        final Bill bill;
        /** What the till was last told. */
        BigDecimal aid = BigDecimal.ZERO;
        /** It is 0 until the row is stored. */
        int revision;
        /** Null if the ledger has the same aid. */
        Long unsentSince;

        Row(Bill bill) {
            this.bill = bill;
        }
    }

    private final DataSource database;

    BillTable(DataSource database) {
        this.database = database;
    }

    /** A connection whose statements count at once, whatever becomes of the caller's transaction. */
    private Connection connect() throws SQLException {
        Connection connection = database.getConnection();
        if (connection.getAutoCommit()) return connection;
        connection.close();
        throw new IllegalStateException("Platform needs a pool with auto-commit, whose connections take no part in your transactions");
    }

    Optional<Row> find(String issuer, String number) throws SQLException {
        return select("issuer = ? AND bill = ?", issuer, number).stream().findFirst();
    }

    /** The rows that meet a condition. Lower aid comes first, because it frees quota. */
    List<Row> select(String condition, Object... values) throws SQLException {
        try (Connection own = connect()) {
            return select(own, condition, values);
        }
    }

    /** True if a transaction has changed a row, and not yet committed that. */
    static boolean hasChanged(Connection transaction, Row row) throws SQLException {
        return !select(transaction, "issuer = ? AND bill = ? AND revision > ?", row.bill.issuer(), row.bill.number, row.revision).isEmpty();
    }

    private static List<Row> select(Connection connection, String condition, Object... values) throws SQLException {
        String sql = "SELECT caller, bill, person, med_type, premium, premium_year, aid, revision, unsent_since FROM gongji_bills WHERE ";
        try (PreparedStatement statement = prepare(connection, sql + condition + " ORDER BY aid", values); ResultSet found = statement.executeQuery()) {
            List<Row> rows = new ArrayList<>();
            while (found.next()) {
                Row row = new Row(new Bill(found.getString(1), found.getString(2), found.getString(3),
                    Objects.toString(found.getString(4), ""), Premium.forNumber(found.getInt(5)), found.getInt(6)));
                row.aid = found.getBigDecimal(7);
                row.revision = found.getInt(8);
                row.unsentSince = found.getLong(9);
                if (found.wasNull()) row.unsentSince = null;
                rows.add(row);
            }
            return rows;
        }
    }

    /** Commits a row as unsent, with a higher revision. */
    void mark(Row row, int revision) throws SQLException {
        if (row.unsentSince == null) row.unsentSince = System.currentTimeMillis();
        Bill bill = row.bill;
        try (Connection own = connect()) {
            if (row.revision > 0) {
                update(own, row, revision);
                return;
            }
            execute(own, "INSERT INTO gongji_bills (issuer, bill, caller, person, med_type, premium, premium_year, aid, revision, "
                + "unsent_since, changed) VALUES (?, ?, ?, ?, ?, ?, ?, 0, ?, ?, ?)", bill.issuer(), bill.number, bill.caller, bill.person,
                bill.medType, bill.premium.getNumber(), bill.year, revision, row.unsentSince, row.unsentSince);
            row.revision = revision;
        }
    }

    /** Stores a row in a transaction, or without one at once. */
    void store(Connection transaction, Row row) throws SQLException {
        try (Connection own = transaction == null ? connect() : null) {
            update(own == null ? transaction : own, row, row.revision + 1);
        }
    }

    private static void update(Connection connection, Row row, int revision) throws SQLException {
        String sql = "UPDATE gongji_bills SET aid = ?, revision = ?, changed = ?, unsent_since = " + row.unsentSince
            + " WHERE issuer = ? AND bill = ? AND revision = ?";
        int count = execute(connection, sql, row.aid, revision, System.currentTimeMillis(), row.bill.issuer(), row.bill.number, row.revision);
        if (count != 1) throw new SQLTransientException("bill " + row.bill + " was changed meanwhile, or this transaction cannot see its row");
        row.revision = revision;
    }

    /** Marks the rows that have changed since a moment, once for each restore. */
    void markAfterRestore(long restoredAt, long since) throws SQLException {
        try (Connection own = connect()) {
            try (PreparedStatement known = prepare(own, "SELECT restored_at FROM gongji_restores WHERE restored_at = ?", restoredAt);
                ResultSet found = known.executeQuery()) {
                if (found.next()) return;
            }
            // If the process ends in between, the rows are marked again.
            String sql = "UPDATE gongji_bills SET revision = revision + 1, unsent_since = COALESCE(unsent_since, ?) WHERE changed >= ?";
            try (PreparedStatement marking = prepare(own, sql, System.currentTimeMillis(), since)) {
                marking.setQueryTimeout(RESTORE_TIMEOUT);
                marking.executeUpdate();
            }
            execute(own, "INSERT INTO gongji_restores (restored_at) VALUES (?)", restoredAt);
        }
    }

    private static int execute(Connection connection, String sql, Object... values) throws SQLException {
        try (PreparedStatement statement = prepare(connection, sql, values)) {
            return statement.executeUpdate();
        }
    }

    private static PreparedStatement prepare(Connection connection, String sql, Object... values) throws SQLException {
        PreparedStatement statement = connection.prepareStatement(sql);
        if (!sql.startsWith("SELECT")) statement.setQueryTimeout(TIMEOUT);
        for (int place = 0; place < values.length; place++) statement.setObject(place + 1, values[place]);
        return statement;
    }
}
