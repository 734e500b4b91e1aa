//! Snapshot transfer: the leader's side, for a follower that needs purged entries.
//!
//! The leader sends the list of the snapshot's pages, and the follower fetches the parts that it lacks
//! (`node/src/service/peer/`). A snapshot without pages is sent as one file instead. Either
//! file is sent in chunks, and an interrupted transfer resumes at the follower's offset.

use super::PeerNetwork;
use super::response::{RpcError, await_response, check_term, peer_failed_error, unreachable_error};
use crate::raft::transport::{OutgoingSnapshot, TrafficClass};
use crate::raft::types::{self, TypeConfig, Vote, VoteBytes};
use bytes::Bytes;
use ledger::codec;
use openraft::raft::SnapshotResponse;
use proto::v1::{InstallSnapshotRequest, SnapshotOffsetRequest, SnapshotOffsetResponse};
use state::Snapshot;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

const CHUNK_BYTES: usize = 64 << 10;
/// The maximum number of chunks that wait for the connection.
const MAX_QUEUED_CHUNKS: usize = 4;
/// The timeout for one chunk. After it, the transfer fails, and the next one resumes there.
pub(crate) const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(30);

/// A snapshot that is ready to be sent to one peer.
struct PreparedSnapshot {
    outgoing: Arc<OutgoingSnapshot>,
    /// The name of the file at the peer.
    name: String,
    /// The bytes of the file that the peer has already.
    offset: u64,
}

impl PeerNetwork {
    /// Sends a snapshot, and waits until the peer has installed it.
    pub(super) async fn send_snapshot(
        &self,
        vote: Vote,
        snapshot: Snapshot,
    ) -> Result<SnapshotResponse<TypeConfig>, RpcError> {
        let PreparedSnapshot { outgoing, name, offset } = self.prepare_snapshot(&snapshot).await?;
        self.pool.transfers.record_snapshot(self.to, &outgoing);
        let mut client = self.client(TrafficClass::Snapshot)?;
        let first = InstallSnapshotRequest {
            header: self.header(),
            snapshot: name,
            body: Bytes::from(codec::encode(&VoteBytes::from(&vote))),
            total_bytes: outgoing.bytes,
            offset: offset.min(outgoing.bytes),
            members: Bytes::from(codec::encode(&self.pool.members())),
            ..InstallSnapshotRequest::default()
        };

        // `outgoing` stays open until the response, because the peer asks for parts until then.
        let (sender, chunks) = mpsc::channel(MAX_QUEUED_CHUNKS);
        let sending = async {
            let sent = send_chunks(&outgoing, first, sender).await;
            if sent.as_ref().is_err_and(host::is_disk_error) {
                self.pool.transfers.record_snapshot_failure();
            }
            sent.map_err(|error| peer_failed_error(&error))
        };
        let call = client.install_snapshot(ReceiverStream::new(chunks));
        let call = async { call.await.map_err(|status| unreachable_error(&status)) };
        let keep_alive = async {
            loop {
                tokio::time::sleep(SNAPSHOT_TIMEOUT).await;
                self.pool.transfers.keep_alive(self.to);
            }
        };
        let (response, ()) = tokio::select! {
            sent = async { futures::try_join!(call, sending) } => sent?,
            never = keep_alive => never,
        };

        // From here on, the peer needs the entries after the snapshot.
        self.pool.transfers.record_entries(self.to, snapshot.applied.index());
        let body = response.into_inner().body;
        let peer_vote: VoteBytes =
            types::decode("a snapshot's answer", &body).map_err(|error| peer_failed_error(&error))?;
        check_term(peer_vote, vote.leader_id.term)?;
        Ok(SnapshotResponse { vote: peer_vote.into() })
    }

    /// Opens the snapshot, and asks how much of it has arrived.
    async fn prepare_snapshot(&self, snapshot: &Snapshot) -> Result<PreparedSnapshot, RpcError> {
        // Each node has its own pages, so the name of a list includes its sender.
        let name = if snapshot.is_paged() {
            format!("{}-{}", snapshot.id, self.pool.node())
        } else {
            snapshot.id.clone()
        };
        let response = self.snapshot_offset(&name).await?;

        let already_open = self.pool.transfers.find_snapshot(&snapshot.path);
        let snapshot = snapshot.clone();
        let open = move || match already_open {
            Some(outgoing) => Ok(outgoing),
            None => OutgoingSnapshot::open(snapshot).map(Arc::new),
        };
        match host::blocking(open).await.map_err(|error| peer_failed_error(&error))? {
            Ok(outgoing) => Ok(PreparedSnapshot { outgoing, name, offset: response.offset }),
            Err(fault) => {
                self.pool.transfers.record_snapshot_failure();
                Err(peer_failed_error(&fault))
            }
        }
    }

    async fn snapshot_offset(&self, name: &str) -> Result<SnapshotOffsetResponse, RpcError> {
        let request = SnapshotOffsetRequest { header: self.header(), snapshot: name.into() };
        let mut client = self.client(TrafficClass::Snapshot)?;
        await_response(SNAPSHOT_TIMEOUT, client.snapshot_offset(request)).await
    }
}

/// Reads the file from the offset in `next` to its end, and passes it on in chunks. `next` has all fields
/// that do not depend on the chunk.
async fn send_chunks(
    outgoing: &Arc<OutgoingSnapshot>,
    mut next: InstallSnapshotRequest,
    sender: mpsc::Sender<InstallSnapshotRequest>,
) -> io::Result<()> {
    loop {
        let offset = next.offset;
        let length = CHUNK_BYTES.min((next.total_bytes - offset) as usize);
        let outgoing = outgoing.clone();
        let read = host::blocking(move || {
            let mut chunk = vec![0; length];
            outgoing.file.read_exact_at(&mut chunk, offset).map(|()| chunk)
        });
        let chunk = read.await??;

        let end = offset + length as u64;
        let last = end == next.total_bytes;
        let crc32 = crc32fast::hash(&chunk);
        let message = InstallSnapshotRequest { chunk: Bytes::from(chunk), crc32, last, ..next.clone() };
        let sent = tokio::time::timeout(SNAPSHOT_TIMEOUT, sender.send(message)).await?;
        // A closed channel means that the peer ended the call. The response says why.
        if sent.is_err() || last {
            return Ok(());
        }

        next.offset = end;
        // Only the first message names the members.
        next.members = Bytes::new();
    }
}
