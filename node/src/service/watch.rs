//! Sends the decisions of the ledger to watchers, in the order of the log.

use super::authorization::Viewer;
use super::feed::{map_decisions, visible_events};
use super::sender::sender_runs;
use super::subscription::{self, StreamEncoder, transactions_of};
use super::{Reply, fault_status};
use crate::listener::Origin;
use crate::service::shared::NodeContext;
use crate::trust::sender_signature::signature_to_proto;
use ::ledger::query::feed::Provinces;
use ::ledger::{Caller, Position, Stamp};
use futures::stream::BoxStream;
use prost::Message;
use proto::status;
use proto::v1::{self as pb, watch_response::Kind};
use state::batch::SignedTransactions;
use state::{Decision, JournalPage, JournalRecord, State};
use std::sync::Arc;
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status};

/// The maximum size of one message to a client that may not accept larger ones. Most gRPC libraries accept 4
/// MiB.
const MAX_MESSAGE_BYTES: usize = 4_000_000;
/// The bytes that are reserved in each part of an entry for its envelope.
const ENVELOPE_BYTES: usize = 16;
/// The bytes that protobuf adds to each decision or signature, for its tag and its length.
const FIELD_OVERHEAD_BYTES: usize = 6;

/// Sends the decisions from an index on to a client.
pub(super) fn watch(
    shared: &Arc<NodeContext>,
    request: &Request<pb::WatchRequest>,
) -> Reply<BoxStream<'static, Result<pb::WatchResponse, Status>>> {
    let by_party = match request.metadata().get(proto::FILTER) {
        None => false,
        Some(filter) if filter == proto::BY_PARTY => true,
        Some(_) => return Err(status::bad_field(proto::FILTER, "must be party, or be left out")),
    };
    let options = *request.get_ref();
    let origin = Origin::of(request.extensions());
    let watch = WatchEncoder {
        viewer: Viewer::of(request)?,
        request: options,
        by_party,
        max_message_bytes: max_message_bytes(request),
    };
    watch.viewer.write_access_now(shared, "the journal");
    let mut response =
        Response::new(subscription::open(shared, origin, options.from_index, String::new(), watch)?);
    if by_party {
        response.metadata_mut().insert(proto::FILTER, MetadataValue::from_static(proto::BY_PARTY));
    }
    Ok(response)
}

struct WatchEncoder {
    viewer: Viewer,
    request: pb::WatchRequest,
    /// True if the client also gets the decisions of other callers that concern it.
    by_party: bool,
    max_message_bytes: usize,
}

impl StreamEncoder for WatchEncoder {
    type Message = pb::WatchResponse;

    const PAGES_REPORT_PROGRESS: bool = false;

    fn provinces(&self) -> Option<Provinces> {
        self.viewer.identity().provinces()
    }

    fn heartbeat(committed: u64, next: u64) -> pb::WatchResponse {
        pb::WatchResponse { kind: Some(Kind::Heartbeat(pb::Heartbeat { committed, next })) }
    }

    fn encode_page(&self, state: &State, page: &JournalPage) -> Result<Vec<pb::WatchResponse>, Status> {
        let entries = page.entries.iter().map(|record| self.encode_entry(state, record));
        let entries = entries.collect::<Result<Vec<_>, _>>()?;
        let entries = entries.into_iter().filter(|entry| !entry.decisions.is_empty());
        let parts = entries.flat_map(|entry| split_entry(entry, self.max_message_bytes));
        Ok(parts.map(|entry| pb::WatchResponse { kind: Some(Kind::Entry(entry)) }).collect())
    }
}

impl WatchEncoder {
    fn encode_entry(&self, state: &State, record: &JournalRecord) -> Result<pb::Entry, Status> {
        let decisions = map_decisions(state, record, self.provinces(), |ledger, decision| {
            self.decision(ledger, decision)
        })?;
        let decisions: Vec<_> = decisions.into_iter().flatten().collect();
        let senders = if self.request.with_transactions && self.viewer.identity().may_see_senders() {
            sender_runs(&transactions_of(record)?.senders, &decisions)
        } else {
            Vec::new()
        };
        let mut visible_signatures = Vec::new();
        if self.request.with_seals && !self.viewer.identity().is_loader() {
            let SignedTransactions { transactions, seals, .. } = transactions_of(record)?;
            let position = Position::first_of(record.index);
            let read = state.read_blocking(|reader| {
                let may_watch = |caller: &Caller| self.viewer.may_watch(reader, caller, position);
                seals.iter().filter_map(|seal| signature_to_proto(seal, transactions, may_watch)).collect()
            });
            visible_signatures = read.map_err(fault_status)?;
        }
        let stamp = Some(wire::stamp_to_proto(Stamp(record.stamp)));
        Ok(pb::Entry {
            index: record.index,
            stamp,
            decisions,
            seals: visible_signatures,
            more: false,
            senders,
        })
    }

    /// The part of a decision that the client gets.
    fn decision(
        &self,
        state: &::ledger::State,
        decision: &Decision<'_>,
    ) -> Result<Option<pb::Decision>, Status> {
        let Decision { transaction, answer, .. } = *decision;
        let in_full = || pb::Decision {
            transaction: self.request.with_transactions.then(|| wire::transaction_to_proto(transaction)),
            ..wire::decision_to_proto(transaction.caller, transaction.request, answer)
        };
        // A loader that resumes needs only its own transactions.
        if self.viewer.identity().is_loader() {
            return Ok(self.viewer.identity().may_send(transaction, false, || None).then(in_full));
        }
        let may_watch = self.viewer.may_watch(state, &transaction.caller, answer.position);
        if may_watch {
            return Ok(Some(in_full()));
        }
        if !self.by_party {
            return Ok(None);
        }

        let visible = visible_events(decision, state, &self.viewer)?;
        if visible.events.is_empty() {
            return Ok(None);
        }
        // Clients accept a missing transaction only with the caller `node`.
        let mut decision = if visible.shows_cause && !visible.hides_bill {
            in_full()
        } else {
            wire::decision_to_proto(Caller::Node, transaction.request, answer)
        };
        let events = visible.events.into_iter().filter_map(|feed_event| feed_event.event);
        decision.result.get_or_insert_default().events = events.collect();
        Ok(Some(decision))
    }
}

/// Returns the maximum size of one message to a client. Rust programs accept entries of any size, and those
/// of the first release would skip a second part. Over HTTP, there is no limit either.
fn max_message_bytes<T>(request: &Request<T>) -> usize {
    let user_agent = request.metadata().get("user-agent").and_then(|user_agent| user_agent.to_str().ok());
    if user_agent.is_none_or(|user_agent| user_agent.contains("tonic/")) {
        usize::MAX
    } else {
        MAX_MESSAGE_BYTES
    }
}

/// Splits an entry into parts of at most `max_bytes`. A single decision or signature is never split.
fn split_entry(mut entry: pb::Entry, max_bytes: usize) -> Vec<pb::Entry> {
    if entry.encoded_len() <= max_bytes {
        return vec![entry];
    }
    let decisions = std::mem::take(&mut entry.decisions);
    let seals = std::mem::take(&mut entry.seals);
    let senders = std::mem::take(&mut entry.senders);
    // Each part repeats the index and the time of the entry.
    let part_overhead = entry.encoded_len() + ENVELOPE_BYTES;
    let mut parts = vec![pb::Entry { more: true, ..entry.clone() }];
    let mut bytes = part_overhead;
    let mut part_for = |length: usize| {
        bytes += length + FIELD_OVERHEAD_BYTES;
        if bytes > max_bytes && bytes > part_overhead + length + FIELD_OVERHEAD_BYTES {
            parts.push(pb::Entry { more: true, ..entry.clone() });
            bytes = part_overhead + length + FIELD_OVERHEAD_BYTES;
        }
        parts.len() - 1
    };
    let decisions: Vec<_> =
        decisions.into_iter().map(|decision| (part_for(decision.encoded_len()), decision)).collect();
    let seals: Vec<_> = seals.into_iter().map(|seal| (part_for(seal.encoded_len()), seal)).collect();
    let senders: Vec<_> = senders.into_iter().map(|run| (part_for(run.encoded_len()), run)).collect();

    for (part, decision) in decisions {
        parts[part].decisions.push(decision);
    }
    for (part, seal) in seals {
        parts[part].seals.push(seal);
    }
    for (part, run) in senders {
        parts[part].senders.push(run);
    }
    if let Some(last) = parts.last_mut() {
        last.more = false;
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_an_entry_fit_and_have_all_of_it() {
        let decision = |number: usize| {
            let transaction = pb::Transaction { request_id: "7".repeat(number % 90), ..Default::default() };
            pb::Decision { transaction: Some(transaction), ..Default::default() }
        };
        let seals = vec![pb::Seal { hashes: vec![7; 300].into(), ..Default::default() }; 20];
        let decisions = (0..1_000).map(decision).collect();
        let senders = vec![pb::SenderRun { place: 7, count: 9, sender: Some(Default::default()) }; 90];
        let entry =
            pb::Entry { index: 8, stamp: Some(Default::default()), decisions, seals, more: false, senders };
        assert_eq!(split_entry(entry.clone(), usize::MAX), std::slice::from_ref(&entry));
        for max_bytes in [1, 400, 1_000, 20_000] {
            let parts = split_entry(entry.clone(), max_bytes);
            let (last, others) = parts.split_last().expect("at least one");
            assert!(!last.more && others.iter().all(|part| part.more));
            let is_single =
                |part: &pb::Entry| part.decisions.len() + part.seals.len() + part.senders.len() == 1;
            assert!(
                parts.iter().all(|part| is_single(part) || part.encoded_len() <= max_bytes),
                "{max_bytes}"
            );
            let whole = parts.into_iter().reduce(|mut whole, part| {
                whole.decisions.extend(part.decisions);
                whole.seals.extend(part.seals);
                whole.senders.extend(part.senders);
                pb::Entry { more: part.more, ..whole }
            });
            assert_eq!(whole.as_ref(), Some(&entry));
        }
    }
}
