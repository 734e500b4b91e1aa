//! Brings records from storage into memory before anybody misses them.
//!
//! Each step holds the lock of the tables only to plan its reads, and to store their results. The reads and
//! the decoding, which take far longer, happen in between.

use super::{Key, RecordNo, Table, hashed_key, row_id_of};
use crate::chunks::CHUNK_LEN;
use crate::storage::StoredKey;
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
        let (mut found, storage) = self.locked(|tables| {
            let table = table(tables);
            let found: Vec<_> = keys.iter().map(|key| table.find_without_reading(*key)).collect();
            (found, table.storage_if_unindexed().map(|(storage, number)| (storage.clone(), number)))
        });
        let mut stored = Vec::new();
        if let Some((storage, number)) = storage {
            let unindexed = || keys.iter().enumerate().filter(|(position, _)| found[*position].is_none());
            let hashes: Vec<StoredKey> = unindexed().map(|(_, key)| hashed_key(number, key, 0)).collect();
            for ((position, _), candidates) in unindexed().zip(storage.keys_with_same_hash(&hashes)) {
                stored.extend(candidates.first().map(|first| (position, RecordNo::new(row_id_of(first)))));
            }
        }
        for &(position, number) in &stored {
            found[position] = Some(number);
        }

        self.by_numbers(table, &found.iter().flatten().copied().collect::<Vec<_>>());
        if !stored.is_empty() {
            self.locked(|tables| {
                let table = table(tables);
                stored.iter().for_each(|&(position, number)| table.index_if_resident(keys[position], number));
            });
        }
        found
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
