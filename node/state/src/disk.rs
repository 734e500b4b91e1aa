//! The disk as the ledger sees it: parts and keys that are read while rules wait.

use crate::files::noted;
use crate::keys::Runs;
use crate::parts::Parts;
use crate::poison::Poison;
use crate::store::Store;
use ledger::state::{PartName, Storage, StoredKey};
use platform::Worker;
use platform::fault::Fault;
use std::panic::resume_unwind;
use std::sync::mpsc::channel;
use std::sync::{Arc, LazyLock};

/// Threads that read side by side. They mostly wait for the disk.
const READERS: usize = 16;
/// Fewer reads are not worth waking other threads.
const FEW: usize = 4;

/// Reads records that are not in memory, and keys.
pub(crate) struct Disk {
    pub(crate) store: Arc<Store>,
    poison: Arc<Poison>,
    /// The checkpoint that is read, unless it is always the last one.
    fixed: Option<(Arc<Parts>, Runs)>,
}

impl Disk {
    /// Reads the last checkpoint, whichever that is.
    pub(crate) fn new(store: Arc<Store>, poison: Arc<Poison>) -> Disk {
        Disk { store, poison, fixed: None }
    }

    /// Reads the checkpoint that is the last one now. None must be under way.
    pub(crate) fn as_now(store: Arc<Store>, poison: Arc<Poison>) -> Disk {
        Disk { fixed: Some((store.parts(), store.keys.runs())), store, poison }
    }

    pub(crate) fn parts(&self) -> Arc<Parts> {
        self.fixed.as_ref().map_or_else(|| self.store.parts(), |(parts, _)| parts.clone())
    }

    fn runs(&self) -> Runs {
        self.fixed.as_ref().map_or_else(|| self.store.keys.runs(), |(_, runs)| runs.clone())
    }

    /// Ends the node if reading parts has failed.
    fn must_parts<T>(&self, read: Result<T, Fault>) -> T {
        self.must(self.store.noting_damage(read))
    }

    /// Ends the node if reading keys has failed. If they are damaged, the next start builds them again.
    fn must_keys<T>(&self, read: Result<T, Fault>) -> T {
        self.must(noted(read, || self.store.keys.discard()))
    }

    /// Unwinds the rule that waits. The fault is logged where it is stored, and a panic would be logged as a bug.
    fn must<T>(&self, read: Result<T, Fault>) -> T {
        let unwind =
            |fault: Fault| -> T { resume_unwind(Box::new(format!("records cannot be read: {fault}"))) };
        self.poison.guard(read).unwrap_or_else(unwind)
    }
}

impl Storage for Disk {
    fn read(&self, names: &[PartName]) -> Vec<Vec<u8>> {
        let parts = self.parts();
        self.must_parts(side_by_side(names, move |name| parts.get(name)))
    }

    fn record(&self, name: &[u8]) -> Option<Vec<u8>> {
        self.must_parts(self.parts().find(name))
    }

    fn names(&self, from: &[u8], until: &[u8], most: usize) -> Vec<Vec<u8>> {
        self.must_parts(self.parts().names(from, until, most)).into_iter().map(|(name, _)| name).collect()
    }

    fn keys(&self, from: &StoredKey, until: &StoredKey, most: usize) -> Vec<StoredKey> {
        self.must_keys(self.runs().range(from, until, most))
    }

    fn alike(&self, keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        let runs = self.runs();
        self.must_keys(side_by_side(keys, move |key| runs.alike(key)))
    }
}

type Job = Box<dyn FnOnce() + Send>;

/// Reads all items, if there are many in several threads.
fn side_by_side<A: Copy + Send + 'static, B: Send + 'static>(
    items: &[A],
    read: impl Fn(&A) -> Result<B, Fault> + Clone + Send + 'static,
) -> Result<Vec<B>, Fault> {
    static WORKERS: LazyLock<Vec<Worker<Job>>> = LazyLock::new(|| {
        let work = |job: Job| {
            job();
            true
        };
        (0..READERS).filter_map(|_| Worker::start("read", 64, work).ok()).collect()
    });
    if items.len() < FEW || platform::is_simulated() || WORKERS.is_empty() {
        return items.iter().map(read).collect();
    }
    let (sender, results) = channel();
    let shares = items.chunks(items.len().div_ceil(WORKERS.len()));
    let count = shares.len();
    for ((place, share), worker) in shares.enumerate().zip(WORKERS.iter()) {
        let sender = sender.clone();
        let read = read.clone();
        let share = share.to_vec();
        worker.send(Box::new(move || {
            // The caller waits for all results.
            sender.send((place, share.iter().map(read).collect::<Result<Vec<B>, Fault>>())).ok();
        }));
    }
    drop(sender);
    let mut done: Vec<_> = results.into_iter().collect();
    if done.len() < count {
        return Err(Fault::Stopped { reason: "a thread that reads records has ended".into() });
    }
    done.sort_by_key(|(place, _)| *place);
    let mut found = Vec::with_capacity(items.len());
    for (_, read) in done {
        found.extend(read?);
    }
    Ok(found)
}
