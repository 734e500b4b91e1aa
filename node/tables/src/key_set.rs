//! Sets of keys in order, for everything that rules look up by something else than a record's key, such as
//! a deadline.
//!
//! A node keeps these sets on disk. In memory are only the changes since the last image, and rules do not
//! notice the difference. Without storage, a set is in memory as a whole.

#[cfg(test)]
mod tests;

use super::collection::{Collection, SecondaryIndex};
use super::storage::{KeyChange, Storage, StoredKey};
use alloc::collections::{BTreeMap, btree_map};
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::fmt;
use core::iter::Peekable;
use core::ops::{Bound, RangeBounds};

/// Keys that are read at once at first, and later.
const PAGE: (usize, usize) = (4, 1_024);

/// The smallest key behind this one.
fn successor(mut key: StoredKey) -> StoredKey {
    for byte in key.iter_mut().rev() {
        *byte = byte.wrapping_add(1);
        if *byte != 0 {
            break;
        }
    }
    key
}

/// Writes or reads a stored key from its start.
pub struct KeyBuffer {
    key: StoredKey,
    offset: usize,
}

impl KeyBuffer {
    /// The beginning of all keys of a set.
    pub(super) fn new(set: u8) -> KeyBuffer {
        KeyBuffer { key: [0; 20], offset: 0 }.append(&[set])
    }

    /// Appends bytes.
    pub fn append(mut self, bytes: &[u8]) -> KeyBuffer {
        self.key[self.offset..self.offset + bytes.len()].copy_from_slice(bytes);
        self.offset += bytes.len();
        self
    }

    pub(super) fn finish(self) -> StoredKey {
        self.key
    }

    /// Reads the next bytes.
    pub fn take<const N: usize>(&mut self) -> [u8; N] {
        let bytes = self.key[self.offset..self.offset + N].try_into().expect("as many bytes");
        self.offset += N;
        bytes
    }
}

/// A key whose bytes have the same order as the key.
pub trait SortableKey: Copy + Ord {
    /// Appends the bytes.
    fn write(self, buffer: KeyBuffer) -> KeyBuffer;
    /// Reads the next bytes.
    fn read(buffer: &mut KeyBuffer) -> Self;
}

impl<A: SortableKey, B: SortableKey> SortableKey for (A, B) {
    fn write(self, buffer: KeyBuffer) -> KeyBuffer {
        self.1.write(self.0.write(buffer))
    }

    fn read(buffer: &mut KeyBuffer) -> (A, B) {
        (A::read(buffer), B::read(buffer))
    }
}

impl<A: SortableKey, B: SortableKey, C: SortableKey> SortableKey for (A, B, C) {
    fn write(self, buffer: KeyBuffer) -> KeyBuffer {
        self.2.write(self.1.write(self.0.write(buffer)))
    }

    fn read(buffer: &mut KeyBuffer) -> (A, B, C) {
        (A::read(buffer), B::read(buffer), C::read(buffer))
    }
}

/// Changes by key: true for a key that was added, and false for one that was removed.
type KeyChanges<K> = BTreeMap<K, bool>;

/// A set of keys in order.
#[derive(Clone)]
pub struct KeySet<K> {
    /// The changes since the last image, or all keys if there is no storage.
    changed: KeyChanges<K>,
    /// The changes that the last image has, until it is stored.
    imaged: KeyChanges<K>,
    /// The last one of them that was taken.
    image_cursor: Option<K>,
    /// All stored keys before this one were removed.
    low_watermark: Option<K>,
    /// The storage, and the number of this set there.
    storage: Option<(Arc<dyn Storage>, u8)>,
    /// For a forecast: the old changes of the keys that it has changed, and the old `low_watermark`.
    undo_log: Option<UndoLog<K>>,
}

type UndoLog<K> = (Vec<(K, Option<bool>)>, Option<K>);

impl<K> Default for KeySet<K> {
    fn default() -> KeySet<K> {
        let changed = BTreeMap::new();
        let imaged = BTreeMap::new();
        KeySet { changed, imaged, image_cursor: None, low_watermark: None, storage: None, undo_log: None }
    }
}

impl<K: fmt::Debug> fmt::Debug for KeySet<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Keys").field(&self.changed).finish()
    }
}

/// A key of this set as it is stored.
pub fn stored_key(set: u8, key: impl SortableKey) -> StoredKey {
    key.write(KeyBuffer::new(set)).finish()
}

/// A sum of hashes of keys. Two sets with the same one have the same keys.
pub fn checksum(keys: impl Iterator<Item = StoredKey>) -> u128 {
    keys.map(|key| xxhash_rust::xxh3::xxh3_128(&key)).fold(0, u128::wrapping_add)
}

impl<K: SortableKey> KeySet<K> {
    /// Adds a key.
    pub fn add(&mut self, key: K) {
        self.change(key, true);
    }

    /// Removes a key, if it is there.
    pub fn remove(&mut self, key: K) {
        self.change(key, false);
    }

    fn change(&mut self, key: K, is_present: bool) {
        let old = match is_present || self.storage.is_some() {
            true => self.changed.insert(key, is_present),
            false => self.changed.remove(&key),
        };
        if let Some((undo_entries, _)) = &mut self.undo_log {
            undo_entries.push((key, old));
        }
    }

    /// True if there are no keys.
    pub fn is_empty(&self) -> bool {
        self.range(..).next().is_none()
    }

    /// The keys in this range.
    pub fn range(&self, range: impl RangeBounds<K>) -> Range<'_, K> {
        let disk = self.storage.as_ref().map(|(storage, set)| {
            let stored = |key: &K| stored_key(*set, *key);
            let from = match range.start_bound() {
                Bound::Included(key) => stored(key),
                Bound::Excluded(key) => successor(stored(key)),
                Bound::Unbounded => KeyBuffer::new(*set).finish(),
            };
            let until = match range.end_bound() {
                Bound::Included(key) => successor(stored(key)),
                Bound::Excluded(key) => stored(key),
                Bound::Unbounded => KeyBuffer::new(set + 1).finish(),
            };
            let from =
                self.low_watermark.as_ref().map_or(from, |low_watermark| from.max(stored(low_watermark)));
            StoredRange {
                storage: &**storage,
                from,
                until,
                page_len: PAGE.0,
                page: Vec::new().into_iter(),
                next: None,
            }
        });
        let bounds = (range.start_bound(), range.end_bound());
        let changed = self.changed.range((bounds.0.cloned(), bounds.1.cloned())).peekable();
        let imaged = self.imaged.range((bounds.0.cloned(), bounds.1.cloned())).peekable();
        Range { disk, changes: [imaged, changed] }
    }

    /// The first keys before `until`. Later searches pass over everything before them that is still stored, but
    /// was removed.
    pub fn due(&mut self, until: K, limit: usize) -> Vec<K> {
        let due: Vec<K> = self.range(..until).take(limit).collect();
        self.low_watermark = self.low_watermark.max(Some(due.first().copied().unwrap_or(until)));
        due
    }
}

/// Keys in order.
pub struct Range<'a, K> {
    disk: Option<StoredRange<'a, K>>,
    /// Newer changes replace older ones.
    changes: [Peekable<btree_map::Range<'a, K, bool>>; 2],
}

impl<K: SortableKey> Iterator for Range<'_, K> {
    type Item = K;

    fn next(&mut self) -> Option<K> {
        loop {
            let stored = self.disk.as_mut().and_then(StoredRange::peek);
            let changed = self.changes.iter_mut().filter_map(|changes| changes.peek().map(|(key, _)| **key));
            let key = changed.chain(stored).min()?;
            let mut is_present = stored == Some(key);
            if let Some(disk) = self.disk.as_mut().filter(|_| is_present) {
                disk.next = None;
            }
            for changes in &mut self.changes {
                if let Some((_, change)) = changes.next_if(|(changed, _)| **changed == key) {
                    is_present = *change;
                }
            }
            if is_present {
                return Some(key);
            }
        }
    }
}

/// The stored keys of a range. They are read a page at a time.
struct StoredRange<'a, K> {
    storage: &'a dyn Storage,
    from: StoredKey,
    until: StoredKey,
    page_len: usize,
    page: vec::IntoIter<StoredKey>,
    next: Option<K>,
}

impl<K: SortableKey> StoredRange<'_, K> {
    fn peek(&mut self) -> Option<K> {
        if self.next.is_none() {
            if self.page.len() == 0 && self.from < self.until {
                let page = self.storage.key_range(&self.from, &self.until, self.page_len);
                let is_last = page.len() < self.page_len;
                self.from = page.last().filter(|_| !is_last).map_or(self.until, |last| successor(*last));
                self.page_len = PAGE.1.min(4 * self.page_len);
                self.page = page.into_iter();
            }
            self.next = self.page.next().map(|key| K::read(&mut KeyBuffer { key, offset: 1 }));
        }
        self.next
    }
}

impl<K: SortableKey> Collection for KeySet<K> {
    fn begin_entry(&mut self, keeps_old: bool) {
        self.undo_log = keeps_old.then(|| (Vec::new(), self.low_watermark));
    }

    fn undo(&mut self) {
        let (undo_entries, low_watermark) = self.undo_log.take().expect("a forecast keeps what was before");
        self.low_watermark = low_watermark;
        for (key, old) in undo_entries.into_iter().rev() {
            match old {
                Some(change) => self.changed.insert(key, change),
                None => self.changed.remove(&key),
            };
        }
    }

    fn attach_storage(&mut self, storage: &Arc<dyn Storage>, set: u8) {
        self.storage = Some((storage.clone(), set));
    }

    fn begin_key_image(&mut self) {
        if self.storage.is_some() {
            self.imaged.append(&mut self.changed);
            self.image_cursor = None;
            // Keys that were added before `low_watermark` are about to be stored there.
            let first = self.imaged.iter().find(|(_, is_added)| **is_added).map(|(key, _)| *key);
            self.low_watermark = self
                .low_watermark
                .map(|low_watermark| first.map_or(low_watermark, |first| first.min(low_watermark)));
        }
    }

    fn take_key_changes(&mut self, set: u8, limit: usize, out: &mut Vec<KeyChange>) {
        let from = self.image_cursor.map_or(Bound::Unbounded, Bound::Excluded);
        let remaining = limit.saturating_sub(out.len());
        for (key, is_added) in self.imaged.range((from, Bound::Unbounded)).take(remaining) {
            out.push((stored_key(set, *key), *is_added));
            self.image_cursor = Some(*key);
        }
    }

    fn mark_image_stored(&mut self) {
        self.imaged.clear();
    }

    fn resident_bytes(&self) -> usize {
        // Nodes of a tree are about half full.
        (self.changed.len() + self.imaged.len()) * 2 * (size_of::<K>() + 1)
    }
}

impl<K: SortableKey> SecondaryIndex for KeySet<K> {
    fn add_stored_keys(&mut self, set: u8, keys: &[StoredKey]) {
        for &key in keys.iter().filter(|key| key[0] == set) {
            self.add(K::read(&mut KeyBuffer { key, offset: 1 }));
        }
    }

    fn checksum(&self, set: u8) -> u128 {
        checksum(self.range(..).map(|key| stored_key(set, key)))
    }
}
