//! Handles the Raft messages of other nodes: appends, votes, leadership transfers and snapshots.
//!
//! Each message is decoded and validated (see `validation`) before openraft sees it.

use super::{Consensus, MAX_SYNC_TIME};
use crate::raft::message::{
    AppendResponseBody, TransferLeaderBody, VoteKind, VoteRequestBody, VoteResponseBody, decode_append,
};
use crate::raft::state_machine::to_raft_snapshot;
use crate::raft::types::{self, InvalidData, TypeConfig, VoteBytes};
use futures::{Stream, StreamExt};
use ledger::codec;
use openraft::raft::{AppendEntriesRequest, TransferLeaderRequest, VoteRequest};
use proto::status;
use proto::v1::Reason;
use state::Snapshot;
use std::sync::Arc;
use tonic::Status;

impl From<InvalidData> for Status {
    /// The bytes cannot be decoded. They are damaged or from another version.
    fn from(error: InvalidData) -> Status {
        Status::invalid_argument(error.to_string())
    }
}

/// The error after this node's consensus has stopped.
fn stopped(error: impl ToString) -> Status {
    status::status(Reason::NodeStopping, error.to_string())
}

/// Wakes the election timer when a leader's stream has ended, for whatever reason.
struct StreamEndGuard(Arc<tokio::sync::Notify>);

impl Drop for StreamEndGuard {
    fn drop(&mut self) {
        self.0.notify_one();
    }
}

impl Consensus {
    /// Answers a stream of append requests in order. The stream ends after a refused request.
    pub fn on_append_stream(
        &self,
        requests: impl Stream<Item = bytes::Bytes> + Send + 'static,
    ) -> impl Stream<Item = Result<Vec<u8>, Status>> + Send + 'static {
        let refused = Arc::new(parking_lot::Mutex::new(None));
        let refusal_slot = refused.clone();
        let consensus = self.clone();
        let requests = requests.scan(StreamEndGuard(self.stream_ended.clone()), move |_guard, bytes| {
            let consensus = consensus.clone();
            let refusal_slot = refusal_slot.clone();
            async move {
                match consensus.decode_and_validate(&bytes).await {
                    Ok(request) => Some(request),
                    Err(error) => {
                        *refusal_slot.lock() = Some(Status::from(error));
                        None
                    }
                }
            }
        });

        let replies = self.raft.stream_append(requests.boxed()).map(|result| match result {
            Ok(result) => Ok(codec::encode(&AppendResponseBody::of(result))),
            Err(fatal) => Err(stopped(fatal)),
        });

        // The sender gets the refusal, because otherwise it would send the same request again at once.
        let refusal = futures::stream::once(async move { refused.lock().take() });
        replies.chain(refusal.filter_map(|refusal| futures::future::ready(refusal.map(Err))))
    }

    /// Decodes and validates an append request. A refusal is logged.
    async fn decode_and_validate(
        &self,
        bytes: &[u8],
    ) -> Result<AppendEntriesRequest<TypeConfig>, InvalidData> {
        let read = async {
            let request = decode_append(bytes)?;
            self.check_append(&request).await?;
            self.check_history(&request)?;
            Ok(request)
        };
        read.await.inspect_err(|error| self.log_refused(error))
    }

    /// Answers a single append request, such as a heartbeat.
    pub async fn on_append(&self, body: &[u8]) -> Result<Vec<u8>, Status> {
        let request = self.decode_and_validate(body).await?;
        let result = self.raft.append_entries(request).await.map_err(stopped)?;
        // A heartbeat needs no sync, so it would hide a hung disk.
        if self.sync_progress().is_pending && self.log.progress.unchanged_for() >= MAX_SYNC_TIME {
            return Err(Status::unavailable("this node's disk hangs"));
        }
        Ok(codec::encode(&AppendResponseBody::of(result)))
    }

    /// Answers a request for this node's vote or pre-vote.
    pub(crate) async fn on_vote(&self, body: &[u8], kind: VoteKind) -> Result<Vec<u8>, Status> {
        const WHAT: &str = "a vote request";
        let decoded: VoteRequestBody = types::decode(WHAT, body)?;
        self.check_vote(WHAT, decoded.vote, decoded.last).await?;
        self.check_candidate(WHAT, decoded.last)?;
        if kind == VoteKind::PreVote && self.log.progress.unsynced_vote.borrow().is_some() {
            // openraft would grant the pre-vote right after the sync, and so abort the election that the
            // pending vote is about to decide.
            return Err(Status::unavailable("this node is voting in an election"));
        }
        // The message does not say which leader has handed over. Any lease may end for it, because no read
        // relies on one.
        let leadership_transfer_from = if decoded.transfer {
            Some(self.raft.with_raft_state(|state| *state.vote_ref()).await.map_err(stopped)?)
        } else {
            None
        };
        let request = VoteRequest {
            vote: decoded.vote.into(),
            last_log_id: decoded.last.map(types::to_raft_log_id),
            leadership_transfer_from,
        };
        let response = match kind {
            VoteKind::PreVote => self.raft.pre_vote(request).await,
            VoteKind::Vote => self.raft.vote(request).await,
        };
        Ok(codec::encode(&VoteResponseBody::from(response.map_err(stopped)?)))
    }

    /// Handles a leadership transfer. The leader's lease ends on this node, which campaigns if it is the
    /// successor.
    pub async fn on_transfer_leader(&self, body: &[u8]) -> Result<Vec<u8>, Status> {
        const WHAT: &str = "a leader transfer";
        let decoded: TransferLeaderBody = types::decode(WHAT, body)?;
        self.check_vote(WHAT, decoded.from, decoded.last).await?;
        let last = decoded.last.map(types::to_raft_log_id);
        let request = TransferLeaderRequest::new(decoded.from.into(), decoded.to, last);
        let accepted = self.raft.handle_transfer_leader(request).await.map_err(stopped)?;
        Ok(codec::encode(&accepted.is_ok()))
    }

    /// Installs a snapshot that was received into a file.
    pub async fn on_snapshot(&self, vote: &[u8], snapshot: Snapshot) -> Result<Vec<u8>, Status> {
        const WHAT: &str = "a snapshot's vote";
        let vote: VoteBytes = types::decode(WHAT, vote)?;
        self.check_vote(WHAT, vote, snapshot.applied.log).await?;
        let snapshot = to_raft_snapshot(snapshot).map_err(stopped)?;
        let reply = self.raft.install_full_snapshot(vote.into(), snapshot).await.map_err(stopped)?;
        Ok(codec::encode(&VoteBytes::from(&reply.vote)))
    }
}
