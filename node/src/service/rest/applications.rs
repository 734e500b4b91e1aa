//! Makes applications for quota plain in JSON, so that an app cannot take one for a quota.
//!
//! The ledger counts a `set_quota` as done when it has recorded the application. A donor would understand that her
//! relative can pay, so the outcome gets another name here. A decline gets the texts that a refusal has.

use proto::v1::{DeclineReason, Outcome};
use serde_json::{Map, Value, json};

/// The outcome of a transaction that has only made an application.
pub(super) const PENDING: &str = "OUTCOME_PENDING";

/// Changes all results and declines in an answer.
pub(super) fn explain(value: &mut Value) {
    match value {
        Value::Array(values) => values.iter_mut().for_each(explain),
        Value::Object(fields) => {
            // A transaction stays as the journal has it.
            let inner = fields.iter_mut().filter(|(name, _)| *name != "transaction");
            inner.for_each(|(_, value)| explain(value));
            if is_pending(fields) {
                fields.insert("outcome".into(), PENDING.into());
            }
            let reason = fields.get("reason").and_then(Value::as_str).and_then(DeclineReason::from_str_name);
            if let Some(texts) = reason.and_then(decline_texts) {
                fields.insert("reason_text".into(), texts);
            }
        }
        _ => {}
    }
}

fn is_pending(result: &Map<String, Value>) -> bool {
    let mut events = result.get("events").and_then(Value::as_array).into_iter().flatten();
    result.get("outcome").and_then(Value::as_str) == Some(Outcome::Done.as_str_name())
        && events.any(|event| event.get("application_made").is_some())
}

/// The explanation and the advice for a donor.
fn decline_texts(reason: DeclineReason) -> Option<Value> {
    const LESS_ZH: &str = "请减少金额后重新申请";
    const LESS_EN: &str = "Apply again for a smaller amount";
    const ASK_ZH: &str = "请咨询参保地的医保经办机构";
    const ASK_EN: &str = "Ask the agency that insures you";
    Some(match reason {
        DeclineReason::Unspecified => return None,
        DeclineReason::BalanceExceeded => json!({
            "zh": "个人账户可用余额不足", "en": "The personal account does not have so much money",
            "hint_zh": LESS_ZH, "hint_en": LESS_EN,
        }),
        DeclineReason::BelowFloor => json!({
            "zh": "个人账户余额将低于安全保障基线", "en": "The personal account would keep less than its area requires",
            "hint_zh": LESS_ZH, "hint_en": LESS_EN,
        }),
        DeclineReason::AccountUnknown => json!({
            "zh": "参保地未查到该个人账户", "en": "The province has no personal account of this person",
            "hint_zh": ASK_ZH, "hint_en": ASK_EN,
        }),
        DeclineReason::AccountBlocked => json!({
            "zh": "个人账户已止付", "en": "The personal account is blocked",
            "hint_zh": ASK_ZH, "hint_en": ASK_EN,
        }),
        DeclineReason::Other => json!({
            "zh": "参保地已驳回该共济申请", "en": "The province has declined the application",
            "hint_zh": ASK_ZH, "hint_en": ASK_EN,
        }),
    })
}
