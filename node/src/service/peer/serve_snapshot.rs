//! Lends a snapshot to a node whose own state or log is damaged.

use crate::raft::NodeId;
use crate::service::task_status;
use crate::shared::Shared;
use bytes::Bytes;
use platform::fault::Fault;
use proto::status;
use proto::v1::{self as pb, Reason};
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// The longest wait until this node has applied the entries that the snapshot must have.
const APPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the list of the snapshot's pages. Its parts stay for as long as the other node asks for them.
pub(super) async fn serve_snapshot(
    shared: &Arc<Shared>,
    to: NodeId,
    request: &pb::GetSnapshotRequest,
) -> Result<Bytes, Status> {
    let mut index = request.index;
    if request.whole_log {
        // The other node has acknowledged nothing to a later leader, and only these entries to this one. Entries of earlier
        // leaders that this one lacks can never be committed.
        let term = shared.consensus.term();
        let confirmed = shared.consensus.read_index().await.ok();
        index = shared.consensus.last_log_index();
        if confirmed.is_none() || shared.consensus.term() != term {
            return Err(status::status(Reason::NoLeader, "only the leader knows the whole log"));
        }
    }
    let mut applied = shared.applied.clone();
    let reached = tokio::time::timeout(APPLY_TIMEOUT, applied.wait_for(|applied| *applied >= index)).await;
    if !reached.is_ok_and(|reached| reached.is_ok()) {
        return Err(Status::unavailable(format!("entry {index} is not applied here yet")));
    }
    let shared = shared.clone();
    let open = move || {
        // An older snapshot leaves the other node more entries to apply, and no gap in its journal.
        let current = shared.state.current_snapshot()?;
        let current = current.filter(|current| current.has_pages() && current.applied.index() >= index);
        let snapshot = current.map_or_else(|| shared.state.build_snapshot(), Ok)?;
        shared.state.suspect_on_corruption(shared.pool.transfers.offer_snapshot(to, snapshot))
    };
    let list: Result<Vec<u8>, Fault> = platform::blocking(open).await.map_err(task_status)?;
    list.map(Bytes::from).map_err(|fault| Status::data_loss(fault.to_string()))
}
