//! Serves the cache misses of the ledger: reads parts and keys from a checkpoint.

use crate::StateSettings;
use crate::files::on_corruption;
use crate::miss::{Fetch, Miss, OnMiss};
use crate::poison::{Poison, catch_panic};
use crate::store::Store;
use crate::store::block_id::BlockKind;
use crate::store::blocks::{BlockAccess, BlockCache};
use crate::store::keys::Runs;
use crate::store::parallel::{read_in_parallel, run_jobs};
use crate::store::parts::Parts;
use host::fault::Fault;
use ledger::state::{PartName, Storage, StoredKey};
use std::panic::resume_unwind;
use std::sync::Arc;

/// The number of parts that a thread of a scan reads and decodes at a time.
const PARTS_PER_JOB: usize = 8;

/// The [`Storage`] of a ledger. It reads the records that are not resident, and keys.
pub(crate) struct CheckpointReader {
    pub(crate) store: Arc<Store>,
    poison: Arc<Poison>,
    /// The pinned checkpoint. If none, the latest checkpoint is read.
    pinned: Option<PinnedCheckpoint>,
    /// Only the live ledger, to which entries are applied, has a cache. Readers of any other ledger always
    /// wait for the disk.
    cache: Option<Arc<BlockCache>>,
}

/// The open files of one checkpoint. They stay readable after later checkpoints have removed them.
struct PinnedCheckpoint {
    parts: Arc<Parts>,
    runs: Runs,
    /// The number of threads that decode the parts of a scan.
    threads: usize,
}

impl CheckpointReader {
    /// Creates a reader that always reads the latest checkpoint.
    pub(crate) fn latest(store: Arc<Store>, poison: Arc<Poison>) -> CheckpointReader {
        CheckpointReader { store, poison, pinned: None, cache: None }
    }

    pub(crate) fn with_cache(self, settings: &StateSettings) -> CheckpointReader {
        let cache = BlockCache::new(self.store.number, settings.block_cache_bytes(), settings.reads.clone());
        CheckpointReader { cache: Some(Arc::new(cache)), ..self }
    }

    /// Creates a reader that is pinned to the current checkpoint. No checkpoint may be in progress.
    pub(crate) fn pinned(
        store: Arc<Store>,
        poison: Arc<Poison>,
        settings: &StateSettings,
    ) -> CheckpointReader {
        let pinned = PinnedCheckpoint {
            parts: store.parts(),
            runs: store.keys.runs(),
            threads: settings.scan_threads,
        };
        CheckpointReader { store, poison, pinned: Some(pinned), cache: None }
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

    /// Runs `read` on the parts for each request. If they are damaged, the next start rebuilds the
    /// generation.
    fn read_from_parts<A: Clone + Send + Sync + 'static, B: Send + 'static>(
        &self,
        requests: &[A],
        read: fn(&Parts, &A, &BlockAccess) -> Result<B, Fault>,
        take: &mut dyn FnMut(usize, B),
    ) {
        let store = self.store.clone();
        let parts = self.parts();
        self.read_all(
            requests,
            move |request, blocks| store.mark_on_corruption(read(&parts, request, blocks)),
            take,
        );
    }

    /// Reads some keys for each request. If they are damaged, the next start builds them again.
    fn read_keys<A: Clone + Send + Sync + 'static>(
        &self,
        requests: &[A],
        read: fn(&Runs, &A, &BlockAccess) -> Result<Vec<StoredKey>, Fault>,
    ) -> Vec<Vec<StoredKey>> {
        let store = self.store.clone();
        let runs = self.runs();
        let read = move |request: &A, blocks: &BlockAccess| {
            on_corruption(read(&runs, request, blocks), || store.keys.discard_run_lists())
        };
        let mut found = vec![Vec::new(); requests.len()];
        self.read_all(requests, read, &mut |position, keys| found[position] = keys);
        found
    }

    /// Answers as many requests as possible from memory. For the others, it waits for the disk, or unwinds
    /// with a [`Miss`]. `take` gets each answer with the position of its request.
    fn read_all<A: Clone + Send + Sync + 'static, B: Send + 'static>(
        &self,
        requests: &[A],
        read: impl Fn(&A, &BlockAccess) -> Result<B, Fault> + Clone + Send + Sync + 'static,
        take: &mut dyn FnMut(usize, B),
    ) {
        let (on_miss, held) = if self.cache.is_some() { OnMiss::current() } else { (OnMiss::Wait, None) };
        let in_memory = BlockAccess { cache: self.cache.clone(), held, on_miss: OnMiss::Unwind };
        // Errors can be ignored here, because a real fault recurs when the request is read from disk.
        let look_up = |request| if on_miss == OnMiss::Wait { None } else { read(request, &in_memory).ok() };
        let found: Vec<Option<B>> = requests.iter().map(look_up).collect();
        let positions: Vec<usize> =
            (0..requests.len()).filter(|position| found[*position].is_none()).collect();
        let missing: Vec<A> = positions.iter().map(|position| requests[*position].clone()).collect();

        if on_miss == OnMiss::Unwind && !missing.is_empty() {
            self.unwrap_or_unwind(self.poison.check());
            let blocks = BlockAccess { on_miss: OnMiss::Wait, ..in_memory };
            let fetch = |request: A| {
                let (read, blocks) = (read.clone(), blocks.clone());
                self.deferred_fetch(move || read(&request, &blocks).map(drop))
            };
            Miss(missing.into_iter().map(fetch).collect()).unwind();
        }

        for (position, found) in found.into_iter().enumerate() {
            found.into_iter().for_each(|found| take(position, found));
        }
        if !missing.is_empty() {
            let blocks = BlockAccess { on_miss, ..in_memory };
            let mut positions = positions.into_iter();
            let take = |found| {
                take(positions.next().expect("each request is read once"), self.unwrap_or_unwind(found))
            };
            host::run_blocking_in_place(|| {
                read_in_parallel(&missing, move |request| read(request, &blocks), take)
            });
        }
    }

    /// Wraps a read as a deferred fetch, whose failure poisons the state.
    fn deferred_fetch(&self, read: impl Fn() -> Result<(), Fault> + Send + Sync + 'static) -> Fetch {
        let store = self.store.clone();
        let poison = self.poison.clone();
        Arc::new(move || {
            if let Err(fault) = catch_panic("read records", &store.dir, &read) {
                poison.set(fault);
            }
        })
    }

    /// On an error, poisons the state and unwinds the calling rule. This does not use `panic!`, because the
    /// fault is logged already, and a panic would be logged as a bug.
    fn unwrap_or_unwind<T>(&self, result: Result<T, Fault>) -> T {
        match self.poison.set_on_error(result) {
            Ok(value) => value,
            Err(fault) => resume_unwind(Box::new(format!("records cannot be read: {fault}"))),
        }
    }
}

impl Storage for CheckpointReader {
    fn read_parts(&self, names: &[PartName], take: &mut dyn FnMut(usize, Vec<u8>)) {
        let read = |parts: &Parts, name: &PartName, blocks: &BlockAccess| {
            parts.find_cached(name, BlockKind::Chunk, blocks)?.ok_or_else(|| parts.missing_part_fault(name))
        };
        self.read_from_parts(names, read, take);
    }

    fn visit_parts(&self, names: &[PartName], visit: &(dyn Fn(usize, &[u8]) + Sync)) {
        // A query must find all its misses at once, and on its own thread.
        let threads = self.pinned.as_ref().map_or(1, |pinned| pinned.threads);
        let per_job =
            if threads > 1 { PARTS_PER_JOB.max(names.len() / (4 * threads)) } else { names.len().max(1) };
        let jobs: Vec<&[PartName]> = names.chunks(per_job).collect();
        self.unwrap_or_unwind(run_jobs(jobs.len(), threads, |job| {
            self.read_parts(jobs[job], &mut |position, bytes| visit(job * per_job + position, &bytes));
            Ok(())
        }));
    }

    fn find_part(&self, name: &[u8]) -> Option<Vec<u8>> {
        self.find_parts(&[name.to_vec()]).remove(0)
    }

    fn find_parts(&self, names: &[Vec<u8>]) -> Vec<Option<Vec<u8>>> {
        let mut found = vec![None; names.len()];
        self.read_from_parts(
            names,
            |parts, name, blocks| parts.find_cached(name, BlockKind::Record, blocks),
            &mut |position, bytes| found[position] = bytes,
        );
        found
    }

    fn part_names(&self, from: &[u8], until: &[u8], limit: usize) -> Vec<Vec<u8>> {
        let range = [(from.to_vec(), until.to_vec(), limit)];
        let mut rows = Vec::new();
        self.read_from_parts(
            &range,
            |parts, (from, until, limit), blocks| parts.names_and_digests_cached(from, until, *limit, blocks),
            &mut |_, found| rows = found,
        );
        rows.into_iter().map(|(name, _)| name).collect()
    }

    fn key_range(&self, from: &StoredKey, until: &StoredKey, limit: usize) -> Vec<StoredKey> {
        let range = [(*from, *until, limit)];
        self.read_keys(&range, |runs, (from, until, limit), blocks| runs.range(from, until, *limit, blocks))
            .remove(0)
    }

    fn keys_with_same_hash(&self, keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        self.read_keys(keys, Runs::keys_with_same_hash)
    }
}
