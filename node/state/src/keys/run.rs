//! A run: a file of sorted keys, each added or removed.
//!
//! ```text
//! "GJKEYS02" | blocks of keys, and after each 128 their index | the top: the index of the indexes | filter | foot
//! index      for each block: its first key, its position u64, its length u32; then a checksum
//! ```
//!
//! Only the top and the filter are read at a start.

use crate::files::{crc_of, unsealed};
use ledger::state::{ALIKE, HASHED, KeyChange, StoredKey};
use platform::fault::Fault;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

const MAGIC: &[u8; 8] = b"GJKEYS02";
/// The size at which a block is closed.
const BLOCK: usize = 4 << 10;
/// Bits of the filter for each hash, of which some are set. One of a hundred wrong hashes passes.
const FILTER_BITS: u64 = 10;
const FILTER_SET: u64 = 7;
/// A run with more hashes has no filter. It would take more memory than a read of one block is worth.
const FILTERED_MAX: usize = 16 << 20;
/// An entry of an index: a first key, a position and a length.
const ENTRY: usize = 32;
/// Entries in an index.
const ENTRIES: usize = if cfg!(test) { 3 } else { 128 };
/// The indexes of a run that has no more of them stay in memory once they were read.
const INDEXES_KEPT: usize = 4_096;
/// Four numbers and a checksum.
const FOOT: usize = 36;
/// A change that removes a key has this bit beside the length that it shares with the key before.
const REMOVED: u8 = 0x80;

/// The fault for a damaged run or list.
pub(super) fn corrupt(path: &Path, at: u64, what: &str) -> Fault {
    let hint = "start the node again: it builds its indexes from the records";
    Fault::corrupt(format!("{} at byte {at}", path.display()), what, hint)
}

/// The words of a filter.
struct Filter(Vec<u64>);

impl Filter {
    fn new(hashes: usize) -> Filter {
        let hashes = if hashes <= FILTERED_MAX { hashes } else { 0 };
        Filter(vec![0; (hashes as u64 * FILTER_BITS).div_ceil(64) as usize])
    }

    /// The word and the bit of each place that a hash has.
    fn places(&self, key: &StoredKey) -> impl Iterator<Item = (usize, u64)> + use<> {
        let hash = u64::from_le_bytes(key[1..ALIKE].try_into().expect("eight bytes"));
        let hash = hash.wrapping_add(u64::from(key[0]).wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let step = hash.rotate_left(32) | 1;
        let bits = self.0.len() as u64 * 64;
        (0..if bits > 0 { FILTER_SET } else { 0 }).map(move |turn| {
            let place = hash.wrapping_add(step.wrapping_mul(turn)) % bits;
            ((place / 64) as usize, 1 << (place % 64))
        })
    }
}

/// A key as numbers in the same order. They compare several times faster than its bytes.
#[inline]
pub(super) fn rank(key: &StoredKey) -> (u128, u32) {
    let [high @ .., a, b, c, d] = *key;
    (u128::from_be_bytes(high), u32::from_be_bytes([a, b, c, d]))
}

/// The entries of an index or of the top.
fn entries(index: &[u8]) -> &[[u8; ENTRY]] {
    index.as_chunks().0
}

/// The number of the last entry whose first key is not behind this one, or 0.
fn entry_of(index: &[u8], key: &StoredKey) -> usize {
    entries(index).partition_point(|entry| entry[..20] <= key[..]).saturating_sub(1)
}

/// A run that is open.
pub(super) struct Run {
    path: PathBuf,
    file: File,
    pub(super) number: u64,
    pub(super) bytes: u64,
    /// The checksum of its top, its filter and its foot.
    pub(super) checksum: u32,
    /// The number of hashes among the keys.
    pub(super) hashes: u64,
    top: Vec<u8>,
    /// The indexes that were read. Empty for a large run.
    indexes: Vec<OnceLock<Arc<[u8]>>>,
    filter: Filter,
}

impl Run {
    /// Opens a run, and verifies its top. Indexes and blocks are verified when they are read.
    pub(super) fn open(path: &Path, number: u64) -> Result<Run, Fault> {
        Run::of(File::open(path).map_err(|e| Fault::io("read file", path, e))?, path, number)
    }

    fn of(file: File, path: &Path, number: u64) -> Result<Run, Fault> {
        let fail = |e| Fault::io("read file", path, e);
        let bytes = file.metadata().map_err(fail)?.len();
        let cut = || corrupt(path, bytes, "it is cut short");
        let mut foot = [0; FOOT];
        let end = bytes.checked_sub((FOOT + MAGIC.len()) as u64).ok_or_else(cut)? + MAGIC.len() as u64;
        file.read_exact_at(&mut foot, end).map_err(fail)?;
        let number_at = |place: usize| {
            u64::from_le_bytes(foot[8 * place..8 * place + 8].try_into().expect("eight bytes"))
        };
        let at = number_at(0);
        let blocks = number_at(1);
        let words = number_at(2);
        let hashes = number_at(3);
        let length =
            blocks.checked_mul(ENTRY as u64).zip(words.checked_mul(8)).and_then(|(a, b)| a.checked_add(b));
        if length.and_then(|length| at.checked_add(length)) != Some(end) {
            return Err(corrupt(path, end, "its foot is damaged"));
        }
        let mut index = vec![0; (end - at) as usize]; // within the file
        file.read_exact_at(&mut index, at).map_err(fail)?;
        let checksum = crc_of(&[MAGIC, &index, &foot[..FOOT - 4]]);
        if checksum != foot[FOOT - 4..] {
            return Err(corrupt(path, at, "the checksum of its index does not match"));
        }
        let (top, filter) = index.split_at(blocks as usize * ENTRY);
        let filter = Filter(filter.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect());
        let kept = Some(blocks as usize).filter(|indexes| *indexes <= INDEXES_KEPT);
        let indexes = vec![OnceLock::new(); kept.unwrap_or(0)];
        Ok(Run {
            path: path.to_path_buf(),
            file,
            number,
            bytes,
            checksum: u32::from_le_bytes(checksum),
            hashes,
            top: top.to_vec(),
            indexes,
            filter,
        })
    }

    /// False if no key of the run has this hash.
    pub(super) fn may_have(&self, hash: &StoredKey) -> bool {
        self.hashes > 0 && self.filter.places(hash).all(|(word, bit)| self.filter.0[word] & bit != 0)
    }

    /// Reads and verifies the block or the index that an entry names.
    fn read(&self, entry: &[u8; ENTRY]) -> Result<Vec<u8>, Fault> {
        let at = u64::from_le_bytes(entry[20..28].try_into().expect("eight bytes"));
        let length = u32::from_le_bytes(entry[28..].try_into().expect("four bytes")) as usize;
        let damaged = || corrupt(&self.path, at, "a block is damaged");
        if !(4..=2 * BLOCK).contains(&length) || at.saturating_add(length as u64) > self.bytes {
            return Err(damaged());
        }
        let mut bytes = vec![0; length];
        self.file.read_exact_at(&mut bytes, at).map_err(|e| Fault::io("read file", &self.path, e))?;
        let length = unsealed(&bytes).map_err(|_| damaged())?.len();
        bytes.truncate(length);
        Ok(bytes)
    }

    /// Reads an index and its blocks from the disk, and returns their size. Behind the last one, it reads the top, and
    /// returns none.
    pub(super) fn check(&self, index: usize) -> Result<Option<u64>, Fault> {
        let Some(entry) = entries(&self.top).get(index) else {
            let file = self.file.try_clone().map_err(|e| Fault::io("read file", &self.path, e))?;
            return Run::of(file, &self.path, self.number).map(|_| None);
        };
        let index = self.read(entry)?;
        entries(&index).iter().map(|entry| Ok(Some(self.read(entry)?.len() as u64))).sum()
    }

    /// An index by its number, or none behind the last one.
    fn index(&self, number: usize) -> Result<Option<Arc<[u8]>>, Fault> {
        let (Some(entry), kept) = (entries(&self.top).get(number), self.indexes.get(number)) else {
            return Ok(None);
        };
        if let Some(index) = kept.and_then(OnceLock::get) {
            return Ok(Some(index.clone()));
        }
        let index: Arc<[u8]> = self.read(entry)?.into();
        Ok(Some(kept.map_or(&index, |kept| kept.get_or_init(|| index.clone())).clone()))
    }
}

/// Reads a run in order.
pub(super) struct Cursor {
    run: Arc<Run>,
    /// The index that is being read, and its number. None at the end.
    index: (Option<Arc<[u8]>>, usize),
    /// The entry of the next block in it.
    entry: usize,
    /// The block that is being read, and the position of its next key.
    block: (Vec<u8>, usize),
    /// The change at the cursor, or none at the end.
    pub(super) next: Option<KeyChange>,
}

impl Cursor {
    /// A cursor at the first key that is not smaller than this one.
    pub(super) fn new(run: &Arc<Run>, from: &StoredKey) -> Result<Cursor, Fault> {
        let number = entry_of(&run.top, from);
        let index = run.index(number)?;
        let entry = index.as_ref().map_or(0, |index| entry_of(index, from));
        let mut cursor =
            Cursor { run: run.clone(), index: (index, number), entry, block: (Vec::new(), 0), next: None };
        cursor.advance()?;
        while cursor.next.as_ref().is_some_and(|(key, _)| rank(key) < rank(from)) {
            cursor.advance()?;
        }
        Ok(cursor)
    }

    pub(super) fn advance(&mut self) -> Result<(), Fault> {
        while self.block.1 == self.block.0.len() {
            self.next = None;
            let Some(index) = &self.index.0 else { return Ok(()) };
            match entries(index).get(self.entry) {
                Some(entry) => (self.block, self.entry) = ((self.run.read(entry)?, 0), self.entry + 1),
                None => (self.index, self.entry) = ((self.run.index(self.index.1 + 1)?, self.index.1 + 1), 0),
            }
        }
        self.decode().ok_or_else(|| corrupt(&self.run.path, 0, "a block is damaged"))
    }

    /// Moves to the next key of the block. It begins with bytes of the one before.
    fn decode(&mut self) -> Option<()> {
        let [shared, own, rest @ ..] = &self.block.0[self.block.1..] else { return None };
        let start = usize::from(shared & !REMOVED);
        let own = usize::from(*own);
        let (key, is_added) = self.next.get_or_insert(([0; 20], true));
        let (new, zeros) = key.get_mut(start..)?.split_at_mut_checked(own)?;
        new.copy_from_slice(rest.get(..own)?);
        zeros.fill(0);
        *is_added = shared & REMOVED == 0;
        self.block.1 += 2 + own;
        Some(())
    }
}

/// Writes a run.
pub(super) struct RunWriter {
    path: PathBuf,
    file: BufWriter<File>,
    at: u64,
    block: Vec<u8>,
    /// The first and the last key of the block.
    first: StoredKey,
    last: StoredKey,
    index: Vec<u8>,
    top: Vec<u8>,
    hashes: u64,
    filter: Filter,
}

impl RunWriter {
    /// Creates a file with room for this number of hashes in its filter.
    pub(super) fn create(path: &Path, hashes: usize) -> Result<RunWriter, Fault> {
        let file = File::create(path).map_err(|e| Fault::io("create file", path, e))?;
        let mut writer = RunWriter {
            path: path.to_path_buf(),
            file: BufWriter::with_capacity(256 << 10, file),
            at: 0,
            block: Vec::with_capacity(BLOCK + 32),
            first: [0; 20],
            last: [0; 20],
            index: Vec::new(),
            top: Vec::new(),
            hashes: 0,
            filter: Filter::new(hashes),
        };
        writer.put(MAGIC)?;
        Ok(writer)
    }

    /// Appends a change. Keys must ascend.
    pub(super) fn add(&mut self, key: &StoredKey, is_added: bool) -> Result<(), Fault> {
        if self.block.is_empty() {
            self.first = *key;
            self.last = [0; 20];
        }
        let shared = key.iter().zip(&self.last).take_while(|(one, other)| one == other).count();
        let end = key.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1).max(shared);
        let removed = if is_added { 0 } else { REMOVED };
        self.block.extend([shared as u8 | removed, (end - shared) as u8]); // a key has 20 bytes
        self.block.extend_from_slice(&key[shared..end]);
        self.last = *key;
        if key[0] & HASHED != 0 {
            self.hashes += 1;
            let places = self.filter.places(key);
            places.for_each(|(word, bit)| self.filter.0[word] |= bit);
        }
        if self.block.len() >= BLOCK { self.close() } else { Ok(()) }
    }

    /// Writes the block, and its index if that is full.
    fn close(&mut self) -> Result<(), Fault> {
        if !self.block.is_empty() {
            let block = std::mem::replace(&mut self.block, Vec::with_capacity(BLOCK + 32));
            let entry = self.put_sealed(&self.first.clone(), &block)?;
            self.index.extend(entry);
        }
        if self.index.len() >= ENTRIES * ENTRY { self.close_index() } else { Ok(()) }
    }

    fn close_index(&mut self) -> Result<(), Fault> {
        let index = std::mem::take(&mut self.index);
        if let Some(first) = index.first_chunk() {
            let entry = self.put_sealed(first, &index)?;
            self.top.extend(entry);
        }
        Ok(())
    }

    /// Writes bytes with their checksum. Returns their entry.
    fn put_sealed(&mut self, first: &StoredKey, bytes: &[u8]) -> Result<Vec<u8>, Fault> {
        let length = bytes.len() as u32 + 4; // about the size of a block
        let entry = [&first[..], &self.at.to_le_bytes(), &length.to_le_bytes()].concat();
        self.put(bytes)?;
        self.put(&crc_of(&[bytes]))?;
        Ok(entry)
    }

    /// Writes the top, and makes the file durable.
    pub(super) fn finish(mut self) -> Result<(), Fault> {
        self.close()?;
        self.close_index()?;
        let mut index = std::mem::take(&mut self.top);
        let indexes = entries(&index).len() as u64;
        self.filter.0.iter().for_each(|word| index.extend_from_slice(&word.to_le_bytes()));
        let mut foot = Vec::with_capacity(FOOT);
        for number in [self.at, indexes, self.filter.0.len() as u64, self.hashes] {
            foot.extend_from_slice(&number.to_le_bytes());
        }
        foot.extend_from_slice(&crc_of(&[MAGIC, &index, &foot]));
        self.put(&index)?;
        self.put(&foot)?;
        let path = self.path;
        let file = self.file.into_inner().map_err(|e| Fault::io("write file", &path, e.into_error()))?;
        platform::sync_all(&file, &path).map_err(|e| Fault::io("sync file", &path, e))
    }

    fn put(&mut self, bytes: &[u8]) -> Result<(), Fault> {
        self.at += bytes.len() as u64;
        self.file.write_all(bytes).map_err(|e| Fault::io("write file", &self.path, e))
    }
}
