//! The work of a state: applying entries, writing checkpoints and installing snapshots.

use crate::batch::{Answers, Batch};
use crate::decisions::Decisions;
use crate::files;
use crate::journal::Journal;
use crate::manifest::Manifest;
use crate::mending::Repairs;
use crate::parts::PartVisitor;
use crate::poison::{Poison, Progress, StallDetector};
use crate::recover::{self, Generation};
use crate::settings::{MemoryPressure, StateSettings};
use crate::snapshot::{self, Snapshot};
use crate::store::Store;
use crate::{Applied, Entry, JournalRecord, State};
use ledger::rules::ActivateRules;
use ledger::state::EVICTION_STEPS;
use ledger::{At, Call, Stamp};
use parking_lot::{Mutex, RwLock, RwLockWriteGuard};
use platform::Worker;
use platform::fault::Fault;
use prometheus_client::metrics::histogram::Histogram;
use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

/// The number of recent entries whose digests are kept.
pub const DIGEST_HISTORY_LEN: usize = 4096;

/// Parts that a checkpoint takes at once. Entries are applied between two such steps.
const PARTS_PER_STEP: usize = 1_000;

/// Checkpoints in the time of one, while records fill the memory.
const CHECKPOINT_SPEEDUP_WHEN_FULL: u64 = 8;

/// The pause for each transaction while records take too much memory, and only a checkpoint can free it.
const BACKPRESSURE_PER_TRANSACTION: Duration = Duration::from_micros(200);

/// Keys that a checkpoint takes at once.
const KEYS_PER_STEP: usize = 10_000;

/// The data that all clones of a state share. Locks are taken in the order `writing`, `applying`, `memory`.
pub(crate) struct Inner {
    pub(crate) dir: PathBuf,
    pub(crate) settings: StateSettings,
    /// The cluster, once it is known. Snapshots of another one are refused.
    pub(crate) cluster: OnceLock<[u8; 16]>,
    /// Locked while the store is written or must not change.
    pub(crate) writing: Mutex<CheckpointState>,
    /// The same store, for those who must not wait for a checkpoint.
    pub(crate) store: RwLock<Arc<Store>>,
    /// True while the parts of a snapshot are being collected.
    pub(crate) is_receiving: AtomicBool,
    /// Locked while an entry is applied and handed to the journal.
    pub(crate) applying: Mutex<()>,
    pub(crate) memory: RwLock<Memory>,
    /// A copy of the position in `memory`, for those who must not wait for that lock. It is set under it.
    pub(crate) applied: Mutex<Applied>,
    pub(crate) journal: Journal,
    pub(crate) poison: Arc<Poison>,
    /// The progress of the thread that holds `writing`.
    pub(crate) progress: Arc<Progress>,
    pub(crate) repairs: Arc<Repairs>,
    pub(crate) recovery_notes: Vec<String>,
    pub(crate) digests: Mutex<VecDeque<(u64, [u8; 32])>>,
    pub(crate) decisions: Mutex<Decisions>,
    /// The times that entries took to be applied.
    pub(crate) apply_times: Histogram,
    pub(crate) snapshots: Mutex<Vec<Snapshot>>,
    /// Transactions that are not in a checkpoint yet.
    pub(crate) pending: AtomicU64,
    /// The room that the records have left after the last entry.
    pub(crate) room: Mutex<MemoryPressure>,
    /// The index of the last checkpoint.
    pub(crate) checkpoint: AtomicU64,
    /// Writes checkpoints when they are due.
    pub(crate) checkpoints: Worker<Weak<Inner>>,
    /// Set while a checkpoint is due or running.
    pub(crate) stall: Mutex<Option<StallDetector>>,
}

/// The state in memory.
pub(crate) struct Memory {
    pub(crate) ledger: Box<ledger::State>,
    pub(crate) applied: Applied,
}

/// The state on disk.
pub(crate) struct CheckpointState {
    pub(crate) store: Arc<Store>,
    pub(crate) manifest: Manifest,
    pub(crate) is_closed: bool,
}

impl State {
    /// Applies an entry, and returns the answers to its transactions. Entries must come in the order of the
    /// log. Fails if the entry was applied before or cannot be decoded, or the journal cannot be written. The
    /// state accepts nothing more.
    pub fn apply(&self, entry: Entry) -> Result<Answers, Fault> {
        let inner = &self.inner;
        let answers = {
            let _applying = inner.applying.lock();
            inner.poison.check()?;
            let started = Instant::now();
            let answers = inner.poison.run("apply entry", &inner.dir, || inner.apply_one(entry))?;
            inner.apply_times.observe(started.elapsed().as_secs_f64());
            answers
        };
        inner.pending.fetch_add(answers.len() as u64, Ordering::Relaxed);
        inner.request_checkpoint()?;
        if *inner.room.lock() == MemoryPressure::Critical
            && inner.writing.is_locked()
            && !platform::is_simulated()
        {
            std::thread::sleep(BACKPRESSURE_PER_TRANSACTION * answers.len() as u32); // an entry has 65,536 at most
        }
        Ok(answers)
    }

    /// Takes a snapshot of the present state. Returns when it is durable. Entries are applied meanwhile.
    pub fn build_snapshot(&self) -> Result<Snapshot, Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        let applied = inner.checkpoint(&mut writing, None)?;
        if let Some(newest) = inner.snapshots.lock().first().filter(|newest| newest.applied == applied) {
            return Ok(newest.clone());
        }
        let built = inner
            .poison
            .run("write snapshot", &inner.dir, || inner.take_snapshot(&writing.store, &applied))?;
        inner.register_snapshot(built.clone())?;
        inner.poison.set_on_error(self.remove_obsolete_incoming(applied.index()))?;
        Ok(built)
    }

    /// Removes a damaged snapshot. If it is the newest, another one is taken first.
    pub(crate) fn replace_snapshot(&self, damaged: &Snapshot) -> Result<(), Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        if inner.snapshots.lock().first().is_some_and(|newest| newest.id == damaged.id) {
            let applied = inner.checkpoint(&mut writing, None)?;
            let take = || inner.take_snapshot(&writing.store, &applied);
            inner.register_snapshot(inner.poison.run("write snapshot", &inner.dir, take)?)?;
        }
        let mut snapshots = inner.snapshots.lock();
        match snapshots.iter().position(|snapshot| snapshot.id == damaged.id) {
            // The new one has taken its name.
            Some(0) | None => Ok(()),
            Some(position) => inner.poison.set_on_error(snapshots.remove(position).remove()),
        }
    }

    /// Replaces the state by a received snapshot, and removes that. A file is verified first, and
    /// collected parts were when they arrived. Nothing changes if it is damaged, belongs to another cluster, or is older than the state.
    pub fn install_snapshot(&self, path: &Path) -> Result<Snapshot, Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        let _applying = inner.applying.lock();
        inner.poison.check()?;
        let inspect = if path.is_dir() { snapshot::describe } else { snapshot::verify };
        inner.check_newer(&inspect(path, inner.cluster.get().copied())?)?;
        inner.poison.run("install snapshot", &inner.dir, || inner.install_verified(path, &mut writing))
    }
}

impl Inner {
    fn apply_one(&self, entry: Entry) -> Result<Answers, Fault> {
        let index = entry.log.index;
        let content = entry.batch.as_ref().map(Batch::content).transpose();
        let content = content.map_err(|error| Fault::undecodable(format!("log entry {index}"), error))?;
        let mut memory = self.memory.write();
        if memory.applied.log.is_some_and(|last| index <= last.index) {
            let what = format!("it comes after entry {} was applied", memory.applied.index());
            let hint = "report this: entries must be applied in order";
            return Err(Fault::corrupt(format!("log entry {index}"), what, hint));
        }
        let mut calls =
            content.iter().flat_map(|(_, transactions)| *transactions).map(|transaction| &transaction.call);
        let unknown = calls.find_map(|call| match call {
            Call::ActivateRules(ActivateRules { level }) if *level > ActivateRules::KNOWN => Some(*level),
            _ => None,
        });
        if let Some(level) = unknown {
            return Err(Fault::Outdated { level });
        }
        // Nobody sees half an entry: after a panic, the fault is set before the lock is
        // released, and readers check it.
        let answers = self.poison.run("apply entry", &self.dir, || {
            let apply =
                |(stamp, transactions)| ledger::apply(&mut memory.ledger, At { index, stamp }, transactions);
            Ok(content.map(apply))
        })?;
        *self.room.lock() = self.settings.evict(&mut memory.ledger);
        memory.applied.log = Some(entry.log);
        memory.applied.digest = memory.ledger.digest;
        memory.applied.time = memory.ledger.time();
        if let Some(membership) = entry.membership {
            memory.applied.membership = membership;
        }
        self.applied.lock().clone_from(&memory.applied);
        let digest = memory.applied.digest;
        let time = memory.ledger.now.0;
        drop(memory);
        self.remember_digest(index, digest);
        let answers = Answers::from(answers.unwrap_or_default());
        self.decisions.lock().count(Stamp(time), &answers);
        let record = |batch| JournalRecord { index, stamp: time, batch, answers: answers.clone() };
        self.journal.append(index, entry.batch.map(record))?;
        Ok(answers)
    }

    pub(crate) fn remember_digest(&self, index: u64, digest: [u8; 32]) {
        let mut digests = self.digests.lock();
        if digests.len() == DIGEST_HISTORY_LEN {
            digests.pop_front();
        }
        digests.push_back((index, digest));
    }

    /// True after enough transactions. If records fill the memory, only a checkpoint lets the new ones leave it, so fewer
    /// are enough.
    fn is_checkpoint_due(&self) -> bool {
        let threshold = self.settings.checkpoint_transactions;
        let threshold = if *self.room.lock() >= MemoryPressure::High {
            threshold / CHECKPOINT_SPEEDUP_WHEN_FULL
        } else {
            threshold
        };
        self.pending.load(Ordering::Relaxed) >= threshold.max(1)
    }

    /// Requests a checkpoint if one is due. Fails if the last one does not make progress.
    fn request_checkpoint(self: &Arc<Inner>) -> Result<(), Fault> {
        if !self.is_checkpoint_due() {
            return Ok(());
        }
        // If the worker has a request already, it needs no other.
        if !self.checkpoints.try_send(Arc::downgrade(self)) {
            let ended = std::io::Error::other("its thread has ended");
            return Err(Fault::io("write checkpoint", &self.dir, ended));
        }
        // The checkpoint may have begun or ended meanwhile. The lock is needed, because a stall
        // detector that outlives its checkpoint would end the state at the next one.
        let mut stall = self.stall.lock();
        if !self.is_checkpoint_due() {
            return Ok(());
        }
        let now = Instant::now();
        let timeout = self.settings.checkpoint_timeout;
        let stall = stall.get_or_insert_with(|| StallDetector::new(&self.progress, timeout, now));
        self.poison.set_on_error(stall.check(&self.progress, &self.dir, now))
    }

    /// Writes a checkpoint, and returns its position. Passes all parts with records in memory to `look`, if it is given.
    pub(crate) fn checkpoint(
        &self,
        writing: &mut CheckpointState,
        inspector: Option<PartVisitor<'_>>,
    ) -> Result<Applied, Fault> {
        self.poison.check()?;
        let written =
            self.poison.run("write checkpoint", &self.dir, || self.write_checkpoint(writing, inspector));
        *self.stall.lock() = None;
        written
    }

    fn write_checkpoint(
        &self,
        writing: &mut CheckpointState,
        mut inspector: Option<PartVisitor<'_>>,
    ) -> Result<Applied, Fault> {
        let applied = {
            // The journal must contain everything up to the checkpoint.
            let _applying = self.applying.lock();
            let mut memory = self.memory.write();
            self.poison.check()?;
            let is_new = writing.manifest.applied != memory.applied;
            if !is_new && inspector.is_none() {
                return Ok(memory.applied.clone());
            }
            if is_new && writing.is_closed {
                let closed = std::io::Error::other("the state has been closed");
                return Err(Fault::io("write checkpoint", &self.dir, closed));
            }
            self.pending.store(0, Ordering::Relaxed);
            memory.ledger.begin_image(inspector.is_some());
            memory.applied.clone()
        };
        let steps = &self.settings.steps;
        steps.at("image begun");
        // The journal comes first, because a restart does not apply entries before the checkpoint again.
        self.journal.sync(applied.index())?;
        steps.at("journal synced");
        let mut checkpoint = writing.store.begin_checkpoint(&writing.manifest, &applied)?;
        loop {
            let mut memory = self.memory.write();
            let parts = memory.ledger.take_image(PARTS_PER_STEP);
            // An entry that waits for the lock is applied before the next parts are taken.
            RwLockWriteGuard::unlock_fair(memory);
            if parts.is_empty() {
                break;
            }
            checkpoint.write_parts(
                parts,
                inspector.as_mut().map(|inspector| &mut **inspector as PartVisitor<'_>),
                steps,
            )?;
        }
        let mut keys = Vec::new();
        loop {
            let mut memory = self.memory.write();
            let taken = memory.ledger.take_keys(KEYS_PER_STEP);
            RwLockWriteGuard::unlock_fair(memory);
            if taken.is_empty() {
                break;
            }
            keys.extend(taken);
        }
        writing.store.keys.write_changes(keys, steps)?;
        writing.manifest = writing.store.mark_on_corruption(checkpoint.finish(steps))?;
        self.memory.write().ledger.image_stored();
        self.checkpoint.store(applied.index(), Ordering::Relaxed);
        // The first visit only notes that a record is unused. The second one removes it.
        for _ in 0..2 * EVICTION_STEPS {
            let mut memory = self.memory.write();
            if self.settings.evict(&mut memory.ledger) == MemoryPressure::Low {
                break;
            }
            RwLockWriteGuard::unlock_fair(memory);
        }
        let compacted = writing.store.compact(writing.manifest.clone(), steps);
        writing.manifest = writing.store.mark_on_corruption(compacted)?;
        Ok(applied)
    }

    /// Takes a snapshot of the last checkpoint in a store.
    fn take_snapshot(&self, store: &Store, applied: &Applied) -> Result<Snapshot, Fault> {
        let cluster = self.cluster.get().copied().unwrap_or_default();
        snapshot::take(&self.dir.join("snap"), cluster, applied, &store.parts(), &self.settings.steps)
    }

    /// Adds the newest snapshot, and removes old ones.
    fn register_snapshot(&self, newest: Snapshot) -> Result<(), Fault> {
        let mut snapshots = self.snapshots.lock();
        snapshots.retain(|snapshot| snapshot.id != newest.id);
        snapshots.insert(0, newest);
        while snapshots.len() > self.settings.snapshots_kept.max(1) {
            if let Some(oldest) = snapshots.pop() {
                self.poison.set_on_error(oldest.remove())?;
            }
        }
        // A snapshot may have been removed while it was written into one file.
        for (name, path) in self.poison.set_on_error(files::list(&self.dir.join("snap")))? {
            if name
                .strip_suffix(".snap")
                .is_some_and(|id| snapshots.iter().all(|known| known.id != id && known.path != path))
            {
                self.poison.set_on_error(files::remove(&path))?;
            }
        }
        Ok(())
    }

    /// Refuses a snapshot that is older than the state. At the same index, the digests must be the same.
    fn check_newer(&self, snapshot: &Snapshot) -> Result<(), Fault> {
        let ours = self.memory.read().applied.clone();
        let index = snapshot.applied.index();
        let theirs = snapshot.applied.digest;
        if index < ours.index() {
            let what = format!("a snapshot at {index}, but entries up to {} are applied here", ours.index());
            let hint = "report this: a snapshot must be newer than the state that it replaces";
            return Err(Fault::corrupt(snapshot.path.display(), what, hint));
        }
        if index == ours.index() && theirs != ours.digest {
            return Err(Fault::Diverged { index, ours: ours.digest, theirs });
        }
        Ok(())
    }

    fn install_verified(&self, path: &Path, writing: &mut CheckpointState) -> Result<Snapshot, Fault> {
        let steps = &self.settings.steps;
        let (head, source, _) = snapshot::open(path, self.cluster.get().copied())?;
        let from = Some((head.applied, source));
        let older = Some(&writing.store);
        let Generation { store, manifest, ledger } =
            recover::build_generation(&self.dir, from, older, &self.settings, &self.poison)?;
        let applied = manifest.applied.clone();
        store.enable_peer_repair(&self.repairs);
        steps.at("install loaded");
        let snap = self.dir.join("snap");
        let same = self.snapshots.lock().iter().find(|known| known.applied == applied).cloned();
        let installed = same.map_or_else(|| self.take_snapshot(&store, &applied), Ok)?;
        steps.at("install snapshot kept");
        recover::make_current(&self.dir, store.number)?;
        steps.at("install current");
        self.journal.mark_missing(applied.index())?;
        let mut memory = self.memory.write();
        *memory = Memory { ledger, applied: applied.clone() };
        self.applied.lock().clone_from(&applied);
        drop(memory);
        *self.store.write() = store.clone();
        let old = std::mem::replace(&mut writing.store, store);
        writing.manifest = manifest;
        let folder = old.dir.clone();
        drop(old);
        // If this fails, the next start removes the folder.
        if let Err(e) = std::fs::remove_dir_all(&folder) {
            tracing::warn!(path = %folder.display(), error = %e, "an old generation is not removed yet");
        }
        self.pending.store(0, Ordering::Relaxed);
        self.checkpoint.store(applied.index(), Ordering::Relaxed);
        self.remember_digest(applied.index(), applied.digest);
        self.register_snapshot(installed.clone())?;
        for (name, part) in files::list(&snap)? {
            if name.ends_with(".part") {
                files::remove(&part)?;
            }
        }
        if path.is_dir() && path != installed.path {
            snapshot::remove_folder(path)?;
        }
        Ok(installed)
    }
}

/// Writes a checkpoint if one is due. Returns false once the state is closed or dropped.
pub(crate) fn checkpoint_on_request(state: Weak<Inner>) -> bool {
    let Some(inner) = state.upgrade() else { return false };
    let mut writing = inner.writing.lock();
    if !writing.is_closed && inner.is_checkpoint_due() {
        // The fault is stored and logged. The next entry returns it to its caller.
        let _ = inner.checkpoint(&mut writing, None);
    } else {
        // Memory has room again. Nothing is written, so the time until the next request is no stall.
        *inner.stall.lock() = None;
    }
    !writing.is_closed
}
