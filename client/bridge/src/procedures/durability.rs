//! Checks the database for settings under which it could lose a committed freeze.

use super::database::Connection;
use crate::error::{BridgeError, Exit, Result};
use crate::settings::Dialect;
use proto::{Text, text};
use std::collections::BTreeMap;

/// Whether an asynchronous standby may replace the database. Only the operator knows that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failover {
    Possible,
    Never,
}

pub fn not_durable_error(next: Text) -> BridgeError {
    BridgeError::new(Exit::Differs, text!("the database may lose a committed freeze in a crash")).next(next)
}

fn require_setting(is_set: bool, setting: &str) -> Result<()> {
    if is_set { Ok(()) } else { Err(not_durable_error(text!("set {setting}", setting))) }
}

/// Fails if the database may forget a freeze.
pub async fn check(database: &mut Connection, failover: Failover) -> Result<()> {
    let has_lagging_standby = match database.dialect() {
        Dialect::Postgresql => check_postgresql(database).await?,
        Dialect::Mysql => check_mysql(database).await?,
    };
    if has_lagging_standby && failover == Failover::Possible {
        let what =
            text!("commits wait for no standby, so a standby that takes over may lack the last freezes");
        return Err(BridgeError::new(Exit::Differs, what).next(text!(
            "make the replication synchronous; if no standby ever takes over, add --no-failover"
        )));
    }
    check_tables(database).await
}

/// Fails if the commit of the open transaction would not put all its changes on the disk. A procedure may
/// have changed the setting, and may reach a table through a view or a trigger.
pub async fn check_transaction(database: &mut Connection) -> Result<()> {
    if database.dialect() == Dialect::Mysql {
        return Ok(());
    }
    let value = database.row("SELECT current_setting('synchronous_commit')", &[]).await?.text(0);
    require_setting(value != "off", "synchronous_commit = on")?;
    let sql = "SELECT relname::text FROM pg_locks JOIN pg_class ON pg_class.oid = relation \
         WHERE pid = pg_backend_pid() AND mode = 'RowExclusiveLock' AND relpersistence = 'u' AND relkind = 'r'";
    let unlogged = database.query(sql, &[]).await?.pop();
    unlogged.map_or(Ok(()), |table| Err(unsafe_table(Dialect::Postgresql, &table.text(0))))
}

fn unsafe_table(dialect: Dialect, table: &str) -> BridgeError {
    not_durable_error(match dialect {
        Dialect::Postgresql => format!("ALTER TABLE {table} SET LOGGED").into(),
        Dialect::Mysql => format!("ALTER TABLE {table} ENGINE = InnoDB").into(),
    })
}

/// Returns true if there is a standby for which commits do not wait.
async fn check_postgresql(database: &mut Connection) -> Result<bool> {
    let sql = "SELECT current_setting('fsync'), current_setting('synchronous_commit'), \
         current_setting('synchronous_standby_names'), (SELECT COUNT(*) FROM pg_stat_replication)";
    let row = database.row(sql, &[]).await?;
    require_setting(row.text(0) == "on", "fsync = on")?;
    let waits_for_standby = row.text(1) != "local" && !row.text(2).is_empty();
    Ok(row.number(3)? > 0 && !waits_for_standby)
}

/// Returns true if there may be a replica for which commits do not wait. Only an administrator can list
/// replicas.
async fn check_mysql(database: &mut Connection) -> Result<bool> {
    let sql = "SHOW GLOBAL VARIABLES WHERE variable_name IN ('innodb_flush_log_at_trx_commit', 'log_bin', 'sync_binlog', \
         'rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled', 'wsrep_on', 'group_replication_group_name')";
    let rows = database.query(sql, &[]).await?;
    let variables: BTreeMap<String, String> = rows.iter().map(|row| (row.text(0), row.text(1))).collect();
    let value = |name: &str| variables.get(name).map_or("", String::as_str);
    require_setting(
        matches!(value("innodb_flush_log_at_trx_commit"), "1" | "3"),
        "innodb_flush_log_at_trx_commit = 1",
    )?;
    // After a crash, the server rolls back what the binary log lacks.
    let has_binary_log = value("log_bin") == "ON";
    require_setting(!has_binary_log || value("sync_binlog") == "1", "sync_binlog = 1")?;
    let switches = ["rpl_semi_sync_master_enabled", "rpl_semi_sync_source_enabled", "wsrep_on"];
    let waits_for_replica =
        switches.iter().any(|name| value(name) == "ON") || !value("group_replication_group_name").is_empty();
    Ok(has_binary_log && !waits_for_replica)
}

/// Looks for tables that a crash empties, or that have no transactions. Those of the bridge, and those that a
/// routine names, are errors. The calls on the test account show whether the book uses any other.
async fn check_tables(database: &mut Connection) -> Result<()> {
    let (tables, routines) = match database.dialect() {
        Dialect::Postgresql => (
            "SELECT relname::text FROM pg_class WHERE relpersistence = 'u' AND relkind = 'r' ORDER BY 1",
            "SELECT prosrc FROM pg_proc WHERE pronamespace NOT IN ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)",
        ),
        Dialect::Mysql => (
            "SELECT t.table_name FROM information_schema.tables t JOIN information_schema.engines e ON e.engine = t.engine \
             WHERE t.table_schema = DATABASE() AND e.transactions <> 'YES' ORDER BY 1",
            "SELECT routine_definition FROM information_schema.routines WHERE routine_schema = DATABASE()",
        ),
    };
    let tables = database.query(tables, &[]).await?;
    if tables.is_empty() {
        return Ok(());
    }
    let routines = database.query(routines, &[]).await?;
    let words = routines
        .iter()
        .flat_map(|row| row.0[0].split(|letter: char| !letter.is_alphanumeric() && letter != '_'));
    for table in tables.iter().map(|row| row.text(0)) {
        if table.starts_with("gongji_") || words.clone().any(|word| word.eq_ignore_ascii_case(&table)) {
            return Err(unsafe_table(database.dialect(), &table));
        }
    }
    Ok(())
}
