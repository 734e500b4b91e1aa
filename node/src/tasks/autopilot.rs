//! Runs the [autopilot](crate::autopilot): samples the members while this node leads, and carries out each
//! decision.

use super::progress::Health;
use crate::autopilot::{Action, AutopilotSettings, AutopilotStatus, History, MemberStatuses, decide};
use crate::health::audit_log::AuditLog;
use crate::peers::{Peers, StatusDetail};
use crate::raft::{Consensus, NodeId, RaftStatus};
use parking_lot::Mutex;
use proto::v1::Fitness;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// The maximum interval between samples. It also applies while the autopilot is off.
const MAX_SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// The minimum number of samples within `replace_after` or `steady_for`, whichever is shorter.
const MIN_SAMPLES: u32 = 4;
/// How long to wait for an action. A membership change continues after this timeout.
const ACTION_TIMEOUT: Duration = Duration::from_secs(30);
/// The time for which a new leader is awaited. If the transfer fails, this node may be elected again, and
/// must go on sampling.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(5);
/// The name of the autopilot in the audit log.
const AUDIT_LOG_ACTOR: &str = "autopilot";

/// The task that runs the autopilot.
pub(crate) struct Autopilot {
    pub consensus: Consensus,
    pub peers: Arc<Peers>,
    pub health: Arc<Health>,
    pub audit_log: Option<Arc<AuditLog>>,
    /// What the autopilot has done on this node, and what it cannot do.
    pub status: Mutex<AutopilotStatus>,
}

impl Autopilot {
    pub async fn run(self: Arc<Self>) {
        let mut history = None;
        loop {
            sleep(sample_interval(&self.consensus.status())).await;
            history = self.sample(history).await;
            self.decide_and_execute(history.as_ref()).await;
        }
    }

    /// Adds a sample to the history. Returns none unless the autopilot is on and this node is a fit leader:
    /// an unfit leader would blame the others for its own fault.
    async fn sample(&self, history: Option<History>) -> Option<History> {
        let is_fit_leader = || self.consensus.leads() && self.health.fitness() == Fitness::Fit;
        // Every node records whether it leads, because the next leader asks for that.
        self.track_time_since_leading();
        if !is_fit_leader() {
            return None;
        }
        let reports = self.fetch_reports().await?;
        let status = self.consensus.status();
        is_fit_leader().then(|| {
            History::after(history, Instant::now(), status, &reports, self.track_time_since_leading())
        })
    }

    /// Asks the voters, and the learners that may vote, for their status. None if the autopilot is off.
    async fn fetch_reports(&self) -> Option<MemberStatuses> {
        let status = &self.consensus.status();
        AutopilotSettings::of(&status.members)?;
        let reports = self.peers.call_all(|node, member| async move {
            // A node that does not acknowledge the leader is absent anyway, and the call might wait for its
            // timeout.
            let is_relevant = status.voters.contains(&node) || member.eligibility.is_some();
            if !is_relevant || !status.responsive.contains(&node) {
                return None;
            }
            // Names an index, because the response to `NEWEST_DIGEST_INDEX` would carry the whole membership.
            self.peers.fetch_status(node, &member, status.applied, StatusDetail::Full).await.ok()
        });
        Some(reports.await)
    }

    /// Decides by the history, and carries the decision out.
    async fn decide_and_execute(&self, history: Option<&History>) {
        let decision = history
            .and_then(|history| Some(decide(&AutopilotSettings::of(&history.status().members)?, history)));
        let decision = decision.unwrap_or_default();
        self.report_missing_candidates(decision.without_candidate);
        let (Some(action), Some(history)) = (decision.action, history) else { return };

        // Recorded first, so that there is a trace if this node dies during the action.
        self.record(action, "begun");
        let outcome = timeout(ACTION_TIMEOUT, self.execute(action, history.status())).await;
        match outcome.unwrap_or_else(|_| Err("not decided yet".into())) {
            Ok(outcome) => {
                self.status.lock().count(action);
                self.record(action, &outcome);
            }
            Err(why) => self.record(action, &format!("not done: {why}")),
        }
    }

    /// Takes an action, and describes its result. A change fails if the members or the settings have changed
    /// since `observed`.
    async fn execute(&self, action: Action, observed: &RaftStatus) -> Result<String, String> {
        let mut voters = observed.voters.clone();
        match action {
            Action::HandOver { to } => {
                let leader = self.consensus.transfer_leadership(Some(to), HAND_OVER_TIMEOUT).await?;
                return Ok(format!("node/{leader} leads"));
            }
            Action::Replace { voter, learner } => {
                voters.remove(&voter);
                voters.insert(learner);
            }
            Action::Finish => {}
        }
        let index = self.consensus.set_voters(voters.clone(), observed).await?;
        Ok(format!("at index {index}, the voters are {voters:?}"))
    }

    /// Updates the warning about irreplaceable voters, and logs each new one.
    fn report_missing_candidates(&self, voters: BTreeSet<NodeId>) {
        let reported = std::mem::replace(&mut self.status.lock().without_candidate, voters.clone());
        for voter in voters.difference(&reported) {
            self.record(
                format!("replace the absent voter node/{voter}"),
                "not done: no learner can take its place",
            );
        }
    }

    /// Writes a line to the process log and to the audit log.
    fn record(&self, action: impl ToString, outcome: &str) {
        let action = action.to_string();
        tracing::warn!(action, outcome, "the autopilot steps in");
        if let Some(audit_log) = &self.audit_log {
            audit_log.record(AUDIT_LOG_ACTOR, &action, outcome);
        }
    }

    /// Records whether this node leads, and returns the time since it last lost or gave up the leadership.
    pub fn track_time_since_leading(&self) -> Option<Duration> {
        // The status is read under the lock, so that an older one never follows a newer one.
        let mut autopilot = self.status.lock();
        autopilot.observe_lead(Instant::now(), &self.consensus.status())
    }
}

fn sample_interval(status: &RaftStatus) -> Duration {
    let Some(settings) = AutopilotSettings::of(&status.members) else { return MAX_SAMPLE_INTERVAL };
    MAX_SAMPLE_INTERVAL.min(settings.replace_after.min(settings.steady_for) / MIN_SAMPLES)
}
