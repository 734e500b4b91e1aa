//! Streams the journal to a subscriber, in the order of the log and without gaps.
//!
//! Watches and feeds are both subscriptions, and differ only in their [`StreamEncoder`]. A slow client gets
//! backpressure, and pins only one page in memory.

use super::fault_status;
use super::long_answer::{self, Kind, ResponseSender};
use crate::health::fitness::CUT_OFF_ELECTION_TIMEOUTS;
use crate::listener::Origin;
use crate::offline::backup::Restore;
use crate::service::shared::NodeContext;
use ::ledger::query::feed::Provinces;
use futures::stream::BoxStream;
use proto::status;
use proto::text;
use proto::v1::Reason;
use state::batch::SignedTransactions;
use state::{JournalPage, JournalRecord, State};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, timeout};
use tonic::Status;

/// The approximate size of the journal pages that are read at a time.
const PAGE_BYTES: usize = 64 << 10;
/// The interval of heartbeats while no entries are applied.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);

/// Converts pages of the journal to the messages of a stream.
pub(super) trait StreamEncoder: Send + Sync + 'static {
    /// A message of the stream.
    type Message: prost::Message + 'static;

    /// True if the messages of a page carry the next index, so that no heartbeat must follow them.
    const PAGES_REPORT_PROGRESS: bool;

    /// The provinces outside which no decision concerns the subscriber. None if any may.
    fn provinces(&self) -> Option<Provinces>;

    /// Returns a heartbeat, which says that everything before `next` has been sent.
    fn heartbeat(committed: u64, next: u64) -> Self::Message;

    /// Returns the messages for a page of the journal. This may read from the disk.
    fn encode_page(&self, state: &State, page: &JournalPage) -> Result<Vec<Self::Message>, Status>;
}

/// A client that reads the journal. The metrics count it until it is dropped.
pub(super) struct JournalReader {
    pub(super) shared: Arc<NodeContext>,
    origin: Origin,
}

impl JournalReader {
    pub(super) fn new(shared: &Arc<NodeContext>, origin: Origin) -> JournalReader {
        shared.counters.journal_readers.fetch_add(1, Ordering::Relaxed);
        JournalReader { shared: shared.clone(), origin }
    }

    /// Reads and converts a page of the journal. Only one stream of each group reads at a time, so that
    /// subscribers that catch up compete with one another, and not with payments or with other groups.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        from: u64,
        max_bytes: usize,
        convert: impl FnOnce(&State, JournalPage) -> Result<T, Status> + Send + 'static,
    ) -> Result<T, Status> {
        let _turn = self.shared.limits.journal_reads.turn(self.origin).await;
        self.shared.read_journal(from, max_bytes, None, convert).await
    }

    /// Checks that the last entry that the reader has seen (`mark`) matches this log's entry at that index.
    /// Waits until this node has applied that index.
    pub(super) async fn check_last_entry(&self, mark: String, from: u64) -> Result<(), Status> {
        if mark.is_empty() {
            return Ok(());
        }
        let index = mark.split_once('-').and_then(|(index, _)| index.parse::<u64>().ok());
        // The wait below has no timeout. The caller bounds it only for entries before `from`.
        let index = index.filter(|index| *index < from || *index <= *self.shared.applied.borrow());
        let index =
            index.ok_or_else(|| status::bad_field("last_entry", "must be a value that a node has sent"))?;
        let mut applied = self.shared.applied.clone();
        let has_applied = applied.wait_for(|applied| *applied >= index).await.is_ok();
        if !has_applied {
            return Err(status::status(Reason::NodeStopping, ""));
        }
        let is_kept = self.read(index, 0, move |_, page| {
            Ok(page.next <= index
                || page.entries.first().is_some_and(|entry| entry.batch.mark(entry.index) == mark))
        });
        match is_kept.await {
            Ok(false) => {
                let message = text!("entry {index} is another one than this reader has seen", index);
                Err(status::status(Reason::IndexInFuture, message))
            }
            // A node that no longer has the entry cannot compare it.
            Err(error) if status::reason_of(&error) != Some(Reason::IndexCompacted) => Err(error),
            _ => Ok(()),
        }
    }
}

impl Drop for JournalReader {
    fn drop(&mut self) {
        self.shared.counters.journal_readers.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Opens a stream from an index on, or from the next entry. A partitioned node refuses it unless it has
/// entries to send, so that an export can still save what the node has.
pub(super) fn open<T: StreamEncoder>(
    shared: &Arc<NodeContext>,
    origin: Origin,
    from: Option<u64>,
    last_entry: String,
    encoder: T,
) -> Result<BoxStream<'static, Result<T::Message, Status>>, Status> {
    let applied = *shared.applied.borrow();
    let from = from.unwrap_or(applied + 1);
    if from > applied && shared.tasks.health.is_cut_off() {
        return Err(status::status(Reason::NoLeader, ""));
    }
    check_not_rolled_back(shared, from)?;
    let reader = JournalReader::new(shared, origin);
    long_answer::open(&shared.limits.answers, origin, Kind::Subscription, async move |subscriber| {
        let stream = async {
            reader.check_last_entry(last_entry, from).await?;
            stream_entries(&reader, Arc::new(encoder), from, subscriber).await
        };
        tokio::select! {
            biased;
            result = stream => result,
            status = fail_if_in_future(&reader.shared, from) => Err(status),
        }
    })
}

/// Refuses a client that has already seen entries which a restore has rolled back.
fn check_not_rolled_back(shared: &NodeContext, from: u64) -> Result<(), Status> {
    let Some(latest) = Restore::of(&shared.cluster_id_text()) else { return Ok(()) };
    if from >= latest.begins {
        return Ok(());
    }
    let earlier = shared.data_dir.with(|data_dir| {
        if from <= latest.to { Restore::read_earlier_restores(&data_dir.path) } else { Ok(Vec::new()) }
    });
    let earlier = earlier.transpose().map_err(fault_status)?.unwrap_or_default();
    let rollback = earlier.into_iter().chain([latest]).find(|restore| restore.has_rolled_back(from));
    let Some(Restore { to, begins }) = rollback else { return Ok(()) };

    let message = text!(
        "the ledger was restored to index {to}: forget what came after it, and go on from {}",
        to,
        to + 1
    );
    let to = to.to_string();
    let begins = begins.to_string();
    let metadata = [("newest", to.as_str()), ("restored", to.as_str()), ("begins", begins.as_str())];
    Err(status::with_metadata(Reason::IndexInFuture, message, &metadata))
}

/// The transactions of a journal record, with their sender signatures.
pub(super) fn transactions_of(record: &JournalRecord) -> Result<&SignedTransactions, Status> {
    let decoded = record.batch.signed().map(|(_, signed)| signed);
    decoded.map_err(|error| Status::data_loss(format!("entry {}: {error}", record.index)))
}

/// Returns an error if the cluster has not reached an index yet. Never returns if this node merely lags.
async fn fail_if_in_future(shared: &NodeContext, from: u64) -> Status {
    while *shared.applied.borrow() + 1 < from {
        // Without a leader, nobody knows the newest index. Each attempt takes seconds then.
        let Ok(newest) = shared.reads.read_index().await else { continue };
        if newest + 1 >= from {
            break;
        }
        let message = text!("entry {from} does not exist yet: the newest is {newest}", from, newest);
        return status::with_metadata(Reason::IndexInFuture, message, &[("newest", &newest.to_string())]);
    }
    std::future::pending().await
}

/// Returns an error once this node has been partitioned from the leader for several election timeouts.
/// Otherwise, the client would mistake the silence for an idle ledger.
async fn fail_when_partitioned(shared: &NodeContext) -> Status {
    let mut applied = shared.applied.clone();
    let election_timeout = shared.consensus.election_timeout();
    let mut last_contact = Instant::now();
    while !shared.tasks.health.is_cut_off() {
        // A node remembers a leader that it has lost, so only new entries and a read index prove contact.
        let has_applied = matches!(timeout(election_timeout, applied.changed()).await, Ok(Ok(())));
        if has_applied || shared.reads.read_index().await.is_ok() {
            last_contact = Instant::now();
        } else if last_contact.elapsed() >= election_timeout * CUT_OFF_ELECTION_TIMEOUTS {
            break;
        }
    }
    status::status(Reason::NoLeader, "")
}

/// Sends every committed entry from `next` on.
async fn stream_entries<T: StreamEncoder>(
    reader: &JournalReader,
    encoder: Arc<T>,
    mut next: u64,
    mut subscriber: ResponseSender<T::Message>,
) -> Result<(), Status> {
    let shared = &reader.shared;
    let mut applied = shared.applied.clone();
    let mut partitioned = pin!(fail_when_partitioned(shared));
    // The first message is a heartbeat, so that the client knows at once that the stream works.
    let applied_index = *applied.borrow();
    subscriber.send(T::heartbeat(applied_index, next)).await?;
    loop {
        let applied_index = *applied.borrow_and_update();
        let has_reported_progress = T::PAGES_REPORT_PROGRESS && next <= applied_index;
        while next <= applied_index {
            let (messages, next_page) = read_page(reader, encoder.clone(), next).await?;
            let is_empty = messages.is_empty();
            subscriber.send_page(messages).await?;
            if next_page <= next {
                break;
            }
            next = next_page;
            if is_empty {
                subscriber.send(T::heartbeat(applied_index, next)).await?;
            }
        }
        if !has_reported_progress {
            subscriber.send(T::heartbeat(applied_index, next)).await?;
        }
        // A partition is checked only here, so a partitioned node first sends all that it has.
        let changed = tokio::select! {
            biased;
            changed = timeout(HEARTBEAT_INTERVAL, applied.changed()) => changed,
            status = &mut partitioned => return Err(status),
        };
        if *shared.consensus.removed.borrow() {
            return Err(status::status(Reason::NodeRemoved, ""));
        }
        if matches!(changed, Ok(Err(_))) || *shared.stopping.borrow() {
            return Err(status::status(Reason::NodeStopping, ""));
        }
    }
}

/// Reads a page of the journal. Returns its messages, and the first index of the next page.
async fn read_page<T: StreamEncoder>(
    reader: &JournalReader,
    encoder: Arc<T>,
    from: u64,
) -> Result<(Vec<T::Message>, u64), Status> {
    let provinces = encoder.provinces();
    let convert = move |state: &State, page: JournalPage| Ok((encoder.encode_page(state, &page)?, page.next));
    let _turn = reader.shared.limits.journal_reads.turn(reader.origin).await;
    reader.shared.read_journal(from, PAGE_BYTES, provinces, convert).await
}
