//! Computes the chained digest: the hash of the previous digest, and of the records that an entry has
//! changed.

use crate::codec;
use alloc::vec::Vec;
use serde::Serialize;

/// Bytes that are hashed at once. They stay in the processor's cache, and blake3 is fastest for a power of
/// two.
const HASH_BLOCK_BYTES: usize = 32 << 10;

/// Hashes a sequence of encoded values.
pub struct ChangeHasher {
    hasher: blake3::Hasher,
    /// Bytes that are not hashed yet.
    buffer: Vec<u8>,
}

impl ChangeHasher {
    /// Begins with the previous digest. `buffer` is scratch space.
    pub fn chained_to(previous_digest: &[u8; 32], mut buffer: Vec<u8>) -> ChangeHasher {
        buffer.clear();
        buffer.extend_from_slice(previous_digest);
        ChangeHasher { hasher: blake3::Hasher::new(), buffer }
    }

    /// Adds the bytes of a value.
    pub fn add(&mut self, value: &impl Serialize) {
        codec::append(value, &mut self.buffer);
        if self.buffer.len() >= HASH_BLOCK_BYTES {
            let hashed_len = self.buffer.len() / HASH_BLOCK_BYTES * HASH_BLOCK_BYTES;
            self.hasher.update(&self.buffer[..hashed_len]);
            self.buffer.drain(..hashed_len);
        }
    }

    /// True if no bytes were added.
    pub fn is_empty(&self) -> bool {
        self.hasher.count() == 0 && self.buffer.len() == blake3::OUT_LEN
    }

    /// Returns the next digest, and the scratch space.
    pub fn finish(mut self) -> ([u8; 32], Vec<u8>) {
        (*self.hasher.update(&self.buffer).finalize().as_bytes(), self.buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    #[test]
    fn the_digest_is_the_hash_of_all_bytes_however_they_are_cut() {
        for length in [0, 100, HASH_BLOCK_BYTES - 40, HASH_BLOCK_BYTES, 3 * HASH_BLOCK_BYTES + 1] {
            let mut changes = ChangeHasher::chained_to(&[7; 32], vec![1, 2, 3]);
            let mut all = vec![7; 32];
            for value in (0..5).map(|byte: u8| vec![byte; length]) {
                changes.add(&value);
                codec::append(&value, &mut all);
            }
            assert_eq!(changes.finish().0, *blake3::hash(&all).as_bytes(), "values of {length} bytes");
        }
    }
}
