//! Sends backups to operators: the ledger as a file, and the log entries behind it.

use super::{check_room, fault_status, task_status};
use crate::listener::{Budget, Origin, Share};
use crate::shared::Shared;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt};
use parking_lot::Mutex;
use platform::clock;
use platform::fault::hex;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::State;
use state::backup::Outgoing;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tonic::Status;

/// The interval of messages while the snapshot is still being written.
const BEAT: Duration = Duration::from_secs(1);
/// The most bytes of log entries in one response, except for the last entry.
const PAGE_BYTES: usize = 1 << 20;
/// The most backups at the same time: one per connection, and two per address. Each one keeps a
/// file on disk until it has been sent.
pub(super) const BACKUPS_MAX: usize = 4;

/// A backup that is being sent. The next piece is read when the client has taken the last one.
enum Sending {
    Opening(BoxFuture<'static, Result<(Box<Outgoing>, Share), Status>>),
    Open(Box<Outgoing>, Share),
}

/// Sends the state as a backup file, or its changes since a log index.
pub(super) fn send(
    shared: &Arc<Shared>,
    backups: &Budget,
    since: Option<u64>,
    origin: Origin,
) -> Result<BoxStream<'static, Result<pb::BackupResponse, Status>>, Status> {
    let cluster = formed(shared)?;
    let share = backups.take(origin, 1);
    let share = share.ok_or_else(|| status::status(Reason::Overloaded, "other backups are being taken"))?;
    let state = shared.state.clone();
    let node = shared.pool.node();
    // The work continues even if its client has gone, so it keeps the share of the budget.
    let open = move || write(&state, since, cluster, node).map(|backup| (Box::new(backup), share));
    let sending = Sending::Opening(async { platform::blocking(open).await.map_err(task_status)? }.boxed());
    let shared = shared.clone();
    let pieces = stream::try_unfold(sending, move |sending| {
        let shared = shared.clone();
        async move {
            let next = next_piece(sending).await?;
            if next.is_none() {
                shared.last_backup.learn(shared.consensus.time());
            }
            Ok(next)
        }
    });
    Ok(pieces.boxed())
}

/// Writes the file of a backup. Refuses one that could fill the disk, because then the node would stop.
fn write(state: &State, since: Option<u64>, cluster: String, node: u64) -> Result<Outgoing, Status> {
    // Each backup has a file of its own, so it must see the space that the others have left.
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    let _one = ONE_AT_A_TIME.lock();
    let snapshot = state.build_snapshot().map_err(fault_status)?;
    check_room(
        &snapshot.path,
        state.doubting(Outgoing::room_needed(&snapshot, since)).map_err(fault_status)?,
        0,
    )?;
    state.doubting(Outgoing::open(&snapshot, since, cluster, node, clock::now())).map_err(fault_status)
}

async fn next_piece(sending: Sending) -> Result<Option<(pb::BackupResponse, Sending)>, Status> {
    let (mut backup, share) = match sending {
        Sending::Open(backup, share) => (backup, share),
        Sending::Opening(mut opening) => match timeout(BEAT, &mut opening).await {
            Ok(opened) => opened?,
            Err(_) => return Ok(Some((pb::BackupResponse::default(), Sending::Opening(opening)))),
        },
    };
    let total_bytes = backup.bytes();
    let read = platform::blocking(move || backup.piece().map(|piece| (backup, piece)));
    let (backup, piece) = read.await.map_err(task_status)?.map_err(fault_status)?;
    let answer = |piece: Vec<u8>| pb::BackupResponse { piece: piece.into(), total_bytes };
    Ok(piece.map(|piece| (answer(piece), Sending::Open(backup, share))))
}

/// Sends the log entries from an index on, up to the last one that is applied now.
pub(super) fn read_log(
    shared: &Arc<Shared>,
    from: u64,
    origin: Origin,
) -> Result<BoxStream<'static, Result<pb::ReadLogResponse, Status>>, Status> {
    let cluster = formed(shared)?;
    let begin = (shared.clone(), from.max(1), shared.open_watch(origin)?);
    let applied = shared.state.applied();
    let until = applied.index();
    let digest = hex(&applied.digest);
    let first = pb::ReadLogResponse { until, digest, cluster, entries: Vec::new() };
    let entries = stream::try_unfold(begin, move |(shared, from, share)| async move {
        if from > until {
            return Ok(None);
        }
        // This has a task of its own, so that a client that stops reading cannot keep the journal's lock.
        let (answer, next) =
            platform::spawn(page(shared.clone(), from, until)).await.map_err(task_status)??;
        Ok(Some((answer, (shared, next, share))))
    });
    Ok(stream::iter([Ok(first)]).chain(entries).boxed())
}

/// Returns log entries from an index on, and the next index.
async fn page(shared: Arc<Shared>, from: u64, until: u64) -> Result<(pb::ReadLogResponse, u64), Status> {
    let _turn = shared.journal_lock.lock().await;
    let page = shared.read_journal(from, PAGE_BYTES, |_, page| Ok(page)).await?;
    let entries = page.entries.into_iter().filter(|entry| entry.index <= until);
    let entries =
        entries.map(|entry| pb::LogEntry { index: entry.index, bytes: entry.batch.bytes().clone() });
    let answer = pb::ReadLogResponse { entries: entries.collect(), ..Default::default() };
    Ok((answer, page.next.max(from + 1)))
}

fn formed(shared: &Shared) -> Result<String, Status> {
    match shared.cluster_text() {
        cluster if cluster.is_empty() => Err(status::status(Reason::NotFormed, "")),
        cluster => Ok(cluster),
    }
}
