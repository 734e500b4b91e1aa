//! Maps that grow with the years. Only their newest records are in memory.

use super::changes::Changes;
use super::{Collection, Kept, Map, Part, Storage};
use crate::codec::{self, DecodeError};
use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::ops::{Bound, RangeBounds};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Names that are read at once.
const NAMES_READ: usize = 4_096;

/// The storage, and the number of the table there.
type Stored = (Arc<dyn Storage>, u8);

/// Records by their keys, which may leave memory once they are stored. Readers get copies.
#[derive(Clone)]
pub struct Shelf<K, R> {
    held: Map<K, R>,
    /// Keys whose stored records do not count.
    removed: BTreeSet<K>,
    storage: Option<Stored>,
    /// True while all records are in memory.
    is_whole: bool,
    /// True if records were stored since the last eviction.
    may_evict: bool,
}

impl<K, R> Default for Shelf<K, R> {
    fn default() -> Shelf<K, R> {
        let held = Map::default();
        let removed = BTreeSet::new();
        Shelf { held, removed, storage: None, is_whole: true, may_evict: false }
    }
}

impl<K: fmt::Debug, R: fmt::Debug> fmt::Debug for Shelf<K, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Shelf").field(&self.held).finish()
    }
}

/// The name of a record's part, or the beginning of such names.
fn name_of(table: u8, key: impl Serialize) -> Vec<u8> {
    let mut name = alloc::vec![table];
    codec::append(&key, &mut name);
    name
}

fn read<R: DeserializeOwned>((storage, table): &Stored, key: impl Serialize) -> Option<R> {
    let bytes = storage.record(&name_of(*table, key))?;
    Some(codec::decode(&bytes).expect("storage gives what was stored"))
}

/// The stored keys whose names begin with these bytes, in no particular order.
fn stored_keys<K: DeserializeOwned>(storage: Arc<dyn Storage>, first: Vec<u8>) -> impl Iterator<Item = K> {
    let until = [&first[..], &[u8::MAX; 64]].concat();
    let mut from = Some(first);
    let pages = core::iter::from_fn(move || {
        let names = storage.names(&from.take()?, &until, NAMES_READ);
        from = names.get(NAMES_READ - 1).map(|last| [&last[..], &[0]].concat());
        Some(names)
    });
    pages.flatten().map(|name| codec::from_bytes(&name[1..]).expect("storage gives what was stored"))
}

impl<K: Copy + Ord + Serialize + DeserializeOwned, R: Clone + DeserializeOwned> Shelf<K, R> {
    /// The storage, if it has records that are not in memory.
    fn rest(&self) -> Option<&Stored> {
        self.storage.as_ref().filter(|_| !self.is_whole)
    }

    /// The record with this key.
    pub fn get(&self, key: K) -> Option<R> {
        let stored = || read(self.rest().filter(|_| !self.removed.contains(&key))?, key);
        self.held.get(key).cloned().or_else(stored)
    }

    /// Brings a record into memory, before it is changed.
    fn hold(&mut self, key: K) {
        if self.held.get(key).is_none()
            && let Some(record) = self.get(key)
        {
            self.held.hold(key, record);
        }
    }

    /// The record with this key, for a change. If there is none, adds a default one.
    pub fn at(&mut self, key: K) -> &mut R
    where
        R: Default,
    {
        self.hold(key);
        self.held.at(key)
    }

    /// Adds or replaces the record with this key.
    pub fn set(&mut self, key: K, record: R) {
        self.held.set(key, record);
    }

    /// Removes the record with this key, if there is one.
    pub fn remove(&mut self, key: K) {
        self.hold(key);
        self.held.remove(key);
        if self.storage.is_some() {
            self.removed.insert(key);
        }
    }

    /// The keys that the last entry has changed. Keys of removed records are among them.
    pub fn changed(&self) -> impl Iterator<Item = K> {
        self.held.changed()
    }

    /// All records. They are in the order of their keys if all are in memory.
    pub fn iter(&self) -> impl Iterator<Item = (K, R)> + use<K, R> {
        let held: Vec<(K, R)> = self.held.iter().map(|(key, record)| (*key, record.clone())).collect();
        let stored = self.rest().cloned().map(|stored| {
            let known: BTreeSet<K> = held.iter().map(|(key, _)| key).chain(&self.removed).copied().collect();
            let keys = stored_keys::<K>(stored.0.clone(), name_of(stored.1, ()));
            keys.filter(move |key| !known.contains(key))
                .filter_map(move |key| Some((key, read(&stored, key)?)))
        });
        held.into_iter().chain(stored.into_iter().flatten())
    }

    /// The records with keys in this range, in order. All those keys must begin with `first`, as a tuple begins with its
    /// first field.
    pub fn range(&self, first: impl Serialize, range: (Bound<K>, Bound<K>)) -> impl Iterator<Item = (K, R)> {
        let held = self.held.range(range).map(|(key, _)| *key);
        let keys: Box<dyn Iterator<Item = K>> = match self.rest() {
            None => Box::new(held),
            Some((storage, table)) => {
                let stored = stored_keys(storage.clone(), name_of(*table, first));
                let all: BTreeSet<_> = stored.filter(|key| range.contains(key)).chain(held).collect();
                Box::new(all.into_iter())
            }
        };
        keys.filter_map(|key| Some((key, self.get(key)?)))
    }
}

impl<K: Copy + Ord, R: Clone> Collection for Shelf<K, R> {
    fn begin(&mut self, keeps_old: bool) {
        self.held.begin(keeps_old);
    }

    fn undo(&mut self) {
        // A removed record is in memory again, and stays there for as long as its key is among the removed ones.
        self.held.undo();
    }

    fn opens() -> bool {
        true
    }

    fn store_in(&mut self, storage: &Arc<dyn Storage>, table: u8) {
        self.storage = Some((storage.clone(), table));
    }

    fn open(&mut self, _last: &[u8], _record: &[u8]) -> Result<(), DecodeError> {
        self.is_whole = false;
        Ok(())
    }

    fn keys_stored(&mut self) {
        self.may_evict = self.storage.is_some();
    }

    fn evict(&mut self) {
        if core::mem::take(&mut self.may_evict) && !self.held.is_empty() {
            self.is_whole = false;
            let unstored = self.held.drop_stored();
            self.removed.retain(|key| unstored.contains(key));
        }
    }

    fn resident_bytes(&self) -> usize {
        // Nodes of a tree are about half full.
        2 * (self.held.len() * size_of::<(K, R)>() + self.removed.len() * size_of::<K>())
    }
}

impl<K: Copy + Ord + Serialize + DeserializeOwned, R: Clone + Serialize + DeserializeOwned> Kept
    for Shelf<K, R>
{
    fn write_changes(&mut self, out: &mut Changes) {
        self.held.write_changes(out);
    }

    fn begin_image(&mut self, table: u8, all: bool) {
        self.held.begin_image(table, all);
    }

    fn take_image(&mut self, table: u8, most: usize, parts: &mut Vec<Part>) {
        self.held.take_image(table, most, parts);
    }

    fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        let mut records: Vec<(K, R)> = self.iter().collect();
        records.sort_unstable_by_key(|(key, _)| *key);
        parts.extend(records.into_iter().map(|(key, record)| Part::record(table, key, Some(record), true)));
    }

    fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        self.held.load(name, value)
    }

    fn check(name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        Map::<K, R>::check(name, value)
    }
}
