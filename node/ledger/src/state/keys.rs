//! Sets of keys in order, for everything that rules look up by something else than a record's key: the
//! relations of a donor, or the quotas that expire first.
//!
//! A node keeps these sets on disk. In memory are only the changes since the last image, and rules do not
//! notice the difference. Without storage, a set is in memory as a whole.

#[cfg(test)]
mod tests;

use super::storage::{Evict, KeyChange, Storage, StoredKey};
use super::undo::Undo;
use crate::id::{Area, Person, Position};
use crate::stamp::{Month, Stamp};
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

    pub(super) fn with(mut self, bytes: &[u8]) -> KeyBytes {
        self.key[self.at..self.at + bytes.len()].copy_from_slice(bytes);
        self.at += bytes.len();
        self
    }

    pub(super) fn done(self) -> StoredKey {
        self.key
    }

    pub(super) fn take<const N: usize>(&mut self) -> [u8; N] {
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

impl Sorted for Stamp {
    fn write(self, to: KeyBytes) -> KeyBytes {
        to.with(&self.0.to_be_bytes())
    }

    fn read(from: &mut KeyBytes) -> Stamp {
        Stamp(u64::from_be_bytes(from.take()))
    }
}

impl Sorted for Person {
    fn write(self, to: KeyBytes) -> KeyBytes {
        to.with(&self.0)
    }

    fn read(from: &mut KeyBytes) -> Person {
        Person(from.take())
    }
}

impl Sorted for Position {
    fn write(self, to: KeyBytes) -> KeyBytes {
        to.with(&self.index.to_be_bytes()).with(&self.offset.to_be_bytes())
    }

    fn read(from: &mut KeyBytes) -> Position {
        Position { index: u64::from_be_bytes(from.take()), offset: u16::from_be_bytes(from.take()) }
    }
}

impl Sorted for Month {
    fn write(self, to: KeyBytes) -> KeyBytes {
        to.with(&self.year.to_be_bytes()).with(&[self.month])
    }

    fn read(from: &mut KeyBytes) -> Month {
        let (year, [month]) = (u16::from_be_bytes(from.take()), from.take());
        Month { year, month }
    }
}

impl Sorted for Area {
    fn write(self, to: KeyBytes) -> KeyBytes {
        to.with(&self.code().to_be_bytes())
    }

    fn read(from: &mut KeyBytes) -> Area {
        Area::try_from(u32::from_be_bytes(from.take())).expect("it was stored like this")
    }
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
        let (changed, imaged) = (BTreeMap::new(), BTreeMap::new());
        Keys { changed, imaged, taken: None, cleared: None, storage: None, before: None }
    }
}

impl<K: fmt::Debug> fmt::Debug for Keys<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Keys").field(&self.changed).finish()
    }
}

/// A key of this set as it is stored.
pub(super) fn stored(set: u8, key: impl Sorted) -> StoredKey {
    key.write(KeyBytes::new(set)).done()
}

/// A sum of hashes of keys. Two sets with the same one have the same keys.
pub(super) fn checksum<K: Sorted>(keys: impl Iterator<Item = K>) -> u128 {
    let hash = |key: K| xxhash_rust::xxh3::xxh3_128(&stored(0, key));
    keys.map(hash).fold(0, u128::wrapping_add)
}

impl<K: Sorted> Keys<K> {
    /// Adds a key.
    pub(crate) fn add(&mut self, key: K) {
        self.change(key, true);
    }

    /// Removes a key, if it is there.
    pub(crate) fn remove(&mut self, key: K) {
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
    pub(crate) fn is_empty(&self) -> bool {
        self.range(..).next().is_none()
    }

    /// The keys in this range.
    pub(crate) fn range(&self, keys: impl RangeBounds<K>) -> Range<'_, K> {
        let disk = self.storage.as_ref().map(|(storage, set)| {
            let stored = |key: &K| stored(*set, *key);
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
    pub(crate) fn due(&mut self, until: K, most: usize) -> Vec<K> {
        let due: Vec<K> = self.range(..until).take(most).collect();
        self.cleared = self.cleared.max(Some(due.first().copied().unwrap_or(until)));
        due
    }
}

/// Keys in order.
pub(crate) struct Range<'a, K> {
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

impl<K: Sorted> Undo for Keys<K> {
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
}

impl<K: Sorted> Evict for Keys<K> {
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
            out.push((stored(set, *key), *is_added));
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
