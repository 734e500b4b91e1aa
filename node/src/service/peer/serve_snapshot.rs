//! Serves a snapshot and its parts to a peer that lags, or that repairs its own state or log.
//!
//! The peer first gets the list of the snapshot's pages. For pages that differ from its own, it lists the
//! names of their parts, and then fetches the parts that it lacks. `fetch_parts` is the peer's side.

use crate::raft::NodeId;
use crate::service::shared::NodeContext;
use crate::service::task_status;
use bytes::Bytes;
use host::fault::Fault;
use ledger::codec;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::PartId;
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// The maximum number of part names in one message.
const MAX_PART_NAMES: usize = 1 << 14;
/// A response takes no further part or journal record once it has this size.
pub(in crate::service) const MAX_RESPONSE_BYTES: u32 = 4 << 20;
/// The timeout for waiting until this node has applied the entries that the snapshot must have.
const APPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// Offers a snapshot to a peer, and returns the list of its pages. The snapshot is retained for as long as
/// the peer fetches its parts.
pub(super) async fn serve_snapshot(
    shared: &Arc<NodeContext>,
    to: NodeId,
    request: &pb::GetSnapshotRequest,
) -> Result<Bytes, Status> {
    let mut index = request.index;
    if request.whole_log {
        // The peer has lost its log, so the snapshot must cover everything that it may have acknowledged. The
        // read index confirms that there is no later leader, so this leader's log is enough. Entries of
        // earlier leaders that are not in this log can never be committed.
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
    let list = host::blocking(move || offer_snapshot(&shared, to, index)).await.map_err(task_status)?;
    list.map(Bytes::from).map_err(|fault| Status::data_loss(fault.to_string()))
}

/// Finds or builds a snapshot that covers an index, and pins it for a peer. Returns the list of its pages.
fn offer_snapshot(shared: &NodeContext, to: NodeId, index: u64) -> Result<Vec<u8>, Fault> {
    // An existing snapshot is preferred: the peer then applies more entries itself, and has no gap in its
    // journal.
    let snapshot = match shared.state.current_snapshot()? {
        Some(current) if current.is_paged() && current.applied.index() >= index => current,
        _ => shared.state.build_snapshot()?,
    };
    shared.state.scrub_on_corruption(shared.pool.transfers.offer_snapshot(to, snapshot))
}

/// Returns the encoded names of the parts in a key range of a snapshot that is being transferred.
pub(super) async fn list_parts(
    shared: &NodeContext,
    to: NodeId,
    request: pb::ListPartsRequest,
) -> Result<Bytes, Status> {
    let parts = shared.pool.transfers.parts_of(&request.snapshot);
    let parts = parts.ok_or_else(|| Status::not_found("this snapshot is not being sent"))?;
    shared.pool.transfers.keep_alive(to);

    let list = move || parts.names(&request.from, &request.until, MAX_PART_NAMES);
    let names = host::blocking(list).await.map_err(task_status)?;
    let names = shared.state.scrub_on_corruption(names);
    let names = names.map_err(|fault| Status::data_loss(fault.to_string()))?;
    Ok(codec::encode(&names).into())
}

/// Serves as many of the requested parts as fit into a response, from this node's state or from a snapshot
/// that is being transferred.
pub(super) async fn serve_parts(
    shared: &NodeContext,
    to: NodeId,
    request: &pb::GetPartsRequest,
) -> Result<Vec<Bytes>, Status> {
    let wanted = wanted_parts(request)?;
    shared.pool.transfers.keep_alive(to);

    let outgoing = shared.pool.transfers.all_parts();
    let state = shared.state.clone();
    let max_bytes = request.most_bytes.min(MAX_RESPONSE_BYTES) as usize;
    let read = move || state.parts_for_peer(&wanted, &outgoing, max_bytes);
    let parts = host::blocking(read).await.map_err(task_status)?;
    Ok(parts.into_iter().map(Bytes::from).collect())
}

/// Decodes the ids of the requested parts, up to the limit for one response.
pub(in crate::service) fn wanted_parts(request: &pb::GetPartsRequest) -> Result<Vec<PartId>, Status> {
    let mut wanted: Vec<PartId> =
        codec::decode(&request.wanted).map_err(|error| status::bad_field("wanted", error.to_string()))?;
    wanted.truncate(MAX_PART_NAMES);
    Ok(wanted)
}
