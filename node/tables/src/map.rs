//! A sorted map whose records are always in memory. Unlike those of a table, they can be removed.

use super::{ChangeHasher, Collection, Part, Persistent};
use crate::codec::{self, DecodeError};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::RangeBounds;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The capacity for changed keys that is kept between entries. Loading a state needs far more, once.
const RETAINED_CHANGE_CAPACITY: usize = 4_096;

/// Records in the order of their keys.
#[derive(Clone, Debug)]
pub struct Map<K, R> {
    records: BTreeMap<K, R>,
    /// The keys that this entry has changed, possibly with duplicates.
    changed: Vec<K>,
    /// The keys that have changed since the last image. All values are true, so that the map can be moved
    /// into `image_pending` as it is.
    dirty: BTreeMap<K, bool>,
    /// The keys that the current image has not reached. True for those that have changed since
    /// the previous image.
    image_pending: BTreeMap<K, bool>,
    /// Old versions of records that changed before the current image reached them.
    image_saved: Vec<SavedRecord<K, R>>,
    /// Old versions of the records that a dry run has changed, in the order of the changes.
    undo_log: Option<Vec<(K, Option<R>)>>,
}

/// A record as it was when the image began.
#[derive(Clone, Debug)]
struct SavedRecord<K, R> {
    key: K,
    /// None if it did not exist then.
    record: Option<R>,
    /// True if it had changed since the previous image.
    has_changed: bool,
}

impl<K, R> Default for Map<K, R> {
    fn default() -> Map<K, R> {
        Map {
            records: BTreeMap::new(),
            changed: Vec::new(),
            dirty: BTreeMap::new(),
            image_pending: BTreeMap::new(),
            image_saved: Vec::new(),
            undo_log: None,
        }
    }
}

impl<K: Copy + Ord, R: Clone> Map<K, R> {
    /// Must be called before a record changes. Saves its old version for an image or a dry run.
    fn mark_changed(&mut self, key: K) {
        if !self.image_pending.is_empty()
            && let Some(has_changed) = self.image_pending.remove(&key)
        {
            self.image_saved.push(SavedRecord { key, record: self.records.get(&key).cloned(), has_changed });
        }
        self.changed.push(key);
        if let Some(undo_log) = &mut self.undo_log {
            undo_log.push((key, self.records.get(&key).cloned()));
        }
    }

    /// The keys that the last entry has changed. Keys of removed records are among them.
    pub fn changed(&self) -> impl Iterator<Item = K> {
        self.changed.iter().copied()
    }

    /// The record with this key.
    pub fn get(&self, key: K) -> Option<&R> {
        self.records.get(&key)
    }

    /// Mutable access to the record with this key.
    pub fn get_mut(&mut self, key: K) -> Option<&mut R> {
        self.mark_changed(key);
        self.records.get_mut(&key)
    }

    /// Mutable access to the record with this key. If there is none, adds a default one.
    pub fn get_or_default(&mut self, key: K) -> &mut R
    where
        R: Default,
    {
        self.mark_changed(key);
        self.records.entry(key).or_default()
    }

    /// Adds or replaces the record with this key.
    pub fn set(&mut self, key: K, record: R) {
        self.mark_changed(key);
        self.records.insert(key, record);
    }

    /// Removes the record with this key, if there is one.
    pub fn remove(&mut self, key: K) {
        self.mark_changed(key);
        self.records.remove(&key);
    }

    /// Makes a stored record resident. This does not count as a change.
    pub(super) fn insert_stored(&mut self, key: K, record: R) {
        self.records.insert(key, record);
    }

    /// Evicts all clean records. Returns the dirty keys.
    pub(super) fn evict_clean(&mut self) -> BTreeSet<K> {
        let dirty: BTreeSet<K> = self.dirty.keys().chain(&self.changed).copied().collect();
        self.records.retain(|key, _| dirty.contains(key));
        dirty
    }

    /// The records with keys in this range.
    pub fn range(&self, keys: impl RangeBounds<K>) -> impl DoubleEndedIterator<Item = (&K, &R)> + Clone {
        self.records.range(keys)
    }

    /// All records.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &R)> {
        self.records.iter()
    }

    /// The number of records.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// True if there are no records.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }
}

impl<K: PartialEq, R: PartialEq> PartialEq for Map<K, R> {
    fn eq(&self, other: &Map<K, R>) -> bool {
        self.records == other.records
    }
}

impl<K: Copy + Ord, R: Clone> Collection for Map<K, R> {
    fn begin_entry(&mut self, keep_undo_log: bool) {
        self.changed.clear();
        self.changed.shrink_to(RETAINED_CHANGE_CAPACITY);
        self.undo_log = keep_undo_log.then(Vec::new);
    }

    fn undo(&mut self) {
        let undo_log = self.undo_log.take().expect("a forecast begins an undo log before it is undone");
        for (key, record) in undo_log.into_iter().rev() {
            match record {
                Some(record) => _ = self.records.insert(key, record),
                None => _ = self.records.remove(&key),
            }
        }
    }
}

impl<K: Copy + Ord + Serialize + DeserializeOwned, R: Clone + Serialize + DeserializeOwned> Persistent
    for Map<K, R>
{
    /// Adds the changed records in the order of their keys. A removed record is encoded as none.
    fn hash_changes(&mut self, hasher: &mut ChangeHasher) {
        self.changed.sort_unstable();
        self.changed.dedup();
        for key in &self.changed {
            hasher.add(&(key, self.records.get(key)));
        }
        self.dirty.extend(self.changed.iter().map(|key| (*key, true)));
    }

    fn begin_image(&mut self, _table: u8, include_resident: bool) {
        self.image_pending = core::mem::take(&mut self.dirty);
        if include_resident {
            for key in self.records.keys() {
                self.image_pending.entry(*key).or_insert(false);
            }
        }
    }

    fn take_image(&mut self, table: u8, max_parts: usize, parts: &mut Vec<Part>) {
        for saved in self.image_saved.drain(..) {
            parts.push(Part::record(table, saved.key, saved.record, saved.has_changed));
        }
        while parts.len() < max_parts
            && let Some((key, has_changed)) = self.image_pending.pop_first()
        {
            parts.push(Part::record(table, key, self.records.get(&key), has_changed));
        }
    }

    fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        parts.extend(self.records.iter().map(|(key, record)| Part::record(table, key, Some(record), true)));
    }

    fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        self.records.insert(codec::from_bytes(name)?, codec::decode(value)?);
        Ok(1)
    }

    fn check(name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        codec::from_bytes::<K>(name)?;
        codec::decode::<R>(value)?;
        Ok(())
    }
}
