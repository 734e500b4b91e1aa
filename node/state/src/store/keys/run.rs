//! A run (SSTable): an immutable file of sorted keys and tombstones, with an index of two levels and a Bloom
//! filter.
//!
//! ```text
//! "GJKEYS02" | blocks of keys, and after each 128 their index | top index: the index of the indexes | filter | footer
//! index      for each block: its first key, its offset u64, its length u32; then a checksum
//! key        length of the prefix shared with the previous key u8 | length of the suffix u8 | suffix without trailing zeros
//! footer     offset of the top index | its entries | words of the filter | hashed keys, each u64 | checksum
//! ```
//!
//! Only the top index and the filter are read at a start.

use crate::files::{crc_of, read_fault, strip_checksum};
use crate::store::block_id::{Block, BlockKind};
use crate::store::blocks::BlockAccess;
use host::fault::Fault;
use ledger::state::{HASH_PREFIX_LEN, HASHED_SET_BIT, KeyChange, StoredKey};
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

const MAGIC: &[u8; 8] = b"GJKEYS02";
const KEY_BYTES: usize = size_of::<StoredKey>();
pub(super) const MIN_KEY: StoredKey = [0; KEY_BYTES];
pub(super) const MAX_KEY: StoredKey = [u8::MAX; KEY_BYTES];
/// The number of possible key sets. The first byte of a key is the number of its set.
const MAX_KEY_SETS: usize = 1 << u8::BITS;
const CRC_BYTES: usize = 4;
const WRITE_BUFFER_BYTES: usize = 256 << 10;
/// The size at which a block is closed.
const BLOCK_BYTES: usize = 4 << 10;
/// The capacity for a block. Its last key may exceed [`BLOCK_BYTES`].
const BLOCK_CAPACITY: usize = BLOCK_BYTES + 32;
/// The size of the Bloom filter. It gives about one false positive in a hundred.
const FILTER_BITS_PER_KEY: u64 = 10;
/// The number of bits that each key sets in the Bloom filter.
const FILTER_PROBES: u64 = 7;
/// A run with more hashed keys has no Bloom filter. Saving one block read would not be worth the filter's
/// memory.
const MAX_BLOOM_FILTER_KEYS: usize = 16 << 20;
/// An entry of an index: a first key, an offset and a length.
const INDEX_ENTRY_BYTES: usize = 32;
/// Entries in an index.
const ENTRIES_PER_INDEX: usize = if cfg!(test) { 3 } else { 128 };
/// A run with at most this number of indexes caches them once they were read.
const MAX_CACHED_INDEXES: usize = 4_096;
/// Four numbers and a checksum.
const FOOTER_BYTES: usize = 36;
/// The bit that marks a tombstone, in the byte with the length of the shared prefix.
const TOMBSTONE_BIT: u8 = 0x80;

/// The fault for a damaged run or list.
pub(super) fn corrupt(path: &Path, offset: u64, what: &str) -> Fault {
    let hint = host::fault::REINDEX_HINT;
    Fault::corrupt(format!("{} at byte {offset}", path.display()), what, hint)
}

fn read_at(file: &File, path: &Path, buffer: &mut [u8], offset: u64) -> Result<(), Fault> {
    host::read_exact_at(file, path, buffer, offset)
        .map_err(|e| read_fault(path, e, |what| corrupt(path, offset, what)))
}

/// A Bloom filter over the hashed keys of a run. Without any bits, it lets every key pass.
struct BloomFilter(Vec<u64>);

impl BloomFilter {
    fn new(hashes: usize) -> BloomFilter {
        let hashes = if hashes <= MAX_BLOOM_FILTER_KEYS { hashes } else { 0 };
        BloomFilter(vec![0; (hashes as u64 * FILTER_BITS_PER_KEY).div_ceil(64) as usize])
    }

    /// The word and the mask of each bit that belongs to a key, by double hashing.
    fn probes(&self, key: &StoredKey) -> impl Iterator<Item = (usize, u64)> + use<> {
        let hash = u64::from_le_bytes(key[1..HASH_PREFIX_LEN].try_into().expect("the field has eight bytes"));
        let hash = hash.wrapping_add(u64::from(key[0]).wrapping_mul(0x9e37_79b9_7f4a_7c15));
        let step = hash.rotate_left(32) | 1;
        let bits = self.0.len() as u64 * 64;
        let probes = if bits > 0 { FILTER_PROBES } else { 0 };
        (0..probes).map(move |probe| {
            let bit = hash.wrapping_add(step.wrapping_mul(probe)) % bits;
            ((bit / 64) as usize, 1 << (bit % 64))
        })
    }

    fn insert(&mut self, key: &StoredKey) {
        for (word, mask) in self.probes(key) {
            self.0[word] |= mask;
        }
    }

    fn may_contain(&self, key: &StoredKey) -> bool {
        self.probes(key).all(|(word, mask)| self.0[word] & mask != 0)
    }
}

/// A key as integers that sort in the same order. They compare several times faster than its bytes.
#[inline]
pub(super) fn key_as_integers(key: &StoredKey) -> (u128, u32) {
    let [high @ .., a, b, c, d] = *key;
    (u128::from_be_bytes(high), u32::from_be_bytes([a, b, c, d]))
}

fn shared_prefix_len(key: &StoredKey, other: &StoredKey) -> usize {
    let (high, low) = key_as_integers(key);
    let (other_high, other_low) = key_as_integers(other);
    let low_bits = if high == other_high { (low ^ other_low).leading_zeros() } else { 0 };
    ((high ^ other_high).leading_zeros() + low_bits) as usize / 8
}

fn len_without_trailing_zeros(key: &StoredKey) -> usize {
    let (high, low) = key_as_integers(key);
    let high_bits = if low == 0 { high.trailing_zeros() } else { 0 };
    KEY_BYTES - (low.trailing_zeros() + high_bits) as usize / 8
}

/// The entries of an index or of the top index.
fn index_entries(index: &[u8]) -> &[[u8; INDEX_ENTRY_BYTES]] {
    index.as_chunks().0
}

/// The number of the last entry whose first key is not greater than this one, or 0.
fn find_entry(index: &[u8], key: &StoredKey) -> usize {
    index_entries(index).partition_point(|entry| entry[..KEY_BYTES] <= key[..]).saturating_sub(1)
}

/// A run that is open.
pub(super) struct Run {
    path: PathBuf,
    file: File,
    pub(super) number: u64,
    pub(super) bytes: u64,
    /// The checksum of its top index, its filter and its footer.
    pub(super) checksum: u32,
    /// The number of hashes among the keys.
    pub(super) hashes: u64,
    top_index: Vec<u8>,
    /// The indexes that were read. Empty for a large run.
    indexes: Vec<OnceLock<Block>>,
    filter: BloomFilter,
    /// For each key set, a lazily filled cache of its last key. The key is none if the run has no key of that
    /// set.
    last_keys: [OnceLock<Option<StoredKey>>; MAX_KEY_SETS],
}

impl Run {
    /// Opens a run, and verifies its top index. Indexes and blocks are verified when they are read.
    pub(super) fn open(path: &Path, number: u64) -> Result<Run, Fault> {
        Run::from_file(File::open(path).map_err(|e| Fault::io("read file", path, e))?, path, number)
    }

    fn from_file(file: File, path: &Path, number: u64) -> Result<Run, Fault> {
        let io_fault = |e| Fault::io("read file", path, e);
        let bytes = file.metadata().map_err(io_fault)?.len();
        if bytes < (MAGIC.len() + FOOTER_BYTES) as u64 {
            return Err(corrupt(path, bytes, "it is cut short"));
        }

        // The footer gives the offset and the size of the top index and the filter, which must end where it
        // begins.
        let mut footer = [0; FOOTER_BYTES];
        let end = bytes - FOOTER_BYTES as u64;
        read_at(&file, path, &mut footer, end)?;
        let number_at = |field: usize| {
            u64::from_le_bytes(
                footer[8 * field..8 * field + 8].try_into().expect("the field has eight bytes"),
            )
        };
        let offset = number_at(0);
        let index_count = number_at(1);
        let filter_words = number_at(2);
        let hashes = number_at(3);
        let length = index_count
            .checked_mul(INDEX_ENTRY_BYTES as u64)
            .zip(filter_words.checked_mul(8))
            .and_then(|(index_bytes, filter_bytes)| index_bytes.checked_add(filter_bytes));
        if length.and_then(|length| offset.checked_add(length)) != Some(end) {
            return Err(corrupt(path, end, "its foot is damaged"));
        }

        let mut index = vec![0; (end - offset) as usize]; // within the file
        read_at(&file, path, &mut index, offset)?;
        let checksum = crc_of(&[MAGIC, &index, &footer[..FOOTER_BYTES - CRC_BYTES]]);
        if checksum != footer[FOOTER_BYTES - CRC_BYTES..] {
            return Err(corrupt(path, offset, "the checksum of its index does not match"));
        }
        let (top_index, filter) = index.split_at(index_count as usize * INDEX_ENTRY_BYTES);
        let filter = BloomFilter(filter.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect());
        let index_count = index_count as usize;
        let cached_indexes = if index_count <= MAX_CACHED_INDEXES { index_count } else { 0 };
        let indexes = vec![OnceLock::new(); cached_indexes];
        Ok(Run {
            path: path.to_path_buf(),
            file,
            number,
            bytes,
            checksum: u32::from_le_bytes(checksum),
            hashes,
            top_index: top_index.to_vec(),
            indexes,
            filter,
            last_keys: [const { OnceLock::new() }; MAX_KEY_SETS],
        })
    }

    /// False if no key of the run has this hash.
    pub(super) fn may_contain(&self, hash: &StoredKey) -> bool {
        self.hashes > 0 && self.filter.may_contain(hash)
    }

    /// False if the range lies within one key set, and begins after the run's last key in that set. This is
    /// common, because rules mostly look up new records, which have the highest numbers.
    pub(super) fn may_overlap(
        self: &Arc<Run>,
        from: &StoredKey,
        until: &StoredKey,
        blocks: &BlockAccess,
    ) -> Result<bool, Fault> {
        let set = from[0];
        let mut next_set = MIN_KEY;
        next_set[0] = set.saturating_add(1);
        if key_as_integers(until) > key_as_integers(&next_set) {
            return Ok(true);
        }
        Ok(self.last_key(set, blocks)?.is_some_and(|last| key_as_integers(&last) >= key_as_integers(from)))
    }

    /// The last key or tombstone of a set.
    fn last_key(self: &Arc<Run>, set: u8, blocks: &BlockAccess) -> Result<Option<StoredKey>, Fault> {
        let cached = &self.last_keys[usize::from(set)];
        if let Some(last) = cached.get() {
            return Ok(*last);
        }
        let mut end = MAX_KEY;
        end[0] = set;
        let mut cursor = Cursor::at_block_of(self, &end, blocks)?;
        let mut last = None;
        while let Some((key, _)) = cursor.next.filter(|(key, _)| key[0] <= set) {
            last = (key[0] == set).then_some(key);
            cursor.advance()?;
        }
        Ok(*cached.get_or_init(|| last))
    }

    /// Reads and verifies the block or the index that an entry names.
    fn read(&self, entry: &[u8; INDEX_ENTRY_BYTES], blocks: &BlockAccess) -> Result<Block, Fault> {
        let (offset, length) = entry[KEY_BYTES..].split_at(size_of::<u64>());
        let offset = u64::from_le_bytes(offset.try_into().expect("the field has eight bytes"));
        let length = u32::from_le_bytes(length.try_into().expect("the field has four bytes")) as usize;
        let damaged = || corrupt(&self.path, offset, "a block is damaged");
        if !(CRC_BYTES..=2 * BLOCK_BYTES).contains(&length)
            || offset.saturating_add(length as u64) > self.bytes
        {
            return Err(damaged());
        }
        blocks.get(BlockKind::Keys, self.number, offset, || {
            let mut bytes = vec![0; length];
            read_at(&self.file, &self.path, &mut bytes, offset)?;
            let length = strip_checksum(&bytes).map_err(|_| damaged())?.len();
            bytes.truncate(length);
            Ok(bytes)
        })
    }

    /// Verifies an index and its blocks on the disk, and returns their size. After the last index, it
    /// verifies the top index, and returns none.
    pub(super) fn verify_index(&self, index: usize) -> Result<Option<u64>, Fault> {
        let Some(entry) = index_entries(&self.top_index).get(index) else {
            let file = self.file.try_clone().map_err(|e| Fault::io("read file", &self.path, e))?;
            return Run::from_file(file, &self.path, self.number).map(|_| None);
        };
        let index = self.read(entry, &BlockAccess::UNCACHED)?;
        let mut bytes = 0;
        for entry in index_entries(&index) {
            bytes += self.read(entry, &BlockAccess::UNCACHED)?.len() as u64;
        }
        Ok(Some(bytes))
    }

    /// An index by its number, or none after the last one.
    fn index(&self, number: usize, blocks: &BlockAccess) -> Result<Option<Block>, Fault> {
        let Some(entry) = index_entries(&self.top_index).get(number) else { return Ok(None) };
        let cached = self.indexes.get(number);
        if let Some(index) = cached.and_then(OnceLock::get) {
            return Ok(Some(index.clone()));
        }
        let index = self.read(entry, blocks)?;
        if let Some(cached) = cached {
            cached.get_or_init(|| index.clone());
        }
        Ok(Some(index))
    }
}

/// Reads a run in order.
pub(super) struct Cursor {
    run: Arc<Run>,
    blocks: BlockAccess,
    /// The index that is being read, or none at the end.
    index: Option<Block>,
    index_number: usize,
    /// The entry of the next block in that index.
    entry: usize,
    /// The block that is being read.
    block: Block,
    /// The offset of the next key in that block.
    block_offset: usize,
    /// The change at the cursor, or none at the end.
    pub(super) next: Option<KeyChange>,
}

impl Cursor {
    /// A cursor at the first key that is not smaller than this one.
    pub(super) fn new(run: &Arc<Run>, from: &StoredKey, blocks: &BlockAccess) -> Result<Cursor, Fault> {
        let mut cursor = Cursor::at_block_of(run, from, blocks)?;
        while let Some((key, _)) = &cursor.next
            && key_as_integers(key) < key_as_integers(from)
        {
            let matched = shared_prefix_len(key, from);
            cursor.skip_smaller_keys(matched, from[matched]);
            cursor.advance()?;
        }
        Ok(cursor)
    }

    /// Skips, without decoding them, the next keys of the block that share the first `matched` bytes of the
    /// current one, and go on with a byte below `limit`. The current key must be such a key.
    fn skip_smaller_keys(&mut self, matched: usize, limit: u8) {
        let mut rest = &self.block[self.block_offset..];
        while let [shared, suffix_len, first, ..] = *rest
            && let shared = usize::from(shared & !TOMBSTONE_BIT)
            && (shared > matched || shared == matched && first < limit)
            && let Some(later) = rest.get(2 + usize::from(suffix_len)..)
        {
            rest = later;
        }
        self.block_offset = self.block.len() - rest.len();
    }

    /// A cursor at the first key of the block to which this key would belong.
    fn at_block_of(run: &Arc<Run>, key: &StoredKey, blocks: &BlockAccess) -> Result<Cursor, Fault> {
        let index_number = find_entry(&run.top_index, key);
        let index = run.index(index_number, blocks)?;
        let entry = index.as_ref().map_or(0, |index| find_entry(index, key));
        let mut cursor = Cursor {
            run: run.clone(),
            blocks: blocks.clone(),
            index,
            index_number,
            entry,
            block: Block::default(),
            block_offset: 0,
            next: None,
        };
        cursor.advance()?;
        Ok(cursor)
    }

    /// Moves to the next key, and reads the next block and index if they are needed.
    pub(super) fn advance(&mut self) -> Result<(), Fault> {
        while self.block_offset == self.block.len() {
            self.next = None;
            let Some(index) = &self.index else { return Ok(()) };
            match index_entries(index).get(self.entry) {
                Some(entry) => {
                    self.block = self.run.read(entry, &self.blocks)?;
                    self.block_offset = 0;
                    self.entry += 1;
                }
                None => {
                    self.index = self.run.index(self.index_number + 1, &self.blocks)?;
                    self.index_number += 1;
                    self.entry = 0;
                }
            }
        }
        self.decode_next_key().ok_or_else(|| corrupt(&self.run.path, 0, "a block is damaged"))
    }

    /// Decodes the next key of the block, which shares a prefix with the previous one. Returns none if it is
    /// damaged.
    fn decode_next_key(&mut self) -> Option<()> {
        let [shared, suffix_len, rest @ ..] = &self.block[self.block_offset..] else { return None };
        let start = usize::from(shared & !TOMBSTONE_BIT);
        let suffix_len = usize::from(*suffix_len);
        let (key, is_added) = self.next.get_or_insert((MIN_KEY, true));
        let (new, zeros) = key.get_mut(start..)?.split_at_mut_checked(suffix_len)?;
        new.copy_from_slice(rest.get(..suffix_len)?);
        zeros.fill(0);
        *is_added = shared & TOMBSTONE_BIT == 0;
        self.block_offset += 2 + suffix_len;
        Some(())
    }
}

/// Writes a run.
pub(super) struct RunWriter {
    path: PathBuf,
    file: BufWriter<File>,
    offset: u64,
    block: Vec<u8>,
    /// The first and the last key of the block.
    first: StoredKey,
    last: StoredKey,
    index: Vec<u8>,
    top_index: Vec<u8>,
    hashes: u64,
    filter: BloomFilter,
}

impl RunWriter {
    /// Creates a file whose Bloom filter is sized for this number of hashed keys.
    pub(super) fn create(path: &Path, hashes: usize) -> Result<RunWriter, Fault> {
        let file = File::create(path).map_err(|e| Fault::io("create file", path, e))?;
        let mut writer = RunWriter {
            path: path.to_path_buf(),
            file: BufWriter::with_capacity(WRITE_BUFFER_BYTES, file),
            offset: 0,
            block: Vec::with_capacity(BLOCK_CAPACITY),
            first: MIN_KEY,
            last: MIN_KEY,
            index: Vec::new(),
            top_index: Vec::new(),
            hashes: 0,
            filter: BloomFilter::new(hashes),
        };
        writer.put(MAGIC)?;
        Ok(writer)
    }

    /// Appends a change. Keys must ascend.
    pub(super) fn add(&mut self, key: &StoredKey, is_added: bool) -> Result<(), Fault> {
        if self.block.is_empty() {
            self.first = *key;
            self.last = MIN_KEY;
        }
        let shared = shared_prefix_len(key, &self.last);
        let end = len_without_trailing_zeros(key).max(shared);
        let tombstone = if is_added { 0 } else { TOMBSTONE_BIT };
        self.block.extend([shared as u8 | tombstone, (end - shared) as u8]); // a key has 20 bytes
        self.block.extend_from_slice(&key[shared..end]);
        self.last = *key;
        if key[0] & HASHED_SET_BIT != 0 {
            self.hashes += 1;
            self.filter.insert(key);
        }
        if self.block.len() >= BLOCK_BYTES { self.close_block() } else { Ok(()) }
    }

    /// Writes the block, and its index if that is full.
    fn close_block(&mut self) -> Result<(), Fault> {
        if !self.block.is_empty() {
            let block = std::mem::replace(&mut self.block, Vec::with_capacity(BLOCK_CAPACITY));
            let entry = self.put_checksummed(&self.first.clone(), &block)?;
            self.index.extend(entry);
        }
        if self.index.len() >= ENTRIES_PER_INDEX * INDEX_ENTRY_BYTES { self.close_index() } else { Ok(()) }
    }

    fn close_index(&mut self) -> Result<(), Fault> {
        let index = std::mem::take(&mut self.index);
        if let Some(first) = index.first_chunk() {
            let entry = self.put_checksummed(first, &index)?;
            self.top_index.extend(entry);
        }
        Ok(())
    }

    /// Writes a block or an index with its checksum. Returns the index entry that points to it.
    fn put_checksummed(&mut self, first: &StoredKey, bytes: &[u8]) -> Result<Vec<u8>, Fault> {
        let length = (bytes.len() + CRC_BYTES) as u32; // about the size of a block
        let entry = [&first[..], &self.offset.to_le_bytes(), &length.to_le_bytes()].concat();
        self.put(bytes)?;
        self.put(&crc_of(&[bytes]))?;
        Ok(entry)
    }

    /// Writes the top index, the filter and the footer, and makes the file durable.
    pub(super) fn finish(mut self) -> Result<(), Fault> {
        self.close_block()?;
        self.close_index()?;
        let mut index = std::mem::take(&mut self.top_index);
        let indexes = index_entries(&index).len() as u64;
        for word in &self.filter.0 {
            index.extend_from_slice(&word.to_le_bytes());
        }
        let mut footer = Vec::with_capacity(FOOTER_BYTES);
        for number in [self.offset, indexes, self.filter.0.len() as u64, self.hashes] {
            footer.extend_from_slice(&number.to_le_bytes());
        }
        footer.extend_from_slice(&crc_of(&[MAGIC, &index, &footer]));
        self.put(&index)?;
        self.put(&footer)?;
        let path = self.path;
        let file = self.file.into_inner().map_err(|e| Fault::io("write file", &path, e.into_error()))?;
        host::sync_all(&file, &path).map_err(|e| Fault::io("sync file", &path, e))
    }

    fn put(&mut self, bytes: &[u8]) -> Result<(), Fault> {
        self.offset += bytes.len() as u64;
        self.file.write_all(bytes).map_err(|e| Fault::io("write file", &self.path, e))
    }
}
