//! A state and its stored parts, as a node has them.

use super::CheckResult;
use ledger::state::{HASH_PREFIX_LEN, Part, PartName, Storage, StoredKey};
use ledger::{At, State, Transaction, prefetch_from_disk, with_dry_run};
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, Mutex};

pub struct Replica {
    pub state: State,
    disk: Arc<MemoryStorage>,
    restarts: u32,
}

/// The parts of a state by name.
pub type Parts = BTreeMap<Vec<u8>, Vec<u8>>;

/// A storage in memory.
#[derive(Default)]
struct MemoryStorage {
    parts: Mutex<Parts>,
    keys: Mutex<BTreeSet<StoredKey>>,
    /// The number of reads before one that unwinds.
    reads_left: Mutex<Option<usize>>,
}

/// The end of a dry run that would have to wait for the disk.
struct Miss;

impl MemoryStorage {
    fn count_read(&self) {
        let left = *self.reads_left.lock().unwrap();
        if left == Some(0) {
            resume_unwind(Box::new(Miss));
        }
        *self.reads_left.lock().unwrap() = left.map(|left| left - 1);
    }

    /// Ends some work after a number of reads. Returns true if it needed more.
    fn interrupts(&self, reads: usize, work: impl FnOnce()) -> bool {
        *self.reads_left.lock().unwrap() = Some(reads);
        let result = catch_unwind(AssertUnwindSafe(work));
        *self.reads_left.lock().unwrap() = None;
        result.is_err_and(|panic| panic.is::<Miss>() || resume_unwind(panic))
    }
}

impl Storage for MemoryStorage {
    fn read_parts(&self, names: &[PartName], take: &mut dyn FnMut(usize, Vec<u8>)) {
        self.count_read();
        let parts = self.parts.lock().unwrap();
        // A storage may pass them in any order.
        names.iter().enumerate().rev().for_each(|(position, name)| take(position, parts[&name[..]].clone()));
    }

    fn find_part(&self, name: &[u8]) -> Option<Vec<u8>> {
        self.count_read();
        self.parts.lock().unwrap().get(name).cloned()
    }

    fn part_names(&self, from: &[u8], until: &[u8], limit: usize) -> Vec<Vec<u8>> {
        self.count_read();
        let parts = self.parts.lock().unwrap();
        parts.range(from.to_vec()..until.to_vec()).take(limit).map(|(name, _)| name.clone()).collect()
    }

    fn key_range(&self, from: &StoredKey, until: &StoredKey, limit: usize) -> Vec<StoredKey> {
        self.count_read();
        self.keys.lock().unwrap().range(*from..*until).take(limit).copied().collect()
    }

    fn keys_with_same_hash(&self, keys: &[StoredKey]) -> Vec<Vec<StoredKey>> {
        self.count_read();
        let stored = self.keys.lock().unwrap();
        let like = |key: &StoredKey| {
            let later = stored.range(*key..).copied();
            later.take_while(|other| other[..HASH_PREFIX_LEN] == key[..HASH_PREFIX_LEN]).collect()
        };
        keys.iter().map(like).collect()
    }
}

/// Replaces stored parts by newer ones.
fn put(parts: Vec<Part>, stored: &mut Parts) {
    for part in parts {
        match part.bytes() {
            Some(bytes) => _ = stored.insert(part.name().to_vec(), bytes),
            None => _ = stored.remove(part.name()),
        }
    }
}

impl Default for Replica {
    fn default() -> Replica {
        let disk = Arc::new(MemoryStorage::default());
        Replica { state: stored_in(&disk), disk, restarts: 0 }
    }
}

fn stored_in(disk: &Arc<MemoryStorage>) -> State {
    let storage: Arc<dyn Storage> = disk.clone();
    State::with_storage(&storage)
}

impl Replica {
    /// Prefetches an entry as a node does, with dry runs that end at one of their first reads.
    pub fn interrupt_dry_runs(&mut self, at: At, transactions: &[Transaction]) {
        let Replica { state, disk, .. } = self;
        for transaction in transactions.iter().take(8) {
            for reads in 0..8 {
                if !with_dry_run(state, at, |entry| {
                    disk.interrupts(reads, || drop(entry.decide(transaction)))
                }) {
                    break;
                }
            }
        }
        disk.interrupts(at.index as usize % 3, || {
            ledger::state::Prefetch::exclusive(state, |prefetch| {
                prefetch_from_disk(prefetch, at.stamp, transactions)
            })
        });
    }

    /// The stored parts.
    pub fn stored(&self) -> Parts {
        self.disk.parts.lock().unwrap().clone()
    }

    /// Stores what has changed, and checks that the stored parts are the whole state.
    pub fn store(&mut self) -> CheckResult {
        self.state.begin_image(false);
        let parts = self.state.take_image(usize::MAX);
        let keys = self.state.take_keys(usize::MAX);
        // Writing a part may read its stored version, so all parts are written before any is stored.
        let changes = parts.iter().map(|part| part.name().to_vec()).zip(Part::bytes_of(&parts));
        for (name, bytes) in changes {
            let mut stored = self.disk.parts.lock().unwrap();
            match bytes {
                Some(bytes) => _ = stored.insert(name, bytes),
                None => _ = stored.remove(&name),
            }
        }
        for (key, is_added) in keys {
            let mut stored = self.disk.keys.lock().unwrap();
            if is_added {
                stored.insert(key)
            } else {
                stored.remove(&key)
            };
        }
        self.state.image_stored();
        let mut whole = BTreeMap::new();
        put(self.state.parts(), &mut whole);
        if whole != *self.disk.parts.lock().unwrap() {
            return Err("a part has changed, and was not stored".to_string());
        }
        // Unused records leave memory.
        self.state.evict();
        Ok(())
    }

    /// Replaces the state by the stored one. Every other time, the keys are lost, and all parts are loaded.
    pub fn restart(&mut self) {
        self.restarts += 1;
        let is_lazy = self.restarts % 2 == 1;
        if !is_lazy {
            self.disk.keys.lock().unwrap().clear();
        }
        self.state = stored_in(&self.disk);
        let parts = self.disk.parts.lock().unwrap().clone();
        for (name, part) in &parts {
            let is_last = parts.range(name.clone()..).nth(1).is_none_or(|(next, _)| next[0] != name[0]);
            match is_lazy && State::loads_lazily(name[0]) {
                true if is_last => self.state.open_table(name, part).expect("it was stored like this"),
                true => {}
                false => _ = self.state.load_part(name, part).expect("it was stored like this"),
            }
        }
        self.state.finish_loading();
    }
}
