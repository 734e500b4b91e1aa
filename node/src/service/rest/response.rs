//! Writes responses and errors as JSON.
//!
//! Status 200 stands for an answer that is final. So a program that retries after anything else,
//! with the same request id, never takes an unknown outcome for a refusal.

use super::applications;
use axum::response::{IntoResponse, Response};
use prost_reflect::DynamicMessage;
use proto::catalogue::{self, ReasonText};
use proto::status;
use proto::v1::{Outcome, Reason};
use serde_json::{Value, json};
use std::time::Duration;
use tonic::codegen::http::{HeaderValue, StatusCode};
use tonic::{Code, Status};
use wire::json;

/// Reasons that are not final, because an earlier attempt with the same request id may have succeeded.
const PROVISIONAL_REASONS: [Reason; 5] = [
    Reason::OutcomeUnknown,
    Reason::RequestTooEarly,
    Reason::RequestExpired,
    Reason::RequestReused,
    Reason::NotBegun,
];

/// Writes a message as a JSON response. If a result is not final, the response is an error that still
/// contains all results.
pub(super) fn respond(message: &DynamicMessage) -> Response {
    let mut body = json::write(message, false);
    add_reason_texts(&mut body);
    applications::explain(&mut body);
    let Some(reason) = provisional_reason(&body) else {
        return json_response(StatusCode::OK, &body);
    };
    let (mut code, mut error) = error_to_json(&status::status(reason, ""));
    if reason != Reason::OutcomeUnknown {
        code = StatusCode::CONFLICT;
        let (number, name) = http_status(Code::Aborted);
        error["code"] = number.into();
        error["status"] = name.into();
    }
    body["error"] = error;
    let results = body["results"].as_array().into_iter().flatten();
    let retry_after = results.filter_map(|result| result["retry_after_ms"].as_u64()).max();
    with_retry_after(json_response(code, &body), retry_after.map(Duration::from_millis))
}

/// Writes an error as a response.
pub(super) fn error_response(status: &Status) -> Response {
    let (code, error) = error_to_json(status);
    let body = json!({"error": error});
    with_retry_after(json_response(code, &body), status::pause_of(status))
}

/// Refuses a method that a path does not have.
pub(super) fn method_not_allowed(text: &str) -> Response {
    let code = StatusCode::METHOD_NOT_ALLOWED;
    let (_, mut error) = error_to_json(&Status::unimplemented(text));
    error["code"] = code.as_u16().into();
    json_response(code, &json!({"error": error}))
}

/// Adds the header `Retry-After`, which counts whole seconds.
fn with_retry_after(mut response: Response, retry_after: Option<Duration>) -> Response {
    if let Some(retry_after) = retry_after {
        response.headers_mut().insert("retry-after", (retry_after.as_secs_f64().ceil() as u64).into());
    }
    response
}

pub(super) fn json_response(code: StatusCode, body: &Value) -> Response {
    let headers = [("content-type", "application/json"), ("cache-control", "no-store")];
    let mut response = (code, headers, body.to_string()).into_response();
    if code == StatusCode::UNAUTHORIZED {
        // 401 needs an auth scheme, and HTTP has none for certificates.
        response.headers_mut().insert("www-authenticate", HeaderValue::from_static("ClientCertificate"));
    }
    response
}

/// Returns the reason why a result in an answer is not final.
fn provisional_reason(body: &Value) -> Option<Reason> {
    let batch = body.get("results").and_then(Value::as_array);
    let results = body.get("result").into_iter().chain(batch.into_iter().flatten());
    let reasons = results.map(|result| {
        if result["outcome"] == Outcome::Unknown.as_str_name() {
            return Reason::OutcomeUnknown;
        }
        result["reason"].as_str().and_then(Reason::from_str_name).unwrap_or_default()
    });
    // An unknown outcome takes precedence, because the request must be sent again.
    let not_final = reasons.filter(|reason| PROVISIONAL_REASONS.contains(reason));
    not_final.max_by_key(|reason| *reason == Reason::OutcomeUnknown)
}

/// Writes an error as AIP-193 describes it, with the texts of its reason.
pub(super) fn error_to_json(status: &Status) -> (StatusCode, Value) {
    let reason = status::reason_of(status).unwrap_or_default();
    let (mut code, name) = http_status(status.code());
    if reason == Reason::MessageTooLarge {
        code = StatusCode::PAYLOAD_TOO_LARGE.as_u16();
    }
    let mut error = json!({"code": code, "status": name, "message": status.message()});
    if reason != Reason::Unspecified {
        error["reason"] = reason.as_str_name().into();
        error["reason_text"] = reason_texts(reason);
        let metadata = status::metadata(status);
        let mut details = vec![json!({
            "@type": "type.googleapis.com/google.rpc.ErrorInfo",
            "reason": reason.as_str_name(), "domain": status::DOMAIN, "metadata": metadata,
        })];
        if let Some((field, description)) = status::field_of(status) {
            details.push(json!({
                "@type": "type.googleapis.com/google.rpc.BadRequest",
                "fieldViolations": [{"field": field, "description": description.as_str()}],
            }));
        }
        error["details"] = details.into();
    }
    (StatusCode::from_u16(code).expect("each error maps to a valid HTTP status"), error)
}

/// Adds the texts of the catalogue beside each reason.
pub(super) fn add_reason_texts(value: &mut Value) {
    match value {
        Value::Array(values) => values.iter_mut().for_each(add_reason_texts),
        Value::Object(fields) => {
            fields.values_mut().for_each(add_reason_texts);
            let reason = fields.get("reason").and_then(Value::as_str).and_then(Reason::from_str_name);
            if let Some(reason) = reason.filter(|reason| *reason != Reason::Unspecified) {
                fields.insert("reason_text".into(), reason_texts(reason));
            }
        }
        _ => {}
    }
}

fn reason_texts(reason: Reason) -> Value {
    let ReasonText { zh, en, hint_zh, hint_en, .. } = catalogue::text(reason);
    json!({"zh": zh, "en": en, "hint_zh": hint_zh, "hint_en": hint_en})
}

/// The HTTP status and the usual name of a gRPC code.
fn http_status(code: Code) -> (u16, &'static str) {
    match code {
        Code::Ok => (200, "OK"),
        Code::Cancelled => (499, "CANCELLED"),
        Code::Unknown => (500, "UNKNOWN"),
        Code::InvalidArgument => (400, "INVALID_ARGUMENT"),
        Code::DeadlineExceeded => (504, "DEADLINE_EXCEEDED"),
        Code::NotFound => (404, "NOT_FOUND"),
        Code::AlreadyExists => (409, "ALREADY_EXISTS"),
        Code::PermissionDenied => (403, "PERMISSION_DENIED"),
        Code::ResourceExhausted => (429, "RESOURCE_EXHAUSTED"),
        Code::FailedPrecondition => (400, "FAILED_PRECONDITION"),
        Code::Aborted => (409, "ABORTED"),
        Code::OutOfRange => (400, "OUT_OF_RANGE"),
        Code::Unimplemented => (501, "UNIMPLEMENTED"),
        Code::Internal => (500, "INTERNAL"),
        Code::Unavailable => (503, "UNAVAILABLE"),
        Code::DataLoss => (500, "DATA_LOSS"),
        Code::Unauthenticated => (401, "UNAUTHENTICATED"),
    }
}
