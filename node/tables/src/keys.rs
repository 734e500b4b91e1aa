//! Sets of keys in order, for everything that rules look up by something else than a record's key, such as
//! a deadline.
//!
//! A node keeps these sets on disk. In memory are only the changes since the last image, and rules do not
//! notice the difference. Without storage, a set is in memory as a whole.

#[cfg(test)]
mod tests;

use super::collection::{Collection, Derived};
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
fn after(mut key: StoredKey) -> StoredKey {
    for byte in key.iter_mut().rev() {
        *byte = byte.wrapping_add(1);
        if *byte != 0 {
            break;
        }
    }
    key
}

/// Writes or reads a stored key from its start.
pub struct KeyBytes {
    key: StoredKey,
    at: usize,
}

impl KeyBytes {
    /// The beginning of all keys of a set.
    pub(super) fn new(set: u8) -> KeyBytes {
        KeyBytes { key: [0; 20], at: 0 }.with(&[set])
    }

    /// Appends bytes.
    pub fn with(mut self, bytes: &[u8]) -> KeyBytes {
        self.key[self.at..self.at + bytes.len()].copy_from_slice(bytes);
        self.at += bytes.len();
        self
    }

    pub(super) fn done(self) -> StoredKey {
        self.key
    }

    /// Reads the next bytes.
    pub fn take<const N: usize>(&mut self) -> [u8; N] {
        let bytes = self.key[self.at..self.at + N].try_into().expect("as many bytes");
        self.at += N;
        bytes
    }
}

/// A key whose bytes have the same order as the key.
pub trait Sorted: Copy + Ord {
    /// Appends the bytes.
    fn write(self, to: KeyBytes) -> KeyBytes;
    /// Reads the next bytes.
    fn read(from: &mut KeyBytes) -> Self;
}

impl<A: Sorted, B: Sorted> Sorted for (A, B) {
    fn write(self, to: KeyBytes) -> KeyBytes {
        self.1.write(self.0.write(to))
    }

    fn read(from: &mut KeyBytes) -> (A, B) {
        (A::read(from), B::read(from))
    }
}

impl<A: Sorted, B: Sorted, C: Sorted> Sorted for (A, B, C) {
    fn write(self, to: KeyBytes) -> KeyBytes {
        self.2.write(self.1.write(self.0.write(to)))
    }

    fn read(from: &mut KeyBytes) -> (A, B, C) {
        (A::read(from), B::read(from), C::read(from))
    }
}

/// Changes by key: true for a key that was added, and false for one that was removed.
type Changes<K> = BTreeMap<K, bool>;

/// A set of keys in order.
#[derive(Clone)]
pub struct Keys<K> {
    /// The changes since the last image, or all keys if there is no storage.
    changed: Changes<K>,
    /// The changes that the last image has, until it is stored.
    imaged: Changes<K>,
    /// The last one of them that was taken.
    taken: Option<K>,
    /// All stored keys before this one were removed.
    cleared: Option<K>,
    /// The storage, and the number of this set there.
    storage: Option<(Arc<dyn Storage>, u8)>,
    /// For a forecast: the old changes of the keys that it has changed, and the old `cleared`.
    before: Option<Before<K>>,
}

type Before<K> = (Vec<(K, Option<bool>)>, Option<K>);

impl<K> Default for Keys<K> {
    fn default() -> Keys<K> {
        let changed = BTreeMap::new();
        let imaged = BTreeMap::new();
        Keys { changed, imaged, taken: None, cleared: None, storage: None, before: None }
    }
}

impl<K: fmt::Debug> fmt::Debug for Keys<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Keys").field(&self.changed).finish()
    }
}

/// A key of this set as it is stored.
pub fn stored_key(set: u8, key: impl Sorted) -> StoredKey {
    key.write(KeyBytes::new(set)).done()
}

/// A sum of hashes of keys. Two sets with the same one have the same keys.
pub fn checksum(keys: impl Iterator<Item = StoredKey>) -> u128 {
    keys.map(|key| xxhash_rust::xxh3::xxh3_128(&key)).fold(0, u128::wrapping_add)
}

impl<K: Sorted> Keys<K> {
    /// Adds a key.
    pub fn add(&mut self, key: K) {
        self.change(key, true);
    }

    /// Removes a key, if it is there.
    pub fn remove(&mut self, key: K) {
        self.change(key, false);
    }

    fn change(&mut self, key: K, is_there: bool) {
        let old = match is_there || self.storage.is_some() {
            true => self.changed.insert(key, is_there),
            false => self.changed.remove(&key),
        };
        if let Some((before, _)) = &mut self.before {
            before.push((key, old));
        }
    }

    /// True if there are no keys.
    pub fn is_empty(&self) -> bool {
        self.range(..).next().is_none()
    }

    /// The keys in this range.
    pub fn range(&self, keys: impl RangeBounds<K>) -> Range<'_, K> {
        let disk = self.storage.as_ref().map(|(storage, set)| {
            let stored = |key: &K| stored_key(*set, *key);
            let from = match keys.start_bound() {
                Bound::Included(key) => stored(key),
                Bound::Excluded(key) => after(stored(key)),
                Bound::Unbounded => KeyBytes::new(*set).done(),
            };
            let until = match keys.end_bound() {
                Bound::Included(key) => after(stored(key)),
                Bound::Excluded(key) => stored(key),
                Bound::Unbounded => KeyBytes::new(set + 1).done(),
            };
            let from = self.cleared.as_ref().map_or(from, |cleared| from.max(stored(cleared)));
            Disk { storage: &**storage, from, until, most: PAGE.0, page: Vec::new().into_iter(), next: None }
        });
        let bounds = (keys.start_bound(), keys.end_bound());
        let changed = self.changed.range((bounds.0.cloned(), bounds.1.cloned())).peekable();
        let imaged = self.imaged.range((bounds.0.cloned(), bounds.1.cloned())).peekable();
        Range { disk, changes: [imaged, changed] }
    }

    /// The first keys before `until`. Later searches pass over everything before them that is still stored, but
    /// was removed.
    pub fn due(&mut self, until: K, most: usize) -> Vec<K> {
        let due: Vec<K> = self.range(..until).take(most).collect();
        self.cleared = self.cleared.max(Some(due.first().copied().unwrap_or(until)));
        due
    }
}

/// Keys in order.
pub struct Range<'a, K> {
    disk: Option<Disk<'a, K>>,
    /// Newer changes replace older ones.
    changes: [Peekable<btree_map::Range<'a, K, bool>>; 2],
}

impl<K: Sorted> Iterator for Range<'_, K> {
    type Item = K;

    fn next(&mut self) -> Option<K> {
        loop {
            let stored = self.disk.as_mut().and_then(Disk::peek);
            let changed = self.changes.iter_mut().filter_map(|changes| changes.peek().map(|(key, _)| **key));
            let key = changed.chain(stored).min()?;
            let mut is_there = stored == Some(key);
            if let Some(disk) = self.disk.as_mut().filter(|_| is_there) {
                disk.next = None;
            }
            for changes in &mut self.changes {
                if let Some((_, change)) = changes.next_if(|(changed, _)| **changed == key) {
                    is_there = *change;
                }
            }
            if is_there {
                return Some(key);
            }
        }
    }
}

/// The stored keys of a range. They are read a page at a time.
struct Disk<'a, K> {
    storage: &'a dyn Storage,
    from: StoredKey,
    until: StoredKey,
    most: usize,
    page: vec::IntoIter<StoredKey>,
    next: Option<K>,
}

impl<K: Sorted> Disk<'_, K> {
    fn peek(&mut self) -> Option<K> {
        if self.next.is_none() {
            if self.page.len() == 0 && self.from < self.until {
                let page = self.storage.keys(&self.from, &self.until, self.most);
                let is_last = page.len() < self.most;
                self.from = page.last().filter(|_| !is_last).map_or(self.until, |last| after(*last));
                self.most = PAGE.1.min(4 * self.most);
                self.page = page.into_iter();
            }
            self.next = self.page.next().map(|key| K::read(&mut KeyBytes { key, at: 1 }));
        }
        self.next
    }
}

impl<K: Sorted> Collection for Keys<K> {
    fn begin(&mut self, keeps_old: bool) {
        self.before = keeps_old.then(|| (Vec::new(), self.cleared));
    }

    fn undo(&mut self) {
        let (before, cleared) = self.before.take().expect("a forecast keeps what was before");
        self.cleared = cleared;
        for (key, old) in before.into_iter().rev() {
            match old {
                Some(change) => self.changed.insert(key, change),
                None => self.changed.remove(&key),
            };
        }
    }

    fn store_in(&mut self, storage: &Arc<dyn Storage>, set: u8) {
        self.storage = Some((storage.clone(), set));
    }

    fn begin_keys(&mut self) {
        if self.storage.is_some() {
            self.imaged.append(&mut self.changed);
            self.taken = None;
            // Keys that were added before `cleared` are about to be stored there.
            let first = self.imaged.iter().find(|(_, is_added)| **is_added).map(|(key, _)| *key);
            self.cleared = self.cleared.map(|cleared| first.map_or(cleared, |first| first.min(cleared)));
        }
    }

    fn take_keys(&mut self, set: u8, most: usize, out: &mut Vec<KeyChange>) {
        let from = self.taken.map_or(Bound::Unbounded, Bound::Excluded);
        let left = most.saturating_sub(out.len());
        for (key, is_added) in self.imaged.range((from, Bound::Unbounded)).take(left) {
            out.push((stored_key(set, *key), *is_added));
            self.taken = Some(*key);
        }
    }

    fn keys_stored(&mut self) {
        self.imaged.clear();
    }

    fn resident_bytes(&self) -> usize {
        // Nodes of a tree are about half full.
        (self.changed.len() + self.imaged.len()) * 2 * (size_of::<K>() + 1)
    }
}

impl<K: Sorted> Derived for Keys<K> {
    fn add_stored(&mut self, set: u8, keys: &[StoredKey]) {
        for &key in keys.iter().filter(|key| key[0] == set) {
            self.add(K::read(&mut KeyBytes { key, at: 1 }));
        }
    }

    fn checksum(&self, set: u8) -> u128 {
        checksum(self.range(..).map(|key| stored_key(set, key)))
    }
}
