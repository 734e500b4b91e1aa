//! The container format of checkpoints, snapshots and backups: a header, blocks of records and a
//! footer, all with checksums.
//!
//! ```text
//! header  magic 8 | head length u32 | head crc32 | head, which describes the content
//! block   1 | stored length u32 | raw length u32 | crc32 of lengths and bytes | bytes (zstd if the lengths differ)
//! footer  2 | records u64 | blake3 of everything before the footer, 32 (zeros in a checkpoint) | crc32
//! record  key length u16 | key | 0, or 1 and value length u32 and value        0 = removed
//! ```

use crate::files::{crc_of, read_fault, with_checksum};
use host::fault::Fault;
use std::fs::File;
use std::io::{BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

/// The size at which a block is closed.
const BLOCK_BYTES: usize = 256 << 10;
/// The largest block. It has one value of 16 MiB after other records.
const MAX_BLOCK_BYTES: usize = (17 << 20) + BLOCK_BYTES;
/// The bytes of a block before its records.
const BLOCK_HEADER_BYTES: usize = 13;
const MAX_HEAD_BYTES: usize = 1 << 20;
const BLOCK_TAG: u8 = 1;
const FOOTER_TAG: u8 = 2;
/// The tag of a record without a value: a tombstone.
const TOMBSTONE_TAG: u8 = 0;
/// The tag of a record with a value.
const VALUE_TAG: u8 = 1;
/// The bytes of a record beside its key and its value: two lengths and the tag.
const RECORD_OVERHEAD_BYTES: usize = 2 + 1 + 4;
/// The offset of the head's length in a file.
const HEAD_LENGTH_OFFSET: u64 = 8;
/// The offset of the head in a file.
pub(crate) const HEAD_OFFSET: u64 = 16;
/// The length of the footer.
pub(crate) const FOOTER_BYTES: u64 = 45;
const ZSTD_LEVEL: i32 = 1;
const WRITE_BUFFER_BYTES: usize = 1 << 20;
/// The buffer for reading is small, because often only the heads of thousands of archives are read.
const READ_BUFFER_BYTES: usize = 64 << 10;

/// The way in which a container is stored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    /// The blocks are not compressed, so a value can be read at its offset. Checkpoints use this, and
    /// checksums are enough for them.
    Seekable,
    /// The blocks are compressed, and the footer has a hash of the whole file. Snapshots and backups use
    /// this.
    Archival,
}

impl Layout {
    fn hasher(self) -> Option<blake3::Hasher> {
        match self {
            Layout::Seekable => None,
            Layout::Archival => Some(blake3::Hasher::new()),
        }
    }
}

/// The bytes before the first block.
pub(crate) fn encode_header(magic: &[u8; 8], head: &[u8]) -> Vec<u8> {
    let mut header = magic.to_vec();
    header.extend_from_slice(&encode_length(head.len()));
    header.extend_from_slice(&crc32fast::hash(head).to_le_bytes());
    header.extend_from_slice(head);
    header
}

/// The bytes after the last block.
pub(crate) fn encode_footer(records: u64, hash: [u8; 32]) -> Vec<u8> {
    let mut footer = vec![FOOTER_TAG];
    footer.extend_from_slice(&records.to_le_bytes());
    footer.extend_from_slice(&hash);
    with_checksum(footer)
}

/// Files are synced in steps of this size, because one large sync would delay the syncs of the Raft log.
const BYTES_PER_SYNC: u64 = 4 << 20;

/// Writes a container.
pub(crate) struct BlockWriter {
    path: PathBuf,
    file: BufWriter<File>,
    hasher: Option<blake3::Hasher>,
    block: Vec<u8>,
    compressor: Option<zstd::bulk::Compressor<'static>>,
    records: u64,
    bytes: u64,
}

impl BlockWriter {
    /// Creates a file with this head, or overwrites it.
    pub(crate) fn create(
        path: &Path,
        magic: &[u8; 8],
        head: &[u8],
        layout: Layout,
    ) -> Result<BlockWriter, Fault> {
        let io_fault = |e| Fault::io("create file", path, e);
        let file = File::create(path).map_err(io_fault)?;
        let compressor = match layout {
            Layout::Seekable => None,
            Layout::Archival => Some(zstd::bulk::Compressor::new(ZSTD_LEVEL).map_err(io_fault)?),
        };
        let mut writer = BlockWriter {
            path: path.to_path_buf(),
            file: BufWriter::with_capacity(WRITE_BUFFER_BYTES, file),
            hasher: layout.hasher(),
            block: Vec::with_capacity(BLOCK_BYTES + (8 << 10)),
            compressor,
            records: 0,
            bytes: 0,
        };
        writer.put(&encode_header(magic, head))?;
        Ok(writer)
    }

    /// The size of the file so far, if it is not compressed.
    pub(crate) fn position(&self) -> u64 {
        self.bytes + (BLOCK_HEADER_BYTES + self.block.len()) as u64
    }

    /// The offset that the next record's value will have in a seekable file, if the record has this key.
    pub(crate) fn next_value_offset(&self, key: &[u8]) -> u64 {
        self.position() + (RECORD_OVERHEAD_BYTES + key.len()) as u64
    }

    /// Appends a record. Without a value, it marks the key as removed.
    pub(crate) fn append(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), Fault> {
        let key_length = u16::try_from(key.len()).expect("a key has at most 41 bytes");
        self.block.extend_from_slice(&key_length.to_le_bytes());
        self.block.extend_from_slice(key);
        match value {
            None => self.block.push(TOMBSTONE_TAG),
            Some(value) => {
                self.block.push(VALUE_TAG);
                self.block.extend_from_slice(&encode_length(value.len()));
                self.block.extend_from_slice(value);
            }
        }
        self.records += 1;
        if self.block.len() >= BLOCK_BYTES { self.close_block() } else { Ok(()) }
    }

    /// Writes the footer, and makes the file durable.
    pub(crate) fn finish(mut self) -> Result<(), Fault> {
        self.close_block()?;
        let footer = encode_footer(self.records, hash_of(self.hasher.as_ref()));
        self.put(&footer)?;
        let path = self.path;
        let file = self.file.into_inner().map_err(|e| Fault::io("write file", &path, e.into_error()))?;
        host::sync_all(&file, &path).map_err(|e| Fault::io("sync file", &path, e))
    }

    fn close_block(&mut self) -> Result<(), Fault> {
        if self.block.is_empty() {
            return Ok(());
        }
        let raw = std::mem::take(&mut self.block);
        let compressed = match &mut self.compressor {
            None => None,
            Some(compressor) => {
                let compressed =
                    compressor.compress(&raw).map_err(|e| Fault::io("compress block", &self.path, e))?;
                (compressed.len() < raw.len()).then_some(compressed)
            }
        };
        let stored = compressed.as_deref().unwrap_or(&raw);
        let stored_length = encode_length(stored.len());
        let raw_length = encode_length(raw.len());
        let crc = crc_of(&[&stored_length, &raw_length, stored]);
        self.put(&[BLOCK_TAG])?;
        self.put(&stored_length)?;
        self.put(&raw_length)?;
        self.put(&crc)?;
        self.put(stored)?;
        self.block = raw;
        self.block.clear();
        Ok(())
    }

    fn put(&mut self, bytes: &[u8]) -> Result<(), Fault> {
        if let Some(hasher) = &mut self.hasher {
            hasher.update(bytes);
        }
        let before = self.bytes;
        self.bytes += bytes.len() as u64;
        self.file.write_all(bytes).map_err(|e| Fault::io("write file", &self.path, e))?;
        if before / BYTES_PER_SYNC < self.bytes / BYTES_PER_SYNC {
            host::sync_data(self.file.get_ref(), &self.path)
                .map_err(|e| Fault::io("sync file", &self.path, e))?;
        }
        Ok(())
    }
}

/// Reads a container from start to end, and verifies everything.
pub(crate) struct BlockReader {
    path: PathBuf,
    file: BufReader<host::FileReader>,
    hasher: Option<blake3::Hasher>,
    pub(crate) head: Vec<u8>,
    records: u64,
    /// The number of bytes that were read so far.
    pub(crate) offset: u64,
    hint: String,
    is_finished: bool,
}

/// A record: the key, and the value unless the key was removed.
pub(crate) type BlockRecord<'a> = (&'a [u8], Option<&'a [u8]>);

/// A block that was read and verified.
pub(crate) struct Block {
    bytes: Vec<u8>,
    /// The offset of the first byte in the file. Only used if the block is not compressed.
    offset: u64,
}

impl Block {
    /// Its records.
    pub(crate) fn records(&self) -> Vec<BlockRecord<'_>> {
        split_records(&self.bytes).expect("a block is split once when it is read")
    }

    /// The offset of one of its values in the file. The block must not be compressed.
    pub(crate) fn offset_of(&self, value: &[u8]) -> u64 {
        self.offset + (value.as_ptr().addr() - self.bytes.as_ptr().addr()) as u64
    }
}

impl BlockReader {
    /// Opens a file and reads its head. `hint` is the next step for the operator if the file is damaged.
    pub(crate) fn open(
        path: &Path,
        magic: &[u8; 8],
        layout: Layout,
        hint: String,
    ) -> Result<BlockReader, Fault> {
        let file = host::FileReader::open(path, 0).map_err(|e| Fault::io("open file", path, e))?;
        let mut reader = BlockReader {
            path: path.to_path_buf(),
            file: BufReader::with_capacity(READ_BUFFER_BYTES, file),
            hasher: layout.hasher(),
            head: Vec::new(),
            records: 0,
            offset: 0,
            hint,
            is_finished: false,
        };
        let found: [u8; 8] = reader.read_array()?;
        if found != *magic {
            return Err(reader.damaged(0, "it does not start as such a file does"));
        }
        let head_length = u32::from_le_bytes(reader.read_array()?) as usize;
        let crc = u32::from_le_bytes(reader.read_array()?);
        if head_length > MAX_HEAD_BYTES {
            return Err(reader.damaged(HEAD_LENGTH_OFFSET, "its head has an impossible length"));
        }
        let head = reader.read_bytes(head_length)?;
        if crc32fast::hash(&head) != crc {
            return Err(reader.damaged(HEAD_OFFSET, "the head's checksum does not match"));
        }
        reader.head = head;
        Ok(reader)
    }

    /// The next block, or none after the last one. Before returning none, it verifies the footer, the hash
    /// and the end of the file.
    pub(crate) fn next_block(&mut self) -> Result<Option<Block>, Fault> {
        if self.is_finished {
            return Ok(None);
        }
        let start = self.offset;
        // The hash does not include the footer.
        let hasher_before = self.hasher.clone();
        let [tag] = self.read_array()?;
        match tag {
            BLOCK_TAG => self.read_block(start).map(Some),
            FOOTER_TAG => self.read_footer(start, hasher_before.as_ref()).map(|()| None),
            _ => Err(self.damaged(start, "neither a block nor the end")),
        }
    }

    /// The fault for damage at this offset.
    pub(crate) fn damaged(&self, offset: u64, what: &str) -> Fault {
        Fault::corrupt(format!("{} at byte {offset}", self.path.display()), what, &*self.hint)
    }

    fn read_block(&mut self, start: u64) -> Result<Block, Fault> {
        let stored_length: [u8; 4] = self.read_array()?;
        let raw_length: [u8; 4] = self.read_array()?;
        let crc: [u8; 4] = self.read_array()?;
        let stored = u32::from_le_bytes(stored_length) as usize;
        let raw = u32::from_le_bytes(raw_length) as usize;
        if stored > raw || raw > MAX_BLOCK_BYTES {
            return Err(self.damaged(start, "a block of an impossible length"));
        }
        let offset = self.offset;
        let bytes = self.read_bytes(stored)?;
        if crc_of(&[&stored_length, &raw_length, &bytes]) != crc {
            return Err(self.damaged(start, "a block's checksum does not match"));
        }
        let bytes = decompress_block(bytes, raw)
            .ok_or_else(|| self.damaged(start, "a block that does not decompress"))?;
        let block_records =
            split_records(&bytes).ok_or_else(|| self.damaged(start, "a block whose records do not fit"))?;
        self.records += block_records.len() as u64;
        Ok(Block { bytes, offset })
    }

    fn read_footer(&mut self, start: u64, hasher_before: Option<&blake3::Hasher>) -> Result<(), Fault> {
        let records: [u8; 8] = self.read_array()?;
        let hash: [u8; 32] = self.read_array()?;
        let crc: [u8; 4] = self.read_array()?;
        let records = u64::from_le_bytes(records);
        if !encode_footer(records, hash).ends_with(&crc) {
            return Err(self.damaged(start, "the end's checksum does not match"));
        }
        if records != self.records {
            return Err(self.damaged(start, "the number of records does not match"));
        }
        if hash_of(hasher_before) != hash {
            return Err(self.damaged(start, "the hash of the whole does not match"));
        }
        match self.file.read(&mut [0]) {
            Ok(0) => {}
            Ok(_) => return Err(self.damaged(self.offset, "bytes behind the end")),
            Err(e) => return Err(read_fault(&self.path, e, |what| self.damaged(self.offset, what))),
        }
        self.is_finished = true;
        Ok(())
    }

    fn read_array<const N: usize>(&mut self) -> Result<[u8; N], Fault> {
        self.read_bytes(N).map(|bytes| bytes.try_into().expect("as many bytes as were asked for"))
    }

    fn read_bytes(&mut self, count: usize) -> Result<Vec<u8>, Fault> {
        // The length may be wrong, so memory is allocated only for bytes that are there.
        let mut bytes = Vec::with_capacity(count.min(BLOCK_BYTES));
        let read = self.file.by_ref().take(count as u64).read_to_end(&mut bytes);
        if read.map_err(|e| read_fault(&self.path, e, |what| self.damaged(self.offset, what)))? < count {
            return Err(self.damaged(self.offset, "it ends too early"));
        }
        if let Some(hasher) = &mut self.hasher {
            hasher.update(&bytes);
        }
        self.offset += bytes.len() as u64;
        Ok(bytes)
    }
}

/// Decompresses bytes to this length. Bytes that have this length already are not compressed.
///
/// The length may be damaged. Memory is therefore allocated only if the zstd frame names the same length, and
/// is large enough to hold it.
pub(crate) fn decompress_block(stored: Vec<u8>, length: usize) -> Option<Vec<u8>> {
    /// The smallest block of a zstd frame: three bytes of header, and one of content.
    const MIN_ZSTD_BLOCK_BYTES: usize = 4;
    /// The largest content of a zstd block.
    const MAX_ZSTD_BLOCK_CONTENT: usize = 128 << 10;
    if stored.len() == length {
        return Some(stored);
    }
    let is_claimed = length.div_ceil(MAX_ZSTD_BLOCK_CONTENT) <= stored.len() / MIN_ZSTD_BLOCK_BYTES
        && zstd::zstd_safe::get_frame_content_size(&stored)
            .is_ok_and(|claimed| claimed == Some(length as u64));
    if !is_claimed {
        return None;
    }
    zstd::bulk::decompress(&stored, length).ok().filter(|raw| raw.len() == length)
}

fn split_records(mut bytes: &[u8]) -> Option<Vec<BlockRecord<'_>>> {
    let mut records = Vec::new();
    while !bytes.is_empty() {
        let (key_length, rest) = bytes.split_first_chunk::<2>()?;
        let (key, rest) = rest.split_at_checked(usize::from(u16::from_le_bytes(*key_length)))?;
        let (tag, rest) = rest.split_first()?;
        bytes = match *tag {
            TOMBSTONE_TAG => {
                records.push((key, None));
                rest
            }
            VALUE_TAG => {
                let (value_length, rest) = rest.split_first_chunk::<4>()?;
                let (value, rest) = rest.split_at_checked(u32::from_le_bytes(*value_length) as usize)?;
                records.push((key, Some(value)));
                rest
            }
            _ => return None,
        };
    }
    Some(records)
}

fn hash_of(hasher: Option<&blake3::Hasher>) -> [u8; 32] {
    hasher.map_or([0; 32], |hasher| *hasher.finalize().as_bytes())
}

fn encode_length(bytes: usize) -> [u8; 4] {
    u32::try_from(bytes).expect("blocks and values are below 32 MiB").to_le_bytes()
}
