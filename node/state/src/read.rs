//! Reads the ledger.
//!
//! A short query locks the ledger in memory, with a [`Reader`], inside [`retry`](crate::miss::retry). A long
//! query (`read/view.rs`) and an audit (`read/audit.rs`) read a checkpoint instead, so that entries are
//! applied meanwhile.

pub(crate) mod audit;
pub(crate) mod metrics;
mod sheet;
pub(crate) mod view;

use crate::inner::MemoryState;
use crate::miss::{Attempt, Miss, OnMiss, OnMissGuard, retry_blocking};
use crate::{Applied, State};
use host::fault::Fault;
use ledger::{At, DryRun, Outcome, Stamp, Transaction};
use parking_lot::{RwLockReadGuard, RwLockWriteGuard};
use std::ops::Deref;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// A read lock on the ledger at the applied index.
///
/// No entry is applied while a reader exists, so use one for a short query only. A thread that holds a reader
/// must not take a second one, start a dry run, or write a checkpoint or snapshot, because that may deadlock.
pub struct Reader<'a> {
    memory: RwLockReadGuard<'a, MemoryState>,
    _on_miss: OnMissGuard,
}

impl Reader<'_> {
    /// The position of the ledger that is read.
    pub fn applied(&self) -> &Applied {
        &self.memory.applied
    }
}

impl Deref for Reader<'_> {
    type Target = ledger::State;

    fn deref(&self) -> &ledger::State {
        &self.memory.ledger
    }
}

impl State {
    /// Locks the ledger for reading. Fails if the state is poisoned.
    pub fn reader(&self, _: Attempt) -> Result<Reader<'_>, Fault> {
        self.lock_for_reading(OnMiss::Unwind)
    }

    /// Reads the ledger on a thread that may block, with as many attempts as the reads from disk take. Fails
    /// if the state is poisoned.
    pub fn read_blocking<T>(&self, mut read: impl FnMut(&Reader<'_>) -> T) -> Result<T, Fault> {
        retry_blocking(|attempt| self.reader(attempt).map(|reader| read(&reader)))
    }

    /// A reader that waits for the disk under the lock. It is for a restore or a test, where no payment waits
    /// for that lock.
    pub fn offline_reader(&self) -> Result<Reader<'_>, Fault> {
        self.lock_for_reading(OnMiss::Stall)
    }

    fn lock_for_reading(&self, on_miss: OnMiss) -> Result<Reader<'_>, Fault> {
        let mut memory = self.inner.settings.reads.time_lock(|| self.inner.memory.read());

        // Usually, applying the next entry evicts the chunks that readers have fetched. But no entry may come
        // for a long time.
        if memory.ledger.needs_trim() {
            drop(memory);
            let mut exclusive = self.inner.memory.write();
            self.inner.poison.check()?;
            self.inner.settings.evict(&mut exclusive.ledger);
            exclusive.ledger.trim_fetched();
            memory = RwLockWriteGuard::downgrade(exclusive);
        }

        // This check must be made under the lock, because a panic may have left half an entry.
        self.inner.poison.check()?;
        Ok(Reader { memory, _on_miss: on_miss.enter() })
    }

    /// Runs `work` in a simulated log entry with this timestamp, and rolls it back. Returns the last applied
    /// index and the result. If `work` panics, the result is none and the state is unchanged. Fails if the
    /// state is poisoned.
    pub fn with_dry_run<T>(
        &self,
        _: Attempt,
        stamp: Stamp,
        work: impl FnOnce(&mut DryRun<'_>) -> T,
    ) -> Result<(u64, Option<T>), Fault> {
        let inner = &*self.inner;
        let mut memory = inner.settings.reads.time_lock(|| inner.memory.write());
        inner.poison.check()?;
        if memory.ledger.needs_trim() {
            inner.settings.evict(&mut memory.ledger);
        }
        let index = memory.applied.index();
        let at = At { index: index + 1, stamp };
        // Catch misses as well as panics, so that unwinding cannot skip the rollback.
        let caught = |entry: &mut DryRun<'_>| {
            let _on_miss = OnMiss::Unwind.enter();
            catch_unwind(AssertUnwindSafe(|| Miss::catch(|| work(entry)))).ok()
        };
        let result = inner
            .poison
            .run("forecast", &inner.dir, || Ok(ledger::with_dry_run(&mut memory.ledger, at, caught)))?;
        // A record that cannot be read unwinds the work, too.
        inner.poison.check()?;
        drop(memory);
        Ok((index, result.transpose().unwrap_or_else(|miss| miss.unwind())))
    }

    /// Returns the outcome that a transaction would have as the next entry, or none if its rule panics.
    /// Nothing changes. Fails if the state is poisoned.
    pub fn dry_run(
        &self,
        attempt: Attempt,
        stamp: Stamp,
        transaction: &Transaction,
    ) -> Result<Option<Outcome>, Fault> {
        self.with_dry_run(attempt, stamp, |entry| entry.decide(transaction)).map(|(_, outcome)| outcome)
    }
}
