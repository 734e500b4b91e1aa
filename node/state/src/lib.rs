//! The state of a node: the ledger in memory, and its checkpoints on disk.
//!
//! The Raft log is the truth, and the state is the result of applying it. [`State::apply`] changes
//! the ledger in memory and hands the entry with its answers to the journal. From time to time, a
//! checkpoint writes the changed parts of the ledger to disk. After a crash, the state begins at
//! its last checkpoint, and the log is applied again from [`State::applied`] on:
//!
//! ```text
//! log        1 2 3 4 5 6 7 8 9
//! checkpoint         ^           loaded at the start
//! replay               6 7 8 9   applied again
//! ```
//!
//! A data directory has these files:
//!
//! ```text
//! sm/gen-N/           the parts of the ledger at the last checkpoint   store.rs, parts.rs
//! sm/gen-N/keys/      the indexes of the ledger, built from the parts   keys.rs
//! sm/CURRENT          the number of the valid generation               recover.rs
//! journal/            entries with their answers, for watchers         journal.rs, segment.rs
//! snap/<id>.pages/    links to the files of an earlier checkpoint      snapshot.rs
//! snap/incoming/      the parts of a snapshot that is being received   incoming.rs
//! quarantine/         generations that were found damaged
//! ```
//!
//! All files have checksums. A damaged checkpoint is rebuilt from the newest snapshot and the log, and
//! [`State::recovery_notes`] reports it. Damaged parts and records come from other nodes: see `scrub.rs`, and
//! `renewal.rs` for a state that cannot be opened. Any other damage is an error with the next step for the operator.
//! After the first fault, the state accepts nothing more, so a node never serves a wrong record.
//!
//! Backups are files outside of the data directory. See `backup.rs`.

pub mod backup;
pub mod batch;
mod blocks;
mod decisions;
mod disk;
pub mod files;
mod incoming;
mod indexes;
mod inner;
mod journal;
mod keys;
mod linked;
mod load;
mod manifest;
mod mending;
mod parts;
mod poison;
mod recover;
mod reread;
pub mod salvage;
mod scrub;
mod segment;
mod segment_writer;
mod settings;
mod sheet;
mod snapshot;
mod source;
mod still;
mod store;
#[cfg(test)]
mod tests;

pub use decisions::Decisions;
pub use incoming::IncomingSnapshot;
pub use journal::{JournalPage, JournalRecord};
pub use mending::{PartId, RepairRequest, ScrubStep, ScrubTarget};
pub use parts::{Parts, verify_part};
pub use reread::DiskCheck;
pub use scrub::StateScrub;
pub use settings::{StateSettings, Steps};
pub use snapshot::Snapshot;
pub use still::ReadView;

pub use inner::DIGEST_HISTORY_LEN;

use crate::batch::Batch;
use inner::{CheckpointState, Inner, Memory, checkpoint_on_request};
use journal::Journal;
use ledger::{At, Outcome, Stamp, Transaction};
use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};
use platform::clock::duration_histogram;
use platform::fault::Fault;
use platform::{Opaque, Worker};
use poison::{Poison, Progress};
use prometheus_client::metrics::histogram::Histogram;
use recover::Generation;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// The last index that the journal in a folder covers. The folder is not changed.
pub fn journal_covered_index(journal: &Path) -> Result<u64, Fault> {
    Ok(segment::read_mark(journal)?.covered)
}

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

/// A view of the ledger at the applied index.
///
/// No entry is applied while a view exists, so use one for a short query only. A thread must not
/// hold two views at once, because that may cause a deadlock.
pub struct Reader<'a>(RwLockReadGuard<'a, Memory>);

impl Reader<'_> {
    /// The position of this view.
    pub fn applied(&self) -> &Applied {
        &self.0.applied
    }
}

impl Deref for Reader<'_> {
    type Target = ledger::State;

    fn deref(&self) -> &ledger::State {
        &self.0.ledger
    }
}

/// The state of a node. All clones share it.
#[derive(Clone)]
pub struct State {
    inner: Opaque<Arc<Inner>>,
}

impl State {
    /// Opens the state in a node's data directory, and repairs what a crash has left. Fails if a file of
    /// the journal is gone, or the directory cannot be read or written. A damaged checkpoint is set aside and rebuilt,
    /// unless the snapshot is damaged, too. [`State::recovery_notes`] reports this.
    pub fn open(dir: &Path, mut settings: StateSettings) -> Result<State, Fault> {
        let mut notes = Vec::new();
        let poison = Arc::new(Poison::default());
        let (Generation { store, manifest, ledger }, snapshots) =
            recover::open(dir, &settings, &poison, &mut notes)?;
        let applied = manifest.applied.clone();
        let logged_notes = notes.len();
        let repairs = Arc::<mending::Repairs>::default();
        store.enable_peer_repair(&repairs);
        let journal =
            Journal::open(&dir.join("journal"), applied.index(), &settings, poison.clone(), &mut notes)?;
        for note in &notes[logged_notes..] {
            tracing::warn!(dir = %dir.display(), "{note}");
        }
        let progress = Arc::new(Progress::default());
        settings.steps = settings.steps.recorded_in(progress.clone());
        let checkpoints = Worker::start("checkpoint", 1, checkpoint_on_request)
            .map_err(|e| Fault::io("start thread", dir, e))?;
        let mut digests = VecDeque::with_capacity(64);
        if applied.log.is_some() {
            digests.push_back((applied.index(), applied.digest));
        }
        let inner = Arc::new(Inner {
            dir: dir.to_path_buf(),
            cluster: settings.cluster.map(OnceLock::from).unwrap_or_default(),
            settings,
            store: RwLock::new(store.clone()),
            is_receiving: AtomicBool::new(false),
            writing: Mutex::new(CheckpointState { store, manifest, is_closed: false }),
            applying: Mutex::default(),
            checkpoint: AtomicU64::new(applied.index()),
            applied: Mutex::new(applied.clone()),
            memory: RwLock::new(Memory { ledger, applied }),
            journal,
            poison,
            progress,
            repairs,
            recovery_notes: notes,
            digests: Mutex::new(digests),
            decisions: Mutex::default(),
            apply_times: duration_histogram(),
            snapshots: Mutex::new(snapshots),
            pending: AtomicU64::new(0),
            room: Mutex::new(settings::MemoryPressure::Low),
            checkpoints,
            stall: Mutex::default(),
        });
        Ok(State { inner: Opaque::new(inner) })
    }

    /// Sets the cluster of this state. Later calls have no effect.
    pub fn set_cluster(&self, cluster: [u8; 16]) {
        self.inner.cluster.get_or_init(|| cluster);
    }

    /// The repairs that were made when the state was opened, and the last one of the past day. There are none after a
    /// clean stop or an ordinary crash.
    pub fn recovery_notes(&self) -> Vec<String> {
        self.inner.recovery_notes.iter().cloned().chain(self.inner.repairs.last_repair()).collect()
    }

    /// The present position and digest. This never waits for an entry that is being applied.
    pub fn applied(&self) -> Applied {
        self.inner.applied.lock().clone()
    }

    /// A view of the ledger at the applied index. Fails with the fault that has ended the state.
    pub fn reader(&self) -> Result<Reader<'_>, Fault> {
        let mut memory = self.inner.memory.read();
        // An entry drops the records that readers have fetched, but there may be none for long.
        if memory.ledger.needs_trim() {
            drop(memory);
            let mut exclusive = self.inner.memory.write();
            self.inner.poison.check()?;
            self.inner.settings.evict(&mut exclusive.ledger);
            exclusive.ledger.trim_fetched();
            memory = RwLockWriteGuard::downgrade(exclusive);
        }
        // The check needs the lock, because a panic may have left half an entry.
        self.inner.poison.check().map(|()| Reader(memory))
    }

    /// Returns the outcome that a transaction would have as the next entry. Nothing changes. Fails with the
    /// fault that has ended the state.
    pub fn forecast(&self, stamp: Stamp, transaction: &Transaction) -> Result<Outcome, Fault> {
        let inner = &*self.inner;
        let mut memory = inner.memory.write();
        inner.poison.check()?;
        let at = At { index: memory.applied.index() + 1, stamp };
        inner.poison.run("forecast", &inner.dir, || Ok(ledger::forecast(&mut memory.ledger, at, transaction)))
    }

    /// Answers a question as the ledger would at this time. Returns the last applied index, too. Fails like a forecast.
    pub fn preview<T>(
        &self,
        stamp: Stamp,
        query: impl FnOnce(&ledger::State) -> T,
    ) -> Result<(u64, T), Fault> {
        let inner = &*self.inner;
        let mut memory = inner.memory.write();
        inner.poison.check()?;
        let index = memory.applied.index();
        let at = At { index: index + 1, stamp };
        let answer = || Ok((index, ledger::preview(&mut memory.ledger, at, query)));
        inner.poison.run("forecast", &inner.dir, answer)
    }

    /// Changes the ledger without a transaction, to make a large one quickly for a measurement. The next entry must follow,
    /// and its indexes must be built again.
    pub fn modify_unlogged<T>(&self, change: impl FnOnce(&mut ledger::State) -> T) -> T {
        change(&mut self.inner.memory.write().ledger)
    }

    /// The digest at an index, if it is one of the last [`DIGEST_HISTORY_LEN`].
    pub fn digest_at(&self, index: u64) -> Option<[u8; 32]> {
        let digests = self.inner.digests.lock();
        let position = digests.binary_search_by_key(&index, |(index, _)| *index).ok()?;
        Some(digests[position].1)
    }

    /// Writes a checkpoint. Returns when it is durable. Entries are applied meanwhile.
    pub fn checkpoint(&self) -> Result<(), Fault> {
        self.inner.checkpoint(&mut self.inner.writing.lock(), None).map(drop)
    }

    /// The newest snapshot, if there is one.
    pub fn current_snapshot(&self) -> Result<Option<Snapshot>, Fault> {
        self.inner.poison.check()?;
        Ok(self.inner.snapshots.lock().first().cloned())
    }

    /// The file for a snapshot that is being received. It is always inside the snapshot folder,
    /// whatever the id.
    pub fn receive_path(&self, id: &str) -> PathBuf {
        let is_safe = |c: char| c.is_ascii_alphanumeric() || c == '-';
        let name = match !id.is_empty() && id.len() <= 100 && id.chars().all(is_safe) {
            true => id.to_string(),
            false => blake3::hash(id.as_bytes()).to_hex().to_string(),
        };
        self.inner.dir.join("snap").join(format!("{name}.part"))
    }

    /// Verifies a received snapshot, and returns its description. Nothing changes.
    pub fn verify_received(&self, path: &Path) -> Result<Snapshot, Fault> {
        snapshot::verify(path, self.inner.cluster.get().copied())
    }

    /// Removes a received snapshot that is incomplete or damaged, so that it is sent again from
    /// the start. Only files of [`State::receive_path`] are removed.
    pub fn discard_received(&self, path: &Path) {
        let snap = self.inner.dir.join("snap");
        if path.parent() != Some(&*snap) || path.extension().is_none_or(|extension| extension != "part") {
            tracing::error!(path = %path.display(), "not a received snapshot: it is left alone");
            return;
        }
        // A file that stays would be continued again and again.
        let _ = self.inner.poison.set_on_error(files::remove(path));
    }

    /// Removes all partly received snapshots except these.
    pub fn discard_received_except(&self, kept: &[PathBuf]) {
        let entries = std::fs::read_dir(self.inner.dir.join("snap"));
        let paths = entries.into_iter().flatten().flatten().map(|entry| entry.path());
        let parts = paths.filter(|path| path.extension().is_some_and(|extension| extension == "part"));
        parts.filter(|path| !kept.contains(path)).for_each(|path| self.discard_received(&path));
    }

    /// Watches for the fault that ends this state. Every later call returns the same fault, and
    /// the node must stop. If the watch itself fails, the state was dropped without a fault.
    pub fn fault(&self) -> watch::Receiver<Option<Fault>> {
        self.inner.poison.watch()
    }

    /// Ends the state with a fault that another part of the node has found. Only the first fault counts.
    pub fn poison(&self, fault: Fault) {
        self.inner.poison.set(fault);
    }

    /// Returns the journal from an index on, up to this many uncompressed bytes, but at least one entry.
    pub fn journal_read(&self, from_index: u64, max_bytes: usize) -> Result<JournalPage, Fault> {
        self.inner.journal.read(from_index, max_bytes, &self.inner.repairs)
    }

    /// The journal from an index on as it is stored, for a node whose records are damaged. It has about so many bytes,
    /// and is empty if this node lacks that entry.
    pub fn journal_bytes_for_peer(&self, from_index: u64, max_bytes: usize) -> Result<Vec<u8>, Fault> {
        self.inner.journal.flush()?;
        self.inner.journal.files().read_for_peer(from_index, max_bytes)
    }

    /// The data directory.
    pub fn dir(&self) -> &Path {
        &self.inner.dir
    }

    /// The decisions since the state was opened.
    pub fn decisions(&self) -> Decisions {
        self.inner.decisions.lock().clone()
    }

    /// True if two checkpoints are due, because the last one takes too long.
    pub fn is_checkpoint_late(&self) -> bool {
        let pending = self.inner.pending.load(Ordering::Relaxed);
        pending > self.inner.settings.checkpoint_transactions.saturating_mul(2)
    }

    /// The times that entries took to be applied, for monitoring.
    pub fn apply_times(&self) -> Histogram {
        self.inner.apply_times.clone()
    }

    /// Sizes for monitoring.
    pub fn sizes(&self) -> Sizes {
        let inner = &*self.inner;
        Sizes {
            pending: inner.pending.load(Ordering::Relaxed),
            checkpoint_index: inner.checkpoint.load(Ordering::Relaxed),
            store_bytes: files::tree_bytes(&inner.dir.join("sm")),
            journal_bytes: inner.journal.bytes(),
            snapshot_index: inner.snapshots.lock().first().map_or(0, |newest| newest.applied.index()),
        }
    }

    /// Waits for a running checkpoint, and prevents further ones. Call this before the process stops. After a
    /// fault, it waits for two seconds at most, because the writer may hang forever.
    pub fn close(&self) {
        let started = Instant::now();
        loop {
            if let Some(mut writing) = self.inner.writing.try_lock_for(Duration::from_millis(100)) {
                writing.is_closed = true;
                return;
            }
            if self.inner.poison.check().is_err() && started.elapsed() > Duration::from_secs(2) {
                tracing::error!(dir = %self.inner.dir.display(), "closed while something is still being written");
                return;
            }
        }
    }
}
