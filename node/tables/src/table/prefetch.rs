//! Brings records from storage into memory before anybody misses them.
//!
//! Each step holds the lock of the tables only to plan its reads, and to store their results. The reads and
//! the decoding, which take far longer, happen in between.

use super::{Key, RecordNo, Table, hashed_key, row_id_of};
use crate::chunks::CHUNK_LEN;
use crate::storage::{Storage, StoredKey};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::RefCell;

/// Runs some work under the lock of an `S`. It may interrupt the work and run it again, or not run it at all.
type Lock<'a, S> = &'a dyn Fn(&mut dyn FnMut(&mut S));

/// Prefetches the records of the tables in an `S`, which others may change between two steps.
pub struct Prefetch<'a, S>(pub Lock<'a, S>);

impl<S> Prefetch<'_, S> {
    /// Prefetches for a caller who holds the lock already.
    pub fn exclusive<T>(tables: &mut S, prefetch: impl FnOnce(&Prefetch<'_, S>) -> T) -> T {
        let tables = RefCell::new(tables);
        prefetch(&Prefetch(&|work| work(&mut tables.borrow_mut())))
    }

    /// Runs work that is safe to repeat under the lock. The result is empty if it was not run.
    pub fn locked<T: Default>(&self, mut work: impl FnMut(&mut S) -> T) -> T {
        let mut result = T::default();
        (self.0)(&mut |tables| result = work(tables));
        result
    }

    /// Prefetches the records with these numbers.
    pub fn by_numbers<K: Key, R: Clone>(
        &self,
        table: fn(&mut S) -> &mut Table<K, R>,
        numbers: &[RecordNo<R>],
    ) {
        let row_ids = numbers.iter().map(|number| number.row_id());
        while !numbers.is_empty()
            && let Some(mut read) = self.locked(|tables| table(tables).rows.plan_read(row_ids.clone()))
        {
            read.run();
            if self.locked(|tables| table(tables).rows.finish_read(&mut read)) {
                return;
            }
        }
    }

    /// Prefetches the records with these keys, so that they are also found without storage.
    ///
    /// The returned numbers serve only for further prefetching: rarely, one is that of another record with
    /// the same hash.
    pub fn by_keys<K: Key, R: Clone + Send + Sync>(
        &self,
        table: fn(&mut S) -> &mut Table<K, R>,
        keys: impl IntoIterator<Item = K>,
    ) -> Vec<Option<RecordNo<R>>> {
        let keys: Vec<K> = keys.into_iter().collect();
        if keys.is_empty() {
            return Vec::new();
        }
        if K::ASCENDS {
            return self.locked(|tables| table(tables).prefetch_ascending(&keys));
        }

        // Look in the hash index, and then among the stored keys.
        let (mut found, lookup) = self.locked(|tables| {
            let table = table(tables);
            let found: Vec<_> = keys.iter().map(|key| table.find_without_reading(*key)).collect();
            let lookup = table.plan_lookup(&keys, &found);
            (found, lookup)
        });
        let stored = lookup.as_ref().map(|lookup| lookup.run(&keys)).unwrap_or_default();
        for &(position, number) in &stored {
            found[position] = number;
        }

        self.by_numbers(table, &found.iter().flatten().copied().collect::<Vec<_>>());
        if let Some(lookup) = lookup {
            let stored = || stored.iter().map(|&(position, number)| (keys[position], number));
            self.locked(|tables| table(tables).finish_lookup(&lookup, stored()));
        }
        found
    }
}

/// A search among the stored keys of a table.
struct KeyLookup {
    storage: Arc<dyn Storage>,
    table: u8,
    /// [`Table::stored_keys`] when it was planned.
    stored_keys: usize,
    /// The positions of the keys to look for.
    positions: Vec<usize>,
}

impl KeyLookup {
    /// Each position, with the first record whose key has the same hash.
    fn run<K: Key, R>(&self, keys: &[K]) -> Vec<(usize, Option<RecordNo<R>>)> {
        let hashes: Vec<_> = self.positions.iter().map(|at| hashed_key(self.table, keys[*at], 0)).collect();
        let first = |candidates: Vec<StoredKey>| candidates.first().map(row_id_of).map(RecordNo::new);
        let numbers = self.storage.keys_with_same_hash(&hashes).into_iter().map(first);
        self.positions.iter().copied().zip(numbers).collect()
    }
}

impl<K: Key, R: Send + Sync> Table<K, R> {
    fn prefetch_ascending(&self, keys: &[K]) -> Vec<Option<RecordNo<R>>> {
        // The binary search in a chunk may look at any of its records.
        self.rows.prefetch_and_keep(keys.iter().map(|key| (self.chunk_of(*key) + 1) * CHUNK_LEN - 1));
        keys.iter().map(|key| self.find(*key)).collect()
    }

    /// Looks in the hash index. An evicted record may still be there, and its key is not compared.
    fn find_without_reading(&self, key: K) -> Option<RecordNo<R>> {
        let may_have_key = |row_id: usize| self.rows.peek(row_id).is_none_or(|row| row.key == key);
        self.index.find(key, may_have_key).map(RecordNo::new)
    }

    /// Plans to look in storage for the keys that were not found, if it may have any of them.
    fn plan_lookup(&self, keys: &[K], found: &[Option<RecordNo<R>>]) -> Option<KeyLookup> {
        let (storage, table) = self.storage_if_unindexed()?;
        let is_unknown = |at: &usize| found[*at].is_none() && !self.unstored_keys.contains(&keys[*at]);
        let positions: Vec<usize> = (0..keys.len()).filter(is_unknown).collect();
        let stored_keys = self.stored_keys;
        (!positions.is_empty()).then(|| KeyLookup { storage: storage.clone(), table, stored_keys, positions })
    }

    /// Remembers the results of a lookup, so that rules need not repeat it.
    fn finish_lookup(&mut self, lookup: &KeyLookup, results: impl Iterator<Item = (K, Option<RecordNo<R>>)>) {
        // Meanwhile, a checkpoint may have stored a key that was absent, or a snapshot may have replaced all.
        let is_current = lookup.stored_keys == self.stored_keys
            && self.rows.storage().is_some_and(|(storage, _)| Arc::ptr_eq(storage, &lookup.storage));
        self.unstored_keys.make_room(lookup.positions.len());
        for (key, number) in results {
            match number {
                Some(number) => self.index_if_resident(key, number),
                None if is_current => self.unstored_keys.insert(key),
                None => {}
            }
        }
    }

    /// Adds a record to the hash index, if it is resident and has this key.
    fn index_if_resident(&mut self, key: K, number: RecordNo<R>) {
        let row_id = number.row_id();
        if self.rows.peek(row_id).is_some_and(|row| row.key == key)
            && self.index.find(key, |other| other == row_id).is_none()
        {
            self.index.insert(key, row_id);
        }
    }
}
