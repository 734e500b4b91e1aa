//! Receives a snapshot from the leader, and installs it.
//!
//! The leader sends either the whole state in one file, or only the list of the snapshot's pages. In the
//! second case, `fetch_parts` fetches the parts that this node lacks.

use super::PeerService;
use super::fetch_parts::fetch_from_leader;
use crate::raft::SnapshotProgress;
use crate::raft::network::SNAPSHOT_TIMEOUT;
use crate::service::shared::NodeContext;
use crate::service::{check_free_space, task_status};
use proto::status;
use proto::v1::{self as pb, Reason};
use state::Snapshot;
use std::collections::HashSet;
use std::io::{Seek, SeekFrom, Write};
use std::path::PathBuf;
use std::sync::Arc;
use tonic::{Status, Streaming};

/// The maximum number of snapshots that are received at the same time: one from the leader, and one from the
/// previous leader.
const MAX_INCOMING_SNAPSHOTS: usize = 2;
const MAX_NAME_BYTES: usize = 128;

/// The exclusive right of one stream to write a snapshot's file.
struct SnapshotGuard {
    receiving: Arc<parking_lot::Mutex<HashSet<String>>>,
    snapshot: String,
}

impl SnapshotGuard {
    /// Reserves a snapshot for this stream, and deletes unfinished snapshots that nobody sends any more.
    fn acquire(service: &PeerService, snapshot: &str) -> Result<SnapshotGuard, Status> {
        let mut receiving = service.receiving.lock();
        if receiving.contains(snapshot) {
            return Err(Status::already_exists("this snapshot is being received already"));
        }
        if receiving.len() >= MAX_INCOMING_SNAPSHOTS {
            return Err(status::status(Reason::Overloaded, "other snapshots are being received"));
        }
        receiving.insert(snapshot.to_string());
        let state = &service.shared.state;
        let active: Vec<_> = receiving.iter().map(|name| state.receive_path(name)).collect();
        state.discard_received_except(&active);
        Ok(SnapshotGuard { receiving: service.receiving.clone(), snapshot: snapshot.to_string() })
    }
}

impl Drop for SnapshotGuard {
    fn drop(&mut self) {
        self.receiving.lock().remove(&self.snapshot);
    }
}

impl PeerService {
    /// Receives a snapshot and installs it. Returns the encoded Raft response for the leader.
    pub(super) async fn receive_snapshot(
        &self,
        first: pb::InstallSnapshotRequest,
        chunks: &mut Streaming<pb::InstallSnapshotRequest>,
    ) -> Result<Vec<u8>, Status> {
        let path = receive_path(&self.shared, &first.snapshot)?;
        let guard = SnapshotGuard::acquire(self, &first.snapshot)?;
        let vote = first.body.clone();
        let members = first.members.clone();
        let leader = first.header.as_ref().map_or(0, |header| header.from);

        let path = write_chunks(first, chunks, path, &self.shared.tasks.health.snapshot_progress).await?;
        let fetched = if Snapshot::is_list(&path) {
            Some(fetch_from_leader(&self.shared, path.clone(), leader, &members).await?)
        } else {
            None
        };

        // The leader may time out, which cancels this call. The installation has a task of its own, because
        // nobody else may write or delete the files before it has finished.
        let shared = self.shared.clone();
        let installed = host::spawn(async move {
            let (incoming, snapshot) = fetched.unzip();
            let _guards = (guard, incoming, shared.tasks.health.snapshot_progress.begin_install());
            let state = shared.state.clone();
            // A damaged file is deleted, so that the next transfer starts from the beginning.
            let verify = move || state.verify_received(&path).inspect_err(|_| state.discard_received(&path));
            let verified =
                host::blocking(move || snapshot.map_or_else(verify, Ok)).await.map_err(task_status)?;
            let snapshot = verified.map_err(|fault| Status::data_loss(fault.to_string()))?;
            let installed = shared.consensus.on_snapshot(&vote, snapshot).await;
            shared.tasks.health.snapshot_progress.clear();
            installed
        });
        installed.await.map_err(task_status)?
    }
}

/// Returns the file for a snapshot that is being received. Checks the name, because it comes from
/// another node.
pub(super) fn receive_path(shared: &NodeContext, name: &str) -> Result<PathBuf, Status> {
    let is_valid = !name.is_empty()
        && name.len() <= MAX_NAME_BYTES
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_');
    if !is_valid {
        return Err(status::bad_field("snapshot", "is not the name of a snapshot"));
    }
    Ok(shared.state.receive_path(name))
}

/// Checks that a chunk continues the file without a gap, and does not exceed the total size.
fn check_chunk(request: &pb::InstallSnapshotRequest, total: u64, received: u64) -> Result<(), Status> {
    if crc32fast::hash(&request.chunk) != request.crc32 {
        return Err(Status::data_loss("a piece of the snapshot does not match its checksum"));
    }
    let is_contiguous = request.total_bytes == total && request.offset <= received;
    let end = match request.offset.checked_add(request.chunk.len() as u64) {
        Some(end) if is_contiguous && end <= total => end,
        _ => return Err(status::bad_field("offset", "leaves a gap in the snapshot")),
    };
    if request.last && end != total {
        return Err(status::bad_field("last", "the snapshot is incomplete"));
    }
    Ok(())
}

/// Writes the chunks to a file, which may hold the beginning of an interrupted transfer. Returns the
/// complete, synced file.
async fn write_chunks(
    first: pb::InstallSnapshotRequest,
    chunks: &mut Streaming<pb::InstallSnapshotRequest>,
    path: PathBuf,
    progress: &SnapshotProgress,
) -> Result<PathBuf, Status> {
    let io_status = |error: std::io::Error| Status::internal(format!("write a received snapshot: {error}"));
    let mut file = std::fs::OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&path)
        .map_err(io_status)?;
    let total = first.total_bytes;
    let mut request = first;
    let mut received = file.metadata().map_err(io_status)?.len();
    check_free_space(&path, total, received)?;

    loop {
        check_chunk(&request, total, received)?;
        let offset = request.offset;
        let last = request.last;
        received = received.max(offset + request.chunk.len() as u64);
        progress.record_received(received, total);

        let chunk = request.chunk;
        let sync_path = path.clone();
        let written = host::blocking(move || {
            file.seek(SeekFrom::Start(offset))?;
            file.write_all(&chunk)?;
            if last {
                file.set_len(total)?;
                host::sync_all(&file, &sync_path)?;
            }
            Ok::<_, std::io::Error>(file)
        });
        file = written.await.map_err(task_status)?.map_err(io_status)?;
        if last {
            return Ok(path);
        }

        let next = tokio::time::timeout(SNAPSHOT_TIMEOUT, chunks.message()).await;
        let next = next.map_err(|_| Status::aborted("the next piece of the snapshot did not arrive"))??;
        request = next.ok_or_else(|| Status::aborted("the snapshot ended early"))?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;

    #[test]
    fn chunks_leave_no_gap_and_stay_within_the_file() {
        let request = |offset: u64, length: usize, last: bool| {
            let chunk = Bytes::from(vec![7; length]);
            let crc32 = crc32fast::hash(&chunk);
            pb::InstallSnapshotRequest { offset, chunk, crc32, last, total_bytes: 100, ..Default::default() }
        };
        for (offset, length, last, is_valid) in [
            (0, 50, false, true),
            (50, 50, true, true),
            (100, 0, true, true),
            (51, 10, false, false),
            (500 << 30, 10, false, false),
            (u64::MAX, 10, false, false),
            (50, 51, false, false),
            (50, 49, true, false),
        ] {
            let received = if offset == 100 { 100 } else { 50 };
            let checked = check_chunk(&request(offset, length, last), 100, received);
            assert_eq!(checked.is_ok(), is_valid, "{offset} {length} {last}: {checked:?}");
        }
        assert!(check_chunk(&request(0, 50, false), 99, 50).is_err(), "another total than at first");
    }
}
