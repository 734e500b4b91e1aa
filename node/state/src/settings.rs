//! The settings of a state, and the eviction of records that exceed its memory budget.

use crate::store::parallel::cores;
use crate::{ReadMetrics, Steps};
use ledger::audit::Pass;
use ledger::state::EVICTION_STEPS;
use std::time::Duration;
use tokio::sync::watch;

/// The settings of a state. The defaults suit one node per machine. Many nodes in one process need
/// smaller values.
#[derive(Clone, Debug)]
pub struct StateSettings {
    /// The cluster, if it is known. Snapshots of another one are refused.
    pub cluster: Option<[u8; 16]>,
    /// The number of transactions after which a checkpoint is written. After a crash, those
    /// since the last one are replayed.
    pub checkpoint_transactions: u64,
    /// The cache of sled, in bytes.
    pub store_cache_bytes: u64,
    /// The memory budget of the process, in bytes. Unused records are evicted until the remaining ones take
    /// half of it. None disables eviction.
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
    /// The time without progress after which a start gives up opening a checkpoint, for each GiB of sled's
    /// files.
    pub open_timeout: Duration,
    /// The time without progress after which a checkpoint counts as stalled, and poisons the state.
    pub checkpoint_timeout: Duration,
    /// The time in which all files of the node are read once, to find damage.
    pub scrub_interval: Duration,
    /// The number of threads of an audit or another long scan. By default, payments keep half of the cores.
    pub scan_threads: usize,
    /// The interval at which new entries of the journal are added to the index of feeds.
    pub feed_index_interval: Duration,
    /// Receives the progress in percent while the indexes are being built, and `None` afterwards.
    pub index_percent: watch::Sender<Option<u64>>,
    /// A callback for every step of writing. Tests use it to simulate crashes.
    pub steps: Steps,
    /// Collects the metrics of disk reads.
    pub reads: ReadMetrics,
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
            scan_threads: cores().div_ceil(2),
            feed_index_interval: Duration::from_millis(100),
            index_percent: watch::Sender::new(None),
            steps: Steps::default(),
            reads: ReadMetrics::default(),
        }
    }
}

/// The memory budget of offline commands, which open a state without running a node.
const OFFLINE_MEMORY_BYTES: usize = 2 << 30;
/// The memory for an audit's records if the node has no memory limit.
const AUDIT_MEMORY_BYTES: usize = 1 << 30;

/// The size of the block cache if the node has no memory limit.
const BLOCK_CACHE_BYTES: usize = 128 << 20;

/// With fewer of the newest entries in memory, even readers that keep up would decode each one again.
const MIN_RECENT_JOURNAL_BYTES: usize = 3 << 19;
/// The memory for the records that a bill adds and changes, roughly.
const DIRTY_BYTES_PER_TRANSACTION: usize = 2 << 10;
/// The memory that dirty records may always take. With less, a node would do little but write checkpoints.
const MIN_DIRTY_BYTES: usize = 32 << 20;
/// Each time that the records exceed their budget by this much, eviction takes one step more at a time.
const EXCESS_BYTES_PER_STEP: usize = 16 << 20;
/// The most steps of eviction at a time, during which the ledger is locked.
const MAX_STEPS_AT_A_TIME: usize = 8;

/// The number of eviction steps in two rounds of the CLOCK hand. The first round only clears the used bit of
/// a record, and the second one evicts it.
const EVICTION_ATTEMPTS: usize = 2 * EVICTION_STEPS;

/// The size of the resident records, compared with their budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum MemoryPressure {
    /// They fit into the budget.
    Low,
    /// They exceed the budget.
    High,
    /// They exceed it by more than an eighth, and take memory that the rest of the node needs.
    Critical,
}

impl StateSettings {
    /// The settings of a command that restores, verifies or audits a state.
    pub fn offline() -> StateSettings {
        StateSettings {
            memory_bytes: Some(OFFLINE_MEMORY_BYTES),
            scan_threads: cores(),
            ..StateSettings::default()
        }
    }

    /// The memory for the records of an audit, and as much for its running totals.
    pub(crate) fn audit_bytes(&self) -> usize {
        self.memory_bytes.map_or(AUDIT_MEMORY_BYTES, |bytes| bytes / 8)
    }

    /// The share of one pass in the memory and the threads of an audit.
    pub(crate) fn for_audit_pass(&self) -> StateSettings {
        let at_once = self.scan_threads.clamp(1, Pass::ALL.len());
        let memory_bytes = Some(self.audit_bytes() / at_once);
        StateSettings { memory_bytes, scan_threads: self.scan_threads / at_once, ..self.clone() }
    }

    pub(crate) fn block_cache_bytes(&self) -> usize {
        self.memory_bytes.map_or(BLOCK_CACHE_BYTES, |bytes| bytes / 16)
    }

    /// The encoded size of the newest journal entries that stay in memory.
    pub(crate) fn recent_journal_bytes(&self) -> usize {
        let share = self.memory_bytes.map_or(usize::MAX, |bytes| MIN_RECENT_JOURNAL_BYTES.max(bytes / 128));
        self.journal_recent_bytes.min(share)
    }

    /// The number of transactions whose records may wait for a checkpoint when memory is full.
    pub(crate) fn max_dirty_transactions(&self) -> u64 {
        let bytes = self.memory_bytes.map_or(usize::MAX, |bytes| MIN_DIRTY_BYTES.max(bytes / 4));
        (bytes / DIRTY_BYTES_PER_TRANSACTION) as u64
    }

    /// Evicts some records if they exceed their budget. Returns the pressure before that.
    pub(crate) fn evict(&self, ledger: &mut ledger::State) -> MemoryPressure {
        let (pressure, _) = self.evict_and_count_steps(ledger);
        pressure
    }

    fn evict_and_count_steps(&self, ledger: &mut ledger::State) -> (MemoryPressure, usize) {
        let Some(memory) = self.memory_bytes else { return (MemoryPressure::Low, 0) };
        let bytes = ledger.resident_bytes();
        let budget = memory / 2;
        // Near the budget, caching whole chunks would soon evict the records that are used.
        ledger.keep_whole_chunks(bytes <= budget / 2);
        let (pressure, steps) = match bytes.checked_sub(budget + budget / 8 + 1) {
            _ if bytes <= budget => (MemoryPressure::Low, 0),
            None => (MemoryPressure::High, 1),
            // With a small budget, one step evicts fewer records than an entry or a query reads.
            Some(excess) => {
                (MemoryPressure::Critical, MAX_STEPS_AT_A_TIME.min(1 + excess / EXCESS_BYTES_PER_STEP))
            }
        };
        (0..steps).for_each(|_| ledger.evict());
        (pressure, steps)
    }

    /// Evicts unused records until the rest fits into the budget, or no more can be evicted. `with_ledger`
    /// lends the ledger for a few steps at a time.
    pub(crate) fn evict_until_fit(
        &self,
        mut with_ledger: impl FnMut(&dyn Fn(&mut ledger::State) -> usize) -> usize,
    ) {
        let mut taken = 0;
        while taken < EVICTION_ATTEMPTS
            && let steps @ 1.. = with_ledger(&|ledger| self.evict_and_count_steps(ledger).1)
        {
            taken += steps;
        }
    }
}
