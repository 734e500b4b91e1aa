//! Messages of a watch.

use super::{ResponseStream, WatchScript};
use gongji_client::v1 as pb;
use proto::status;
use tokio_stream::StreamExt;
use tonic::Status;

pub fn heartbeat(committed: u64, next: u64) -> pb::WatchResponse {
    let heartbeat = pb::Heartbeat { committed, next };
    pb::WatchResponse { kind: Some(pb::watch_response::Kind::Heartbeat(heartbeat)) }
}

/// Adds a transaction to each decision of an entry.
pub fn with_transactions(mut entry: pb::Entry) -> pb::Entry {
    for decision in &mut entry.decisions {
        let request_id = decision.result.as_ref().map(|result| result.request_id.clone()).unwrap_or_default();
        let call = Some(pb::transaction::Call::Tick(pb::Tick {}));
        let caller = decision.caller.clone();
        decision.transaction = Some(pb::Transaction { request_id, caller, call, ..Default::default() });
    }
    entry
}

/// An entry with one decision.
pub fn entry(index: u64) -> pb::Entry {
    let result = pb::Result {
        request_id: gongji_client::RequestId::fresh().to_string(),
        outcome: pb::Outcome::Done as i32,
        index,
        ..pb::Result::default()
    };
    let caller = Some(pb::Caller { who: Some(pb::caller::Who::National(pb::National {})) });
    pb::Entry {
        index,
        stamp: None,
        decisions: vec![pb::Decision { caller, result: Some(result), transaction: None }],
        ..Default::default()
    }
}

/// A feed with three events for each entry, one in a message. Like a node, it sends a heartbeat before it
/// looks for the index.
pub fn feed(entries: &[pb::Entry], from: u64, script: &mut WatchScript) -> ResponseStream<pb::FeedResponse> {
    let committed = entries.last().map_or(0, |last| last.index);
    let mut messages = vec![Ok(pb::FeedResponse { next: from, committed, ..Default::default() })];
    if from < script.oldest {
        let oldest = script.oldest.to_string();
        messages.push(Err(status::with_metadata(pb::Reason::IndexCompacted, "", &[("oldest", &oldest)])));
    }
    let indexes = entries.iter().map(|entry| entry.index);
    for index in indexes.filter(|index| *index >= from.saturating_sub(script.repeat)) {
        messages.extend((0..3).map(|number| {
            let event = pb::FeedEvent { id: format!("{index}-0-{number}"), index, ..Default::default() };
            let more = number < 2;
            Ok(pb::FeedResponse {
                events: vec![event],
                next: index + u64::from(!more),
                committed,
                more,
                ..Default::default()
            })
        }));
    }
    let Some(count) = script.break_after.pop_front() else {
        return Box::pin(tokio_stream::iter(messages).chain(tokio_stream::pending()));
    };
    messages.truncate(count + 1);
    messages.push(Err(Status::unavailable("the connection broke")));
    Box::pin(tokio_stream::iter(messages))
}
