//! Reads the records of an entry before it is applied, so that the ledger is not locked during disk reads.
//!
//! For ticks and the most frequent transaction types, the ledger can list the needed records. For all others,
//! dry runs find them.

use crate::State;
use crate::batch::Batch;
use crate::miss::{OnMiss, overlap, retry_blocking};
use ledger::state::Prefetch;
use ledger::{Caller, Stamp, Transaction};
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use tokio::sync::Semaphore;

/// The number of transactions whose records are fetched together.
const TRANSACTIONS_PER_STEP: usize = 1_024;
/// The number of earlier transactions that may still be waiting to be applied. Each needs a slot in the
/// request table for its answer.
const MAX_PENDING_TRANSACTIONS: usize = 2_048;
/// The number of dry runs whose disk reads run in parallel.
const DRY_RUNS_PER_STEP: usize = 16;

/// The entries that are prefetched at a time. Each takes one of the runtime's blocking threads.
static THREADS: Semaphore = Semaphore::const_new(32);

impl State {
    /// False if the ledger is in memory, so that entries need no [`State::prefetch`].
    pub fn is_on_disk(&self) -> bool {
        self.inner.is_on_disk.load(Ordering::Relaxed)
    }

    /// Brings the records into memory that a batch will probably need. It changes nothing, so the batch need
    /// not be committed. Faults are left to [`State::apply`], which meets them again.
    pub async fn prefetch(&self, batch: &Batch) {
        let permit = THREADS.acquire().await;
        let (state, batch) = (self.clone(), batch.clone());
        let prefetch = host::blocking(move || {
            let _permit = permit;
            if let Ok((stamp, transactions)) = batch.content() {
                state.fetch_known_records(stamp, transactions);
                state.fetch_by_dry_runs(stamp, transactions);
            }
        });
        prefetch.await.ok();
    }

    fn fetch_known_records(&self, stamp: Stamp, transactions: &[Transaction]) {
        let prefetch = Prefetch::<ledger::State>(&|work| {
            retry_blocking(|_| {
                let mut memory = self.inner.memory.write();
                if self.inner.poison.check().is_ok() {
                    let _on_miss = OnMiss::Unwind.enter();
                    work(&mut memory.ledger);
                }
            });
        });
        let slots = MAX_PENDING_TRANSACTIONS + transactions.len();
        prefetch.locked(|state| state.requests.prefetch_free_slots(slots));
        for step in transactions.chunks(TRANSACTIONS_PER_STEP) {
            ledger::prefetch_from_disk(&prefetch, stamp, step);
        }
    }

    fn fetch_by_dry_runs(&self, stamp: Stamp, transactions: &[Transaction]) {
        // Skip the transactions of the nodes and of the national agency: they are rare, and may be expensive.
        let mut by_type: BTreeMap<&str, Vec<&Transaction>> = BTreeMap::new();
        for transaction in transactions {
            if !matches!(transaction.caller, Caller::Node | Caller::National) {
                by_type.entry(transaction.call.name()).or_default().push(transaction);
            }
        }
        for similar in by_type.values() {
            for step in similar.chunks(DRY_RUNS_PER_STEP) {
                let mut attempts = 0;
                retry_blocking(|attempt| {
                    attempts += 1;
                    // Mostly nothing is missing, which a single dry run shows. Otherwise each transaction
                    // gets its own, so that their reads overlap.
                    let together = if attempts == 1 { step.len() } else { 1 };
                    overlap(step.chunks(together), |transactions| {
                        self.with_dry_run(attempt, stamp, |entry| {
                            transactions.iter().for_each(|transaction| drop(entry.decide(transaction)));
                        })
                    })
                });
                if attempts == 1 && step[0].profile().is_frequent {
                    break;
                }
            }
        }
    }
}
