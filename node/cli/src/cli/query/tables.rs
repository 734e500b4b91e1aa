//! Shows lists of records as tables.

use crate::show;
use serde_json::Value;

pub(super) const BILL_COLUMNS: [&str; 9] =
    ["payment", "at", "institution", "bill", "amount", "aid", "recovered", "debt", "state"];
pub(super) const GRANT_COLUMNS: [&str; 6] = ["at", "relation", "beneficiary", "kinship", "amount", "state"];
pub(super) const OBLIGATION_COLUMNS: [&str; 7] =
    ["month", "payer", "payee", "usage", "charged", "refunded", "owed"];
pub(super) const DISBURSEMENT_COLUMNS: [&str; 7] =
    ["area", "institution", "ordinal", "at", "amount", "state", "file"];
pub(super) const PAYMENT: [&str; 10] =
    ["payment", "at", "beneficiary", "institution", "amount", "own", "aid", "cash", "refunded", "reference"];

pub(super) fn rows(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn table(records: &[Value], fields: &[&str]) -> String {
    if records.is_empty() { tr!("none") } else { show::rows(records, fields) }
}

/// The columns of a table: `fields`, and those of `rare` that have a value in some record.
pub(super) fn columns<'a>(records: &[Value], fields: &[&'a str], rare: &[&'a str]) -> Vec<&'a str> {
    let has_value = |record: &Value, field: &str| {
        !matches!(show::format_value(field, &record[field]).as_str(), "" | "0.00")
    };
    let filled = rare.iter().filter(|field| records.iter().any(|record| has_value(record, field)));
    fields.iter().chain(filled).copied().collect()
}

/// A table of payments, with their remarks if they have any.
pub(super) fn payments_table(payments: &[Value], fields: &[&str]) -> String {
    table(payments, &columns(payments, fields, &[&tr!("remarks")]))
}
