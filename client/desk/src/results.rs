//! Writes the outcomes of transactions as the HTTP API of the nodes does.

use client::{Outcome, ReasonText, Success};
use program::tr;
use proto::v1::{self as pb, Reason};
use serde_json::{Value, json};
use wire::json::JsonCodec;

/// The message of the API for an outcome.
pub fn to_proto(outcome: Outcome) -> pb::Result {
    let request_id = outcome.request_id().to_string();
    let decided = |success: Success, outcome: pb::Outcome| pb::Result {
        outcome: outcome.into(),
        index: success.index,
        place: success.place,
        events: success.events,
        ..pb::Result::default()
    };
    let result = match outcome {
        Outcome::Done(success) => decided(success, pb::Outcome::Done),
        Outcome::Reversed { success, by } => {
            pb::Result { reversed_by: by, ..decided(success, pb::Outcome::Reversed) }
        }
        Outcome::Refused(refused) => pb::Result {
            index: refused.index,
            place: refused.place,
            hint: refused.hint.map(|hint| *hint),
            ..refusal(refused.reason)
        },
        Outcome::Unknown(_) => pb::Result { outcome: pb::Outcome::Unknown.into(), ..pb::Result::default() },
    };
    pb::Result { request_id, ..result }
}

/// A refused result without a log position.
pub fn refusal(reason: Reason) -> pb::Result {
    pb::Result { outcome: pb::Outcome::Refused.into(), reason: reason.into(), ..pb::Result::default() }
}

/// A result in JSON, with the texts of its reasons.
pub fn to_json(result: &pb::Result) -> Value {
    let mut json = JsonCodec::of("Result").write(result);
    explain(&mut json);
    json
}

/// The result for a step of this transaction type that the desk skips, because its records have changed.
pub fn skipped(transaction_type: &str) -> Value {
    let text = || match transaction_type {
        "recover" => {
            tr!("the payment has changed since the item was prepared, such as by a refund, and was left out")
        }
        _ if transaction_type.ends_with("_clearing") || transaction_type == "confirm_recall" => {
            tr!("the line has changed since the item was prepared, such as by a dispute, and was left out")
        }
        _ => tr!("the records have changed since the item was prepared, so it must be made anew"),
    };
    json!({
        "outcome": pb::Outcome::Refused.as_str_name(),
        "reason": "RECORD_CHANGED",
        "reason_text": {"zh": program::i18n::in_chinese(text), "en": program::i18n::in_english(text)},
    })
}

/// The log index of a result in JSON, and its place in that entry. None if it has not entered the log.
pub fn position(result: &Value) -> Option<(u64, u64)> {
    let index = result["index"].as_str()?.parse().ok().filter(|index| *index != 0)?;
    Some((index, result["place"].as_u64().unwrap_or_default()))
}

/// True for a result in JSON whose transaction was refused.
pub fn is_refusal(result: &Value) -> bool {
    result["outcome"] == pb::Outcome::Refused.as_str_name()
}

/// The explanation and the advice for a reason, in both languages.
pub fn reason_text(reason: Reason) -> Value {
    let ReasonText { zh, en, hint_zh, hint_en, .. } = client::explain(reason);
    json!({"zh": zh, "en": en, "hint_zh": hint_zh, "hint_en": hint_en})
}

fn explain(value: &mut Value) {
    let reason = value.get("reason").and_then(Value::as_str).and_then(Reason::from_str_name);
    match value {
        Value::Array(values) => values.iter_mut().for_each(explain),
        Value::Object(fields) => fields.values_mut().for_each(explain),
        _ => {}
    }
    if let Some(reason) = reason.filter(|reason| *reason != Reason::Unspecified) {
        value["reason_text"] = reason_text(reason);
    }
}
