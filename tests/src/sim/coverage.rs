//! Counts the faults that took effect, and the phase that the cluster was in.

use clap::ValueEnum;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;

/// An effect of a fault. It counts when it is seen, not when the fault is injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum FaultEffect {
    /// A message arrived much later than others.
    Delay,
    Loss,
    /// A single message arrived after one that was sent later.
    Reorder,
    /// A single message arrived twice.
    Duplicate,
    /// A message was lost at a partition that cuts both directions.
    Partition,
    /// A message was lost at a partition that cuts one direction.
    OneWay,
    /// A call was dropped, because calls are blocked in this direction.
    BarredCall,
    /// A process was killed.
    Kill,
    /// The power was cut while the node wrote its state.
    PowerCut,
    /// A power cut lost unsynced bytes of the log.
    TornLog,
    /// A power cut lost unsynced bytes or names of other files, or left zeros.
    TornFile,
    /// A node was away for so long that it received a snapshot.
    LongAbsence,
    /// A node started without its checkpoint.
    LostCheckpoint,
    /// A node started with a flipped bit in a file.
    BitFlip,
    /// A node started with a bad sector in a file.
    BadSector,
    /// A node started with a log that ends in a part of a record, and then zeros or old bytes.
    TornWrite,
    /// A voter lost its disk, and was started as a new node.
    LostDisk,
    /// A voter's disk was replaced by an older copy.
    OldCopy,
    /// A sync failed because the disk was full.
    DiskFull,
    /// After a full disk had refused a sync, some of the data was missing.
    HalfWrite,
    /// A sync took a hundred times as long as usual, or all disks were slow.
    SlowDisk,
    /// A sync of the log waited for a disk that hangs.
    HungLog,
    /// A task was blocked, because it had synced another file on a disk that hangs.
    HungState,
    /// A task was blocked, because it had read a file on a disk that hangs.
    HungRead,
    /// A read failed while the disk blinked.
    ReadError,
    /// A sync failed while the disk blinked.
    WriteError,
    /// One of many batches that were sent at once was decided.
    Overload,
    /// A leader stamped an entry after its clock had jumped.
    ClockJump,
    /// A leader stamped an entry while its clock drifted.
    ClockDrift,
    /// A leader stepped down because its clock was skewed.
    ClockOff,
    LearnerAdded,
    Promoted,
    Demoted,
    Removed,
    /// A leader transferred its leadership.
    HandOver,
}

/// The phase of a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// All nodes are up, and agree on a leader.
    #[default]
    Serving,
    /// The nodes know no leader, or more than one.
    Electing,
    /// A node is down or lags.
    Recovering,
    /// A membership change or a leadership transfer is running.
    Changing,
}

pub const PHASES: [Phase; 4] = [Phase::Serving, Phase::Electing, Phase::Recovering, Phase::Changing];

/// Counts effects by phase.
#[derive(Clone, Default)]
pub struct Coverage(Arc<Mutex<CoverageState>>);

pub type Counts = BTreeMap<(FaultEffect, Phase), u64>;

#[derive(Default)]
struct CoverageState {
    phase: Phase,
    is_paused: bool,
    counts: Counts,
}

impl Coverage {
    /// Counts an effect in the current phase.
    pub fn hit(&self, fault: FaultEffect) {
        let mut state = self.0.lock();
        if !state.is_paused {
            let phase = state.phase;
            *state.counts.entry((fault, phase)).or_default() += 1;
        }
    }

    /// Counts an effect in the phase in which its fault began.
    pub fn hit_in(&self, fault: FaultEffect, phase: Phase) {
        let mut state = self.0.lock();
        if !state.is_paused {
            *state.counts.entry((fault, phase)).or_default() += 1;
        }
    }

    /// Sets the current phase.
    pub fn enter(&self, phase: Phase) {
        self.0.lock().phase = phase;
    }

    /// The current phase.
    pub fn phase(&self) -> Phase {
        self.0.lock().phase
    }

    /// Stops counting, because the fault phase is over.
    pub fn pause(&self) {
        self.0.lock().is_paused = true;
    }

    /// Counts again.
    pub fn resume(&self) {
        self.0.lock().is_paused = false;
    }

    pub fn counts(&self) -> Counts {
        self.0.lock().counts.clone()
    }
}

/// Formats the counts as a table of effects and phases.
pub fn format_table(counts: &Counts) -> String {
    let mut text = format!("{:<16}", "fault");
    for phase in PHASES {
        write!(text, "{:>12}", format!("{phase:?}").to_lowercase()).ok();
    }
    text.push('\n');

    for fault in FaultEffect::value_variants() {
        write!(text, "{:<16}", format!("{fault:?}")).ok();
        for phase in PHASES {
            write!(text, "{:>12}", count(counts, *fault, phase)).ok();
        }
        text.push('\n');
    }
    text
}

/// The number of pairs of an effect and a phase that never occurred.
pub fn empty_cells(counts: &Counts) -> usize {
    let cells = FaultEffect::value_variants().iter().flat_map(|fault| PHASES.map(|phase| (*fault, phase)));
    cells.filter(|(fault, phase)| count(counts, *fault, *phase) == 0).count()
}

fn count(counts: &Counts, fault: FaultEffect, phase: Phase) -> u64 {
    counts.get(&(fault, phase)).copied().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_counts_in_its_phase_and_an_empty_cell_is_found() {
        let coverage = Coverage::default();
        coverage.hit(FaultEffect::Kill);
        coverage.enter(Phase::Electing);
        coverage.hit(FaultEffect::Kill);
        coverage.hit(FaultEffect::Kill);
        coverage.pause();
        coverage.hit(FaultEffect::Loss);
        let counts = coverage.counts();
        assert_eq!(counts.get(&(FaultEffect::Kill, Phase::Electing)), Some(&2));
        let text = format_table(&counts);
        assert_eq!(empty_cells(&counts), FaultEffect::value_variants().len() * PHASES.len() - 2, "{text}");
    }
}
