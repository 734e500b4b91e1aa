//! Reads and writes many rows of a table in one round trip. They travel as JSON, in one bound parameter.

use super::{Connection, Parameter, Row};
use crate::failure::Result;
use crate::settings::Dialect;
use serde_json::Value;

/// The bytes of rows at which a statement is sent. Servers take at least 16 MiB by default.
const STATEMENT_BYTES: usize = 1 << 20;

/// The type of a column.
#[derive(Clone, Copy, Debug)]
pub enum Column {
    Number,
    /// At most 64 letters of ASCII.
    Word,
    /// Written as milliseconds since 1970.
    Time,
    /// Written as a text.
    Json,
}

/// A table whose first column is looked up by a word.
#[derive(Debug)]
pub struct Table {
    pub name: &'static str,
    pub columns: &'static [(&'static str, Column)],
}

/// A table expression for the rows in the parameter, and an expression for each of their values.
fn source(dialect: Dialect, columns: &[(&str, Column)]) -> (String, Vec<String>) {
    let columns = columns.iter().map(|(_, column)| column).enumerate();
    match dialect {
        Dialect::Postgresql => {
            let values = columns.map(|(place, column)| match column {
                Column::Number => format!("(given.item ->> {place})::bigint"),
                Column::Word => format!("(given.item ->> {place})"),
                Column::Time => format!("to_timestamp((given.item ->> {place})::float8 / 1000)"),
                Column::Json => format!("(given.item ->> {place})::json"),
            });
            ("jsonb_array_elements(?::text::jsonb) AS given (item)".into(), values.collect())
        }
        Dialect::Mysql => {
            let each = columns.map(|(place, column)| {
                let value = format!("given.c{place}");
                let (kind, value) = match column {
                    Column::Number => ("BIGINT", value),
                    Column::Word => ("VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin", value),
                    Column::Time => (
                        "BIGINT",
                        format!("TIMESTAMP '1970-01-01 00:00:00' + INTERVAL {value} * 1000 MICROSECOND"),
                    ),
                    Column::Json => ("MEDIUMTEXT CHARACTER SET utf8mb4", value),
                };
                (format!("c{place} {kind} PATH '$[{place}]' ERROR ON ERROR"), value)
            });
            let (columns, values): (Vec<String>, Vec<String>) = each.unzip();
            (format!("JSON_TABLE(?, '$[*]' COLUMNS ({})) AS given", columns.join(", ")), values)
        }
    }
}

/// Runs a statement for all rows, in as few parts as possible.
async fn run(database: &mut Connection, sql: &str, rows: impl Iterator<Item = Value>) -> Result<Vec<Row>> {
    let (mut rows, mut answers) = (rows.peekable(), Vec::new());
    while rows.peek().is_some() {
        let mut part = Vec::new();
        while let Some(row) = rows.next_if(|_| part.len() < STATEMENT_BYTES) {
            part.push(if part.is_empty() { b'[' } else { b',' });
            serde_json::to_writer(&mut part, &row).expect("a list takes every value");
        }
        part.push(b']');
        let part = String::from_utf8(part).expect("JSON is UTF-8");
        answers.extend(database.query(sql, &[Parameter::Text(&part)]).await?);
    }
    Ok(answers)
}

fn keys(keys: &[&str]) -> std::vec::IntoIter<Value> {
    keys.iter().map(|key| Value::Array(vec![(*key).into()])).collect::<Vec<_>>().into_iter()
}

impl Table {
    fn names(&self, prefix: &str) -> String {
        self.columns.iter().map(|(name, _)| format!("{prefix}{name}")).collect::<Vec<_>>().join(", ")
    }

    fn insertion(&self, dialect: Dialect) -> String {
        let (source, values) = source(dialect, self.columns);
        format!("INSERT INTO {} ({}) SELECT {} FROM {source}", self.name, self.names(""), values.join(", "))
    }

    /// Adds rows. Each is a list with a value for each column.
    pub async fn insert(&self, database: &mut Connection, rows: Vec<Value>) -> Result<()> {
        let sql = self.insertion(database.dialect());
        run(database, &sql, rows.into_iter()).await.map(drop)
    }

    /// Adds rows, or replaces those with the same value in the first column, which must be the primary key.
    pub async fn put(&self, database: &mut Connection, rows: Vec<Value>) -> Result<()> {
        let dialect = database.dialect();
        let changes = self.columns[1..].iter().map(|(name, _)| match dialect {
            Dialect::Postgresql => format!("{name} = EXCLUDED.{name}"),
            Dialect::Mysql => format!("{name} = VALUES({name})"),
        });
        let conflict = match dialect {
            Dialect::Postgresql => format!("ON CONFLICT ({}) DO UPDATE SET", self.columns[0].0),
            Dialect::Mysql => "ON DUPLICATE KEY UPDATE".into(),
        };
        let sql =
            format!("{} {conflict} {}", self.insertion(dialect), changes.collect::<Vec<_>>().join(", "));
        run(database, &sql, rows.into_iter()).await.map(drop)
    }

    /// Returns the rows that have one of these values in the first column, in any order.
    pub async fn get(&self, database: &mut Connection, wanted: &[&str]) -> Result<Vec<Row>> {
        let (source, values) = source(database.dialect(), &self.columns[..1]);
        let (table, key, value, names) = (self.name, self.columns[0].0, &values[0], self.names("kept."));
        // Both look up one key after the other, whatever the statistics say about a table that grows.
        let sql = match database.dialect() {
            Dialect::Postgresql => format!(
                "SELECT {names} FROM {source}, LATERAL (SELECT * FROM {table} WHERE {key} = {value} OFFSET 0) AS kept"
            ),
            Dialect::Mysql => format!(
                "SELECT {names} FROM {source} STRAIGHT_JOIN {table} AS kept FORCE INDEX (PRIMARY) ON kept.{key} = {value}"
            ),
        };
        run(database, &sql, keys(wanted)).await
    }

    /// Deletes the rows that have one of these values in the first column.
    pub async fn delete(&self, database: &mut Connection, unwanted: &[&str]) -> Result<()> {
        let (source, values) = source(database.dialect(), &self.columns[..1]);
        let (table, key, value) = (self.name, self.columns[0].0, &values[0]);
        let sql = match database.dialect() {
            Dialect::Postgresql => {
                format!("DELETE FROM {table} WHERE {key} = ANY (ARRAY(SELECT {value} FROM {source}))")
            }
            Dialect::Mysql => {
                format!("DELETE kept FROM {source} STRAIGHT_JOIN {table} AS kept ON kept.{key} = {value}")
            }
        };
        run(database, &sql, keys(unwanted)).await.map(drop)
    }
}
