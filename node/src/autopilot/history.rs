//! The leader's observations: for how long each member has been absent or sound.
//!
//! Only time that this leader has watched counts. So a history begins with each term, and again after a gap
//! in its samples.

use crate::health::fitness;
use crate::raft::consensus::MAX_CAUGHT_UP_LAG;
use crate::raft::{NodeId, RaftStatus};
use proto::v1::{self as pb, Fitness, Warning};
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// The longest time between two samples of one history. A longer gap means that the leader itself was
/// stalled.
const MAX_SAMPLE_GAP: Duration = Duration::from_secs(5);
/// The warnings that do not keep a node from voting or leading. All others do, also those of later versions.
const HARMLESS_WARNINGS: [Warning; 7] = [
    Warning::UntestedBackup,
    Warning::Archive,
    Warning::Backup,
    Warning::Certificate,
    Warning::Checkpoint,
    Warning::NoCandidate,
    Warning::Repair,
];

/// The responses of the members that have answered a request for their full status.
pub(crate) type MemberStatuses = BTreeMap<NodeId, pb::NodeStatusResponse>;

/// The condition of a member in one sample.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Condition {
    /// The cluster cannot count on it: it does not acknowledge the leader, is far behind, or is unfit.
    Absent,
    /// It takes part, but has a warning, gives no status, or has no link to a voter that takes part. It keeps
    /// its vote, but is neither promoted nor made leader.
    Impaired,
    /// It has caught up, is fit, and has no warning about its disk, its files or its clock.
    Sound,
}

impl Condition {
    fn of(node: NodeId, status: &RaftStatus, reports: &MemberStatuses) -> Condition {
        let alone = |node: NodeId| {
            Condition::alone(
                status.is_caught_up(node),
                reports.get(&node).and_then(|report| report.status.as_ref()),
            )
        };
        let cannot_call = |from: NodeId, to: NodeId| {
            reports.get(&from).is_some_and(|report| report.unreachable.contains(&to))
        };
        // Without the present leader, such a pair could not form a quorum.
        let is_parted_from = |&voter: &NodeId| {
            alone(voter) != Condition::Absent && (cannot_call(voter, node) || cannot_call(node, voter))
        };
        match alone(node) {
            Condition::Sound if status.voters.iter().any(is_parted_from) => Condition::Impaired,
            condition => condition,
        }
    }

    /// The condition of a member, whatever its links to the other followers are.
    fn alone(is_caught_up: bool, report: Option<&pb::NodeStatus>) -> Condition {
        let is_harmless =
            |warning: &i32| HARMLESS_WARNINGS.iter().any(|harmless| i32::from(*harmless) == *warning);
        match report {
            _ if !is_caught_up => Condition::Absent,
            None => Condition::Impaired,
            Some(report) if !Fitness::try_from(report.fitness).is_ok_and(fitness::counts_as_fit) => {
                Condition::Absent
            }
            Some(report) if report.lag > MAX_CAUGHT_UP_LAG => Condition::Impaired,
            Some(report) if !report.warnings.iter().all(is_harmless) => Condition::Impaired,
            Some(_) => Condition::Sound,
        }
    }
}

/// A condition that a member has had in all samples since some time.
#[derive(Clone, Debug)]
struct Streak {
    condition: Condition,
    since: Instant,
    /// The member's start time, if it has reported its status.
    started_at: Option<prost_types::Timestamp>,
}

/// The samples of one leader in one term.
#[derive(Debug)]
pub(crate) struct History {
    /// The state of consensus in the last sample.
    status: RaftStatus,
    /// The time of the last sample.
    now: Instant,
    /// The time of the first sample with the current membership.
    membership_since: Instant,
    streaks: BTreeMap<NodeId, Streak>,
    /// The time since any running node last lost or gave up leadership.
    lead_lost_ago: Option<Duration>,
}

impl History {
    /// Adds a sample to the history so far, or begins a new one. `led_ago` is the time since this node last
    /// lost the lead.
    pub fn after(
        earlier: Option<History>,
        now: Instant,
        status: RaftStatus,
        reports: &MemberStatuses,
        led_ago: Option<Duration>,
    ) -> History {
        let earlier = earlier
            .filter(|earlier| earlier.status.term == status.term && now - earlier.now <= MAX_SAMPLE_GAP);
        let membership_since = match &earlier {
            Some(earlier) if earlier.status.membership == status.membership => earlier.membership_since,
            _ => now,
        };

        let mut streaks = BTreeMap::new();
        for &node in status.members.keys().filter(|node| **node != status.node) {
            let report = reports.get(&node).and_then(|report| report.status.as_ref());
            let condition = Condition::of(node, &status, reports);
            let started_at = report.and_then(|report| report.started_at);
            // A node that has restarted between two samples is not steady. One that restarts all the time
            // stays absent.
            let continues = |streak: &&Streak| {
                streak.condition == condition
                    && (condition == Condition::Absent || streak.started_at == started_at)
            };
            let streak = earlier.as_ref().and_then(|earlier| earlier.streaks.get(&node)).filter(continues);
            streaks.insert(
                node,
                Streak { condition, since: streak.map_or(now, |streak| streak.since), started_at },
            );
        }

        let reported = reports.values().filter_map(|report| report.led_ago_ms).map(Duration::from_millis);
        History { status, now, membership_since, streaks, lead_lost_ago: reported.chain(led_ago).min() }
    }

    /// The state of consensus in the last sample.
    pub fn status(&self) -> &RaftStatus {
        &self.status
    }

    /// True if another member has been in this condition for at least `time`.
    pub(super) fn has_had_condition_for(&self, node: NodeId, condition: Condition, time: Duration) -> bool {
        self.streaks
            .get(&node)
            .is_some_and(|streak| streak.condition == condition && self.now - streak.since >= time)
    }

    /// The time for which this leader has seen the current membership.
    pub(super) fn membership_age(&self) -> Duration {
        self.now - self.membership_since
    }

    /// True if a running node has lost the lead, or given it up, within this time.
    pub(super) fn was_lead_lost_within(&self, time: Duration) -> bool {
        self.lead_lost_ago.is_some_and(|ago| ago < time)
    }
}
