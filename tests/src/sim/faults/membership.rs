//! Membership changes and leadership transfers, as an operator requests them.

use super::FaultInjector;
use crate::note;
use crate::sim::actions::FaultAction;
use crate::sim::coverage::{FaultEffect, Phase};
use crate::sim::machine::CrashKind;
use node::raft::{DataDirId, NodeId};
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom, IteratorRandom};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The largest number of members that are not lost.
const MAX_NODES: usize = 9;
const MAX_VOTERS: usize = 7;
const MIN_VOTERS: usize = 3;
/// The time limit of a membership change.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(12);

impl FaultInjector {
    /// Starts a membership change or a leadership transfer in the background.
    pub(super) fn change_membership(self: &Arc<Self>, action: FaultAction, rng: &mut SmallRng) {
        let Some((node, machine)) = self.nodes.leader_node() else {
            return;
        };
        let is_concurrent = self.running_changes.load(Ordering::Relaxed) > 0;
        let phase = if is_concurrent { Phase::Changing } else { self.coverage.phase() };

        let status = node.consensus().status();
        let learners: Vec<NodeId> =
            status.members.keys().copied().filter(|member| !status.voters.contains(member)).collect();
        let is_lost = |node: &NodeId| self.nodes.is_lost(*node);
        let (lost, learners): (Vec<NodeId>, Vec<NodeId>) = learners.into_iter().partition(is_lost);
        let live_members = status.members.len() - lost.len();
        let lost_voter = status.voters.iter().copied().find(is_lost);

        let (target, fault) = match action {
            FaultAction::Add if live_members < MAX_NODES => {
                (Some(self.nodes.create_node()), FaultEffect::LearnerAdded)
            }
            FaultAction::Promote if status.voters.len() < MAX_VOTERS => {
                (learners.choose(rng).copied(), FaultEffect::Promoted)
            }
            FaultAction::Demote if lost_voter.is_some() => (lost_voter, FaultEffect::Demoted),
            FaultAction::Demote if status.voters.len() > MIN_VOTERS => {
                (status.voters.iter().copied().choose(rng), FaultEffect::Demoted)
            }
            FaultAction::Remove => (lost.first().or(learners.choose(rng)).copied(), FaultEffect::Removed),
            FaultAction::HandOver => (Some(status.node), FaultEffect::HandOver),
            _ => return,
        };
        let Some(target) = target else { return };
        note!(self.trace, "{action:?} of node {target} is requested at node {}", status.node);

        let this = self.clone();
        self.running_changes.fetch_add(1, Ordering::Relaxed);
        self.coverage.enter(Phase::Changing);
        node::host::spawn(async move {
            match action {
                FaultAction::Add => {
                    this.nodes.with_node(target, |sim_node| sim_node.joining = true);
                    this.nodes.start(target).await;
                }
                FaultAction::Remove => {
                    this.nodes.with_node(target, |sim_node| sim_node.leaving = true);
                }
                _ => {}
            }

            let consensus = node.consensus().clone();
            let member = this.nodes.member(target);
            drop(node);
            let old_leader = consensus.clone();
            let change = machine.run(async move {
                match action {
                    FaultAction::Add if member.instance == DataDirId::default() => {
                        Err("it was never up".into())
                    }
                    FaultAction::Add => consensus.add_learner(target, member, &consensus.status()).await,
                    FaultAction::Promote => consensus.promote(target, &consensus.status()).await,
                    FaultAction::Demote => consensus.demote(target, &consensus.status()).await,
                    FaultAction::Remove => consensus.remove(target, &consensus.status()).await,
                    _ => consensus.transfer_leadership(None, Duration::from_secs(2)).await,
                }
            });
            let changed = tokio::time::timeout(CHANGE_TIMEOUT, change).await.ok().flatten();

            let handed_over = || old_leader.status().leader.is_some_and(|leader| leader != target);
            let took_effect = match (&changed, action) {
                (Some(Ok(_)), FaultAction::HandOver) => handed_over(),
                (Some(Ok(_)), _) => true,
                _ => false,
            };
            let result = match changed {
                Some(Ok(_)) => "done".to_string(),
                Some(Err(error)) => this.nodes.strip_folder(&error),
                None => "no answer".to_string(),
            };
            note!(this.trace, "{action:?} of node {target}: {result}");

            if took_effect {
                this.coverage.hit_in(fault, phase);
                this.nodes.with_node(target, |sim_node| sim_node.joining = false);
            }
            this.running_changes.fetch_sub(1, Ordering::Relaxed);
            if took_effect && action == FaultAction::Remove {
                this.nodes.with_node(target, |sim_node| sim_node.lost = true);
                this.nodes.crash(target, CrashKind::Kill).await;
            }
        });
    }
}
