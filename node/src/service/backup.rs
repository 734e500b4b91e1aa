//! Sends backups to operators: the ledger as a file, and the log entries after it.

use super::long_answer::{self, Kind, ResponseSender};
use super::subscription::JournalReader;
use super::{check_free_space, fault_status, task_status};
use crate::health::last_backup::PersistedTime;
use crate::listener::{Budget, Origin, Permit};
use crate::service::shared::NodeContext;
use futures::stream::BoxStream;
use host::clock::Clock;
use parking_lot::Mutex;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::State;
use state::backup::BackupStream;
use std::pin::pin;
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

/// Sends the state as a backup file, or its changes since a log index.
pub(super) fn stream_backup(
    shared: &Arc<NodeContext>,
    backups: &Budget,
    since: Option<u64>,
    origin: Origin,
) -> Result<BoxStream<'static, Result<pb::BackupResponse, Status>>, Status> {
    let cluster = require_cluster(shared)?;
    let permit = backups.try_acquire(origin.without_group(), 1);
    let permit = permit.ok_or_else(|| status::status(Reason::Overloaded, "other backups are being taken"))?;
    let owned = shared.clone();
    long_answer::open(&shared.limits.answers, origin, Kind::Backup, async move |sender| {
        owned.tasks.restrictions.record_changes().await;
        send_backup(&owned, since, cluster, permit, &sender).await
    })
}

/// Writes a backup, and sends it. The next chunk is read when the client has taken the last one.
async fn send_backup(
    shared: &NodeContext,
    since: Option<u64>,
    cluster: String,
    permit: Permit,
    sender: &ResponseSender<pb::BackupResponse>,
) -> Result<(), Status> {
    let state = shared.state.clone();
    let node = shared.pool.node();
    let clock = shared.clock.clone();
    // The work continues even if its client has gone, so it holds the permit.
    let open =
        move || write_backup(&state, since, cluster, node, &clock).map(|backup| (Box::new(backup), permit));
    let mut opening = pin!(host::blocking(open));
    let (mut backup, _permit) = loop {
        match timeout(KEEP_ALIVE_INTERVAL, &mut opening).await {
            Ok(opened) => break opened.map_err(task_status)??,
            Err(_) => sender.send(pb::BackupResponse::default()).await?,
        }
    };
    let total_bytes = backup.bytes();
    loop {
        let read = host::blocking(move || backup.next_chunk().map(|chunk| (backup, chunk)));
        let chunk;
        (backup, chunk) = read.await.map_err(task_status)?.map_err(fault_status)?;
        let Some(chunk) = chunk else { break };
        sender.send(pb::BackupResponse { piece: chunk.into(), total_bytes }).await?;
    }
    Ok(())
}

/// Records the time of a backup or an archive that its client has verified.
pub(super) fn confirm(shared: &NodeContext, cluster: &str, last: &PersistedTime) -> Result<(), Status> {
    if cluster != require_cluster(shared)? {
        return Err(status::bad_field("cluster", "is another cluster"));
    }
    let now = shared.consensus.time();
    last.advance_to(now, now);
    Ok(())
}

/// Writes the file of a backup. Refuses one that could fill the disk, because then the node would stop.
fn write_backup(
    state: &State,
    since: Option<u64>,
    cluster: String,
    node: u64,
    clock: &Clock,
) -> Result<BackupStream, Status> {
    // Backups are written one at a time, so that each check of the free space includes the files of the
    // others.
    static WRITE_LOCK: Mutex<()> = Mutex::new(());
    let _guard = WRITE_LOCK.lock();
    let snapshot = state.build_snapshot().map_err(fault_status)?;
    let needed_bytes =
        state.scrub_on_corruption(BackupStream::disk_bytes_needed(&snapshot, since)).map_err(fault_status)?;
    check_free_space(&snapshot.path, needed_bytes, 0)?;
    let panicked = crate::raft::types::panicked_version(&snapshot.applied.membership);
    state
        .scrub_on_corruption(BackupStream::open(&snapshot, since, cluster, node, clock.now(), panicked))
        .map_err(fault_status)
}

/// Sends the log entries from an index on, up to the last one that is applied now.
pub(super) fn read_log(
    shared: &Arc<NodeContext>,
    pb::ReadLogRequest { from, last_entry }: pb::ReadLogRequest,
    origin: Origin,
) -> Result<BoxStream<'static, Result<pb::ReadLogResponse, Status>>, Status> {
    let cluster = require_cluster(shared)?;
    let applied = shared.state.applied();
    let until = applied.index();
    let digest = hex::encode(applied.digest);
    let first = pb::ReadLogResponse { until, digest, cluster, entries: Vec::new() };
    let reader = JournalReader::new(shared, origin);
    long_answer::open(&shared.limits.answers, origin, Kind::Backup, async move |sender| {
        // The caller learns from `until` that this node has not got that far.
        if from <= until + 1 {
            reader.check_last_entry(last_entry, from).await?;
        }
        sender.send(first).await?;
        let mut next = from.max(1);
        while next <= until {
            let response;
            (response, next) = read_log_page(&reader, next, until).await?;
            sender.send(response).await?;
        }
        Ok(())
    })
}

/// Returns log entries from an index on, and the next index.
async fn read_log_page(
    reader: &JournalReader,
    from: u64,
    until: u64,
) -> Result<(pb::ReadLogResponse, u64), Status> {
    let page = reader.read(from, PAGE_BYTES, |_, page| Ok(page)).await?;
    let entries = page.entries.into_iter().filter(|entry| entry.index <= until);
    let entries =
        entries.map(|entry| pb::LogEntry { index: entry.index, bytes: entry.batch.bytes().clone() });
    let response = pb::ReadLogResponse { entries: entries.collect(), ..Default::default() };
    Ok((response, page.next.max(from + 1)))
}

fn require_cluster(shared: &NodeContext) -> Result<String, Status> {
    let cluster = shared.cluster_id_text();
    if cluster.is_empty() {
        return Err(status::status(Reason::NotFormed, ""));
    }
    Ok(cluster)
}
