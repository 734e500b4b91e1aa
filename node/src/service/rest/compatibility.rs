//! Backward compatibility of JSON responses, whose form follows from the path and from the header `Accept`.
//!
//! Clients of the first release may fail at a field or an enum value that they do not know, even if their payment
//! is done. So `/v1` answers in the closed form, which has only what that release had. An enum value that is newer
//! becomes `…_UNSPECIFIED`. A client that asks for [`OPEN_MEDIA_TYPE`] there gets all fields.
//!
//! `/v2` always answers with all fields, and `docs/openapi.json` describes only these paths. The version stands in
//! the path because every generated client sends that. Most send neither `Accept` nor the default of a header.

use super::applications;
use serde_json::Value;
use std::sync::LazyLock;
use tonic::codegen::http::Request;

/// The prefix of the paths in the options of the API.
const FIRST_PREFIX: &str = "/v1/";
/// The prefix of the paths that `docs/openapi.json` describes.
const CURRENT_PREFIX: &str = "/v2/";
/// The media type that asks for all fields below `/v1`.
const OPEN_MEDIA_TYPE: &str = "application/vnd.gongji+json";

/// The answers of the first release. It has the fields of each message, with the name of their message or
/// enum, and the values of each enum. It never changes.
static RELEASED: LazyLock<Value> = LazyLock::new(|| {
    serde_json::from_str(include_str!("released.json")).expect("the embedded released.json is valid")
});

/// True if each node since the first release knows this field of an answer.
#[cfg(test)]
pub(super) fn was_released(message: &str, field: &str) -> bool {
    RELEASED[message].get(field).is_some()
}

/// Returns the path below `/v2` for one below `/v1`.
pub(super) fn in_current_version(path: &str) -> String {
    path.replacen(FIRST_PREFIX, CURRENT_PREFIX, 1)
}

/// Returns a path below `/v1`, and the same in each later version.
pub(super) fn in_all_versions(path: &str) -> [String; 2] {
    [path.to_owned(), in_current_version(path)]
}

/// The form of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ResponseForm {
    /// That of the first release.
    Closed,
    /// All fields of the gRPC API.
    Open,
    /// The same, with what `applications` adds. It is the form of `/v2`.
    Current,
}

impl ResponseForm {
    /// The form that a request asks for.
    pub(super) fn of<B>(request: &Request<B>) -> ResponseForm {
        let accepted = request.headers().get_all("accept");
        let mut accepted = accepted.iter().filter_map(|accepted| accepted.to_str().ok());
        if request.uri().path().starts_with(CURRENT_PREFIX) {
            ResponseForm::Current
        } else if accepted.any(|accepted| accepted.contains(OPEN_MEDIA_TYPE)) {
            ResponseForm::Open
        } else {
            ResponseForm::Closed
        }
    }

    pub(super) fn media_type(self) -> &'static str {
        match self {
            ResponseForm::Closed | ResponseForm::Current => "application/json",
            ResponseForm::Open => OPEN_MEDIA_TYPE,
        }
    }

    /// Brings a message with all its fields into this form.
    pub(super) fn adapt(self, message: &str, body: &mut Value) {
        match self {
            ResponseForm::Closed => restrict(&RELEASED[message], body),
            ResponseForm::Open => {}
            ResponseForm::Current => applications::explain(body),
        }
    }
}

fn restrict(released: &Value, value: &mut Value) {
    match (released, value) {
        (_, Value::Array(values)) => values.iter_mut().for_each(|value| restrict(released, value)),
        (Value::Object(known), Value::Object(fields)) => {
            fields.retain(|name, value| known.contains_key(name) && !is_newer_hint(name, value));
            fields.iter_mut().for_each(|(name, value)| {
                restrict(&RELEASED[known[name].as_str().unwrap_or_default()], value);
            });
        }
        // The first value of each enum is its `…_UNSPECIFIED`.
        (Value::Array(variants), value) if !variants.contains(&*value) => *value = variants[0].clone(),
        _ => {}
    }
}

/// True for a hint of a kind that the first release lacks. Its programs expect one of their kinds in each hint.
fn is_newer_hint(name: &str, value: &Value) -> bool {
    name == "hint" && value.get("unknown_party").is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn old_programs_see_nothing_new() {
        let settled =
            json!({"payment": "365-0", "cash": "98.60", "premium": "PREMIUM_NEXT", "waived": "1.00"});
        let later = json!({"price": "9", "result": {
            "outcome": "OUTCOME_DONE", "decided_by": "3", "first": {"outcome": "OUTCOME_PARTLY", "next": [{}]},
            "events": [{"settled": settled}, {"aid_noted": {"relation": "1-0"}}], "reason": 12,
        }});
        let mut body = later.clone();
        ResponseForm::Open.adapt("SubmitResponse", &mut body);
        assert_eq!(body, later);
        ResponseForm::Closed.adapt("SubmitResponse", &mut body);
        let settled = json!({"payment": "365-0", "cash": "98.60", "premium": "PREMIUM_UNSPECIFIED"});
        let old = json!({"result": {
            "outcome": "OUTCOME_DONE", "first": {"outcome": "OUTCOME_UNSPECIFIED"},
            "events": [{"settled": settled}, {}], "reason": "REASON_UNSPECIFIED",
        }});
        assert_eq!(body, old);
    }

    #[test]
    fn old_programs_get_no_hint_of_a_newer_kind() {
        let hint = json!({"unknown_party": "UNKNOWN_PARTY_DONOR", "skipped": []});
        let mut body = json!({"result": {"reason": "REASON_PERSON_UNKNOWN", "hint": hint}});
        ResponseForm::Closed.adapt("SubmitResponse", &mut body);
        assert_eq!(body, json!({"result": {"reason": "REASON_PERSON_UNKNOWN"}}));
    }

    #[test]
    fn new_reasons_of_errors_keep_their_texts() {
        let texts = json!({"zh": "新", "en": "new", "hint_zh": "新", "hint_en": "new"});
        let details = json!([{"@type": "x", "reason": "REASON_NEXT", "domain": "gongji.v1"}]);
        let error = |reason: &str| json!({"code": 409, "status": "ABORTED", "message": "m", "reason": reason, "reason_text": texts, "details": details});
        let mut body = json!({"error": error("REASON_NEXT"), "retry_after": 7});
        ResponseForm::Closed.adapt("ErrorAnswer", &mut body);
        assert_eq!(body, json!({"error": error("REASON_UNSPECIFIED")}));
    }

    #[test]
    fn a_client_that_asks_for_everything_gets_it() {
        let form = |path: &str, accepted: &str| {
            ResponseForm::of(&Request::get(path).header("accept", accepted).body(()).expect("a request"))
        };
        assert_eq!(form("/v1/watch", "text/event-stream, application/vnd.gongji+json"), ResponseForm::Open);
        assert_eq!(form("/v1/policy", "application/json, */*"), ResponseForm::Closed);
        assert_eq!(form("/v1/institutions/v2/", "*/*"), ResponseForm::Closed);
        assert_eq!(form("/v2/policy", "*/*"), ResponseForm::Current);
        assert_eq!(form("/v2/policy", OPEN_MEDIA_TYPE), ResponseForm::Current);
        assert_eq!(ResponseForm::of(&Request::new(())), ResponseForm::Closed);
    }
}
