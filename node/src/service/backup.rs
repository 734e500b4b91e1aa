//! Sends backups to operators: the ledger as a file, and the log entries after it.

use super::{check_free_space, fault_status, task_status};
use crate::listener::{Budget, Origin, Permit};
use crate::shared::Shared;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt};
use parking_lot::Mutex;
use platform::clock;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::State;
use state::backup::BackupStream;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tonic::Status;

/// The interval of empty keep-alive messages while the snapshot is still being written.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(1);
/// A response takes no further log entry once it has this size.
const PAGE_BYTES: usize = 1 << 20;
/// The maximum number of concurrent backups: one per connection, and two per address. Each one keeps a
/// file on disk until it has been sent.
pub(super) const MAX_CONCURRENT_BACKUPS: usize = 4;

/// A backup that is being sent. The next chunk is read when the client has taken the last one.
enum BackupProgress {
    Opening(BoxFuture<'static, Result<(Box<BackupStream>, Permit), Status>>),
    Open(Box<BackupStream>, Permit),
}

/// Sends the state as a backup file, or its changes since a log index.
pub(super) fn stream_backup(
    shared: &Arc<Shared>,
    backups: &Budget,
    since: Option<u64>,
    origin: Origin,
) -> Result<BoxStream<'static, Result<pb::BackupResponse, Status>>, Status> {
    let cluster = require_cluster(shared)?;
    let permit = backups.try_acquire(origin, 1);
    let permit = permit.ok_or_else(|| status::status(Reason::Overloaded, "other backups are being taken"))?;
    let state = shared.state.clone();
    let node = shared.pool.node();
    // The work continues even if its client has gone, so it holds the permit.
    let open = move || write_backup(&state, since, cluster, node).map(|backup| (Box::new(backup), permit));
    let progress =
        BackupProgress::Opening(async { platform::blocking(open).await.map_err(task_status)? }.boxed());
    let shared = shared.clone();
    let chunks = stream::try_unfold(progress, move |progress| {
        let shared = shared.clone();
        async move {
            let next = next_chunk(progress).await?;
            if next.is_none() {
                shared.last_backup.learn(shared.consensus.time());
            }
            Ok(next)
        }
    });
    Ok(chunks.boxed())
}

/// Writes the file of a backup. Refuses one that could fill the disk, because then the node would stop.
fn write_backup(
    state: &State,
    since: Option<u64>,
    cluster: String,
    node: u64,
) -> Result<BackupStream, Status> {
    // Each backup has a file of its own, so it must see the space that the others have left.
    static WRITE_LOCK: Mutex<()> = Mutex::new(());
    let _guard = WRITE_LOCK.lock();
    let snapshot = state.build_snapshot().map_err(fault_status)?;
    let needed_bytes = state
        .suspect_on_corruption(BackupStream::disk_bytes_needed(&snapshot, since))
        .map_err(fault_status)?;
    check_free_space(&snapshot.path, needed_bytes, 0)?;
    state
        .suspect_on_corruption(BackupStream::open(&snapshot, since, cluster, node, clock::now()))
        .map_err(fault_status)
}

async fn next_chunk(
    progress: BackupProgress,
) -> Result<Option<(pb::BackupResponse, BackupProgress)>, Status> {
    let (mut backup, permit) = match progress {
        BackupProgress::Open(backup, permit) => (backup, permit),
        BackupProgress::Opening(mut opening) => match timeout(KEEP_ALIVE_INTERVAL, &mut opening).await {
            Ok(opened) => opened?,
            Err(_) => return Ok(Some((pb::BackupResponse::default(), BackupProgress::Opening(opening)))),
        },
    };
    let total_bytes = backup.bytes();
    let read = platform::blocking(move || backup.next_chunk().map(|chunk| (backup, chunk)));
    let (backup, chunk) = read.await.map_err(task_status)?.map_err(fault_status)?;
    let response = |chunk: Vec<u8>| pb::BackupResponse { piece: chunk.into(), total_bytes };
    Ok(chunk.map(|chunk| (response(chunk), BackupProgress::Open(backup, permit))))
}

/// Sends the log entries from an index on, up to the last one that is applied now.
pub(super) fn read_log(
    shared: &Arc<Shared>,
    from: u64,
    origin: Origin,
) -> Result<BoxStream<'static, Result<pb::ReadLogResponse, Status>>, Status> {
    let cluster = require_cluster(shared)?;
    let initial = (shared.clone(), from.max(1), shared.admit_subscription(origin)?);
    let applied = shared.state.applied();
    let until = applied.index();
    let digest = hex::encode(applied.digest);
    let first = pb::ReadLogResponse { until, digest, cluster, entries: Vec::new() };
    let entries = stream::try_unfold(initial, move |(shared, from, permit)| async move {
        if from > until {
            return Ok(None);
        }
        // This has a task of its own, so that a client that stops reading cannot keep the journal's lock.
        let (response, next) =
            platform::spawn(read_log_page(shared.clone(), from, until)).await.map_err(task_status)??;
        Ok(Some((response, (shared, next, permit))))
    });
    Ok(stream::iter([Ok(first)]).chain(entries).boxed())
}

/// Returns log entries from an index on, and the next index.
async fn read_log_page(
    shared: Arc<Shared>,
    from: u64,
    until: u64,
) -> Result<(pb::ReadLogResponse, u64), Status> {
    let _guard = shared.journal_lock.lock().await;
    let page = shared.read_journal(from, PAGE_BYTES, |_, page| Ok(page)).await?;
    let entries = page.entries.into_iter().filter(|entry| entry.index <= until);
    let entries =
        entries.map(|entry| pb::LogEntry { index: entry.index, bytes: entry.batch.bytes().clone() });
    let response = pb::ReadLogResponse { entries: entries.collect(), ..Default::default() };
    Ok((response, page.next.max(from + 1)))
}

/// Returns the cluster's id, or an error if no cluster was formed yet.
fn require_cluster(shared: &Shared) -> Result<String, Status> {
    let cluster = shared.cluster_text();
    if cluster.is_empty() {
        return Err(status::status(Reason::NotFormed, ""));
    }
    Ok(cluster)
}
