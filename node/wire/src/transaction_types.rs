//! The transaction types of the API and their fields, read from the protobuf descriptors.

use crate::json::POOL;
use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor};
use std::collections::HashMap;
use std::sync::LazyLock;

// Fixed phrases in the API's comments that mark these properties. Tests check them against what nodes accept.
const AMOUNT_COMMENT_PHRASE: &str = "in yuan";
const INTERNAL_COMMENT_PHRASE: &str = "Sent by the cluster itself";
const DEPRECATED_COMMENT_PHRASE: &str = "Deprecated:";

/// The transaction types that clients may send, sorted by name.
pub static TRANSACTION_TYPES: LazyLock<Vec<TransactionType>> = LazyLock::new(read_transaction_types);

/// A transaction type of the API.
#[derive(Debug)]
pub struct TransactionType {
    /// Its name in the API: `set_quota`.
    pub name: String,
    /// Its name as a command: `set-quota`.
    pub command: String,
    /// What it does, in a sentence.
    pub summary: String,
    /// The comment of its message.
    pub description: String,
    /// True if new programs should not use it.
    pub is_deprecated: bool,
    /// Its fields, each message before those inside it.
    pub fields: Vec<Field>,
}

/// A field of a transaction type, or of a message inside it.
#[derive(Debug)]
pub struct Field {
    /// The field names that lead to it from the transaction's message: `direct`, `month_max`.
    pub path: Vec<String>,
    /// Its name as a flag, without the leading hyphens: `direct-month-max`.
    pub flag: String,
    /// Its comment in the API.
    pub comment: String,
    /// The values that it takes.
    pub form: Form,
    /// True if it takes several.
    pub is_list: bool,
    /// The path of its oneof, whose fields exclude one another: `party.who`.
    pub oneof: Option<String>,
}

/// The values that a field takes.
#[derive(Debug)]
pub enum Form {
    /// An id, a code or a day.
    Text,
    /// Yuan with two decimals.
    Amount,
    /// A whole number.
    Number,
    /// A moment.
    Time,
    /// Yes or no.
    Bool,
    /// One of these.
    Enum(Vec<Choice>),
    /// A message whose mere presence has a meaning, such as `never`. Its own fields follow it in the list.
    Presence,
}

/// A value of an enum.
#[derive(Debug)]
pub struct Choice {
    /// Its name in the API: `KINSHIP_SONS_CHILD`.
    pub name: String,
    /// Its name on the command line: `sons-child`.
    pub short: String,
}

/// The comments of a file, each on one line, by the paths of their elements.
type Comments = HashMap<Vec<i32>, String>;

fn read_transaction_types() -> Vec<TransactionType> {
    let transaction = POOL.get_message_by_name("gongji.v1.Transaction").expect("the API has transactions");
    let comments = file_comments(&transaction);
    let calls = transaction.oneofs().find(|oneof| oneof.name() == "call").expect("a transaction has a call");
    let mut transaction_types: Vec<TransactionType> =
        calls.fields().filter_map(|call| read_transaction_type(&call, &comments)).collect();
    transaction_types.sort_by(|left, right| left.command.cmp(&right.command));
    transaction_types
}

/// The comments of the file that has this message.
fn file_comments(message: &MessageDescriptor) -> Comments {
    let info = message.parent_file_descriptor_proto().source_code_info.as_ref();
    let locations = info.expect("the descriptors have comments").location.iter();
    let comments = locations.filter_map(|location| {
        let words: Vec<&str> = location.leading_comments.as_ref()?.split_whitespace().collect();
        Some((location.path.clone(), words.join(" ")))
    });
    comments.collect()
}

fn read_transaction_type(call: &FieldDescriptor, comments: &Comments) -> Option<TransactionType> {
    let message = call.kind().as_message()?.clone();
    let summary = comments.get(call.path()).cloned().unwrap_or_default();
    let description = comments.get(message.path()).cloned().unwrap_or_default();
    if description.contains(INTERNAL_COMMENT_PHRASE) {
        return None;
    }
    Some(TransactionType {
        name: call.name().to_owned(),
        command: call.name().replace('_', "-"),
        is_deprecated: summary.contains(DEPRECATED_COMMENT_PHRASE),
        summary,
        description,
        fields: read_fields(&message, &[], comments),
    })
}

/// The fields of a message, and those of the messages inside it. `outer` is the path of the message.
fn read_fields(message: &MessageDescriptor, outer: &[String], comments: &Comments) -> Vec<Field> {
    let path_to = |name: &str| [outer, &[name.to_owned()]].concat();
    let mut fields = Vec::new();
    for field in message.fields() {
        let path = path_to(field.name());
        let comment = comments.get(field.path()).cloned().unwrap_or_default();
        let mut inner_fields = Vec::new();
        let form = match field.kind() {
            Kind::Message(inner) if inner.full_name() == "google.protobuf.Timestamp" => Some(Form::Time),
            Kind::Message(inner) => {
                inner_fields = read_fields(&inner, &path, comments);
                // A message with an enum or a oneof is not valid when empty, so it gets no flag of its own.
                let needs_value =
                    |field: &Field| matches!(field.form, Form::Enum(_)) || field.oneof.is_some();
                (!inner_fields.iter().any(needs_value)).then_some(Form::Presence)
            }
            Kind::Enum(values) => Some(Form::Enum(enum_choices(&values))),
            Kind::Bool => Some(Form::Bool),
            Kind::Uint32 | Kind::Uint64 => Some(Form::Number),
            Kind::String if comment.contains(AMOUNT_COMMENT_PHRASE) => Some(Form::Amount),
            _ => Some(Form::Text),
        };
        if let Some(form) = form {
            let oneof = field.containing_oneof().filter(|oneof| !oneof.is_synthetic());
            let oneof = oneof.map(|oneof| path_to(oneof.name()).join("."));
            let flag = path.join("-").replace('_', "-");
            fields.push(Field { path, flag, comment, form, is_list: field.is_list(), oneof });
        }
        fields.append(&mut inner_fields);
    }
    fields
}

/// The values of an enum. The first one, `PREFIX_UNSPECIFIED`, shows the prefix that all of them have.
fn enum_choices(values: &EnumDescriptor) -> Vec<Choice> {
    let unspecified = values.default_value();
    let prefix = unspecified.name().trim_end_matches("UNSPECIFIED");
    let choices = values.values().filter(|value| *value != unspecified).map(|value| {
        let short = value.name().strip_prefix(prefix).unwrap_or(value.name());
        Choice { name: value.name().to_owned(), short: short.to_lowercase().replace('_', "-") }
    });
    choices.collect()
}
