//! Reads and writes many rows of a table in few round trips. The rows are sent as bound parameters, usually
//! as one JSON array.

use super::{Connection, Parameter, Row, database_error};
use crate::error::Result;
use crate::settings::Dialect;
use proto::text;
use serde_json::Value;

/// The size of a batch of rows at which its statement is sent. Servers take at least 16 MiB by default.
const MAX_STATEMENT_BYTES: usize = 1 << 20;
/// The numbers of rows in MySQL's statements with `VALUES`. Each number needs a prepared statement for each
/// table.
const BATCH_SIZES: [usize; 3] = [128, 8, 1];

/// The type of a column.
#[derive(Clone, Copy, Debug)]
pub enum Column {
    Number,
    /// At most 64 letters of ASCII.
    Word,
    /// Written as milliseconds since 1970.
    Time,
    /// Written as a text. A database that is not in Unicode gets all characters beyond ASCII as escapes.
    Json,
}

/// A table whose rows are looked up by its first column, which is a `Word`.
#[derive(Debug)]
pub struct Table {
    pub name: &'static str,
    pub columns: &'static [(&'static str, Column)],
}

/// PostgreSQL's table of the rows in the parameter.
const INPUT_ROWS: &str = "jsonb_array_elements(?::text::jsonb) AS given (item)";

/// PostgreSQL's expression for a value of such a row.
fn input_value(position: usize, column: Column) -> String {
    match column {
        Column::Number => format!("(given.item ->> {position})::bigint"),
        Column::Word => format!("(given.item ->> {position})"),
        Column::Time => format!("to_timestamp((given.item ->> {position})::float8 / 1000)"),
        Column::Json => format!("(given.item ->> {position})::json"),
    }
}

/// The SQL that reads a list of keys from the parameter.
struct InputKeys {
    /// A table expression with a row for each key.
    source: &'static str,
    /// The expression for the key in such a row.
    value: &'static str,
}

fn input_keys(dialect: Dialect) -> InputKeys {
    match dialect {
        Dialect::Postgresql => InputKeys { source: INPUT_ROWS, value: "(given.item ->> 0)" },
        Dialect::Mysql => InputKeys {
            source: "JSON_TABLE(?, '$[*]' COLUMNS (c0 VARCHAR(64) CHARACTER SET ascii COLLATE ascii_bin \
             PATH '$[0]' ERROR ON ERROR)) AS given",
            value: "given.c0",
        },
    }
}

/// Runs a statement for all rows, in as few parts as possible.
async fn run(database: &mut Connection, sql: &str, rows: impl Iterator<Item = Value>) -> Result<Vec<Row>> {
    let mut rows = rows.peekable();
    let mut results = Vec::new();
    while rows.peek().is_some() {
        let mut part = Vec::new();
        while let Some(row) = rows.next_if(|_| part.len() < MAX_STATEMENT_BYTES) {
            part.push(if part.is_empty() { b'[' } else { b',' });
            serde_json::to_writer(&mut part, &row).expect("writing JSON to a Vec cannot fail");
        }
        part.push(b']');
        let part = String::from_utf8(part).expect("JSON is UTF-8");
        results.extend(database.query(sql, &[Parameter::Text(&part)]).await?);
    }
    Ok(results)
}

fn parameter(value: &Value) -> Result<Parameter<'_>> {
    let parameter = value.as_str().map(Parameter::Text).or(value.as_i64().map(Parameter::Number));
    parameter.ok_or_else(|| database_error(text!("a value is neither a text nor a number")))
}

/// The same JSON in ASCII. Other characters can only stand in its strings, where an escape means the same.
fn escape_json(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for unit in json.encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii() => escaped.push(byte.into()),
            _ => escaped += &format!("\\u{unit:04x}"),
        }
    }
    escaped
}

fn key_rows(keys: &[&str]) -> std::vec::IntoIter<Value> {
    keys.iter().map(|key| Value::Array(vec![(*key).into()])).collect::<Vec<_>>().into_iter()
}

impl Table {
    fn key_column(&self) -> &str {
        let (name, _) = self.columns[0];
        name
    }

    fn column_list(&self, prefix: &str) -> String {
        self.columns.iter().map(|(name, _)| format!("{prefix}{name}")).collect::<Vec<_>>().join(", ")
    }

    fn escape(&self, row: &mut Value) {
        for (value, (_, column)) in row.as_array_mut().into_iter().flatten().zip(self.columns) {
            if let (Value::String(json), Column::Json) = (value, column) {
                *json = escape_json(json);
            }
        }
    }

    /// Inserts rows by a statement that ends with the clause `end`. MariaDB takes `VALUES` faster than JSON.
    async fn write(&self, database: &mut Connection, mut rows: Vec<Value>, end: &str) -> Result<()> {
        if !database.has_unicode {
            rows.iter_mut().for_each(|row| self.escape(row));
        }
        let begin = format!("INSERT INTO {} ({})", self.name, self.column_list(""));
        if database.dialect() == Dialect::Postgresql {
            let values =
                self.columns.iter().enumerate().map(|(position, (_, column))| input_value(position, *column));
            let sql =
                format!("{begin} SELECT {} FROM {INPUT_ROWS} {end}", values.collect::<Vec<_>>().join(", "));
            return run(database, &sql, rows.into_iter()).await.map(drop);
        }
        let placeholders = self.columns.iter().map(|(_, column)| match column {
            Column::Time => "TIMESTAMP '1970-01-01 00:00:00' + INTERVAL ? * 1000 MICROSECOND",
            Column::Number | Column::Word | Column::Json => "?",
        });
        let row = format!("({})", placeholders.collect::<Vec<_>>().join(", "));
        let mut unsent = &rows[..];
        while let Some((part, remaining)) =
            BATCH_SIZES.iter().find_map(|count| unsent.split_at_checked(*count))
        {
            let sql = format!("{begin} VALUES {} {end}", vec![row.as_str(); part.len()].join(", "));
            let values = part.iter().filter_map(Value::as_array).flatten();
            database.query(&sql, &values.map(parameter).collect::<Result<Vec<_>>>()?).await?;
            unsent = remaining;
        }
        Ok(())
    }

    /// Adds rows. Each is a list with a value for each column.
    pub async fn insert(&self, database: &mut Connection, rows: Vec<Value>) -> Result<()> {
        self.write(database, rows, "").await
    }

    /// Adds rows, or replaces those with the same value in the first column, which must be the primary key.
    pub async fn upsert(&self, database: &mut Connection, rows: Vec<Value>) -> Result<()> {
        let dialect = database.dialect();
        let changes = self.columns[1..].iter().map(|(name, _)| match dialect {
            Dialect::Postgresql => format!("{name} = EXCLUDED.{name}"),
            Dialect::Mysql => format!("{name} = VALUES({name})"),
        });
        let conflict = match dialect {
            Dialect::Postgresql => format!("ON CONFLICT ({}) DO UPDATE SET", self.key_column()),
            Dialect::Mysql => "ON DUPLICATE KEY UPDATE".into(),
        };
        self.write(database, rows, &format!("{conflict} {}", changes.collect::<Vec<_>>().join(", "))).await
    }

    /// Returns the rows that have one of these values in the first column, in any order.
    pub async fn get(&self, database: &mut Connection, wanted: &[&str]) -> Result<Vec<Row>> {
        let InputKeys { source, value } = input_keys(database.dialect());
        let table = self.name;
        let key = self.key_column();
        let names = self.column_list("kept.");
        // Both queries force one index lookup per key, because the planner's statistics may be stale for a
        // growing table.
        let sql = match database.dialect() {
            Dialect::Postgresql => format!(
                "SELECT {names} FROM {source}, LATERAL (SELECT * FROM {table} WHERE {key} = {value} OFFSET 0) AS kept"
            ),
            Dialect::Mysql => format!(
                "SELECT {names} FROM {source} STRAIGHT_JOIN {table} AS kept FORCE INDEX (PRIMARY) ON kept.{key} = {value}"
            ),
        };
        run(database, &sql, key_rows(wanted)).await
    }

    /// Deletes the rows that have one of these values in the first column.
    pub async fn delete(&self, database: &mut Connection, unwanted: &[&str]) -> Result<()> {
        let InputKeys { source, value } = input_keys(database.dialect());
        let table = self.name;
        let key = self.key_column();
        let sql = match database.dialect() {
            Dialect::Postgresql => {
                format!("DELETE FROM {table} WHERE {key} = ANY (ARRAY(SELECT {value} FROM {source}))")
            }
            Dialect::Mysql => {
                format!("DELETE kept FROM {source} STRAIGHT_JOIN {table} AS kept ON kept.{key} = {value}")
            }
        };
        run(database, &sql, key_rows(unwanted)).await.map(drop)
    }
}
