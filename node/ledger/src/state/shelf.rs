//! Maps that grow with the years, such as the premiums that were paid. Only their newest records are in memory.

use super::changes::Changes;
use super::{Evict, Map, Part, Storage, Undo};
use crate::codec::{self, DecodeError};
use crate::id::Area;
use crate::stamp::Month;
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
        let (held, removed) = (Map::default(), BTreeSet::new());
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
}

impl<R: Clone + DeserializeOwned> Shelf<(Month, Area, Area), R> {
    /// The records of a month behind a pair of areas, in the order of the pairs.
    pub fn of_month(
        &self,
        month: Month,
        after: Option<(Area, Area)>,
    ) -> impl Iterator<Item = ((Month, Area, Area), R)> {
        let first = Bound::Included((month, Area::MIN, Area::MIN));
        let from = after.map_or(first, |(one, other)| Bound::Excluded((month, one, other)));
        let range = (from, Bound::Excluded((month.next(), Area::MIN, Area::MIN)));
        let held = self.held.range(range).map(|(key, _)| *key);
        let keys: Box<dyn Iterator<Item = (Month, Area, Area)>> = match self.rest() {
            None => Box::new(held),
            Some((storage, table)) => {
                let stored = stored_keys(storage.clone(), name_of(*table, month));
                let all: BTreeSet<_> = stored.filter(|key| range.contains(key)).chain(held).collect();
                Box::new(all.into_iter())
            }
        };
        keys.filter_map(|key| Some((key, self.get(key)?)))
    }
}

impl<K: Copy + Ord, R: Clone> Undo for Shelf<K, R> {
    fn begin(&mut self, keeps_old: bool) {
        self.held.begin(keeps_old);
    }

    fn undo(&mut self) {
        // A removed record is in memory again, and stays there for as long as its key is among the removed ones.
        self.held.undo();
    }
}

impl<K: Copy + Ord, R: Clone> Evict for Shelf<K, R> {
    const OPENS: bool = true;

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

impl<K: Copy + Ord + Serialize + DeserializeOwned, R: Clone + Serialize + DeserializeOwned> Shelf<K, R> {
    /// Adds the records that this entry has changed.
    pub(super) fn write_changes(&mut self, out: &mut Changes) {
        self.held.write_changes(out);
    }

    /// Begins an image of the records that have changed since the last one, or of all that are in memory.
    pub(super) fn begin_image(&mut self, table: u8, all: bool) {
        self.held.begin_image(table, all);
    }

    /// Appends parts of the image until there are so many.
    pub(super) fn take_image(&mut self, table: u8, most: usize, parts: &mut Vec<Part>) {
        self.held.take_image(table, most, parts);
    }

    /// Appends all records.
    pub(super) fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        let mut records: Vec<(K, R)> = self.iter().collect();
        records.sort_unstable_by_key(|(key, _)| *key);
        parts.extend(records.into_iter().map(|(key, record)| Part::record(table, key, Some(record), true)));
    }

    /// Loads a stored record.
    pub(super) fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        self.held.load(name, value)
    }

    /// Checks that a stored record can be read.
    pub(super) fn check(name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        Map::<K, R>::check(name, value)
    }
}
