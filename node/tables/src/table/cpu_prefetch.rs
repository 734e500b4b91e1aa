//! Prefetches records into the processor's cache, several at a time, so that their cache misses overlap.
//! Nothing is read from storage.

use super::super::chunks::CHUNK_LEN;
use super::super::hash_index::PrefetchVec;
use super::{Key, RecordNo, Table};
use core::hint::black_box;

impl<K: Key, R> Table<K, R> {
    /// The numbers that the records with these keys probably have. No decision may depend on them.
    pub fn probe(&self, keys: impl Iterator<Item = K>) -> PrefetchVec<Option<RecordNo<R>>> {
        if !K::ASCENDS {
            return self.index.probe(keys).into_iter().map(|row_id| row_id.map(RecordNo::new)).collect();
        }
        let chunk = |key: K| self.first_fenced_chunk + self.fence_keys.partition_point(|last| *last < key);
        let mut searches: PrefetchVec<(K, usize)> = keys.map(|key| (key, chunk(key) * CHUNK_LEN)).collect();
        // The binary searches run in lockstep, and without branches.
        for step in (0..CHUNK_LEN.ilog2()).rev().map(|power| 1 << power) {
            for (key, row_id) in &mut searches {
                let is_before = self.rows.peek(*row_id + step - 1).is_some_and(|row| row.key < *key);
                *row_id += step * usize::from(is_before);
            }
        }
        searches.into_iter().map(|(_, row_id)| (row_id < self.len()).then(|| RecordNo::new(row_id))).collect()
    }

    /// Remembers the keys of these records, so that rules need not search for them again. The keys must
    /// ascend.
    pub fn set_lookup_hints(&mut self, numbers: &[Option<RecordNo<R>>]) {
        let row_ids = numbers.iter().flatten().map(|number| number.row_id());
        self.hints.clear();
        self.hints.extend(row_ids.filter_map(|row_id| Some((self.rows.peek(row_id)?.key, row_id))));
    }

    /// A record, if it is in memory. This does not count as a use of it.
    pub fn peek(&self, number: RecordNo<R>) -> Option<&R> {
        self.rows.peek(number.row_id()).map(|row| &row.record)
    }

    /// Touches the key and some fields of these records, if they are in memory.
    pub fn prefetch_into_cpu_cache<T>(
        &self,
        numbers: impl Iterator<Item = RecordNo<R>>,
        fields: impl Fn(&R) -> T,
    ) {
        for row in numbers.filter_map(|number| self.rows.peek(number.row_id())) {
            black_box((row.key, fields(&row.record)));
        }
    }

    /// True if all records are in memory, and are found without storage.
    pub fn is_fully_resident(&self) -> bool {
        self.rows.is_fully_resident() && (K::ASCENDS || self.index.len() == self.len())
    }
}
