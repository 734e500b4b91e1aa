//! Parts: the units in which a node stores, transfers and repairs the state.

use crate::codec;
use crate::storage::{PartName, Storage};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use serde::Serialize;

/// The bytes of a chunk of persons or payments, roughly.
const TYPICAL_CHUNK_BYTES: usize = 12 << 10;

/// A part of the state at a moment: a chunk of a table, or a record of a map.
///
/// The name of a part begins with the number of its table. Parts must be loaded in the order of their names.
#[derive(Clone)]
pub struct Part {
    name: Name,
    content: Content,
    has_changed: bool,
}

#[derive(Clone)]
enum Name {
    /// The numbers of the table and of the chunk.
    Chunk(PartName),
    /// The number of the table, and the key.
    Record(Vec<u8>),
}

#[derive(Clone)]
enum Content {
    /// A chunk that is encoded when it is written, outside of the ledger's lock.
    Chunk(Arc<dyn SharedChunk>),
    Bytes(Vec<u8>),
    Removed,
}

/// A chunk that a part shares with the state.
pub(super) trait SharedChunk: Send + Sync {
    /// The storage, if some records are only there.
    fn storage_of_evicted(&self) -> Option<&dyn Storage>;
    /// Appends the records. `stored` has the chunk's part from that storage.
    fn encode(&self, stored: Option<&[u8]>, out: &mut Vec<u8>);
}

impl fmt::Debug for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Part({:?})", self.name())
    }
}

impl Part {
    /// The name of a chunk's part.
    pub(super) fn chunk_name(table: u8, number: usize) -> PartName {
        let [a, b, c, d] = (number as u32).to_be_bytes(); // a chunk's number fits into 32 bits
        [table, a, b, c, d]
    }

    fn of_chunk(table: u8, number: usize, content: Content, has_changed: bool) -> Part {
        Part { name: Name::Chunk(Part::chunk_name(table, number)), content, has_changed }
    }

    /// A full chunk.
    pub(super) fn full_chunk(
        table: u8,
        number: usize,
        has_changed: bool,
        records: Arc<dyn SharedChunk>,
    ) -> Part {
        Part::of_chunk(table, number, Content::Chunk(records), has_changed)
    }

    /// The last chunk of a table, which is not full.
    pub(super) fn tail_chunk<T: Serialize>(
        table: u8,
        number: usize,
        records: &[T],
        has_changed: bool,
    ) -> Part {
        let mut bytes = Vec::new();
        codec::append_all(records.iter(), &mut bytes);
        Part::of_chunk(table, number, Content::Bytes(bytes), has_changed)
    }

    /// The removal of a chunk.
    pub(super) fn removed_chunk(table: u8, number: usize) -> Part {
        Part::of_chunk(table, number, Content::Removed, true)
    }

    /// A record of a map, or its removal.
    pub fn record<K: Serialize, R: Serialize>(
        table: u8,
        key: K,
        record: Option<R>,
        has_changed: bool,
    ) -> Part {
        let mut name = alloc::vec![table];
        codec::append(&key, &mut name);
        let content = record.map_or(Content::Removed, |record| Content::Bytes(codec::encode(&record)));
        Part { name: Name::Record(name), content, has_changed }
    }

    /// The name. A part replaces an older one with the same name.
    pub fn name(&self) -> &[u8] {
        match &self.name {
            Name::Chunk(name) => name,
            Name::Record(name) => name,
        }
    }

    /// True if the part has changed since the last image.
    pub fn has_changed(&self) -> bool {
        self.has_changed
    }

    /// The bytes to be stored, or none if the part must be removed.
    pub fn bytes(&self) -> Option<Vec<u8>> {
        Part::bytes_of(core::slice::from_ref(self)).remove(0)
    }

    /// The bytes of several parts of one state. Their evicted records are read in parallel.
    pub fn bytes_of(parts: &[Part]) -> Vec<Option<Vec<u8>>> {
        let mut encoded = Vec::with_capacity(parts.len());
        let mut storage = None;
        let mut names = Vec::new();
        let mut positions = Vec::new();
        for (position, part) in parts.iter().enumerate() {
            if let Some((its_storage, name)) = part.evicted_records() {
                storage = Some(its_storage);
                names.push(name);
                positions.push(position);
                encoded.push(None);
            } else {
                encoded.push(part.encode(None));
            }
        }
        if let Some(storage) = storage {
            storage.read_parts(&names, &mut |read, stored| {
                encoded[positions[read]] = parts[positions[read]].encode(Some(&stored));
            });
        }
        encoded
    }

    fn encode(&self, stored: Option<&[u8]>) -> Option<Vec<u8>> {
        match &self.content {
            Content::Chunk(records) => {
                let mut bytes = Vec::with_capacity(TYPICAL_CHUNK_BYTES);
                records.encode(stored, &mut bytes);
                Some(bytes)
            }
            Content::Bytes(bytes) => Some(bytes.clone()),
            Content::Removed => None,
        }
    }

    /// The place of the records that are not in memory, if there are any.
    fn evicted_records(&self) -> Option<(&dyn Storage, PartName)> {
        let (Content::Chunk(records), Name::Chunk(name)) = (&self.content, &self.name) else { return None };
        Some((records.storage_of_evicted()?, *name))
    }
}
