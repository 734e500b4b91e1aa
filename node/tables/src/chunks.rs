//! The records of a table in chunks of 64, with dirty tracking, copy-on-write images and eviction.
//!
//! The *image* for a checkpoint must show the table at one moment, while further entries are applied. Copying
//! all records would take too long. So the image shares each chunk, and the first change of a shared chunk
//! copies it (`chunks/image.rs`).
//!
//! A record may be evicted once it is stored (`chunks/cache.rs`). The next read of it fetches its chunk from
//! storage, and rules do not notice this. After a start, only the last chunk is resident. A prefetch reads
//! records before anybody misses them (`chunks/read.rs`).
//!
//! A *row id* is the position of a record in its table, and an *offset* its position in its chunk.

mod cache;
mod group;
mod image;
mod read;
mod records;
mod set;
#[cfg(test)]
mod tests;

use cache::ChunkReader;
use group::{CHUNKS_PER_GROUP, ChangeMarks, Chunk, Group};
use image::ChunkImage;
use records::Records;
use set::ChunkSet;

use super::Part;
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Index;

/// Records in a chunk. `RecordMask` has one bit for each.
pub const CHUNK_LEN: usize = 64;
/// The number of chunks that may be fetched before their unused records are dropped.
pub const MAX_FETCHED_CHUNKS: usize = 1_024;

/// A set of records in a chunk, with one bit for each.
type RecordMask = u64;
const ALL_RECORDS_MASK: RecordMask = RecordMask::MAX;

/// A list of records without gaps: `full_chunks` chunks of [`CHUNK_LEN`] records, followed by a shorter tail.
///
/// These invariants hold between calls:
///
/// 1. **Shape.** `groups` has slots for exactly the full chunks. `tail` has fewer than [`CHUNK_LEN`] records,
///    and is always resident. `resident_groups` counts the groups whose chunks are in memory, and
///    `resident_records` the records in them.
/// 2. **Memory comes first.** A resident record is the current version. Any other record is clean, so storage
///    has its current version. A fetched chunk may be older than memory, and is used only for the records
///    that are not resident.
/// 3. **Changes are marked.** A record is marked before it changes. It then appears once in `changed`, until
///    the next entry begins. It stays dirty until an image has collected its chunk, and a full chunk with a
///    dirty record is in `dirty` or in `image_pending`.
/// 4. **An image shows one moment.** A chunk in `image_pending` has not changed since the image began,
///    because its first change moves it to `image_saved`. The records of a collected chunk are shared, and
///    are copied before they change.
/// 5. **Only clean records are evicted.** An eviction keeps the dirty records. It first trims the fetched
///    chunks, which may be older than the records that it evicts.
///
/// The caller must:
///
/// * call [`Chunks::mark_changed`] before [`Chunks::record_mut`],
/// * finish an image before it begins the next one,
/// * not evict between the start of an image and the moment when storage has that image.
#[derive(Clone, Debug)]
pub struct Chunks<T> {
    groups: Vec<Group<T>>,
    /// The number of full chunks.
    full_chunks: usize,
    /// The number of groups that have their chunks in memory.
    resident_groups: usize,
    /// The records of the last chunk, which is not full.
    tail: Vec<T>,
    tail_marks: ChangeMarks,
    /// The row ids of the records that this entry has changed, without duplicates.
    changed: Vec<usize>,

    // Images.
    /// The number of images that have begun.
    images_begun: u64,
    /// The number of chunks in the last image.
    imaged_chunks: usize,
    /// Full chunks that have changed since the last image.
    dirty: ChunkSet,
    /// Full chunks that the current image has not reached.
    image_pending: ChunkSet,
    /// The position of the current image: it has collected all full chunks before this number.
    image_cursor: usize,
    /// Old versions of chunks that changed before the current image reached them.
    image_saved: Vec<ChunkImage<T>>,
    /// Parts of the current image that were encoded when it began.
    image_parts: Vec<Part>,
    // The cache.
    /// A chunk without content, which all empty chunks share.
    shared_empty: Option<Arc<Box<[T]>>>,
    storage: Option<ChunkReader<T>>,
    /// Full chunks that were fetched from storage, and are not trimmed yet.
    fetched: ChunkSet,
    /// The group that the last eviction has visited.
    clock_hand: usize,
    /// The number of resident records in full chunks.
    resident_records: usize,
    /// True while there is enough memory to keep the unused records of fetched chunks, too.
    keeps_whole_chunks: bool,
}

impl<T> Default for Chunks<T> {
    fn default() -> Chunks<T> {
        Chunks {
            groups: Vec::new(),
            full_chunks: 0,
            resident_groups: 0,
            tail: Vec::new(),
            tail_marks: ChangeMarks::default(),
            changed: Vec::new(),
            images_begun: 0,
            imaged_chunks: 0,
            dirty: ChunkSet::default(),
            image_pending: ChunkSet::default(),
            image_cursor: 0,
            image_saved: Vec::new(),
            image_parts: Vec::new(),
            shared_empty: None,
            storage: None,
            fetched: ChunkSet::default(),
            clock_hand: 0,
            resident_records: 0,
            keeps_whole_chunks: true,
        }
    }
}

impl<T> Index<usize> for Chunks<T> {
    type Output = T;

    fn index(&self, row_id: usize) -> &T {
        let number = row_id / CHUNK_LEN;
        let offset = row_id % CHUNK_LEN;
        if number >= self.full_chunks {
            return &self.tail[row_id - self.full_chunks * CHUNK_LEN];
        }
        if let Some(chunk) = self.chunk(number)
            && let Some(record) = chunk.get(offset)
        {
            chunk.used.mark_used(offset);
            return record;
        }
        self.fetch(number).used.mark_used(offset);
        self.stored_record(number, offset)
    }
}

impl<T> Chunks<T> {
    /// The number of records.
    pub fn len(&self) -> usize {
        self.full_chunks * CHUNK_LEN + self.tail.len()
    }

    /// True if there are no records.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// All records, in order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        (0..self.len()).map(|row_id| &self[row_id])
    }

    /// A record, if it exists and is resident. This does not count as a use of it.
    pub(super) fn peek(&self, row_id: usize) -> Option<&T> {
        match row_id.checked_sub(self.full_chunks * CHUNK_LEN) {
            Some(offset) => self.tail.get(offset),
            None => self.chunk(row_id / CHUNK_LEN)?.get(row_id % CHUNK_LEN),
        }
    }

    /// A full chunk, unless nothing of its group is in memory.
    fn chunk(&self, number: usize) -> Option<&Chunk<T>> {
        let chunks = self.groups[number / CHUNKS_PER_GROUP].chunks.as_ref()?;
        Some(&chunks[number % CHUNKS_PER_GROUP])
    }

    fn chunk_mut(&mut self, number: usize) -> &mut Chunk<T> {
        let chunks = self.groups[number / CHUNKS_PER_GROUP].chunks.get_or_insert_with(|| {
            self.resident_groups += 1;
            Box::default()
        });
        &mut chunks[number % CHUNKS_PER_GROUP]
    }

    fn change_marks_mut(&mut self, number: usize) -> &mut ChangeMarks {
        if number < self.full_chunks { &mut self.chunk_mut(number).marks } else { &mut self.tail_marks }
    }

    /// Saves a chunk for the current image, if the image has not reached it yet.
    fn save_for_image(&mut self, number: usize) {
        if !self.image_pending.remove(number) {
            return;
        }
        let chunk = self.chunk_mut(number);
        let dirty = core::mem::take(&mut chunk.marks.dirty);
        *chunk.used.0.get_mut() |= dirty;
        let records = chunk.records.share();
        self.image_saved.push(self.image(number, records, dirty != 0));
    }

    /// Marks a record as changed. Returns true for its first change in this entry.
    pub fn mark_changed(&mut self, row_id: usize) -> bool {
        let number = row_id / CHUNK_LEN;
        self.save_for_image(number);
        if number < self.full_chunks {
            self.dirty.insert(number);
        }
        let is_first = self.change_marks_mut(number).mark_changed(row_id % CHUNK_LEN);
        if is_first {
            self.changed.push(row_id);
        }
        is_first
    }

    /// The row ids that the last entry has changed, in the order of their first changes.
    pub fn changed(&self) -> &[usize] {
        &self.changed
    }

    /// Adds a record at the end.
    pub fn push(&mut self, record: T) {
        self.mark_changed(self.len());
        self.tail.push(record);
        self.close_full_tail();
    }

    /// Sets the number of full chunks, and resizes their bookkeeping.
    fn grow(&mut self, full_chunks: usize) {
        self.full_chunks = full_chunks;
        self.groups.resize_with(full_chunks.div_ceil(CHUNKS_PER_GROUP), Group::default);
        for set in [&mut self.dirty, &mut self.image_pending, &mut self.fetched] {
            set.reserve(full_chunks);
        }
    }

    /// Turns the tail into a full chunk, if it has enough records.
    fn close_full_tail(&mut self) {
        if self.tail.len() == CHUNK_LEN {
            let records =
                Records::Owned(core::mem::replace(&mut self.tail, Vec::with_capacity(CHUNK_LEN)).into());
            let number = self.full_chunks;
            let marks = core::mem::take(&mut self.tail_marks);
            self.grow(number + 1);
            if marks.dirty != 0 {
                self.dirty.insert(number);
            }
            *self.chunk_mut(number) =
                Chunk { resident: ALL_RECORDS_MASK, records, marks, ..Chunk::default() };
            self.resident_records += CHUNK_LEN;
        }
    }

    /// Estimates the size in memory. `heap_bytes` is the usual size of the lists inside one record.
    pub fn resident_bytes(&self, heap_bytes: usize) -> usize {
        let records = self.resident_records + self.tail.len() + self.fetched_chunk_count() * CHUNK_LEN;
        let overhead = self.groups.len() * size_of::<Group<T>>()
            + self.resident_groups * CHUNKS_PER_GROUP * size_of::<Chunk<T>>();
        records * (size_of::<T>() + heap_bytes) + overhead
    }
}

impl<T: Clone> Chunks<T> {
    /// Begins an entry, and forgets which records the previous one has changed.
    pub fn begin_entry(&mut self) {
        let mut changed = core::mem::take(&mut self.changed);
        for row_id in changed.drain(..) {
            self.change_marks_mut(row_id / CHUNK_LEN).changed = 0;
        }
        self.changed = changed;
        if self.fetched_chunk_count() > MAX_FETCHED_CHUNKS {
            self.trim_fetched();
        }
    }

    /// Mutable access to a record. The caller must mark it as changed first.
    pub fn record_mut(&mut self, row_id: usize) -> &mut T {
        let number = row_id / CHUNK_LEN;
        let offset = row_id % CHUNK_LEN;
        if number >= self.full_chunks {
            return &mut self.tail[offset];
        }
        if !self.is_resident(row_id) {
            self.make_resident(number, 1 << offset);
        }
        let chunk = self.chunk_mut(number);
        let position = chunk.position_of(offset).expect("the record has just been made resident");
        &mut chunk.records.make_mut()[position]
    }

    /// Removes all records from this row id on.
    pub fn truncate(&mut self, len: usize) {
        let full_chunks = len / CHUNK_LEN;
        if full_chunks < self.full_chunks {
            // The chunk with the new end becomes the tail, so all its records must be resident.
            for number in full_chunks..self.full_chunks {
                self.save_for_image(number);
                self.dirty.remove(number);
            }
            self.set_resident(full_chunks, ALL_RECORDS_MASK);
            self.trim_fetched();
            for number in (full_chunks..self.full_chunks).rev() {
                let chunk = core::mem::take(self.chunk_mut(number));
                self.resident_records -= chunk.resident.count_ones() as usize;
                if number == full_chunks {
                    self.tail = chunk.records.to_vec();
                    self.tail_marks = chunk.marks;
                }
            }
            self.resident_groups -= self.groups.len() - full_chunks.div_ceil(CHUNKS_PER_GROUP);
            self.grow(full_chunks);
        }
        self.tail.truncate(len % CHUNK_LEN);
        self.changed.retain(|row_id| *row_id < len);
        self.tail_marks.changed &= (1 << (len % CHUNK_LEN)) - 1;
        // The last chunk is shorter now, even if no record in it has changed.
        self.tail_marks.dirty |= 1;
    }
}

#[cfg(test)]
impl<T> Chunks<T> {
    /// Pretends that there is this number of full chunks. The new ones cannot be read.
    pub(super) fn pretend_full_chunks(&mut self, full_chunks: usize) {
        self.grow(full_chunks);
    }
}

impl<T: Clone> Chunks<Option<T>> {
    /// Frees the memory of the chunk with this row id if it is empty. All empty chunks share one allocation.
    pub fn release_if_empty(&mut self, row_id: usize) {
        let number = row_id / CHUNK_LEN;
        if number >= self.full_chunks {
            return;
        }
        let Some(chunk) = self.chunk(number) else { return };
        let records = &*chunk.records;
        let is_shared = self.shared_empty.as_ref().is_some_and(|empty| core::ptr::eq(records, &***empty));
        if !is_shared && records.len() == CHUNK_LEN && records.iter().all(Option::is_none) {
            let empty =
                self.shared_empty.get_or_insert_with(|| Arc::new([const { None }; CHUNK_LEN].into())).clone();
            self.chunk_mut(number).records = Records::Shared(empty);
        }
    }
}
