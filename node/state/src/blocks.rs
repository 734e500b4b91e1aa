//! The container format of checkpoints, snapshots and backups: a head, blocks of records and a
//! foot, all with checksums.
//!
//! ```text
//! magic 8 | head length u32 | head crc32 | head
//! block   1 | stored length u32 | raw length u32 | crc32 of lengths and bytes | bytes (zstd if the lengths differ)
//! foot    2 | records u64 | blake3 of everything before the foot, 32 (zeros in a checkpoint) | crc32
//! record  key length u16 | key | 0, or 1 and value length u32 and value        0 = removed
//! ```

use crate::files::{crc_of, sealed};
use platform::fault::Fault;
use std::fs::File;
use std::io::{BufReader, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

/// The size at which a block is closed.
const BLOCK: usize = 256 << 10;
/// The largest block. It has one value of 16 MiB after other records.
const BLOCK_MAX: usize = (17 << 20) + BLOCK;
/// The bytes of a block before its records.
const BLOCK_HEAD: usize = 13;
const HEAD_MAX: usize = 1 << 20;
const BLOCK_TAG: u8 = 1;
const FOOT_TAG: u8 = 2;

/// The bytes before the first block.
pub(crate) fn front(magic: &[u8; 8], head: &[u8]) -> Vec<u8> {
    let mut front = magic.to_vec();
    front.extend_from_slice(&length(head.len()));
    front.extend_from_slice(&crc32fast::hash(head).to_le_bytes());
    front.extend_from_slice(head);
    front
}

/// The length of the foot.
pub(crate) const FOOT: u64 = 45;

/// The bytes after the last block.
pub(crate) fn foot(records: u64, hash: [u8; 32]) -> Vec<u8> {
    let mut foot = vec![FOOT_TAG];
    foot.extend_from_slice(&records.to_le_bytes());
    foot.extend_from_slice(&hash);
    sealed(foot)
}

/// Writes a container.
pub(crate) struct BlockWriter {
    path: PathBuf,
    file: BufWriter<File>,
    hasher: Option<blake3::Hasher>,
    block: Vec<u8>,
    compress: Option<zstd::bulk::Compressor<'static>>,
    records: u64,
    bytes: u64,
}

impl BlockWriter {
    /// Creates a file with this head, or overwrites it. If it is `kept`, it is compressed and has a hash over
    /// everything. Checkpoint files are read and removed soon, so checksums are enough for them.
    pub(crate) fn create(
        path: &Path,
        magic: &[u8; 8],
        head: &[u8],
        kept: bool,
    ) -> Result<BlockWriter, Fault> {
        let fail = |e| Fault::io("create file", path, e);
        let file = File::create(path).map_err(fail)?;
        let compress = match kept {
            true => Some(zstd::bulk::Compressor::new(1).map_err(fail)?),
            false => None,
        };
        let mut writer = BlockWriter {
            path: path.to_path_buf(),
            file: BufWriter::with_capacity(1 << 20, file),
            hasher: kept.then(blake3::Hasher::new),
            block: Vec::with_capacity(BLOCK + (8 << 10)),
            compress,
            records: 0,
            bytes: 0,
        };
        writer.put(&front(magic, head))?;
        Ok(writer)
    }

    /// The size of the file so far, if it is not compressed.
    pub(crate) fn position(&self) -> u64 {
        self.bytes + (BLOCK_HEAD + self.block.len()) as u64
    }

    /// The position of the next record's value in a file that is not compressed, if it has this key.
    pub(crate) fn place_of_next(&self, key: &[u8]) -> u64 {
        self.position() + (2 + key.len() + 1 + 4) as u64
    }

    /// Appends a record. Without a value, it marks the key as removed.
    pub(crate) fn record(&mut self, key: &[u8], value: Option<&[u8]>) -> Result<(), Fault> {
        let key_length = u16::try_from(key.len()).expect("a key has at most 41 bytes");
        self.block.extend_from_slice(&key_length.to_le_bytes());
        self.block.extend_from_slice(key);
        match value {
            None => self.block.push(0),
            Some(value) => {
                self.block.push(1);
                self.block.extend_from_slice(&length(value.len()));
                self.block.extend_from_slice(value);
            }
        }
        self.records += 1;
        if self.block.len() >= BLOCK { self.close_block() } else { Ok(()) }
    }

    /// Writes the foot, and makes the file durable. Returns the number of records and the file's length.
    pub(crate) fn finish(mut self) -> Result<(u64, u64), Fault> {
        self.close_block()?;
        let foot = foot(self.records, hash_of(self.hasher.as_ref()));
        self.put(&foot)?;
        let path = self.path;
        let file = self.file.into_inner().map_err(|e| Fault::io("write file", &path, e.into_error()))?;
        platform::sync_all(&file, &path).map_err(|e| Fault::io("sync file", &path, e))?;
        Ok((self.records, self.bytes))
    }

    fn close_block(&mut self) -> Result<(), Fault> {
        if self.block.is_empty() {
            return Ok(());
        }
        let raw = std::mem::take(&mut self.block);
        let packed = match &mut self.compress {
            None => None,
            Some(packer) => {
                let packed = packer.compress(&raw).map_err(|e| Fault::io("compress block", &self.path, e))?;
                (packed.len() < raw.len()).then_some(packed)
            }
        };
        let stored = packed.as_deref().unwrap_or(&raw);
        let stored_length = length(stored.len());
        let raw_length = length(raw.len());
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
        self.bytes += bytes.len() as u64;
        self.file.write_all(bytes).map_err(|e| Fault::io("write file", &self.path, e))
    }
}

/// Reads a container from start to end, and verifies everything.
pub(crate) struct BlockReader {
    path: PathBuf,
    file: BufReader<File>,
    hasher: Option<blake3::Hasher>,
    pub(crate) head: Vec<u8>,
    records: u64,
    /// The number of bytes that were read so far.
    pub(crate) at: u64,
    hint: String,
    whole: bool,
}

/// A record: the key, and the value unless the key was removed.
pub(crate) type Change<'a> = (&'a [u8], Option<&'a [u8]>);

/// A block that was read and verified.
pub(crate) struct Block {
    bytes: Vec<u8>,
    /// The position of the first byte in the file. Only used if the block is not compressed.
    at: u64,
}

impl Block {
    /// Its records.
    pub(crate) fn changes(&self) -> Vec<Change<'_>> {
        split(&self.bytes).expect("a block is split once when it is read")
    }

    /// The position of a value in the file. The block must not be compressed.
    pub(crate) fn place_of(&self, value: &[u8]) -> u64 {
        self.at + (value.as_ptr().addr() - self.bytes.as_ptr().addr()) as u64
    }
}

impl BlockReader {
    /// Opens a file and reads its head. `hint` is the next step for the operator if the file is damaged.
    pub(crate) fn open(path: &Path, magic: &[u8; 8], kept: bool, hint: String) -> Result<BlockReader, Fault> {
        let file = File::open(path).map_err(|e| Fault::io("open file", path, e))?;
        let mut reader = BlockReader {
            path: path.to_path_buf(),
            // The buffer is small, because often only the heads of thousands of archives are read.
            file: BufReader::with_capacity(64 << 10, file),
            hasher: kept.then(blake3::Hasher::new),
            head: Vec::new(),
            records: 0,
            at: 0,
            hint,
            whole: false,
        };
        let found: [u8; 8] = reader.take()?;
        if found != *magic {
            return Err(reader.damaged(0, "it does not start as such a file does"));
        }
        let head_length = u32::from_le_bytes(reader.take()?) as usize;
        let crc = u32::from_le_bytes(reader.take()?);
        if head_length > HEAD_MAX {
            return Err(reader.damaged(8, "its head has an impossible length"));
        }
        let head = reader.take_many(head_length)?;
        if crc32fast::hash(&head) != crc {
            return Err(reader.damaged(16, "the head's checksum does not match"));
        }
        reader.head = head;
        Ok(reader)
    }

    /// The next block, or none after the last one. Then the foot, the hash and the end of the
    /// file were verified too.
    pub(crate) fn block(&mut self) -> Result<Option<Block>, Fault> {
        if self.whole {
            return Ok(None);
        }
        let start = self.at;
        // The hash does not include the foot.
        let before = self.hasher.clone();
        let [tag] = self.take()?;
        match tag {
            BLOCK_TAG => self.read_block(start).map(Some),
            FOOT_TAG => self.read_foot(start, before.as_ref()).map(|()| None),
            _ => Err(self.damaged(start, "neither a block nor the end")),
        }
    }

    /// The fault for damage at this position.
    pub(crate) fn damaged(&self, at: u64, what: &str) -> Fault {
        Fault::corrupt(format!("{} at byte {at}", self.path.display()), what, &*self.hint)
    }

    fn read_block(&mut self, start: u64) -> Result<Block, Fault> {
        let stored_length: [u8; 4] = self.take()?;
        let raw_length: [u8; 4] = self.take()?;
        let crc: [u8; 4] = self.take()?;
        let stored = u32::from_le_bytes(stored_length) as usize;
        let raw = u32::from_le_bytes(raw_length) as usize;
        if stored > raw || raw > BLOCK_MAX {
            return Err(self.damaged(start, "a block of an impossible length"));
        }
        let at = self.at;
        let bytes = self.take_many(stored)?;
        if crc_of(&[&stored_length, &raw_length, &bytes]) != crc {
            return Err(self.damaged(start, "a block's checksum does not match"));
        }
        let bytes =
            unpacked(bytes, raw).ok_or_else(|| self.damaged(start, "a block that does not decompress"))?;
        let changes = split(&bytes).ok_or_else(|| self.damaged(start, "a block whose records do not fit"))?;
        self.records += changes.len() as u64;
        Ok(Block { bytes, at })
    }

    fn read_foot(&mut self, start: u64, before: Option<&blake3::Hasher>) -> Result<(), Fault> {
        let records: [u8; 8] = self.take()?;
        let hash: [u8; 32] = self.take()?;
        let crc: [u8; 4] = self.take()?;
        let records = u64::from_le_bytes(records);
        if !foot(records, hash).ends_with(&crc) {
            return Err(self.damaged(start, "the end's checksum does not match"));
        }
        if records != self.records {
            return Err(self.damaged(start, "the number of records does not match"));
        }
        if hash_of(before) != hash {
            return Err(self.damaged(start, "the hash of the whole does not match"));
        }
        match self.file.read(&mut [0]) {
            Ok(0) => {}
            Ok(_) => return Err(self.damaged(self.at, "bytes behind the end")),
            Err(e) => return Err(Fault::io("read file", &self.path, e)),
        }
        self.whole = true;
        Ok(())
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N], Fault> {
        self.take_many(N).map(|bytes| bytes.try_into().expect("as many bytes as were asked for"))
    }

    fn take_many(&mut self, count: usize) -> Result<Vec<u8>, Fault> {
        // The length may be wrong, so memory is allocated only for bytes that are there.
        let mut bytes = Vec::with_capacity(count.min(BLOCK));
        let read = self.file.by_ref().take(count as u64).read_to_end(&mut bytes);
        if read.map_err(|e| Fault::io("read file", &self.path, e))? < count {
            return Err(self.damaged(self.at, "it ends too early"));
        }
        if let Some(hasher) = &mut self.hasher {
            hasher.update(&bytes);
        }
        self.at += bytes.len() as u64;
        Ok(bytes)
    }
}

/// Decompresses what is shorter than its content. Memory is allocated only for a length that the compressed
/// data itself claims, and can have.
pub(crate) fn unpacked(stored: Vec<u8>, length: usize) -> Option<Vec<u8>> {
    /// The smallest block of a zstd frame: three bytes of header, and one of content.
    const SMALLEST_BLOCK: usize = 4;
    /// The most bytes that a block stands for.
    const LARGEST_CONTENT: usize = 128 << 10;
    if stored.len() == length {
        return Some(stored);
    }
    let is_claimed = length.div_ceil(LARGEST_CONTENT) <= stored.len() / SMALLEST_BLOCK
        && zstd::zstd_safe::get_frame_content_size(&stored).is_ok_and(|says| says == Some(length as u64));
    if !is_claimed {
        return None;
    }
    zstd::bulk::decompress(&stored, length).ok().filter(|raw| raw.len() == length)
}

fn split(mut bytes: &[u8]) -> Option<Vec<Change<'_>>> {
    let mut changes = Vec::new();
    while !bytes.is_empty() {
        let (key_length, rest) = bytes.split_first_chunk::<2>()?;
        let (key, rest) = rest.split_at_checked(usize::from(u16::from_le_bytes(*key_length)))?;
        let (kind, rest) = rest.split_first()?;
        bytes = match kind {
            0 => {
                changes.push((key, None));
                rest
            }
            1 => {
                let (value_length, rest) = rest.split_first_chunk::<4>()?;
                let (value, rest) = rest.split_at_checked(u32::from_le_bytes(*value_length) as usize)?;
                changes.push((key, Some(value)));
                rest
            }
            _ => return None,
        };
    }
    Some(changes)
}

fn hash_of(hasher: Option<&blake3::Hasher>) -> [u8; 32] {
    hasher.map_or([0; 32], |hasher| *hasher.finalize().as_bytes())
}

fn length(bytes: usize) -> [u8; 4] {
    u32::try_from(bytes).expect("blocks and values are below 32 MiB").to_le_bytes()
}
