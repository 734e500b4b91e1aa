//! Gives revocation lists to a new node before it joins, because the leader trusts each member to check its
//! clients.
//!
//! Members fetch them from each other: see `tasks::gossip`.

use super::shared::NodeContext;
use super::{fault_status, task_status};
use crate::raft::{Member, NodeId};
use bytes::Bytes;
use tonic::Status;

/// Gives this node's revocation lists to a node that is about to join. They are in force there once it has
/// answered.
pub(super) async fn send(shared: &NodeContext, node: NodeId, member: &Member) -> Result<(), Status> {
    let lists = shared.pool.certificate().map(|certificate| certificate.revocations.lists());
    let Some(lists) = lists.filter(|lists| !lists.is_empty()) else { return Ok(()) };
    shared.peers.exchange_revocation_lists(node, member, lists).await.map(drop)
}

/// Adds the lists that another node has sent, if this one is joining. A member takes lists only from members.
pub(super) async fn receive(shared: &NodeContext, lists: Bytes) -> Result<(), Status> {
    let Some(certificate) = shared.pool.certificate().cloned() else { return Ok(()) };
    if lists.is_empty() || !shared.is_joining() {
        return Ok(());
    }
    let stored = host::blocking(move || certificate.revocations.add(&lists)).await;
    stored.map_err(task_status)?.map(drop).map_err(fault_status)
}
