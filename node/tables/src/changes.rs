//! Hashes the records that an entry has changed.

use crate::codec;
use alloc::vec::Vec;
use serde::Serialize;

/// Bytes that are hashed at once. They stay in the processor's cache, and blake3 is fastest for a power of two.
const PIECE: usize = 32 << 10;

/// The hash of encoded values, one behind the other.
pub struct Changes {
    hasher: blake3::Hasher,
    /// Bytes that are not hashed yet.
    bytes: Vec<u8>,
}

impl Changes {
    /// Begins with the last digest. `bytes` is scratch space.
    pub fn behind(digest: &[u8; 32], mut bytes: Vec<u8>) -> Changes {
        bytes.clear();
        bytes.extend_from_slice(digest);
        Changes { hasher: blake3::Hasher::new(), bytes }
    }

    /// Adds the bytes of a value.
    pub fn add(&mut self, value: &impl Serialize) {
        codec::append(value, &mut self.bytes);
        if self.bytes.len() >= PIECE {
            let whole = self.bytes.len() / PIECE * PIECE;
            self.hasher.update(&self.bytes[..whole]);
            self.bytes.drain(..whole);
        }
    }

    /// True if no bytes were added.
    pub fn is_empty(&self) -> bool {
        self.hasher.count() == 0 && self.bytes.len() == blake3::OUT_LEN
    }

    /// Returns the next digest, and the scratch space.
    pub fn finish(mut self) -> ([u8; 32], Vec<u8>) {
        (*self.hasher.update(&self.bytes).finalize().as_bytes(), self.bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    #[test]
    fn the_digest_is_the_hash_of_all_bytes_however_they_are_cut() {
        for length in [0, 100, PIECE - 40, PIECE, 3 * PIECE + 1] {
            let mut changes = Changes::behind(&[7; 32], vec![1, 2, 3]);
            let mut all = vec![7; 32];
            for value in (0..5).map(|byte: u8| vec![byte; length]) {
                changes.add(&value);
                codec::append(&value, &mut all);
            }
            assert_eq!(changes.finish().0, *blake3::hash(&all).as_bytes(), "values of {length} bytes");
        }
    }
}
