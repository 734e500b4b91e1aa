//! The errors with which the desk answers. Each has a reason for programs, and a text in both languages.

use crate::catalogue::field_name;
use crate::results::reason_text;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use program::i18n::{in_chinese, in_english, translate};
use program::mask::replace_secrets;
use program::tr;
use proto::Text;
use serde_json::{Value, json};
use std::ops::RangeInclusive;
use tonic::Code;
use uuid::Uuid;

/// The result of a request, or of a part of it.
pub type Result<T> = std::result::Result<T, Error>;

/// The answer to a request that was not carried out.
#[derive(Clone, Debug)]
pub struct Error {
    status: StatusCode,
    body: Value,
}

/// The reason for which the desk has forbidden a request. It travels with the response, for the log.
#[derive(Clone)]
pub struct Forbidden(pub String);

impl Error {
    /// Creates an error. `text` is called once for each language.
    pub fn new(status: StatusCode, reason: &str, text: impl Fn() -> String) -> Error {
        let english = mask_identity_numbers(&in_english(&text));
        let texts = json!({"zh": mask_identity_numbers(&in_chinese(&text)), "en": english});
        Error { status, body: json!({"reason": reason, "message": english, "reason_text": texts}) }
    }

    /// The error for a request that can never succeed.
    pub fn bad_request(reason: &str, text: impl Fn() -> String) -> Error {
        Error::new(StatusCode::BAD_REQUEST, reason, text)
    }

    /// The error for something that this person may not do.
    pub fn forbidden(reason: &str, text: impl Fn() -> String) -> Error {
        Error::new(StatusCode::FORBIDDEN, reason, text)
    }

    /// The error for a field of a transaction. `path` begins with the transaction type, which the answer
    /// leaves out.
    pub fn malformed(path: &str, problem: &Text) -> Error {
        let field = path.split_once('.').map_or(path, |(_, inside)| inside);
        let name = field.rsplit('.').next().unwrap_or_default();
        Error::bad_request("MALFORMED", || describe_field_problem(name, problem)).at(field)
    }

    /// The error for a number outside its limits. It includes the limits, so that the page can show them in
    /// the form's units.
    pub fn out_of_range(field: &str, limits: RangeInclusive<u64>) -> Error {
        let (least, most) = limits.into_inner();
        let name = field.rsplit('.').next().unwrap_or_default();
        let text = || tr!("{name} must be between {least} and {most}", field_name(name), least, most);
        Error::bad_request("OUT_OF_RANGE", text).at(field).with("limits", json!([least, most]))
    }

    /// The error for an address that has nothing, or nothing that this person may see.
    pub fn not_found() -> Error {
        let text = || tr!("there is no such record, or you may not see it");
        Error::new(StatusCode::NOT_FOUND, "NOT_FOUND", text)
    }

    /// The error for a task that has panicked, which is logged already.
    pub fn bug() -> Error {
        let text = || tr!("the desk has failed. Tell the operators of the system");
        Error::new(StatusCode::INTERNAL_SERVER_ERROR, "INTERNAL", text)
    }

    /// Names the field beside which the page shows the error.
    pub fn at(self, field: &str) -> Error {
        self.with("field", mask_identity_numbers(field).into())
    }

    /// Names the transaction of an item, from 0.
    pub fn in_step(self, step: usize) -> Error {
        self.with("step", step.into())
    }

    /// Names the item that is in the way.
    pub fn because_of(self, item: Uuid) -> Error {
        self.with("item", item.to_string().into())
    }

    fn with(mut self, name: &str, value: Value) -> Error {
        self.body[name] = value;
        self
    }
}

/// Says what is wrong with a field. For amounts, days and case numbers, it shows the expected format.
fn describe_field_problem(name: &str, problem: &Text) -> String {
    match problem.as_str() {
        wire::NOT_AN_AMOUNT => tr!("write the amount in yuan with two decimals, such as 98.60"),
        wire::NOT_A_DAY | wire::NOT_IN_CALENDAR => tr!("write a day of the calendar, such as 2026-10-03"),
        wire::NOT_A_CASE_NUMBER => {
            tr!("write the case number with 1 to 24 letters, digits and hyphens, or like 豫医保异〔2026〕3号")
        }
        _ => tr!("{name} {problem}", field_name(name), translate(problem)),
    }
}

/// Hides identity numbers, because parsers quote the input that they cannot read.
fn mask_identity_numbers(text: &str) -> String {
    replace_secrets(text, |_| "***".into())
}

impl From<client::Error> for Error {
    fn from(error: client::Error) -> Error {
        match &error {
            client::Error::Malformed { field, problem } => Error::malformed(field, problem),
            client::Error::Absent { .. } => Error::not_found(),
            client::Error::Rejected { code, reason: Some(reason), message } => {
                let status = match code {
                    Code::PermissionDenied => StatusCode::FORBIDDEN,
                    Code::InvalidArgument => StatusCode::BAD_REQUEST,
                    Code::FailedPrecondition => StatusCode::CONFLICT,
                    _ => StatusCode::BAD_GATEWAY,
                };
                Error::new(status, reason.as_str_name(), || message.to_string())
                    .with("reason_text", reason_text(*reason))
            }
            _ => {
                tracing::warn!(
                    why = mask_identity_numbers(&error.to_string()),
                    "a call of the ledger has failed"
                );
                let text = || tr!("the ledger does not answer, and nothing was done. Try again later");
                Error::new(StatusCode::SERVICE_UNAVAILABLE, "LEDGER_UNREACHABLE", text)
            }
        }
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        let code = self.status.as_u16();
        let Error { status, body } = self.with("code", code.into());
        let reason = body["reason"].as_str().filter(|_| status == StatusCode::FORBIDDEN);
        (
            status,
            reason.map(|reason| axum::Extension(Forbidden(reason.to_owned()))),
            json_response(&json!({"error": body})),
        )
            .into_response()
    }
}

/// An answer in JSON.
pub fn json_response(body: &Value) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], body.to_string()).into_response()
}
