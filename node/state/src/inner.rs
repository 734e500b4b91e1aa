//! The data that all clones of a [`State`](crate::State) share, and the order of its locks.

use crate::Applied;
use crate::apply::decisions::Decisions;
use crate::checkpoint::pacer::Pacer;
use crate::feed_index::FeedIndex;
use crate::journal::Journal;
use crate::poison::{Poison, StallDetector, WriteProgress};
use crate::repair::Repairs;
use crate::settings::{MemoryPressure, StateSettings};
use crate::snapshot::Snapshot;
use crate::store::Store;
use crate::store::manifest::Manifest;
use host::{DiskLock, Worker};
use parking_lot::{Mutex, RwLock};
use prometheus_client::metrics::histogram::Histogram;
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU64};
use std::sync::{Arc, OnceLock, Weak};

/// The number of recent entries whose digests are kept.
pub const DIGEST_HISTORY_LEN: usize = 4096;

/// The data that all clones of a state share.
///
/// # Lock order
///
/// A thread that holds a lock may only take locks of a higher level:
///
/// | level | locks | held for |
/// |---|---|---|
/// | 1 | `writing` | a whole checkpoint, or the building or installing of a snapshot |
/// | 2 | `applying` | one entry, the start of a checkpoint, or the installing of a snapshot |
/// | 3 | `memory` | one entry, one query, or one step of a checkpoint |
/// | 4 | `store`, `snapshots`, `stall_detector`, `KeyStore::merges` | a look-up, the removal of old snapshots, or a merge of keys |
/// | 5 | `applied`, `digests`, `decisions`, `memory_pressure`, `pacer`, the block cache, and all other locks of [`Store`], [`Journal`], [`FeedIndex`], [`Repairs`] and [`WriteProgress`] | one access |
///
/// No thread holds two locks of the same level. The locks of level 4 are held while these are taken:
///
/// ```text
/// store             ──► Store::parts
/// snapshots         ──► JournalFiles::segments
/// stall_detector    ──► memory_pressure, Progress
/// KeyStore::merges  ──► KeyStore::runs, Progress
/// ```
///
/// Holders of the first three locks also wait for other threads: for the journal's thread, for the threads
/// that read parts in parallel, and for the fetching of a damaged part from a peer. Those threads may take
/// locks of level 5 only.
pub(crate) struct Inner {
    // Configuration.
    /// The data directory.
    pub(crate) dir: PathBuf,
    pub(crate) settings: StateSettings,
    /// The cluster, once it is known. Snapshots of another one are refused.
    pub(crate) cluster: OnceLock<[u8; 16]>,

    // Applying entries (`apply.rs`).
    /// Locked while an entry is applied and handed to the journal.
    pub(crate) applying: Mutex<()>,
    /// The ledger.
    pub(crate) memory: DiskLock<MemoryState>,
    /// A copy of the position in `memory`, for callers that must not wait for that lock. It is only set under
    /// that lock.
    pub(crate) applied: Mutex<Applied>,
    /// A copy of the ledger's rule level, for the same callers.
    pub(crate) rule_level: AtomicU16,
    /// The memory pressure after the last entry.
    pub(crate) memory_pressure: Mutex<MemoryPressure>,
    /// True if the ledger was not all in memory after the last entry.
    pub(crate) is_on_disk: AtomicBool,
    pub(crate) journal: Journal,
    pub(crate) feed_index: FeedIndex,

    // Checkpoints (`checkpoint.rs`).
    /// Locked while the store is written, or must not change.
    pub(crate) writing: Mutex<CheckpointState>,
    /// The same store as in `writing`, for callers that must not wait for a checkpoint.
    pub(crate) store: RwLock<Arc<Store>>,
    /// The number of transactions that are not in a checkpoint yet.
    pub(crate) pending_transactions: AtomicU64,
    /// The log index of the last checkpoint.
    pub(crate) checkpoint_index: AtomicU64,
    /// The thread that writes checkpoints when they are due.
    pub(crate) checkpoint_worker: Worker<Weak<Inner>>,
    pub(crate) pacer: Arc<Pacer>,
    /// The progress of the thread that holds `writing`.
    pub(crate) progress: Arc<WriteProgress>,
    /// Watches that progress while a checkpoint is due or running.
    pub(crate) stall_detector: Mutex<Option<StallDetector>>,

    // Snapshots (`snapshot/`).
    /// The snapshots on disk, the newest first.
    pub(crate) snapshots: Mutex<Vec<Snapshot>>,
    /// True while the parts of another node's snapshot are being received.
    pub(crate) is_receiving: AtomicBool,

    // Faults and repairs (`poison.rs`, `repair.rs`).
    pub(crate) poison: Arc<Poison>,
    pub(crate) repairs: Arc<Repairs>,
    /// The repairs that were made when the state was opened.
    pub(crate) recovery_notes: Vec<String>,

    // Monitoring.
    /// The digests of the last [`DIGEST_HISTORY_LEN`] entries, the oldest first.
    pub(crate) digests: Mutex<VecDeque<EntryDigest>>,
    pub(crate) decisions: Mutex<Decisions>,
    /// The times that entries took to be applied.
    pub(crate) apply_times: Histogram,
}

/// The state in memory.
pub(crate) struct MemoryState {
    pub(crate) ledger: Box<ledger::State>,
    pub(crate) applied: Applied,
}

/// The state on disk.
pub(crate) struct CheckpointState {
    pub(crate) store: Arc<Store>,
    /// The last checkpoint in the store.
    pub(crate) manifest: Manifest,
    /// True after [`State::close`](crate::State::close). No further checkpoint is written.
    pub(crate) is_closed: bool,
}

/// The digest of the state after a log entry.
pub(crate) struct EntryDigest {
    pub(crate) index: u64,
    pub(crate) digest: [u8; 32],
}

impl Inner {
    /// The cluster, if it is known.
    pub(crate) fn cluster(&self) -> Option<[u8; 16]> {
        self.cluster.get().copied()
    }

    /// The folder of the snapshots.
    pub(crate) fn snapshot_dir(&self) -> PathBuf {
        self.dir.join("snap")
    }

    /// Adds a digest to the history, by which nodes detect that they have diverged.
    pub(crate) fn remember_digest(&self, index: u64, digest: [u8; 32]) {
        let mut digests = self.digests.lock();
        if digests.len() == DIGEST_HISTORY_LEN {
            digests.pop_front();
        }
        digests.push_back(EntryDigest { index, digest });
    }
}
