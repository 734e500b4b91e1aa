//! Damages the Raft logs of stopped nodes: flipped bits and bad sectors at chosen entries, and torn writes.

use crate::{bad_sector, corruption};
use rand::RngExt;
use rand::seq::SliceRandom;
use std::fs::File;
use std::io::Write;
use std::ops::{Range, RangeInclusive};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The record of an entry begins with its type. Then come the term, the leader, the index, a length and its
/// complement.
const ENTRY_TYPE: [u8; 4] = [0, 0, 0, 1];
const INDEX: Range<usize> = 20..28;
const LENGTH: Range<usize> = 28..32;
const COMPLEMENT: Range<usize> = 32..36;
/// No record of an entry is shorter.
const MIN_ENTRY_BYTES: u64 = 52;
/// A bad sector takes this much of a file with it.
const BLOCK_BYTES: u64 = 4 << 10;

/// The record of an entry.
#[derive(Clone, Debug)]
pub struct EntryRecord {
    pub index: u64,
    pub path: PathBuf,
    pub offset: u64,
}

/// The kind of damage to an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryDamage {
    FlippedBit,
    BadSector,
}

/// The files of the log in a data directory, in their order.
pub fn log_files(data: &Path) -> Vec<PathBuf> {
    let files = corruption::files(&data.join("log")).into_iter().map(|(path, _)| path);
    let mut files: Vec<PathBuf> =
        files.filter(|path| path.extension().is_some_and(|end| end == "wal")).collect();
    files.sort();
    files
}

/// The records of entries in the log of a data directory, in their order.
pub fn entry_records(data: &Path) -> Vec<EntryRecord> {
    let mut records = Vec::new();
    for path in log_files(data) {
        let bytes = std::fs::read(&path).expect("a file of the log");
        for (offset, head) in bytes.windows(MIN_ENTRY_BYTES as usize).enumerate() {
            if head.starts_with(&ENTRY_TYPE)
                && head[LENGTH].iter().zip(&head[COMPLEMENT]).all(|(byte, other)| *byte == !other)
            {
                let index = u64::from_le_bytes(head[INDEX].try_into().expect("eight bytes"));
                records.push(EntryRecord { index, path: path.clone(), offset: offset as u64 });
            }
        }
    }
    records
}

impl EntryRecord {
    /// Damages the record. Returns the offset of a byte that has changed.
    pub fn damage(&self, damage: EntryDamage, rng: &mut impl RngExt) -> u64 {
        if damage == EntryDamage::BadSector {
            bad_sector::make(&self.path, self.offset);
            return self.offset;
        }
        let offset = self.offset + rng.random_range(0..MIN_ENTRY_BYTES);
        let file = File::options().read(true).write(true).open(&self.path).expect("a file of the log");
        let mut byte = [0];
        file.read_exact_at(&mut byte, offset).expect("read");
        file.write_all_at(&[byte[0] ^ (1 << rng.random_range(0..8))], offset).expect("written");
        offset
    }

    /// The indexes that damage to this record may cost, and their neighbours.
    fn reach(&self, damage: EntryDamage, records: &[EntryRecord]) -> RangeInclusive<u64> {
        let is_hit = |other: &&EntryRecord| {
            let is_in_block =
                other.path == self.path && other.offset / BLOCK_BYTES == self.offset / BLOCK_BYTES;
            damage == EntryDamage::BadSector && is_in_block
        };
        let hit = || records.iter().filter(is_hit).map(|record| record.index).chain([self.index]);
        hit().min().unwrap_or(self.index).saturating_sub(2)..=hit().max().unwrap_or(self.index) + 1
    }
}

/// Damages several logs, each at other entries, so that every committed entry keeps an intact copy.
pub struct ScatteredDamage {
    /// The entries that may be damaged. They must be committed.
    allowed: RangeInclusive<u64>,
    taken: Vec<RangeInclusive<u64>>,
}

impl ScatteredDamage {
    pub fn among(allowed: RangeInclusive<u64>) -> ScatteredDamage {
        ScatteredDamage { allowed, taken: Vec::new() }
    }

    /// Damages the log in a data directory. Returns the file and the offset, or none if no entry is left for
    /// it.
    pub fn strike(
        &mut self,
        data: &Path,
        damage: EntryDamage,
        rng: &mut impl RngExt,
    ) -> Option<(PathBuf, u64)> {
        let records = entry_records(data);
        let mut candidates: Vec<&EntryRecord> =
            records.iter().filter(|record| self.allowed.contains(&record.index)).collect();
        candidates.shuffle(rng);
        let is_free = |reach: &RangeInclusive<u64>| {
            let is_apart =
                |taken: &RangeInclusive<u64>| taken.end() < reach.start() || reach.end() < taken.start();
            reach.end() <= self.allowed.end() && self.taken.iter().all(is_apart)
        };
        let record = candidates.into_iter().find(|record| is_free(&record.reach(damage, &records)))?;
        self.taken.push(record.reach(damage, &records));
        Some((record.path.clone(), record.damage(damage, rng)))
    }
}

/// Adds a write to the log of which only some sectors have reached the disk: the beginning of a record, and
/// then zeros or old bytes. Returns the file, and the offset of its last byte.
pub fn tear_last_write(data: &Path, rng: &mut impl RngExt) -> Option<(PathBuf, u64)> {
    let path = log_files(data).pop()?;
    let mut torn = ENTRY_TYPE.to_vec();
    torn.extend((0..rng.random_range(1..20)).map(|_| rng.random_range(1..=u8::MAX)));
    let has_zeros: bool = rng.random();
    torn.extend((0..rng.random_range(100..2_000)).map(|_| if has_zeros { 0 } else { rng.random::<u8>() }));
    let mut file = File::options().append(true).open(&path).expect("a file of the log");
    file.write_all(&torn).expect("written");
    Some((path, file.metadata().expect("its length").len() - 1))
}

/// Overwrites a file of the log from an entry to its end. Returns none if the log lacks that entry.
pub fn damage_end(data: &Path, index: u64) -> Option<()> {
    let record = entry_records(data).into_iter().rfind(|record| record.index == index)?;
    let mut bytes = std::fs::read(&record.path).expect("a file of the log");
    bytes[record.offset as usize..].fill(0xa5);
    std::fs::write(&record.path, bytes).expect("written");
    Some(())
}
