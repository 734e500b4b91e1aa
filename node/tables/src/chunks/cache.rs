//! The record cache: evicts clean records with the CLOCK algorithm, and fetches them from storage on a miss.
//!
//! A miss fetches a whole chunk. Later, [`Chunks::trim_fetched`] keeps the chunk's used records, and drops
//! the others. The CLOCK hand sweeps over all chunks, and evicts the records that were not used since its
//! last visit.

use super::group::{CHUNKS_PER_GROUP, FetchedChunk, UsedBits};
use super::{ALL_RECORDS_MASK, CHUNK_LEN, Chunks, RecordMask, Records};
use crate::codec::{self, DecodeError};
use crate::{EVICTION_STEPS, Part, PartName, Storage};
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use once_cell::race::OnceBox;
use serde::de::DeserializeOwned;

/// Reads chunks of a table from storage.
pub(super) struct ChunkReader<T> {
    pub(super) storage: Arc<dyn Storage>,
    table: u8,
    /// Decodes some records of a chunk.
    decode: fn(&[u8], RecordMask) -> Result<Vec<T>, DecodeError>,
}

impl<T> Clone for ChunkReader<T> {
    fn clone(&self) -> ChunkReader<T> {
        ChunkReader { storage: self.storage.clone(), table: self.table, decode: self.decode }
    }
}

impl<T> fmt::Debug for ChunkReader<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ChunkReader({})", self.table)
    }
}

impl<T> ChunkReader<T> {
    pub(super) fn name(&self, number: usize) -> PartName {
        Part::chunk_name(self.table, number)
    }

    pub(super) fn decode_stored(&self, bytes: &[u8], wanted: RecordMask) -> Vec<T> {
        (self.decode)(bytes, wanted).expect("storage returns the bytes that were encoded")
    }

    pub(super) fn read(&self, number: usize) -> Vec<T> {
        let mut records = Vec::new();
        let mut decode = |_, bytes: Vec<u8>| records = self.decode_stored(&bytes, ALL_RECORDS_MASK);
        self.storage.read_parts(&[self.name(number)], &mut decode);
        records
    }
}

/// The offsets of a set of records, in order.
pub(super) fn offsets(mut records: RecordMask) -> impl ExactSizeIterator<Item = usize> {
    (0..records.count_ones()).map(move |_| {
        let offset = records.trailing_zeros() as usize;
        records &= records - 1;
        offset
    })
}

impl<T> Chunks<T> {
    /// The storage, if records may be evicted, and the number of the table there.
    pub(crate) fn storage(&self) -> Option<(&Arc<dyn Storage>, u8)> {
        self.storage.as_ref().map(|reader| (&reader.storage, reader.table))
    }

    /// True if a record is in memory.
    pub(crate) fn is_resident(&self, row_id: usize) -> bool {
        let number = row_id / CHUNK_LEN;
        number >= self.full_chunks
            || self.chunk(number).is_some_and(|chunk| chunk.position_of(row_id % CHUNK_LEN).is_some())
    }

    /// True if all records are in memory.
    pub(crate) fn is_fully_resident(&self) -> bool {
        self.resident_records == self.full_chunks * CHUNK_LEN
    }

    /// A chunk that was fetched, and is not trimmed yet.
    fn fetched_chunk(&self, number: usize) -> Option<&FetchedChunk<T>> {
        self.groups[number / CHUNKS_PER_GROUP].fetched.get()?[number % CHUNKS_PER_GROUP].get()
    }

    /// A full chunk as it is stored. `read` gives its records, unless it was fetched already.
    fn fetch_with(&self, number: usize, read: impl FnOnce(&ChunkReader<T>) -> Vec<T>) -> &FetchedChunk<T> {
        let slots = self.groups[number / CHUNKS_PER_GROUP].fetched.get_or_init(Box::default);
        slots[number % CHUNKS_PER_GROUP].get_or_init(|| {
            let first_records =
                read(self.storage.as_ref().expect("only a table with storage evicts records"));
            self.fetched.insert(number);
            Box::new(FetchedChunk { first_records, all_records: OnceBox::new(), used: UsedBits::default() })
        })
    }

    /// Handles a cache miss: returns a full chunk as it is stored.
    #[cold]
    pub(super) fn fetch(&self, number: usize) -> &FetchedChunk<T> {
        self.fetch_with(number, |reader| reader.read(number))
    }

    /// A record of a full chunk as it is stored.
    pub(super) fn stored_record(&self, number: usize, offset: usize) -> &T {
        let fetched = self.fetch(number);
        let read = || Box::new(self.storage.as_ref().expect("a chunk was fetched from it").read(number));
        fetched.first_records.get(offset).unwrap_or_else(|| &fetched.all_records.get_or_init(read)[offset])
    }

    /// The number of chunks that were fetched since the last [`Chunks::trim_fetched`].
    pub fn fetched_chunk_count(&self) -> usize {
        self.fetched.len()
    }

    /// Sets whether the unused records of a fetched chunk stay resident, too.
    pub fn keep_whole_chunks(&mut self, enabled: bool) {
        self.keeps_whole_chunks = enabled;
    }
}

impl<T: Send + Sync> Chunks<T> {
    /// Fetches, in parallel, the chunks that contain non-resident records among `row_ids`.
    pub fn prefetch(&self, row_ids: impl Iterator<Item = usize>) {
        let Some(reader) = self.storage.as_ref().filter(|_| !self.is_fully_resident()) else { return };
        let is_absent = |row_id: &usize| {
            let decoded = || self.fetched_chunk(row_id / CHUNK_LEN).map_or(0, FetchedChunk::decoded_mask);
            !self.is_resident(*row_id) && decoded() & 1 << (row_id % CHUNK_LEN) == 0
        };
        // Of each chunk, only the last row id is kept.
        let mut absent: Vec<usize> = row_ids.filter(is_absent).collect();
        if absent.is_empty() {
            return;
        }
        absent.sort_unstable_by_key(|row_id| (row_id / CHUNK_LEN, core::cmp::Reverse(*row_id)));
        absent.dedup_by_key(|row_id| *row_id / CHUNK_LEN);
        let names: Vec<PartName> = absent.iter().map(|row_id| reader.name(row_id / CHUNK_LEN)).collect();
        reader.storage.visit_parts(&names, &|position, bytes| {
            let row_id = absent[position];
            let unneeded = if self.keeps_whole_chunks { 0 } else { CHUNK_LEN - 1 - row_id % CHUNK_LEN };
            let first = ALL_RECORDS_MASK >> unneeded;
            let fetched = self.fetch_with(row_id / CHUNK_LEN, |reader| reader.decode_stored(bytes, first));
            if fetched.first_records.len() <= row_id % CHUNK_LEN {
                fetched.all_records.get_or_init(|| Box::new(reader.decode_stored(bytes, ALL_RECORDS_MASK)));
            }
        });
    }

    /// Like [`Chunks::prefetch`], but the records count as used, and so stay in memory when their chunks are
    /// trimmed.
    pub fn prefetch_and_keep(&self, row_ids: impl Iterator<Item = usize> + Clone) {
        if self.is_fully_resident() {
            return;
        }
        let row_ids = row_ids.filter(|row_id| *row_id < self.len());
        self.prefetch(row_ids.clone());
        for row_id in row_ids {
            // The access marks the record as used.
            let _ = &self[row_id];
        }
    }
}

impl<T: Clone> Chunks<T> {
    /// Keeps exactly these records of a chunk in memory.
    pub(super) fn set_resident(&mut self, number: usize, wanted: RecordMask) {
        let resident = self.chunk(number).map_or(0, |chunk| chunk.resident);
        if wanted == resident {
            return;
        }
        let absent = offsets(wanted & !resident).map(|offset| self.stored_record(number, offset).clone());
        let absent: Vec<T> = absent.collect();
        self.replace_resident(number, wanted, absent.into_iter());
    }

    /// Like [`Chunks::set_resident`], but reads nothing. `absent` has the wanted records that are not
    /// resident, in order.
    pub(super) fn replace_resident(
        &mut self,
        number: usize,
        wanted: RecordMask,
        mut absent: impl Iterator<Item = T>,
    ) {
        let chunk = self.chunk_mut(number);
        let resident = core::mem::replace(&mut chunk.resident, wanted);
        let old = offsets(resident).zip(chunk.records.take().into_vec());
        let mut kept = old.filter(|(offset, _)| wanted & 1 << offset != 0).map(|(_, record)| record);
        let record = |offset: usize| {
            let record = if resident & 1 << offset == 0 { absent.next() } else { kept.next() };
            record.expect("a record is in memory or was read")
        };
        chunk.records = Records::Owned(offsets(wanted).map(record).collect());
        self.resident_records =
            self.resident_records + wanted.count_ones() as usize - resident.count_ones() as usize;
    }

    /// Makes the records in `extra` resident, along with the chunk's fetched records that readers have used.
    pub(super) fn make_resident(&mut self, number: usize, extra: RecordMask) {
        let used =
            self.fetched_chunk(number).map_or(0, |fetched| fetched.used.get() & fetched.decoded_mask());
        let chunk = self.chunk_mut(number);
        *chunk.used.0.get_mut() |= used;
        let wanted = chunk.resident | used | extra;
        self.set_resident(number, wanted);
    }

    /// Drops the fetched chunks. Their used records become resident, or all decoded ones if there is enough
    /// memory. Nothing is read from storage, because the caller has exclusive access and blocks all other
    /// users of the table.
    pub fn trim_fetched(&mut self) {
        let mut numbers = Vec::new();
        while self.fetched.len() > 0
            && let Some(number) = self.fetched.first_from(numbers.last().map_or(0, |last| last + 1))
        {
            self.fetched.remove(number);
            // A clone of the table has the numbers of the fetched chunks, but not their records.
            if let Some(decoded) = self.fetched_chunk(number).map(FetchedChunk::decoded_mask) {
                self.make_resident(number, if self.keeps_whole_chunks { decoded } else { 0 });
            }
            numbers.push(number);
        }
        for number in numbers {
            self.groups[number / CHUNKS_PER_GROUP].fetched = OnceBox::new();
        }
    }

    /// Drops the fetched chunks with all their records, after a scan that will not come back to them.
    pub fn drop_fetched(&mut self) {
        let mut from = 0;
        while self.fetched.len() > 0
            && let Some(number) = self.fetched.first_from(from)
        {
            self.fetched.remove(number);
            self.groups[number / CHUNKS_PER_GROUP].fetched = OnceBox::new();
            from = number + 1;
        }
    }

    /// Advances the CLOCK hand by one of [`EVICTION_STEPS`] steps, and evicts the clean records that were not
    /// used since its last visit. The last image must be stored.
    pub fn evict(&mut self) {
        self.keeps_whole_chunks = false;
        // A fetched chunk may be older than the records that are about to be evicted.
        self.trim_fetched();
        for _ in 0..self.groups.len().div_ceil(EVICTION_STEPS) {
            self.clock_hand = (self.clock_hand + 1) % self.groups.len();
            if self.groups[self.clock_hand].chunks.is_none() {
                continue;
            }
            let first = self.clock_hand * CHUNKS_PER_GROUP;
            for number in first..self.full_chunks.min(first + CHUNKS_PER_GROUP) {
                let chunk = self.chunk_mut(number);
                let used = core::mem::take(chunk.used.0.get_mut());
                let wanted = used | chunk.marks.dirty;
                let resident = chunk.resident;
                self.set_resident(number, wanted & resident);
            }
            if self.groups[self.clock_hand].is_unused() {
                self.groups[self.clock_hand].chunks = None;
                self.resident_groups -= 1;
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
        let records = codec::decode_all(bytes)?;
        if records.is_empty() { Err(DecodeError::Layout) } else { Ok(records) }
    }

    /// Allows records to be evicted. The storage must have the last image.
    pub fn attach_storage(&mut self, storage: Arc<dyn Storage>, table: u8) {
        self.storage = Some(ChunkReader { storage, table, decode: codec::decode_some });
    }

    /// Opens a stored table lazily: loads only its last chunk, whose name gives the number of the others.
    pub fn open(&mut self, tail_name: &[u8], records: &[u8]) -> Result<(), DecodeError> {
        let number = u32::from_be_bytes(tail_name.try_into().map_err(|_| DecodeError::Layout)?) as usize;
        self.grow(number);
        self.imaged_chunks = number;
        self.load(tail_name, records).map(drop)
    }

    /// Loads the next stored chunk.
    pub fn load(&mut self, number: &[u8], records: &[u8]) -> Result<usize, DecodeError> {
        let next = self.full_chunks as u32; // a chunk's number fits into 32 bits
        let records = Self::decode(records)?;
        let loaded = records.len();
        if !self.tail.is_empty() || number != next.to_be_bytes() {
            return Err(DecodeError::Layout);
        }
        self.tail = records;
        self.close_full_tail();
        self.imaged_chunks += 1;
        Ok(loaded)
    }
}
