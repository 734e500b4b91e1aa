//! The verdict of a node on itself, and the count of the voters that may fail.
//!
//! `gongji status`, `/readyz`, the console and the metrics all follow from this file. The verdict goes by progress: work
//! that waits, and does not move for five seconds. `tasks::progress` takes the samples. Nothing here waits for the state or
//! for a disk.

use parking_lot::Mutex;
use platform::NodeId;
use proto::v1::{Fitness, Margin};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;
use tokio::time::Instant;

/// The interval of the samples.
pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
/// The samples without progress after which work stands still. Samples are counted, because a process that was paused
/// has seen nothing.
const STALL_SAMPLES: u32 = 10;
/// The election timeouts without a leader after which a node is cut off.
pub(crate) const CUT_OFF_ELECTION_TIMEOUTS: u32 = 5;

/// Work that may wait.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StallDetector {
    /// A number that changes with each step of the work.
    progress: u64,
    /// The samples in a row in which work has waited, and `progress` was the same.
    stalled_samples: u32,
}

impl StallDetector {
    /// Takes a sample.
    pub fn sample(&mut self, is_pending: bool, progress: u64) {
        let stalled_samples =
            if is_pending && progress == self.progress { self.stalled_samples.saturating_add(1) } else { 0 };
        *self = StallDetector { progress, stalled_samples };
    }

    fn is_stalled(self) -> bool {
        self.stalled_samples >= STALL_SAMPLES
    }
}

/// Everything that a node waits for.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Stalls {
    /// The leader's answer to a question.
    pub read_index: StallDetector,
    /// A leader that does not say that it is stuck.
    pub leader: StallDetector,
    /// Calls of so many voters that they are a majority with this one.
    pub inbound_calls: StallDetector,
    /// Committed entries that are not applied.
    pub apply: StallDetector,
    /// On the leader: entries that are not committed, or a right clock.
    pub commit: StallDetector,
    /// Syncs of the log.
    pub sync: StallDetector,
    /// A look at the disk and the ledger.
    pub survey: StallDetector,
    /// On the leader: the first answers of the members.
    pub tenure: StallDetector,
}

impl Stalls {
    /// True if no leader has answered for longer than an election takes on sound disks.
    pub fn is_cut_off(&self, election_timeout: Duration) -> bool {
        self.read_index.is_stalled()
            && SAMPLE_INTERVAL * self.read_index.stalled_samples
                >= election_timeout * CUT_OFF_ELECTION_TIMEOUTS
    }

    /// True if this node has led for so long that all members could have answered it.
    pub fn is_settled(&self) -> bool {
        self.tenure.stalled_samples >= STALL_SAMPLES / 2
    }
}

/// The progress of this node.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    pub stalls: Mutex<Stalls>,
    /// True while a question to the leader is open.
    pub is_read_index_pending: AtomicBool,
    /// The committed index in the leader's last answer.
    pub committed: AtomicU64,
    /// The verdicts of the other nodes.
    pub peer_verdicts: PeerVerdicts,
}

/// The facts that count at once.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Facts {
    pub election_timeout: Duration,
    pub is_removed: bool,
    /// It may not vote, because its log may lack what it has acknowledged.
    pub is_barred: bool,
    /// A snapshot is being read. Votes wait meanwhile.
    pub is_installing: bool,
    /// A snapshot arrives, or did so lately.
    pub is_receiving: bool,
    /// It takes itself for the leader, but no majority hears it.
    pub has_lost_quorum: bool,
}

/// The verdict. Of several reasons, it names the one that explains the others.
pub(crate) fn verdict(facts: Facts, stalls: &Stalls) -> Fitness {
    // A node whose peers are gone gets no calls either.
    let has_leader = stalls.read_index.stalled_samples < STALL_SAMPLES / 2;
    match facts {
        Facts { is_removed: true, .. } => Fitness::Removed,
        Facts { is_barred: true, .. } => Fitness::Barred,
        Facts { is_installing: true, .. } => Fitness::Installing,
        Facts { is_receiving: true, .. } if stalls.apply.is_stalled() || !has_leader => Fitness::Installing,
        _ if stalls.inbound_calls.is_stalled() && has_leader => Fitness::Uncalled,
        _ if stalls.apply.is_stalled() => Fitness::NotApplying,
        _ if stalls.commit.is_stalled() && !facts.has_lost_quorum => Fitness::NotDeciding,
        _ if stalls.sync.is_stalled() || stalls.survey.is_stalled() => Fitness::DiskHangs,
        _ if facts.has_lost_quorum
            || stalls.is_cut_off(facts.election_timeout)
            || stalls.leader.is_stalled() =>
        {
            Fitness::CutOff
        }
        _ => Fitness::Fit,
    }
}

/// The reason for people, with the next step. None for a node that is fit, or does not tell.
pub(crate) fn reason(fitness: Fitness) -> Option<&'static str> {
    Some(match fitness {
        Fitness::Unspecified | Fitness::Fit => return None,
        Fitness::Removed => "it was removed from the cluster",
        Fitness::Barred => "it does not vote until the other voters have confirmed its log",
        Fitness::Installing => "it does not vote until it has installed the ledger",
        Fitness::Uncalled => "it runs, but cannot be called: check the way to its port for other nodes",
        Fitness::NotApplying => {
            "it applies no log entries, although some are committed: check its disk and its line"
        }
        Fitness::NotDeciding => {
            "it leads, but decides nothing: check the disks, lines and clocks of the voters"
        }
        Fitness::DiskHangs => "its disk does not answer: check the disk (dmesg, iostat -x 5)",
        Fitness::CutOff => "it reaches no leader that works: check the other voters, and the way to them",
        Fitness::LeftBehind => {
            "the leader does not hear it, or it is far behind: check its disk and its line"
        }
    })
}

/// True unless a node is known to be unfit. Nodes before version 0.3.0 do not tell.
pub(crate) fn counts_as_fit(fitness: Fitness) -> bool {
    matches!(fitness, Fitness::Unspecified | Fitness::Fit)
}

/// The verdict on a node, with that of its leader.
pub(crate) fn with_leader_view(own: Fitness, is_left_behind: bool) -> Fitness {
    if counts_as_fit(own) && is_left_behind { Fitness::LeftBehind } else { own }
}

/// Counts the voters that may fail. `answers` has the verdicts on the nodes that answer. The count is negative if, and only
/// if, payments have stopped.
pub(crate) fn margin(
    voters: &BTreeSet<NodeId>,
    responses: &BTreeMap<NodeId, Fitness>,
    leader: Option<NodeId>,
) -> Margin {
    let verdicts = || voters.iter().filter_map(|voter| responses.get(voter).copied());
    let needed = voters.len() as i32 / 2 + 1;
    let reachable = verdicts().count() as i32;
    let unfit = verdicts().filter(|fitness| !counts_as_fit(*fitness)).count() as i32;
    let spare = reachable - unfit - needed;
    let spare = match leader.and_then(|leader| responses.get(&leader)) {
        _ if reachable < needed => reachable - needed,
        None => spare,
        // Voters that are unfit may still store its entries, and it needs no disk of its own for a majority.
        Some(Fitness::Unspecified | Fitness::Fit | Fitness::DiskHangs) => spare.max(0),
        Some(_) => spare.min(-1),
    };
    let voters = voters.len() as u32;
    Margin { voters, needed: needed as u32, reachable: reachable as u32, spare, unfit: unfit as u32 }
}

/// The last verdicts that the other nodes have told.
#[derive(Debug, Default)]
pub(crate) struct PeerVerdicts(Mutex<BTreeMap<NodeId, (Fitness, Option<Instant>)>>);

impl PeerVerdicts {
    /// Notes the answer of a node, or that it gave none.
    pub fn record(&self, node: NodeId, response: Option<Fitness>) {
        let mut verdicts = self.0.lock();
        let known = verdicts.entry(node).or_default();
        *known = match response {
            Some(fitness) => (fitness, None),
            None => (known.0, known.1.or_else(|| Some(Instant::now()))),
        };
    }

    /// The last verdict of a node on itself.
    pub fn fitness(&self, node: NodeId) -> Fitness {
        self.0.lock().get(&node).map(|known| known.0).unwrap_or_default()
    }

    /// The moment from which all calls to a node have failed.
    pub fn failing_since(&self, node: NodeId) -> Option<Instant> {
        self.0.lock().get(&node)?.1
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Fitness::{CutOff, DiskHangs, Fit, Installing, NotApplying, Unspecified};

    const STALLED: StallDetector = StallDetector { progress: 0, stalled_samples: STALL_SAMPLES };

    #[test]
    fn only_work_that_waits_without_a_step_stands_still() {
        let is_stalled = |sample: fn(u64) -> (bool, u64)| {
            let mut detector = StallDetector::default();
            (0..100).map(sample).for_each(|(is_pending, progress)| detector.sample(is_pending, progress));
            detector.is_stalled()
        };
        assert!(is_stalled(|_| (true, 7)));
        assert!(!is_stalled(|_| (false, 7)), "nothing is to do");
        assert!(!is_stalled(|round| (true, round / 8)), "it is slow, and never done");
        assert!(!is_stalled(|round| (round < 99, 7)), "it has just ended");
    }

    #[test]
    fn the_verdict_names_the_reason_that_explains_the_others() {
        let healthy = Facts::default();
        let idle = Stalls::default();
        for (facts, stalls, expected) in [
            (healthy, idle, Fit),
            (Facts { is_removed: true, ..healthy }, Stalls { read_index: STALLED, ..idle }, Fitness::Removed),
            (Facts { is_barred: true, ..healthy }, idle, Fitness::Barred),
            (Facts { is_installing: true, ..healthy }, idle, Installing),
            (Facts { is_receiving: true, ..healthy }, Stalls { apply: STALLED, ..idle }, Installing),
            (Facts { is_receiving: true, ..healthy }, idle, Fit),
            (healthy, Stalls { inbound_calls: STALLED, apply: STALLED, ..idle }, Fitness::Uncalled),
            (healthy, Stalls { inbound_calls: STALLED, read_index: STALLED, ..idle }, CutOff),
            (healthy, Stalls { apply: STALLED, ..idle }, NotApplying),
            (healthy, Stalls { commit: STALLED, ..idle }, Fitness::NotDeciding),
            (Facts { has_lost_quorum: true, ..healthy }, Stalls { commit: STALLED, ..idle }, CutOff),
            (healthy, Stalls { sync: STALLED, ..idle }, DiskHangs),
            (healthy, Stalls { survey: STALLED, ..idle }, DiskHangs),
            (healthy, Stalls { leader: STALLED, ..idle }, CutOff),
            (
                Facts { election_timeout: Duration::from_secs(3), ..healthy },
                Stalls { read_index: STALLED, ..idle },
                Fit,
            ),
        ] {
            assert_eq!(verdict(facts, &stalls), expected, "{facts:?} {stalls:?}");
            assert_eq!(reason(expected).is_none(), counts_as_fit(expected));
        }
    }

    /// The count for three voters, of which the first ones answer. The fourth node is a learner.
    fn spare(responses: &[Fitness], leader: Option<NodeId>) -> i32 {
        margin(&(1..=3).collect(), &(1..).zip(responses.iter().copied()).collect(), leader).spare
    }

    #[test]
    fn one_may_fail_only_if_all_three_are_fit() {
        assert_eq!(spare(&[Fit, Fit, Fit, Installing], Some(1)), 1);
        assert_eq!(spare(&[Unspecified, Unspecified, Fit], Some(1)), 1, "old nodes do not tell");
        assert_eq!(spare(&[Fit, Fit, Installing, Fit], Some(1)), 0);
        assert_eq!(spare(&[Fit, Fit, with_leader_view(Unspecified, true)], Some(1)), 0);
        assert_eq!(with_leader_view(Installing, true), Installing, "a node knows its reason best");
        assert_eq!(spare(&[Fit, Fit], Some(1)), 0);
    }

    #[test]
    fn the_count_is_negative_when_payments_have_stopped() {
        assert_eq!(spare(&[CutOff], None), -1);
        assert_eq!(spare(&[CutOff, Installing], None), -2);
        assert_eq!(spare(&[NotApplying, Fit, Fit], Some(1)), -1);
        assert_eq!(spare(&[DiskHangs, Fit, Fit], Some(1)), 0);
        assert_eq!(spare(&[Fit, NotApplying, NotApplying], Some(1)), 0);
    }
}
