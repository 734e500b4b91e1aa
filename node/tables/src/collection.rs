//! The traits of all tables and indexes. Their methods work on a whole table, so rules never call them.

use crate::changes::ChangeHasher;
use crate::codec::DecodeError;
use crate::part::Part;
use crate::storage::{KeyChange, Storage, StoredKey};
use alloc::sync::Arc;
use alloc::vec::Vec;

/// A table or an index. Its changes can be undone, and its content may leave memory once it is stored. By default, all
/// stays.
pub trait Collection {
    /// Begins an entry. For a forecast, `keeps_old` is true, and the old records are kept.
    fn begin_entry(&mut self, keep_undo_log: bool);
    /// Undoes the changes of a forecast.
    fn undo(&mut self);
    /// True if a start needs only the last part.
    fn loads_lazily() -> bool
    where
        Self: Sized,
    {
        false
    }
    /// Sets the storage that has the records.
    fn attach_storage(&mut self, _storage: &Arc<dyn Storage>, _table: u8) {}
    /// Takes over all stored records. The last part is given.
    fn open_lazily(&mut self, _last_name: &[u8], _records: &[u8]) -> Result<(), DecodeError> {
        Err(DecodeError::Layout)
    }
    /// Begins an image of the keys that have changed since the last one was stored.
    fn begin_key_image(&mut self) {}
    /// Appends keys of the image until there are so many.
    fn take_key_changes(&mut self, _set: u8, _limit: usize, _out: &mut Vec<KeyChange>) {}
    /// Appends the keys of the records in a chunk that an older table lacks. None if this one does not continue it.
    fn keys_added_since(
        &self,
        _older: &Self,
        _set: u8,
        _chunk: usize,
        _out: &mut Vec<KeyChange>,
    ) -> Option<()>
    where
        Self: Sized,
    {
        Some(())
    }
    /// Notes that the image is stored.
    fn mark_image_stored(&mut self) {}
    /// Removes records from memory that were not used lately. Looks at one [`EVICTION_STEPS`]th of
    /// the table.
    fn evict(&mut self) {}
    /// True if many chunks were read from storage and are in memory as a whole.
    fn needs_trim(&self) -> bool {
        false
    }
    /// Keeps only the records of those chunks that were used, unless there is room for all.
    fn trim_fetched(&mut self) {}
    /// Says if there is room for records that were not used.
    fn keep_whole_chunks(&mut self, _enabled: bool) {}
    /// The size of the records in memory, in bytes.
    fn resident_bytes(&self) -> usize {
        0
    }
}

/// A table of records. They count in the digest, and are stored in parts. The names of the parts begin with the number
/// `table`.
pub trait Persistent: Collection {
    /// Adds the records that this entry has changed. It must be called once at the end of each entry.
    fn hash_changes(&mut self, hasher: &mut ChangeHasher);
    /// Begins an image of the records that have changed since the last one, or of all that are in memory.
    fn begin_image(&mut self, table: u8, include_resident: bool);
    /// Appends parts of the image until there are so many.
    fn take_image(&mut self, table: u8, max_parts: usize, parts: &mut Vec<Part>);
    /// Appends all records.
    fn parts(&self, table: u8, parts: &mut Vec<Part>);
    /// Loads the next stored part, and returns the number of its records. `name` lacks the number of the table.
    fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError>;
    /// Checks that a stored part can be read.
    fn check(name: &[u8], value: &[u8]) -> Result<(), DecodeError>
    where
        Self: Sized;
}

/// An index. It can be rebuilt from records, so it does not count in the digest, and has no parts.
pub trait SecondaryIndex: Collection {
    /// Adds those of these keys that belong to this set.
    fn add_stored_keys(&mut self, set: u8, keys: &[StoredKey]);
    /// The [`checksum`](crate::checksum) of all keys, if the set has this number.
    fn checksum(&self, set: u8) -> u128;
}

/// The number of calls after which [`Collection::evict`] has looked at all records.
pub const EVICTION_STEPS: usize = 1_024;
