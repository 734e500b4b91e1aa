//! The health check: a node's verdict on its own fitness, and the number of voters that may still fail.
//!
//! `gongji status`, `/readyz`, the console and the metrics all follow from this file. The verdict goes by
//! stalls: work that is pending and makes no progress for five seconds. `tasks::progress` takes the samples.
//! Nothing here waits for the state or for a disk.

use host::NodeId;
use parking_lot::Mutex;
use proto::v1::{Fitness, Margin};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::time::Duration;
use tokio::time::Instant;

/// The interval of the samples.
pub(crate) const SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
/// The number of samples without progress after which work is stalled. Samples are counted instead of time,
/// because a process that was paused has observed nothing.
const STALL_SAMPLES: u32 = 10;
/// The election timeouts without a leader after which a node is cut off.
pub(crate) const CUT_OFF_ELECTION_TIMEOUTS: u32 = 5;

/// The progress of some repeated work, such as syncs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WorkProgress {
    /// True while a unit of the work is in progress.
    pub is_pending: bool,
    /// The number of units that have finished.
    pub finished: u64,
}

/// Detects work that is pending and makes no progress.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StallDetector {
    /// A number that changes with each step of the work.
    progress: u64,
    /// The number of consecutive samples in which work was pending, and `progress` was the same.
    stalled_samples: u32,
}

impl StallDetector {
    /// Takes a sample.
    pub fn sample(&mut self, is_pending: bool, progress: u64) {
        if is_pending && progress == self.progress {
            self.stalled_samples = self.stalled_samples.saturating_add(1);
        } else {
            self.stalled_samples = 0;
        }
        self.progress = progress;
    }

    /// The time for which the work has made no progress.
    pub fn stalled_for(self) -> Duration {
        SAMPLE_INTERVAL * self.stalled_samples
    }

    fn is_stalled(self) -> bool {
        self.stalled_samples >= STALL_SAMPLES
    }
}

/// A stall detector for everything that a node may wait for.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Stalls {
    /// Stalled while the leader does not answer a request for a read index.
    pub read_index: StallDetector,
    /// Stalled while the leader itself reports that it applies or commits nothing.
    pub leader: StallDetector,
    /// Stalled while this node and the voters that call it do not form a majority.
    pub inbound_calls: StallDetector,
    /// Stalled while committed entries are not applied.
    pub apply: StallDetector,
    /// On the leader: stalled while entries are not committed, or its clock is skewed.
    pub commit: StallDetector,
    /// Stalled while a sync of the log does not finish.
    pub sync: StallDetector,
    /// Stalled while the ledger waits for reads from disk, and none of them finishes.
    pub read: StallDetector,
    /// Stalled while a survey of the disk and the ledger does not finish.
    pub survey: StallDetector,
    /// On the leader: counts the samples since its election. This is a timer, not a fault.
    pub tenure: StallDetector,
}

impl Stalls {
    /// True if no leader has answered for longer than an election takes.
    pub fn is_cut_off(&self, election_timeout: Duration) -> bool {
        let stalled_for = self.read_index.stalled_for();
        self.read_index.is_stalled() && stalled_for >= election_timeout * CUT_OFF_ELECTION_TIMEOUTS
    }

    /// True if this node has led for so long that all members could have answered it.
    pub fn has_led_long_enough(&self) -> bool {
        self.tenure.stalled_samples >= STALL_SAMPLES / 2
    }
}

/// The progress of this node.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    pub stalls: Mutex<Stalls>,
    /// True while a request for a read index is open.
    pub is_read_index_pending: AtomicBool,
    /// The last read index that the leader has sent.
    pub committed: AtomicU64,
}

/// The facts that decide the verdict at once, without a stall.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct FitnessFacts {
    pub election_timeout: Duration,
    pub is_removed: bool,
    /// The node may not vote, because its log may lack what it has acknowledged.
    pub is_barred: bool,
    /// A snapshot is being verified or installed. Votes wait meanwhile.
    pub is_installing: bool,
    /// A snapshot is being received, or was recently.
    pub is_receiving: bool,
    /// The node regards itself as the leader, but its lease has expired.
    pub has_lost_quorum: bool,
}

/// The node's fitness. If several faults apply, returns the one that causes the others.
pub(crate) fn verdict(facts: FitnessFacts, stalls: &Stalls) -> Fitness {
    let has_leader = stalls.read_index.stalled_samples < STALL_SAMPLES / 2;
    let waits_for_snapshot = facts.is_receiving && (stalls.apply.is_stalled() || !has_leader);
    let is_cut_off =
        facts.has_lost_quorum || stalls.is_cut_off(facts.election_timeout) || stalls.leader.is_stalled();

    if facts.is_removed {
        Fitness::Removed
    } else if facts.is_barred {
        Fitness::Barred
    } else if facts.is_installing || waits_for_snapshot {
        Fitness::Installing
    } else if stalls.inbound_calls.is_stalled() && has_leader {
        // Without a leader, the peers may be down, which would explain the missing calls.
        Fitness::Uncalled
    } else if stalls.apply.is_stalled() {
        Fitness::NotApplying
    } else if stalls.commit.is_stalled() && !facts.has_lost_quorum {
        Fitness::NotDeciding
    } else if stalls.sync.is_stalled() || stalls.read.is_stalled() || stalls.survey.is_stalled() {
        Fitness::DiskHangs
    } else if is_cut_off {
        Fitness::CutOff
    } else {
        Fitness::Fit
    }
}

/// A readable reason why a node is unfit, with the next step. None for a node that is fit, or reports no
/// verdict.
pub(crate) fn reason(fitness: Fitness) -> Option<&'static str> {
    Some(match fitness {
        Fitness::Unspecified | Fitness::Fit => return None,
        Fitness::Removed => "it was removed from the cluster",
        Fitness::Starting => "it is starting",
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

/// True unless a node is known to be unfit. Nodes before version 0.3.0 report no verdict.
pub(crate) fn counts_as_fit(fitness: Fitness) -> bool {
    matches!(fitness, Fitness::Unspecified | Fitness::Fit)
}

/// A node's own verdict, completed by what its leader knows about its lag.
pub(crate) fn with_leader_view(own: Fitness, is_left_behind: bool) -> Fitness {
    if counts_as_fit(own) && is_left_behind { Fitness::LeftBehind } else { own }
}

/// Counts the voters that may still fail. `responses` has the verdicts on the nodes that respond. The count
/// is negative if, and only if, payments have stopped.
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
        // Such a leader still commits: unfit voters may store its entries, and a majority need not include
        // its own disk.
        Some(Fitness::Unspecified | Fitness::Fit | Fitness::DiskHangs) => spare.max(0),
        Some(_) => spare.min(-1),
    };
    let voters = voters.len() as u32;
    Margin { voters, needed: needed as u32, reachable: reachable as u32, spare, unfit: unfit as u32 }
}

/// The last verdicts that the peers have reported on themselves.
#[derive(Debug, Default)]
pub(crate) struct PeerVerdicts(Mutex<BTreeMap<NodeId, PeerVerdict>>);

#[derive(Debug, Default)]
struct PeerVerdict {
    fitness: Fitness,
    /// The time since which all calls to the peer have failed.
    failing_since: Option<Instant>,
}

impl PeerVerdicts {
    /// Records the response of a peer, or that it gave none.
    pub fn record(&self, node: NodeId, response: Option<Fitness>) {
        let mut verdicts = self.0.lock();
        let verdict = verdicts.entry(node).or_default();
        match response {
            Some(fitness) => *verdict = PeerVerdict { fitness, failing_since: None },
            None => {
                verdict.failing_since.get_or_insert_with(Instant::now);
            }
        }
    }

    /// The last verdict of a peer on itself.
    pub fn fitness(&self, node: NodeId) -> Fitness {
        self.0.lock().get(&node).map(|verdict| verdict.fitness).unwrap_or_default()
    }

    /// The peers to which the last call has failed.
    pub fn unreachable(&self) -> Vec<NodeId> {
        let verdicts = self.0.lock();
        verdicts
            .iter()
            .filter(|(_, verdict)| verdict.failing_since.is_some())
            .map(|(node, _)| *node)
            .collect()
    }

    /// The time since which all calls to a peer have failed.
    pub fn failing_since(&self, node: NodeId) -> Option<Instant> {
        self.0.lock().get(&node)?.failing_since
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Fitness::{CutOff, DiskHangs, Fit, Installing, NotApplying, Unspecified};

    const STALLED: StallDetector = StallDetector { progress: 0, stalled_samples: STALL_SAMPLES };

    #[test]
    fn only_pending_work_without_progress_is_stalled() {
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
        let healthy = FitnessFacts::default();
        let idle = Stalls::default();
        for (facts, stalls, expected) in [
            (healthy, idle, Fit),
            (
                FitnessFacts { is_removed: true, ..healthy },
                Stalls { read_index: STALLED, ..idle },
                Fitness::Removed,
            ),
            (FitnessFacts { is_barred: true, ..healthy }, idle, Fitness::Barred),
            (FitnessFacts { is_installing: true, ..healthy }, idle, Installing),
            (FitnessFacts { is_receiving: true, ..healthy }, Stalls { apply: STALLED, ..idle }, Installing),
            (FitnessFacts { is_receiving: true, ..healthy }, idle, Fit),
            (healthy, Stalls { inbound_calls: STALLED, apply: STALLED, ..idle }, Fitness::Uncalled),
            (healthy, Stalls { inbound_calls: STALLED, read_index: STALLED, ..idle }, CutOff),
            (healthy, Stalls { apply: STALLED, ..idle }, NotApplying),
            (healthy, Stalls { commit: STALLED, ..idle }, Fitness::NotDeciding),
            (FitnessFacts { has_lost_quorum: true, ..healthy }, Stalls { commit: STALLED, ..idle }, CutOff),
            (healthy, Stalls { sync: STALLED, ..idle }, DiskHangs),
            (healthy, Stalls { survey: STALLED, ..idle }, DiskHangs),
            (healthy, Stalls { leader: STALLED, ..idle }, CutOff),
            (
                FitnessFacts { election_timeout: Duration::from_secs(3), ..healthy },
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
