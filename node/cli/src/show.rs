//! Prints answers as tables. Lists have a column for each field, and single records have a line for
//! each field.

use crate::json;
use clap::ValueEnum;
use comfy_table::{Cell, CellAlignment, ContentArrangement, Table};
use indicatif::{ProgressBar, ProgressStyle};
use ledger::Stamp;
use program::i18n::{chinese, chinese_value};
use prost::Name;
use proto::provinces::node_label;
use serde_json::Value;
use statement::data::LocalTime;
use std::fmt;
use std::io::{self, IsTerminal};
use textwrap::core::display_width;

/// The output format. JSON is proto3 JSON with the original field names, and numbers of 64 bits are strings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Output {
    Table,
    Json,
}

/// The format of many rows, for programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum RowFormat {
    Csv,
    Json,
}

impl Output {
    /// Prints an API message as JSON for programs, or calls `print_table` for people.
    pub fn print<M: Name>(self, message: &M, print_table: impl FnOnce()) {
        match self {
            Output::Json => line(json::to_json_with_defaults(message)),
            Output::Table => print_table(),
        }
    }
}

/// Prints a line.
pub fn line(text: impl fmt::Display) {
    println!("{text}");
}

/// Prints the next step: a command, or what to do.
pub fn next_step(step: impl fmt::Display) {
    line(tr!("next: {step}", step));
}

/// The origin of an answer: `as of index 1311, from 32000001 江苏`.
pub fn origin(index: u64, node: u64) -> String {
    tr!("as of index {index}, from {}", index, node_label(node))
}

/// Prints a warning.
pub fn warning(text: impl fmt::Display) {
    program::log::write_line(&tr!("warning: {}", text));
}

/// A progress bar on stderr. It is hidden unless stderr is a terminal.
pub fn progress_bar(template: &str) -> ProgressBar {
    if !io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }
    ProgressBar::no_length()
        .with_style(ProgressStyle::with_template(template).expect("the template is well-formed"))
}

/// An empty table without borders and headings.
pub fn bare_table() -> Table {
    let mut table = Table::new();
    table.load_style(comfy_table::presets::NOTHING).set_content_arrangement(ContentArrangement::Disabled);
    table
}

/// An empty table without borders, with its headings in capitals.
pub fn table(headings: &[&str]) -> Table {
    let mut table = bare_table();
    let headings =
        headings.iter().map(|heading| chinese(heading).map_or_else(|| heading.to_uppercase(), str::to_owned));
    table.set_header(headings.map(Cell::new).collect::<Vec<_>>());
    table
}

/// Formats a table, without spaces at the ends of lines.
pub fn render(table: &Table) -> String {
    table.to_string().lines().map(str::trim_end).collect::<Vec<_>>().join("\n")
}

/// A right-aligned cell, for numbers and amounts.
pub fn number(text: impl ToString) -> Cell {
    Cell::new(text).set_alignment(CellAlignment::Right)
}

/// Formats a list of records as a table with these fields.
pub fn rows(records: &[Value], fields: &[&str]) -> String {
    let headings: Vec<String> = fields
        .iter()
        .map(|field| chinese(field).map_or_else(|| field.replace('_', " "), str::to_owned))
        .collect();
    let mut table = table(&headings.iter().map(String::as_str).collect::<Vec<_>>());
    for record in records {
        let cells = fields.iter().map(|field| {
            let text = format_value(field, &record[*field]);
            if is_number(&text) { number(text) } else { Cell::new(text) }
        });
        table.add_row(cells.collect::<Vec<_>>());
    }
    render(&table)
}

/// Formats a record with one field per line. Inner records are indented.
pub fn record(value: &Value) -> String {
    let mut lines = Vec::new();
    push_fields(value, 0, &mut lines);
    lines.join("\n")
}

fn push_fields(value: &Value, depth: usize, lines: &mut Vec<String>) {
    let Value::Object(fields) = value else { return };
    let indent = "  ".repeat(depth);
    let label = |name: &str| chinese(name).unwrap_or(name).to_owned();
    let width = fields.keys().map(|name| display_width(&label(name))).max().unwrap_or(0);
    for (name, value) in fields {
        let heading = label(name);
        match value {
            Value::Null => {}
            // Missing values are not shown.
            Value::String(text) if text.is_empty() || text.ends_with("_UNSPECIFIED") => {}
            Value::Array(items) if items.is_empty() => {}
            Value::Array(items) if items.iter().any(Value::is_object) => {
                lines.push(format!("{indent}{heading}"));
                for item in items {
                    push_fields(item, depth + 1, lines);
                    lines.push(String::new());
                }
                lines.pop();
            }
            Value::Object(_) => {
                lines.push(format!("{indent}{heading}"));
                push_fields(value, depth + 1, lines);
            }
            Value::Bool(_) | Value::Number(_) | Value::String(_) | Value::Array(_) => {
                let gap = " ".repeat(width - display_width(&heading) + 2);
                lines.push(format!("{indent}{heading}{gap}{}", format_value(name, value)));
            }
        }
    }
}

/// Formats a value without quotes. Enum values lose the prefix of their type.
pub fn format_value(name: &str, value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => format_timestamp(text).unwrap_or_else(|| format_enum(name, text)),
        Value::Array(items) => {
            items.iter().map(|item| format_value(name, item)).collect::<Vec<_>>().join(" ")
        }
        Value::Bool(true) => tr!("true"),
        Value::Bool(false) => tr!("false"),
        Value::Number(_) | Value::Object(_) => value.to_string(),
    }
}

/// Formats a ledger time in the scheme's time zone: "2026-10-03T08:00:00.123+08:00".
pub fn format_stamp(stamp: Stamp) -> String {
    let LocalTime { day, time } = LocalTime::of(stamp);
    format!("{day}T{time}.{:03}+08:00", stamp.0 % 1_000)
}

/// Formats a timestamp in the scheme's time zone: `2026-12-17T16:00:00Z` becomes `2026-12-18
/// 00:00:00 +08:00`. Returns none for other text.
fn format_timestamp(text: &str) -> Option<String> {
    if !text.ends_with('Z') {
        return None;
    }
    let at: prost_types::Timestamp = text.parse().ok()?;
    let ms = u64::try_from(at.seconds).ok()?.checked_mul(1_000)?;
    Some(format!("{} +08:00", LocalTime::of(Stamp(ms))))
}

/// Removes the prefix of an enum value: `KINSHIP_PARENT` in the field `kinship` becomes `parent`.
fn format_enum(name: &str, text: &str) -> String {
    if let Some(chinese) = chinese_value(text) {
        return chinese.to_owned();
    }
    // A death registration can be revoked later, so do not state that the person is dead.
    if text == "RELEASE_CAUSE_DEATH" {
        return "a death was registered".to_owned();
    }
    // Longer prefixes come first, because one may begin with another.
    const ENUM_PREFIXES: [&str; 24] = [
        "OBSTACLE_KIND_",
        "BILL_STATE_",
        "PAYMENT_STATE_",
        "CLEARING_STAGE_",
        "BOOKING_KIND_",
        "APPLICATION_STATE_",
        "CREDIT_KIND_",
        "DEBIT_REASON_",
        "DECLINE_REASON_",
        "RELATION_STATE_",
        "OFFER_STATE_",
        "HOLD_STATE_",
        "CASE_STATE_",
        "CASE_STEP_",
        "INSTITUTION_KIND_",
        "INSURANCE_STATUS_",
        "SUSPENSION_REASON_",
        "DISPUTE_REASON_",
        "PAYOUT_REASON_",
        "RELEASE_CAUSE_",
        "FUND_LEVEL_",
        "USE_",
        "OUTCOME_",
        "REASON_",
    ];
    let field_prefix = format!("{}_", name.to_uppercase());
    let mut prefixes = ENUM_PREFIXES.into_iter().chain([field_prefix.as_str()]);
    if text.chars().all(|c| c.is_ascii_uppercase() || c == '_')
        && let Some(rest) = prefixes.find_map(|prefix| text.strip_prefix(prefix))
    {
        return if rest == "UNSPECIFIED" { "–".into() } else { rest.to_lowercase().replace('_', " ") };
    }
    text.to_owned()
}

/// True for a count or an amount, but not for an id such as `11-1` or a date.
fn is_number(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    !digits.is_empty() && digits.chars().all(|c| c.is_ascii_digit() || c == '.')
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_record_is_a_line_a_field() {
        let value = json!({"person": "p", "insurance": "INSURANCE_EMPLOYEE", "account": {"available": "1.00"}, "donors": ["1-0", "2-0"], "transfer": "", "holds": [], "releasing": "RELEASE_CAUSE_UNSPECIFIED"});
        let shown = record(&value);
        assert!(
            !shown.contains("transfer") && !shown.contains("releasing") && !shown.contains("holds"),
            "{shown}"
        );
        assert!(shown.contains("insurance  employee"), "{shown}");
        assert!(shown.contains("  available  1.00") && shown.contains("1-0 2-0"), "{shown}");
    }

    #[test]
    fn moments_are_shown_by_the_clocks_of_those_who_read_them() {
        let shown = record(
            &json!({"from": "2026-12-17T16:00:00Z", "until": "2026-12-31T15:59:59.999Z", "name": "Z"}),
        );
        assert!(shown.contains("from   2026-12-18 00:00:00 +08:00"), "{shown}");
        assert!(shown.contains("until  2026-12-31 23:59:59 +08:00") && shown.contains("name   Z"), "{shown}");
    }

    #[test]
    fn ids_and_dates_are_no_numbers() {
        assert!(["7", "5.00", "-0.50"].into_iter().all(is_number));
        assert!(!["", "-", "11-1", "11-0", "2026-11-12"].into_iter().any(is_number));
    }

    #[test]
    fn a_list_is_a_table_with_amounts_at_the_right() {
        let rows = rows(
            &[json!({"payer": "320500", "owed": "5.00"}), json!({"payer": "110000", "owed": "12345.00"})],
            &["payer", "owed"],
        );
        assert!(
            rows.contains("PAYER") && rows.lines().nth(1).is_some_and(|line| line.ends_with("    5.00")),
            "{rows}"
        );
    }
}
