//! Puts a reason into a gRPC status. `google.rpc.ErrorInfo` has the name of the reason, and
//! `google.rpc.BadRequest` has the malformed fields. A message with values also has its template in the
//! details, as a `gongji.v1.Text`.

use crate::v1::{self, Reason};
use crate::{Text, catalogue};
use prost::Message;
use prost_types::Any;
use std::collections::HashMap;
use std::time::Duration;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt};

/// The domain in `ErrorInfo`.
pub const DOMAIN: &str = "gongji.v1";

/// Creates the status for a reason, with the gRPC code in the catalogue. An empty `message` stands
/// for the catalogue's English text.
pub fn status(reason: Reason, message: impl Into<Text>) -> Status {
    with_metadata(reason, message, &[])
}

/// Creates the status for a reason, with details for programs: `("oldest", "1311")`.
pub fn with_metadata(reason: Reason, message: impl Into<Text>, metadata: &[(&str, &str)]) -> Status {
    let text = catalogue::text(reason);
    let message: Text = message.into();
    let english = if message.is_empty() { text.en } else { message.as_str() };
    let metadata: HashMap<String, String> =
        metadata.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    let details = ErrorDetails::with_error_info(text.name, DOMAIN, metadata);
    with_template(Status::with_error_details(Code::from_i32(text.grpc_code), english, details), &message)
}

/// Adds the template of a text to the details of a status.
fn with_template(status: Status, text: &Text) -> Status {
    let Some(Ok(template)) = text.to_send().map(|sent| Any::from_msg(&*sent)) else { return status };
    let mut details = tonic_types::Status::decode(status.details()).unwrap_or_default();
    details.details.push(template);
    Status::with_details(status.code(), status.message(), details.encode_to_vec().into())
}

/// Returns the template in the details of a status.
fn template_of(status: &Status) -> Option<Box<v1::Text>> {
    let details = tonic_types::Status::decode(status.details()).ok()?.details;
    details.iter().find_map(|detail| detail.to_msg().ok()).map(Box::new)
}

/// Returns the message of a status. Its template is in the details if a node has sent it, and among the
/// causes if the connection has failed.
pub fn message_of(status: &Status) -> Text {
    match template_of(status) {
        None => Text::among_causes(status, status.message()),
        template => Text::received(status.message().to_owned(), template),
    }
}

/// Creates the status of an overloaded node. The backoff before the next attempt is in
/// `google.rpc.RetryInfo`, and in the metadata that gRPC's own retries obey.
pub fn overloaded(pause: Duration) -> Status {
    let text = catalogue::text(Reason::Overloaded);
    let mut details = ErrorDetails::with_error_info(text.name, DOMAIN, HashMap::new());
    details.set_retry_info(Some(pause));
    let mut status = Status::with_error_details(Code::from_i32(text.grpc_code), text.en, details);
    let milliseconds = u64::try_from(pause.as_millis()).unwrap_or(u64::MAX);
    status.metadata_mut().insert("grpc-retry-pushback-ms", milliseconds.into());
    status
}

/// Returns the backoff that a status asks for before the next attempt.
pub fn pause_of(status: &Status) -> Option<Duration> {
    status.get_details_retry_info()?.retry_delay
}

/// Creates the status of a malformed request: INVALID_ARGUMENT with the field and its problem.
pub fn bad_field(field: &str, problem: impl Into<Text>) -> Status {
    let problem: Text = problem.into();
    let text = catalogue::text(Reason::InvalidArgument);
    let mut details = ErrorDetails::with_error_info(text.name, DOMAIN, HashMap::new());
    details.add_bad_request_violation(field, problem.as_str());
    let message = format!("{field}: {problem}");
    with_template(Status::with_error_details(Code::InvalidArgument, message, details), &problem)
}

/// Returns the reason in a status, if there is one.
pub fn reason_of(status: &Status) -> Option<Reason> {
    let info = status.get_details_error_info()?;
    if info.domain != DOMAIN {
        return None;
    }
    Reason::from_str_name(&info.reason)
}

/// True if no connection could be made. Then nothing was sent.
pub fn never_connected(status: &Status) -> bool {
    let mut cause = std::error::Error::source(status);
    while let Some(error) = cause {
        if error.is::<tonic::ConnectError>() {
            return true;
        }
        cause = error.source();
    }
    false
}

/// Returns a detail in a status by its key.
pub fn metadata_of(status: &Status, key: &str) -> Option<String> {
    metadata(status).remove(key)
}

/// Returns all details in a status.
pub fn metadata(status: &Status) -> HashMap<String, String> {
    status.get_details_error_info().map(|info| info.metadata).unwrap_or_default()
}

/// Returns the first malformed field in a status, and its problem.
pub fn field_of(status: &Status) -> Option<(String, Text)> {
    let violation = status.get_details_bad_request()?.field_violations.into_iter().next()?;
    Some((violation.field, Text::received(violation.description, template_of(status))))
}
