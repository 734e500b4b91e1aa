//! The traits of all tables and indexes. Their methods work on a whole table, so rules never call them.

use crate::changes::ChangeHasher;
use crate::codec::DecodeError;
use crate::part::Part;
use crate::storage::{KeyChange, Storage, StoredKey};
use alloc::sync::Arc;
use alloc::vec::Vec;

/// A table or an index. Its changes can be undone, and its content may be evicted once it is stored. With the
/// default methods, nothing is evicted.
pub trait Collection {
    /// Begins a log entry. A dry run sets `keep_undo_log`, so that its changes can be undone.
    fn begin_entry(&mut self, keep_undo_log: bool);
    /// Undoes the changes of a dry run.
    fn undo(&mut self);
    /// True if only the last part must be loaded at startup.
    fn loads_lazily() -> bool
    where
        Self: Sized,
    {
        false
    }
    /// Sets the storage that has the records.
    fn attach_storage(&mut self, _storage: &Arc<dyn Storage>, _table: u8) {}
    /// Opens the stored collection from its last part. The other parts are read when they are needed.
    fn open_lazily(&mut self, _last_name: &[u8], _records: &[u8]) -> Result<(), DecodeError> {
        Err(DecodeError::Layout)
    }
    /// Begins an image of the keys that have changed since the last one was stored.
    fn begin_key_image(&mut self) {}
    /// Appends key changes of the image, until the output has reached the limit.
    fn take_key_changes(&mut self, _set: u8, _limit: usize, _out: &mut Vec<KeyChange>) {}
    /// Appends the keys of the records in `chunk` that `older` lacks. Returns none if this table is not a
    /// later version of `older`.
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
    /// Records that a checkpoint has stored the image.
    fn mark_image_stored(&mut self) {}
    /// Does one of [`EVICTION_STEPS`] steps of evicting the clean records that were not used lately.
    fn evict(&mut self) {}
    /// True if so many whole chunks were fetched from storage that they should be trimmed.
    fn needs_trim(&self) -> bool {
        false
    }
    /// Drops the unused records of the fetched chunks, unless whole chunks are kept.
    fn trim_fetched(&mut self) {}
    /// Drops the fetched chunks with all their records.
    fn drop_fetched(&mut self) {}
    /// Sets whether the unused records of fetched chunks stay resident, too.
    fn keep_whole_chunks(&mut self, _enabled: bool) {}
    /// The size of the records in memory, in bytes.
    fn resident_bytes(&self) -> usize {
        0
    }
}

/// A table of records that are included in the digest and stored in parts. The names of its parts begin with
/// the number `table`.
pub trait Persistent: Collection {
    /// Hashes the records that this entry has changed. It must be called once at the end of each entry.
    fn hash_changes(&mut self, hasher: &mut ChangeHasher);
    /// Begins an image of the dirty records. With `include_resident`, it also has the clean ones that are
    /// resident.
    fn begin_image(&mut self, table: u8, include_resident: bool);
    /// Appends parts of the image until `parts` has about `max_parts`.
    fn take_image(&mut self, table: u8, max_parts: usize, parts: &mut Vec<Part>);
    /// Appends all records.
    fn parts(&self, table: u8, parts: &mut Vec<Part>);
    /// Loads the next stored part, and returns the number of its records. `name` lacks the number of the
    /// table.
    fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError>;
    /// Checks that a stored part can be read.
    fn check(name: &[u8], value: &[u8]) -> Result<(), DecodeError>
    where
        Self: Sized;
}

/// A secondary index. It can be rebuilt from the records, so it is not included in the digest, and has no
/// parts.
pub trait SecondaryIndex: Collection {
    /// Adds the given keys that belong to the key set with the number `set`.
    fn add_stored_keys(&mut self, set: u8, keys: &[StoredKey]);
    /// The [`checksum`](crate::checksum) of all keys, encoded with the set number `set`.
    fn checksum(&self, set: u8) -> u128;
}

/// The number of calls after which [`Collection::evict`] has looked at all records.
pub const EVICTION_STEPS: usize = 1_024;
