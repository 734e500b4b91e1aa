//! The state of a node: the ledger in memory, and its checkpoints on disk.
//!
//! The Raft log is the write-ahead log, and the state is the result of applying it. [`State::apply`] changes
//! the ledger in memory, and hands the entry with its answers to the journal. From time to time, a checkpoint
//! writes the changed parts of the ledger to disk. After a crash, the state begins at its last checkpoint,
//! and the log is replayed from [`State::applied`] on:
//!
//! ```text
//! log        1 2 3 4 5 6 7 8 9
//! checkpoint         ^           loaded at the start
//! replay               6 7 8 9   applied again
//! ```
//!
//! All files have checksums. A damaged part or journal record is repaired with the bytes of another node. A
//! damaged checkpoint is rebuilt from the newest snapshot and the log, and [`State::recovery_notes`] reports
//! it. Any other damage is a fault with a hint for the operator. The first fault poisons the state, so a node
//! never serves a wrong record.
//!
//! `docs/internals/storage.md` explains the design.
//!
//! # Map
//!
//! | module | job | files in the data directory |
//! |---|---|---|
//! | `inner` | the shared data of a [`State`], and the order of its locks | |
//! | `apply` | prefetches and applies log entries, with backpressure | |
//! | `read` | queries, dry runs, read views and audits | |
//! | [`miss`] | retries a query after its records were read from disk | |
//! | `checkpoint` | decides when a checkpoint is due, and drives its steps | |
//! | `store` | the files of checkpoints: parts, pages, the LSM tree of keys, sled, compaction | `sm/gen-N/` |
//! | `journal` | entries with their answers, for watchers | `journal/`, `backfill/` |
//! | `feed_index` | the provinces that each decision of the journal concerns | `feed/` |
//! | `snapshot` | builds, serves, receives and installs snapshots | `snap/` |
//! | `recovery` | opens a state after a stop or a crash, and rebuilds a damaged one | `sm/CURRENT`, `quarantine/` |
//! | `repair` | scrubs the files of a running node, and tracks repairs | |
//! | [`backup`] | backups and archives of the log | |
//! | [`batch`] | the transactions of a log entry, and their answers | |
//! | `poison` | the first fault, and the detection of a stalled checkpoint | |
//! | `settings` | the settings, and the memory budget | |
//! | [`files`] | durable file operations, checksums, and the container format | |

mod apply;
pub mod backup;
pub mod batch;
mod checkpoint;
mod feed_index;
pub mod files;
mod inner;
mod journal;
pub mod miss;
mod poison;
mod read;
mod recovery;
mod repair;
mod settings;
mod snapshot;
mod steps;
mod store;
#[cfg(test)]
mod tests;

pub use apply::decisions::Decisions;
pub use feed_index::Unindexed;
pub use inner::DIGEST_HISTORY_LEN;
pub use journal::decision::Decision;
pub use journal::retention::BackfillGap;
pub use journal::salvage::{SalvagedEntry, SalvagedJournals};
pub use journal::segment::Gap;
pub use journal::segment::backfill::{BackfillWriter, FetchedRecords};
pub use journal::{JournalPage, JournalRecord};
pub use read::Reader;
pub use read::audit::DiskCheck;
pub use read::metrics::ReadMetrics;
pub use read::view::ReadView;
pub use recovery::salvage;
pub use repair::scrub::StateScrub;
pub use repair::{PartId, RepairRequest, ScrubStep, ScrubTarget};
pub use settings::StateSettings;
pub use snapshot::Snapshot;
pub use snapshot::incoming::IncomingSnapshot;
pub use steps::Steps;
pub use store::parts::{Parts, verify_part};

use batch::Batch;
use checkpoint::checkpoint_on_request;
use feed_index::FeedIndex;
use host::clock::duration_histogram;
use host::fault::Fault;
use host::{DiskLock, Worker};
use inner::{CheckpointState, EntryDigest, Inner, MemoryState};
use journal::Journal;
use ledger::Stamp;
use parking_lot::{Mutex, RwLock};
use poison::{Poison, WriteProgress};
use prometheus_client::metrics::histogram::Histogram;
use recovery::Generation;
use repair::Repairs;
use serde::{Deserialize, Serialize};
use settings::MemoryPressure;
use std::collections::VecDeque;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use tokio::sync::watch;

/// A position in the Raft log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogId {
    /// The leader's term.
    pub term: u64,
    /// The leader's node id.
    pub node: u64,
    /// The entry's index.
    pub index: u64,
}

/// The position and the digest of a state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Applied {
    /// The last applied entry, or none before the first.
    pub log: Option<LogId>,
    /// The last membership of the cluster, as opaque bytes.
    pub membership: Vec<u8>,
    /// The hash of all changes since genesis. It is the same on every node at this index.
    pub digest: [u8; 32],
    /// Ledger time, or 0 before genesis.
    pub time: Stamp,
}

impl Applied {
    /// The index of the last entry, or 0 before the first.
    pub fn index(&self) -> u64 {
        self.log.map_or(0, |log| log.index)
    }
}

/// A log entry to apply.
pub struct Entry {
    /// Its position in the log.
    pub log: LogId,
    /// The new membership, if the entry changes it.
    pub membership: Option<Vec<u8>>,
    /// Its transactions, if it has any.
    pub batch: Option<Batch>,
}

/// Sizes for monitoring.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sizes {
    /// Transactions that are not in a checkpoint yet.
    pub pending: u64,
    /// The index of the last checkpoint.
    pub checkpoint_index: u64,
    /// The size of the checkpoints on disk.
    pub store_bytes: u64,
    /// The size of the journal on disk.
    pub journal_bytes: u64,
    /// The index of the newest snapshot, or 0 if there is none.
    pub snapshot_index: u64,
}

/// The state of a node. All clones share it.
///
/// Most of its methods are in the modules of their jobs: see the map of this crate.
#[derive(Clone)]
pub struct State {
    inner: Arc<Inner>,
}

impl State {
    /// Opens the state in a node's data directory, and recovers from a crash.
    ///
    /// A damaged checkpoint is quarantined and rebuilt, which [`State::recovery_notes`] reports. Fails if the
    /// snapshot is damaged, too, if a file of the journal is gone, or if the directory cannot be read or
    /// written.
    pub fn open(dir: &Path, mut settings: StateSettings) -> Result<State, Fault> {
        let mut notes = Vec::new();
        let poison = Arc::new(Poison::default());
        let (Generation { store, manifest, ledger }, snapshots) =
            recovery::open(dir, &settings, &poison, &mut notes)?;
        let applied = manifest.applied.clone();
        let repairs = Arc::<Repairs>::default();
        store.enable_peer_repair(&repairs);

        let logged_notes = notes.len();
        let journal =
            Journal::open(&dir.join("journal"), applied.index(), &settings, poison.clone(), &mut notes)?;
        for note in &notes[logged_notes..] {
            tracing::warn!(dir = %dir.display(), "{note}");
        }

        let progress = Arc::new(WriteProgress::default());
        let recorded = progress.clone();
        settings.steps = settings.steps.after(move |step| recorded.record(step));
        let checkpoint_worker = Worker::start("checkpoint", 1, checkpoint_on_request)
            .map_err(|e| Fault::io("start thread", dir, e))?;

        let checkpoint_index = applied.index();
        let mut digests = VecDeque::new();
        if applied.log.is_some() {
            digests.push_back(EntryDigest { index: checkpoint_index, digest: applied.digest });
        }

        let inner = Arc::new(Inner {
            dir: dir.to_path_buf(),
            cluster: settings.cluster.map(OnceLock::from).unwrap_or_default(),
            settings,

            applying: Mutex::default(),
            is_on_disk: AtomicBool::new(ledger::is_on_disk(&ledger)),
            rule_level: ledger.rule_level().into(),
            memory: DiskLock::new(MemoryState { ledger, applied: applied.clone() }),
            applied: Mutex::new(applied),
            memory_pressure: Mutex::new(MemoryPressure::Low),
            journal,
            feed_index: FeedIndex::new(dir),

            writing: Mutex::new(CheckpointState { store: store.clone(), manifest, is_closed: false }),
            store: RwLock::new(store),
            pending_transactions: AtomicU64::new(0),
            checkpoint_index: AtomicU64::new(checkpoint_index),
            checkpoint_worker,
            progress,
            pacer: Arc::default(),
            stall_detector: Mutex::default(),

            snapshots: Mutex::new(snapshots),
            is_receiving: AtomicBool::new(false),

            poison,
            repairs,
            recovery_notes: notes,

            digests: Mutex::new(digests),
            decisions: Mutex::default(),
            apply_times: duration_histogram(),
        });
        Ok(State { inner })
    }

    /// Sets the cluster of this state. Later calls have no effect.
    pub fn set_cluster(&self, cluster: [u8; 16]) {
        self.inner.cluster.get_or_init(|| cluster);
    }

    /// The repairs made when the state was opened, and the latest repair of the past 24 hours. Empty after a
    /// clean stop or an ordinary crash.
    pub fn recovery_notes(&self) -> Vec<String> {
        self.inner.recovery_notes.iter().cloned().chain(self.inner.repairs.last_repair()).collect()
    }

    /// The present position and digest. This never waits for an entry that is being applied.
    pub fn applied(&self) -> Applied {
        self.inner.applied.lock().clone()
    }

    /// The rule level in force. This never waits for an entry that is being applied.
    pub fn rule_level(&self) -> u16 {
        self.inner.rule_level.load(Ordering::Acquire)
    }

    /// The digest at an index, if it is one of the last [`DIGEST_HISTORY_LEN`].
    pub fn digest_at(&self, index: u64) -> Option<[u8; 32]> {
        let digests = self.inner.digests.lock();
        let position = digests.binary_search_by_key(&index, |entry| entry.index).ok()?;
        Some(digests[position].digest)
    }

    /// Watches for the fault that poisons this state. Every later call returns the same fault, and
    /// the node must stop. If the watch itself fails, the state was dropped without a fault.
    pub fn fault(&self) -> watch::Receiver<Option<Fault>> {
        self.inner.poison.watch()
    }

    /// Poisons the state with a fault that another part of the node has found. Only the first fault counts.
    pub fn poison(&self, fault: Fault) {
        self.inner.poison.set(fault);
    }

    /// Returns the journal from an index on, up to this many uncompressed bytes, but at least one entry.
    pub fn journal_read(&self, from_index: u64, max_bytes: usize) -> Result<JournalPage, Fault> {
        self.inner.journal.read(from_index, max_bytes, &self.inner.repairs)
    }

    /// Returns about `max_bytes` of the journal's stored records from an index on, with which another node
    /// repairs its own. The result is empty if this node lacks that entry.
    pub fn journal_bytes_for_peer(&self, from_index: u64, max_bytes: usize) -> Result<Vec<u8>, Fault> {
        self.inner.journal.flush()?;
        self.inner.journal.files().read_for_peer(from_index, max_bytes)
    }

    /// The entries that the journal lacks, in order.
    pub fn journal_gaps(&self) -> Vec<Gap> {
        let files = self.inner.journal.files();
        files.unfilled_gaps(&files.backfills())
    }

    /// The gaps that should be filled because the retention settings cover them, the newest first.
    pub fn journal_gaps_to_backfill(&self) -> Vec<BackfillGap> {
        self.inner.journal.files().gaps_to_backfill()
    }

    /// Begins to fill a gap of the journal from this index on.
    pub fn begin_backfill(&self, first: u64) -> Result<BackfillWriter, Fault> {
        BackfillWriter::create(self.inner.journal.files().clone(), first)
    }

    /// The data directory.
    pub fn dir(&self) -> &Path {
        &self.inner.dir
    }

    /// The decisions since the state was opened.
    pub fn decisions(&self) -> Decisions {
        self.inner.decisions.lock().clone()
    }

    /// The times that entries took to be applied, for monitoring.
    pub fn apply_times(&self) -> Histogram {
        self.inner.apply_times.clone()
    }

    /// The metrics of disk reads.
    pub fn read_metrics(&self) -> ReadMetrics {
        self.inner.settings.reads.clone()
    }

    /// Sizes for monitoring.
    pub fn sizes(&self) -> Sizes {
        let inner = &*self.inner;
        Sizes {
            pending: inner.pending_transactions.load(Ordering::Relaxed),
            checkpoint_index: inner.checkpoint_index.load(Ordering::Relaxed),
            store_bytes: files::dir_size(&inner.dir.join("sm")),
            journal_bytes: inner.journal.bytes(),
            snapshot_index: inner.snapshots.lock().first().map_or(0, |newest| newest.applied.index()),
        }
    }
}
