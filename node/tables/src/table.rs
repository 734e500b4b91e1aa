//! Tables: each record gets a number, and is found by its key.

#[cfg(test)]
mod tests;
mod warm;

use super::changes::Changes;
use super::chunks::{CHUNK, Chunks, FETCHED_MAX};
use super::collection::{Collection, Kept};
use super::index::{Index, Sharded};
use super::keys::KeyBytes;
use super::number::{ROOM, RecordNo, bytes_of, place_in};
use super::part::Part;
use super::storage::{HASHED, KeyChange, Storage, StoredKey};
use crate::codec::{self, DecodeError};
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::hash::Hash;
use core::ops;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The key of a record.
pub trait Key: Copy + Ord + Hash + Serialize {
    /// The position of a key in the log, in bytes that sort like the key, if keys are such positions. Then they ascend in
    /// the order in which records are added, and the table needs no hash index.
    const POSITION: Option<fn(Self) -> [u8; 10]> = None;
    /// True if keys ascend.
    const ASCENDS: bool = Self::POSITION.is_some();
    /// The usual size of the lists inside a record with such a key, in bytes.
    const LISTS: usize = 0;
}

impl<A: Key, B: Key> Key for (A, B) {
    const LISTS: usize = A::LISTS + B::LISTS;
}

impl<A: Key, B: Key, C: Key> Key for (A, B, C) {
    const LISTS: usize = A::LISTS + B::LISTS + C::LISTS;
}

impl<A: Key, B: Key, C: Key, D: Key, E: Key> Key for (A, B, C, D, E) {
    const LISTS: usize = A::LISTS + B::LISTS + C::LISTS + D::LISTS + E::LISTS;
}

impl<K: Key> Sharded for K {}

/// Last keys of chunks that stay in memory although they are stored.
const LASTS_KEPT: usize = 1 << 16;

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
    /// The places by key, of all records that are new, and of others that are in memory. Empty if the keys
    /// ascend.
    index: Index,
    /// The last key of each full chunk, if the keys ascend.
    lasts: VecDeque<K>,
    /// The number of the first chunk among them. The keys of earlier ones are stored.
    lasts_from: usize,
    rows: Chunks<Row<K, R>>,
    /// The number of records whose keys are stored.
    indexed: usize,
    /// The first record whose key the last image has not given yet, and the number of records in it.
    imaged: (usize, usize),
    /// Some ascending keys that the next transactions need, with their places.
    expected: Vec<(K, usize)>,
    /// For a forecast.
    before: Option<Before<R>>,
}

/// The length of a table before a forecast, and old versions of the records that it has changed.
type Before<R> = (usize, Vec<(RecordNo<R>, R)>);

impl<K, R> Default for Table<K, R> {
    fn default() -> Table<K, R> {
        let index = Index::default();
        let lasts = VecDeque::new();
        let rows = Chunks::default();
        Table {
            index,
            lasts,
            lasts_from: 0,
            rows,
            indexed: 0,
            imaged: (0, 0),
            expected: Vec::new(),
            before: None,
        }
    }
}

impl<K, R> Table<K, R> {
    /// The number of records.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// The number of the next new record.
    pub fn next(&self) -> RecordNo<R> {
        assert!(self.len() < ROOM, "a table has room for 274 billion records");
        RecordNo::new(self.len())
    }

    /// True if there are no records.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The numbers of all records, in order.
    pub fn numbers(&self) -> impl DoubleEndedIterator<Item = RecordNo<R>> + use<K, R> {
        (0..self.len()).map(RecordNo::new)
    }

    /// The number of records before the first one for which this is false. It must be false for all
    /// later ones, too.
    pub fn partition_point(&self, is_before: impl Fn(&R) -> bool) -> usize {
        let mut low = 0;
        let mut high = self.len();
        while low < high {
            let middle = low + (high - low) / 2;
            if is_before(&self.rows[middle].record) { low = middle + 1 } else { high = middle }
        }
        low
    }

    /// Reads the records with these numbers side by side, if they are not in memory.
    pub fn read_numbers(&self, numbers: &[RecordNo<R>]) {
        self.rows.read_ahead(numbers.iter().map(|number| number.place()));
    }

    /// The records in these places, with their numbers and keys. They are read side by side.
    pub fn within(&self, places: ops::Range<usize>) -> impl Iterator<Item = (RecordNo<R>, &K, &R)> + Clone {
        self.rows.read_ahead(places.clone());
        places.map(|place| {
            let row = &self.rows[place];
            (RecordNo::new(place), &row.key, &row.record)
        })
    }

    /// The records behind the first `known` ones, in order.
    pub fn behind(&self, known: usize) -> impl Iterator<Item = &R> {
        (known..self.len()).map(|place| &self.rows[place].record)
    }

    /// All records with their keys, in the order of their numbers.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &R)> {
        (0..self.len()).map(|place| {
            let row = &self.rows[place];
            (&row.key, &row.record)
        })
    }
}

impl<K: Key, R> Table<K, R> {
    /// The number of the first chunk that ends with this key or a later one. The keys must ascend.
    fn chunk_of(&self, key: K) -> usize {
        let before = self.lasts.partition_point(|last| *last < key);
        let storage = self.rows.storage().filter(|_| before == 0 && self.lasts_from > 0);
        let Some((storage, table)) = storage else { return self.lasts_from + before };
        let found = storage.keys(&last_key(table, key, 0), &KeyBytes::new(table + 1).done(), 1);
        found.first().map_or(self.lasts_from, chunk_in)
    }

    /// The place of the first record whose key is not smaller than this one. The keys must ascend.
    fn first_from(&self, key: K) -> usize {
        // The search looks into one chunk only.
        let chunk = self.chunk_of(key);
        let mut low = chunk * CHUNK;
        let mut high = self.len().min((chunk + 1) * CHUNK);
        while low < high {
            let middle = low + (high - low) / 2;
            if self.rows[middle].key < key { low = middle + 1 } else { high = middle }
        }
        low
    }

    /// The records with `from <= key < until`. The keys must ascend.
    pub fn range(&self, from: K, until: K) -> impl Iterator<Item = (&K, &R)> {
        debug_assert!(K::ASCENDS);
        let rows = (self.first_from(from)..self.len()).map(|place| &self.rows[place]);
        rows.take_while(move |row| row.key < until).map(|row| (&row.key, &row.record))
    }

    /// The numbers of the records with `key < until`, in order. The keys must ascend.
    pub fn before(&self, until: K) -> impl DoubleEndedIterator<Item = RecordNo<R>> + use<K, R> {
        debug_assert!(K::ASCENDS);
        (0..self.first_from(until)).map(RecordNo::new)
    }

    /// The keys of the records that the last entry has changed.
    pub fn changed(&self) -> impl Iterator<Item = K> {
        self.rows.changed().iter().map(|place| self.rows[*place].key)
    }

    /// The number of the record with this key.
    pub fn find(&self, key: K) -> Option<RecordNo<R>> {
        let is_it = |place: usize| self.rows[place].key == key;
        if K::ASCENDS {
            let expected = self.expected.iter().find(|(known, _)| *known == key);
            let place = expected.map_or_else(|| self.first_from(key), |(_, place)| *place);
            return (place < self.len() && is_it(place)).then(|| RecordNo::new(place));
        }
        self.index.find(key, is_it).or_else(|| self.find_stored(key, is_it)).map(RecordNo::new)
    }

    fn find_stored(&self, key: K, is_it: impl Fn(usize) -> bool) -> Option<usize> {
        // The index may know all records, and so that there is none with this key.
        let (storage, table) = self.rows.storage().filter(|_| self.index.len() < self.len())?;
        storage.alike(&[hashed(table, key, 0)])[0].iter().map(place_of).find(|place| is_it(*place))
    }

    /// Reads the records with these keys side by side, and the index knows them from then on. Their numbers are
    /// only for reading further ahead: rarely, one is that of another record with the same hash.
    pub fn read_ahead(&mut self, keys: impl Iterator<Item = K>) -> Vec<Option<RecordNo<R>>> {
        if K::ASCENDS {
            if self.rows.is_whole() {
                return keys.map(|_| None).collect();
            }
            let keys: Vec<K> = keys.collect();
            // The search in a chunk begins in its middle.
            self.rows.read_ahead(keys.iter().map(|key| self.chunk_of(*key) * CHUNK + CHUNK / 2));
            return keys.into_iter().map(|key| self.find(key)).collect();
        }
        let mut found = Vec::new();
        let mut absent = Vec::new();
        for key in keys {
            // A record leaves memory before it leaves the index.
            let may_be_it = |place: usize| !self.rows.is_resident(place) || self.rows[place].key == key;
            let place = self.index.find(key, may_be_it);
            absent.extend(place.is_none().then_some((found.len(), key)));
            found.push(place.map(RecordNo::new));
        }
        self.rows.read_ahead(found.iter().flatten().map(|number| number.place()));
        let is_needed = !absent.is_empty() && self.index.len() < self.len();
        let Some((storage, table)) = self.rows.storage().filter(|_| is_needed) else { return found };
        let hashes: Vec<StoredKey> = absent.iter().map(|(_, key)| hashed(table, *key, 0)).collect();
        let alike = storage.alike(&hashes);
        self.rows.read_ahead(alike.iter().flatten().map(place_of));
        for ((nth, key), alike) in absent.into_iter().zip(alike) {
            let is_it = |place: usize| self.rows[place].key == key;
            let Some(place) = alike.iter().map(place_of).find(|place| is_it(*place)) else { continue };
            if self.index.find(key, is_it).is_none() {
                self.index.insert(key, place);
            }
            found[nth] = Some(RecordNo::new(place));
        }
        found
    }

    /// True if some records are not in memory.
    pub fn is_partly_stored(&self) -> bool {
        !self.rows.is_whole()
    }

    /// The record with this key.
    pub fn get(&self, key: K) -> Option<&R> {
        self.find(key).map(|number| &self[number])
    }

    /// The key of a record.
    pub fn key(&self, no: RecordNo<R>) -> K {
        self.rows[no.place()].key
    }

    fn enter(&mut self, no: RecordNo<R>, key: K) {
        if !K::ASCENDS {
            self.index.insert(key, no.place());
        } else if (no.place() + 1).is_multiple_of(CHUNK) {
            self.lasts.push_back(key);
        }
    }

    /// Adds a record. Its key must be new.
    pub fn add(&mut self, key: K, record: R) -> RecordNo<R> {
        let no = self.next();
        self.rows.push(Row { key, record });
        self.enter(no, key);
        no
    }
}

impl<K: Key, R> Table<K, R> {
    /// The number of the record with this key. The index knows it from then on.
    pub fn seek(&mut self, key: K) -> Option<RecordNo<R>> {
        let is_it = |place: usize| self.rows[place].key == key;
        if let Some(place) = self.index.find(key, is_it) {
            return Some(RecordNo::new(place));
        }
        let place = self.find_stored(key, is_it)?;
        self.index.insert(key, place);
        Some(RecordNo::new(place))
    }
}

impl<K: Key, R: Clone + Default> Table<K, R> {
    /// The record with this key, for a change. If there is none, adds a default one.
    pub fn at(&mut self, key: K) -> &mut R {
        let no = self.seek(key).unwrap_or_else(|| self.add(key, R::default()));
        &mut self[no]
    }
}

impl<K, R> ops::Index<RecordNo<R>> for Table<K, R> {
    type Output = R;

    fn index(&self, no: RecordNo<R>) -> &R {
        &self.rows[no.place()].record
    }
}

impl<K: Clone, R: Clone> ops::IndexMut<RecordNo<R>> for Table<K, R> {
    fn index_mut(&mut self, no: RecordNo<R>) -> &mut R {
        let is_first = self.rows.mark(no.place());
        let record = &mut self.rows.change(no.place()).record;
        if let Some((_, before)) = self.before.as_mut().filter(|_| is_first) {
            before.push((no, record.clone()));
        }
        record
    }
}

/// The stored key of a record that is found by a hash.
fn hashed(table: u8, key: impl Serialize, place: usize) -> StoredKey {
    let mut bytes = Vec::with_capacity(64);
    codec::append(&key, &mut bytes);
    let hash = blake3::hash(&bytes);
    KeyBytes::new(HASHED | table).with(&hash.as_bytes()[..8]).with(&bytes_of(place)).done()
}

fn place_of(hashed: &StoredKey) -> usize {
    place_in([hashed[9], hashed[10], hashed[11], hashed[12], hashed[13]])
}

/// The stored key of a full chunk that ends with this key.
fn last_key<K: Key>(table: u8, key: K, chunk: usize) -> StoredKey {
    let position = K::POSITION.expect("the keys ascend")(key);
    KeyBytes::new(table).with(&position).with(&Part::chunk_name(table, chunk)[1..]).done()
}

fn chunk_in(last: &StoredKey) -> usize {
    u32::from_be_bytes([last[11], last[12], last[13], last[14]]) as usize
}

impl<K: Key + DeserializeOwned, R: Clone + DeserializeOwned> Collection for Table<K, R> {
    fn begin(&mut self, keeps_old: bool) {
        self.rows.begin();
        self.before = keeps_old.then(|| (self.len(), Vec::new()));
    }

    fn undo(&mut self) {
        let (len, before) = self.before.take().expect("a forecast keeps what was before");
        for no in self.numbers().skip(len).filter(|_| !K::ASCENDS) {
            self.index.remove(self.key(no), no.place());
        }
        if len < self.len() {
            self.rows.truncate(len);
            self.lasts.truncate(len / CHUNK - self.lasts_from);
        }
        for (no, record) in before {
            self.rows.change(no.place()).record = record;
        }
    }

    fn opens() -> bool {
        true
    }

    fn open(&mut self, last: &[u8], records: &[u8]) -> Result<(), DecodeError> {
        self.rows.open(last, records)?;
        (self.indexed, self.lasts_from) = (self.len(), self.len() / CHUNK);
        Ok(())
    }

    fn store_in(&mut self, storage: &Arc<dyn Storage>, table: u8) {
        self.rows.store_in(storage.clone(), table);
    }

    fn evict(&mut self) {
        self.rows.evict();
        let rows = &self.rows;
        let indexed = self.indexed;
        self.index.retain(|place| place >= indexed || rows.is_resident(place));
        let surplus = self.lasts.len().saturating_sub(LASTS_KEPT).min(indexed / CHUNK - self.lasts_from);
        self.lasts.drain(..surplus);
        self.lasts_from += surplus;
    }

    fn is_unsettled(&self) -> bool {
        self.rows.unsettled() > FETCHED_MAX
    }

    fn settle(&mut self) {
        self.rows.settle();
    }

    fn keep_whole_chunks(&mut self, is_roomy: bool) {
        self.rows.keep_whole_chunks(is_roomy);
    }

    fn resident_bytes(&self) -> usize {
        self.rows.resident_bytes(K::LISTS) + self.index.bytes() + self.lasts.capacity() * size_of::<K>()
    }

    fn begin_keys(&mut self) {
        self.imaged = (self.indexed, self.len());
    }

    fn take_keys(&mut self, table: u8, most: usize, out: &mut Vec<KeyChange>) {
        let (mut place, end) = self.imaged;
        while place < end && out.len() < most {
            if !K::ASCENDS {
                out.push((hashed(table, self.rows[place].key, place), true));
            } else if (place + 1).is_multiple_of(CHUNK) {
                let chunk = place / CHUNK;
                out.push((last_key(table, self.lasts[chunk - self.lasts_from], chunk), true));
            }
            place += 1;
        }
        self.imaged.0 = place;
    }

    fn keys_behind(&self, older: &Self, table: u8, chunk: usize, out: &mut Vec<KeyChange>) -> Option<()> {
        for place in chunk * CHUNK..self.len().max(older.len()).min((chunk + 1) * CHUNK) {
            let key = (place < self.len()).then(|| self.rows[place].key)?;
            if place < older.len() {
                (older.rows[place].key == key).then_some(())?;
            } else if !K::ASCENDS {
                out.push((hashed(table, key, place), true));
            } else if (place + 1).is_multiple_of(CHUNK) {
                out.push((last_key(table, key, chunk), true));
            }
        }
        (older.len() <= self.len()).then_some(())
    }

    fn keys_stored(&mut self) {
        self.indexed = self.imaged.1;
    }
}

impl<K, R> Kept for Table<K, R>
where
    K: Key + DeserializeOwned + Send + Sync + 'static,
    R: Clone + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    /// Adds the changed records in the order of their first changes.
    fn write_changes(&mut self, out: &mut Changes) {
        for place in self.rows.changed() {
            out.add(&(RecordNo::<R>::new(*place), &self.rows[*place]));
        }
    }

    fn begin_image(&mut self, table: u8, all: bool) {
        self.rows.begin_image(table, all);
    }

    fn take_image(&mut self, table: u8, most: usize, parts: &mut Vec<Part>) {
        self.rows.take_image(table, most, parts);
    }

    fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        self.rows.parts(table, parts);
    }

    fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        let known = self.len();
        let loaded = self.rows.load(name, value)?;
        for no in self.numbers().skip(known) {
            self.enter(no, self.key(no));
        }
        Ok(loaded)
    }

    fn check(_name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        Chunks::<Row<K, R>>::decode(value).map(drop)
    }
}
