//! Prefetches the ledger records that upcoming log entries need, while the entries are replicated or wait to
//! be applied.

use super::types::Entry;
use host::Task;
use openraft::EntryPayload;
use parking_lot::Mutex;
use state::State;
use state::batch::Batch;
use std::collections::BTreeMap;

/// The prefetch distance. Records for later entries would be evicted unused.
const MAX_ENTRIES_AHEAD: u64 = 256;
/// The size of the entries that are prefetched at a time: about 2,000 transactions.
const MAX_BYTES_AHEAD: usize = 256 << 10;

/// Runs a prefetch task for each of the next entries to be applied.
pub struct Prefetcher {
    state: State,
    window: Mutex<PrefetchWindow>,
}

struct PrefetchWindow {
    /// The index of the entry that is being applied, or was applied last.
    reached: u64,
    started: BTreeMap<u64, (Batch, Task<()>)>,
}

impl Prefetcher {
    pub(super) fn new(state: State) -> Prefetcher {
        let window =
            Mutex::new(PrefetchWindow { reached: state.applied().index(), started: BTreeMap::new() });
        Prefetcher { state, window }
    }

    /// Starts to prefetch an entry's records. Returns false if the entry is too far ahead, or the state is
    /// not on disk.
    pub(super) fn start(&self, entry: &Entry) -> bool {
        let Some(batch) = self.batch_of(entry) else { return self.state.is_on_disk() };
        let index = entry.log_id.index;
        let mut window = self.window.lock();
        // A new leader may have replaced the entry.
        if window.started.get(&index).is_some_and(|(known, _)| known == batch) {
            return true;
        }
        let earlier: usize = window.started.range(..index).map(|(_, (batch, _))| batch.bytes().len()).sum();
        let is_near = index <= window.reached + MAX_ENTRIES_AHEAD && earlier < MAX_BYTES_AHEAD;
        if is_near {
            window.started.insert(index, (batch.clone(), self.spawn(batch)));
        }
        is_near
    }

    /// Waits until the records are loaded for the entry that is applied next.
    pub(super) async fn finish(&self, entry: &Entry) {
        let index = entry.log_id.index;
        let started = {
            let mut window = self.window.lock();
            window.reached = index;
            window.started = window.started.split_off(&index);
            window.started.remove(&index).map(|(_, task)| task)
        };
        if let Some(task) = started.or_else(|| self.batch_of(entry).map(|batch| self.spawn(batch))) {
            // A failed prefetch does not change the entry's result.
            task.await.ok();
        }
    }

    /// The transactions of an entry, if they may need the disk.
    fn batch_of<'a>(&self, entry: &'a Entry) -> Option<&'a Batch> {
        match &entry.payload {
            EntryPayload::Normal(batch) if self.state.is_on_disk() => Some(batch),
            _ => None,
        }
    }

    fn spawn(&self, batch: &Batch) -> Task<()> {
        let state = self.state.clone();
        let batch = batch.clone();
        host::spawn(async move { state.prefetch(&batch).await })
    }
}
