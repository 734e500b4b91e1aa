//! The vote floor: restricts the vote of a node whose data directory is a copy, until it has caught up.
//!
//! The copy may lack votes and log entries that the node has acknowledged. With its vote, a leader could be elected
//! that never saw a committed payment. But a quorum has acknowledged each committed entry. The node therefore asks the
//! other voters for their votes and logs, until the responses intersect every quorum. The end of the most advanced
//! log is the *floor*. Until its own log has reached the floor, the node does not campaign, and votes only for
//! candidates whose log has reached it. A leader that was elected without this node's vote always has.

use super::Consensus;
use crate::raft::promises::Promise;
use crate::raft::types::{self, InvalidData, Member, MembershipBytes, NodeId, StoredMembership, VoteBytes};
use openraft::async_runtime::WatchReceiver;
use openraft::raft::VoteRequest;
use state::LogId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The timeout for a peer's response.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// The log that a node must have before it votes as usual.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum VoteFloor {
    /// There is no restriction: the data directory is no copy, or the node has caught up.
    #[default]
    Reached,
    /// The floor is unknown until enough voters have responded.
    Unknown,
    /// The log must reach this entry.
    At(LogId),
}

/// A peer's vote and last entry, and the membership that it uses.
struct PeerLog {
    log: Promise,
    membership: StoredMembership,
}

impl Consensus {
    /// Records that this node's data directory is a copy, so that it must find its vote floor.
    pub fn require_vote_floor(&self) {
        *self.vote_floor.lock() = VoteFloor::Unknown;
    }

    /// True if this node must ask the other voters before it takes part.
    pub fn is_vote_floor_unknown(&self) -> bool {
        *self.vote_floor.lock() == VoteFloor::Unknown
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

    /// Asks the other voters for the floor. Returns true once it is known. From then on, this node follows no
    /// leader that it may have voted out before the copy replaced its disk.
    pub async fn find_vote_floor(&self) -> bool {
        let ours = self.log.promise();
        let Some(logs) = self.query_quorum_logs().await else { return false };
        let (term, node) = logs.iter().map(|log| (log.term, log.node)).max().unwrap_or_default();
        let last = logs.iter().filter_map(|log| log.last).max();

        if (term, node) > (ours.term, ours.node) {
            // The node may have cast this vote and lost it. It casts it again locally, which binds only itself.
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
    pub fn log_promise(&self) -> proto::v1::Promise {
        self.log.promise().into()
    }

    /// The membership that this node uses, for a node that must find its floor.
    pub fn encoded_membership(&self) -> Vec<u8> {
        let membership = self.stored_membership();
        let bytes = MembershipBytes::of(membership.log_id().as_ref(), membership.membership());
        ledger::codec::encode(&bytes)
    }

    fn stored_membership(&self) -> StoredMembership {
        (*self.raft.server_metrics().borrow_watched().membership_config).clone()
    }

    /// Returns the votes and last entries of so many voters that one of them has each committed entry that this node
    /// may have acknowledged. None if too few have responded.
    async fn query_quorum_logs(&self) -> Option<Vec<Promise>> {
        // The copy's membership may be old, too.
        let mut membership = self.stored_membership();
        loop {
            let others = membership.nodes().filter(|(node, _)| **node != self.node);
            let queries = others
                .map(|(node, member)| async move { Some((*node, self.query_log(*node, member).await?)) });
            let peers: BTreeMap<NodeId, PeerLog> =
                futures::future::join_all(queries).await.into_iter().flatten().collect();

            let newest = peers.values().map(|peer| &peer.membership).max_by_key(|known| *known.log_id());
            if let Some(newest) = newest
                && newest.log_id() > membership.log_id()
            {
                membership = newest.clone();
                continue;
            }

            let responded: BTreeSet<NodeId> = peers.keys().copied().collect();
            let configs = membership.get_joint_config();
            if !configs.iter().all(|voters| intersects_every_quorum(voters, &responded, self.node)) {
                return None;
            }
            return Some(peers.into_values().map(|peer| peer.log).collect());
        }
    }

    async fn query_log(&self, node: NodeId, member: &Member) -> Option<PeerLog> {
        let response = tokio::time::timeout(QUERY_TIMEOUT, self.peer_status(node, member)).await.ok()??;
        let membership: MembershipBytes = types::decode("a membership", &response.membership).ok()?;
        Some(PeerLog { log: Promise::from(&response.log?), membership: membership.into_stored().ok()? })
    }
}

/// True if each majority of the voters that contains this node also contains one that has responded.
fn intersects_every_quorum(voters: &BTreeSet<NodeId>, responded: &BTreeSet<NodeId>, own_id: NodeId) -> bool {
    let majority = voters.len() / 2 + 1;
    let is_only_voter = voters.iter().all(|voter| *voter == own_id);
    is_only_voter || voters.intersection(responded).count() + majority > voters.len()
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
