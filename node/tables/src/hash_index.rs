//! The hash index in memory, which maps the keys of records to their row ids.

use super::EVICTION_STEPS;
use alloc::vec::Vec;
use core::hash::{BuildHasher, Hash};
use hashbrown::{DefaultHashBuilder, HashTable};
use smallvec::SmallVec;

/// The number of transactions whose records are prefetched into the processor's cache together.
pub const PREFETCH_WIDTH: usize = 32;

/// A vector with an item for each of [`PREFETCH_WIDTH`] transactions.
pub type PrefetchVec<T> = SmallVec<T, PREFETCH_WIDTH>;

/// The number of shards of an index. Each grows alone, so no log entry has to wait while millions of keys are
/// rehashed.
const DEFAULT_SHARDS: usize = 64;
/// A shard up to this capacity is never shrunk.
const SHRINK_ABOVE_CAPACITY: usize = 256;
/// A shard is shrunk if it uses less than its capacity divided by this.
const SPARSE_RATIO: usize = 8;
/// The multiplier of Fibonacci hashing, which spreads 32 bits over all 64.
const FIBONACCI_MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

/// A key of an index.
pub trait ShardedKey: Hash {
    /// The number that chooses its shard.
    fn shard(&self, hash: u64) -> u64 {
        hash
    }
}

/// The row ids of records, by a hash of their keys. It does not store the keys themselves.
#[derive(Clone, Debug)]
pub struct HashIndex {
    /// The number of shards is a power of two.
    shards: Vec<HashTable<Entry>>,
    hasher: DefaultHashBuilder,
    len: usize,
    /// The memory of all shards. It is cached, because each eviction needs it.
    bytes: usize,
    /// The number of calls of [`HashIndex::retain`].
    clock_hand: usize,
}

/// A row id in five bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PackedRowId([u8; 5]);

impl PackedRowId {
    #[inline]
    pub(super) const fn new(row_id: usize) -> PackedRowId {
        let [a, b, c, d, e, ..] = (row_id as u64).to_le_bytes(); // a row id fits into five bytes
        PackedRowId([a, b, c, d, e])
    }

    #[inline]
    pub(super) fn get(self) -> usize {
        let [a, b, c, d, e] = self.0;
        u64::from_le_bytes([a, b, c, d, e, 0, 0, 0]) as usize // nodes have 64 bits
    }
}

/// A row id and half of its key's hash. With it, the index can grow without reading records, and rarely
/// compares a wrong key.
#[derive(Clone, Copy, Debug)]
struct Entry {
    /// A `u32` would add three bytes of padding to each entry.
    hash: [u8; 4],
    row_id: PackedRowId,
}

impl Entry {
    /// The hash inside a shard.
    fn bucket_hash(&self) -> u64 {
        u64::from(u32::from_le_bytes(self.hash)).wrapping_mul(FIBONACCI_MULTIPLIER)
    }
}

impl Default for HashIndex {
    fn default() -> HashIndex {
        HashIndex::with_shards(DEFAULT_SHARDS)
    }
}

impl HashIndex {
    /// Creates an index. The number of shards must be a power of two, up to [`EVICTION_STEPS`].
    pub fn with_shards(shards: usize) -> HashIndex {
        let shards = (0..shards).map(|_| HashTable::new()).collect();
        HashIndex { shards, hasher: DefaultHashBuilder::default(), len: 0, bytes: 0, clock_hand: 0 }
    }

    /// The shard of a key, and an entry for this row id.
    fn shard_and_entry(&self, key: impl ShardedKey, row_id: usize) -> (usize, Entry) {
        let hash = self.hasher.hash_one(&key);
        let hash_half = ((hash >> 32) as u32).to_le_bytes();
        let shard = key.shard(hash) as usize & (self.shards.len() - 1);
        (shard, Entry { hash: hash_half, row_id: PackedRowId::new(row_id) })
    }

    /// The row id of this key. `has_key` tells if the record with a row id has the key.
    pub fn find(&self, key: impl ShardedKey, has_key: impl Fn(usize) -> bool) -> Option<usize> {
        let (shard, entry) = self.shard_and_entry(key, 0);
        let has_key = |found: &Entry| found.hash == entry.hash && has_key(found.row_id.get());
        self.shards[shard].find(entry.bucket_hash(), has_key).map(|found| found.row_id.get())
    }

    /// The probable row ids of these keys: only hashes are compared. All keys are hashed first, so that the
    /// processor can overlap the cache misses of the look-ups.
    pub fn probe(&self, keys: impl Iterator<Item = impl ShardedKey>) -> PrefetchVec<Option<usize>> {
        let entries: PrefetchVec<(usize, Entry)> = keys.map(|key| self.shard_and_entry(key, 0)).collect();
        let find = |(shard, entry): &(usize, Entry)| {
            let found = self.shards[*shard].find(entry.bucket_hash(), |found| found.hash == entry.hash);
            found.map(|found| found.row_id.get())
        };
        entries.iter().map(find).collect()
    }

    /// Adds a key, which must be new.
    pub fn insert(&mut self, key: impl ShardedKey, row_id: usize) {
        let (shard, entry) = self.shard_and_entry(key, row_id);
        if self.shards[shard].len() == self.shards[shard].capacity() {
            self.resize(shard, |full| full.reserve(1, Entry::bucket_hash));
        }
        self.shards[shard].insert_unique(entry.bucket_hash(), entry, Entry::bucket_hash);
        self.len += 1;
    }

    /// Removes a key with its row id.
    pub fn remove(&mut self, key: impl ShardedKey, row_id: usize) {
        let (shard, entry) = self.shard_and_entry(key, row_id);
        let found = self.shards[shard].find_entry(entry.bucket_hash(), |found| found.row_id.get() == row_id);
        found.expect("every new record is in the index").remove();
        self.len -= 1;
        self.shrink(shard);
    }

    /// Removes some of the row ids for which `keep` is false. It visits all shards once in [`EVICTION_STEPS`]
    /// calls.
    pub(super) fn retain(&mut self, keep: impl Fn(usize) -> bool) {
        self.clock_hand = (self.clock_hand + 1) % EVICTION_STEPS;
        let calls_per_shard = EVICTION_STEPS / self.shards.len();
        if !self.clock_hand.is_multiple_of(calls_per_shard) {
            return;
        }
        let shard = &mut self.shards[self.clock_hand / calls_per_shard];
        let len_before = shard.len();
        shard.retain(|entry| keep(entry.row_id.get()));
        self.len -= len_before - shard.len();
        self.shrink(self.clock_hand / calls_per_shard);
    }

    fn shrink(&mut self, shard: usize) {
        let len = self.shards[shard].len();
        let capacity = self.shards[shard].capacity();
        if capacity > SHRINK_ABOVE_CAPACITY && len < capacity / SPARSE_RATIO {
            self.resize(shard, |sparse| sparse.shrink_to(2 * len, Entry::bucket_hash));
        }
    }

    /// Changes the capacity of a shard, and keeps `bytes` up to date. No other code may reallocate a shard.
    fn resize(&mut self, shard: usize, change: impl FnOnce(&mut HashTable<Entry>)) {
        self.bytes -= self.shards[shard].allocation_size();
        change(&mut self.shards[shard]);
        self.bytes += self.shards[shard].allocation_size();
    }

    /// The number of keys.
    pub fn len(&self) -> usize {
        self.len
    }

    /// True if there are no keys.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The size in memory, including the unused capacity of the shards.
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Hash)]
    struct Number(usize);

    impl ShardedKey for Number {}

    #[test]
    fn the_memory_is_known_while_shards_grow_and_shrink() {
        let checked = |index: &HashIndex| {
            assert_eq!(index.bytes(), index.shards.iter().map(HashTable::allocation_size).sum());
            index.bytes()
        };
        let mut index = HashIndex::with_shards(2);
        for row_id in 0..40_000 {
            index.insert(Number(row_id), row_id);
            if row_id % 2 == 1 {
                index.remove(Number(row_id / 2), row_id / 2);
            }
            checked(&index);
        }
        let full = checked(&index.clone());
        (21_000..40_000).for_each(|row_id| index.remove(Number(row_id), row_id));
        let sparse = checked(&index);
        (0..EVICTION_STEPS).for_each(|_| index.retain(|_| false));
        assert!(checked(&index) < sparse && sparse < full);
    }
}
