//! The keys of the ledger's indexes on disk, as a log-structured merge tree (LSM tree).
//!
//! A checkpoint writes the keys that were added or removed into a new sorted file, a *run*. A run that is not
//! much larger than the newer ones is merged with them, so there are few runs. A large merge spans several
//! checkpoints. Each checkpoint has a list of its runs:
//!
//! ```text
//! gen-N/keys/<number>.keys   a run (`keys/run.rs`)
//! gen-N/keys/<number>.runs   the runs that belong to the file of parts with this number
//! gen-N/keys/<number>.owner  the log index and the digest of that checkpoint, the length and checksum of each run, and the number of indexes
//! ```
//!
//! A list is written before its checkpoint, so after a crash another checkpoint can get the same number. A
//! list is therefore valid only if its `.owner` file names the checkpoint being opened, and was written by a
//! program with the same indexes.
//!
//! A removed key stays as a tombstone until it is merged into the oldest run. Readers take the newest run
//! that has a key. A hash is usually in one run at most, and a Bloom filter for each small run lets readers
//! skip the others.
//!
//! All keys can be derived from the parts of the ledger. After any damage, the next start therefore removes
//! all runs, and rebuilds them from the parts (`recovery/index_build.rs`).

mod run;
pub(crate) mod sort;
#[cfg(test)]
mod tests;

use crate::Steps;
use crate::files::{self, on_corruption, strip_checksum, with_checksum};
use crate::store::blocks::BlockAccess;
use crate::store::manifest::Manifest;
use host::fault::Fault;
use ledger::codec;
use ledger::state::{HASH_PREFIX_LEN, HASHED_SET_BIT, KeyChange, StoredKey};
use parking_lot::{Mutex, RwLock};
use run::{Cursor, MAX_KEY, MIN_KEY, Run, RunWriter, key_as_integers};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// A run is merged with the newer ones unless it is this many times as large as they are together.
const MERGE_SIZE_RATIO: u64 = 4;
/// The number of merged keys after which a merge reports progress.
const KEYS_PER_PROGRESS_STEP: usize = 4_096;
const MERGE_PACE: MergePace = MergePace { min_keys: 1 << 20, keys_per_change: 32 };

/// The number of keys that each merge processes during one checkpoint.
#[derive(Clone, Copy)]
struct MergePace {
    min_keys: usize,
    /// The number of keys to merge for each key that the checkpoint changes, so that merges keep up with any
    /// load.
    keys_per_change: usize,
}

/// Runs from the oldest to the newest.
#[derive(Clone, Default)]
pub(crate) struct Runs(Arc<Vec<Arc<Run>>>);

/// The position of the scrubber in [`Runs`].
#[derive(Clone, Copy, Default)]
pub(crate) struct RunPosition {
    /// The position of a run among the others.
    pub(crate) run: usize,
    /// The number of an index in that run.
    index: usize,
}

/// Consecutive runs that are being merged into one.
struct Merge {
    /// The number of the oldest input run.
    first_run: u64,
    /// The number of the newest input run.
    last_run: u64,
    keys: MergeIterator,
    /// Tombstones are needed as long as an older run may have their keys.
    keeps_tombstones: bool,
    /// The number of the output run.
    number: u64,
    writer: RunWriter,
}

impl Merge {
    /// Merges up to `limit` keys. Returns true at the end.
    fn advance(&mut self, limit: usize, steps: &Steps) -> Result<bool, Fault> {
        for done in 0..limit {
            let Some((key, is_added)) = self.keys.next_change()? else { return Ok(true) };
            if is_added || self.keeps_tombstones {
                self.writer.add(&key, is_added)?;
            }
            if done.is_multiple_of(KEYS_PER_PROGRESS_STEP) {
                steps.at("keys merged");
            }
        }
        Ok(false)
    }
}

/// The keys of a generation of checkpoints.
pub(crate) struct KeyStore {
    dir: PathBuf,
    runs: RwLock<Runs>,
    /// The merges in progress, from that of the oldest runs to that of the newest. After a restart, they
    /// begin again.
    merges: Mutex<Vec<Merge>>,
    pace: MergePace,
    /// The number of the next run.
    next_run: AtomicU64,
    /// True if the runs have all keys of the ledger. Only then is a run list written for each checkpoint.
    is_complete: AtomicBool,
}

impl KeyStore {
    /// Opens or creates the folder. There are no keys until [`KeyStore::load`] finds them.
    pub(crate) fn open(dir: &Path) -> Result<KeyStore, Fault> {
        files::make_dir(dir)?;
        let numbers = files::list(dir)?.into_iter().filter_map(|(name, _)| file_number_of(&name, ".keys"));
        let next_run = AtomicU64::new(numbers.max().unwrap_or(0) + 1);
        let runs = RwLock::default();
        let is_complete = AtomicBool::new(false);
        Ok(KeyStore {
            dir: dir.to_path_buf(),
            runs,
            merges: Mutex::default(),
            pace: MERGE_PACE,
            next_run,
            is_complete,
        })
    }

    /// Opens the runs of this checkpoint. Returns false if they are not all there, or belong to another one.
    /// Then there are no keys, and they must be added again.
    pub(crate) fn load(&self, manifest: &Manifest) -> Result<bool, Fault> {
        let checkpoint = manifest.file;
        match self.open_runs(manifest) {
            Ok(runs) => {
                *self.runs.write() = runs;
                self.is_complete.store(true, Ordering::Release);
                Ok(true)
            }
            Err(fault) if fault.is_transient_io() => Err(fault),
            Err(reason) => {
                *self.runs.write() = Runs::default();
                self.merges.lock().clear();
                // A missing list is normal on a new or upgraded node, so no reason is logged then.
                let reason = self.run_list_path(checkpoint).exists().then(|| reason.to_string());
                tracing::info!(checkpoint, why = reason, "the indexes are built from the records");
                self.discard_run_lists()?;
                Ok(false)
            }
        }
    }

    /// Opens the runs in the list of a checkpoint, and verifies that they belong to it.
    fn open_runs(&self, manifest: &Manifest) -> Result<Runs, Fault> {
        let open = |number: u64| Run::open(&self.run_path(number), number).map(Arc::new);
        let runs: Result<Vec<_>, Fault> = self.read_run_list(manifest.file)?.into_iter().map(open).collect();
        let runs = Runs(Arc::new(runs?));
        if files::read(&self.owner_path(manifest.file))? != Some(runs.encode_owner(manifest)) {
            let problem = "these are not the keys of the checkpoint";
            return Err(run::corrupt(&self.run_list_path(manifest.file), 0, problem));
        }
        Ok(runs)
    }

    /// Verifies the run list and the `.owner` file of the last checkpoint.
    pub(crate) fn check_run_list(&self, manifest: &Manifest) -> Result<(), Fault> {
        let listed = self.read_run_list(manifest.file)?;
        let runs = self.runs();
        let path = self.owner_path(manifest.file);
        let is_owned = files::read(&path)? == Some(runs.encode_owner(manifest));
        if !is_owned || !runs.0.iter().map(|run| run.number).eq(listed) {
            return Err(run::corrupt(&path, 0, "these are not the keys of the checkpoint"));
        }
        Ok(())
    }

    /// Starts from hard links to the runs of an older generation. Returns false if that generation's keys are
    /// incomplete.
    pub(crate) fn link_runs_from(&self, older: &KeyStore) -> Result<bool, Fault> {
        if !older.is_complete.load(Ordering::Acquire) {
            return Ok(false);
        }
        let link = |run: &Arc<Run>| self.new_run(|path| files::hard_link(&older.run_path(run.number), path));
        *self.runs.write() = Runs(Arc::new(older.runs().0.iter().map(link).collect::<Result<_, _>>()?));
        Ok(true)
    }

    /// Moves a run into the store, as its only one.
    pub(crate) fn adopt(&self, run: &Path) -> Result<(), Fault> {
        let adopted = self.new_run(|path| files::rename(run, path))?;
        *self.runs.write() = Runs(Arc::new(vec![adopted]));
        Ok(())
    }

    /// Removes all run lists, so that the next start rebuilds the keys.
    pub(crate) fn discard_run_lists(&self) -> Result<(), Fault> {
        self.is_complete.store(false, Ordering::Release);
        for (name, path) in files::list(&self.dir)? {
            if file_number_of(&name, ".runs").is_some() {
                files::remove(&path)?;
            }
        }
        Ok(())
    }

    /// Adds and removes keys. They are durable, but belong to no checkpoint yet. If a merge meets damage, the
    /// next start builds the keys again.
    pub(crate) fn write_changes(&self, changes: Vec<KeyChange>, steps: &Steps) -> Result<(), Fault> {
        on_corruption(self.write_and_merge(changes, steps), || self.discard_run_lists())
    }

    fn write_and_merge(&self, mut changes: Vec<KeyChange>, steps: &Steps) -> Result<(), Fault> {
        if changes.is_empty() {
            return Ok(());
        }
        let mut runs = Vec::clone(&self.runs().0);
        runs.push(self.write_run(&mut changes)?);
        steps.at("keys written");

        let mut merges = self.merges.lock();
        let first_unmerged = merges.last().map_or(0, |merge| position_of(&runs, merge.last_run) + 1);
        if let Some(merge) = self.begin_merge(&runs, first_unmerged)? {
            merges.push(merge);
        }

        // Advance all merges. The output of a finished one replaces its inputs.
        let limit = self.pace.min_keys.max(self.pace.keys_per_change * changes.len());
        for position in (0..merges.len()).rev() {
            if merges[position].advance(limit, steps)? {
                let merge = merges.remove(position);
                let inputs = position_of(&runs, merge.first_run)..=position_of(&runs, merge.last_run);
                runs.splice(inputs, [self.finish_run(merge.number, merge.writer)?]);
            }
        }
        *self.runs.write() = Runs(Arc::new(runs));
        Ok(())
    }

    /// Sorts changes, and writes them into a new run.
    fn write_run(&self, changes: &mut [KeyChange]) -> Result<Arc<Run>, Fault> {
        self.new_run(|path| sort::write(path, changes))
    }

    /// Gives a run its number, and opens it after `create` has made its file.
    fn new_run(&self, create: impl FnOnce(&Path) -> Result<(), Fault>) -> Result<Arc<Run>, Fault> {
        let number = self.next_run.fetch_add(1, Ordering::Relaxed);
        create(&self.run_path(number))?;
        Run::open(&self.run_path(number), number).map(Arc::new)
    }

    /// Begins to merge the newest run with the older ones that are not much larger, if there are any. The
    /// runs before `first_unmerged` belong to other merges.
    fn begin_merge(&self, runs: &[Arc<Run>], first_unmerged: usize) -> Result<Option<Merge>, Fault> {
        let newest = runs.len() - 1;
        let mut first = newest;
        let mut newer_bytes = runs[newest].bytes;
        while first > first_unmerged && runs[first - 1].bytes < newer_bytes.saturating_mul(MERGE_SIZE_RATIO) {
            first -= 1;
            newer_bytes += runs[first].bytes;
        }
        if first == newest {
            return Ok(None);
        }

        let inputs = &runs[first..];
        let keys = MergeIterator::new(inputs, &MIN_KEY, &MAX_KEY, &BlockAccess::UNCACHED)?;
        let (number, writer) = self.begin_run(inputs.iter().map(|run| run.hashes as usize).sum())?;
        Ok(Some(Merge {
            first_run: runs[first].number,
            last_run: runs[newest].number,
            keys,
            keeps_tombstones: first > 0,
            number,
            writer,
        }))
    }

    /// Begins a run with at most this number of hashed keys. Returns its number and its writer.
    fn begin_run(&self, hashes: usize) -> Result<(u64, RunWriter), Fault> {
        let number = self.next_run.fetch_add(1, Ordering::Relaxed);
        Ok((number, RunWriter::create(&self.run_path(number), hashes)?))
    }

    fn finish_run(&self, number: u64, writer: RunWriter) -> Result<Arc<Run>, Fault> {
        writer.finish()?;
        Run::open(&self.run_path(number), number).map(Arc::new)
    }

    /// The keys as they are now.
    pub(crate) fn runs(&self) -> Runs {
        self.runs.read().clone()
    }

    /// Records that the runs have all keys of the ledger.
    pub(crate) fn mark_complete(&self) {
        self.is_complete.store(true, Ordering::Release);
    }

    /// Writes the run list of a checkpoint, before that checkpoint becomes current. Removes the files that
    /// neither this checkpoint nor the previous one needs.
    pub(crate) fn commit(&self, manifest: &Manifest) -> Result<(), Fault> {
        if !self.is_complete.load(Ordering::Acquire) {
            return Ok(());
        }
        let checkpoint = manifest.file;
        let runs = self.runs();
        let mut live_runs: Vec<u64> = runs.0.iter().map(|run| run.number).collect();
        // This also makes the names of the runs durable.
        files::replace(&self.owner_path(checkpoint), &runs.encode_owner(manifest))?;
        files::replace(&self.run_list_path(checkpoint), &with_checksum(codec::encode(&live_runs)))?;
        // The outputs of unfinished merges stay, too.
        live_runs.extend(self.merges.lock().iter().map(|merge| merge.number));
        let found = files::list(&self.dir)?;
        let lists = found.iter().filter_map(|(name, _)| file_number_of(name, ".runs"));
        let previous = lists.filter(|number| *number < checkpoint).max();
        if let Some(previous) = previous {
            live_runs.extend(self.read_run_list(previous).unwrap_or_default());
        }
        for (name, path) in &found {
            let list = file_number_of(name, ".runs").or_else(|| file_number_of(name, ".owner"));
            let is_old = match (list, file_number_of(name, ".keys")) {
                (Some(list), _) => list != checkpoint && Some(list) != previous,
                (_, Some(run)) => !live_runs.contains(&run),
                _ => true,
            };
            if is_old {
                files::remove(path)?;
            }
        }
        Ok(())
    }

    fn read_run_list(&self, checkpoint: u64) -> Result<Vec<u64>, Fault> {
        let path = self.run_list_path(checkpoint);
        let damaged = |what: &str| run::corrupt(&path, 0, what);
        let bytes = files::read(&path)?.ok_or_else(|| damaged("it does not exist"))?;
        codec::decode(strip_checksum(&bytes).map_err(damaged)?).map_err(|error| damaged(&error.to_string()))
    }

    fn run_path(&self, number: u64) -> PathBuf {
        self.dir.join(format!("{number:010}.keys"))
    }

    fn run_list_path(&self, checkpoint: u64) -> PathBuf {
        self.dir.join(format!("{checkpoint:010}.runs"))
    }

    fn owner_path(&self, checkpoint: u64) -> PathBuf {
        self.run_list_path(checkpoint).with_extension("owner")
    }
}

impl Runs {
    /// The content of the `.owner` file, which ties these runs to a checkpoint.
    fn encode_owner(&self, manifest: &Manifest) -> Vec<u8> {
        let runs: Vec<_> = self.0.iter().map(|run| (run.number, run.bytes, run.checksum)).collect();
        with_checksum(codec::encode(&(
            manifest.applied.index(),
            manifest.digest,
            runs,
            ledger::State::INDEX_COUNT as u64,
        )))
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.0.iter().map(|run| run.bytes).sum()
    }

    /// True if the run at this position of an older list is still among these.
    pub(crate) fn contains_run(&self, older: &Runs, run: usize) -> bool {
        self.0.iter().any(|ours| ours.number == older.0[run].number)
    }

    /// Verifies an index of a run, with its blocks. Returns their size and the next position, or none at the
    /// end.
    pub(crate) fn verify_index(&self, position: RunPosition) -> Result<Option<(u64, RunPosition)>, Fault> {
        let RunPosition { run, index } = position;
        let Some(found) = self.0.get(run) else { return Ok(None) };
        Ok(Some(match found.verify_index(index)? {
            Some(bytes) => (bytes, RunPosition { run, index: index + 1 }),
            None => (0, RunPosition { run: run + 1, index: 0 }),
        }))
    }

    /// The first keys of a range, up to this number.
    pub(crate) fn range(
        &self,
        from: &StoredKey,
        until: &StoredKey,
        limit: usize,
        blocks: &BlockAccess,
    ) -> Result<Vec<StoredKey>, Fault> {
        let mut overlapping = Vec::new();
        for run in self.0.iter() {
            if run.may_overlap(from, until, blocks)? {
                overlapping.push(run.clone());
            }
        }
        let mut changes = MergeIterator::new(&overlapping, from, until, blocks)?;
        let mut keys = Vec::new();
        while keys.len() < limit
            && let Some((key, is_added)) = changes.next_change()?
        {
            // An audit reads the hashed keys in order, to show that a lookup would find each of them.
            let is_hidden =
                key[0] & HASHED_SET_BIT != 0 && !overlapping.iter().any(|run| run.may_contain(&key));
            if is_added && !is_hidden {
                keys.push(key);
            }
        }
        Ok(keys)
    }

    /// The keys of the same key set with the same hash. A run is read only if its Bloom filter may contain
    /// the hash.
    pub(crate) fn keys_with_same_hash(
        &self,
        hash: &StoredKey,
        blocks: &BlockAccess,
    ) -> Result<Vec<StoredKey>, Fault> {
        let found: Vec<Arc<Run>> = self.0.iter().filter(|run| run.may_contain(hash)).cloned().collect();
        if found.is_empty() {
            return Ok(Vec::new());
        }
        let mut until = *hash;
        until[HASH_PREFIX_LEN..].fill(u8::MAX);
        // Hashed keys are never removed, so there are no tombstones.
        MergeIterator::new(&found, hash, &until, blocks)?.map(|change| change.map(|(key, _)| key)).collect()
    }
}

/// The position of the run with this number.
fn position_of(runs: &[Arc<Run>], number: u64) -> usize {
    runs.iter().position(|run| run.number == number).expect("the run with this number is in the list")
}

/// The number in the name of a file with this suffix.
fn file_number_of(name: &str, suffix: &str) -> Option<u64> {
    name.strip_suffix(suffix)?.parse().ok()
}

/// The newest changes of several runs in a range, in the order of their keys.
struct MergeIterator {
    /// From the oldest to the newest.
    cursors: Vec<Cursor>,
    until: StoredKey,
}

impl MergeIterator {
    fn new(
        runs: &[Arc<Run>],
        from: &StoredKey,
        until: &StoredKey,
        blocks: &BlockAccess,
    ) -> Result<MergeIterator, Fault> {
        let cursors = runs.iter().map(|run| Cursor::new(run, from, blocks)).collect::<Result<_, _>>()?;
        Ok(MergeIterator { cursors, until: *until })
    }

    fn next_change(&mut self) -> Result<Option<KeyChange>, Fault> {
        let next_keys = self.cursors.iter().filter_map(|cursor| cursor.next.as_ref());
        let key = match next_keys.map(|(key, _)| key_as_integers(key)).min() {
            Some(smallest) if smallest < key_as_integers(&self.until) => smallest,
            _ => return Ok(None),
        };

        // All runs with this key advance, and the newest one wins.
        let mut newest = None;
        for cursor in &mut self.cursors {
            if let Some(change) = cursor.next.filter(|(found, _)| key_as_integers(found) == key) {
                newest = Some(change);
                cursor.advance()?;
            }
        }
        Ok(newest)
    }
}

impl Iterator for MergeIterator {
    type Item = Result<KeyChange, Fault>;

    fn next(&mut self) -> Option<Result<KeyChange, Fault>> {
        self.next_change().transpose()
    }
}
