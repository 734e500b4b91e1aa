//! The numbers by which records refer to each other.

use super::chunks::CHUNK;
use super::index::Place;
use super::keys::{KeyBytes, Sorted};
use core::cmp::Reverse;
use core::fmt;
use core::marker::PhantomData;
use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The records that a table has room for. The names of its parts have 32 bits for a chunk.
pub(super) const ROOM: usize = CHUNK << 32;

/// The number of a record in its table. Records are numbered in the order in which they are added,
/// so the numbers are the same on every node.
pub struct RecordNo<R>(Place, PhantomData<fn() -> R>);

impl<R> RecordNo<R> {
    pub(super) const fn new(place: usize) -> RecordNo<R> {
        RecordNo(Place::new(place), PhantomData)
    }

    /// The record's place in the table.
    pub fn place(self) -> usize {
        self.0.get()
    }

    /// The smallest number, for ranges.
    pub const MIN: RecordNo<R> = RecordNo::new(0);
    /// The largest number, for ranges.
    pub const MAX: RecordNo<R> = RecordNo::new(ROOM);
}

/// A number has 32 bits. A larger one follows as 64 bits behind the largest of 32.
impl<R> Serialize for RecordNo<R> {
    #[inline]
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match u32::try_from(self.place()) {
            Ok(number) if number < u32::MAX => to.serialize_u32(number),
            _ => (u32::MAX, self.place() as u64).serialize(to),
        }
    }
}

impl<'de, R> Deserialize<'de> for RecordNo<R> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<RecordNo<R>, D::Error> {
        struct Number;

        impl<'de> Visitor<'de> for Number {
            type Value = usize;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the number of a record")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<usize, A::Error> {
                let short = || A::Error::invalid_length(0, &self);
                let number: u32 = parts.next_element()?.ok_or_else(short)?;
                if number < u32::MAX {
                    return Ok(number as usize);
                }
                let number: u64 = parts.next_element()?.ok_or_else(short)?;
                let is_large = (u32::MAX.into()..ROOM as u64).contains(&number);
                if is_large { Ok(number as usize) } else { Err(short()) }
            }
        }

        from.deserialize_tuple(2, Number).map(RecordNo::new)
    }
}

impl<R> Sorted for RecordNo<R> {
    fn write(self, to: KeyBytes) -> KeyBytes {
        to.with(&bytes_of(self.place()))
    }

    fn read(from: &mut KeyBytes) -> RecordNo<R> {
        RecordNo::new(place_in(from.take()))
    }
}

/// The newest record comes first.
impl<R> Sorted for Reverse<RecordNo<R>> {
    fn write(self, to: KeyBytes) -> KeyBytes {
        to.with(&bytes_of(self.0.place()).map(|byte| !byte))
    }

    fn read(from: &mut KeyBytes) -> Reverse<RecordNo<R>> {
        Reverse(RecordNo::new(place_in(from.take::<5>().map(|byte| !byte))))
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
        self.place().cmp(&other.place())
    }
}

impl<R> fmt::Debug for RecordNo<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.place())
    }
}

/// A place in a table, in five bytes that sort like the place.
pub(super) fn bytes_of(place: usize) -> [u8; 5] {
    let [_, _, _, a, b, c, d, e] = (place as u64).to_be_bytes(); // a table has room for fewer records
    [a, b, c, d, e]
}

pub(super) fn place_in([a, b, c, d, e]: [u8; 5]) -> usize {
    u64::from_be_bytes([0, 0, 0, a, b, c, d, e]) as usize // nodes have 64 bits
}
