//! Responses of several messages: server-sent events, and one long list.

use super::applications;
use super::call::ResponseMessages;
use super::response::{add_reason_texts, error_to_json};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use futures::stream::unfold;
use prost_reflect::DynamicMessage;
use proto::status;
use serde_json::{Value, json};
use std::io;
use tonic::Status;
use tonic::codegen::http::HeaderValue;
use wire::json;

/// The position from which a client resumes, given by the id of the last server-sent event that it has
/// received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ResumePosition {
    /// The first entry that the client has not received in full.
    pub from_index: u64,
    /// The last event of this entry that it has received.
    within: Option<EventId>,
}

/// The id of an event, written as "INDEX-PLACE-NUMBER". Events are sent in the order of their ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct EventId {
    index: u64,
    place: u64,
    number: u64,
}

impl ResumePosition {
    /// Reads a log index, or for a feed also the id of an event.
    pub(super) fn parse(id: &HeaderValue, is_feed: bool) -> Result<ResumePosition, Status> {
        let id = id.to_str().unwrap_or_default();
        if let Some(from_index) = id.parse::<u64>().ok().and_then(|index| index.checked_add(1)) {
            return Ok(ResumePosition { from_index, within: None });
        }
        let within = if is_feed { parse_event_id(id) } else { None };
        let message =
            if is_feed { "is neither a log index nor the id of an event" } else { "is no log index" };
        let event = within.ok_or_else(|| status::bad_field("Last-Event-ID", message))?;
        Ok(ResumePosition { from_index: event.index, within })
    }
}

fn parse_event_id(id: &str) -> Option<EventId> {
    let numbers: Option<Vec<u64>> = id.split('-').map(|number| number.parse().ok()).collect();
    let [index, place, number] = numbers?.try_into().ok()?;
    Some(EventId { index, place, number })
}

/// Sends the entries of a watch as server-sent events, each with its log index as id. If there is nothing
/// new, the id alone is sent, so that a client goes on from there after a lost connection.
pub(super) async fn watch(messages: ResponseMessages) -> Result<Response, Status> {
    server_sent_events(messages, watch_event).await
}

/// Sends each event of a feed as a server-sent event with its own id. The index of the last whole entry
/// follows as an id alone.
pub(super) async fn feed(
    messages: ResponseMessages,
    last: Option<ResumePosition>,
) -> Result<Response, Status> {
    let last_seen = last.and_then(|last| last.within);
    server_sent_events(messages, move |message| format_feed_events(message, last_seen)).await
}

/// Sends a text for each message, and an error as the last event.
async fn server_sent_events(
    mut messages: ResponseMessages,
    write: impl Fn(&DynamicMessage) -> String + Copy + Send + Sync + 'static,
) -> Result<Response, Status> {
    let write = move |message: DynamicMessage| write(&message);
    let first = messages.next(write).await;
    first.as_ref().map_err(Status::clone)?;
    let events =
        unfold((Some(first), messages), move |(next, mut messages): (_, ResponseMessages)| async move {
            let next = match next {
                Some(next) => next,
                None => messages.next(write).await,
            };
            match next {
                Ok(text) => Some((text?, (None, messages))),
                // The next call ends the response.
                Err(status) => {
                    let text = json!({"error": error_to_json(&status).1});
                    Some((format!("event: error\ndata: {text}\n\n"), (Some(Ok(None)), messages)))
                }
            }
        });
    let headers = [("content-type", "text/event-stream"), ("cache-control", "no-store")];
    Ok((headers, Body::from_stream(events.map(Ok::<_, io::Error>))).into_response())
}

/// Reads a 64-bit number, which JSON encodes as a string.
fn parse_u64(value: &Value) -> u64 {
    value.as_str().and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// Writes the events of a `FeedResponse` that follow the last one that the client has seen.
fn format_feed_events(message: &DynamicMessage, last_seen: Option<EventId>) -> String {
    let mut message = json::write(message, false);
    add_reason_texts(&mut message);
    applications::explain(&mut message);
    let mut text = String::new();
    for event in message["events"].as_array().into_iter().flatten() {
        let id = event["id"].as_str().unwrap_or_default();
        if last_seen.is_none() || parse_event_id(id) > last_seen {
            text += &format!("id: {id}\ndata: {event}\n\n");
        }
    }
    // Keeps the stream alive with an empty comment, if sending an earlier entry's id would rewind the client.
    let next = parse_u64(&message["next"]);
    if message["more"] == true || last_seen.is_some_and(|last_seen| next <= last_seen.index) {
        text + ":\n\n"
    } else {
        text + &format!("id: {}\n\n", next.saturating_sub(1))
    }
}

/// Writes a `WatchResponse` as an event.
fn watch_event(message: &DynamicMessage) -> String {
    let mut message = json::write(message, false);
    if let Some(next) = message["heartbeat"].get("next") {
        return format!("id: {}\n\n", parse_u64(next).saturating_sub(1));
    }
    add_reason_texts(&mut message);
    let entry = &mut message["entry"];
    applications::explain(entry);
    format!("id: {}\ndata: {entry}\n\n", parse_u64(&entry["index"]))
}

/// Sends the rows of a long list as one message, while they are read. After an error, the response is aborted
/// in the middle of its JSON, so that no client takes it for complete.
pub(super) async fn rows(mut messages: ResponseMessages) -> Result<Response, Status> {
    let to_json = move |message: DynamicMessage| {
        let mut json = json::write(&message, false);
        applications::explain(&mut json);
        json
    };
    let first = messages.next(to_json).await?;
    let parts = unfold(Some((first, messages, "{\"rows\":[")), move |state| async move {
        let (first, mut messages, mut separator) = state?;
        // No message is read ahead, because a decoded one takes many times its size.
        let message = if first.is_some() { Ok(first) } else { messages.next(to_json).await };
        let message =
            message.and_then(|message| message.ok_or_else(|| Status::internal("a list without totals")));
        let mut message = match message {
            Ok(message) => message,
            Err(status) => return Some((Err(io::Error::other(status)), None)),
        };
        let mut text = String::new();
        for row in message["rows"].take().as_array().into_iter().flatten() {
            text += &format!("{separator}{row}");
            separator = ",";
        }
        if message["last"] != true {
            return Some((Ok(text), Some((None, messages, separator))));
        }
        if separator != "," {
            text += separator;
        }
        message.as_object_mut()?.remove("rows");
        text += &format!("],{}", &message.to_string()[1..]);
        Some((Ok(text), None))
    });
    let headers = [("content-type", "application/json"), ("cache-control", "no-store")];
    Ok((headers, Body::from_stream(parts)).into_response())
}
