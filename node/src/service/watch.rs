//! Sends the decisions of the ledger to watchers, in the order of the log.

use super::fault_status;
use super::visibility::Viewer;
use crate::listener::Origin;
use crate::shared::Shared;
use crate::trust::seal::seal_to_proto;
use futures::StreamExt;
use futures::stream::BoxStream;
use prost::Message;
use proto::status;
use proto::v1::{self as pb, Reason, watch_response::Kind};
use state::batch::SealedTransactions;
use state::{JournalPage, JournalRecord, State};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Status};

/// The approximate size of the journal pages for watches, in bytes. A watch whose client does not
/// read keeps one page in memory.
const WATCH_PAGE_BYTES: usize = 64 << 10;
/// The longest time between two messages to a watch.
const WATCH_HEARTBEAT: Duration = Duration::from_secs(2);
/// The most bytes of one message to a client that may not take a larger one. Most gRPC libraries take 4 MiB.
const PART_BYTES: usize = 4_000_000;

/// Sends the decisions from an index on to a client.
pub(super) fn watch(
    shared: &Arc<Shared>,
    request: Request<pb::WatchRequest>,
) -> Result<BoxStream<'static, Result<pb::WatchResponse, Status>>, Status> {
    let applied = *shared.applied.borrow();
    let share = shared.open_watch(Origin::of(request.extensions()))?;
    let viewer = Viewer::of(&request)?;
    let part_bytes = part_bytes(&request);
    let asked = request.into_inner();
    let from = asked.from_index.unwrap_or(applied + 1);
    let (sender, watched) = mpsc::channel(1);
    let shared = shared.clone();
    platform::spawn(async move {
        let _share = share;
        let followed = tokio::select! {
            biased;
            followed = follow(&shared, &viewer, from, &asked, part_bytes, &sender) => followed,
            status = in_future(&shared, from) => Err(status),
        };
        if let Err(status) = followed {
            // The client may have gone.
            sender.send(Err(status)).await.ok();
        }
    });
    Ok(ReceiverStream::new(watched).boxed())
}

/// The most bytes of an entry in one message. Rust programs take entries of any size, and those of the first release
/// would skip a second part. Over HTTP, there is no limit either.
fn part_bytes<T>(request: &Request<T>) -> usize {
    let program = request.metadata().get("user-agent").and_then(|program| program.to_str().ok());
    if program.is_none_or(|program| program.contains("tonic/")) { usize::MAX } else { PART_BYTES }
}

/// Divides an entry into parts of at most so many bytes, if it has more than one decision.
fn parts(mut entry: pb::Entry, most: usize) -> Vec<pb::Entry> {
    if entry.encoded_len() <= most {
        return vec![entry];
    }
    let (decisions, seals) = (std::mem::take(&mut entry.decisions), std::mem::take(&mut entry.seals));
    // Each part says its index and its time, and each of its messages has a tag and a length.
    let (empty, head) = (entry.encoded_len() + 16, 6);
    let mut parts = vec![pb::Entry { more: true, ..entry.clone() }];
    let mut bytes = empty;
    let mut part_for = |length: usize| {
        bytes += length + head;
        if bytes > most && bytes > empty + length + head {
            parts.push(pb::Entry { more: true, ..entry.clone() });
            bytes = empty + length + head;
        }
        parts.len() - 1
    };
    let decisions: Vec<_> =
        decisions.into_iter().map(|decision| (part_for(decision.encoded_len()), decision)).collect();
    let seals: Vec<_> = seals.into_iter().map(|seal| (part_for(seal.encoded_len()), seal)).collect();
    decisions.into_iter().for_each(|(part, decision)| parts[part].decisions.push(decision));
    seals.into_iter().for_each(|(part, seal)| parts[part].seals.push(seal));
    if let Some(last) = parts.last_mut() {
        last.more = false;
    }
    parts
}

/// Returns an error if the cluster has not reached an index yet. Never returns if only this node is behind.
async fn in_future(shared: &Shared, from: u64) -> Status {
    while *shared.applied.borrow() + 1 < from {
        // Without a leader, nobody knows the newest index. Each attempt takes seconds then.
        let Ok(newest) = shared.reads.committed().await else { continue };
        if newest + 1 >= from {
            break;
        }
        let text = format!("entry {from} does not exist yet: the newest is {newest}");
        return status::with_metadata(Reason::IndexInFuture, &text, &[("newest", &newest.to_string())]);
    }
    std::future::pending().await
}

type Watcher = mpsc::Sender<Result<pb::WatchResponse, Status>>;

/// Sends every committed entry from `next` on, in order and without gaps.
async fn follow(
    shared: &Shared,
    viewer: &Viewer,
    mut next: u64,
    asked: &pb::WatchRequest,
    part_bytes: usize,
    watcher: &Watcher,
) -> Result<(), Status> {
    let mut applied = shared.applied.clone();
    // Returns false if the client has gone.
    let send = async |kind| watcher.send(Ok(pb::WatchResponse { kind: Some(kind) })).await.is_ok();
    let beat = async |committed, next| send(Kind::Heartbeat(pb::Heartbeat { committed, next })).await;
    // The first message is a heartbeat, so that the client knows at once that the watch works.
    let reached = *applied.borrow();
    if !beat(reached, next).await {
        return Ok(());
    }
    loop {
        let reached = *applied.borrow_and_update();
        while next <= reached {
            let (entries, following) = read_page(shared, viewer, next, asked).await?;
            let empty = entries.is_empty();
            for entry in entries.into_iter().flat_map(|entry| parts(entry, part_bytes)) {
                if !send(Kind::Entry(entry)).await {
                    return Ok(());
                }
            }
            if following <= next {
                break;
            }
            next = following;
            if empty && !beat(reached, next).await {
                return Ok(());
            }
        }
        if !beat(reached, next).await {
            return Ok(());
        }
        let changed = tokio::time::timeout(WATCH_HEARTBEAT, applied.changed()).await;
        if *shared.consensus.removed.borrow() {
            return Err(status::status(Reason::NodeRemoved, ""));
        }
        if matches!(changed, Ok(Err(_))) || *shared.stopping.borrow() {
            return Err(status::status(Reason::NodeStopping, ""));
        }
    }
}

/// Converts a journal record for a watch. Answers that only repeat an earlier decision are left out.
fn entry_to_proto(
    state: &::ledger::State,
    viewer: &Viewer,
    record: &JournalRecord,
    asked: &pb::WatchRequest,
) -> Result<pb::Entry, Status> {
    let damaged =
        |error: ::ledger::codec::DecodeError| Status::data_loss(format!("entry {}: {error}", record.index));
    let (_, SealedTransactions { transactions, seals }) = record.batch.sealed().map_err(damaged)?;
    let time = ::ledger::Stamp(record.stamp);
    let first = transactions.iter().zip(&record.answers).filter(|(_, answer)| !answer.repeated);
    let followed = first.filter(|(transaction, _)| viewer.follows(state, &transaction.caller));
    let decisions = followed.map(|(transaction, answer)| pb::Decision {
        transaction: asked.with_transactions.then(|| wire::transaction_to_proto(transaction)),
        ..wire::decision_to_proto(transaction.caller, transaction.request, answer)
    });
    let shown = seals.iter().filter(|_| asked.with_seals);
    let shown =
        shown.filter_map(|seal| seal_to_proto(seal, transactions, |caller| viewer.follows(state, caller)));
    Ok(pb::Entry {
        index: record.index,
        stamp: Some(wire::stamp_to_proto(time)),
        decisions: decisions.collect(),
        seals: shown.collect(),
        more: false,
    })
}

/// Reads a page of the journal for a watch. Returns its entries, and the first index of the next page. Only
/// one watch reads at a time, so that many that catch up slow down only one another.
async fn read_page(
    shared: &Shared,
    viewer: &Viewer,
    from: u64,
    asked: &pb::WatchRequest,
) -> Result<(Vec<pb::Entry>, u64), Status> {
    let _turn = shared.journal_lock.lock().await;
    let (viewer, asked) = (viewer.clone(), *asked);
    let convert = move |state: &State, page: JournalPage| {
        let reader = state.reader().map_err(fault_status)?;
        let entries = page.entries.iter().map(|record| entry_to_proto(&reader, &viewer, record, &asked));
        let mut entries = entries.collect::<Result<Vec<_>, _>>()?;
        entries.retain(|entry| !entry.decisions.is_empty());
        Ok((entries, page.next))
    };
    shared.read_journal(from, WATCH_PAGE_BYTES, convert).await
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
        let entry = pb::Entry { index: 8, stamp: Some(Default::default()), decisions, seals, more: false };
        assert_eq!(parts(entry.clone(), usize::MAX), std::slice::from_ref(&entry));
        for most in [1, 400, 1_000, 20_000] {
            let parts = parts(entry.clone(), most);
            let (last, others) = parts.split_last().expect("at least one");
            assert!(!last.more && others.iter().all(|part| part.more));
            let is_single = |part: &pb::Entry| part.decisions.len() + part.seals.len() == 1;
            assert!(parts.iter().all(|part| is_single(part) || part.encoded_len() <= most), "{most}");
            let whole = parts.into_iter().reduce(|mut whole, part| {
                whole.decisions.extend(part.decisions);
                whole.seals.extend(part.seals);
                pb::Entry { more: part.more, ..whole }
            });
            assert_eq!(whole.as_ref(), Some(&entry));
        }
    }
}
