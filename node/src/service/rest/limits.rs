//! The limits of the fields that clients send, for the OpenAPI description.
//!
//! They are found by probing the conversion of transactions: each field is tried with various values, and
//! left out. So the description refuses what the ledger refuses.

use crate::service::query::enrolled::MAX_PERSONS;
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor, OneofDescriptor};
use proto::counted::LIST_MAX;
use proto::v1;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use wire::json::{JsonCodec, POOL};

const UUID_PATTERN: &str = "[0-9A-Fa-f]{8}(-[0-9A-Fa-f]{4}){3}-[0-9A-Fa-f]{12}";
const UUID_V7_PATTERN: &str =
    "[0-9A-Fa-f]{8}-[0-9A-Fa-f]{4}-7[0-9A-Fa-f]{3}-[89ABab][0-9A-Fa-f]{3}-[0-9A-Fa-f]{12}";

/// A log index, and a position up to 65535.
const POSITION_PATTERN: &str = "(0|[1-9][0-9]{0,18})-(0|[1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])";
/// Stands for the codes of all provinces in a pattern.
const PROVINCE: &str = "PROVINCE";
const NIL_UUID: &str = "00000000-0000-0000-0000-000000000000";
/// A UUID for fields that refuse [`NIL_UUID`].
const PERSON_ID_PATTERN: &str = "6f9619ff-8b86-d011-b42d-00c04fc964ff";

/// A sample of each string format, with the format's pattern. The first sample that a field accepts
/// determines its format, so the more general formats come first.
const FORMAT_SAMPLES: [(&str, &str); 17] = [
    ("T7/2026:17_a", "[0-9A-Za-z._/:-]{1,64}"),
    ("SZ-2026-17a", "[0-9A-Za-z-]{1,24}"),
    (NIL_UUID, UUID_PATTERN),
    (PERSON_ID_PATTERN, UUID_PATTERN),
    ("01a29e01-ec02-722b-bd63-d78bb38cb814", UUID_V7_PATTERN),
    ("H41010000001", "[HP][0-9]{11}"),
    ("1311-0", POSITION_PATTERN),
    ("2026-10", "[0-9]{4}-(0[1-9]|1[0-2])"),
    ("2026-10-03", "[0-9]{4}-(0[1-9]|1[0-2])-(0[1-9]|[12][0-9]|3[01])"),
    ("123456789012345678.00", "(0|[1-9][0-9]{0,35})[.][0-9]{2}"),
    ("98.60", "(0|[1-9][0-9]{0,13})[.][0-9]{2}"),
    ("140", "[0-9]{2,8}"),
    ("320500", "PROVINCE[0-9]{4}"),
    ("32", PROVINCE),
    ("9c1185a5", "[0-9A-Fa-f]{8}"),
    ("9c1185a5c5e9fc54612808977ee8f548", "[0-9A-Fa-f]{32}"),
    ("共 济", ".*"),
];

/// Message and field name.
type FieldName = (String, String);

/// The limits of everything that clients send.
#[derive(Default)]
pub(super) struct FieldLimits {
    /// The schema of each field, without its description.
    fields: BTreeMap<FieldName, Map<String, Value>>,
    /// Fields without which a message is refused.
    required: BTreeSet<FieldName>,
    /// The values that some field accepts, for each enum.
    enum_values: BTreeMap<String, BTreeSet<String>>,
}

impl FieldLimits {
    pub(super) fn of_requests() -> FieldLimits {
        let mut limits = FieldLimits::default();
        let transaction = transaction_message();
        let first = json!({"caller": {"national": {}}, "tick": {}});
        limits.visit(&transaction, "", &first);
        limits.add_query_bodies();
        limits
    }

    /// Adds the limits of the queries that name persons in their body instead of their URL.
    fn add_query_bodies(&mut self) {
        let person = self.of_parameter("person");
        let patient: FieldName = ("CheckDonorsRequest".into(), "person".into());
        self.fields.insert(patient.clone(), person.clone());
        self.required.insert(patient);

        let list = Map::from_iter([("maxItems".into(), MAX_PERSONS.into()), ("items".into(), person.into())]);
        self.fields.insert(("FindEnrolledRequest".into(), "persons".into()), list);
    }

    /// The limits of a field, as JSON Schema keywords.
    pub(super) fn of(&self, field: &FieldDescriptor) -> Map<String, Value> {
        self.fields.get(&name_of(field)).cloned().unwrap_or_default()
    }

    /// The limits of a URL parameter, taken from the transaction field with the same name or format.
    pub(super) fn of_parameter(&self, name: &str) -> Map<String, Value> {
        let last = name.rsplit(['.', '_']).next().unwrap_or(name);
        let same = match last {
            "refund" | "before" | "decision" => "payment",
            "until" => "month",
            "id" => "request_id",
            "day" => "holidays",
            last => last,
        };
        let found = self.fields.iter().find(|((_, field), _)| field == same);
        let found = found.map(|(_, limits)| limits.get("items").and_then(Value::as_object).unwrap_or(limits));
        found.cloned().unwrap_or_default()
    }

    pub(super) fn is_required(&self, field: &FieldDescriptor) -> bool {
        self.required.contains(&name_of(field))
    }

    /// The values of an enum that some field accepts, or none if no transaction has the enum.
    pub(super) fn enum_values(&self, enum_name: &str) -> Option<&BTreeSet<String>> {
        self.enum_values.get(enum_name)
    }

    /// Records the enum values that one field accepts. All fields of an enum share one schema, so
    /// `_UNSPECIFIED` stays only if all of them accept it. An optional field can be left out instead.
    fn add_enum_values(&mut self, enum_name: &str, accepted: &BTreeSet<String>) {
        let means_none = |value: &String| value.ends_with("_UNSPECIFIED");
        let known = self.enum_values.entry(enum_name.into()).or_insert_with(|| accepted.clone());
        known.retain(|value| !means_none(value) || accepted.contains(value));
        known.extend(accepted.iter().filter(|value| !means_none(value)).cloned());
    }

    /// Finds the limits of all fields of `message`, which is at `path` in the valid transaction `accepted`.
    fn visit(&mut self, message: &MessageDescriptor, path: &str, accepted: &Value) {
        for field in message.fields() {
            if self.fields.contains_key(&name_of(&field)) {
                continue;
            }
            let field_path = join(path, field.name());
            let accepts =
                |value: Value| fill_missing_fields(with_field(accepted, &field, path, value), &field_path);
            let values = candidate_values(&field);
            let found = values.iter().find_map(|value| Some((value, accepts(value.clone())?)));
            let (value, found) = found.unwrap_or_else(|| panic!("no value is accepted for {field_path}"));
            let limits = match field.kind() {
                _ if field.is_list() => {
                    let max = largest_accepted(LIST_MAX as u64, |count| {
                        accepts(vec![value[0].clone(); count as usize].into()).is_some()
                    });
                    let pattern = value[0].as_str().map(|text| json!({"pattern": pattern(text, false)}));
                    json!({"maxItems": max, "items": pattern.unwrap_or_default()})
                }
                Kind::String => {
                    let text = value.as_str().expect("a text");
                    let mut limits = json!({"pattern": pattern(text, accepts("".into()).is_some())});
                    if text == PERSON_ID_PATTERN {
                        limits["not"] = json!({"const": NIL_UUID});
                    }
                    limits
                }
                Kind::Uint32 => {
                    let sample = value.as_u64().expect("a number");
                    let min =
                        sample - largest_accepted(sample, |less| accepts((sample - less).into()).is_some());
                    let max = sample
                        + largest_accepted(u64::from(u32::MAX) - sample, |more| {
                            accepts((sample + more).into()).is_some()
                        });
                    json!({"minimum": min, "maximum": max})
                }
                Kind::Enum(enum_values) => {
                    let accepted = values.iter().filter(|value| accepts((*value).clone()).is_some());
                    let accepted = accepted.filter_map(|value| Some(value.as_str()?.to_owned()));
                    self.add_enum_values(enum_values.name(), &accepted.collect());
                    json!({})
                }
                _ => json!({}),
            };
            self.fields.insert(name_of(&field), limits.as_object().cloned().unwrap_or_default());
            let mut without = found.clone();
            object_at(&mut without, path).remove(field.name());
            let is_choice = field.containing_oneof().is_some_and(|choice| !choice.is_synthetic());
            if !is_choice && refused_field(&without).is_some() {
                self.required.insert(name_of(&field));
            }
            if let Kind::Message(inner) = field.kind()
                && value.is_object()
            {
                self.visit(&inner, &field_path, &found);
            }
        }
    }
}

fn transaction_message() -> MessageDescriptor {
    POOL.get_message_by_name("gongji.v1.Transaction").expect("the message")
}

fn name_of(field: &FieldDescriptor) -> FieldName {
    (field.parent_message().name().into(), field.name().into())
}

fn join(path: &str, name: &str) -> String {
    if path.is_empty() { name.into() } else { format!("{path}.{name}") }
}

fn pattern(text: &str, may_be_empty: bool) -> String {
    let (_, pattern) =
        FORMAT_SAMPLES.iter().find(|(sample, _)| *sample == text).expect("a text of the table");
    let provinces = ledger::Province::ALL.map(|code| code.to_string()).join("|");
    let pattern = pattern.replace(PROVINCE, &format!("({provinces})"));
    if may_be_empty { format!("^({pattern})?$") } else { format!("^{pattern}$") }
}

/// The largest number up to `max` that is accepted, if all smaller ones are.
fn largest_accepted(max: u64, accepts: impl Fn(u64) -> bool) -> u64 {
    let mut good = 0;
    let mut bad = max + 1;
    while bad - good > 1 {
        let middle = good + (bad - good) / 2;
        if accepts(middle) {
            good = middle;
        } else {
            bad = middle;
        }
    }
    good
}

/// Values that a field may accept.
fn candidate_values(field: &FieldDescriptor) -> Vec<Value> {
    let values: Vec<Value> = match field.kind() {
        Kind::String => FORMAT_SAMPLES.iter().map(|(text, _)| (*text).into()).collect(),
        Kind::Enum(enum_values) => enum_values.values().map(|word| word.name().into()).collect(),
        Kind::Message(time) if time.full_name() == "google.protobuf.Timestamp" => {
            vec!["2026-12-22T00:00:00Z".into()]
        }
        Kind::Message(_) => vec![json!({})],
        Kind::Bool => vec![true.into()],
        Kind::Bytes => vec!["AAEC".into()],
        Kind::Uint32 => vec![2026.into(), 1.into()],
        Kind::Uint64 => vec!["1".into()],
        other => panic!("requests have no fields of kind {other:?} yet"),
    };
    if field.is_list() { values.into_iter().map(|value| json!([value])).collect() } else { values }
}

/// The object at a path such as `settle.credential`.
fn object_at<'a>(transaction: &'a mut Value, path: &str) -> &'a mut Map<String, Value> {
    let names = path.split('.').filter(|name| !name.is_empty());
    names.fold(transaction, |value, name| &mut value[name]).as_object_mut().expect("an object")
}

/// A copy of a transaction with another value for a field, and without the fields that exclude it.
fn with_field(transaction: &Value, field: &FieldDescriptor, path: &str, value: Value) -> Value {
    let mut copy = transaction.clone();
    let object = object_at(&mut copy, path);
    for other in field.containing_oneof().iter().flat_map(OneofDescriptor::fields) {
        object.remove(other.name());
    }
    object.insert(field.name().into(), value);
    copy
}

/// The path of the field for which a transaction is refused.
fn refused_field(transaction: &Value) -> Option<String> {
    let mut transaction = transaction.clone();
    // The id may stand in the header instead.
    if transaction.get("request_id").is_none() {
        transaction["request_id"] = "01a29e01-ec02-722b-bd63-d78bb38cb814".into();
    }
    match JsonCodec::of("Transaction").read::<v1::Transaction>(&transaction.to_string()) {
        Ok(message) => wire::transaction_from_proto(&message).err().map(|bad| bad.field),
        Err(malformed) => Some(malformed.field),
    }
}

/// Fills in the missing fields until the transaction is accepted. Returns none if the value of the field
/// `fixed` is refused.
fn fill_missing_fields(mut transaction: Value, fixed: &str) -> Option<Value> {
    for _ in 0..99 {
        let Some(field_path) = refused_field(&transaction) else { return Some(transaction) };
        let given = field_path.split(['.', '[']).try_fold(&transaction, |value, name| value.get(name));
        if field_path.trim_end_matches("[0]") == fixed && given.is_some_and(|value| !value.is_object()) {
            return None;
        }
        transaction = with_missing_field_filled(&transaction, &field_path)?;
    }
    panic!("{fixed} leads to {transaction}, which is never accepted");
}

/// A copy of a transaction with a value for the field that was missing.
fn with_missing_field_filled(transaction: &Value, field_path: &str) -> Option<Value> {
    let mut path = String::new();
    let mut message = transaction_message();
    for name in field_path.split('.') {
        let Some(field) = message.get_field_by_name(name) else { break };
        let is_present = object_at(&mut transaction.clone(), &path).get(name).is_some_and(Value::is_object);
        match field.kind() {
            Kind::Message(inner) if is_present => {
                path = join(&path, name);
                message = inner;
            }
            _ => return with_first_accepted_value(transaction, &field, &path, field_path),
        }
    }
    // A oneof is unset: the error names either the oneof or its message.
    let choice = message.oneofs().find(|choice| !choice.is_synthetic())?;
    with_first_accepted_value(transaction, &choice.fields().next()?, &path, field_path)
}

fn with_first_accepted_value(
    transaction: &Value,
    field: &FieldDescriptor,
    path: &str,
    field_path: &str,
) -> Option<Value> {
    let tried = candidate_values(field).into_iter().map(|value| with_field(transaction, field, path, value));
    let mut tried = tried.filter(|tried| {
        field.kind().as_message().is_some() || refused_field(tried).as_deref() != Some(field_path)
    });
    tried.next()
}
