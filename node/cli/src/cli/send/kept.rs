//! The fields that a command leaves as they are, unless it names them.

use super::verbs::{Field, Form, Verb};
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
const RECORD_VERBS: [&str; 3] = ["enrol_person", "register_institution", "set_direct_limits"];

/// The fields of a verb that keep their values unless they are named. One of a oneof must be named in any case.
pub fn kept_fields(verb: &Verb) -> impl Iterator<Item = &Field> {
    let replaces =
        RECORD_VERBS.contains(&verb.name.as_str()) || Setting::of(&verb.name, &Value::Null).is_some();
    verb.fields.iter().filter(move |field| {
        replaces
            && !NAMING.contains(&field.flag.as_str())
            && field.oneof.is_none()
            && !matches!(field.form, Form::Presence)
    })
}
