//! Lets a node whose disk came back from a copy vote only after it has caught up.
//!
//! The copy may lack votes and log entries that the node has acknowledged. With its help, a leader could be elected
//! that never saw a payment. But a majority has acknowledged each entry. So the node first asks the other voters for
//! their votes and their logs, until so many have answered that one of them must have every such entry. The end of the
//! longest log is the *floor*. Until this node's own log has reached it, the node does not stand for election, and votes
//! only for nodes whose log has reached it. A leader that was elected without this node's vote always has.

use super::Consensus;
use crate::raft::promises::Promise;
use crate::raft::types::{self, InvalidData, Member, MembershipBytes, NodeId, StoredMembership, VoteBytes};
use openraft::async_runtime::WatchReceiver;
use openraft::raft::VoteRequest;
use state::LogId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The longest time for another node's answer.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// The log that a node must have before it votes as usual.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum VoteFloor {
    /// Nothing more: its disk is no copy, or it has caught up.
    #[default]
    Reached,
    /// Not known until enough voters have answered.
    Unknown,
    /// This log entry.
    At(LogId),
}

/// Another node's vote and log, and the membership that it uses.
struct PeerLog {
    log: Promise,
    membership: StoredMembership,
}

impl Consensus {
    /// Tells that this node's disk came back from a copy.
    pub fn require_vote_floor(&self) {
        *self.vote_floor.lock() = VoteFloor::Unknown;
    }

    /// True if this node must ask the other voters before it takes part.
    pub fn is_vote_floor_unknown(&self) -> bool {
        *self.vote_floor.lock() == VoteFloor::Unknown
    }

    /// True until a node whose disk came back from a copy has caught up.
    pub fn is_below_vote_floor(&self) -> bool {
        let mut floor = self.vote_floor.lock();
        if let VoteFloor::At(entry) = *floor
            && self.state.applied().log >= Some(entry)
        {
            *floor = VoteFloor::Reached;
        }
        *floor != VoteFloor::Reached
    }

    /// Asks the other voters for the floor. Returns true once it is known. From then on, this node follows no
    /// leader that it may have given up before.
    pub async fn find_vote_floor(&self) -> bool {
        let ours = self.log.promise();
        let Some(logs) = self.query_quorum_logs().await else { return false };
        let vote = logs.iter().map(|log| (log.term, log.node)).max().unwrap_or_default();
        let last = logs.iter().filter_map(|log| log.last).max();
        if vote > (ours.term, ours.node) {
            // The node may have voted so. It votes so again, which tells nobody and binds only itself.
            let vote = VoteBytes { term: vote.0, node: vote.1, committed: false };
            let last_log_id = last.max(ours.last).map(types::to_raft_log_id);
            let request = VoteRequest { vote: vote.into(), last_log_id, leadership_transfer: true };
            if !self.raft.vote(request).await.is_ok_and(|answer| answer.vote_granted) {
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
    pub(in crate::raft) fn check_candidate(
        &self,
        what: &'static str,
        last: Option<LogId>,
    ) -> Result<(), InvalidData> {
        // A leader that confirms its lead names no entry.
        let Some(last) = last.filter(|_| self.is_below_vote_floor()) else { return Ok(()) };
        match *self.vote_floor.lock() {
            VoteFloor::At(floor) if last < floor => {
                let message =
                    format!("this node's disk came back from a copy, and entry {} is known", floor.index);
                Err(types::invalid(what, message))
            }
            _ => Ok(()),
        }
    }

    /// The vote and the log of this node, and the membership that it uses, for a node that must find its floor.
    pub fn log_and_membership(&self) -> (proto::v1::Promise, Vec<u8>) {
        let membership = self.stored_membership();
        let bytes = MembershipBytes::of(membership.log_id().as_ref(), membership.membership());
        (self.log.promise().into(), ledger::codec::encode(&bytes))
    }

    fn stored_membership(&self) -> StoredMembership {
        (*self.raft.server_metrics().borrow_watched().membership_config).clone()
    }

    /// The votes and logs of so many voters that one of them has each entry that this node may have acknowledged.
    /// None if too few have answered.
    async fn query_quorum_logs(&self) -> Option<Vec<Promise>> {
        // The copy's membership may be old, too.
        let mut membership = self.stored_membership();
        loop {
            let others = membership.nodes().filter(|(node, _)| **node != self.node);
            let queries = others
                .map(|(node, member)| async move { Some((*node, self.query_log(*node, member).await?)) });
            let peer: BTreeMap<NodeId, PeerLog> =
                futures::future::join_all(queries).await.into_iter().flatten().collect();
            let newest = peer.values().map(|peer| &peer.membership).max_by_key(|found| *found.log_id());
            match newest.filter(|newest| newest.log_id() > membership.log_id()) {
                Some(newer) => membership = newer.clone(),
                None => {
                    let answered: BTreeSet<NodeId> = peer.keys().copied().collect();
                    let configs = membership.get_joint_config();
                    let enough =
                        configs.iter().all(|voters| intersects_every_quorum(voters, &answered, self.node));
                    return enough.then(|| peer.into_values().map(|peer| peer.log).collect());
                }
            }
        }
    }

    async fn query_log(&self, node: NodeId, member: &Member) -> Option<PeerLog> {
        let response = tokio::time::timeout(QUERY_TIMEOUT, self.peer_status(node, member)).await.ok()??;
        let membership: MembershipBytes = types::decode("a membership", &response.membership).ok()?;
        Some(PeerLog { log: Promise::from(&response.log?), membership: membership.into_stored().ok()? })
    }
}

/// True if each majority of the voters that contains `here` also contains one that has answered.
fn intersects_every_quorum(voters: &BTreeSet<NodeId>, answered: &BTreeSet<NodeId>, own_id: NodeId) -> bool {
    let majority = voters.len() / 2 + 1;
    let is_alone = voters.iter().all(|voter| *voter == own_id);
    is_alone || voters.intersection(answered).count() + majority > voters.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_of_those_who_answered_has_each_entry() {
        let enough = |voters: u64, answered: u64| {
            let answered = (2..2 + answered).collect();
            intersects_every_quorum(&(1..=voters).collect(), &answered, 1)
        };
        assert!(enough(1, 0), "nobody else votes");
        for (voters, needed) in [(2, 1), (3, 2), (4, 2), (5, 3), (7, 4)] {
            assert!(enough(voters, needed) && !enough(voters, needed - 1), "{voters} voters");
        }
    }
}
