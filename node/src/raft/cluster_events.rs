//! Logs the events of the cluster: new leaders, membership changes, and unresponsive nodes.

use super::types::{NodeId, TypeConfig};
use openraft::RaftMetrics;
use openraft::async_runtime::Instant as _;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// The interval for checking the members.
const MEMBER_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A term, and its leader if one is known.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Leadership {
    term: u64,
    leader: Option<NodeId>,
}

/// The state of the cluster when it was last logged.
pub(super) struct ClusterEvents {
    node: NodeId,
    /// The time without an acknowledgement after which a node counts as unresponsive.
    unresponsive_after: Duration,
    leadership: Option<Leadership>,
    /// The members. The value is true for voters.
    members: Option<BTreeMap<NodeId, bool>>,
    unresponsive: BTreeSet<NodeId>,
    /// The time since which this node has been the leader.
    leader_since: Option<Instant>,
    last_member_check: Instant,
}

impl ClusterEvents {
    pub fn new(node: NodeId, unresponsive_after: Duration) -> ClusterEvents {
        ClusterEvents {
            node,
            unresponsive_after,
            leadership: None,
            members: None,
            unresponsive: BTreeSet::new(),
            leader_since: None,
            last_member_check: Instant::now(),
        }
    }

    /// Logs the changes since the last call.
    pub fn log_changes(&mut self, metrics: &RaftMetrics<TypeConfig>) {
        let term = metrics.current_term;
        let leader = metrics.current_leader;
        let leadership = Some(Leadership { term, leader });
        if self.leadership != leadership {
            self.leadership = leadership;
            self.unresponsive.clear();
            self.leader_since = (leader == Some(self.node)).then(Instant::now);
            match leader {
                Some(leader) if leader == self.node => tracing::info!(term, "leading"),
                Some(leader) => tracing::info!(term, leader, "following"),
                None => tracing::info!(term, "nobody leads"),
            }
        }

        // Metrics change with every entry, so the members are not checked each time.
        if self.last_member_check.elapsed() >= MEMBER_CHECK_INTERVAL {
            self.last_member_check = Instant::now();
            self.log_members(metrics);
            self.log_unresponsive(metrics);
        }
    }

    fn log_members(&mut self, metrics: &RaftMetrics<TypeConfig>) {
        let membership = metrics.membership_config.membership();
        let voters: BTreeSet<NodeId> = membership.voter_ids().collect();
        let members: BTreeMap<NodeId, bool> =
            membership.nodes().map(|(node, _)| (*node, voters.contains(node))).collect();
        // The first known membership is not a change.
        let Some(previous) = self.members.replace(members.clone()) else { return };
        for (&node, is_voter) in &members {
            match (previous.get(&node), is_voter) {
                (Some(was_voter), is_voter) if was_voter == is_voter => {}
                (_, true) => tracing::info!(node, "a node has become a voter"),
                (None, false) => tracing::info!(node, "a node has joined as a learner"),
                (Some(_), false) => tracing::info!(node, "a voter has become a learner"),
            }
        }
        for node in previous.keys().filter(|node| !members.contains_key(node)) {
            tracing::info!(node, "a node is no longer a member");
        }
    }

    /// On the leader: logs which nodes have stopped responding, and which respond again.
    fn log_unresponsive(&mut self, metrics: &RaftMetrics<TypeConfig>) {
        let (Some(since), Some(last_acks)) = (self.leader_since, &metrics.heartbeat) else { return };
        for (&node, at) in last_acks.iter().filter(|(node, _)| **node != self.node) {
            let silence = at.as_ref().map_or(since.elapsed(), |at| (**at).elapsed());
            if silence < self.unresponsive_after {
                if self.unresponsive.remove(&node) {
                    tracing::info!(node, "a node answers again");
                }
            } else if self.unresponsive.insert(node) {
                tracing::warn!(node, "a node does not answer");
            }
        }
        self.unresponsive.retain(|node| last_acks.contains_key(node));
    }
}
