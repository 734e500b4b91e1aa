//! The vote floor: restricts the vote of a node whose data directory is a copy, until it has caught up.
//!
//! The copy may lack votes and log entries that the node has acknowledged. With its vote, a leader could be
//! elected that never saw a committed payment. But a quorum has acknowledged each committed entry. The node
//! therefore asks the other voters for their votes and logs, until the responses intersect every quorum (see
//! `memberships`). The end of the most advanced log is the *floor*. Until its own log has reached the floor,
//! the node does not campaign, and votes only for candidates whose log has reached it. A leader that was
//! elected without this node's vote always has.

use super::Consensus;
use crate::raft::memberships::Memberships;
use crate::raft::promises::Promise;
use crate::raft::types::{self, InvalidData, Member, NodeId, VoteBytes};
use bytes::Bytes;
use openraft::async_runtime::WatchReceiver;
use openraft::raft::VoteRequest;
use proto::v1::{Fitness, MembershipHistory};
use state::LogId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// The entry that a restored node must reach to vote normally.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum VoteFloor {
    /// There is no restriction: the data directory is no copy, or the node has caught up.
    #[default]
    Reached,
    /// The floor is unknown until enough voters have responded.
    Unknown { silent: BTreeSet<NodeId> },
    /// The log must reach this entry.
    At(LogId),
}

/// A peer's vote and last entry, and the memberships that it knows.
struct PeerLog {
    log: Promise,
    memberships: Memberships,
    /// True if the peer may be restored from a copy, too.
    may_be_copy: bool,
}

impl Consensus {
    /// Records that this node's data directory is a copy, so that it must find its vote floor.
    pub fn require_vote_floor(&self) {
        *self.vote_floor.lock() = VoteFloor::Unknown { silent: self.memberships().witnesses(self.node) };
    }

    /// True if this node must ask the other voters before it takes part.
    pub fn is_vote_floor_unknown(&self) -> bool {
        self.vote_floor_pending_peers().is_some()
    }

    /// The nodes that have not answered, while the floor is unknown.
    pub fn vote_floor_pending_peers(&self) -> Option<BTreeSet<NodeId>> {
        match &*self.vote_floor.lock() {
            VoteFloor::Unknown { silent } => Some(silent.clone()),
            VoteFloor::At(_) | VoteFloor::Reached => None,
        }
    }

    /// True until a node whose data directory is a copy has caught up.
    pub fn is_below_vote_floor(&self) -> bool {
        let mut floor = self.vote_floor.lock();
        if let VoteFloor::At(entry) = *floor
            && self.state.applied().log >= Some(entry)
        {
            *floor = VoteFloor::Reached;
        }
        *floor != VoteFloor::Reached
    }

    /// Asks the other voters for the floor, and returns true once it is known. Adopts their highest vote, so
    /// as to follow no leader that this node voted out before the restore.
    pub async fn find_vote_floor(&self) -> bool {
        let ours = self.log.promise();
        let logs = match self.query_quorum_logs().await {
            Ok(logs) => logs,
            Err(silent) => {
                *self.vote_floor.lock() = VoteFloor::Unknown { silent };
                return false;
            }
        };
        let (term, node) = logs.iter().map(|log| (log.term, log.node)).max().unwrap_or_default();
        let last = logs.iter().filter_map(|log| log.last).max();

        if (term, node) > (ours.term, ours.node) {
            // The node may have cast this vote and lost it. Repeating it locally restricts only this node.
            let vote = VoteBytes { term, node, committed: false };
            let last_log_id = last.max(ours.last).map(types::to_raft_log_id);
            let leadership_transfer_from = self.raft.with_raft_state(|state| *state.vote_ref()).await.ok();
            let request = VoteRequest { vote: vote.into(), last_log_id, leadership_transfer_from };
            if !self.raft.vote(request).await.is_ok_and(|response| response.vote_granted) {
                return false;
            }
        }

        *self.vote_floor.lock() = match last {
            Some(last) if ours.last < Some(last) => VoteFloor::At(last),
            _ => VoteFloor::Reached,
        };
        true
    }

    /// Refuses to vote for a node that may lack entries which this node has acknowledged and lost.
    pub(super) fn check_candidate(&self, what: &'static str, last: Option<LogId>) -> Result<(), InvalidData> {
        // The pre-vote that confirms a read index names no entry.
        let Some(last) = last else { return Ok(()) };
        if !self.is_below_vote_floor() {
            return Ok(());
        }
        match *self.vote_floor.lock() {
            VoteFloor::At(floor) if last < floor => {
                let message =
                    format!("this node's disk came back from a copy, and entry {} is known", floor.index);
                Err(types::invalid(what, message))
            }
            _ => Ok(()),
        }
    }

    /// The vote and the last log entry of this node, for a node that must find its floor.
    pub fn vote_and_last_entry(&self) -> proto::v1::Promise {
        self.log.promise().into()
    }

    /// The newest membership and those before it, for a node that has lost entries.
    pub(crate) fn encoded_memberships(&self) -> (Bytes, MembershipHistory) {
        self.memberships().encode()
    }

    fn memberships(&self) -> Memberships {
        let receiver = self.raft.server_metrics();
        let metrics = receiver.borrow_watched();
        let mut memberships = Memberships::default();
        memberships.add_committed(&metrics.committed_membership_config);
        memberships.add(&metrics.membership_config);
        memberships
    }

    /// Returns the votes and last entries of enough peers to cover every committed entry that this node may
    /// have acknowledged. If too few respond, the error lists the peers that have not.
    async fn query_quorum_logs(&self) -> Result<Vec<Promise>, BTreeSet<NodeId>> {
        // The memberships in a copied data directory may be stale, too.
        let mut memberships = self.memberships();
        loop {
            let asked = memberships.members();
            let others = asked.iter().filter(|(node, _)| **node != self.node);
            let queries = others
                .map(|(node, member)| async move { Some((*node, self.query_log(*node, member).await?)) });
            let peers: BTreeMap<NodeId, PeerLog> =
                futures::future::join_all(queries).await.into_iter().flatten().collect();

            peers.values().for_each(|peer| memberships.merge(&peer.memberships));
            if memberships.members() != asked {
                continue;
            }

            let intact = peers.iter().filter(|(_, peer)| !peer.may_be_copy).map(|(node, _)| *node).collect();
            let mut silent = memberships.quorum_peers_given_intact(&intact, self.node);
            silent.retain(|node| !peers.contains_key(node));
            if !silent.is_empty() {
                return Err(silent);
            }
            return Ok(peers.into_values().map(|peer| peer.log).collect());
        }
    }

    async fn query_log(&self, node: NodeId, member: &Member) -> Option<PeerLog> {
        let response = tokio::time::timeout(QUERY_TIMEOUT, self.peer_status(node, member)).await.ok()??;
        Some(PeerLog {
            may_be_copy: response.fitness() == Fitness::Barred,
            log: Promise::from(&response.log?),
            memberships: Memberships::decode(response.membership, response.membership_history).ok()?,
        })
    }
}
