//! Calls to the other members outside of consensus: for their status, and for their revocation lists.

use crate::health::fitness::PeerVerdicts;
use crate::raft::transport::{ConnectionPool, TrafficClass};
use crate::raft::{Consensus, Member, NodeId};
use bytes::Bytes;
use proto::v1 as pb;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// The timeout for another node's status.
pub(crate) const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// The time in which each voter calls all others, to compare clocks.
pub(crate) const CLOCK_CHECK_INTERVAL: Duration = Duration::from_secs(3);
/// The digest index with which a request asks for the digest of the last applied entry.
pub(crate) const NEWEST_DIGEST_INDEX: u64 = 0;
/// The timeout for passing revocation lists from one node to another.
const REVOCATION_LISTS_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum size of another node's revocation lists.
const MAX_REVOCATION_LISTS_BYTES: usize = 8 << 20;

/// How much of its status another node is asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StatusDetail {
    /// What the node has in memory, such as its digest, its fitness and its promises.
    Short,
    /// Also the status for operators, for which the node surveys its disk.
    Full,
}

/// The other members, as this node reaches them.
pub(crate) struct Peers {
    consensus: Consensus,
    pool: Arc<ConnectionPool>,
    /// The fitness that each peer last reported.
    pub verdicts: PeerVerdicts,
}

impl Peers {
    pub fn new(consensus: Consensus, pool: Arc<ConnectionPool>) -> Peers {
        Peers { consensus, pool, verdicts: PeerVerdicts::default() }
    }

    /// Calls all other members concurrently, and leaves out those without a response.
    pub async fn call_all<T, F: Future<Output = Option<T>>>(
        &self,
        call: impl Fn(NodeId, Member) -> F,
    ) -> BTreeMap<NodeId, T> {
        let raft_status = self.consensus.status();
        let others = raft_status.members.into_iter().filter(|(node, _)| *node != raft_status.node);
        let calls = others.map(|(node, member)| {
            let response = call(node, member);
            async move { Some((node, response.await?)) }
        });
        futures::future::join_all(calls).await.into_iter().flatten().collect()
    }

    /// The statuses of all other members that respond, with their newest digests.
    pub async fn statuses(&self, detail: StatusDetail) -> BTreeMap<NodeId, pb::NodeStatusResponse> {
        let fetch = |node, member| async move {
            self.fetch_status(node, &member, NEWEST_DIGEST_INDEX, detail).await.ok()
        };
        self.call_all(fetch).await
    }

    /// Fetches the status of another node, and records the fitness that it reports.
    pub async fn fetch_status(
        &self,
        node: NodeId,
        member: &Member,
        digest_index: u64,
        detail: StatusDetail,
    ) -> Result<pb::NodeStatusResponse, Status> {
        let member = self.pool.resolve(node, member);
        let response = self.fetch_status_at(node, &member, digest_index, detail, STATUS_TIMEOUT).await;
        self.verdicts.record(node, response.as_ref().ok().map(pb::NodeStatusResponse::fitness));
        response
    }

    /// Fetches the status of a node at the address in `member`.
    pub async fn fetch_status_at(
        &self,
        node: NodeId,
        member: &Member,
        digest_index: u64,
        detail: StatusDetail,
        timeout: Duration,
    ) -> Result<pb::NodeStatusResponse, Status> {
        let client = self.pool.client_at(node, member.peer.clone(), TrafficClass::Control);
        let mut client = client.map_err(|error| Status::unavailable(error.to_string()))?;
        let digest_only = detail == StatusDetail::Short;
        let request =
            pb::NodeStatusRequest { header: Some(self.pool.header(node, member)), digest_index, digest_only };
        let reply = tokio::time::timeout(timeout, client.node_status(request)).await;
        Ok(reply.map_err(|_| Status::deadline_exceeded("no answer"))??.into_inner())
    }

    /// Sends revocation lists to the node at the address in `member`, and returns those that it has
    /// afterwards.
    pub async fn exchange_revocation_lists(
        &self,
        node: NodeId,
        member: &Member,
        lists: Bytes,
    ) -> Result<Bytes, Status> {
        let client = self.pool.client_at(node, member.peer.clone(), TrafficClass::Control);
        let client = client.map_err(|error| Status::unavailable(error.to_string()))?;
        let mut client = client.max_decoding_message_size(MAX_REVOCATION_LISTS_BYTES);
        let request = pb::RevocationListsRequest { header: Some(self.pool.header(node, member)), lists };
        let reply = tokio::time::timeout(REVOCATION_LISTS_TIMEOUT, client.revocation_lists(request)).await;
        Ok(reply.map_err(|_| Status::deadline_exceeded("no answer"))??.into_inner().lists)
    }

    /// True if calls to a node fail although it is running: it has recently called this node, after the
    /// failures began.
    pub fn is_link_one_way(&self, node: NodeId) -> bool {
        let Some(last_call) = self.consensus.last_call(node) else { return false };
        let Some(failing_since) = self.verdicts.failing_since(node) else { return false };
        last_call > failing_since && last_call.elapsed() < CLOCK_CHECK_INTERVAL
    }
}
