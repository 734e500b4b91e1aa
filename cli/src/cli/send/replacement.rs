//! Shows what a transaction changes in a setting, which it replaces as a whole.

use super::flags::{Call, format_value};
use crate::cli::export::line::format_stamp;
use crate::show;
use client::Client;
use desk::versions::{Setting, start};
use serde_json::Value;

/// The fields that name a setting and its date.
const NAMING: [&str; 6] = ["province", "area", "premium", "year", "effective", "from"];

/// Writes to the standard error, because scripts read the result.
pub async fn explain(client: &Client, call: &Call) {
    let Some(setting) = Setting::of(&call.verb.name, &call.fields) else { return };
    let versions = setting.read(client).await.unwrap_or_default();
    let Some(replacement) = setting.replacement(&call.fields, &versions) else {
        return show::warning(tr!("the present setting cannot be read; whatever you leave out is reset"));
    };
    let [before, after] =
        [replacement.before, replacement.after].map(|fields| Call { verb: call.verb, fields });
    let mut to_keep = Vec::new();
    for field in call.verb.fields.iter().filter(|field| !NAMING.contains(&field.flag.as_str())) {
        let [old, new] = [&before, &after].map(|version| match version.value_of(field) {
            Value::Null => "–".into(),
            Value::Object(_) => "true".into(),
            value => format_value(field, value),
        });
        if old != new {
            eprintln!("--{}: {old} → {new}", field.flag);
            if call.value_of(field).is_null() && field.oneof.is_none() {
                to_keep.push(format!("--{} {old}", field.flag));
            }
        }
    }
    if !to_keep.is_empty() {
        show::warning(tr!(
            "what you leave out is reset; to keep it, send the command with: {flags}",
            to_keep.join(" ")
        ));
    }
    if let Some(time) = replacement.later.first().and_then(start)
        && let Ok(time) = node::wire::stamp_from_proto("effective", &time.into())
    {
        show::warning(tr!(
            "a version that is scheduled for {time} will replace this one",
            format_stamp(time)
        ));
    }
}
