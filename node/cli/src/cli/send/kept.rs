//! The fields that a command leaves as they are, unless it names them.

use super::transaction_types::{Field, Form, TransactionType};
use desk::versions::Setting;
use serde_json::Value;

/// The fields that name a setting and its date, and those of a record that a command always gives.
const NAMING: [&str; 11] = [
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
/// The verbs that replace a part of a record, which has no dated versions.
const RECORD_TRANSACTION_TYPES: [&str; 3] = ["enrol_person", "register_institution", "set_direct_limits"];

/// The fields of a verb that keep their values unless they are named. One of a oneof must be named in any case.
pub fn kept_fields(transaction_type: &TransactionType) -> impl Iterator<Item = &Field> {
    let replaces = RECORD_TRANSACTION_TYPES.contains(&transaction_type.name.as_str())
        || Setting::of(&transaction_type.name, &Value::Null).is_some();
    transaction_type.fields.iter().filter(move |field| {
        replaces
            && !NAMING.contains(&field.flag.as_str())
            && field.oneof.is_none()
            && !matches!(field.form, Form::Presence)
    })
}
