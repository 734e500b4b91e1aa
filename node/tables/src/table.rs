//! Tables: each record gets a number, and is found by its key.
//!
//! There are two ways to find a record. Most tables use a hash of the key: in a [`HashIndex`] for resident
//! records, and among the stored keys for the others. If the keys are log positions, they ascend with the row
//! ids. Then the table keeps only a *fence key* for each chunk, which is the chunk's last key, and uses
//! binary search.

mod cpu_prefetch;
mod key_check;
mod prefetch;
#[cfg(test)]
mod tests;
mod unstored_keys;

pub use prefetch::Prefetch;

use super::changes::ChangeHasher;
use super::chunks::{CHUNK_LEN, Chunks, MAX_FETCHED_CHUNKS};
use super::collection::{Collection, Persistent};
use super::hash_index::{HashIndex, ShardedKey};
use super::key_set::KeyBuffer;
use super::part::Part;
use super::record_no::{MAX_RECORDS, RecordNo, row_id_from_bytes, row_id_to_bytes};
use super::storage::{HASH_PREFIX_LEN, HASHED_SET_BIT, KeyChange, Storage, StoredKey};
use crate::codec::{self, DecodeError};
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::hash::Hash;
use core::ops;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use unstored_keys::UnstoredKeys;

/// The key of a record.
pub trait Key: Copy + Ord + Hash + Serialize + Send + Sync {
    /// For keys that are log positions: encodes a key in bytes that have the same order. Such keys ascend in
    /// the order in which records are added, so the table needs no hash index.
    const LOG_POSITION: Option<fn(Self) -> [u8; 10]> = None;
    /// True if keys ascend.
    const ASCENDS: bool = Self::LOG_POSITION.is_some();
    /// The usual size of the lists inside a record with such a key, in bytes.
    const HEAP_BYTES: usize = 0;
}

impl<A: Key, B: Key> Key for (A, B) {
    const HEAP_BYTES: usize = A::HEAP_BYTES + B::HEAP_BYTES;
}

impl<A: Key, B: Key, C: Key> Key for (A, B, C) {
    const HEAP_BYTES: usize = A::HEAP_BYTES + B::HEAP_BYTES + C::HEAP_BYTES;
}

impl<A: Key, B: Key, C: Key, D: Key, E: Key> Key for (A, B, C, D, E) {
    const HEAP_BYTES: usize = A::HEAP_BYTES + B::HEAP_BYTES + C::HEAP_BYTES + D::HEAP_BYTES + E::HEAP_BYTES;
}

impl<K: Key> ShardedKey for K {}

/// The number of the newest fence keys that stay in memory although they are stored.
const MAX_RESIDENT_FENCE_KEYS: usize = 1 << 16;
/// The length of the prefix of a stored fence key: the table number and a log position. The chunk number
/// follows it.
const FENCE_PREFIX_LEN: usize = 1 + 10;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Row<K, R> {
    key: K,
    record: R,
}

/// Records that are never removed.
///
/// `table[no]` reads a record, and `&mut table[no]` changes it. The table notes each change.
#[derive(Clone, Debug)]
pub struct Table<K, R> {
    /// The row ids of all records whose keys are not stored yet, and of other resident ones. Empty if the
    /// keys ascend.
    index: HashIndex,
    /// The last key of each full chunk, if the keys ascend.
    fence_keys: VecDeque<K>,
    /// The number of the chunk to which `fence_keys[0]` belongs. The fence keys of earlier chunks are only in
    /// storage.
    first_fenced_chunk: usize,
    rows: Chunks<Row<K, R>>,
    /// The number of records whose keys are stored.
    stored_keys: usize,
    /// Some keys that none of those records has.
    unstored_keys: UnstoredKeys<K>,
    /// The row ids whose keys are in the current image, and have not been taken yet.
    key_image: ops::Range<usize>,
    /// A lookup cache for ascending keys: the keys that the next transactions need, with their probable row
    /// ids.
    hints: Vec<(K, usize)>,
    /// Set during a dry run.
    undo_log: Option<UndoLog<R>>,
}

/// The old values of everything that a dry run has changed.
#[derive(Clone, Debug)]
struct UndoLog<R> {
    /// The number of records before the dry run.
    len: usize,
    old_records: Vec<(RecordNo<R>, R)>,
}

impl<K, R> Default for Table<K, R> {
    fn default() -> Table<K, R> {
        let index = HashIndex::default();
        let fence_keys = VecDeque::new();
        let rows = Chunks::default();
        Table {
            index,
            fence_keys,
            first_fenced_chunk: 0,
            rows,
            stored_keys: 0,
            unstored_keys: UnstoredKeys::default(),
            key_image: 0..0,
            hints: Vec::new(),
            undo_log: None,
        }
    }
}

impl<K, R> Table<K, R> {
    /// The number of records.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// The number of the next new record.
    pub fn next_number(&self) -> RecordNo<R> {
        assert!(self.len() < MAX_RECORDS, "a table has room for 274 billion records");
        RecordNo::new(self.len())
    }

    /// The number of the record with this row id, or the next number if there is none.
    pub fn number_of_row(&self, row_id: usize) -> RecordNo<R> {
        RecordNo::new(row_id.min(self.len()))
    }

    /// True if there are no records.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The numbers of all records, in order.
    pub fn numbers(&self) -> impl DoubleEndedIterator<Item = RecordNo<R>> + use<K, R> {
        (0..self.len()).map(RecordNo::new)
    }

    /// The number of leading records for which `is_before` is true, by binary search. It must be false for
    /// all later records.
    pub fn partition_point(&self, is_before: impl Fn(&R) -> bool) -> usize {
        let mut low = 0;
        let mut high = self.len();
        while low < high {
            let middle = low + (high - low) / 2;
            if is_before(&self.rows[middle].record) { low = middle + 1 } else { high = middle }
        }
        low
    }

    /// The records from this row id on, in order.
    pub fn records_from(&self, start: usize) -> impl Iterator<Item = &R> {
        (start..self.len()).map(|row_id| &self.rows[row_id].record)
    }

    /// All records with their keys, in the order of their numbers.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &R)> {
        (0..self.len()).map(|row_id| {
            let row = &self.rows[row_id];
            (&row.key, &row.record)
        })
    }
}

impl<K: Send + Sync, R: Send + Sync> Table<K, R> {
    /// Reads the records with these numbers in parallel, if they are not in memory.
    pub fn prefetch_numbers(&self, numbers: &[RecordNo<R>]) {
        self.rows.prefetch(numbers.iter().map(|number| number.row_id()));
    }

    /// Like [`Table::prefetch_numbers`], but returns the records. They count as used, and so stay in memory.
    pub fn fetch(&self, numbers: impl IntoIterator<Item = RecordNo<R>>) -> Vec<&R> {
        let numbers: Vec<RecordNo<R>> = numbers.into_iter().collect();
        self.prefetch_numbers(&numbers);
        numbers.into_iter().map(|number| &self[number]).collect()
    }

    /// The records with these row ids, with their numbers and keys. They are prefetched.
    pub fn within(&self, row_ids: ops::Range<usize>) -> impl Iterator<Item = (RecordNo<R>, &K, &R)> + Clone {
        self.rows.prefetch(row_ids.clone());
        row_ids.map(|row_id| {
            let row = &self.rows[row_id];
            (RecordNo::new(row_id), &row.key, &row.record)
        })
    }
}

impl<K: Key, R> Table<K, R> {
    /// The number of the first chunk that ends with this key or a later one. The keys must ascend.
    fn chunk_of(&self, key: K) -> usize {
        let earlier = self.fence_keys.partition_point(|last| *last < key);
        // A key before all resident fence keys may lie in a chunk whose fence key is only in storage.
        if earlier == 0
            && self.first_fenced_chunk > 0
            && let Some((storage, table)) = self.rows.storage()
        {
            let found = storage.key_range(&fence_key(table, key, 0), &KeyBuffer::new(table + 1).finish(), 1);
            return found.first().map_or(self.first_fenced_chunk, chunk_of_fence_key);
        }
        self.first_fenced_chunk + earlier
    }

    /// The row id of the first record whose key is not smaller than this one. The keys must ascend.
    fn lower_bound(&self, key: K) -> usize {
        // The search looks into one chunk only.
        let chunk = self.chunk_of(key);
        let mut low = chunk * CHUNK_LEN;
        let mut high = self.len().min((chunk + 1) * CHUNK_LEN);
        while low < high {
            let middle = low + (high - low) / 2;
            if self.rows[middle].key < key { low = middle + 1 } else { high = middle }
        }
        low
    }

    /// The records with `from <= key < until`. The keys must ascend.
    pub fn range(&self, from: K, until: K) -> impl Iterator<Item = (&K, &R)> + Clone {
        debug_assert!(K::ASCENDS);
        let rows = (self.lower_bound(from)..self.len()).map(|row_id| &self.rows[row_id]);
        rows.take_while(move |row| row.key < until).map(|row| (&row.key, &row.record))
    }

    /// The numbers of the records with `key < until`, in order. The keys must ascend.
    pub fn numbers_before(
        &self,
        until: K,
    ) -> impl DoubleEndedIterator<Item = RecordNo<R>> + ExactSizeIterator + use<K, R> {
        debug_assert!(K::ASCENDS);
        (0..self.lower_bound(until)).map(RecordNo::new)
    }

    /// The number of the first record whose key is not smaller, or the next number. The keys must ascend.
    pub fn number_at(&self, key: K) -> RecordNo<R> {
        debug_assert!(K::ASCENDS);
        RecordNo::new(self.lower_bound(key))
    }

    /// The keys of the records that the last entry has changed.
    pub fn changed(&self) -> impl Iterator<Item = K> {
        self.rows.changed().iter().map(|row_id| self.rows[*row_id].key)
    }

    /// The number of the record with this key.
    pub fn find(&self, key: K) -> Option<RecordNo<R>> {
        let has_key = |row_id: usize| self.rows[row_id].key == key;
        if K::ASCENDS {
            let hint = self.hints.iter().find(|(known, _)| *known == key);
            let row_id = hint.map_or_else(|| self.lower_bound(key), |(_, row_id)| *row_id);
            return (row_id < self.len() && has_key(row_id)).then(|| RecordNo::new(row_id));
        }
        self.index.find(key, has_key).or_else(|| self.find_stored(key, has_key)).map(RecordNo::new)
    }

    /// The storage, if a lookup may need it. None if the hash index covers all records, because a key that it
    /// lacks then does not exist.
    fn storage_if_unindexed(&self) -> Option<(&Arc<dyn Storage>, u8)> {
        if self.index.len() < self.len() { self.rows.storage() } else { None }
    }

    /// Looks up a key among the stored ones.
    fn find_stored(&self, key: K, has_key: impl Fn(usize) -> bool) -> Option<usize> {
        let (storage, table) = self.storage_if_unindexed().filter(|_| !self.unstored_keys.contains(&key))?;
        let candidates = storage.keys_with_same_hash(&[hashed_key(table, key, 0)]);
        candidates[0].iter().map(row_id_of).find(|row_id| has_key(*row_id))
    }

    /// True if some records are not in memory.
    pub fn is_partly_evicted(&self) -> bool {
        !self.rows.is_fully_resident()
    }

    /// The record with this key.
    pub fn get(&self, key: K) -> Option<&R> {
        self.find(key).map(|number| &self[number])
    }

    /// The key of a record.
    pub fn key(&self, number: RecordNo<R>) -> K {
        self.rows[number.row_id()].key
    }

    /// Makes a new record findable by its key.
    fn add_key_to_index(&mut self, number: RecordNo<R>, key: K) {
        if !K::ASCENDS {
            self.index.insert(key, number.row_id());
        } else if (number.row_id() + 1).is_multiple_of(CHUNK_LEN) {
            self.fence_keys.push_back(key);
        }
    }

    /// Adds a record. Its key must be new.
    pub fn add(&mut self, key: K, record: R) -> RecordNo<R> {
        let number = self.next_number();
        self.rows.push(Row { key, record });
        self.add_key_to_index(number, key);
        number
    }

    /// Like [`Table::find`], but a key that is found in storage is added to the hash index.
    pub fn find_and_index(&mut self, key: K) -> Option<RecordNo<R>> {
        let has_key = |row_id: usize| self.rows[row_id].key == key;
        if let Some(row_id) = self.index.find(key, has_key) {
            return Some(RecordNo::new(row_id));
        }
        let row_id = self.find_stored(key, has_key)?;
        self.index.insert(key, row_id);
        Some(RecordNo::new(row_id))
    }
}

impl<K: Key, R: Clone + Default> Table<K, R> {
    /// Mutable access to the record with this key. If there is none, adds a default one.
    pub fn get_or_default(&mut self, key: K) -> &mut R {
        let number = self.find_and_index(key).unwrap_or_else(|| self.add(key, R::default()));
        &mut self[number]
    }
}

impl<K, R> ops::Index<RecordNo<R>> for Table<K, R> {
    type Output = R;

    fn index(&self, number: RecordNo<R>) -> &R {
        &self.rows[number.row_id()].record
    }
}

impl<K: Clone, R: Clone> ops::IndexMut<RecordNo<R>> for Table<K, R> {
    fn index_mut(&mut self, number: RecordNo<R>) -> &mut R {
        let is_first = self.rows.mark_changed(number.row_id());
        let record = &mut self.rows.record_mut(number.row_id()).record;
        if is_first && let Some(undo_log) = &mut self.undo_log {
            undo_log.old_records.push((number, record.clone()));
        }
        record
    }
}

/// The stored key of a record that is found by a hash: the number of the table, the hash of its key, and its
/// row id.
fn hashed_key(table: u8, key: impl Serialize, row_id: usize) -> StoredKey {
    let mut bytes = Vec::with_capacity(64);
    codec::append(&key, &mut bytes);
    let hash = blake3::hash(&bytes);
    KeyBuffer::new(HASHED_SET_BIT | table)
        .append(&hash.as_bytes()[..8])
        .append(&row_id_to_bytes(row_id))
        .finish()
}

fn row_id_of(hashed: &StoredKey) -> usize {
    row_id_from_bytes(*hashed[HASH_PREFIX_LEN..].first_chunk().expect("a stored key is long enough"))
}

/// The stored fence key of a full chunk: the number of the table, the chunk's last key, and the chunk's
/// number.
fn fence_key<K: Key>(table: u8, key: K, chunk: usize) -> StoredKey {
    let position = K::LOG_POSITION.expect("only tables whose keys ascend have fences")(key);
    KeyBuffer::new(table).append(&position).append(&Part::chunk_name(table, chunk)[1..]).finish()
}

fn chunk_of_fence_key(fence: &StoredKey) -> usize {
    u32::from_be_bytes(*fence[FENCE_PREFIX_LEN..].first_chunk().expect("a stored key is long enough"))
        as usize
}

impl<K: Key + DeserializeOwned, R: Clone + DeserializeOwned> Collection for Table<K, R> {
    fn begin_entry(&mut self, keep_undo_log: bool) {
        self.rows.begin_entry();
        self.undo_log = keep_undo_log.then(|| UndoLog { len: self.len(), old_records: Vec::new() });
    }

    fn undo(&mut self) {
        let UndoLog { len, old_records } =
            self.undo_log.take().expect("a forecast begins an undo log before it is undone");
        if !K::ASCENDS {
            for number in self.numbers().skip(len) {
                self.index.remove(self.key(number), number.row_id());
            }
        }
        if len < self.len() {
            self.rows.truncate(len);
            self.fence_keys.truncate(len / CHUNK_LEN - self.first_fenced_chunk);
        }
        for (number, record) in old_records {
            self.rows.record_mut(number.row_id()).record = record;
        }
    }

    fn loads_lazily() -> bool {
        true
    }

    fn open_lazily(&mut self, last_name: &[u8], records: &[u8]) -> Result<(), DecodeError> {
        self.rows.open(last_name, records)?;
        self.stored_keys = self.len();
        self.first_fenced_chunk = self.len() / CHUNK_LEN;
        Ok(())
    }

    fn attach_storage(&mut self, storage: &Arc<dyn Storage>, table: u8) {
        self.rows.attach_storage(storage.clone(), table);
    }

    fn evict(&mut self) {
        self.rows.evict();

        // Keys may be dropped from memory only once they are stored.
        let rows = &self.rows;
        let stored_keys = self.stored_keys;
        self.index.retain(|row_id| row_id >= stored_keys || rows.is_resident(row_id));
        let stored_fence_keys = stored_keys / CHUNK_LEN - self.first_fenced_chunk;
        let surplus = self.fence_keys.len().saturating_sub(MAX_RESIDENT_FENCE_KEYS).min(stored_fence_keys);
        self.fence_keys.drain(..surplus);
        self.first_fenced_chunk += surplus;
    }

    fn needs_trim(&self) -> bool {
        self.rows.fetched_chunk_count() > MAX_FETCHED_CHUNKS
    }

    fn drop_fetched(&mut self) {
        self.rows.drop_fetched();
    }

    fn trim_fetched(&mut self) {
        self.rows.trim_fetched();
    }

    fn keep_whole_chunks(&mut self, enabled: bool) {
        self.rows.keep_whole_chunks(enabled);
    }

    fn resident_bytes(&self) -> usize {
        self.rows.resident_bytes(K::HEAP_BYTES)
            + self.index.bytes()
            + self.fence_keys.capacity() * size_of::<K>()
            + self.unstored_keys.bytes()
    }

    fn begin_key_image(&mut self) {
        self.key_image = self.stored_keys..self.len();
    }

    fn take_key_changes(&mut self, table: u8, limit: usize, out: &mut Vec<KeyChange>) {
        while out.len() < limit
            && let Some(row_id) = self.key_image.next()
        {
            if !K::ASCENDS {
                out.push((hashed_key(table, self.rows[row_id].key, row_id), true));
            } else if (row_id + 1).is_multiple_of(CHUNK_LEN) {
                let chunk = row_id / CHUNK_LEN;
                out.push((fence_key(table, self.fence_keys[chunk - self.first_fenced_chunk], chunk), true));
            }
        }
    }

    fn keys_added_since(
        &self,
        older: &Self,
        table: u8,
        chunk: usize,
        out: &mut Vec<KeyChange>,
    ) -> Option<()> {
        // Records are never removed, and never change their keys.
        if self.len() < older.len() {
            return None;
        }
        for row_id in chunk * CHUNK_LEN..self.len().min((chunk + 1) * CHUNK_LEN) {
            let key = self.rows[row_id].key;
            if row_id < older.len() {
                if older.rows[row_id].key != key {
                    return None;
                }
            } else if !K::ASCENDS {
                out.push((hashed_key(table, key, row_id), true));
            } else if (row_id + 1).is_multiple_of(CHUNK_LEN) {
                out.push((fence_key(table, key, chunk), true));
            }
        }
        Some(())
    }

    fn mark_image_stored(&mut self) {
        self.stored_keys = self.key_image.end;
        self.unstored_keys.clear();
    }
}

impl<K, R> Persistent for Table<K, R>
where
    K: Key + DeserializeOwned + 'static,
    R: Clone + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    /// Adds the changed records in the order of their first changes.
    fn hash_changes(&mut self, hasher: &mut ChangeHasher) {
        for row_id in self.rows.changed() {
            hasher.add(&(RecordNo::<R>::new(*row_id), &self.rows[*row_id]));
        }
    }

    fn begin_image(&mut self, table: u8, include_resident: bool) {
        self.rows.begin_image(table, include_resident);
    }

    fn take_image(&mut self, table: u8, max_parts: usize, parts: &mut Vec<Part>) {
        self.rows.take_image(table, max_parts, parts);
    }

    fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        self.rows.parts(table, parts);
    }

    fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        let old_len = self.len();
        let loaded = self.rows.load(name, value)?;
        for number in self.numbers().skip(old_len) {
            self.add_key_to_index(number, self.key(number));
        }
        Ok(loaded)
    }

    fn check(_name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        Chunks::<Row<K, R>>::decode(value).map(drop)
    }
}
