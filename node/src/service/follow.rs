//! Follows the journal for a client, in the order of the log and without gaps. Watches and feeds differ only in the
//! messages that they make of it.

use super::fault_status;
use crate::health::fitness::ELECTIONS_MAX;
use crate::listener::Origin;
use crate::offline::backup::Restore;
use crate::shared::Shared;
use futures::StreamExt;
use futures::stream::BoxStream;
use proto::status;
use proto::v1::Reason;
use state::batch::SealedTransactions;
use state::{JournalPage, JournalRecord, State};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// The approximate size of the journal pages, in bytes. A stream whose client does not read keeps one page in memory.
const PAGE_BYTES: usize = 64 << 10;
/// The longest time between two messages.
const HEARTBEAT: Duration = Duration::from_secs(2);

/// The messages that a client gets.
pub(super) trait Telling: Send + Sync + 'static {
    /// A message of the stream.
    type Message: Send + 'static;

    /// True if the messages of a page say how far the stream has come, so that no heartbeat must follow them.
    const TELLS_NEXT: bool;

    /// The message that says that everything before `next` has been sent.
    fn heartbeat(committed: u64, next: u64) -> Self::Message;

    /// The messages for a page of the journal. This may read from the disk.
    fn page(&self, state: &State, page: &JournalPage) -> Result<Vec<Self::Message>, Status>;
}

type Follower<T> = mpsc::Sender<Result<<T as Telling>::Message, Status>>;

/// Opens a stream from an index on, or with the next entry. A node that is cut off refuses it, unless it has entries to send:
/// an export saves what there is.
pub(super) fn open<T: Telling>(
    shared: &Arc<Shared>,
    origin: Origin,
    from: Option<u64>,
    telling: T,
) -> Result<BoxStream<'static, Result<T::Message, Status>>, Status> {
    let applied = *shared.applied.borrow();
    let from = from.unwrap_or(applied + 1);
    if from > applied && shared.is_cut_off() {
        return Err(status::status(Reason::NoLeader, ""));
    }
    check_kept(shared, from)?;
    let share = shared.open_watch(origin)?;
    let (follower, messages) = mpsc::channel(1);
    let shared = shared.clone();
    platform::spawn(async move {
        let _share = share;
        let followed = tokio::select! {
            biased;
            followed = follow(&shared, Arc::new(telling), from, &follower) => followed,
            status = in_future(&shared, from) => Err(status),
        };
        if let Err(status) = followed {
            // The client may have gone.
            follower.send(Err(status)).await.ok();
        }
    });
    Ok(ReceiverStream::new(messages).boxed())
}

/// Refuses a client that has been past entries that a restore has taken back.
fn check_kept(shared: &Shared, from: u64) -> Result<(), Status> {
    let own = Restore::of(&shared.cluster_text());
    let Some(own) = own.filter(|own| from < own.begins) else { return Ok(()) };
    let earlier = match shared.data_dir.lock().as_ref().filter(|_| from <= own.to) {
        Some(data_dir) => Restore::earlier(&data_dir.path).map_err(fault_status)?,
        None => Vec::new(),
    };
    let lost = earlier.into_iter().chain([own]).find(|restore| restore.has_lost(from));
    let Some(Restore { to, begins }) = lost else { return Ok(()) };
    let text = format!(
        "the ledger was restored to index {to}: forget what came after it, and go on from {}",
        to + 1
    );
    let to = to.to_string();
    let begins = begins.to_string();
    let metadata = [("newest", to.as_str()), ("restored", to.as_str()), ("begins", begins.as_str())];
    Err(status::with_metadata(Reason::IndexInFuture, &text, &metadata))
}

/// The transactions of a journal record, with the seals of their senders.
pub(super) fn transactions_of(record: &JournalRecord) -> Result<&SealedTransactions, Status> {
    let decoded = record.batch.sealed().map(|(_, sealed)| sealed);
    decoded.map_err(|error| Status::data_loss(format!("entry {}: {error}", record.index)))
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

/// Returns an error once this node has been cut off for long. Its silence would pass for that of the ledger.
async fn cut_off(shared: &Shared) -> Status {
    let mut applied = shared.applied.clone();
    let election = shared.consensus.election();
    let mut confirmed = Instant::now();
    while !shared.is_cut_off() {
        // A node remembers a leader that it has lost, so only new entries and the leader's answer count.
        let has_news = matches!(timeout(election, applied.changed()).await, Ok(Ok(())));
        if has_news || shared.reads.committed().await.is_ok() {
            confirmed = Instant::now();
        } else if confirmed.elapsed() >= election * ELECTIONS_MAX {
            break;
        }
    }
    status::status(Reason::NoLeader, "")
}

/// Sends every committed entry from `next` on.
async fn follow<T: Telling>(
    shared: &Shared,
    telling: Arc<T>,
    mut next: u64,
    follower: &Follower<T>,
) -> Result<(), Status> {
    let mut applied = shared.applied.clone();
    let mut cut_off = pin!(cut_off(shared));
    // The first message is a heartbeat, so that the client knows at once that the stream works.
    let reached = *applied.borrow();
    send(follower, T::heartbeat(reached, next)).await?;
    loop {
        let reached = *applied.borrow_and_update();
        let is_told = T::TELLS_NEXT && next <= reached;
        while next <= reached {
            let (messages, following) = read_page(shared, telling.clone(), next).await?;
            let empty = messages.is_empty();
            for message in messages {
                send(follower, message).await?;
            }
            if following <= next {
                break;
            }
            next = following;
            if empty {
                send(follower, T::heartbeat(reached, next)).await?;
            }
        }
        if !is_told {
            send(follower, T::heartbeat(reached, next)).await?;
        }
        // A node that is cut off still sends all that it has.
        let changed = tokio::select! {
            biased;
            changed = timeout(HEARTBEAT, applied.changed()) => changed,
            status = &mut cut_off => return Err(status),
        };
        if *shared.consensus.removed.borrow() {
            return Err(status::status(Reason::NodeRemoved, ""));
        }
        if matches!(changed, Ok(Err(_))) || *shared.stopping.borrow() {
            return Err(status::status(Reason::NodeStopping, ""));
        }
    }
}

async fn send<M>(follower: &mpsc::Sender<Result<M, Status>>, message: M) -> Result<(), Status> {
    follower.send(Ok(message)).await.map_err(|_| Status::cancelled("the client has gone"))
}

/// Reads a page of the journal. Returns its messages, and the first index of the next page. Only one stream reads at
/// a time, so that many that catch up slow down only one another.
async fn read_page<T: Telling>(
    shared: &Shared,
    telling: Arc<T>,
    from: u64,
) -> Result<(Vec<T::Message>, u64), Status> {
    let _turn = shared.journal_lock.lock().await;
    let convert = move |state: &State, page: JournalPage| Ok((telling.page(state, &page)?, page.next));
    shared.read_journal(from, PAGE_BYTES, convert).await
}
