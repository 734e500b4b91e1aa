//! Digests of sets of records, such as the obligations of a month or the parts of a state.

use crate::codec;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The digest of a set of records: the sum of their hashes, in four lanes of 64 bits. The order of the
/// records does not matter, and a record can be subtracted again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest([u64; 4]);

impl Digest {
    /// Hashes one record: the bytes of its key and of its value.
    pub fn of(key: &[u8], value: &[u8]) -> Digest {
        // blake3 hashes the chunks of one contiguous input in parallel, which saves more than the copy costs.
        let mut input = Vec::with_capacity(4 + key.len() + value.len());
        input.extend_from_slice(&(key.len() as u32).to_le_bytes());
        input.extend_from_slice(key);
        codec::copy_into(value, &mut input);
        Digest::from_bytes(blake3::hash(&input).as_bytes())
    }

    /// The digest with these bytes.
    pub fn from_bytes(bytes: &[u8; 32]) -> Digest {
        let (lanes, _) = bytes.as_chunks();
        Digest(core::array::from_fn(|lane| u64::from_le_bytes(lanes[lane])))
    }

    /// The digest as 32 bytes.
    pub fn bytes(self) -> [u8; 32] {
        let mut bytes = [0; 32];
        for (chunk, lane) in bytes.as_chunks_mut().0.iter_mut().zip(self.0) {
            *chunk = lane.to_le_bytes();
        }
        bytes
    }

    /// The digest of the set without one of its subsets.
    pub fn minus(self, part: Digest) -> Digest {
        let mut lanes = self.0;
        for (sum, lane) in lanes.iter_mut().zip(part.0) {
            *sum = sum.wrapping_sub(lane);
        }
        Digest(lanes)
    }

    /// The digest of both sets together.
    pub fn plus(self, other: Digest) -> Digest {
        let mut lanes = self.0;
        for (sum, lane) in lanes.iter_mut().zip(other.0) {
            *sum = sum.wrapping_add(lane);
        }
        Digest(lanes)
    }
}
