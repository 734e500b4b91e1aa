//! The autopilot in a simulation. In some seeds it is on from the start, and each replacement is checked.
//!
//! When all faults are over, a voter of the sound cluster dies. It must be replaced in time, with short
//! pauses only. It must stay a learner when it comes back, and the lead must go to the preferred node.

use super::{RECOVERY_TIMEOUT, SUPERVISE_INTERVAL, Simulation};
use crate::note;
use crate::sim::checker::replacements::Replacements;
use crate::sim::config::AutopilotTimes;
use crate::sim::machine::CrashKind;
use crate::sim::random::{rng, stream};
use node::autopilot::AutopilotSettings;
use node::raft::consensus::Role;
use node::raft::{NodeId, RaftStatus};
use node::trust::identity::Identity;
use proto::v1::SetAutopilotRequest;
use proto::v1::cluster_server::Cluster;
use rand::RngExt;
use rand::seq::IteratorRandom;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// The longest time for a payment, from the death of a voter until its replacement and the return of the
/// lead.
const MAX_PAUSE: Duration = Duration::from_secs(3);
/// The time that the autopilot may need beyond those in its settings, for an election and for its samples.
const GRACE_PERIOD: Duration = Duration::from_secs(10);
/// The time between two payments, or two attempts of the operator.
const INTERVAL: Duration = Duration::from_millis(200);

/// What the autopilot has done in a simulation.
#[derive(Clone, Copy, Debug, Default)]
pub struct AutopilotReport {
    /// The replacements that were checked.
    pub replacements: u64,
    /// Those of them in a sound cluster, during which the payments were timed.
    pub timed: u64,
    /// The time of the slowest of those payments.
    pub slowest: Duration,
}

impl Simulation {
    /// Turns the autopilot on if the seed wants it. A node may have no vote, and one or two are preferred.
    pub(super) async fn start_autopilot(self: &Arc<Self>) {
        let Some(AutopilotTimes { replace_after, steady_for }) = self.injector.config.autopilot else {
            return;
        };
        node::host::spawn(self.clone().check_replacements());
        let mut rng = rng(self.injector.config.seed, stream::AUTOPILOT_CHECK);
        let mut nodes = self.nodes().all();
        if rng.random() {
            nodes.remove(rng.random_range(0..nodes.len()));
        }
        let may_vote =
            nodes.into_iter().map(|node| (node, rng.random_range(0..6u32).saturating_sub(3))).collect();
        self.set_autopilot(Some(AutopilotSettings { may_vote, replace_after, steady_for })).await;
    }

    /// Watches all leaders for replacements.
    async fn check_replacements(self: Arc<Self>) {
        let mut checker = Replacements::default();
        while !self.stopped.load(Ordering::Relaxed) && !self.replaces_voters.load(Ordering::Relaxed) {
            for id in self.nodes().up() {
                let Some((node, _)) = self.nodes().node(id) else { continue };
                checker.record_running(
                    id,
                    self.nodes().with_node(id, |node| node.incarnation).unwrap_or_default(),
                );
                let status = node.consensus().status();
                if status.role == Role::Leader {
                    for violation in checker.record_leader(status) {
                        self.report_violation("autopilot", &violation);
                    }
                }
            }
            self.autopilot.lock().replacements = checker.count;
            sleep(SUPERVISE_INTERVAL).await;
        }
    }

    /// Sets the autopilot as an operator does, until a leader confirms it.
    async fn set_autopilot(&self, settings: Option<AutopilotSettings>) {
        note!(self.trace(), "the autopilot is set to {settings:?}");
        let attempts = async {
            while !self.try_set_autopilot(settings.clone()).await {
                sleep(INTERVAL).await;
            }
        };
        if timeout(RECOVERY_TIMEOUT, attempts).await.is_err() {
            self.report_violation("autopilot", &format!("it cannot be set: {}", self.describe_nodes()));
        }
    }

    async fn try_set_autopilot(&self, mut settings: Option<AutopilotSettings>) -> bool {
        let Some((leader, machine)) = self.nodes().leader_node() else { return false };
        let members = leader.consensus().status().members;
        settings
            .iter_mut()
            .for_each(|settings| settings.may_vote.retain(|node, _| members.contains_key(node)));
        let autopilot = settings.map(|settings| settings.to_proto());
        let mut request = tonic::Request::new(SetAutopilotRequest { autopilot });
        request.extensions_mut().insert(Identity::Anyone);
        let service = leader.cluster_service();
        drop(leader);
        machine.run(async move { service.set_autopilot(request).await.is_ok() }).await == Some(true)
    }

    /// Checks a replacement in the sound cluster, and then turns the autopilot off, so that the log comes to
    /// rest.
    pub(super) async fn check_autopilot(&self) {
        let Some(times) = self.injector.config.autopilot else { return };
        self.set_autopilot(None).await;
        if self.violations.lock().is_empty()
            && let Some(status) = self.sound_cluster()
        {
            if let Err(violation) = self.lose_voter(times, status).await {
                self.report_violation("autopilot", &format!("{violation}: {}", self.describe_nodes()));
            }
            self.heal();
            self.set_autopilot(None).await;
            self.wait_for_catch_up().await;
        }
    }

    pub(super) fn is_healthy(&self, node: NodeId) -> bool {
        self.nodes().with_node(node, |sim_node| sim_node.is_healthy()) == Some(true)
    }

    /// The leader's status, if all voters are healthy, and a healthy learner could replace any of them.
    fn sound_cluster(&self) -> Option<RaftStatus> {
        let status = self.leader_status()?;
        let province = |node: &NodeId| node / 1_000_000;
        let is_candidate = |node: &NodeId| {
            let beside = status.voters.iter().filter(|voter| province(voter) == province(node)).count();
            !status.voters.contains(node) && self.is_healthy(*node) && (beside + 1) * 2 < status.voters.len()
        };
        let is_sound = status.voters.contains(&status.node)
            && status.voters.iter().all(|voter| self.is_healthy(*voter))
            && status.members.keys().any(is_candidate);
        (is_sound && self.injector.running_changes.load(Ordering::Relaxed) == 0).then_some(status)
    }

    /// The status of the leader, unless its voters are being changed.
    pub(super) fn leader_status(&self) -> Option<RaftStatus> {
        Some(self.nodes().leader_node()?.0.consensus().status()).filter(|status| !status.joint)
    }

    /// Kills a voter, half of the time the leader, and brings it back when it has been replaced.
    async fn lose_voter(&self, times: AutopilotTimes, before: RaftStatus) -> Result<(), String> {
        let AutopilotTimes { replace_after, steady_for } = times;
        let mut rng = rng(self.injector.config.seed, stream::AUTOPILOT_CHECK);
        let any_voter = before.voters.iter().copied().choose(&mut rng);
        let victim = any_voter.filter(|_| rng.random()).unwrap_or(before.node);
        let survivors: Vec<NodeId> = before.voters.iter().copied().filter(|voter| *voter != victim).collect();
        let preferred = survivors[rng.random_range(0..survivors.len())];

        let healthy = before.members.keys().copied().filter(|node| self.is_healthy(*node));
        let may_vote = healthy.map(|node| (node, u32::from(node == preferred))).collect();
        let settings = AutopilotSettings { may_vote, replace_after, steady_for };
        let patience = replace_after + settings.cooldown() + GRACE_PERIOD;
        self.set_autopilot(Some(settings)).await;

        note!(self.trace(), "node {victim} dies, and node {preferred} is preferred");
        let died = Instant::now();
        self.nodes().with_node(victim, |sim_node| sim_node.down_until = Some(died + RECOVERY_TIMEOUT * 2));
        self.nodes().crash(victim, CrashKind::Kill).await;
        let is_replaced = |status: &RaftStatus| !status.voters.contains(&victim);
        let limit = (replace_after + steady_for) * 2 + GRACE_PERIOD;
        let after =
            self.pay_until(&survivors, limit, is_replaced).await?.ok_or("the dead voter is not replaced")?;
        let kept: BTreeSet<NodeId> = after.voters.intersection(&before.voters).copied().collect();
        if died.elapsed() < replace_after
            || after.voters.len() != before.voters.len()
            || !kept.iter().eq(&survivors)
        {
            return Err(format!("the voters are {:?} after {:?}", after.voters, died.elapsed()));
        }
        self.autopilot.lock().timed += 1;

        self.nodes().with_node(victim, |sim_node| sim_node.down_until = None);
        self.pay_until(&survivors, patience, |status| status.node == preferred)
            .await?
            .ok_or("the lead stays away")?;
        let term = self.leader_status().map(|status| status.term);
        let has_moved = |status: &RaftStatus| status.voters != after.voters || Some(status.term) != term;
        match self.pay_until(&survivors, (replace_after + steady_for) * 2, has_moved).await? {
            Some(_) => Err("the voters or the leader change again".into()),
            None => Ok(()),
        }
    }

    /// Makes payments at these nodes until the leader's status meets a condition, and returns that status.
    /// Returns none after `limit`, and fails if a payment is slow.
    async fn pay_until(
        &self,
        nodes: &[NodeId],
        limit: Duration,
        condition: impl Fn(&RaftStatus) -> bool,
    ) -> Result<Option<RaftStatus>, String> {
        let started = Instant::now();
        let mut first_node = 0;
        while started.elapsed() < limit {
            let latency = self.pay(nodes, first_node, MAX_PAUSE).await;
            let latency = latency.ok_or_else(|| format!("a payment has no answer after {MAX_PAUSE:?}"))?;
            {
                let mut report = self.autopilot.lock();
                report.slowest = report.slowest.max(latency);
            }
            if let Some(status) = self.leader_status().filter(&condition) {
                return Ok(Some(status));
            }
            first_node += 1;
            sleep(INTERVAL).await;
        }
        Ok(None)
    }
}
