//! The fields that keep their current values if a command omits their flags.

use super::transaction_types::{Field, Form, TransactionType};
use desk::versions::Setting;
use serde_json::Value;

/// The fields that identify a setting and its date, or that a record's command must give.
const IDENTIFYING_FIELDS: [&str; 11] = [
    "province",
    "area",
    "premium",
    "year",
    "effective",
    "from",
    "institution",
    "kind",
    "relation",
    "person",
    "insurance",
];
/// The transaction types that replace part of an undated record.
const RECORD_TRANSACTION_TYPES: [&str; 3] = ["enrol_person", "register_institution", "set_direct_limits"];

/// The fields that keep their current values if omitted. Members of a oneof are excluded, because one must
/// always be given.
pub fn kept_fields(transaction_type: &TransactionType) -> impl Iterator<Item = &Field> {
    let replaces = RECORD_TRANSACTION_TYPES.contains(&transaction_type.name.as_str())
        || Setting::of(&transaction_type.name, &Value::Null).is_some();
    transaction_type.fields.iter().filter(move |field| {
        replaces
            && !IDENTIFYING_FIELDS.contains(&field.flag.as_str())
            && field.oneof.is_none()
            && !matches!(field.form, Form::Presence)
    })
}
