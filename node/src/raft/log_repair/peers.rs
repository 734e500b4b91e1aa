//! The calls with which a node asks its peers about their logs.

use crate::raft::entry_format::read_entry;
use crate::raft::log::salvage::IntactRun;
use crate::raft::memberships::Memberships;
use crate::raft::promises::log_id;
use crate::raft::transport::{ConnectionPool, TrafficClass};
use crate::raft::types::{self, Entry, InvalidData, Member, NodeId};
use proto::status;
use proto::v1::{self as pb, Reason};
use state::LogId;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;
use tokio::time::timeout;

const DESCRIBE_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for fetching entries. A megabyte takes eight seconds on the slowest supported link.
const FETCH_ENTRIES_TIMEOUT: Duration = Duration::from_secs(30);

/// The end of a peer's log: see [`pb::DescribeLogResponse`].
#[derive(Clone, Debug)]
pub(super) struct PeerLog {
    pub ends: Vec<LogId>,
    pub durable: Option<LogId>,
    pub leads: bool,
    pub is_elected: bool,
    pub memberships: Memberships,
}

impl TryFrom<pb::DescribeLogResponse> for PeerLog {
    type Error = InvalidData;

    fn try_from(response: pb::DescribeLogResponse) -> Result<PeerLog, InvalidData> {
        Ok(PeerLog {
            ends: response.ends.into_iter().map(log_id).collect(),
            durable: response.durable.map(log_id),
            leads: response.leads,
            is_elected: response.is_elected,
            memberships: Memberships::decode(response.membership, response.membership_history)?,
        })
    }
}

/// The reason why a peer has not described its log.
pub(super) enum DescribeLogError {
    Silent,
    /// This node was removed from the cluster, or its addition was never committed.
    Removed,
}

/// Asks all peers at once for the ends of their logs.
pub(super) async fn describe_logs(
    pool: &ConnectionPool,
    peers: &BTreeMap<NodeId, Member>,
) -> Vec<(NodeId, Result<PeerLog, DescribeLogError>)> {
    let calls =
        peers.iter().map(|(node, member)| async move { (*node, describe_log(pool, *node, member).await) });
    futures::future::join_all(calls).await
}

async fn describe_log(
    pool: &ConnectionPool,
    node: NodeId,
    member: &Member,
) -> Result<PeerLog, DescribeLogError> {
    let mut client =
        pool.client(node, member, TrafficClass::Control).map_err(|_| DescribeLogError::Silent)?;
    let request = pb::DescribeLogRequest { header: Some(pool.header(node, member)) };
    match timeout(DESCRIBE_TIMEOUT, client.describe_log(request)).await {
        Ok(Ok(response)) => response.into_inner().try_into().map_err(|_| DescribeLogError::Silent),
        Ok(Err(error)) if status::reason_of(&error) == Some(Reason::NodeRemoved) => {
            Err(DescribeLogError::Removed)
        }
        Ok(Err(_)) | Err(_) => Err(DescribeLogError::Silent),
    }
}

/// The entries that a peer has sent.
pub(super) struct FetchedEntries {
    pub runs: Vec<FetchedRun>,
    /// The last entry that the peer has purged.
    pub purged: Option<LogId>,
}

/// Consecutive entries of a peer.
pub(super) struct FetchedRun {
    pub previous: Option<LogId>,
    pub entries: Vec<Entry>,
}

impl FetchedRun {
    /// True if a stored run has the same entries.
    pub fn is_same_as(&self, stored: &IntactRun) -> bool {
        let last = self.entries.last().map(|entry| types::from_raft_log_id(&entry.log_id));
        stored.last() == last
            && stored.entries.len() == self.entries.len()
            && stored.anchor.flatten() == self.previous
    }
}

/// Asks a peer for some entries. None if it does not answer, or sends something else than runs of entries.
pub(super) async fn borrow(
    pool: &ConnectionPool,
    node: NodeId,
    member: &Member,
    wanted: RangeInclusive<u64>,
) -> Option<FetchedEntries> {
    let header = Some(pool.header(node, member));
    let request = pb::GetEntriesRequest { header, first: *wanted.start(), last: *wanted.end() };
    let mut client = pool.client(node, member, TrafficClass::Snapshot).ok()?;
    let response = timeout(FETCH_ENTRIES_TIMEOUT, client.get_entries(request)).await.ok()?.ok()?.into_inner();
    let runs = response.runs.iter().filter(|run| !run.entries.is_empty()).map(decode_run);
    Some(FetchedEntries { runs: runs.collect::<Option<_>>()?, purged: response.purged.map(log_id) })
}

fn decode_run(run: &pb::EntryRun) -> Option<FetchedRun> {
    let entries: Vec<Entry> =
        run.entries.iter().map(|bytes| read_entry(&bytes[..]).ok()).collect::<Option<_>>()?;
    let previous = run.previous.map(log_id);
    let ids = previous.into_iter().chain(entries.iter().map(|entry| types::from_raft_log_id(&entry.log_id)));
    let is_consecutive =
        ids.is_sorted_by(|id, next| id < next && id.index.checked_add(1) == Some(next.index));
    is_consecutive.then_some(FetchedRun { previous, entries })
}
