//! The faults of the chaos test, and their coverage: the phases of the cluster that each has met.

use crate::sim::coverage::{PHASES, Phase};
use clap::ValueEnum;
use std::collections::BTreeMap;
use std::fmt::Write;

/// A fault. It counts once it is seen to be active: in the phase of the cluster when it struck, and
/// in all phases from then on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
#[value(rename_all = "PascalCase")]
pub enum Fault {
    /// Kill the leader (SIGKILL).
    KillLeader,
    /// Kill a follower (SIGKILL).
    KillFollower,
    /// Kill all nodes at once (SIGKILL).
    KillAll,
    /// Restart all nodes with SIGTERM, one after another.
    RollingRestart,
    /// Pause the leader (SIGSTOP) until another node leads.
    PauseLeader,
    /// Pause a follower (SIGSTOP) for a few seconds.
    PauseFollower,
    /// Separate the leader from all others. Clients still reach it.
    LeaderAlone,
    /// Separate two nodes from the rest.
    Split,
    /// Separate the leader in one direction only.
    OneWay,
    /// Bar all calls of nodes to the leader, and then all calls of the next leader.
    BarredCalls,
    /// Cut and restore links of the leader, again and again.
    Flapping,
    /// Delay all messages between nodes.
    Delay,
    /// Limit the leader's links to a few kilobytes a second.
    SlowLink,
    /// Let connections to a node open without transferring data.
    HalfOpen,
    /// Break connections in the middle of a frame.
    BrokenFrame,
    /// Flip bits in the traffic between nodes.
    WireFlip,
    /// Separate a node until the others have purged their logs, so that it needs a snapshot.
    LongAbsence,
    /// Set the leader's clock ahead by days.
    ClockAhead,
    /// Set the leader's clock back by days.
    ClockBack,
    /// Stop reading the leader's log output.
    StuckLog,
    /// Fill a node's disk.
    FullDisk,
    /// Flip a byte in the files of a stopped node, or make it unreadable.
    FileFlip,
    /// Kill all nodes, tear the last write of most logs, and damage each log at another entry.
    DamagedLogs,
    /// Delay every sync of a node.
    SlowSync,
    /// Delay every sync of all nodes by up to 800 ms, and kill the leader meanwhile.
    SlowDisks,
    /// Let the leader's journal hang, and then all syncs of the next leader.
    HungDisk,
    /// Fail a sync of a node.
    FailedSync,
    /// Fail the syncs of all nodes until most have stopped, and then the reads of their next start. Once, let
    /// such reads hang.
    Blink,
    /// Let syncs of a node succeed without being made, and then kill it.
    LyingSync,
    /// Delete a voter's disk, and start it as a new node.
    LostDisk,
    /// Replace a voter's data directory by an older copy.
    OldCopy,
    /// Limit a node's open files, and use up its connections.
    FewFiles,
    /// Send more batches than the cluster can decide.
    Overload,
    LearnerAdded,
    Promoted,
    Demoted,
    Removed,
    /// Kill a voter until the autopilot has replaced it, and the leader in the middle of that.
    Replaced,
}

/// Counts the injections of each fault, and its effects in each phase.
#[derive(Clone, Debug, Default)]
pub struct FaultCoverage {
    injected: BTreeMap<Fault, u64>,
    effects: BTreeMap<(Fault, Phase), u64>,
    skipped: BTreeMap<Fault, String>,
}

impl FaultCoverage {
    /// Counts a fault that is injected.
    pub fn count_injection(&mut self, fault: Fault) {
        *self.injected.entry(fault).or_default() += 1;
    }

    /// Counts effects in a phase.
    pub fn hit(&mut self, fault: Fault, phase: Phase, times: u64) {
        if times > 0 {
            *self.effects.entry((fault, phase)).or_default() += times;
        }
    }

    /// Records a fault that is impossible here, with the reason.
    pub fn skip(&mut self, fault: Fault, reason: String) {
        self.skipped.insert(fault, reason);
    }

    /// The number of effects in a phase.
    pub fn hit_in(&self, fault: Fault, phase: Phase) -> u64 {
        self.effects.get(&(fault, phase)).copied().unwrap_or(0)
    }

    /// The number of effects in all phases.
    pub fn hits(&self, fault: Fault) -> u64 {
        PHASES.iter().map(|phase| self.hit_in(fault, *phase)).sum()
    }

    /// The number of injected faults.
    pub fn faults(&self) -> u64 {
        self.injected.values().sum()
    }

    /// Adds the counts of another pass.
    pub fn add(&mut self, other: &FaultCoverage) {
        for (fault, times) in &other.injected {
            *self.injected.entry(*fault).or_default() += times;
        }
        for ((fault, phase), times) in &other.effects {
            self.hit(*fault, *phase, *times);
        }
        self.skipped.extend(other.skipped.clone());
    }

    pub fn skipped(&self) -> Vec<Fault> {
        self.skipped.keys().copied().collect()
    }

    /// Faults and the phases that they never met, without skipped faults.
    pub fn missed(&self) -> Vec<(Fault, Phase)> {
        let cells = Fault::value_variants().iter().flat_map(|fault| PHASES.map(|phase| (*fault, phase)));
        let is_empty = |(fault, phase): &(Fault, Phase)| {
            // A fault that took effect once is possible here.
            let is_excused = self.skipped.contains_key(fault) && self.hits(*fault) == 0;
            !is_excused && !self.effects.contains_key(&(*fault, *phase))
        };
        cells.filter(is_empty).collect()
    }
}

impl std::fmt::Display for FaultCoverage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut text = format!("{:<16}{:>10}", "fault", "injected");
        for phase in PHASES {
            write!(text, "{:>10}", format!("{phase:?}").to_lowercase())?;
        }
        for fault in Fault::value_variants() {
            let injected = self.injected.get(fault).copied().unwrap_or(0);
            write!(text, "\n{:<16}{injected:>10}", format!("{fault:?}"))?;
            if let Some(reason) = self.skipped.get(fault) {
                write!(text, "  skipped: {reason}")?;
                continue;
            }
            for phase in PHASES {
                write!(text, "{:>10}", self.hit_in(*fault, phase))?;
            }
        }
        f.write_str(&text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cell_that_was_never_seen_is_missed() {
        let mut table = FaultCoverage::default();
        let faults = Fault::value_variants();
        assert_eq!(table.missed().len(), faults.len() * PHASES.len());
        for fault in faults.iter().copied() {
            table.count_injection(fault);
            for phase in PHASES {
                match (fault, phase) {
                    (Fault::KillAll, Phase::Electing) => table.hit(fault, phase, 0),
                    (Fault::FullDisk, _) => table.skip(fault, "no mounts".into()),
                    (Fault::SlowSync, Phase::Recovering) => table.skip(fault, "once no strace".into()),
                    _ => table.hit(fault, phase, 2),
                }
            }
        }
        let mut sum = FaultCoverage::default();
        sum.add(&table);
        sum.add(&table);
        let missed = [(Fault::KillAll, Phase::Electing), (Fault::SlowSync, Phase::Recovering)];
        assert_eq!(sum.missed(), missed, "injected faults must take effect, even if they were once skipped");
        assert_eq!(sum.skipped(), [Fault::FullDisk, Fault::SlowSync]);
        assert_eq!((sum.hits(Fault::Delay), sum.faults()), (16, 2 * faults.len() as u64));
        assert!(sum.to_string().contains("skipped: no mounts"), "{sum}");
    }
}
