//! Maps that grow without bound. Once stored, their records are evicted, and then read from storage at each
//! use.

use super::changes::ChangeHasher;
use super::{Collection, Map, Part, Persistent, Storage};
use crate::codec::{self, DecodeError};
use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::ops::{Bound, RangeBounds};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The number of part names that are read at once.
const NAMES_PER_READ: usize = 4_096;
/// The number of records in the first batch of a range query. Each further batch is twice as long.
const FIRST_BATCH_LEN: usize = 512;

/// The storage, and the number of the table there.
#[derive(Clone)]
struct TableStorage {
    storage: Arc<dyn Storage>,
    table: u8,
}

impl TableStorage {
    /// The stored record with this key.
    fn read<R: DeserializeOwned>(&self, key: impl Serialize) -> Option<R> {
        self.storage.find_part(&part_name(self.table, key)).as_deref().map(decode_stored)
    }
}

fn decode_stored<R: DeserializeOwned>(bytes: &[u8]) -> R {
    codec::decode(bytes).expect("storage returns the bytes that were encoded")
}

/// Records by their keys, which may be evicted once they are stored. Readers get copies.
#[derive(Clone)]
pub struct EvictableMap<K, R> {
    resident: Map<K, R>,
    /// Tombstones: the keys of removed records that storage may still have.
    removed: BTreeSet<K>,
    /// The tombstones that the current entry or dry run has added.
    newly_removed: Vec<K>,
    storage: Option<TableStorage>,
    /// True while all records are in memory.
    is_fully_resident: bool,
    /// True if records were stored since the last eviction.
    may_evict: bool,
}

impl<K, R> Default for EvictableMap<K, R> {
    fn default() -> EvictableMap<K, R> {
        let resident = Map::default();
        let removed = BTreeSet::new();
        EvictableMap {
            resident,
            removed,
            newly_removed: Vec::new(),
            storage: None,
            is_fully_resident: true,
            may_evict: false,
        }
    }
}

impl<K: fmt::Debug, R: fmt::Debug> fmt::Debug for EvictableMap<K, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("EvictableMap").field(&self.resident).finish()
    }
}

/// The name of a record's part, or the beginning of such names.
fn part_name(table: u8, key: impl Serialize) -> Vec<u8> {
    let mut name = alloc::vec![table];
    codec::append(&key, &mut name);
    name
}

/// The stored keys whose names begin with these bytes, in no particular order.
fn stored_keys<K: DeserializeOwned>(storage: Arc<dyn Storage>, prefix: Vec<u8>) -> impl Iterator<Item = K> {
    // The encoded keys are shorter than this padding, so all names with the prefix sort before it.
    let until = [&prefix[..], &[u8::MAX; 64]].concat();
    let mut from = Some(prefix);
    let pages = core::iter::from_fn(move || {
        let names = storage.part_names(&from.take()?, &until, NAMES_PER_READ);
        // After a full page, continue with the smallest name after its last one.
        from = names.get(NAMES_PER_READ - 1).map(|last| [&last[..], &[0]].concat());
        Some(names)
    });
    pages
        .flatten()
        .map(|name| codec::from_bytes(&name[1..]).expect("storage returns the bytes that were encoded"))
}

impl<K: Copy + Ord + Serialize + DeserializeOwned, R: Clone + DeserializeOwned> EvictableMap<K, R> {
    /// The storage, if it has records that are not in memory.
    fn storage_if_evicted(&self) -> Option<&TableStorage> {
        self.storage.as_ref().filter(|_| !self.is_fully_resident)
    }

    /// The record with this key.
    pub fn get(&self, key: K) -> Option<R> {
        if let Some(record) = self.resident.get(key) {
            return Some(record.clone());
        }
        let storage = self.storage_if_evicted()?;
        if self.removed.contains(&key) { None } else { storage.read(key) }
    }

    /// Brings a record into memory, before it is changed.
    fn make_resident(&mut self, key: K) {
        if self.resident.get(key).is_none()
            && let Some(record) = self.get(key)
        {
            self.resident.insert_stored(key, record);
        }
    }

    /// Mutable access to the record with this key. If there is none, adds a default one.
    pub fn get_or_default(&mut self, key: K) -> &mut R
    where
        R: Default,
    {
        self.make_resident(key);
        self.resident.get_or_default(key)
    }

    /// Adds or replaces the record with this key.
    pub fn set(&mut self, key: K, record: R) {
        self.resident.set(key, record);
    }

    /// Removes the record with this key, if there is one.
    pub fn remove(&mut self, key: K) {
        self.make_resident(key);
        self.resident.remove(key);
        if self.storage.is_some() && self.removed.insert(key) {
            self.newly_removed.push(key);
        }
    }

    /// The keys that the last entry has changed. Keys of removed records are among them.
    pub fn changed(&self) -> impl Iterator<Item = K> {
        self.resident.changed()
    }

    /// All records. They are in the order of their keys if all are in memory.
    pub fn iter(&self) -> impl Iterator<Item = (K, R)> + use<K, R> {
        let resident: Vec<(K, R)> =
            self.resident.iter().map(|(key, record)| (*key, record.clone())).collect();
        let stored = self.storage_if_evicted().cloned().map(|stored| {
            let known: BTreeSet<K> =
                resident.iter().map(|(key, _)| key).chain(&self.removed).copied().collect();
            let keys = stored_keys::<K>(stored.storage.clone(), part_name(stored.table, ()));
            keys.filter(move |key| !known.contains(key)).filter_map(move |key| Some((key, stored.read(key)?)))
        });
        resident.into_iter().chain(stored.into_iter().flatten())
    }

    /// The records with keys in this range, in order. All those keys must begin with `prefix`, as a tuple
    /// begins with its first field.
    pub fn range(&self, prefix: impl Serialize, range: (Bound<K>, Bound<K>)) -> impl Iterator<Item = (K, R)> {
        let resident = self.resident.range(range).map(|(key, _)| *key);
        let mut keys: Box<dyn Iterator<Item = K>> = match self.storage_if_evicted() {
            None => Box::new(resident),
            Some(TableStorage { storage, table }) => {
                let stored = stored_keys(storage.clone(), part_name(*table, prefix));
                let all: BTreeSet<_> = stored.filter(|key| range.contains(key)).chain(resident).collect();
                Box::new(all.into_iter())
            }
        };
        let batches = (0..).map_while(move |doublings| {
            let batch: Vec<K> = keys.by_ref().take(FIRST_BATCH_LEN << doublings).collect();
            (!batch.is_empty()).then(|| self.get_many(batch))
        });
        batches.flatten()
    }

    /// The records with these keys. The stored ones are read in parallel.
    fn get_many(&self, keys: Vec<K>) -> Vec<(K, R)> {
        let is_evicted = |key: &K| self.resident.get(*key).is_none() && !self.removed.contains(key);
        let stored = self.storage_if_evicted().map(|TableStorage { storage, table }| {
            let evicted = keys.iter().copied().filter(is_evicted);
            storage.find_parts(&evicted.map(|key| part_name(*table, key)).collect::<Vec<_>>())
        });
        let mut stored = stored.into_iter().flatten();
        let find = |key: K| {
            let record = if is_evicted(&key) {
                decode_stored(&stored.next()??)
            } else {
                self.resident.get(key)?.clone()
            };
            Some((key, record))
        };
        keys.into_iter().filter_map(find).collect()
    }
}

impl<K: Copy + Ord, R: Clone> Collection for EvictableMap<K, R> {
    fn begin_entry(&mut self, keep_undo_log: bool) {
        self.newly_removed.clear();
        self.resident.begin_entry(keep_undo_log);
    }

    fn undo(&mut self) {
        for key in self.newly_removed.drain(..) {
            self.removed.remove(&key);
        }
        self.resident.undo();
    }

    fn loads_lazily() -> bool {
        true
    }

    fn attach_storage(&mut self, storage: &Arc<dyn Storage>, table: u8) {
        self.storage = Some(TableStorage { storage: storage.clone(), table });
    }

    fn open_lazily(&mut self, _last_name: &[u8], _record: &[u8]) -> Result<(), DecodeError> {
        self.is_fully_resident = false;
        Ok(())
    }

    fn mark_image_stored(&mut self) {
        self.may_evict = self.storage.is_some();
    }

    fn evict(&mut self) {
        if core::mem::take(&mut self.may_evict) && !self.resident.is_empty() {
            self.is_fully_resident = false;
            let dirty = self.resident.evict_clean();
            self.removed.retain(|key| dirty.contains(key));
        }
    }

    fn resident_bytes(&self) -> usize {
        // Nodes of a tree are about half full.
        2 * (self.resident.len() * size_of::<(K, R)>() + self.removed.len() * size_of::<K>())
    }
}

impl<K: Copy + Ord + Serialize + DeserializeOwned, R: Clone + Serialize + DeserializeOwned> Persistent
    for EvictableMap<K, R>
{
    fn hash_changes(&mut self, hasher: &mut ChangeHasher) {
        self.resident.hash_changes(hasher);
    }

    fn begin_image(&mut self, table: u8, include_resident: bool) {
        self.resident.begin_image(table, include_resident);
    }

    fn take_image(&mut self, table: u8, max_parts: usize, parts: &mut Vec<Part>) {
        self.resident.take_image(table, max_parts, parts);
    }

    fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        let mut records: Vec<(K, R)> = self.iter().collect();
        records.sort_unstable_by_key(|(key, _)| *key);
        parts.extend(records.into_iter().map(|(key, record)| Part::record(table, key, Some(record), true)));
    }

    fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        self.resident.load(name, value)
    }

    fn check(name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        Map::<K, R>::check(name, value)
    }
}
