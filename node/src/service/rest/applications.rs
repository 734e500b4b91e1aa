//! Marks pending quota applications in JSON responses, so that an app cannot mistake an application for a
//! quota.
//!
//! The ledger reports a `set_quota` as done once it has recorded the application. A donor would assume that
//! the relative can already pay, so the outcome is renamed here. A declined application gets a `reason_text`,
//! like a refusal.

use proto::v1::{DeclineReason, Outcome};
use serde_json::{Map, Value, json};

/// The outcome of a transaction that has only made an application.
pub(super) const PENDING: &str = "OUTCOME_PENDING";

/// Annotates pending and declined applications.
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
    const APPLY_FOR_LESS_HINT_ZH: &str = "请减少金额后重新申请";
    const APPLY_FOR_LESS_HINT_EN: &str = "Apply again for a smaller amount";
    const ASK_AGENCY_HINT_ZH: &str = "请咨询参保地的医保经办机构";
    const ASK_AGENCY_HINT_EN: &str = "Ask the agency that insures you";
    Some(match reason {
        DeclineReason::Unspecified => return None,
        DeclineReason::BalanceExceeded => json!({
            "zh": "个人账户可用余额不足", "en": "The personal account does not have so much money",
            "hint_zh": APPLY_FOR_LESS_HINT_ZH, "hint_en": APPLY_FOR_LESS_HINT_EN,
        }),
        DeclineReason::BelowFloor => json!({
            "zh": "个人账户余额将低于安全保障基线", "en": "The personal account would keep less than its area requires",
            "hint_zh": APPLY_FOR_LESS_HINT_ZH, "hint_en": APPLY_FOR_LESS_HINT_EN,
        }),
        DeclineReason::AccountUnknown => json!({
            "zh": "参保地未查到该个人账户", "en": "The province has no personal account of this person",
            "hint_zh": ASK_AGENCY_HINT_ZH, "hint_en": ASK_AGENCY_HINT_EN,
        }),
        DeclineReason::AccountBlocked => json!({
            "zh": "个人账户已止付", "en": "The personal account is blocked",
            "hint_zh": ASK_AGENCY_HINT_ZH, "hint_en": ASK_AGENCY_HINT_EN,
        }),
        DeclineReason::Other => json!({
            "zh": "参保地已驳回该共济申请", "en": "The province has declined the application",
            "hint_zh": ASK_AGENCY_HINT_ZH, "hint_en": ASK_AGENCY_HINT_EN,
        }),
    })
}
