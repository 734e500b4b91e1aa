//! Shows in one pass that each record is found by its key. A lookup for each would read the stored keys at
//! random.

use super::{Key, Table, hashed_key, row_id_of};
use crate::key_set::{KeyBuffer, checksum, successor};
use crate::storage::{HASH_PREFIX_LEN, HASHED_SET_BIT, StoredKey};
use alloc::vec::Vec;
use core::ops::Range;

/// The number of stored keys that are read at a time.
const KEYS_PER_PAGE: usize = 16_384;

impl<K: Key, R: Send + Sync> Table<K, R> {
    /// The checksum of the keys that storage must have for these records.
    pub fn key_checksum(&self, row_ids: Range<usize>) -> u128 {
        let table = self.rows.storage().map_or(0, |(_, table)| table);
        checksum(self.within(row_ids).map(|(number, key, _)| hashed_key(table, key, number.row_id())))
    }

    /// The checksum of the stored keys. If it is that of all records, each of them is found by its key.
    ///
    /// None if it cannot show this: lookups do not go by the stored keys, or two records have the same key.
    pub fn stored_key_checksum(&self) -> Option<u128> {
        let (storage, table) = self.storage_if_unindexed().filter(|_| self.stored_keys == self.len())?;
        let mut from = KeyBuffer::new(HASHED_SET_BIT | table).finish();
        let until = KeyBuffer::new((HASHED_SET_BIT | table) + 1).finish();
        let mut sum = 0u128;
        let mut same_hash: Vec<StoredKey> = Vec::new();
        loop {
            let page = storage.key_range(&from, &until, KEYS_PER_PAGE);
            let Some(last) = page.last() else { return Some(sum) };
            from = successor(*last);
            sum = sum.wrapping_add(checksum(page.iter().copied()));
            for stored in page {
                if row_id_of(&stored) >= self.len() || same_hash.last() >= Some(&stored) {
                    return None;
                }
                same_hash.retain(|other| other[..HASH_PREFIX_LEN] == stored[..HASH_PREFIX_LEN]);
                let key = |stored: &StoredKey| self.rows[row_id_of(stored)].key;
                if same_hash.iter().any(|other| key(other) == key(&stored)) {
                    return None;
                }
                same_hash.push(stored);
            }
        }
    }
}
