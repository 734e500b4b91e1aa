//! Applies committed log entries to the ledger in memory, and appends them to the journal.

pub(crate) mod decisions;
mod prefetch;

use crate::batch::{Answers, Batch};
use crate::inner::Inner;
use crate::miss::OnMiss;
use crate::settings::MemoryPressure;
use crate::{Entry, JournalRecord, State};
use host::TaskError;
use host::fault::Fault;
use ledger::rules::ActivateRules;
use ledger::{At, Call, Transaction};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// The delay for each transaction while dirty records take too much memory, and only the running checkpoint
/// can free it.
const BACKPRESSURE_PER_TRANSACTION: Duration = Duration::from_micros(200);

impl State {
    /// Applies an entry, and returns the answers to its transactions. Entries must come in the order of the
    /// log.
    ///
    /// Fails if the entry was applied before or cannot be decoded, or if the journal cannot be written. A
    /// failure poisons the state.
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

        inner.pending_transactions.fetch_add(answers.len() as u64, Ordering::Relaxed);
        inner.pacer.note_entry(inner.is_checkpoint_urgent());
        inner.request_checkpoint()?;
        if inner.needs_backpressure() {
            let transactions = answers.len() as u32; // an entry has 65,536 at most
            std::thread::sleep(BACKPRESSURE_PER_TRANSACTION * transactions);
        }
        Ok(answers)
    }

    /// Computes the next digests as the program of `version` did. See [`ledger::State::replay_as`].
    pub fn replay_as(&self, version: &str) {
        self.inner.memory.write().ledger.replay_as(version);
    }

    /// Changes the ledger without a transaction, so that a benchmark can build a large ledger quickly.
    /// Afterwards, an entry must be applied, and the indexes must be rebuilt.
    pub fn modify_unlogged<T>(&self, change: impl FnOnce(&mut ledger::State) -> T) -> T {
        change(&mut self.inner.memory.write().ledger)
    }
}

impl Inner {
    /// Applies an entry. The caller holds `applying`.
    fn apply_one(&self, entry: Entry) -> Result<Answers, Fault> {
        let index = entry.log.index;
        let content = entry.batch.as_ref().map(Batch::signed).transpose();
        let content = content.map_err(|error| Fault::undecodable(format!("log entry {index}"), error))?;

        let mut memory = self.settings.reads.time_lock(|| self.memory.write());
        let _on_miss = OnMiss::Stall.enter();
        if memory.applied.log.is_some_and(|last| index <= last.index) {
            let what = format!("it comes after entry {} was applied", memory.applied.index());
            let hint = "report this: entries must be applied in order";
            return Err(Fault::corrupt(format!("log entry {index}"), what, hint));
        }
        if let Some((_, signed)) = content {
            check_rule_levels(&signed.transactions)?;
        }

        // Nobody sees half an entry: after a panic, the state is poisoned before the lock is released, and
        // readers check for that.
        let answers = self.poison.run("apply entry", &self.dir, || {
            let Some((stamp, signed)) = content else { return Ok(Vec::new()) };
            let at = At { index, stamp: *stamp };
            let apply =
                || ledger::apply_with_senders(&mut memory.ledger, at, &signed.transactions, &signed.senders);
            catch_unwind(AssertUnwindSafe(apply))
                .map_err(|panic| Fault::Panicked { index, panic: TaskError::panicked(&*panic).to_string() })
        })?;
        *self.memory_pressure.lock() = self.settings.evict(&mut memory.ledger);
        self.is_on_disk.store(ledger::is_on_disk(&memory.ledger), Ordering::Relaxed);

        memory.applied.log = Some(entry.log);
        memory.applied.digest = memory.ledger.digest;
        memory.applied.time = memory.ledger.time();
        if let Some(membership) = entry.membership {
            memory.applied.membership = membership;
        }
        self.rule_level.store(memory.ledger.rule_level(), Ordering::Release);
        self.applied.lock().clone_from(&memory.applied);
        let digest = memory.applied.digest;
        let time = memory.ledger.now;
        drop(memory);

        self.remember_digest(index, digest);
        let answers = Answers::from(answers);
        self.decisions.lock().count(time, &answers);
        let record =
            entry.batch.map(|batch| JournalRecord { index, stamp: time.0, batch, answers: answers.clone() });
        self.journal.append(index, record)?;
        Ok(answers)
    }

    /// True if applying must slow down, so that the running checkpoint can catch up and free memory.
    fn needs_backpressure(&self) -> bool {
        let pressure = *self.memory_pressure.lock();
        pressure == MemoryPressure::Critical && self.writing.is_locked() && !host::is_simulated()
    }
}

/// Fails if a transaction activates a rule level that this program does not know.
fn check_rule_levels(transactions: &[Transaction]) -> Result<(), Fault> {
    for transaction in transactions {
        if let Call::ActivateRules(ActivateRules { level }) = transaction.call
            && level > ledger::level::LATEST
        {
            return Err(Fault::Outdated { level });
        }
    }
    Ok(())
}
