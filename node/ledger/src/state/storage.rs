//! The disk of a node, as the state sees it.

use super::part::PartName;
use crate::codec::DecodeError;
use alloc::sync::Arc;
use alloc::vec::Vec;

/// The bytes of a stored key: the number of its set, the key itself, and zeros.
pub type StoredKey = [u8; 20];

/// A stored key, and true if it was added or false if it was removed.
pub type KeyChange = (StoredKey, bool);

/// The storage of a node. Several readers may use it at once, and it reads what one call asks for side by
/// side. After a disk error, it must end the node instead of returning.
pub trait Storage: Send + Sync {
    /// The bytes of parts as they were last stored.
    fn read(&self, names: &[PartName]) -> Vec<Vec<u8>>;
    /// The bytes of a part, if there is one with this name.
    fn record(&self, name: &[u8]) -> Option<Vec<u8>>;
    /// The first names of parts in a range, up to this number.
    fn names(&self, from: &[u8], until: &[u8], most: usize) -> Vec<Vec<u8>>;
    /// The first stored keys of a range, up to this number.
    fn keys(&self, from: &StoredKey, until: &StoredKey, most: usize) -> Vec<StoredKey>;
    /// For each key, the stored ones that begin with the same [`ALIKE`] bytes.
    fn alike(&self, keys: &[StoredKey]) -> Vec<Vec<StoredKey>>;
}

/// The number of a set with [`HASHED`], and a hash.
pub const ALIKE: usize = 9;

/// The bit that marks the sets in which [`Storage::alike`] searches.
pub const HASHED: u8 = 0x80;

/// Records that may leave memory once they are stored. By default, all stay.
pub(super) trait Evict {
    /// True if a start needs only the last part.
    const OPENS: bool = false;
    /// Sets the storage that has the records.
    fn store_in(&mut self, _storage: &Arc<dyn Storage>, _table: u8) {}
    /// Takes over all stored records. The last part is given.
    fn open(&mut self, _last: &[u8], _records: &[u8]) -> Result<(), DecodeError> {
        Err(DecodeError::Layout)
    }
    /// Begins an image of the keys that have changed since the last one was stored.
    fn begin_keys(&mut self) {}
    /// Appends keys of the image until there are so many.
    fn take_keys(&mut self, _set: u8, _most: usize, _out: &mut Vec<KeyChange>) {}
    /// Appends the keys of the records in a chunk that an older table lacks. None if this one does not continue it.
    fn keys_behind(&self, _older: &Self, _set: u8, _chunk: usize, _out: &mut Vec<KeyChange>) -> Option<()> {
        Some(())
    }
    /// Notes that the image is stored.
    fn keys_stored(&mut self) {}
    /// Removes records from memory that were not used lately. Looks at one [`EVICTIONS`]th of
    /// the table.
    fn evict(&mut self) {}
    /// True if many chunks were read from storage and are in memory as a whole.
    fn is_unsettled(&self) -> bool {
        false
    }
    /// Keeps only the records of those chunks that were used, unless there is room for all.
    fn settle(&mut self) {}
    /// Says if there is room for records that were not used.
    fn keep_whole_chunks(&mut self, _is_roomy: bool) {}
    /// The size of the records in memory, in bytes.
    fn resident_bytes(&self) -> usize {
        0
    }
}

/// The number of calls after which [`State::evict`] has looked at all records.
pub const EVICTIONS: usize = 1_024;
