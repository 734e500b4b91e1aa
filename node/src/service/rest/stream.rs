//! Responses of several messages: server-sent events, and one long list.

use super::answer::{error, explain};
use super::call::Messages;
use super::form::Form;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use futures::stream::unfold;
use prost_reflect::DynamicMessage;
use serde_json::{Value, json};
use std::io;
use tonic::Status;
use wire::json;

/// Sends the entries of a watch as server-sent events, each with its log index as id. If there is nothing
/// new, the id alone is sent, so that a client goes on from there after a lost connection.
pub(super) async fn events(form: Form, mut messages: Messages) -> Result<Response, Status> {
    let first = messages.next().await;
    first.as_ref().map_err(Status::clone)?;
    let events = unfold((Some(first), messages), move |(next, mut messages): (_, Messages)| async move {
        let next = match next {
            Some(next) => next,
            None => messages.next().await,
        };
        match next {
            Ok(message) => Some((event(form, &message?), (None, messages))),
            // The next call ends the response.
            Err(status) => {
                let mut text = json!({"error": error(&status).1});
                form.fit("ErrorAnswer", &mut text);
                Some((format!("event: error\ndata: {text}\n\n"), (Some(Ok(None)), messages)))
            }
        }
    });
    let headers = [("content-type", "text/event-stream"), ("cache-control", "no-store")];
    Ok((headers, Body::from_stream(events.map(Ok::<_, io::Error>))).into_response())
}

/// Writes a `WatchResponse` as an event.
fn event(form: Form, message: &DynamicMessage) -> String {
    let mut message = json::write(message, false);
    let number = |value: &Value| value.as_str().and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
    if let Some(next) = message["heartbeat"].get("next") {
        return format!("id: {}\n\n", number(next).saturating_sub(1));
    }
    explain(&mut message);
    let entry = &mut message["entry"];
    form.fit("Entry", entry);
    format!("id: {}\ndata: {entry}\n\n", number(&entry["index"]))
}

/// Sends the rows of a reconciliation as one message, while they are read. If it breaks off, the response
/// ends in the middle of its JSON, and not as HTTP wants it.
pub(super) async fn rows(form: Form, mut messages: Messages) -> Result<Response, Status> {
    let first = messages.next().await?;
    let parts = unfold(Some((Ok(first), messages, "{\"rows\":[")), move |state| async move {
        let (message, mut messages, mut before) = state?;
        let message = message.and_then(|message: Option<DynamicMessage>| {
            message.ok_or_else(|| Status::internal("a reconciliation without totals"))
        });
        let mut message = match message {
            Ok(message) => json::write(&message, false),
            Err(status) => return Some((Err(io::Error::other(status)), None)),
        };
        form.fit("ReconcileResponse", &mut message);
        let mut text = String::new();
        for row in message["rows"].take().as_array().into_iter().flatten() {
            text += &format!("{before}{row}");
            before = ",";
        }
        if message["last"] != true {
            let next = messages.next().await;
            return Some((Ok(text), Some((next, messages, before))));
        }
        if before != "," {
            text += before;
        }
        message.as_object_mut()?.remove("rows");
        text += &format!("],{}", &message.to_string()[1..]);
        Some((Ok(text), None))
    });
    let headers = [("content-type", form.media_type()), ("cache-control", "no-store")];
    Ok((headers, Body::from_stream(parts)).into_response())
}
