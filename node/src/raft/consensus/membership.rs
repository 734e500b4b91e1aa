//! Membership changes and leadership transfer.
//!
//! A node joins as a learner, is promoted to a voter, and is demoted again before it is removed. Each change
//! takes the [`RaftStatus`] that its caller has checked, and fails if the membership has changed since.

use super::{Consensus, RaftStatus};
use crate::raft::types::{InvalidData, Member, MembershipRecord, NodeId, TypeConfig, from_raft_log_id};
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{InitializeError, RaftError};
use openraft::raft::Precondition;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The maximum number of entries that a member may lack and still count as caught up.
pub(crate) const MAX_CAUGHT_UP_LAG: u64 = 1_000;
const FIRST_COMMIT_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The ids of removed members, from the membership in the state.
pub fn removed_nodes(membership: &[u8]) -> Result<BTreeSet<NodeId>, InvalidData> {
    MembershipRecord::decode(membership).map(|record| record.removed().clone())
}

impl RaftStatus {
    /// On the leader: true if a member is responsive and has nearly all of the log.
    pub fn is_caught_up(&self, node: NodeId) -> bool {
        if node == self.node {
            return true;
        }
        let matched = self.matched.get(&node).copied().unwrap_or(0);
        let lag = self.last_log.saturating_sub(matched);
        self.responsive.contains(&node) && lag <= MAX_CAUGHT_UP_LAG
    }

    /// On the leader: true if an earlier leader has written the current membership.
    pub fn is_membership_inherited(&self) -> bool {
        let written = self.membership.as_ref().map(from_raft_log_id);
        written.is_some_and(|at| at.term != self.term || at.node != self.node)
    }
}

impl Consensus {
    /// Forms a new cluster of these voters. This node must be one of them.
    pub async fn initialize(&self, voters: BTreeMap<NodeId, Member>) -> Result<(), String> {
        match self.raft.initialize(voters).await {
            Ok(()) => Ok(()),
            Err(RaftError::APIError(InitializeError::NotAllowed(_))) => {
                Err("this node is part of a cluster already".into())
            }
            Err(error) => Err(error.to_string()),
        }
    }

    /// Adds a learner. Returns the index of the new membership once it is committed. The learner
    /// catches up later.
    pub async fn add_learner(
        &self,
        node: NodeId,
        member: Member,
        observed: &RaftStatus,
    ) -> Result<u64, String> {
        self.change_membership(ChangeMembers::AddNodes(BTreeMap::from([(node, member)])), observed).await
    }

    /// Changes the addresses of a member.
    pub async fn set_member(
        &self,
        node: NodeId,
        member: Member,
        observed: &RaftStatus,
    ) -> Result<u64, String> {
        self.set_members(BTreeMap::from([(node, member)]), observed).await
    }

    /// Changes the entries of members.
    pub async fn set_members(
        &self,
        members: BTreeMap<NodeId, Member>,
        observed: &RaftStatus,
    ) -> Result<u64, String> {
        self.change_membership(ChangeMembers::SetNodes(members), observed).await
    }

    /// Makes these members the voters, and all others learners. With the voters of `observed`, it finishes a
    /// change that was interrupted.
    pub async fn set_voters(&self, voters: BTreeSet<NodeId>, observed: &RaftStatus) -> Result<u64, String> {
        self.change_membership(ChangeMembers::ReplaceAllVoters(voters), observed).await
    }

    /// Turns a learner into a voter.
    pub async fn promote(&self, node: NodeId, observed: &RaftStatus) -> Result<u64, String> {
        self.change_membership(ChangeMembers::AddVoterIds(BTreeSet::from([node])), observed).await
    }

    /// Turns a voter into a learner.
    pub async fn demote(&self, node: NodeId, observed: &RaftStatus) -> Result<u64, String> {
        self.change_membership(ChangeMembers::RemoveVoters(BTreeSet::from([node])), observed).await
    }

    /// Removes a learner from the cluster.
    pub async fn remove(&self, node: NodeId, observed: &RaftStatus) -> Result<u64, String> {
        self.change_membership(ChangeMembers::RemoveNodes(BTreeSet::from([node])), observed).await
    }

    /// Changes the membership, unless it has changed since `observed`. Returns the index of the last step.
    async fn change_membership(
        &self,
        change: ChangeMembers<NodeId, Member>,
        observed: &RaftStatus,
    ) -> Result<u64, String> {
        // A new leader may change nothing until it has committed an entry of its own. If that takes long,
        // openraft refuses.
        let established = async {
            while self.state.applied().log.is_none_or(|last| last.term < observed.term) {
                tokio::time::sleep(FIRST_COMMIT_POLL_INTERVAL).await;
            }
        };
        _ = tokio::time::timeout(self.election_timeout, established).await;

        let raft = self.raft.clone();
        let unchanged =
            Precondition::<TypeConfig>::LastMembershipLogId { last_membership_log_id: observed.membership };
        // A demoted voter stays a member, as a learner.
        let retain = true;
        // The change has a task of its own. If the caller goes away between its two steps, the cluster
        // must not stay in joint consensus.
        let task = host::spawn(async move { raft.change_membership_if(change, retain, [unchanged]).await });
        match task.await {
            Ok(Ok(written)) => Ok(written.log_id.index),
            Ok(Err(error)) => Err(error.to_string()),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Waits until this node knows another leader than `leader`, and returns it.
    pub async fn wait_for_other_leader(&self, leader: NodeId) -> NodeId {
        let mut receiver = self.raft.server_metrics();
        loop {
            let known = receiver.borrow_watched().current_leader;
            if let Some(other) = known.filter(|known| *known != leader) {
                return other;
            }
            if WatchReceiver::changed(&mut receiver).await.is_err() {
                // Consensus has stopped, so there will be no other leader.
                std::future::pending::<()>().await;
            }
        }
    }
}
