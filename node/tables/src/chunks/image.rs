//! Copy-on-write images of a table, for checkpoints: its chunks as they were at one moment, while it keeps
//! changing.
//!
//! [`Chunks::begin_image`] only notes the chunks to collect. [`Chunks::take_image`] then collects them, a
//! few at a time. If a chunk is to change before that, [`Chunks::save_for_image`] collects it first.

use super::{ALL_RECORDS_MASK, CHUNK_LEN, CHUNKS_PER_GROUP, ChunkReader, Chunks, RecordMask, Records};
use crate::part::{Part, SharedChunk};
use crate::{Storage, codec};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use serde::Serialize;

/// A full chunk as it was when the image began.
#[derive(Clone)]
pub(super) struct ChunkImage<T> {
    resident: RecordMask,
    records: Records<T>,
    number: usize,
    storage: Option<ChunkReader<T>>,
    /// True if the chunk has changed since the previous image.
    has_changed: bool,
}

impl<T> Chunks<T> {
    /// The image of a full chunk that has these records in memory.
    pub(super) fn image(&self, number: usize, records: Records<T>, has_changed: bool) -> ChunkImage<T> {
        let resident = self.chunk(number).map_or(0, |chunk| chunk.resident);
        ChunkImage { resident, records, number, storage: self.storage.clone(), has_changed }
    }
}

impl<T: Serialize + Send + Sync + 'static> ChunkImage<T> {
    fn into_part(self, table: u8) -> Part {
        Part::full_chunk(table, self.number, self.has_changed, Arc::new(self))
    }
}

impl<T> fmt::Debug for ChunkImage<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Image({})", self.number)
    }
}

impl<T: Serialize + Send + Sync> SharedChunk for ChunkImage<T> {
    fn storage_of_evicted(&self) -> Option<&dyn Storage> {
        let reader = self.storage.as_ref().filter(|_| self.resident != ALL_RECORDS_MASK)?;
        Some(&*reader.storage)
    }

    fn encode(&self, stored: Option<&[u8]>, out: &mut Vec<u8>) {
        let Some((stored, reader)) = stored.zip(self.storage.as_ref()) else {
            return codec::append_all(self.records.iter(), out);
        };
        // The evicted records have not changed since they were stored, perhaps in a shorter chunk.
        let evicted = reader.decode_stored(stored, !self.resident);
        let mut evicted = evicted.iter();
        let mut resident = self.records.iter();
        let record = move |offset: usize| {
            let record = if self.resident & 1 << offset == 0 { evicted.next() } else { resident.next() };
            record.expect("a record is in memory or stored")
        };
        codec::append_all((0..CHUNK_LEN).map(record), out);
    }
}

impl<T: Clone + Serialize + Send + Sync + 'static> Chunks<T> {
    /// Begins an image of the dirty chunks. With `include_resident`, it also has the clean ones with resident
    /// records.
    pub fn begin_image(&mut self, table: u8, include_resident: bool) {
        // The sets are swapped, because a scan of all chunks would keep entries waiting.
        core::mem::swap(&mut self.dirty, &mut self.image_pending);
        if include_resident {
            for (first, group) in (0..).step_by(CHUNKS_PER_GROUP).zip(&self.groups) {
                let Some(chunks) = &group.chunks else { continue };
                for (number, chunk) in (first..).zip(chunks.iter()) {
                    if chunk.resident != 0 {
                        self.image_pending.insert(number);
                    }
                }
            }
        }
        self.image_cursor = 0;
        self.images_begun += 1;

        // The tail cannot be shared, so it is encoded at once.
        let full_chunks = self.full_chunks;
        let has_changed = core::mem::take(&mut self.tail_marks.dirty) != 0;
        if !self.tail.is_empty() && (include_resident || has_changed) {
            self.image_parts.push(Part::tail_chunk(table, full_chunks, &self.tail, has_changed));
        }
        // Chunks that were truncated since the last image must be removed from storage.
        let chunks = self.len().div_ceil(CHUNK_LEN);
        for number in chunks..self.imaged_chunks {
            self.image_parts.push(Part::removed_chunk(table, number));
        }
        self.imaged_chunks = chunks;
    }

    /// Appends parts of the image until `parts` has about `max_parts`.
    pub fn take_image(&mut self, table: u8, max_parts: usize, parts: &mut Vec<Part>) {
        while parts.len() + self.image_saved.len() < max_parts
            && let Some(number) = self.image_pending.first_from(self.image_cursor)
        {
            self.save_for_image(number);
            self.image_cursor = number + 1;
        }
        parts.extend(self.image_saved.drain(..).map(|image| image.into_part(table)));
        parts.append(&mut self.image_parts);
    }

    /// Appends copies of all chunks.
    pub fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        // A chunk that is not in memory has no records here. Its image reads them from storage.
        for number in 0..self.full_chunks {
            let records = self.chunk(number).map(|chunk| chunk.records.clone()).unwrap_or_default();
            parts.push(self.image(number, records, true).into_part(table));
        }
        if !self.tail.is_empty() {
            parts.push(Part::tail_chunk(table, self.full_chunks, &self.tail, true));
        }
    }
}
