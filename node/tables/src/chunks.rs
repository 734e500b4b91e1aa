//! Records in chunks of 64, which images share with the state.
//!
//! An image must show the state at one moment, although entries go on. Copying all records would
//! take too long. So the image takes a reference to each chunk, and the first change of a shared
//! chunk copies it.
//!
//! A record may also leave memory once it is stored ([`Chunks::evict`]). When a rule next reads the
//! record, its chunk is read from storage again. Rules do not notice this. After a start, only the last
//! chunk is in memory.

mod group;
mod image;
mod records;
mod set;
mod stored;
#[cfg(test)]
mod tests;

use group::{Chunk, GROUP, Group, Marks};
use image::Image;
use records::Records;
use set::ChunkSet;
use stored::Stored;

use super::Part;
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Index;

/// Records in a chunk. `Offsets` has one bit for each.
pub const CHUNK: usize = 64;
/// Chunks that may be fetched before their unused records leave memory.
pub const FETCHED_MAX: usize = 1_024;

/// A set of records in a chunk, with one bit for each.
type Offsets = u64;
const ALL: Offsets = Offsets::MAX;

/// A list of records without gaps: `full` chunks of [`CHUNK`] records, and a shorter one behind them.
///
/// These invariants hold between calls:
///
/// 1. **Shape.** `groups` has room for exactly the full chunks. `last` has fewer than [`CHUNK`] records, and is always
///    in memory. `heads` counts the groups that have their chunks, and `resident` the records in those chunks.
/// 2. **Memory comes first.** A record in memory is the current one. Any other record has not changed since it was
///    stored, so storage has it as it is. A fetched chunk may be older than memory, and counts only for the records that
///    memory lacks.
/// 3. **Changes are marked.** A record is marked before it changes. Then it is in `changed` once, until the next entry
///    begins. It has an `unstored` mark until an image has collected its chunk, and a full chunk with such a mark is in
///    `unstored` or in `awaited`.
/// 4. **An image shows one moment.** A chunk in `awaited` has not changed since the image began, because its first change
///    moves it to `saved`. The records of a collected chunk are shared, and are copied before they change (copy-on-write).
/// 5. **Only stored records leave memory.** An eviction keeps the records with an `unstored` mark. It first
///    settles the fetched chunks, which may be older than the records that leave.
///
/// The caller has three duties. It calls [`Chunks::mark`] before [`Chunks::change`]. It takes an image to its end before
/// it begins the next one. And it does not evict from the beginning of an image until storage has that image.
#[derive(Clone, Debug)]
pub struct Chunks<T> {
    groups: Vec<Group<T>>,
    /// The number of full chunks.
    full: usize,
    /// The number of groups that have their chunks in memory.
    heads: usize,
    /// The records of the last chunk, which is not full.
    last: Vec<T>,
    last_marks: Marks,
    /// The places of the records that this entry has changed, without duplicates.
    changed: Vec<usize>,
    /// The number of chunks in the last image.
    stored: usize,
    /// Full chunks that have changed since the last image.
    unstored: ChunkSet,
    /// Full chunks that the current image has not reached.
    awaited: ChunkSet,
    /// The current image has reached all full chunks before this one.
    taken: usize,
    /// Old versions of chunks that changed before the current image reached them.
    saved: Vec<Image<T>>,
    /// Parts of the current image that were encoded when it began.
    begun: Vec<Part>,
    /// A chunk without content, which all empty chunks share.
    empty: Option<Arc<Box<[T]>>>,
    storage: Option<Stored<T>>,
    /// Full chunks that were read again.
    fetched: ChunkSet,
    /// The group that the last eviction has visited.
    hand: usize,
    /// Records of full chunks that are in memory.
    resident: usize,
    /// True while there is room for whole chunks that were read again.
    is_roomy: bool,
}

impl<T> Default for Chunks<T> {
    fn default() -> Chunks<T> {
        Chunks {
            groups: Vec::new(),
            full: 0,
            heads: 0,
            last: Vec::new(),
            last_marks: Marks::default(),
            changed: Vec::new(),
            stored: 0,
            unstored: ChunkSet::default(),
            awaited: ChunkSet::default(),
            taken: 0,
            saved: Vec::new(),
            begun: Vec::new(),
            empty: None,
            storage: None,
            fetched: ChunkSet::default(),
            hand: 0,
            resident: 0,
            is_roomy: true,
        }
    }
}

impl<T> Index<usize> for Chunks<T> {
    type Output = T;

    fn index(&self, place: usize) -> &T {
        let number = place / CHUNK;
        let offset = place % CHUNK;
        if number >= self.full {
            return &self.last[place - self.full * CHUNK];
        }
        if let Some(chunk) = self.chunk(number)
            && let Some(record) = chunk.get(offset)
        {
            chunk.used.note(offset);
            return record;
        }
        let fetched = self.fetch(number);
        fetched.used.note(offset);
        &fetched.records[offset]
    }
}

impl<T> Chunks<T> {
    /// The number of records.
    pub fn len(&self) -> usize {
        self.full * CHUNK + self.last.len()
    }

    /// True if there are no records.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// All records, in order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        (0..self.len()).map(|place| &self[place])
    }

    /// A record, if there is one in memory. This does not count as a use of it.
    pub(super) fn peek(&self, place: usize) -> Option<&T> {
        match place.checked_sub(self.full * CHUNK) {
            Some(offset) => self.last.get(offset),
            None => self.chunk(place / CHUNK)?.get(place % CHUNK),
        }
    }

    /// A full chunk, unless nothing of its group is in memory.
    fn chunk(&self, number: usize) -> Option<&Chunk<T>> {
        self.groups[number / GROUP].chunks.as_ref().map(|chunks| &chunks[number % GROUP])
    }

    fn chunk_mut(&mut self, number: usize) -> &mut Chunk<T> {
        let chunks = self.groups[number / GROUP].chunks.get_or_insert_with(|| {
            self.heads += 1;
            Box::default()
        });
        &mut chunks[number % GROUP]
    }

    fn marks(&mut self, number: usize) -> &mut Marks {
        if number < self.full { &mut self.chunk_mut(number).marks } else { &mut self.last_marks }
    }

    /// Saves a chunk for the current image, if the image has not reached it yet.
    fn save(&mut self, number: usize) {
        if !self.awaited.remove(number) {
            return;
        }
        let chunk = self.chunk_mut(number);
        let unstored = core::mem::take(&mut chunk.marks.unstored);
        *chunk.used.0.get_mut() |= unstored;
        let records = chunk.records.share();
        self.saved.push(self.image(number, records, unstored != 0));
    }

    /// Marks a record as changed. Returns true for its first change in this entry.
    pub fn mark(&mut self, place: usize) -> bool {
        let number = place / CHUNK;
        self.save(number);
        if number < self.full {
            self.unstored.add(number);
        }
        let is_first = self.marks(number).change(place % CHUNK);
        if is_first {
            self.changed.push(place);
        }
        is_first
    }

    /// The places that the last entry has changed, in the order of their first changes.
    pub fn changed(&self) -> &[usize] {
        &self.changed
    }

    /// Adds a record at the end.
    pub fn push(&mut self, record: T) {
        self.mark(self.len());
        self.last.push(record);
        self.fill();
    }

    /// Makes room for so many full chunks.
    fn grow(&mut self, full: usize) {
        self.full = full;
        self.groups.resize_with(full.div_ceil(GROUP), Group::default);
        for set in [&mut self.unstored, &mut self.awaited, &mut self.fetched] {
            set.reserve(full);
        }
    }

    /// Closes the last chunk if it is full.
    fn fill(&mut self) {
        if self.last.len() == CHUNK {
            let records = Records::Own(core::mem::replace(&mut self.last, Vec::with_capacity(CHUNK)).into());
            let number = self.full;
            let marks = core::mem::take(&mut self.last_marks);
            self.grow(number + 1);
            if marks.unstored != 0 {
                self.unstored.add(number);
            }
            *self.chunk_mut(number) = Chunk { resident: ALL, records, marks, ..Chunk::default() };
            self.resident += CHUNK;
        }
    }

    /// The size in memory, in bytes, if the lists inside a record have this size.
    pub fn resident_bytes(&self, lists: usize) -> usize {
        let records = self.resident + self.last.len() + self.unsettled() * CHUNK;
        let heads = self.groups.len() * size_of::<Group<T>>() + self.heads * GROUP * size_of::<Chunk<T>>();
        records * (size_of::<T>() + lists) + heads
    }
}

impl<T: Clone> Chunks<T> {
    /// Begins an entry.
    pub fn begin(&mut self) {
        let mut changed = core::mem::take(&mut self.changed);
        for place in changed.drain(..) {
            self.marks(place / CHUNK).changed = 0;
        }
        self.changed = changed;
        if self.unsettled() > FETCHED_MAX {
            self.settle();
        }
    }

    /// The record at this place, for a change. The caller must mark it first.
    pub fn change(&mut self, place: usize) -> &mut T {
        let number = place / CHUNK;
        let offset = place % CHUNK;
        if number >= self.full {
            return &mut self.last[offset];
        }
        if !self.is_resident(place) {
            self.keep_more(number, 1 << offset);
        }
        let chunk = self.chunk_mut(number);
        let found = chunk.find(offset).expect("it is kept now");
        &mut chunk.records.own()[found]
    }

    /// Removes all records from this place on.
    pub fn truncate(&mut self, len: usize) {
        let full = len / CHUNK;
        if full < self.full {
            for number in full..self.full {
                self.save(number);
                self.unstored.remove(number);
            }
            self.keep(full, ALL);
            self.settle();
            for number in (full..self.full).rev() {
                let chunk = core::mem::take(self.chunk_mut(number));
                self.resident -= chunk.resident.count_ones() as usize;
                if number == full {
                    self.last = chunk.records.to_vec();
                    self.last_marks = chunk.marks;
                }
            }
            self.heads -= self.groups.len() - full.div_ceil(GROUP);
            self.grow(full);
        }
        self.last.truncate(len % CHUNK);
        self.changed.retain(|place| *place < len);
        self.last_marks.changed &= (1 << (len % CHUNK)) - 1;
        // The last chunk is shorter now, even if no record in it has changed.
        self.last_marks.unstored |= 1;
    }
}

#[cfg(test)]
impl<T> Chunks<T> {
    /// Pretends that there are so many full chunks. The new ones cannot be read.
    pub(super) fn pretend(&mut self, full: usize) {
        self.grow(full);
    }
}

impl<T: Clone> Chunks<Option<T>> {
    /// Frees the memory of a chunk if it is empty. All empty chunks share one.
    pub fn release(&mut self, place: usize) {
        let number = place / CHUNK;
        let chunk = (number < self.full).then(|| self.chunk(number)).flatten();
        let Some(records) = chunk.map(|chunk| &*chunk.records) else { return };
        let is_shared = self.empty.as_ref().is_some_and(|empty| core::ptr::eq(records, &***empty));
        if !is_shared && records.len() == CHUNK && records.iter().all(Option::is_none) {
            let empty = self.empty.get_or_insert_with(|| Arc::new([const { None }; CHUNK].into())).clone();
            self.chunk_mut(number).records = Records::Shared(empty);
        }
    }
}
