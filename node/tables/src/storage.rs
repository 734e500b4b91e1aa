//! The interface through which tables read evicted records and stored keys from a node's last checkpoint.

use alloc::vec::Vec;

/// The name of a chunk's part.
pub type PartName = [u8; 5];

/// The bytes of a stored key: the number of its set, the key itself, and zeros.
pub type StoredKey = [u8; 20];

/// A stored key, and true if it was added or false if it was removed.
pub type KeyChange = (StoredKey, bool);

/// The storage of a node. Several readers may use it at once, and it reads the items of one call in parallel.
/// After a disk error, it must stop the node instead of returning.
///
/// During a query or a dry run, a call may unwind instead of waiting for the disk. So a collection must be
/// consistent, and its undo log complete, whenever it reads a record.
pub trait Storage: Send + Sync {
    /// Passes the bytes of parts to `take` as they were last stored, each with the position of its name. A
    /// part that is decoded at once is still in the processor's cache, and the next one can use its memory.
    fn read_parts(&self, names: &[PartName], take: &mut dyn FnMut(usize, Vec<u8>));
    /// Like `read_parts`, but several threads may call `visit`.
    fn visit_parts(&self, names: &[PartName], visit: &(dyn Fn(usize, &[u8]) + Sync)) {
        self.read_parts(names, &mut |position, bytes| visit(position, &bytes));
    }
    /// The bytes of a part, if there is one with this name.
    fn find_part(&self, name: &[u8]) -> Option<Vec<u8>>;
    /// Like `find_part`, for several names.
    fn find_parts(&self, names: &[Vec<u8>]) -> Vec<Option<Vec<u8>>> {
        names.iter().map(|name| self.find_part(name)).collect()
    }
    /// The first `limit` part names in a range.
    fn part_names(&self, from: &[u8], until: &[u8], limit: usize) -> Vec<Vec<u8>>;
    /// The first `limit` stored keys in a range.
    fn key_range(&self, from: &StoredKey, until: &StoredKey, limit: usize) -> Vec<StoredKey>;
    /// For each key, the stored ones that begin with the same [`HASH_PREFIX_LEN`] bytes.
    fn keys_with_same_hash(&self, keys: &[StoredKey]) -> Vec<Vec<StoredKey>>;
}

/// The length of the prefix of a hashed key: one byte for the number of its set, and eight for the hash.
pub const HASH_PREFIX_LEN: usize = 9;

/// The bit that marks the sets in which [`Storage::keys_with_same_hash`] searches.
pub const HASHED_SET_BIT: u8 = 0x80;
