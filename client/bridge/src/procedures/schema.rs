//! Creates the tables, the routine `gongji_call` and the example book, and asks the database what it has.

use super::cursor::{Cursor, VERSION};
use super::database::{Connection, Parameter};
use crate::error::{BridgeError, Exit, Result};
use crate::settings::Dialect;
use proto::text;

/// The columns of a table or a view, whose name may begin with a schema. There are none if it does not exist.
pub async fn columns(database: &mut Connection, name: &str) -> Result<Vec<String>> {
    let rows = match database.dialect() {
        Dialect::Postgresql => {
            let sql =
                "SELECT attname::text FROM pg_attribute WHERE attrelid = to_regclass(?::text) AND attnum > 0";
            database.query(sql, &[Parameter::Text(name)]).await?
        }
        Dialect::Mysql => {
            let (schema, table) = match name.split_once('.') {
                Some((schema, table)) => (schema.to_owned(), table),
                None => (database.row("SELECT DATABASE()", &[]).await?.text(0), name),
            };
            let sql = "SELECT column_name FROM information_schema.columns WHERE table_schema = ? AND table_name = ?";
            database.query(sql, &[Parameter::Text(&schema), Parameter::Text(table)]).await?
        }
    };
    Ok(rows.iter().map(|row| row.text(0).to_lowercase()).collect())
}

/// Adds the columns that the tables of version 1 lack. Each statement is atomic, so this is safe to run
/// again.
async fn add_columns(database: &mut Connection) -> Result<()> {
    let dialect = database.dialect();
    let word = match dialect {
        Dialect::Postgresql => "text",
        Dialect::Mysql => "VARCHAR(64)",
    };
    let index = |column: &str| match dialect {
        Dialect::Postgresql => String::new(),
        Dialect::Mysql => format!(", ADD INDEX gongji_accounts_{column} ({column})"),
    };
    let number = "BIGINT NOT NULL DEFAULT 0";
    let additions = [
        (
            "gongji_cursor",
            "ledger",
            format!("{word} NOT NULL DEFAULT '', ADD outside_since {number}, ADD corrected_index {number}"),
        ),
        (
            "gongji_accounts",
            "spent",
            format!(
                "{number}, ADD opening {number}, ADD coverage {word} NOT NULL DEFAULT 'covered'{}",
                index("coverage")
            ),
        ),
        (
            "gongji_accounts",
            "id_state",
            format!("{word} NOT NULL DEFAULT 'usual', ADD freed_index {number}{}", index("id_state")),
        ),
        ("gongji_waiting", "joined_id", format!("{word} NOT NULL DEFAULT ''")),
    ];
    for (table, first_column, rest) in additions {
        let columns = columns(database, table).await?;
        if !columns.is_empty() && !columns.iter().any(|column| column == first_column) {
            database.script(&format!("ALTER TABLE {table} ADD {first_column} {rest}")).await?;
        }
    }
    Ok(())
}

/// Creates the tables and columns that are missing, renews `gongji_call`, and creates the example book if it
/// is wanted.
pub async fn create(database: &mut Connection, province: &str, example_book: bool) -> Result<()> {
    let (tables, book) = match database.dialect() {
        Dialect::Postgresql => (
            include_str!("../../sql/postgresql/tables.sql"),
            include_str!("../../sql/postgresql/example-book.sql"),
        ),
        Dialect::Mysql => {
            (include_str!("../../sql/mysql/tables.sql"), include_str!("../../sql/mysql/example-book.sql"))
        }
    };
    add_columns(database).await?;
    database.script(tables).await?;
    if database.query("SELECT id FROM gongji_cursor", &[]).await?.is_empty() {
        let sql = "INSERT INTO gongji_cursor (id, version, province, cluster, state, taken_index, next_index, commits) \
             VALUES (1, ?, ?, '', 'new', 0, 0, 0)";
        database.query(sql, &[Parameter::Number(VERSION), Parameter::Text(province)]).await?;
    }
    Cursor::check_province(database, province).await?;
    if example_book {
        // The example must never replace the procedures of a real book.
        let sql = match database.dialect() {
            Dialect::Postgresql => {
                "SELECT count(*) FROM pg_proc WHERE proname IN ('gongji_freeze', 'gongji_spend', 'gongji_give_back', \
                 'gongji_unfreeze') AND pg_function_is_visible(oid) AND prosrc NOT LIKE '%book_answer%'"
            }
            Dialect::Mysql => {
                "SELECT COUNT(*) FROM information_schema.routines WHERE routine_name IN ('gongji_freeze', 'gongji_spend', \
                 'gongji_give_back', 'gongji_unfreeze') AND routine_schema = DATABASE() \
                 AND COALESCE(routine_definition, '') NOT LIKE '%book_reason%'"
            }
        };
        if database.row(sql, &[]).await?.number(0)? > 0 {
            let error = BridgeError::new(
                Exit::WrongState,
                text!("the database has procedures of its own, which the example would replace"),
            );
            return Err(error.next(text!("try the example in another database")));
        }
        database.script(book).await?;
    }
    Ok(())
}
