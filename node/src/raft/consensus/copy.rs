//! Lets a node whose disk came back from a copy vote only after it has caught up.
//!
//! The copy may lack votes and log entries that the node has acknowledged. With its help, a leader could be elected
//! that never saw a payment. But a majority has acknowledged each entry. So the node first asks the other voters for
//! their votes and their logs, until so many have answered that one of them must have every such entry. The end of the
//! longest log is the *floor*. Until this node's own log has reached it, the node does not stand for election, and votes
//! only for nodes whose log has reached it. A leader that was elected without this node's vote always has.

use super::Consensus;
use crate::raft::promises::Promise;
use crate::raft::types::{self, BadBytes, Member, MembershipBytes, NodeId, StoredMembership, VoteBytes};
use openraft::async_runtime::WatchReceiver;
use openraft::raft::VoteRequest;
use state::LogId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The longest time for another node's answer.
const TIMEOUT: Duration = Duration::from_secs(2);

/// The log that a node must have before it votes as usual.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Floor {
    /// Nothing more: its disk is no copy, or it has caught up.
    #[default]
    Reached,
    /// Not known until enough voters have answered.
    Unknown,
    /// This log entry.
    At(LogId),
}

/// Another node's vote and log, and the membership that it uses.
struct Told {
    log: Promise,
    membership: StoredMembership,
}

impl Consensus {
    /// Tells that this node's disk came back from a copy.
    pub fn begin_from_copy(&self) {
        *self.floor.lock() = Floor::Unknown;
    }

    /// True if this node must ask the other voters before it takes part.
    pub fn lacks_floor(&self) -> bool {
        *self.floor.lock() == Floor::Unknown
    }

    /// True until a node whose disk came back from a copy has caught up.
    pub fn is_below_floor(&self) -> bool {
        let mut floor = self.floor.lock();
        if let Floor::At(entry) = *floor
            && self.state.applied().log >= Some(entry)
        {
            *floor = Floor::Reached;
        }
        *floor != Floor::Reached
    }

    /// Asks the other voters for the floor. Returns true once it is known. From then on, this node follows no
    /// leader that it may have given up before.
    pub async fn find_floor(&self) -> bool {
        let ours = self.log.promise();
        let Some(told) = self.ask_for_logs().await else { return false };
        let vote = told.iter().map(|log| (log.term, log.node)).max().unwrap_or_default();
        let last = told.iter().filter_map(|log| log.last).max();
        if vote > (ours.term, ours.node) {
            // The node may have voted so. It votes so again, which tells nobody and binds only itself.
            let vote = VoteBytes { term: vote.0, node: vote.1, committed: false };
            let last_log_id = last.max(ours.last).map(types::log_id);
            let asked = VoteRequest { vote: vote.into(), last_log_id, leadership_transfer: true };
            if !self.raft.vote(asked).await.is_ok_and(|answer| answer.vote_granted) {
                return false;
            }
        }
        *self.floor.lock() = match last {
            Some(last) if ours.last < Some(last) => Floor::At(last),
            _ => Floor::Reached,
        };
        true
    }

    /// Refuses to vote for a node that may lack entries which this node has acknowledged and lost.
    pub(in crate::raft) fn check_candidate(
        &self,
        what: &'static str,
        last: Option<LogId>,
    ) -> Result<(), BadBytes> {
        // A leader that confirms its lead names no entry.
        let Some(last) = last.filter(|_| self.is_below_floor()) else { return Ok(()) };
        match *self.floor.lock() {
            Floor::At(floor) if last < floor => {
                let problem =
                    format!("this node's disk came back from a copy, and entry {} is known", floor.index);
                Err(types::bad(what, problem))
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
    async fn ask_for_logs(&self) -> Option<Vec<Promise>> {
        // The copy's membership may be old, too.
        let mut membership = self.stored_membership();
        loop {
            let others = membership.nodes().filter(|(node, _)| **node != self.node);
            let asked =
                others.map(|(node, member)| async move { Some((*node, self.ask_log(*node, member).await?)) });
            let told: BTreeMap<NodeId, Told> =
                futures::future::join_all(asked).await.into_iter().flatten().collect();
            let newest = told.values().map(|told| &told.membership).max_by_key(|found| *found.log_id());
            match newest.filter(|newest| newest.log_id() > membership.log_id()) {
                Some(newer) => membership = newer.clone(),
                None => {
                    let answered: BTreeSet<NodeId> = told.keys().copied().collect();
                    let configs = membership.get_joint_config();
                    let enough = configs.iter().all(|voters| is_enough(voters, &answered, self.node));
                    return enough.then(|| told.into_values().map(|told| told.log).collect());
                }
            }
        }
    }

    async fn ask_log(&self, node: NodeId, member: &Member) -> Option<Told> {
        let told = tokio::time::timeout(TIMEOUT, self.ask_briefly(node, member)).await.ok()??;
        let membership: MembershipBytes = types::decode("a membership", &told.membership).ok()?;
        Some(Told { log: Promise::from(&told.log?), membership: membership.into_stored().ok()? })
    }
}

/// True if each majority of the voters that contains `here` also contains one that has answered.
fn is_enough(voters: &BTreeSet<NodeId>, answered: &BTreeSet<NodeId>, here: NodeId) -> bool {
    let majority = voters.len() / 2 + 1;
    let is_alone = voters.iter().all(|voter| *voter == here);
    is_alone || voters.intersection(answered).count() + majority > voters.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_of_those_who_answered_has_each_entry() {
        let enough = |voters: u64, answered: u64| {
            let answered = (2..2 + answered).collect();
            is_enough(&(1..=voters).collect(), &answered, 1)
        };
        assert!(enough(1, 0), "nobody else votes");
        for (voters, needed) in [(2, 1), (3, 2), (4, 2), (5, 3), (7, 4)] {
            assert!(enough(voters, needed) && !enough(voters, needed - 1), "{voters} voters");
        }
    }
}
