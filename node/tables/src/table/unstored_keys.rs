//! Keys that a prefetch has not found in storage. Rules look a new key up many times, and need not ask the
//! storage again.

use core::hash::{BuildHasher, Hash};
use hashbrown::{DefaultHashBuilder, HashTable};

/// The number of keys that are remembered: those of a few large entries.
const MAX_KEYS: usize = 14_000;

/// A set that forgets. It cannot be iterated, because its order differs from node to node.
#[derive(Clone, Debug)]
pub(super) struct UnstoredKeys<K> {
    keys: HashTable<K>,
    hasher: DefaultHashBuilder,
}

impl<K> Default for UnstoredKeys<K> {
    fn default() -> UnstoredKeys<K> {
        UnstoredKeys { keys: HashTable::new(), hasher: DefaultHashBuilder::default() }
    }
}

impl<K: Eq + Hash> UnstoredKeys<K> {
    pub(super) fn contains(&self, key: &K) -> bool {
        self.keys.find(self.hasher.hash_one(key), |other| other == key).is_some()
    }

    pub(super) fn insert(&mut self, key: K) {
        let hash = |key: &K| self.hasher.hash_one(key);
        self.keys.entry(hash(&key), |other| *other == key, hash).or_insert(key);
    }

    /// Forgets all keys if this many more would not fit.
    pub(super) fn make_room(&mut self, count: usize) {
        if self.keys.len() + count > MAX_KEYS {
            self.clear();
        }
    }

    pub(super) fn clear(&mut self) {
        self.keys.clear();
    }

    /// The size in memory.
    pub(super) fn bytes(&self) -> usize {
        self.keys.allocation_size()
    }
}
