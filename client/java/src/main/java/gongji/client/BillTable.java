package gongji.client;

import static gongji.client.Database.execute;
import static gongji.client.Database.prepare;

import gongji.v1.Premium;
import java.math.BigDecimal;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLTransientException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** The bills that a {@link Platform} has sent. Every write commits at once, and fails if the row has got another revision since it was read. */
final class BillTable {
    /** The longest time for marking all rows that a restore may have lost, in seconds. */
    private static final int RESTORE_TIMEOUT = 30;

    /** A bill as it was read. Times are in milliseconds since 1970. */
    static final class Row {
        final Bill bill;
        /** It is 0 until the row is stored. */
        int revision;
        /** The ledger's answer to that revision, or null. */
        BigDecimal ledgerAid;
        /** The lock of the last message, or null. */
        String lock;
        /** Null if the ledger is known to have the committed aid. */
        Long unsentSince;

        Row(Bill bill) {
            this.bill = bill;
        }

        boolean ledgerHas(BigDecimal aid) {
            return ledgerAid != null && ledgerAid.compareTo(aid) == 0;
        }
    }

    private final Database database;

    BillTable(Database database) {
        this.database = database;
    }

    Optional<Row> find(String issuer, String number) {
        return select("issuer = ? AND bill = ?", issuer, number).stream().findFirst();
    }

    List<Row> select(String condition, Object... values) {
        String sql = "SELECT caller, bill, setl_id, person, med_type, premium, premium_year, revision, ledger_aid, lock_id, unsent_since "
            + "FROM gongji_bills WHERE " + condition;
        return database.autoCommit(own -> {
            try (PreparedStatement statement = prepare(own, 0, sql, values); ResultSet found = statement.executeQuery()) {
                List<Row> rows = new ArrayList<>();
                while (found.next()) {
                    Row row = new Row(new Bill(found.getString(1), found.getString(2), found.getString(3), found.getString(4),
                        Objects.toString(found.getString(5), ""), Premium.forNumber(found.getInt(6)), found.getInt(7)));
                    row.revision = found.getInt(8);
                    row.ledgerAid = found.getBigDecimal(9);
                    row.lock = found.getString(10);
                    row.unsentSince = found.getLong(11);
                    if (found.wasNull()) row.unsentSince = null;
                    rows.add(row);
                }
                return rows;
            }
        });
    }

    /** The province of the bills, unless there is none. */
    Optional<String> province() {
        return database.autoCommit(own -> {
            try (PreparedStatement statement = prepare(own, 0, "SELECT MIN(issuer) FROM gongji_bills"); ResultSet found = statement.executeQuery()) {
                found.next();
                // An issuer is a province, or an institution whose code has the province after its letter.
                return Optional.ofNullable(found.getString(1)).map(issuer -> issuer.replaceFirst("^\\D", "").substring(0, 2));
            }
        });
    }

    /** Gives a row a higher revision, before the ledger hears of it. The lock is null unless a message sends it. */
    void mark(Row row, int revision, String lock) {
        long now = System.currentTimeMillis();
        Bill bill = row.bill;
        if (row.revision > 0) {
            update(row, "revision = ?, ledger_aid = NULL, lock_id = ?, unsent_since = COALESCE(unsent_since, ?), changed = ?", revision, lock, now, now);
        } else {
            database.autoCommit(own -> execute(own, "INSERT INTO gongji_bills (issuer, bill, setl_id, caller, person, med_type, premium, "
                + "premium_year, revision, lock_id, unsent_since, changed) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", bill.issuer(), bill.number,
                bill.setlId, bill.caller, bill.person, bill.medType, bill.premium.getNumber(), bill.year, revision, lock, now, now));
        }
        row.revision = revision;
    }

    /** Notes the ledger's answer to a message, whose transaction may yet roll back. */
    void noteAnswer(Row row, BigDecimal aid) {
        update(row, "ledger_aid = ?", aid);
    }

    /** Notes that the ledger has the committed aid. */
    void noteSent(Row row, BigDecimal aid) {
        update(row, "ledger_aid = ?, lock_id = NULL, unsent_since = NULL", aid);
    }

    private void update(Row row, String assignments, Object... values) {
        String sql = "UPDATE gongji_bills SET " + assignments + " WHERE issuer = ? AND bill = ? AND revision = ?";
        List<Object> all = new ArrayList<>(Arrays.asList(values));
        Collections.addAll(all, row.bill.issuer(), row.bill.number, row.revision);
        database.autoCommit(own -> {
            if (execute(own, sql, all.toArray()) != 1) throw new SQLTransientException("bill " + row.bill + " was changed meanwhile");
            return null;
        });
    }

    /** Marks the rows that have changed since a moment, once for each restore. Their locks stay. */
    void markAfterRestore(long restoredAt, long since) {
        database.autoCommit(own -> {
            if (Database.exists(own, "SELECT restored_at FROM gongji_restores WHERE restored_at = ?", restoredAt)) return null;
            // If the process ends in between, the rows are marked again.
            String sql = "UPDATE gongji_bills SET revision = revision + 1, ledger_aid = NULL, unsent_since = COALESCE(unsent_since, ?) WHERE changed >= ?";
            try (PreparedStatement marking = prepare(own, RESTORE_TIMEOUT, sql, System.currentTimeMillis(), since)) {
                marking.executeUpdate();
            }
            Database.insertIfAbsent(own, "INSERT INTO gongji_restores (restored_at) VALUES (?)", restoredAt);
            return null;
        });
    }
}
