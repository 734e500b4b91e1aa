//! Images of a table: its chunks as they were at one moment, while the table goes on to change.
//!
//! [`Chunks::begin_image`] only notes the chunks to collect. [`Chunks::take_image`] then collects them, a
//! few at a time. If a chunk is to change before that, [`Chunks::save`] collects it first.

use super::{ALL, CHUNK, Chunks, GROUP, Offsets, Records, Stored};
use crate::codec;
use crate::part::{Part, Shared};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use serde::Serialize;

/// A full chunk as it was when the image began.
#[derive(Clone)]
pub(super) struct Image<T> {
    resident: Offsets,
    records: Records<T>,
    number: usize,
    storage: Option<Stored<T>>,
    /// True if the chunk has changed since the image before.
    has_changed: bool,
}

impl<T> Chunks<T> {
    /// The image of a full chunk that has these records in memory.
    pub(super) fn image(&self, number: usize, records: Records<T>, has_changed: bool) -> Image<T> {
        let resident = self.chunk(number).map_or(0, |chunk| chunk.resident);
        Image { resident, records, number, storage: self.storage.clone(), has_changed }
    }
}

impl<T: Serialize + Send + Sync + 'static> Image<T> {
    fn part(self, table: u8) -> Part {
        Part::chunk(table, self.number, self.has_changed, Arc::new(self))
    }
}

impl<T> fmt::Debug for Image<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Image({})", self.number)
    }
}

impl<T: Serialize + Send + Sync> Shared for Image<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        let mut resident = self.records.iter();
        if self.resident == ALL {
            return codec::append_all(resident, out);
        }
        // The other records have not changed since they were stored, perhaps in a shorter chunk.
        let stored = self.storage.as_ref().expect("records leave memory for storage").read(self.number);
        let record = |offset: usize| {
            let is_stored = self.resident & 1 << offset == 0;
            let record = if is_stored { stored.get(offset) } else { resident.next() };
            record.expect("a record is in memory or stored")
        };
        codec::append_all((0..CHUNK).map(record).collect::<Vec<_>>().into_iter(), out);
    }
}

impl<T: Clone + Serialize + Send + Sync + 'static> Chunks<T> {
    /// Begins an image of the chunks that have changed since the last one, or of all with records in memory.
    pub fn begin_image(&mut self, table: u8, all: bool) {
        // A walk over all chunks would keep entries waiting.
        core::mem::swap(&mut self.unstored, &mut self.awaited);
        if all {
            for (first, group) in (0..).step_by(GROUP).zip(&self.groups) {
                let chunks = (first..).zip(group.chunks.iter().flat_map(|chunks| chunks.iter()));
                chunks
                    .filter(|(_, chunk)| chunk.resident != 0)
                    .for_each(|(number, _)| self.awaited.add(number));
            }
        }
        self.taken = 0;
        let full = self.full;
        let has_changed = core::mem::take(&mut self.last_marks.unstored) != 0;
        if !self.last.is_empty() && (all || has_changed) {
            self.begun.push(Part::begun(table, full, &self.last, has_changed));
        }
        let chunks = self.len().div_ceil(CHUNK);
        self.begun.extend((chunks..self.stored).map(|number| Part::gone(table, number)));
        self.stored = chunks;
    }

    /// Appends parts of the image until there are so many.
    pub fn take_image(&mut self, table: u8, most: usize, parts: &mut Vec<Part>) {
        while parts.len() + self.saved.len() < most
            && let Some(number) = self.awaited.next(self.taken)
        {
            self.save(number);
            self.taken = number + 1;
        }
        parts.extend(self.saved.drain(..).map(|image| image.part(table)));
        parts.append(&mut self.begun);
    }

    /// Appends copies of all chunks.
    pub fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        // A chunk that is not in memory has no records here. Its image reads them from storage.
        let copy = |number| self.chunk(number).map(|chunk| chunk.records.clone()).unwrap_or_default();
        parts.extend((0..self.full).map(|number| self.image(number, copy(number), true).part(table)));
        if !self.last.is_empty() {
            parts.push(Part::begun(table, self.full, &self.last, true));
        }
    }
}
