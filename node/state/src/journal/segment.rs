//! The encoding and reading of the journal's segment files and of its file MARK, which records the synced
//! position. `journal.rs` shows the layout.

pub(crate) mod backfill;
mod open;
pub(crate) mod repair;

pub(crate) use open::open_all;

use crate::files::container::decompress_block;
use crate::files::{self, crc_of, strip_checksum, with_checksum};
use crate::repair::ScrubTarget;
use backfill::{BackfillFile, Backfills};
use host::FileReader;
use host::fault::Fault;
use ledger::codec;
use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use std::fmt::Display;
use std::fs::File;
use std::io::{BufReader, Read};
use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

pub(crate) const MARK_FILE: &str = "MARK";
pub(crate) const MAGIC: &[u8; 8] = b"GJJOURN1";
pub(crate) const SEGMENT_HEAD_BYTES: usize = 36;
pub(crate) const FIRST_RECORD_OFFSET: u64 = SEGMENT_HEAD_BYTES as u64;
pub(crate) const RECORD_HEAD_BYTES: usize = 28;

// The fields in the head of a record.
const LENGTH_FIELD: Range<usize> = 0..4;
const CRC_FIELD: Range<usize> = 4..8;
const INDEX_FIELD: Range<usize> = 8..16;
const STAMP_FIELD: Range<usize> = 16..24;
const RAW_LENGTH_FIELD: Range<usize> = 24..28;
/// The bytes of a record's head that count in its length: all after the checksum.
const HEAD_BYTES_AFTER_CRC: usize = RECORD_HEAD_BYTES - CRC_FIELD.end;

/// The size of the buffers for reading and writing segments.
pub(crate) const BUFFER_BYTES: usize = 256 << 10;
/// The largest entry. Real ones are much smaller.
pub(crate) const MAX_RAW_RECORD_BYTES: usize = 256 << 20;
/// The distance between two seek points, in bytes of a segment.
const SEEK_POINT_INTERVAL: u64 = 256 << 10;

/// A range of log entries that this node's journal does not have, from and to inclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// The first index.
    pub first: u64,
    /// The last index.
    pub last: u64,
}

impl Gap {
    pub(crate) fn contains(&self, index: u64) -> bool {
        (self.first..=self.last).contains(&index)
    }
}

/// The content of MARK: the durable part of the journal, and its gaps.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct DurableMark {
    /// The first index of the segment that was being written, or 0 if there was none.
    pub(crate) segment: u64,
    /// The durable length of that segment.
    pub(crate) length: u64,
    /// The last index that the journal covers.
    pub(crate) covered: u64,
    /// The first index of the oldest segment.
    pub(crate) oldest: u64,
    pub(crate) gaps: Vec<Gap>,
}

impl DurableMark {
    /// The number of bytes that must be durable in a segment with this first index and length. Zero if the
    /// segment was created after MARK was written. An earlier segment has at least its head, so an empty file
    /// is damage rather than a torn write.
    pub(crate) fn durable_length(&self, first: u64, length: u64) -> u64 {
        match first.cmp(&self.segment) {
            std::cmp::Ordering::Less => length.max(FIRST_RECORD_OFFSET),
            std::cmp::Ordering::Equal => self.length,
            std::cmp::Ordering::Greater => 0,
        }
    }
}

/// An entry in the sparse index of a segment.
#[derive(Clone, Copy)]
pub(crate) struct SeekPoint {
    /// The log index of a record.
    index: u64,
    /// The offset of that record in the segment.
    offset: u64,
}

/// Adds a seek point for a record, unless the last one is near.
pub(crate) fn add_seek_point(seek_points: &mut Vec<SeekPoint>, index: u64, offset: u64) {
    if seek_points.last().is_none_or(|last| offset >= last.offset + SEEK_POINT_INTERVAL) {
        seek_points.push(SeekPoint { index, offset });
    }
}

/// A segment file.
pub(crate) struct Segment {
    pub(crate) path: PathBuf,
    /// The index of its first record.
    pub(crate) first: u64,
    /// The length that readers may use.
    pub(crate) length: AtomicU64,
    /// Its sparse index. For a segment that existed at the start, it is built when the segment is first read.
    pub(crate) seek_points: Mutex<Option<Vec<SeekPoint>>>,
}

impl Segment {
    pub(crate) fn new(
        path: PathBuf,
        first: u64,
        length: u64,
        seek_points: Option<Vec<SeekPoint>>,
    ) -> Segment {
        Segment { path, first, length: AtomicU64::new(length), seek_points: Mutex::new(seek_points) }
    }

    pub(crate) fn length(&self) -> u64 {
        self.length.load(Ordering::Acquire)
    }
}

/// The end of a segment. The head of the next segment names it, so that a missing or truncated file is
/// noticed. It is zero before the first segment.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct SegmentEnd {
    /// The first index of the segment.
    pub(crate) first: u64,
    pub(crate) length: u64,
}

/// A record whose body is encoded, but not compressed.
pub(crate) struct RawRecord {
    pub(crate) index: u64,
    pub(crate) stamp: u64,
    pub(crate) raw: Vec<u8>,
}

impl RawRecord {
    /// Encodes the head of this record for its body as it is stored.
    pub(crate) fn encode_head(&self, body: &[u8]) -> [u8; RECORD_HEAD_BYTES] {
        let length = u32::try_from(HEAD_BYTES_AFTER_CRC + body.len()).expect("an entry is far below 4 GiB");
        let raw_length = u32::try_from(self.raw.len()).expect("an entry is far below 4 GiB");
        let mut head = [0; RECORD_HEAD_BYTES];
        head[LENGTH_FIELD].copy_from_slice(&length.to_le_bytes());
        head[INDEX_FIELD].copy_from_slice(&self.index.to_le_bytes());
        head[STAMP_FIELD].copy_from_slice(&self.stamp.to_le_bytes());
        head[RAW_LENGTH_FIELD].copy_from_slice(&raw_length.to_le_bytes());
        let crc = record_crc(&head, body);
        head[CRC_FIELD].copy_from_slice(&crc);
        head
    }
}

/// The checksum of a record. It covers everything but its own field.
fn record_crc(head: &[u8; RECORD_HEAD_BYTES], body: &[u8]) -> [u8; 4] {
    crc_of(&[&head[..CRC_FIELD.start], &head[CRC_FIELD.end..], body])
}

/// The files of the journal. The writer and the readers share this.
pub(crate) struct JournalFiles {
    pub(crate) dir: PathBuf,
    pub(crate) segments: RwLock<Vec<Arc<Segment>>>,
    /// The entries that the segments lack. Backfill files may have some of them.
    pub(crate) gaps: RwLock<Vec<Gap>>,
    pub(crate) backfills: RwLock<Backfills>,
    /// The size at which a file is closed.
    pub(crate) segment_bytes: u64,
    /// The first index of the newest file that was pruned since the node started.
    pub(crate) pruned_from: AtomicU64,
    /// The size of the old segments that are kept. None keeps all.
    pub(crate) keep_bytes: Option<u64>,
    pub(crate) covered: AtomicU64,
}

impl JournalFiles {
    /// The last index that was appended or is known to be missing.
    pub(crate) fn covered(&self) -> u64 {
        self.covered.load(Ordering::Acquire)
    }

    /// The files that have the entries between two indexes, in order.
    fn extents(&self, backfills: &Backfills, mut from: u64, until: u64) -> impl Iterator<Item = Extent> {
        let segments = self.segments.read().clone();
        std::iter::from_fn(move || {
            while from <= until {
                let first = from;
                let next_backfill = backfills.first_file_from_index(first);
                if let Some(BackfillFile { segment, last }) =
                    next_backfill.filter(|file| file.segment.first <= first)
                {
                    from = last + 1;
                    let target = ScrubTarget::Backfill(segment.first);
                    return Some(Extent { segment: segment.clone(), first, last: until.min(*last), target });
                }
                let begun = segments.partition_point(|segment| segment.first <= first);
                let later_files =
                    segments.get(begun).into_iter().chain(next_backfill.map(|file| &file.segment));
                from = later_files.map(|segment| segment.first).min().unwrap_or(until + 1);
                if let Some(segment) = segments[..begun].last() {
                    let target = ScrubTarget::Journal(segment.first);
                    return Some(Extent {
                        segment: segment.clone(),
                        first,
                        last: until.min(from - 1),
                        target,
                    });
                }
            }
            None
        })
    }
}

/// A range of indexes, and the file that has their records.
struct Extent {
    segment: Arc<Segment>,
    first: u64,
    last: u64,
    /// The name of the file for the scrubber.
    target: ScrubTarget,
}

/// The fault for a damaged journal.
pub(crate) fn corrupt(place: impl Display, what: impl Into<String>, dir: &Path) -> Fault {
    let quarantine = dir.with_file_name("quarantine").join("journal");
    let hint = format!(
        "mv {} {}; start again: history before this is then read from another node",
        dir.display(),
        quarantine.display()
    );
    Fault::corrupt(place, what.into(), hint)
}

/// Adds a gap. If it touches the last one, they become one.
pub(crate) fn add_gap(gaps: &mut Vec<Gap>, first: u64, last: u64) {
    match gaps.last_mut() {
        Some(previous) if previous.last + 1 >= first => previous.last = previous.last.max(last),
        _ => gaps.push(Gap { first, last }),
    }
}

/// Encodes the head of a segment.
pub(crate) fn encode_head(first: u64, previous: SegmentEnd) -> Vec<u8> {
    with_checksum(
        [*MAGIC, first.to_le_bytes(), previous.first.to_le_bytes(), previous.length.to_le_bytes()].concat(),
    )
}

pub(super) struct SegmentHead {
    first: u64,
    pub(super) previous: SegmentEnd,
}

/// Reads the head of a segment with this length. Returns none if it is damaged.
pub(super) fn read_head(path: &Path, length: u64) -> Result<Option<SegmentHead>, Fault> {
    if length < FIRST_RECORD_OFFSET {
        return Ok(None);
    }
    let mut bytes = [0; SEGMENT_HEAD_BYTES];
    match File::open(path).and_then(|file| host::read_exact_at(&file, path, &mut bytes, 0)) {
        Err(e) if host::is_unreadable(&e) => return Ok(None),
        read => read.map_err(|e| Fault::io("read journal", path, e))?,
    }
    let Some(body) = strip_checksum(&bytes).ok().filter(|body| body.starts_with(MAGIC)) else {
        return Ok(None);
    };
    let u64_at = |offset: usize| {
        u64::from_le_bytes(body[offset..offset + 8].try_into().expect("the field has eight bytes"))
    };
    let previous = SegmentEnd { first: u64_at(16), length: u64_at(24) };
    Ok(Some(SegmentHead { first: u64_at(8), previous }))
}

struct ScanResult {
    /// The index of the last intact record, or 0.
    last: u64,
    /// The offset after that record.
    length: u64,
    seek_points: Vec<SeekPoint>,
    /// The damage at that offset, unless the segment ends there.
    damage: Option<&'static str>,
}

/// Reads and verifies the records of a segment between two offsets, up to the first damage. `visit` gets
/// their indexes.
fn scan(path: &Path, from: u64, until: u64, visit: &mut dyn FnMut(u64)) -> Result<ScanResult, Fault> {
    let mut records = RecordReader::open(path, from, until)?;
    let mut scanned = ScanResult { last: 0, length: from, seek_points: Vec::new(), damage: None };
    loop {
        match records.next()? {
            NextRecord::End => return Ok(scanned),
            NextRecord::Damage(what) => {
                scanned.damage = Some(what);
                return Ok(scanned);
            }
            NextRecord::Record(record) if record.index <= scanned.last => {
                scanned.damage = Some("an index that does not ascend");
                return Ok(scanned);
            }
            NextRecord::Record(StoredRecord { index, .. }) => {
                add_seek_point(&mut scanned.seek_points, index, scanned.length);
                visit(index);
                scanned.last = index;
                scanned.length = records.offset;
            }
        }
    }
}

/// Reads and verifies records, one after the other.
pub(super) struct RecordReader<R = BufReader<FileReader>> {
    file: R,
    path: PathBuf,
    /// The offset of the next record.
    pub(super) offset: u64,
    /// The offset at which reading ends.
    length: u64,
}

pub(super) enum NextRecord {
    Record(StoredRecord),
    End,
    Damage(&'static str),
}

/// A record as it is stored. Its checksum matches.
pub(super) struct StoredRecord {
    pub(super) index: u64,
    stamp: u64,
    raw_length: usize,
    head: [u8; RECORD_HEAD_BYTES],
    body: Vec<u8>,
}

impl StoredRecord {
    pub(super) fn append_to(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.head);
        bytes.extend_from_slice(&self.body);
    }

    /// None if its body does not decompress.
    pub(super) fn decompress(self) -> Option<RawRecord> {
        Some(RawRecord {
            index: self.index,
            stamp: self.stamp,
            raw: decompress_block(self.body, self.raw_length)?,
        })
    }
}

/// The index in the head of a record, which is not verified. None if the bytes are too few.
pub(super) fn peek_record_index(bytes: &[u8]) -> Option<u64> {
    Some(u64::from_le_bytes(bytes.get(INDEX_FIELD)?.try_into().ok()?))
}

impl RecordReader {
    fn open(path: &Path, offset: u64, length: u64) -> Result<RecordReader, Fault> {
        let file = FileReader::open(path, offset).map_err(|e| Fault::io("open journal", path, e))?;
        Ok(RecordReader::new(BufReader::with_capacity(BUFFER_BYTES, file), path, offset, length))
    }
}

impl<'a> RecordReader<&'a [u8]> {
    /// Reads records from memory.
    pub(super) fn of(bytes: &'a [u8]) -> RecordReader<&'a [u8]> {
        RecordReader::new(bytes, Path::new(""), 0, bytes.len() as u64)
    }
}

impl<R: Read> RecordReader<R> {
    fn new(file: R, path: &Path, offset: u64, length: u64) -> RecordReader<R> {
        RecordReader { file, path: path.to_path_buf(), offset, length }
    }

    pub(super) fn next(&mut self) -> Result<NextRecord, Fault> {
        match self.read_record() {
            Err(e) if host::is_unreadable(&e) => Ok(NextRecord::Damage(files::UNREADABLE_MESSAGE)),
            read => read.map_err(|e| Fault::io("read journal", &self.path, e)),
        }
    }

    fn read_record(&mut self) -> std::io::Result<NextRecord> {
        let remaining = self.length - self.offset;
        if remaining == 0 {
            return Ok(NextRecord::End);
        }
        if remaining < RECORD_HEAD_BYTES as u64 {
            return Ok(NextRecord::Damage("a record cut short"));
        }

        let mut head = [0; RECORD_HEAD_BYTES];
        self.file.read_exact(&mut head)?;
        let u32_at = |field: Range<usize>| {
            u32::from_le_bytes(head[field].try_into().expect("the field has four bytes"))
        };
        let u64_at = |field: Range<usize>| {
            u64::from_le_bytes(head[field].try_into().expect("the field has eight bytes"))
        };
        let length = u32_at(LENGTH_FIELD) as usize;
        let raw_length = u32_at(RAW_LENGTH_FIELD) as usize;
        let Some(body_length) = length.checked_sub(HEAD_BYTES_AFTER_CRC) else {
            return Ok(NextRecord::Damage("a record of an impossible length"));
        };
        if raw_length > MAX_RAW_RECORD_BYTES
            || body_length > raw_length
            || body_length as u64 > remaining - RECORD_HEAD_BYTES as u64
        {
            return Ok(NextRecord::Damage("a record of an impossible length"));
        }

        let mut body = vec![0; body_length];
        self.file.read_exact(&mut body)?;
        if record_crc(&head, &body) != head[CRC_FIELD] {
            return Ok(NextRecord::Damage("a record's checksum does not match"));
        }
        self.offset += (RECORD_HEAD_BYTES + body_length) as u64;
        let index = u64_at(INDEX_FIELD);
        Ok(NextRecord::Record(StoredRecord { index, stamp: u64_at(STAMP_FIELD), raw_length, head, body }))
    }
}

/// Passes the records with these indexes to `visit`, until that returns false. A damaged file is reported to
/// `suspect`.
pub(super) fn visit_records(
    journal: &JournalFiles,
    backfills: &Backfills,
    indexes: RangeInclusive<u64>,
    suspect: &dyn Fn(ScrubTarget),
    mut visit: impl FnMut(StoredRecord) -> Result<bool, Fault>,
) -> Result<(), Fault> {
    for Extent { segment, first, last, target } in
        journal.extents(backfills, *indexes.start(), *indexes.end())
    {
        let length = segment.length();
        let mut records =
            RecordReader::open(&segment.path, seek_offset(&segment, first)?.min(length), length)?;
        loop {
            let offset = records.offset;
            match records.next()? {
                NextRecord::End => break,
                NextRecord::Damage(what) => {
                    suspect(target);
                    return Err(damaged(journal, &segment, offset, what));
                }
                NextRecord::Record(record) if record.index < first => {}
                NextRecord::Record(record) if record.index > last => break,
                NextRecord::Record(record) => {
                    if !visit(record)? {
                        return Ok(());
                    }
                }
            }
        }
    }
    Ok(())
}

fn damaged(journal: &JournalFiles, segment: &Segment, offset: u64, what: &str) -> Fault {
    let hint =
        format!("other running nodes can mend this; without them: {}", corrupt("", "", &journal.dir).hint());
    Fault::corrupt(format!("{} at byte {offset}", segment.path.display()), what, hint)
}

/// The offset at which to begin reading for an index.
fn seek_offset(segment: &Segment, index: u64) -> Result<u64, Fault> {
    let offset_in = |seek_points: &[SeekPoint]| {
        let count = seek_points.partition_point(|point| point.index <= index);
        seek_points[..count].last().map_or(FIRST_RECORD_OFFSET, |point| point.offset)
    };
    let mut cached = segment.seek_points.lock();
    if let Some(seek_points) = &*cached {
        return Ok(offset_in(seek_points));
    }

    let scanned = scan(&segment.path, FIRST_RECORD_OFFSET, segment.length(), &mut |_| {})?;
    let offset = offset_in(&scanned.seek_points);
    // The seek points of a damaged segment end at the damage. They are not cached, because it will be
    // repaired.
    if scanned.damage.is_none() {
        *cached = Some(scanned.seek_points);
    }
    Ok(offset)
}

pub(crate) fn segment_path(dir: &Path, first: u64) -> PathBuf {
    dir.join(format!("{first:020}.seg"))
}

/// The first index of the segment with this file name. None for any other file.
pub(super) fn first_index_of(name: &str) -> Option<u64> {
    name.strip_suffix(".seg")?.parse().ok()
}

/// Replaces MARK atomically.
pub(crate) fn write_mark(dir: &Path, mark: &DurableMark) -> Result<(), Fault> {
    files::replace(&dir.join(MARK_FILE), &with_checksum(codec::encode(mark)))
}

/// Reads MARK. A new journal has none, which is the same as an empty one.
pub(crate) fn read_mark(dir: &Path) -> Result<DurableMark, Fault> {
    let path = dir.join(MARK_FILE);
    let Some(bytes) = files::read(&path)? else { return Ok(DurableMark::default()) };
    let damaged = |what: &str| corrupt(path.display(), what, dir);
    let body = strip_checksum(&bytes).map_err(damaged)?;
    codec::decode(body).map_err(|e| damaged(&e.to_string()))
}
