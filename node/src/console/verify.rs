//! The page that checks a receipt in a browser, without any server.
//!
//! It is one file with the keys of the witnesses and the names of all fields. Its content security policy
//! forbids every connection, so a receipt never leaves the computer.

use base64::prelude::{BASE64_STANDARD, Engine};
use client::proof::tree::sha256;
use prost_reflect::Kind;
use serde_json::{Map, Value, json};
use wire::json::POOL;

const PAGE: &str = include_str!("verify.html");
/// The console's table of provinces.
const PROVINCES_SCRIPT: &str = include_str!("../../../client/web/provinces.js");

/// Writes the page. `witnesses` is the text of a [`client::proof::WitnessPolicy`].
pub fn page(witnesses: &str) -> String {
    let data = json!({
        "witnesses": witnesses,
        "provinces": text_between(PROVINCES_SCRIPT, "`", "`").trim(),
        "messages": message_schemas("gongji.v1.Decision"),
    });
    // Escape `<`, so that the data cannot close its HTML element.
    let data = data.to_string().replace('<', "\\u003c");
    let hash = |text: &str| format!("'sha256-{}'", BASE64_STANDARD.encode(sha256(text.as_bytes())));
    let script = hash(text_between(PAGE, "<script type=\"module\">", "</script>"));
    let style = hash(text_between(PAGE, "<style>", "</style>"));
    // The placeholders are replaced from last to first, so that inserted text is never taken for one.
    PAGE.replacen("DATA", &data, 1).replacen("STYLE", &style, 1).replacen("SCRIPT", &script, 1)
}

fn text_between<'a>(text: &'a str, begin: &str, end: &str) -> &'a str {
    let found = text.split_once(begin).and_then(|(_, rest)| rest.split_once(end));
    let (inner, _) = found.expect("the embedded files contain both markers");
    inner
}

/// The fields of a message and of all messages below it, by their numbers. A field has a name, and its
/// kind: the name of a message, the names of an enumeration's values, or the type of a plain value.
fn message_schemas(root: &str) -> Value {
    let mut messages = Map::new();
    let mut pending = vec![POOL.get_message_by_name(root).expect("the API has this message")];
    while let Some(message) = pending.pop() {
        if messages.contains_key(message.full_name()) {
            continue;
        }
        let fields = message.fields().map(|field| {
            let kind = match field.kind() {
                Kind::Message(nested) => {
                    pending.push(nested.clone());
                    json!(nested.full_name())
                }
                Kind::Enum(values) => {
                    values.values().map(|value| (value.number().to_string(), json!(value.name()))).collect()
                }
                Kind::String => json!("string"),
                Kind::Bytes => json!("bytes"),
                Kind::Bool => json!("bool"),
                _ => json!("number"),
            };
            (field.number().to_string(), json!([field.name(), kind]))
        });
        let fields: Map<String, Value> = fields.collect();
        messages.insert(message.full_name().to_owned(), fields.into());
    }
    messages.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The page reads numbers as plain varints.
    #[test]
    fn no_decision_has_a_number_that_the_page_cannot_read() {
        let reachable = message_schemas("gongji.v1.Decision");
        for name in reachable.as_object().expect("messages").keys() {
            for field in POOL.get_message_by_name(name).expect("it is there").fields() {
                let unsupported =
                    [Kind::Sint32, Kind::Sint64, Kind::Fixed32, Kind::Fixed64, Kind::Float, Kind::Double];
                assert!(!unsupported.contains(&field.kind()), "{}", field.full_name());
            }
        }
    }
}
