//! The numbers by which records refer to each other.

use super::chunks::CHUNK_LEN;
use super::hash_index::PackedRowId;
use super::key_set::{KeyBuffer, SortableKey};
use core::cmp::Reverse;
use core::fmt;
use core::marker::PhantomData;
use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The capacity of a table. It is limited because part names have 32 bits for the chunk number.
pub(super) const MAX_RECORDS: usize = CHUNK_LEN << 32;

/// The number of a record in its table. Records are numbered in the order in which they are added,
/// so the numbers are the same on every node.
pub struct RecordNo<R>(PackedRowId, PhantomData<fn() -> R>);

impl<R> RecordNo<R> {
    pub(super) const fn new(row_id: usize) -> RecordNo<R> {
        RecordNo(PackedRowId::new(row_id), PhantomData)
    }

    /// The record's position in its table.
    pub fn row_id(self) -> usize {
        self.0.get()
    }

    /// The smallest number, for ranges.
    pub const MIN: RecordNo<R> = RecordNo::new(0);
    /// The largest number, for ranges.
    pub const MAX: RecordNo<R> = RecordNo::new(MAX_RECORDS);

    /// This number and the following ones, without `end`.
    pub fn up_to(self, end: RecordNo<R>) -> impl Iterator<Item = RecordNo<R>> {
        (self.row_id()..end.row_id()).map(RecordNo::new)
    }
}

/// A number is encoded in 32 bits. A larger one is encoded as `u32::MAX`, followed by the number in 64 bits.
impl<R> Serialize for RecordNo<R> {
    #[inline]
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match u32::try_from(self.row_id()) {
            Ok(number) if number < u32::MAX => serializer.serialize_u32(number),
            _ => (u32::MAX, self.row_id() as u64).serialize(serializer),
        }
    }
}

impl<'de, R> Deserialize<'de> for RecordNo<R> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<RecordNo<R>, D::Error> {
        struct RowIdVisitor;

        impl<'de> Visitor<'de> for RowIdVisitor {
            type Value = usize;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the number of a record")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<usize, A::Error> {
                let invalid = || A::Error::invalid_length(0, &self);
                let number: u32 = parts.next_element()?.ok_or_else(invalid)?;
                if number < u32::MAX {
                    return Ok(number as usize);
                }
                let number: u64 = parts.next_element()?.ok_or_else(invalid)?;
                let is_large = (u32::MAX.into()..MAX_RECORDS as u64).contains(&number);
                if is_large { Ok(number as usize) } else { Err(invalid()) }
            }
        }

        deserializer.deserialize_tuple(2, RowIdVisitor).map(RecordNo::new)
    }
}

impl<R> SortableKey for RecordNo<R> {
    fn write(self, buffer: KeyBuffer) -> KeyBuffer {
        buffer.append(&row_id_to_bytes(self.row_id()))
    }

    fn read(buffer: &mut KeyBuffer) -> RecordNo<R> {
        RecordNo::new(row_id_from_bytes(buffer.take()))
    }
}

/// The newest record comes first.
impl<R> SortableKey for Reverse<RecordNo<R>> {
    fn write(self, buffer: KeyBuffer) -> KeyBuffer {
        buffer.append(&row_id_to_bytes(self.0.row_id()).map(|byte| !byte))
    }

    fn read(buffer: &mut KeyBuffer) -> Reverse<RecordNo<R>> {
        Reverse(RecordNo::new(row_id_from_bytes(buffer.take::<5>().map(|byte| !byte))))
    }
}

impl<R> Clone for RecordNo<R> {
    fn clone(&self) -> RecordNo<R> {
        *self
    }
}

impl<R> Copy for RecordNo<R> {}

impl<R> PartialEq for RecordNo<R> {
    fn eq(&self, other: &RecordNo<R>) -> bool {
        self.0 == other.0
    }
}

impl<R> Eq for RecordNo<R> {}

impl<R> PartialOrd for RecordNo<R> {
    fn partial_cmp(&self, other: &RecordNo<R>) -> Option<core::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl<R> Ord for RecordNo<R> {
    #[inline]
    fn cmp(&self, other: &RecordNo<R>) -> core::cmp::Ordering {
        self.row_id().cmp(&other.row_id())
    }
}

impl<R> fmt::Debug for RecordNo<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.row_id())
    }
}

/// Encodes a row id in five bytes that have the same order.
pub(super) fn row_id_to_bytes(row_id: usize) -> [u8; 5] {
    let [_, _, _, a, b, c, d, e] = (row_id as u64).to_be_bytes(); // a row id fits into five bytes
    [a, b, c, d, e]
}

pub(super) fn row_id_from_bytes([a, b, c, d, e]: [u8; 5]) -> usize {
    u64::from_be_bytes([0, 0, 0, a, b, c, d, e]) as usize // nodes have 64 bits
}
