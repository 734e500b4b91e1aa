//! Looks at several records at once, so that the processor fetches them side by side. Nothing is read from storage.

use super::super::chunks::CHUNK;
use super::super::index::Few;
use super::{Key, RecordNo, Table};
use core::hint::black_box;

impl<K: Key, R> Table<K, R> {
    /// The numbers that the records with these keys probably have. No decision may depend on them.
    pub fn guess(&self, keys: impl Iterator<Item = K>) -> Few<Option<RecordNo<R>>> {
        if !K::ASCENDS {
            return self.index.guess(keys).into_iter().map(|place| place.map(RecordNo::new)).collect();
        }
        let chunk = |key: K| self.lasts_from + self.lasts.partition_point(|last| *last < key);
        let mut searches: Few<(K, usize)> = keys.map(|key| (key, chunk(key) * CHUNK)).collect();
        // All searches take each step together.
        for step in (0..CHUNK.ilog2()).rev().map(|power| 1 << power) {
            for (key, place) in &mut searches {
                let is_before = self.rows.peek(*place + step - 1).is_some_and(|row| row.key < *key);
                *place += step * usize::from(is_before);
            }
        }
        searches.into_iter().map(|(_, place)| (place < self.len()).then(|| RecordNo::new(place))).collect()
    }

    /// Notes the keys of these records, so that rules need not search for them again. The keys must ascend.
    pub fn expect(&mut self, numbers: &[Option<RecordNo<R>>]) {
        let places = numbers.iter().flatten().map(|no| no.place());
        self.expected.clear();
        self.expected.extend(places.filter_map(|place| Some((self.rows.peek(place)?.key, place))));
    }

    /// A record, if it is in memory. This does not count as a use of it.
    pub fn peek(&self, no: RecordNo<R>) -> Option<&R> {
        self.rows.peek(no.place()).map(|row| &row.record)
    }

    /// Reads the key and some fields of these records, if they are in memory.
    pub fn warm<T>(&self, numbers: impl Iterator<Item = RecordNo<R>>, fields: impl Fn(&R) -> T) {
        for row in numbers.filter_map(|no| self.rows.peek(no.place())) {
            black_box((row.key, fields(&row.record)));
        }
    }

    /// True if all records are in memory, and are found without storage.
    pub fn is_at_hand(&self) -> bool {
        self.rows.is_whole() && (K::ASCENDS || self.index.len() == self.len())
    }
}
