//! Secondary indexes: sorted sets of keys, by which rules find records by something other than their own key,
//! such as a deadline.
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

/// The number of stored keys that a range reads at first. Most searches need only the first few.
const FIRST_PAGE_LEN: usize = 4;
/// The factor by which each further page of a range is longer.
const PAGE_GROWTH_FACTOR: usize = 4;
const MAX_PAGE_LEN: usize = 1_024;

/// The smallest key after this one.
pub(super) fn successor(mut key: StoredKey) -> StoredKey {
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
        KeyBuffer { key: StoredKey::default(), offset: 0 }.append(&[set])
    }

    /// Appends bytes.
    #[inline]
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
        let bytes = self.key[self.offset..self.offset + N].try_into().expect("the slice has N bytes");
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
    /// The last of those changes that the checkpoint has taken.
    image_cursor: Option<K>,
    /// All stored keys before this one were removed, so a range need not read them.
    low_watermark: Option<K>,
    storage: Option<KeySetStorage>,
    /// Set during a dry run.
    undo_log: Option<UndoLog<K>>,
}

/// The storage, and the number of a set there.
#[derive(Clone)]
struct KeySetStorage {
    storage: Arc<dyn Storage>,
    set: u8,
}

/// The old values of everything that a dry run has changed.
#[derive(Clone)]
struct UndoLog<K> {
    /// The keys with their old values in `changed`, in the order of the changes.
    entries: Vec<(K, Option<bool>)>,
    low_watermark: Option<K>,
}

impl<K> Default for KeySet<K> {
    fn default() -> KeySet<K> {
        let changed = BTreeMap::new();
        let imaged = BTreeMap::new();
        KeySet { changed, imaged, image_cursor: None, low_watermark: None, storage: None, undo_log: None }
    }
}

impl<K: fmt::Debug> fmt::Debug for KeySet<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("KeySet").field(&self.changed).finish()
    }
}

/// Decodes a stored key, after the number of its set.
fn decode_key<K: SortableKey>(key: StoredKey) -> K {
    K::read(&mut KeyBuffer { key, offset: 1 })
}

/// A key of this set as it is stored.
pub fn stored_key(set: u8, key: impl SortableKey) -> StoredKey {
    key.write(KeyBuffer::new(set)).finish()
}

/// An order-independent checksum: the sum of the keys' hashes. It is used to check that two sets have the
/// same keys.
pub fn checksum(keys: impl Iterator<Item = StoredKey>) -> u128 {
    keys.map(|key| xxhash_rust::xxh3::xxh3_128(&key)).fold(0, u128::wrapping_add)
}

impl<K: SortableKey> KeySet<K> {
    /// Adds a key.
    pub fn add(&mut self, key: K) {
        self.record_change(key, true);
    }

    /// Removes a key, if it is there.
    pub fn remove(&mut self, key: K) {
        self.record_change(key, false);
    }

    fn record_change(&mut self, key: K, is_present: bool) {
        // A tombstone is needed only if storage may have the key.
        let old = if is_present || self.storage.is_some() {
            self.changed.insert(key, is_present)
        } else {
            self.changed.remove(&key)
        };
        if let Some(undo_log) = &mut self.undo_log {
            undo_log.entries.push((key, old));
        }
    }

    /// True if there are no keys.
    pub fn is_empty(&self) -> bool {
        self.range(..).next().is_none()
    }

    /// The keys in this range.
    pub fn range(&self, range: impl RangeBounds<K>) -> Range<'_, K> {
        let bounds = (range.start_bound().cloned(), range.end_bound().cloned());
        let imaged = self.imaged.range(bounds).peekable();
        let changed = self.changed.range(bounds).peekable();
        Range { disk: self.stored_range(&range), changes: [imaged, changed] }
    }

    /// The stored keys in this range, if there is a storage.
    fn stored_range(&self, range: &impl RangeBounds<K>) -> Option<StoredRange<'_, K>> {
        let KeySetStorage { storage, set } = self.storage.as_ref()?;
        let stored = |key: &K| stored_key(*set, *key);
        let mut from = match range.start_bound() {
            Bound::Included(key) => stored(key),
            Bound::Excluded(key) => successor(stored(key)),
            Bound::Unbounded => KeyBuffer::new(*set).finish(),
        };
        if let Some(low_watermark) = &self.low_watermark {
            from = from.max(stored(low_watermark));
        }
        let until = match range.end_bound() {
            Bound::Included(key) => successor(stored(key)),
            Bound::Excluded(key) => stored(key),
            Bound::Unbounded => KeyBuffer::new(set + 1).finish(),
        };
        let page = Vec::new().into_iter();
        Some(StoredRange { storage: &**storage, from, until, page_len: FIRST_PAGE_LEN, page, next: None })
    }

    /// The first keys before `until`, for a set that is used as a queue of deadlines. It raises the low
    /// watermark, so later searches skip the removed keys that are still stored.
    pub fn due(&mut self, until: K, limit: usize) -> Vec<K> {
        let due: Vec<K> = self.range(..until).take(limit).collect();
        self.low_watermark = self.low_watermark.max(Some(due.first().copied().unwrap_or(until)));
        due
    }
}

/// Merges the stored keys of a range with the changes in memory.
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
            if is_present && let Some(disk) = &mut self.disk {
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
                self.from = match page.last() {
                    Some(last) if page.len() >= self.page_len => successor(*last),
                    _ => self.until,
                };
                self.page_len = MAX_PAGE_LEN.min(PAGE_GROWTH_FACTOR * self.page_len);
                self.page = page.into_iter();
            }
            self.next = self.page.next().map(decode_key);
        }
        self.next
    }
}

impl<K: SortableKey> Collection for KeySet<K> {
    fn begin_entry(&mut self, keep_undo_log: bool) {
        self.undo_log =
            keep_undo_log.then(|| UndoLog { entries: Vec::new(), low_watermark: self.low_watermark });
    }

    fn undo(&mut self) {
        let UndoLog { entries, low_watermark } =
            self.undo_log.take().expect("a forecast begins an undo log before it is undone");
        self.low_watermark = low_watermark;
        for (key, old) in entries.into_iter().rev() {
            match old {
                Some(change) => self.changed.insert(key, change),
                None => self.changed.remove(&key),
            };
        }
    }

    fn attach_storage(&mut self, storage: &Arc<dyn Storage>, set: u8) {
        self.storage = Some(KeySetStorage { storage: storage.clone(), set });
    }

    fn begin_key_image(&mut self) {
        if self.storage.is_some() {
            self.imaged.append(&mut self.changed);
            self.image_cursor = None;
            // An added key below the low watermark is about to be stored, and must not be skipped then.
            let first_added = self.imaged.iter().find(|(_, is_added)| **is_added);
            if let Some((first_added, _)) = first_added
                && let Some(low_watermark) = &mut self.low_watermark
            {
                *low_watermark = (*low_watermark).min(*first_added);
            }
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
            self.add(decode_key(key));
        }
    }

    fn checksum(&self, set: u8) -> u128 {
        checksum(self.range(..).map(|key| stored_key(set, key)))
    }
}
