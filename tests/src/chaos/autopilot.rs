//! The autopilot under chaos: the replacement of a dead voter, and all other faults with the autopilot on.

use super::fault::Fault;
use super::membership::{CHANGE_DELAY, RoleChange};
use super::nemesis::{FULL_JOURNAL_NODE, FaultResult, Nemesis, SERVE_TIMEOUT};
use super::net::from_to;
use super::proxy::Rule;
use crate::harness::wait_for;
use crate::sim::coverage::Phase;
use client::v1::Warning;
use rand::seq::IteratorRandom;
use std::collections::BTreeSet;

/// So short a time that many faults cost a voter its place.
const QUICK: &str = "--replace-after=3s";
/// With this time, the autopilot only finishes interrupted changes.
const PATIENT: &str = "--replace-after=1h";
const STEADY: &str = "--steady-for=1s";
/// The faults whose victim may lose its vote. The others change the voters themselves, or go on with their
/// victim as a voter.
const REPLACING_FAULTS: [Fault; 11] = [
    Fault::KillLeader,
    Fault::KillFollower,
    Fault::RollingRestart,
    Fault::PauseLeader,
    Fault::PauseFollower,
    Fault::LeaderAlone,
    Fault::OneWay,
    Fault::Delay,
    Fault::SlowLink,
    Fault::BrokenFrame,
    Fault::WireFlip,
];

impl Nemesis {
    /// Runs a fault while the autopilot is on and a learner stands by. Afterwards, the same nodes vote as
    /// before.
    pub(super) async fn run_fault_with_autopilot(&mut self, fault: Fault) {
        if self.permanent_learner().is_none() {
            self.join_learner().await;
        }
        let all = self.scenario.cluster.id_list(&self.scenario.cluster.node_indexes());
        if !REPLACING_FAULTS.contains(&fault) {
            self.scenario.cluster.set_autopilot(&["--may-vote", &all, PATIENT, STEADY]).await;
            return self.run_fault(fault).await;
        }

        let before = self.scenario.cluster.voters().await;
        self.scenario.cluster.set_autopilot(&["--may-vote", &all, QUICK, STEADY]).await;
        self.run_fault(fault).await;
        self.restore_voters(&before).await;
    }

    /// Turns the autopilot off, checks that it has kept the number of voters, and undoes its replacements.
    async fn restore_voters(&self, before: &BTreeSet<usize>) {
        self.scenario.cluster.set_autopilot(&["--off"]).await;
        let after = self.scenario.cluster.voters().await;
        assert_eq!(after.len(), before.len(), "[autopilot] the voters {before:?} have become {after:?}");
        for node_index in before.difference(&after) {
            eprintln!("the autopilot has replaced node {node_index}");
            self.change_role(*node_index, RoleChange::Promote, FULL_JOURNAL_NODE).await;
        }
        for node_index in after.difference(before) {
            self.change_role(*node_index, RoleChange::Demote, FULL_JOURNAL_NODE).await;
        }
    }

    /// Kills a voter, and then the leader that replaces it. The next leader must finish that. The lead must
    /// go to the new voter, which is preferred, and the old one must come back as a learner.
    pub(super) async fn replace_voter(&mut self) -> FaultResult {
        let status = self.scenario.cluster.status(FULL_JOURNAL_NODE).await.unwrap_or_default();
        if status.warnings().any(|warning| warning == Warning::Disk) {
            return Err("the disk is nearly full, so no learner is sound".into());
        }
        let spare = self.join_learner().await;
        let before = self.scenario.cluster.voters().await;
        let leader = self.scenario.cluster.leader().await;
        let followers = before.iter().copied().filter(|voter| ![leader, FULL_JOURNAL_NODE].contains(voter));
        let victim = followers.choose(&mut self.rng).expect("five voters or more");
        let spare_id = self.scenario.cluster.id_list(&[spare]);

        self.wait_until_serving().await;
        let active = self.monitor.activate(Fault::Replaced, self.monitor.phases());
        self.scenario.cluster.kill(victim);
        let settings = ["--may-vote", &spare_id, "--prefer-leader", &spare_id, QUICK, STEADY];
        self.scenario.cluster.set_autopilot(&settings).await;
        self.kill_leader_in_replacement(spare).await;
        let after = self.scenario.cluster.wait_until_replaced(victim).await;
        assert!(after.contains(&spare), "[autopilot] the voters {before:?} have become {after:?}");

        self.restart_node(victim).await;
        let cluster = &self.scenario.cluster;
        wait_for(SERVE_TIMEOUT, "the preferred node to lead", async || {
            (cluster.leader().await == spare).then_some(())
        })
        .await;
        assert_eq!(cluster.voters().await, after, "[autopilot] the voters change again");
        self.background_faults(Fault::Replaced, &cluster.running()).await;
        drop(active);

        self.restore_voters(&before).await;
        self.wait_until_removed(spare, FULL_JOURNAL_NODE).await;
        self.retire(spare);
        Ok(())
    }

    /// Slows the links down, and restarts the leader as soon as the learner has its vote, unless the change
    /// is over by then.
    async fn kill_leader_in_replacement(&mut self, learner: usize) {
        let cluster = &self.scenario.cluster;
        let all = cluster.running();
        self.proxy.set(&from_to(&all, &all), Rule::Delay(CHANGE_DELAY));
        let status = wait_for(SERVE_TIMEOUT, "the learner to get a vote", async || {
            cluster.status(learner).await.filter(|status| status.voter)
        })
        .await;

        let leader =
            cluster.nodes.iter().position(|node| node.id == status.leader).filter(|_| status.changing);
        leader.into_iter().for_each(|leader| self.scenario.cluster.kill(leader));
        self.proxy.clear_rules();
        if let Some(leader) = leader {
            eprintln!("node {leader} is killed in the middle of the replacement");
            self.monitor.coverage().hit(Fault::Replaced, Phase::Changing, 1);
            self.restart_node(leader).await;
        }
    }
}
