//! Records leave memory once they are stored, and are read again when somebody needs them.
//!
//! A reader fetches a whole chunk. Before the next entry, [`Chunks::settle`] keeps the records that were used, and drops
//! the others. An eviction goes round all chunks, and removes the records that were not used since its last visit.

use super::group::{Fetched, GROUP, Used};
use super::{ALL, CHUNK, Chunks, Offsets, Records};
use crate::codec::{self, DecodeError};
use crate::{EVICTIONS, Part, PartName, Storage};
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use once_cell::race::OnceBox;
use serde::de::DeserializeOwned;

/// Reads chunks of a table from storage.
pub(super) struct Stored<T> {
    storage: Arc<dyn Storage>,
    table: u8,
    decode: fn(&[u8]) -> Result<Vec<T>, DecodeError>,
}

impl<T> Clone for Stored<T> {
    fn clone(&self) -> Stored<T> {
        Stored { storage: self.storage.clone(), table: self.table, decode: self.decode }
    }
}

impl<T> fmt::Debug for Stored<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Stored({})", self.table)
    }
}

impl<T> Stored<T> {
    fn name(&self, number: usize) -> PartName {
        Part::chunk_name(self.table, number)
    }

    fn decoded(&self, bytes: &[u8]) -> Vec<T> {
        (self.decode)(bytes).expect("storage gives what was stored")
    }

    pub(super) fn read(&self, number: usize) -> Vec<T> {
        let read = self.storage.read(&[self.name(number)]);
        self.decoded(&read[0])
    }
}

impl<T> Chunks<T> {
    /// The storage, if records may leave memory, and the number of the table there.
    pub(crate) fn storage(&self) -> Option<(&dyn Storage, u8)> {
        self.storage.as_ref().map(|stored| (&*stored.storage, stored.table))
    }

    /// True if a record is in memory.
    pub(crate) fn is_resident(&self, place: usize) -> bool {
        let number = place / CHUNK;
        number >= self.full || self.chunk(number).is_some_and(|chunk| chunk.find(place % CHUNK).is_some())
    }

    /// True if all records are in memory.
    pub(crate) fn is_whole(&self) -> bool {
        self.resident == self.full * CHUNK
    }

    fn fetched(&self, number: usize) -> Option<&Fetched<T>> {
        self.groups[number / GROUP].fetched.get()?[number % GROUP].get()
    }

    /// A full chunk as it is stored. `read` gives its records, unless it was fetched already.
    fn fetch_by(&self, number: usize, read: impl FnOnce(&Stored<T>) -> Vec<T>) -> &Fetched<T> {
        let places = self.groups[number / GROUP].fetched.get_or_init(Box::default);
        places[number % GROUP].get_or_init(|| {
            let records = read(self.storage.as_ref().expect("records leave memory for storage"));
            self.fetched.add(number);
            Box::new(Fetched { records, used: Used::default() })
        })
    }

    /// A full chunk as it is stored.
    #[cold]
    pub(super) fn fetch(&self, number: usize) -> &Fetched<T> {
        self.fetch_by(number, |stored| stored.read(number))
    }

    /// Reads the chunks of these records that are not in memory, side by side.
    pub fn read_ahead(&self, places: impl Iterator<Item = usize>) {
        let Some(stored) = self.storage.as_ref().filter(|_| !self.is_whole()) else { return };
        let is_absent = |place: &usize| !self.is_resident(*place) && self.fetched(place / CHUNK).is_none();
        let mut absent: Vec<usize> = places.filter(is_absent).map(|place| place / CHUNK).collect();
        absent.sort_unstable();
        absent.dedup();
        let names: Vec<PartName> = absent.iter().map(|number| stored.name(*number)).collect();
        for (number, bytes) in absent.into_iter().zip(stored.storage.read(&names)) {
            self.fetch_by(number, |stored| stored.decoded(&bytes));
        }
    }

    /// The number of chunks that were fetched since the last [`Chunks::settle`].
    pub fn unsettled(&self) -> usize {
        self.fetched.len()
    }

    /// Says if there is room for whole chunks.
    pub fn keep_whole_chunks(&mut self, is_roomy: bool) {
        self.is_roomy = is_roomy;
    }
}

impl<T: Clone> Chunks<T> {
    /// Keeps exactly these records of a chunk in memory.
    pub(super) fn keep(&mut self, number: usize, kept: Offsets) {
        let resident = self.chunk(number).map_or(0, |chunk| chunk.resident);
        if kept == resident {
            return;
        }
        let mut left = kept;
        let record = |_| {
            let offset = left.trailing_zeros() as usize;
            left &= left - 1;
            let held = self.chunk(number).and_then(|chunk| chunk.get(offset));
            held.unwrap_or_else(|| &self.fetch(number).records[offset]).clone()
        };
        let records = Records::Own((0..kept.count_ones()).map(record).collect());
        self.resident = self.resident + kept.count_ones() as usize - resident.count_ones() as usize;
        let chunk = self.chunk_mut(number);
        chunk.records = records;
        chunk.resident = kept;
    }

    /// Keeps these records in memory, too, and those that readers have fetched and used.
    pub(super) fn keep_more(&mut self, number: usize, more: Offsets) {
        let used = self.fetched(number).map_or(0, |fetched| fetched.used.get());
        let chunk = self.chunk_mut(number);
        *chunk.used.0.get_mut() |= used;
        let kept = chunk.resident | used | more;
        self.keep(number, kept);
    }

    /// Keeps the records that were used of the chunks that were fetched, and drops the others.
    pub fn settle(&mut self) {
        let mut numbers = Vec::new();
        while self.fetched.len() > 0
            && let Some(number) = self.fetched.next(numbers.last().map_or(0, |last| last + 1))
        {
            self.fetched.remove(number);
            // A copy of the table has not fetched anything.
            if self.fetched(number).is_some() {
                self.keep_more(number, if self.is_roomy { ALL } else { 0 });
            }
            numbers.push(number);
        }
        for number in numbers {
            self.groups[number / GROUP].fetched = OnceBox::new();
        }
    }

    /// Removes records from memory that were not used since the last visit. Looks at the next
    /// [`EVICTIONS`]th of all chunks. The last image must be stored, and records that have
    /// changed since then stay.
    pub fn evict(&mut self) {
        self.is_roomy = false;
        // A fetched chunk may be older than the records that are about to leave.
        self.settle();
        for _ in 0..self.groups.len().div_ceil(EVICTIONS) {
            self.hand = (self.hand + 1) % self.groups.len();
            if self.groups[self.hand].chunks.is_none() {
                continue;
            }
            for number in self.hand * GROUP..self.full.min((self.hand + 1) * GROUP) {
                let chunk = self.chunk_mut(number);
                let used = core::mem::take(chunk.used.0.get_mut());
                let kept = used | chunk.marks.unstored;
                let resident = chunk.resident;
                self.keep(number, kept & resident);
            }
            if self.groups[self.hand].is_blank() {
                self.groups[self.hand].chunks = None;
                self.heads -= 1;
            }
        }
    }
}

impl<T: DeserializeOwned> Chunks<T> {
    /// Decodes the records of a stored chunk.
    ///
    /// # Errors
    /// The bytes are damaged, or have no record or more than a chunk.
    pub fn decode(bytes: &[u8]) -> Result<Vec<T>, DecodeError> {
        let records = codec::decode_all(bytes, CHUNK)?;
        if records.is_empty() { Err(DecodeError::Layout) } else { Ok(records) }
    }

    /// Allows records to leave memory. The storage must have the last image.
    pub fn store_in(&mut self, storage: Arc<dyn Storage>, table: u8) {
        self.storage = Some(Stored { storage, table, decode: Self::decode });
    }

    /// Takes over stored chunks without reading them. The last one is given.
    pub(crate) fn open(&mut self, last: &[u8], records: &[u8]) -> Result<(), DecodeError> {
        let number = u32::from_be_bytes(last.try_into().map_err(|_| DecodeError::Layout)?) as usize;
        self.grow(number);
        self.stored = number;
        self.load(last, records).map(drop)
    }

    /// Loads the next stored chunk.
    pub fn load(&mut self, number: &[u8], records: &[u8]) -> Result<usize, DecodeError> {
        let next = self.full as u32; // a table has room for as many chunks
        let records = Self::decode(records)?;
        let loaded = records.len();
        if !self.last.is_empty() || number != next.to_be_bytes() {
            return Err(DecodeError::Layout);
        }
        self.last = records;
        self.fill();
        self.stored += 1;
        Ok(loaded)
    }
}
