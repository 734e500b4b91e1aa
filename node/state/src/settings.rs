//! The settings of a state.

use crate::poison::Progress;
use ledger::state::EVICTION_STEPS;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

/// The settings of a state. The defaults suit one node per machine. Many nodes in one process need
/// smaller values.
#[derive(Clone, Debug)]
pub struct StateSettings {
    /// The cluster, if it is known. Snapshots of another one are refused.
    pub cluster: Option<[u8; 16]>,
    /// The number of transactions after which a checkpoint is written. After a crash, those
    /// behind the last one are applied again.
    pub checkpoint_transactions: u64,
    /// The cache of sled, in bytes.
    pub store_cache_bytes: u64,
    /// The memory of the process, in bytes. Unused records leave memory until the rest takes half of it.
    /// None keeps all.
    pub memory_bytes: Option<usize>,
    /// The size at which a journal segment is closed.
    pub journal_segment_bytes: u64,
    /// Bytes of the journal that are kept, in addition to the current segment. None keeps all.
    pub journal_keep_bytes: Option<u64>,
    /// The size of the newest journal entries that stay in memory for watchers, in encoded bytes.
    /// Decoded, they take several times as much.
    pub journal_recent_bytes: usize,
    /// The number of snapshots to keep. With two, one can be sent while the next is built.
    pub snapshots_kept: usize,
    /// Time without progress after which opening a checkpoint is given up, for each GiB of it.
    pub open_timeout: Duration,
    /// Time without progress after which a checkpoint ends the state with a fault.
    pub checkpoint_timeout: Duration,
    /// The time in which all files of the node are read once, to find damage.
    pub scrub_interval: Duration,
    /// A callback for every step of writing. Tests use it to simulate crashes.
    pub steps: Steps,
}

impl Default for StateSettings {
    fn default() -> StateSettings {
        StateSettings {
            cluster: None,
            checkpoint_transactions: 1_000_000,
            store_cache_bytes: 32 << 20,
            memory_bytes: None,
            journal_segment_bytes: 64 << 20,
            journal_keep_bytes: None,
            journal_recent_bytes: 4 << 20,
            snapshots_kept: 2,
            open_timeout: Duration::from_secs(30),
            checkpoint_timeout: Duration::from_secs(120),
            scrub_interval: Duration::from_secs(7 * 24 * 3_600),
            steps: Steps::default(),
        }
    }
}

/// The memory of commands that work on a state without a node.
const OFFLINE_MEMORY_BYTES: usize = 2 << 30;
/// The memory for the records of an audit on a node without a limit.
const AUDIT_MEMORY_BYTES: usize = 1 << 30;

/// The room that the records leave in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MemoryPressure {
    Low,
    /// They take more than their share.
    High,
    /// They take what everything else needs.
    Critical,
}

impl StateSettings {
    /// The settings of a command that restores, verifies or audits a state.
    pub fn offline() -> StateSettings {
        StateSettings { memory_bytes: Some(OFFLINE_MEMORY_BYTES), ..StateSettings::default() }
    }

    /// The settings for the records that an audit reads.
    pub(crate) fn for_audit(&self) -> StateSettings {
        let memory_bytes = Some(self.memory_bytes.map_or(AUDIT_MEMORY_BYTES, |bytes| bytes / 8));
        StateSettings { memory_bytes, ..self.clone() }
    }

    /// Removes some unused records from memory if there are too many.
    pub(crate) fn evict(&self, ledger: &mut ledger::State) -> MemoryPressure {
        let Some(memory) = self.memory_bytes else { return MemoryPressure::Low };
        let bytes = ledger.resident_bytes();
        let budget = memory / 2;
        if bytes <= budget {
            // Whole chunks would soon push out the records that are used.
            ledger.keep_whole_chunks(bytes <= budget / 2);
            return MemoryPressure::Low;
        }
        ledger.keep_whole_chunks(false);
        ledger.evict();
        if bytes <= budget + budget / 8 { MemoryPressure::High } else { MemoryPressure::Critical }
    }

    /// Removes unused records from memory until the rest fits, or all were looked at.
    pub(crate) fn evict_until_fit(&self, ledger: &mut ledger::State) {
        // The first visit only notes that a record is unused. The second one removes it.
        (0..2 * EVICTION_STEPS).find(|_| self.evict(ledger) == MemoryPressure::Low);
    }
}

/// A callback that gets the name of each step before it begins.
#[derive(Clone, Default)]
pub struct Steps(Option<Arc<dyn Fn(&'static str) + Send + Sync>>);

impl Steps {
    /// Tells this function.
    pub fn new(callback: impl Fn(&'static str) + Send + Sync + 'static) -> Steps {
        Steps(Some(Arc::new(callback)))
    }

    /// Also notes each step in `progress`.
    pub(crate) fn recorded_in(self, progress: Arc<Progress>) -> Steps {
        Steps::new(move |step| {
            progress.record(step);
            self.at(step);
        })
    }

    pub(crate) fn at(&self, step: &'static str) {
        if let Some(callback) = &self.0 {
            callback(step);
        }
    }
}

impl fmt::Debug for Steps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "Steps(watched)" } else { "Steps" })
    }
}
