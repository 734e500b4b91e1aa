//! Checks each replacement of a voter by the autopilot against what the simulation knows about the nodes.
//!
//! The simulated operator changes one voter at a time. So a change that both gives and takes a vote is the
//! autopilot's.

use super::Violations;
use node::autopilot::AutopilotSettings;
use node::raft::{NodeId, RaftStatus};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// The time by which the checker may notice something later than the leader.
const TOLERANCE: Duration = Duration::from_millis(200);
/// The longest time from a learner's last status to the change that gives it a vote.
const MAX_STATUS_AGE: Duration = Duration::from_secs(2);

/// What was seen of one leader in one term.
struct Tenure {
    since: Instant,
    status: RaftStatus,
    membership_since: Instant,
}

/// The time for which a node has run without a break.
#[derive(Clone, Copy)]
struct Uptime {
    incarnation: u32,
    since: Instant,
    until: Instant,
}

/// The observations of the checker.
#[derive(Default)]
pub struct Replacements {
    /// By the leader and its term.
    tenures: BTreeMap<(NodeId, u64), Tenure>,
    uptimes: BTreeMap<NodeId, Vec<Uptime>>,
    /// The number of replacements that were seen to begin.
    pub count: u64,
}

impl Replacements {
    /// Notes that a node runs.
    pub fn record_running(&mut self, node: NodeId, incarnation: u32) {
        let now = Instant::now();
        let uptimes = self.uptimes.entry(node).or_default();
        match uptimes.last_mut().filter(|uptime| uptime.incarnation == incarnation) {
            Some(uptime) => uptime.until = now,
            None => uptimes.push(Uptime { incarnation, since: now, until: now }),
        }
    }

    /// Notes the status of a leader, and checks the replacement that it has just begun, if any.
    pub fn record_leader(&mut self, status: RaftStatus) -> Violations {
        let now = Instant::now();
        let key = (status.node, status.term);
        let Some(tenure) = self.tenures.get(&key) else {
            self.tenures.insert(key, Tenure { since: now, status, membership_since: now });
            return Violations::new();
        };
        if tenure.status.membership == status.membership {
            return Violations::new();
        }

        let before = &tenure.status.voters;
        let is_replacement = status.joint
            && status.old_voters == *before
            && !status.voters.is_subset(before)
            && !status.voters.is_superset(before);
        let violations = if is_replacement { self.check(tenure, &status) } else { Violations::new() };
        let since = tenure.since;
        self.count += u64::from(is_replacement);
        self.tenures.insert(key, Tenure { since, status, membership_since: now });
        violations
    }

    fn check(&self, tenure: &Tenure, status: &RaftStatus) -> Violations {
        let change =
            format!("node {} changes the voters {:?} to {:?}", status.node, status.old_voters, status.voters);
        let Some(settings) = AutopilotSettings::of(&status.members) else {
            return vec![format!("{change}, although the autopilot is off")];
        };
        let promoted: Vec<NodeId> = status.voters.difference(&status.old_voters).copied().collect();
        let promises = [
            ("one voter at a time", promoted.len() == 1 && status.voters.len() == status.old_voters.len()),
            ("only named nodes vote", promoted.iter().all(|node| settings.may_vote.contains_key(node))),
            (
                "the learner is steady",
                promoted.iter().all(|node| self.has_run_for(*node, settings.steady_for)),
            ),
            (
                "the leader has seen the whole absence",
                tenure.since.elapsed() + TOLERANCE >= settings.replace_after,
            ),
            ("no change is under way", tenure.membership_since.elapsed() + TOLERANCE >= settings.steady_for),
        ];
        let broken = promises.into_iter().filter(|(_, is_kept)| !is_kept);
        broken.map(|(promise, _)| format!("{change}, against the promise: {promise}")).collect()
    }

    /// True if a node has run for so long without a break, until just now.
    fn has_run_for(&self, node: NodeId, time: Duration) -> bool {
        let mut uptimes = self.uptimes.get(&node).into_iter().flatten();
        uptimes.any(|uptime| {
            uptime.until.elapsed() <= MAX_STATUS_AGE && uptime.until - uptime.since + TOLERANCE >= time
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use node::raft::consensus::Role;
    use node::raft::{AutopilotEligibility, Member};

    /// The status of a leader that replaces voter 3 by a learner. Only node 4 may vote.
    fn replacing_by(learner: NodeId) -> RaftStatus {
        let eligibility =
            Some(AutopilotEligibility { lead_priority: 0, replace_after_ms: 60_000, steady_for_ms: 60_000 });
        RaftStatus {
            node: 1,
            role: Role::Leader,
            term: 1,
            leader: Some(1),
            last_log: 0,
            committed: 0,
            applied: 0,
            snapshot: 0,
            purged: 0,
            voters: [1, 2, learner].into(),
            old_voters: [1, 2, 3].into(),
            joint: true,
            membership: None,
            members: [(4, Member { eligibility, ..Member::default() })].into(),
            matched: BTreeMap::new(),
            responsive: [].into(),
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_hasty_replacement_and_one_by_an_unnamed_node_are_found() {
        let mut checker = Replacements::default();
        let tenure =
            Tenure { since: Instant::now(), status: replacing_by(4), membership_since: Instant::now() };
        checker.record_running(4, 1);
        assert_eq!(checker.check(&tenure, &replacing_by(4)).len(), 3);

        tokio::time::sleep(Duration::from_secs(60)).await;
        checker.record_running(4, 1);
        assert_eq!(checker.check(&tenure, &replacing_by(4)), Violations::new());
        assert!(checker.check(&tenure, &replacing_by(5))[0].ends_with("only named nodes vote"));
    }
}
