//! Decides when a checkpoint is due, and writes it while entries are applied.
//!
//! A checkpoint takes a copy-on-write image of the ledger's dirty parts and keys, and hands it to the store
//! (`store/writer.rs`) in small steps. It holds the lock of the ledger only during each step.

pub(crate) mod pacer;

use crate::inner::{CheckpointState, Inner};
use crate::poison::StallDetector;
use crate::settings::MemoryPressure;
use crate::store::parts::PartVisitor;
use crate::{Applied, State};
use host::fault::Fault;
use ledger::state::KeyChange;
use parking_lot::RwLockWriteGuard;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

/// The number of parts that a checkpoint takes in one step. Entries are applied between two steps.
const PARTS_PER_STEP: usize = 1_000;
/// The number of keys that a checkpoint takes in one step.
const KEYS_PER_STEP: usize = 10_000;
/// The factor by which checkpoints come more often under memory pressure.
const CHECKPOINT_SPEEDUP_WHEN_FULL: u64 = 8;
/// The interval at which [`State::close`] looks for a fault while it waits for a checkpoint.
const CLOSE_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The longest time for which a poisoned state waits for its checkpoint when it is closed.
const POISONED_CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

impl State {
    /// Writes a checkpoint. Returns when it is durable. Entries are applied meanwhile.
    pub fn checkpoint(&self) -> Result<(), Fault> {
        self.inner.checkpoint(&mut self.inner.writing.lock(), None).map(drop)
    }

    /// True if more than two checkpoints' worth of transactions are pending, because the running checkpoint
    /// takes too long.
    pub fn is_checkpoint_late(&self) -> bool {
        let pending = self.inner.pending_transactions.load(Ordering::Relaxed);
        pending > self.inner.settings.checkpoint_transactions.saturating_mul(2)
    }

    /// Waits for a running checkpoint, and prevents further ones. Call this before the process stops. After a
    /// fault, it waits for two seconds at most, because the writer may hang forever.
    pub fn close(&self) {
        let started = Instant::now();
        loop {
            if let Some(mut writing) = self.inner.writing.try_lock_for(CLOSE_POLL_INTERVAL) {
                writing.is_closed = true;
                return;
            }
            if self.inner.poison.check().is_err() && started.elapsed() > POISONED_CLOSE_TIMEOUT {
                tracing::error!(dir = %self.inner.dir.display(), "closed while something is still being written");
                return;
            }
        }
    }
}

/// The work of the checkpoint thread: writes a checkpoint if one is due. Returns false once the state is
/// closed or dropped.
pub(crate) fn checkpoint_on_request(state: Weak<Inner>) -> bool {
    let Some(inner) = state.upgrade() else { return false };
    let mut writing = inner.writing.lock();
    if !writing.is_closed && inner.is_checkpoint_due() {
        // A fault poisons the state, and the next entry returns it to its caller.
        let _ = inner.checkpoint(&mut writing, None);
    } else {
        // The memory pressure has eased. Nothing is written, so the time until the next request is not a
        // stall.
        *inner.stall_detector.lock() = None;
    }
    !writing.is_closed
}

impl Inner {
    /// True once enough transactions are pending. The threshold is lower under memory pressure, because dirty
    /// records can only be evicted after a checkpoint.
    fn is_checkpoint_due(&self) -> bool {
        let mut threshold = self.settings.checkpoint_transactions;
        if *self.memory_pressure.lock() >= MemoryPressure::High {
            threshold = self.settings.max_dirty_transactions().min(threshold / CHECKPOINT_SPEEDUP_WHEN_FULL);
        }
        self.pending_transactions.load(Ordering::Relaxed) >= threshold.max(1)
    }

    /// True if a running checkpoint must hurry: memory is short, or half the transactions for the next
    /// checkpoint are already pending.
    pub(crate) fn is_checkpoint_urgent(&self) -> bool {
        *self.memory_pressure.lock() == MemoryPressure::Critical
            || self.pending_transactions.load(Ordering::Relaxed) >= self.settings.checkpoint_transactions / 2
    }

    /// Wakes the checkpoint thread if a checkpoint is due. Fails if that thread has stalled.
    pub(crate) fn request_checkpoint(self: &Arc<Inner>) -> Result<(), Fault> {
        if !self.is_checkpoint_due() {
            return Ok(());
        }
        // If the worker has a request already, it needs no other.
        if !self.checkpoint_worker.try_send(Arc::downgrade(self)) {
            let error = io::Error::other("its thread has ended");
            return Err(Fault::io("write checkpoint", &self.dir, error));
        }

        // The checkpoint may have begun or ended meanwhile, so the check is repeated under the lock. A stall
        // detector that outlived its checkpoint would poison the state at the next one.
        let mut detector = self.stall_detector.lock();
        if !self.is_checkpoint_due() {
            return Ok(());
        }
        let now = Instant::now();
        let timeout = self.settings.checkpoint_timeout;
        let detector = detector.get_or_insert_with(|| StallDetector::new(&self.progress, timeout, now));
        self.poison.set_on_error(detector.check(&self.progress, &self.dir, now))
    }

    /// Writes a checkpoint, and returns its position. An `inspector` receives all parts that have records in
    /// memory, even the clean ones. A failure poisons the state.
    pub(crate) fn checkpoint(
        &self,
        writing: &mut CheckpointState,
        inspector: Option<PartVisitor<'_>>,
    ) -> Result<Applied, Fault> {
        self.poison.check()?;
        let written =
            self.poison.run("write checkpoint", &self.dir, || self.write_checkpoint(writing, inspector));
        *self.stall_detector.lock() = None;
        written
    }

    fn write_checkpoint(
        &self,
        writing: &mut CheckpointState,
        mut inspector: Option<PartVisitor<'_>>,
    ) -> Result<Applied, Fault> {
        let pacer = self.pacer.clone();
        let steps = &self.settings.steps.clone().after(move |_| pacer.pace());

        // Begin the image between two entries, when the journal has been handed everything that was applied.
        let applied = {
            let _applying = self.applying.lock();
            let mut memory = self.memory.write();
            self.poison.check()?;
            let is_new = writing.manifest.applied != memory.applied;
            if !is_new && inspector.is_none() {
                return Ok(memory.applied.clone());
            }
            if is_new && writing.is_closed {
                let error = io::Error::other("the state has been closed");
                return Err(Fault::io("write checkpoint", &self.dir, error));
            }
            self.pending_transactions.store(0, Ordering::Relaxed);
            memory.ledger.begin_image(inspector.is_some());
            memory.applied.clone()
        };
        steps.at("image begun");

        // Sync the journal first, because a restart does not replay the entries before the checkpoint.
        self.journal.sync(applied.index())?;
        steps.at("journal synced");

        // Write the parts and the keys, and make the checkpoint the current one.
        let mut checkpoint = writing.store.begin_checkpoint(&writing.manifest, &applied)?;
        loop {
            let parts = self.with_ledger_fairly(|ledger| ledger.take_image(PARTS_PER_STEP));
            if parts.is_empty() {
                break;
            }
            let inspector = inspector.as_mut().map(|inspector| &mut **inspector as PartVisitor<'_>);
            checkpoint.write_parts(parts, inspector, steps)?;
        }
        writing.store.keys.write_changes(self.take_key_changes(), steps)?;
        writing.manifest = writing.store.mark_on_corruption(checkpoint.finish(steps))?;
        self.memory.write().ledger.image_stored();
        self.checkpoint_index.store(applied.index(), Ordering::Relaxed);

        // The stored records are clean now, so they can be evicted.
        self.settings.evict_until_fit(|evict| self.with_ledger_fairly(evict));

        let compacted = writing.store.compact(writing.manifest.clone(), steps);
        writing.manifest = writing.store.mark_on_corruption(compacted)?;
        Ok(applied)
    }

    /// Takes all key changes of the image, a step at a time.
    fn take_key_changes(&self) -> Vec<KeyChange> {
        let mut changes = Vec::new();
        loop {
            let taken = self.with_ledger_fairly(|ledger| ledger.take_keys(KEYS_PER_STEP));
            if taken.is_empty() {
                return changes;
            }
            changes.extend(taken);
        }
    }

    /// Runs one step under the lock of the ledger. An entry that waits for the lock is applied before the
    /// next step.
    fn with_ledger_fairly<T>(&self, step: impl FnOnce(&mut ledger::State) -> T) -> T {
        let mut memory = self.memory.write();
        let result = step(&mut memory.ledger);
        RwLockWriteGuard::unlock_fair(memory);
        self.pacer.pace();
        result
    }
}
