//! Reads the records of an entry before it is applied, so that the ledger is not locked during disk reads.
//!
//! For ticks and the most frequent transaction types, the ledger can list the needed records. For all others,
//! dry runs find them.

use crate::State;
use crate::batch::Batch;
use crate::miss::{OnMiss, overlap, retry};
use ledger::{Caller, Stamp, Transaction};
use std::collections::BTreeMap;
use std::future::ready;
use std::sync::atomic::Ordering;

/// The number of transactions whose records are fetched together. The ledger is locked while the records are
/// decoded.
const TRANSACTIONS_PER_STEP: usize = 256;
/// The number of earlier transactions that may still be waiting to be applied. Each needs a slot in the
/// request table for its answer.
const MAX_PENDING_TRANSACTIONS: usize = 2_048;
/// The number of dry runs whose disk reads run in parallel.
const DRY_RUNS_PER_STEP: usize = 16;

impl State {
    /// False if the ledger is in memory, so that entries need no [`State::prefetch`].
    pub fn is_on_disk(&self) -> bool {
        self.inner.is_on_disk.load(Ordering::Relaxed)
    }

    /// Brings the records into memory that a batch will probably need. It changes nothing, so the batch need
    /// not be committed. Faults are left to [`State::apply`], which meets them again.
    pub async fn prefetch(&self, batch: &Batch) {
        let Ok((stamp, transactions)) = batch.content() else { return };
        for step in transactions.chunks(TRANSACTIONS_PER_STEP) {
            retry(|_| async { self.fetch_known_records(stamp, step, transactions.len()) }).await;
        }

        // Skip the transactions of the nodes and of the national agency: they are rare, and may be expensive.
        let mut by_type: BTreeMap<&str, Vec<&Transaction>> = BTreeMap::new();
        for transaction in transactions {
            if !matches!(transaction.caller, Caller::Node | Caller::National) {
                by_type.entry(transaction.call.name()).or_default().push(transaction);
            }
        }
        for similar in by_type.values() {
            for step in similar.chunks(DRY_RUNS_PER_STEP) {
                let has_read = self.fetch_by_dry_runs(stamp, step).await;
                if !has_read && step[0].profile().is_frequent {
                    break;
                }
            }
        }
    }

    fn fetch_known_records(&self, stamp: Stamp, transactions: &[Transaction], entry_len: usize) {
        let mut memory = self.inner.memory.write();
        if self.inner.poison.check().is_ok() {
            let _on_miss = OnMiss::Unwind.enter();
            let fetches: [&dyn Fn(&mut ledger::State); 2] = [
                &|state| state.requests.prefetch_free_slots(MAX_PENDING_TRANSACTIONS + entry_len),
                &|state| ledger::prefetch_from_disk(state, stamp, transactions),
            ];
            overlap(fetches, |fetch| fetch(&mut memory.ledger));
        }
    }

    /// Returns true if anything was read.
    async fn fetch_by_dry_runs(&self, stamp: Stamp, transactions: &[&Transaction]) -> bool {
        let mut attempts = 0;
        retry(|attempt| {
            attempts += 1;
            ready(overlap(transactions, |transaction| self.dry_run(attempt, stamp, transaction)))
        })
        .await;
        attempts > 1
    }
}
