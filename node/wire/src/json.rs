//! Messages of the API as JSON: proto3 JSON with the original field names.

use program::spelling::nearest;
use prost::Message;
use prost_reflect::{
    DescriptorPool, DeserializeOptions, DynamicMessage, Kind, MessageDescriptor, SerializeOptions,
};
use proto::counted::{BATCH_MAX, LIST_MAX};
use proto::{Text, text};
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use std::collections::HashSet;
use std::fmt;
use std::sync::LazyLock;

/// The descriptors of the API.
pub static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| {
    DescriptorPool::decode(proto::DESCRIPTORS).expect("the descriptors are made with the binary")
});

/// Writes a message as a JSON value. 64-bit numbers become strings. `skip_defaults` omits fields that have
/// their default value.
pub fn write(message: &DynamicMessage, skip_defaults: bool) -> Value {
    let options = SerializeOptions::new()
        .use_proto_field_name(true)
        .stringify_64_bit_integers(true)
        .skip_default_fields(skip_defaults);
    message
        .serialize_with_options(serde_json::value::Serializer, &options)
        .expect("every well-formed message has a proto3 JSON form")
}

/// The reason why a JSON text is not a valid message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Malformed {
    /// The field, such as `settle.amount`. Empty if the whole text is not JSON.
    pub field: String,
    /// The problem of the field.
    pub problem: Text,
}

/// Reads and writes messages of one type.
#[derive(Clone, Debug)]
pub struct JsonCodec {
    descriptor: MessageDescriptor,
}

impl JsonCodec {
    /// Creates the converter for a message of package `gongji.v1`.
    ///
    /// # Panics
    /// The message does not exist, because this program has misspelt it.
    pub fn of(name: &str) -> JsonCodec {
        let full = format!("gongji.v1.{name}");
        let descriptor = POOL.get_message_by_name(&full).unwrap_or_else(|| panic!("no message {full}"));
        JsonCodec::new(descriptor)
    }

    /// Creates the converter for a message.
    pub fn new(descriptor: MessageDescriptor) -> JsonCodec {
        JsonCodec { descriptor }
    }

    /// Reads a message. Unknown fields, unknown enum values and repeated fields are errors.
    ///
    /// # Errors
    /// The field and its problem.
    pub fn read<M: Message + Default>(&self, text: &str) -> Result<M, Malformed> {
        self.read_dynamic(text, ListLimiting::Unlimited)?
            .transcode_to()
            .map_err(|error| Malformed { field: String::new(), problem: error.to_string().into() })
    }

    /// Reads a message from an untrusted client. Its lists are limited as in [`proto::counted`].
    ///
    /// # Errors
    /// The field and its problem.
    pub fn read_request(&self, text: &str) -> Result<DynamicMessage, Malformed> {
        self.read_dynamic(text, ListLimiting::Limited)
    }

    fn read_dynamic(&self, text: &str, lists: ListLimiting) -> Result<DynamicMessage, Malformed> {
        if let Some(malformed) = validate(text, lists) {
            return Err(malformed);
        }
        let mut track = serde_path_to_error::Track::new();
        let mut json = serde_json::Deserializer::from_str(text);
        let tracked = serde_path_to_error::Deserializer::new(&mut json, &mut track);
        let options = DeserializeOptions::new().deny_unknown_fields(true);
        let dynamic = DynamicMessage::deserialize_with_options(self.descriptor.clone(), tracked, &options)
            .map_err(|error| self.describe_parse_error(&track.path().to_string(), &error))?;
        json.end().map_err(|error| self.describe_parse_error("", &error))?;
        Ok(dynamic)
    }

    /// Writes a message as a JSON value with all fields. Numbers of 64 bits become strings.
    pub fn write<M: Message>(&self, message: &M) -> Value {
        let skip_defaults = false;
        write(&self.to_dynamic(message), skip_defaults)
    }

    /// Writes a message as a JSON value without fields that have their default.
    pub fn write_compact<M: Message>(&self, message: &M) -> Value {
        let skip_defaults = true;
        write(&self.to_dynamic(message), skip_defaults)
    }

    fn to_dynamic<M: Message>(&self, message: &M) -> DynamicMessage {
        let mut dynamic = DynamicMessage::new(self.descriptor.clone());
        dynamic.transcode_from(message).expect("the descriptor belongs to the message");
        dynamic
    }

    /// Turns an error of the JSON parser into the path of a field and a problem that a person can act on.
    fn describe_parse_error(&self, path: &str, error: &serde_json::Error) -> Malformed {
        let text = error.to_string();
        // The input is a single line, so serde_json's line number would only confuse.
        let (text, column) = match text.rsplit_once(" at line ") {
            Some((text, place)) => {
                (text.to_owned(), place.rsplit_once("column ").map(|(_, column)| column.to_owned()))
            }
            None => (text, None),
        };

        let mut problem = Text::from(&text);
        // A text that ends too early has a path that ends in `?`.
        let mut field = path.trim_end_matches(['?', '.']).to_owned();
        if let Some(name) = first_quoted_word(&text).filter(|_| text.starts_with("unrecognized field name")) {
            // The path ends at the object with the unknown field, or at the field itself.
            if !field.ends_with(&name) {
                field = if field.is_empty() { name.clone() } else { format!("{field}.{name}") };
            }
            problem = "no such field".into();
            let parent = field.rsplit_once('.').map_or("", |(parent, _)| parent);
            let names =
                self.message_type_at(parent).map(|descriptor| field_names(&descriptor)).unwrap_or_default();
            if let Some(suggestion) = nearest(&name, names.iter().map(String::as_str)) {
                problem = text!("no such field, did you mean {right}?", suggestion);
            }
        }

        if let Some(explanation) = self.explain_accepted_values(&field, &text) {
            problem = explanation;
        }
        if field.is_empty() {
            // This is the parser's only frequent error with a value: that for the second line of an object.
            if let Some(rest) = problem.strip_prefix("invalid type: string ")
                && let Some(given) = rest.strip_suffix(", expected a map")
            {
                problem = text!("invalid type: string {text}, expected a map", given);
            }
            problem = match column {
                Some(column) => text!("not a JSON object: {problem} (column {column})", problem, column),
                None => text!("not a JSON object: {problem}", problem),
            };
        }
        Malformed { field, problem }
    }

    /// Explains which values a field accepts, if the parser's error is about a wrong value or type.
    fn explain_accepted_values(&self, path: &str, text: &str) -> Option<Text> {
        let (parent, name) = path.rsplit_once('.').unwrap_or(("", path));
        let name = name.split('[').next().unwrap_or(name);
        let message_at = self.message_type_at(parent)?;
        let field = message_at.get_field_by_name(name).or_else(|| message_at.get_field_by_json_name(name))?;
        let given = first_quoted_word(text).unwrap_or_default();
        Some(match field.kind() {
            Kind::Enum(kind) if text.starts_with("unrecognized enum value") => {
                let names: Vec<String> = kind.values().map(|value| value.name().to_owned()).collect();
                let known: Vec<&str> =
                    names.iter().map(String::as_str).filter(|name| !name.ends_with("_UNSPECIFIED")).collect();
                text!("{given:?} is not one of {}", given, known.join(", "))
            }
            Kind::Message(kind) if kind.full_name() == "google.protobuf.Timestamp" => {
                "is not a time, such as \"2026-10-03T09:00:00+08:00\"".into()
            }
            Kind::Uint32 | Kind::Uint64
                if text.starts_with("out of range") || text.starts_with("number too large") =>
            {
                "is too large".into()
            }
            _ if !text.starts_with("invalid type") => return None,
            Kind::String if !given.is_empty() => {
                // The parser has dropped the number's trailing zeros. Restore the two decimals that an amount
                // needs.
                let zeros = match given.split_once('.') {
                    Some((_, decimals)) if decimals.len() == 1 => "0",
                    None if name == "amount" && given.parse::<u64>().is_ok() => ".00",
                    _ => "",
                };
                let given = format!("{given}{zeros}");
                text!("must be in quotes: \"{given}\"", given)
            }
            Kind::String => "must be a text in quotes".into(),
            Kind::Bool => "must be true or false, without quotes".into(),
            Kind::Message(_) => "must be an object: {…}".into(),
            _ => return None,
        })
    }

    /// The type of the message at a path, in which an unknown field was found.
    fn message_type_at(&self, path: &str) -> Option<MessageDescriptor> {
        let mut descriptor = self.descriptor.clone();
        for name in path.split('.').filter(|name| !name.is_empty()) {
            // `transactions[3]` is an element of `transactions`.
            let name = name.split('[').next().unwrap_or(name);
            let field =
                descriptor.get_field_by_name(name).or_else(|| descriptor.get_field_by_json_name(name))?;
            descriptor = field.kind().as_message()?.clone();
        }
        Some(descriptor)
    }
}

/// Whether the lists of a message are limited as in [`proto::counted`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum ListLimiting {
    Limited,
    Unlimited,
}

/// Finds the first field that appears twice in its object. JSON allows this, and most readers
/// silently use the last one. If lists are limited, it also finds the first list that is too long.
fn validate(text: &str, lists: ListLimiting) -> Option<Malformed> {
    let limit_lists = lists == ListLimiting::Limited;
    let mut path = Vec::new();
    let mut problem = None;
    let fields = Validator { path: &mut path, problem: &mut problem, limit_lists };
    // The error is ignored: a duplicate field or overlong list is recorded in `problem`, and the parser
    // reports invalid JSON later.
    fields.deserialize(&mut serde_json::Deserializer::from_str(text)).ok();
    problem.map(|problem| Malformed { field: path.join("."), problem })
}

/// Walks a JSON value without building it, and stops at the first duplicate field or overlong list.
struct Validator<'a> {
    /// The path of the current value.
    path: &'a mut Vec<String>,
    problem: &'a mut Option<Text>,
    limit_lists: bool,
}

impl<'de> DeserializeSeed<'de> for Validator<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, value: D) -> Result<(), D::Error> {
        value.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Validator<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let Validator { path, problem, limit_lists } = self;
        let mut seen = HashSet::new();
        while let Some(name) = map.next_key::<String>()? {
            // proto3 JSON accepts both names of a field: request_id and requestId.
            let plain = name.replace('_', "").to_ascii_lowercase();
            path.push(name);
            if !seen.insert(plain) {
                *problem = Some("appears twice".into());
                return Err(A::Error::custom("a field appears twice"));
            }
            map.next_value_seed(Validator { path, problem, limit_lists })?;
            path.pop();
        }
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<(), A::Error> {
        let Validator { path, problem, limit_lists } = self;
        let is_batch = path.last().is_some_and(|name| name == "transactions");
        let limit = if is_batch { BATCH_MAX } else { LIST_MAX };
        let mut count = 0;
        while list.next_element_seed(Validator { path, problem, limit_lists })?.is_some() {
            count += 1;
            if limit_lists && count > limit {
                *problem = Some(format!("more than {limit} in one message").into());
                return Err(A::Error::custom("a list is too long"));
            }
        }
        Ok(())
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<(), E> {
        Ok(())
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<(), E> {
        Ok(())
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E: Error>(self, _: &str) -> Result<(), E> {
        Ok(())
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }
}

/// The field names of a message, for "did you mean".
fn field_names(descriptor: &MessageDescriptor) -> Vec<String> {
    descriptor.fields().map(|field| field.name().to_owned()).collect()
}

/// The first quoted word in an error of the parser.
fn first_quoted_word(text: &str) -> Option<String> {
    let start = text.find(['\'', '"', '`'])?;
    let rest = &text[start + 1..];
    Some(rest[..rest.find(['\'', '"', '`'])?].to_owned())
}

#[cfg(test)]
mod tests;
