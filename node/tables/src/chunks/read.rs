//! Reads single records from storage without access to their table, which entries go on changing meanwhile.
//!
//! A record that was not resident when its read was planned has its current version in storage. It can get a
//! newer one there only through an image that begins later. So a read counts only if no image has begun.

use super::cache::{ChunkReader, offsets};
use super::{ALL_RECORDS_MASK, CHUNK_LEN, Chunks, RecordMask};
use crate::PartName;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

/// The number of chunks that are read together.
const CHUNKS_PER_READ: usize = 64;

/// A read of some records of a table.
pub(crate) struct RecordRead<T> {
    reader: ChunkReader<T>,
    /// [`Chunks::images_begun`] when it was planned.
    images_begun: u64,
    chunks: Vec<ChunkRead<T>>,
}

/// The share of one chunk in a read.
struct ChunkRead<T> {
    number: usize,
    /// The records that somebody needs.
    needed: RecordMask,
    /// The records to keep. They include the needed ones.
    kept: RecordMask,
    /// The kept records, once they are read.
    records: Vec<T>,
}

impl<T> RecordRead<T> {
    /// Reads and decodes the records.
    pub(crate) fn run(&mut self) {
        for chunks in self.chunks.chunks_mut(CHUNKS_PER_READ) {
            let names: Vec<PartName> = chunks.iter().map(|chunk| self.reader.name(chunk.number)).collect();
            self.reader.storage.read_parts(&names, &mut |position, bytes| {
                chunks[position].records = self.reader.decode_stored(&bytes, chunks[position].kept);
            });
        }
    }
}

impl<T: Clone> Chunks<T> {
    /// Plans a read of the records that are not resident, if there are any. The others count as used.
    pub(crate) fn plan_read(&self, row_ids: impl Iterator<Item = usize>) -> Option<RecordRead<T>> {
        let reader = self.storage.as_ref().filter(|_| !self.is_fully_resident())?;
        let mut absent = BTreeMap::<usize, RecordMask>::new();
        for row_id in row_ids.filter(|row_id| *row_id < self.len()) {
            if self.is_resident(row_id) {
                // The access marks the record as used.
                let _ = &self[row_id];
            } else {
                *absent.entry(row_id / CHUNK_LEN).or_default() |= 1 << (row_id % CHUNK_LEN);
            }
        }
        let share = |(number, needed)| {
            let evicted = self.chunk(number).map_or(ALL_RECORDS_MASK, |chunk| !chunk.resident);
            let kept = if self.keeps_whole_chunks { evicted } else { needed };
            ChunkRead { number, needed, kept, records: Vec::new() }
        };
        let chunks: Vec<ChunkRead<T>> = absent.into_iter().map(share).collect();
        (!chunks.is_empty()).then(|| RecordRead {
            reader: reader.clone(),
            images_begun: self.images_begun,
            chunks,
        })
    }

    /// Makes the records of a read resident. Returns false, and changes nothing, if they may be outdated.
    pub(crate) fn finish_read(&mut self, read: &mut RecordRead<T>) -> bool {
        // A node that installs a snapshot gets other tables, with another storage.
        let is_own = self.storage.as_ref().is_some_and(|own| Arc::ptr_eq(&own.storage, &read.reader.storage));
        if !is_own || read.images_begun != self.images_begun {
            return false;
        }
        for ChunkRead { number, needed, kept, records } in read.chunks.drain(..) {
            let chunk = self.chunk_mut(number);
            *chunk.used.0.get_mut() |= needed;
            let resident = chunk.resident;
            let absent = offsets(kept).zip(records).filter(|(offset, _)| resident & 1 << offset == 0);
            self.replace_resident(number, resident | kept, absent.map(|(_, record)| record));
        }
        true
    }
}
