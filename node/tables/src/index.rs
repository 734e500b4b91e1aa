//! Finds records in memory by a hash of their keys.

use super::EVICTIONS;
use alloc::vec::Vec;
use core::hash::{BuildHasher, Hash};
use hashbrown::{DefaultHashBuilder, HashTable};
use smallvec::SmallVec;

/// Transactions whose records are fetched from memory side by side.
pub const FEW: usize = 32;

/// Something for each of [`FEW`] transactions.
pub type Few<T> = SmallVec<[T; FEW]>;

/// Shards of an index. Each grows alone, so no entry has to wait while millions of places are
/// moved.
const SHARDS: usize = 64;

/// A key of an index.
pub trait Sharded: Hash {
    /// The number that chooses its shard.
    fn shard(&self, hash: u64) -> u64 {
        hash
    }
}

/// The places of records, by a hash of their keys.
#[derive(Clone, Debug)]
pub struct Index {
    /// Their number is a power of two.
    shards: Vec<HashTable<Entry>>,
    hasher: DefaultHashBuilder,
    len: usize,
    /// The memory of all shards. Each eviction asks for it.
    bytes: usize,
    /// The number of calls of [`Index::retain`].
    hand: usize,
}

/// The place of a record in its table, in five bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place([u8; 5]);

impl Place {
    #[inline]
    pub(super) const fn new(place: usize) -> Place {
        let [a, b, c, d, e, ..] = (place as u64).to_le_bytes(); // a table has room for fewer records
        Place([a, b, c, d, e])
    }

    #[inline]
    pub(super) fn get(self) -> usize {
        let [a, b, c, d, e] = self.0;
        u64::from_le_bytes([a, b, c, d, e, 0, 0, 0]) as usize // nodes have 64 bits
    }
}

/// A place and half of its hash. So the index can grow without reading records, and rarely compares
/// a wrong key.
#[derive(Clone, Copy, Debug)]
struct Entry {
    /// A number would leave three bytes between two entries unused.
    hash: [u8; 4],
    place: Place,
}

impl Entry {
    /// The hash inside a shard.
    fn spread(&self) -> u64 {
        u64::from(u32::from_le_bytes(self.hash)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }
}

impl Default for Index {
    fn default() -> Index {
        Index::of(SHARDS)
    }
}

impl Index {
    /// An index with so many shards: a power of two, up to [`EVICTIONS`].
    pub fn of(shards: usize) -> Index {
        let shards = (0..shards).map(|_| HashTable::new()).collect();
        Index { shards, hasher: DefaultHashBuilder::default(), len: 0, bytes: 0, hand: 0 }
    }

    /// The shard of a key, and an entry for this place.
    fn entry(&self, key: impl Sharded, place: usize) -> (usize, Entry) {
        let hash = self.hasher.hash_one(&key);
        let half = ((hash >> 32) as u32).to_le_bytes();
        (key.shard(hash) as usize & (self.shards.len() - 1), Entry { hash: half, place: Place::new(place) })
    }

    /// The place of this key. `is_it` tells if the record at a place has the key.
    pub fn find(&self, key: impl Sharded, is_it: impl Fn(usize) -> bool) -> Option<usize> {
        let (shard, entry) = self.entry(key, 0);
        let is_it = |found: &Entry| found.hash == entry.hash && is_it(found.place.get());
        self.shards[shard].find(entry.spread(), is_it).map(|found| found.place.get())
    }

    /// The places that have the hashes of these keys. The hashes come first, so that nothing stands between the reads.
    pub fn guess(&self, keys: impl Iterator<Item = impl Sharded>) -> Few<Option<usize>> {
        let entries: Few<(usize, Entry)> = keys.map(|key| self.entry(key, 0)).collect();
        let find = |(shard, entry): &(usize, Entry)| {
            let found = self.shards[*shard].find(entry.spread(), |found| found.hash == entry.hash);
            found.map(|found| found.place.get())
        };
        entries.iter().map(find).collect()
    }

    /// Adds a place. Its key must be new.
    pub fn insert(&mut self, key: impl Sharded, place: usize) {
        let (shard, entry) = self.entry(key, place);
        if self.shards[shard].len() == self.shards[shard].capacity() {
            self.resize(shard, |full| full.reserve(1, Entry::spread));
        }
        self.shards[shard].insert_unique(entry.spread(), entry, Entry::spread);
        self.len += 1;
    }

    /// Removes the place of a key.
    pub fn remove(&mut self, key: impl Sharded, place: usize) {
        let (shard, entry) = self.entry(key, place);
        let found = self.shards[shard].find_entry(entry.spread(), |found| found.place.get() == place);
        found.expect("every new record is in the index").remove();
        self.len -= 1;
        self.shrink(shard);
    }

    /// Removes places that this function does not want to keep. Looks at all in [`EVICTIONS`] calls.
    pub(super) fn retain(&mut self, is_kept: impl Fn(usize) -> bool) {
        self.hand = (self.hand + 1) % EVICTIONS;
        let calls = EVICTIONS / self.shards.len();
        if !self.hand.is_multiple_of(calls) {
            return;
        }
        let shard = &mut self.shards[self.hand / calls];
        let before = shard.len();
        shard.retain(|entry| is_kept(entry.place.get()));
        self.len -= before - shard.len();
        self.shrink(self.hand / calls);
    }

    fn shrink(&mut self, shard: usize) {
        let len = self.shards[shard].len();
        let capacity = self.shards[shard].capacity();
        if capacity > 256 && len < capacity / 8 {
            self.resize(shard, |sparse| sparse.shrink_to(2 * len, Entry::spread));
        }
    }

    /// Changes the memory of a shard. Nothing else may do so.
    fn resize(&mut self, shard: usize, change: impl FnOnce(&mut HashTable<Entry>)) {
        self.bytes -= self.shards[shard].allocation_size();
        change(&mut self.shards[shard]);
        self.bytes += self.shards[shard].allocation_size();
    }

    /// The number of places.
    pub fn len(&self) -> usize {
        self.len
    }

    /// True if there are no places.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The size in memory, with what the shards have room for.
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Hash)]
    struct Number(usize);

    impl Sharded for Number {}

    #[test]
    fn the_memory_is_known_while_shards_grow_and_shrink() {
        let checked = |index: &Index| {
            assert_eq!(index.bytes(), index.shards.iter().map(HashTable::allocation_size).sum());
            index.bytes()
        };
        let mut index = Index::of(2);
        for place in 0..40_000 {
            index.insert(Number(place), place);
            if place % 2 == 1 {
                index.remove(Number(place / 2), place / 2);
            }
            checked(&index);
        }
        let full = checked(&index.clone());
        (21_000..40_000).for_each(|place| index.remove(Number(place), place));
        let sparse = checked(&index);
        (0..EVICTIONS).for_each(|_| index.retain(|_| false));
        assert!(checked(&index) < sparse && sparse < full);
    }
}
