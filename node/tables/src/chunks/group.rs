//! The bookkeeping of full chunks: which records are resident, dirty and used.
//!
//! Most chunks of a large table hold old records that nobody reads. So chunks are grouped, and a group
//! without a resident record takes only sixteen bytes.

use super::{ALL_RECORDS_MASK, RecordMask, Records};
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::fmt;
use core::sync::atomic::{AtomicU64, Ordering::Relaxed};
use once_cell::race::OnceBox;

/// Chunks in a group.
pub(super) const CHUNKS_PER_GROUP: usize = 16;

/// Marks of a chunk's records that have changed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ChangeMarks {
    /// Changed in this entry.
    pub(super) changed: RecordMask,
    /// Changed since the last image, or since the one before while the current image has not
    /// reached the chunk.
    pub(super) dirty: RecordMask,
}

impl ChangeMarks {
    /// Marks a record as changed. Returns true for its first change in this entry.
    pub(super) fn mark_changed(&mut self, offset: usize) -> bool {
        let is_first = self.changed & 1 << offset == 0;
        self.changed |= 1 << offset;
        self.dirty |= 1 << offset;
        is_first
    }
}

/// The reference bits of CLOCK: the records that were used since the last eviction. Several readers may set
/// them at once.
#[derive(Default)]
pub(super) struct UsedBits(pub(super) AtomicU64);

impl UsedBits {
    pub(super) fn mark_used(&self, offset: usize) {
        if self.0.load(Relaxed) & 1 << offset == 0 {
            self.0.fetch_or(1 << offset, Relaxed);
        }
    }

    pub(super) fn get(&self) -> RecordMask {
        self.0.load(Relaxed)
    }
}

impl Clone for UsedBits {
    fn clone(&self) -> UsedBits {
        UsedBits(AtomicU64::new(self.get()))
    }
}

/// A full chunk.
#[derive(Clone)]
pub(super) struct Chunk<T> {
    /// The records that are in memory.
    pub(super) resident: RecordMask,
    /// Those records, in order.
    pub(super) records: Records<T>,
    pub(super) marks: ChangeMarks,
    pub(super) used: UsedBits,
}

impl<T> Default for Chunk<T> {
    fn default() -> Chunk<T> {
        Chunk {
            resident: 0,
            records: Records::default(),
            marks: ChangeMarks::default(),
            used: UsedBits::default(),
        }
    }
}

impl<T> Chunk<T> {
    /// The position of a record among those in memory.
    pub(super) fn position_of(&self, offset: usize) -> Option<usize> {
        if self.resident == ALL_RECORDS_MASK {
            return Some(offset);
        }
        let bit = 1 << offset;
        if self.resident & bit == 0 {
            return None;
        }
        let resident_before = self.resident & (bit - 1);
        Some(resident_before.count_ones() as usize)
    }

    /// A record, if it is in memory.
    pub(super) fn get(&self, offset: usize) -> Option<&T> {
        self.records.get(self.position_of(offset)?)
    }
}

/// A chunk that was read from storage. Its records are used only where no resident version exists.
pub(super) struct FetchedChunk<T> {
    /// The records up to the last one requested. The rest are not decoded, because decoding takes longer than
    /// reading.
    pub(super) first_records: Vec<T>,
    /// Set by a second read, if a later record is needed.
    pub(super) all_records: OnceBox<Vec<T>>,
    pub(super) used: UsedBits,
}

impl<T> FetchedChunk<T> {
    /// The records that need no second read.
    pub(super) fn decoded_mask(&self) -> RecordMask {
        let count = self.all_records.get().unwrap_or(&self.first_records).len();
        !ALL_RECORDS_MASK.unbounded_shl(count as u32) // a chunk has 64 records at most
    }
}

/// Consecutive chunks.
pub(super) struct Group<T> {
    /// None while no chunk has a resident record or a mark.
    pub(super) chunks: Option<Box<[Chunk<T>; CHUNKS_PER_GROUP]>>,
    /// Readers have only a shared reference, so they cannot change `chunks`. They put the chunks that they
    /// fetch here.
    pub(super) fetched: OnceBox<[OnceBox<FetchedChunk<T>>; CHUNKS_PER_GROUP]>,
}

impl<T> Default for Group<T> {
    fn default() -> Group<T> {
        Group { chunks: None, fetched: OnceBox::new() }
    }
}

impl<T: Clone> Clone for Group<T> {
    fn clone(&self) -> Group<T> {
        Group { chunks: self.chunks.clone(), fetched: OnceBox::new() }
    }
}

impl<T> fmt::Debug for Group<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.chunks.is_some() { "Group(in memory)" } else { "Group" })
    }
}

impl<T> Group<T> {
    /// True if no chunk has a record in memory, or a mark.
    pub(super) fn is_unused(&self) -> bool {
        let mut chunks = self.chunks.iter().flat_map(|chunks| chunks.iter());
        chunks.all(|chunk| chunk.resident == 0 && chunk.marks == ChangeMarks::default())
    }
}
