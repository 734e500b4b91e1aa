package gongji.client;

import static gongji.client.Database.exists;
import static gongji.client.Database.require;

import java.sql.Connection;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;

/** The tables of a {@link Platform}. MySQL and MariaDB execute the comments in these statements, and other databases skip them. */
final class Schema {
    private static final String EXACT = "CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";
    private static final String OPTIONS = " /*! ENGINE InnoDB " + EXACT + " */";
    private static final String LOCKS = "CREATE TABLE gongji_locks (id VARCHAR(36) NOT NULL PRIMARY KEY)" + OPTIONS;
    private static final String RESTORES = " (restored_at NUMERIC(15) NOT NULL PRIMARY KEY)" + OPTIONS;

    static final List<String> CREATE = Collections.unmodifiableList(Arrays.asList(
        "CREATE TABLE gongji_bills (issuer VARCHAR(12) NOT NULL, bill VARCHAR(64) NOT NULL, setl_id VARCHAR(255), caller VARCHAR(12) NOT NULL, "
            + "person VARCHAR(36) NOT NULL, med_type VARCHAR(8), premium INTEGER NOT NULL, premium_year INTEGER NOT NULL, "
            + "revision INTEGER NOT NULL, ledger_aid NUMERIC(15, 2), lock_id VARCHAR(36), unsent_since NUMERIC(15), changed NUMERIC(15) NOT NULL, "
            + "PRIMARY KEY (issuer, bill))" + OPTIONS,
        "CREATE INDEX gongji_bills_person ON gongji_bills (person)",
        "CREATE INDEX gongji_bills_unsent ON gongji_bills (unsent_since)",
        "CREATE INDEX gongji_bills_changed ON gongji_bills (changed)",
        LOCKS,
        "CREATE TABLE gongji_restores" + RESTORES));

    static final List<String> UPGRADE = Collections.unmodifiableList(Arrays.asList(
        "ALTER TABLE gongji_bills ADD setl_id VARCHAR(255) /*! , CONVERT TO " + EXACT + " */",
        "ALTER TABLE gongji_bills ADD ledger_aid NUMERIC(15, 2)",
        "ALTER TABLE gongji_bills ADD lock_id VARCHAR(36)",
        "UPDATE gongji_bills SET setl_id = CASE WHEN bill NOT LIKE 'sha256:%' THEN bill END, ledger_aid = CASE WHEN unsent_since IS NULL THEN aid END",
        "ALTER TABLE gongji_bills DROP COLUMN aid",
        // Two instances may have stored the same restore.
        "CREATE TABLE gongji_restores_new" + RESTORES,
        "INSERT INTO gongji_restores_new SELECT DISTINCT restored_at FROM gongji_restores",
        "DROP TABLE gongji_restores",
        "ALTER TABLE gongji_restores_new RENAME TO gongji_restores",
        LOCKS));

    private Schema() {}

    /** Refuses tables that are missing, or would take two bills for one, and a pool that would take uncommitted aid for the truth. */
    static void check(Database database) {
        database.autoCommit(own -> {
            require(own.getTransactionIsolation() != Connection.TRANSACTION_READ_UNCOMMITTED, "a pool that sees nothing uncommitted");
            exists(own, "SELECT id FROM gongji_locks WHERE 1 = 0");
            // The letter takes the column's collation.
            String letter = "SELECT COALESCE(MAX(bill), 'a') AS letter FROM gongji_bills WHERE 1 = 0";
            require(!exists(own, "SELECT letter FROM (" + letter + ") probe WHERE letter = 'A'"), "a collation of gongji_bills that tells a from A");
            return null;
        });
    }
}
