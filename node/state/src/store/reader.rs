//! Serves the cache misses of the ledger: reads parts and keys from a checkpoint while a rule or a query waits.

use crate::files::on_corruption;
use crate::poison::Poison;
use crate::store::Store;
use crate::store::keys::Runs;
use crate::store::parts::Parts;
use host::Worker;
use host::fault::Fault;
use ledger::state::{PartName, Storage, StoredKey};
use std::panic::resume_unwind;
use std::sync::mpsc::channel;
use std::sync::{Arc, LazyLock};

/// The number of jobs that may wait for each reader thread.
const READER_QUEUE_CAPACITY: usize = 64;
/// The number of threads that read in parallel. They mostly wait for the disk.
const READER_THREADS: usize = 16;
/// Fewer reads are not worth waking other threads.
const MIN_PARALLEL_READS: usize = 4;

/// The [`Storage`] of a ledger. It reads the records that are not resident, and keys.
pub(crate) struct CheckpointReader {
    pub(crate) store: Arc<Store>,
    poison: Arc<Poison>,
    /// The checkpoint that is read, unless it is always the last one.
    pinned: Option<PinnedCheckpoint>,
}

/// The open files of one checkpoint. They stay readable after later checkpoints have removed them.
struct PinnedCheckpoint {
    parts: Arc<Parts>,
    runs: Runs,
}

impl CheckpointReader {
    /// Reads the last checkpoint, whichever that is.
    pub(crate) fn latest(store: Arc<Store>, poison: Arc<Poison>) -> CheckpointReader {
        CheckpointReader { store, poison, pinned: None }
    }

    /// Reads the checkpoint that is the last one now. No checkpoint may be under way.
    pub(crate) fn pinned(store: Arc<Store>, poison: Arc<Poison>) -> CheckpointReader {
        let pinned = PinnedCheckpoint { parts: store.parts(), runs: store.keys.runs() };
        CheckpointReader { store, poison, pinned: Some(pinned) }
    }

    pub(crate) fn parts(&self) -> Arc<Parts> {
        match &self.pinned {
            Some(pinned) => pinned.parts.clone(),
            None => self.store.parts(),
        }
    }

    fn runs(&self) -> Runs {
        match &self.pinned {
            Some(pinned) => pinned.runs.clone(),
            None => self.store.keys.runs(),
        }
    }

    /// Unwinds if reading parts has failed. If they are damaged, the next start rebuilds the generation.
    fn parts_or_unwind<T>(&self, result: Result<T, Fault>) -> T {
        self.or_unwind(self.store.mark_on_corruption(result))
    }

    /// Unwinds if reading keys has failed. If they are damaged, the next start builds them again.
    fn keys_or_unwind<T>(&self, result: Result<T, Fault>) -> T {
        self.or_unwind(on_corruption(result, || self.store.keys.discard()))
    }

    /// After an error, poisons the state, and unwinds the rule that waits. This does not use `panic!`, because the fault
    /// is logged already, and a panic would be logged as a bug.
    fn or_unwind<T>(&self, result: Result<T, Fault>) -> T {
        match self.poison.set_on_error(result) {
            Ok(value) => value,
            Err(fault) => resume_unwind(Box::new(format!("records cannot be read: {fault}"))),
        }
    }
}

impl Storage for CheckpointReader {
    fn read_parts(&self, names: &[PartName]) -> Vec<Vec<u8>> {
        let parts = self.parts();
        self.parts_or_unwind(read_in_parallel(names, move |name| parts.get(name)))
    }

    fn find_part(&self, name: &[u8]) -> Option<Vec<u8>> {
        self.parts_or_unwind(self.parts().find(name))
    }

    fn part_names(&self, from: &[u8], until: &[u8], limit: usize) -> Vec<Vec<u8>> {
        self.parts_or_unwind(self.parts().names(from, until, limit))
            .into_iter()
            .map(|(name, _)| name)
            .collect()
    }

    fn key_range(&self, from: &StoredKey, until: &StoredKey, limit: usize) -> Vec<StoredKey> {
        self.keys_or_unwind(self.runs().range(from, until, limit))
    }

    fn keys_with_same_hash(&self, keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        let runs = self.runs();
        self.keys_or_unwind(read_in_parallel(keys, move |key| runs.keys_with_same_hash(key)))
    }
}

type Job = Box<dyn FnOnce() + Send>;

/// Reads all items, and returns the results in their order. If there are many, several threads share them.
fn read_in_parallel<A: Copy + Send + 'static, B: Send + 'static>(
    items: &[A],
    read: impl Fn(&A) -> Result<B, Fault> + Clone + Send + 'static,
) -> Result<Vec<B>, Fault> {
    static WORKERS: LazyLock<Vec<Worker<Job>>> = LazyLock::new(|| {
        let work = |job: Job| {
            job();
            true
        };
        (0..READER_THREADS).filter_map(|_| Worker::start("read", READER_QUEUE_CAPACITY, work).ok()).collect()
    });
    if items.len() < MIN_PARALLEL_READS || host::is_simulated() || WORKERS.is_empty() {
        return items.iter().map(read).collect();
    }

    let (sender, results) = channel();
    let shares = items.chunks(items.len().div_ceil(WORKERS.len()));
    let count = shares.len();
    for ((position, share), worker) in shares.enumerate().zip(WORKERS.iter()) {
        let sender = sender.clone();
        let read = read.clone();
        let share = share.to_vec();
        worker.send(Box::new(move || {
            // The caller waits for all results.
            sender.send((position, share.iter().map(read).collect::<Result<Vec<B>, Fault>>())).ok();
        }));
    }
    drop(sender);

    // The channel closes when all jobs have ended.
    let mut done: Vec<_> = results.into_iter().collect();
    if done.len() < count {
        return Err(Fault::Stopped { reason: "a thread that reads records has ended".into() });
    }
    done.sort_by_key(|(position, _)| *position);
    let mut found = Vec::with_capacity(items.len());
    for (_, result) in done {
        found.extend(result?);
    }
    Ok(found)
}
