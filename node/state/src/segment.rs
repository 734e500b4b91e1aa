//! The segment files of the journal: their layout, and how they are opened and read. See `journal.rs`.

pub(crate) mod damage;

use crate::blocks::decompress_block;
use crate::files::{self, crc_of, strip_checksum, with_checksum};
use ledger::codec;
use parking_lot::{Mutex, RwLock};
use platform::fault::Fault;
use serde::{Deserialize, Serialize};
use std::fmt::Display;
use std::fs::File;
use std::io::{BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

pub(crate) const MARK_FILE: &str = "MARK";
pub(crate) const MAGIC: &[u8; 8] = b"GJJOURN1";
pub(crate) const SEGMENT_HEAD_BYTES: usize = 36;
pub(crate) const RECORD_HEAD_BYTES: usize = 28;
/// The largest entry. Real ones are much smaller.
pub(crate) const MAX_RAW_BYTES: usize = 256 << 20;
/// The distance between two points of the index in memory, in bytes of a segment.
pub(crate) const SEEK_POINT_INTERVAL: u64 = 256 << 10;

/// The content of MARK: the durable part of the journal, and its gaps.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Mark {
    /// The first index of the segment that was being written, or 0 if there was none.
    pub(crate) segment: u64,
    /// The durable length of that segment.
    pub(crate) length: u64,
    /// The last index that the journal covers.
    pub(crate) covered: u64,
    /// The first index of the oldest segment.
    pub(crate) oldest: u64,
    /// Ranges of entries that this node does not have, from and to inclusive.
    pub(crate) gaps: Vec<(u64, u64)>,
}

impl Mark {
    /// The durable part of a segment with this length. Nothing in one that began after MARK is known to be
    /// durable.
    pub(crate) fn durable_length(&self, first: u64, length: u64) -> u64 {
        match first {
            _ if first < self.segment => length,
            _ if first == self.segment => self.length,
            _ => 0,
        }
    }
}

/// A segment file.
pub(crate) struct Segment {
    pub(crate) path: PathBuf,
    pub(crate) first: u64,
    /// The length that readers may use.
    pub(crate) length: AtomicU64,
    /// The index and the position of some records, in order. None until a segment from before
    /// the start is read.
    pub(crate) seek_points: Mutex<Option<Vec<(u64, u64)>>>,
}

impl Segment {
    pub(crate) fn length(&self) -> u64 {
        self.length.load(Ordering::Acquire)
    }
}

/// An entry on its way to the file.
pub(crate) struct RawRecord {
    pub(crate) index: u64,
    pub(crate) stamp: u64,
    pub(crate) raw: Vec<u8>,
}

/// The files of the journal. The writer and the readers share this.
pub(crate) struct JournalFiles {
    pub(crate) dir: PathBuf,
    pub(crate) segments: RwLock<Vec<Arc<Segment>>>,
    /// Ranges of entries that this node does not have, from and to inclusive.
    pub(crate) gaps: RwLock<Vec<(u64, u64)>>,
    pub(crate) keep_bytes: Option<u64>,
    pub(crate) covered: AtomicU64,
}

impl JournalFiles {
    /// The last index that was appended or is known to be missing.
    pub(crate) fn covered(&self) -> u64 {
        self.covered.load(Ordering::Acquire)
    }
}

/// The fault for a damaged journal.
pub(crate) fn corrupt(place: impl Display, what: impl Into<String>, dir: &Path) -> Fault {
    let quarantine = dir.with_file_name("quarantine").join("journal");
    let hint = format!(
        "mv {} {}; start again: history before this is then read from another node",
        dir.display(),
        quarantine.display()
    );
    Fault::corrupt(place, what, hint)
}

/// Adds a gap. If it touches the last one, they become one.
pub(crate) fn add_gap(gaps: &mut Vec<(u64, u64)>, from: u64, to: u64) {
    match gaps.last_mut() {
        Some((_, last)) if *last + 1 >= from => *last = to.max(*last),
        _ => gaps.push((from, to)),
    }
}

/// The journal as it was found on disk.
pub(crate) struct OpenedJournal {
    pub(crate) mark: Mark,
    pub(crate) segments: Vec<Segment>,
    pub(crate) covered: u64,
}

/// Opens all segments. The content behind MARK is verified now. Older segments are verified by
/// their lengths, and by their content when they are read. `notes` gets what a crash has left, and `repairs` damage.
pub(crate) fn open_all(
    dir: &Path,
    notes: &mut Vec<String>,
    repairs: &mut Vec<String>,
) -> Result<OpenedJournal, Fault> {
    let mark = match read_mark(dir) {
        Err(damage @ Fault::Corrupt { .. }) => {
            repairs.push(format!("{}: written again from the segments", damage.without_hint()));
            damage::rebuild_mark(dir)?
        }
        mark => mark?,
    };
    let mut segments = Vec::new();
    let mut covered = mark.covered;
    let mut previous: Option<(u64, u64)> = None;
    let mut is_torn = false;
    for (first, path) in segment_files(dir, &mark)? {
        let place = path.display().to_string();
        let length = std::fs::metadata(&path).map_err(|e| Fault::io("look at file", &path, e))?.len();
        let durable = mark.durable_length(first, length);
        if is_torn {
            // The segment before ends early, so this one was never synced. The log has all its entries.
            notes.push(format!("journal: {place} lies behind a torn end and is dropped; the log replays it"));
            files::remove(&path)?;
            continue;
        }
        if length < durable {
            let what = format!("{length} bytes, but {durable} were durable");
            return Err(corrupt(format!("{place} at byte {length}"), what, dir));
        }
        if durable >= SEGMENT_HEAD_BYTES as u64 && read_head(&path, length)?.is_none() {
            repairs.push(format!(
                "{}: written again",
                damage::repair_head(&path, first, previous)?.without_hint()
            ));
        }
        let head = read_head(&path, length)?;
        let is_chained = head.is_some_and(|head| {
            head.first == first
                && previous.is_none_or(|previous| previous == (head.previous, head.previous_length))
        });
        if !is_chained && durable == 0 {
            notes.push(format!("journal: {place} was begun but not written; dropped, the log replays it"));
            files::remove(&path)?;
            is_torn = true;
            continue;
        }
        if !is_chained {
            let what = "a file before it is missing or has another length";
            return Err(corrupt(format!("{place} at byte 0"), what, dir));
        }
        if first < mark.segment {
            previous = Some((first, length));
            segments.push(Segment {
                path,
                first,
                length: AtomicU64::new(length),
                seek_points: Mutex::new(None),
            });
            continue;
        }
        // Damage before MARK is left to the readers.
        let scanned = scan(&path, (durable.max(SEGMENT_HEAD_BYTES as u64), length), &mut |_| {})?;
        if let Some((offset, what)) = scanned.damage {
            notes
                .push(format!("journal: {place} is cut at byte {offset} ({what}); the log replays the rest"));
            truncate(&path, offset)?;
            is_torn = true;
        }
        covered = covered.max(scanned.last);
        previous = Some((first, scanned.length));
        let seek_points =
            Mutex::new(Some(scanned.seek_points).filter(|_| durable <= SEGMENT_HEAD_BYTES as u64));
        segments.push(Segment { path, first, length: AtomicU64::new(scanned.length), seek_points });
    }
    files::sync_dir(dir)?;
    Ok(OpenedJournal { mark, segments, covered })
}

/// The segment files in order. It is an error if one that MARK names is missing.
fn segment_files(dir: &Path, mark: &Mark) -> Result<Vec<(u64, PathBuf)>, Fault> {
    let mut found = Vec::new();
    for (name, path) in files::list(dir)? {
        match name.strip_suffix(".seg").and_then(|digits| digits.parse().ok()) {
            Some(first) => found.push((first, path)),
            None if name == MARK_FILE => {}
            None if name == "MARK.tmp" => files::remove(&path)?,
            None => {
                let what = format!("it holds {name}, which is no part of a journal");
                return Err(Fault::wrong_directory(dir, what, format!("move {} elsewhere", path.display())));
            }
        }
    }
    let exists = |first: u64| first == 0 || found.iter().any(|(other, _)| *other == first);
    for first in [mark.oldest, mark.segment] {
        if !exists(first) {
            return Err(corrupt(segment_path(dir, first).display(), "the file is gone", dir));
        }
    }
    // These were being removed when the node stopped.
    for (_, path) in found.iter().filter(|(first, _)| *first < mark.oldest) {
        files::remove(path)?;
    }
    found.retain(|(first, _)| *first >= mark.oldest);
    Ok(found)
}

/// The head of a segment, after the one with this first index and length.
pub(crate) fn encode_head(first: u64, previous: (u64, u64)) -> Vec<u8> {
    with_checksum([*MAGIC, first.to_le_bytes(), previous.0.to_le_bytes(), previous.1.to_le_bytes()].concat())
}

struct SegmentHead {
    first: u64,
    previous: u64,
    previous_length: u64,
}

fn read_head(path: &Path, length: u64) -> Result<Option<SegmentHead>, Fault> {
    if length < SEGMENT_HEAD_BYTES as u64 {
        return Ok(None);
    }
    let mut bytes = [0; SEGMENT_HEAD_BYTES];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut bytes));
    read.map_err(|e| Fault::io("read journal", path, e))?;
    let Some(body) = strip_checksum(&bytes).ok().filter(|body| body.starts_with(MAGIC)) else {
        return Ok(None);
    };
    let word_at =
        |offset: usize| u64::from_le_bytes(body[offset..offset + 8].try_into().expect("eight bytes"));
    Ok(Some(SegmentHead { first: word_at(8), previous: word_at(16), previous_length: word_at(24) }))
}

struct ScanResult {
    last: u64,
    pub(crate) length: u64,
    seek_points: Vec<(u64, u64)>,
    /// The position and the reason at which reading stopped.
    damage: Option<(u64, &'static str)>,
}

/// Reads and verifies the records of a segment between two positions. `each` gets their indexes.
fn scan(path: &Path, (from, length): (u64, u64), visit: &mut dyn FnMut(u64)) -> Result<ScanResult, Fault> {
    let mut records = RecordReader::open(path, from, length)?;
    let mut scanned = ScanResult { last: 0, length: from, seek_points: Vec::new(), damage: None };
    loop {
        let offset = records.offset;
        match records.next()? {
            NextRecord::End => return Ok(scanned),
            NextRecord::Damage(what) => {
                scanned.damage = Some((offset, what));
                return Ok(scanned);
            }
            NextRecord::Record { index, .. } if index <= scanned.last => {
                scanned.damage = Some((offset, "an index that does not ascend"));
                return Ok(scanned);
            }
            NextRecord::Record { index, .. } => {
                if scanned.seek_points.last().is_none_or(|(_, point)| offset >= point + SEEK_POINT_INTERVAL) {
                    scanned.seek_points.push((index, offset));
                }
                visit(index);
                scanned.last = index;
                scanned.length = records.offset;
            }
        }
    }
}

struct RecordReader<R = BufReader<File>> {
    file: R,
    path: PathBuf,
    offset: u64,
    pub(crate) length: u64,
}

enum NextRecord {
    Record { index: u64, stamp: u64, raw_length: usize, body: Vec<u8> },
    End,
    Damage(&'static str),
}

impl RecordReader {
    fn open(path: &Path, offset: u64, length: u64) -> Result<RecordReader, Fault> {
        let mut file = File::open(path).map_err(|e| Fault::io("open journal", path, e))?;
        file.seek(SeekFrom::Start(offset)).map_err(|e| Fault::io("read journal", path, e))?;
        Ok(RecordReader::new(BufReader::with_capacity(256 << 10, file), path, offset, length))
    }
}

impl<R: Read> RecordReader<R> {
    fn new(file: R, path: &Path, offset: u64, length: u64) -> RecordReader<R> {
        RecordReader { file, path: path.to_path_buf(), offset, length }
    }

    fn next(&mut self) -> Result<NextRecord, Fault> {
        let remaining = self.length - self.offset;
        if remaining == 0 {
            return Ok(NextRecord::End);
        }
        if remaining < RECORD_HEAD_BYTES as u64 {
            return Ok(NextRecord::Damage("a record cut short"));
        }
        let mut head = [0; RECORD_HEAD_BYTES];
        self.read_exact(&mut head)?;
        let word_at =
            |offset: usize| u32::from_le_bytes(head[offset..offset + 4].try_into().expect("four bytes"));
        let length = word_at(0) as usize;
        let raw_length = word_at(24) as usize;
        let Some(body_length) = length.checked_sub(RECORD_HEAD_BYTES - 8) else {
            return Ok(NextRecord::Damage("a record of an impossible length"));
        };
        if raw_length > MAX_RAW_BYTES
            || body_length > raw_length
            || body_length as u64 > remaining - RECORD_HEAD_BYTES as u64
        {
            return Ok(NextRecord::Damage("a record of an impossible length"));
        }
        let mut body = vec![0; body_length];
        self.read_exact(&mut body)?;
        if crc_of(&[&head[..4], &head[8..], &body]) != head[4..8] {
            return Ok(NextRecord::Damage("a record's checksum does not match"));
        }
        self.offset += (RECORD_HEAD_BYTES + body_length) as u64;
        let u64_at =
            |offset: usize| u64::from_le_bytes(head[offset..offset + 8].try_into().expect("eight bytes"));
        Ok(NextRecord::Record { index: u64_at(8), stamp: u64_at(16), raw_length, body })
    }

    fn read_exact(&mut self, bytes: &mut [u8]) -> Result<(), Fault> {
        self.file.read_exact(bytes).map_err(|e| Fault::io("read journal", &self.path, e))
    }
}

/// Reads the entries between two indexes, up to this many uncompressed bytes. `doubt` gets the first index of a damaged
/// segment.
pub(crate) fn read(
    journal: &JournalFiles,
    (from, until): (u64, u64),
    max_bytes: usize,
    suspect: &dyn Fn(u64),
) -> Result<Vec<RawRecord>, Fault> {
    let mut found = Vec::new();
    let mut bytes = 0;
    let segments: Vec<Arc<Segment>> = journal.segments.read().clone();
    let start = segments.partition_point(|segment| segment.first <= from).saturating_sub(1);
    for segment in segments.iter().skip(start).take_while(|segment| segment.first <= until) {
        let length = segment.length();
        let mut records = RecordReader::open(&segment.path, seek_offset(segment, from)?, length)?;
        loop {
            let offset = records.offset;
            match records.next()? {
                NextRecord::End => break,
                NextRecord::Damage(what) => {
                    suspect(segment.first);
                    return Err(damaged(journal, segment, offset, what));
                }
                NextRecord::Record { index, .. } if index < from => {}
                NextRecord::Record { index, .. } if index > until => return Ok(found),
                NextRecord::Record { index, stamp, raw_length, body } => {
                    let raw = decompress_block(body, raw_length).ok_or_else(|| {
                        damaged(journal, segment, offset, "a record that does not decompress")
                    })?;
                    bytes += raw.len();
                    found.push(RawRecord { index, stamp, raw });
                    if bytes >= max_bytes {
                        return Ok(found);
                    }
                }
            }
        }
    }
    Ok(found)
}

fn damaged(journal: &JournalFiles, segment: &Segment, offset: u64, what: &str) -> Fault {
    let hint =
        format!("other running nodes can mend this; without them: {}", corrupt("", "", &journal.dir).hint());
    Fault::corrupt(format!("{} at byte {offset}", segment.path.display()), what, hint)
}

/// The position at which to begin reading for an index.
fn seek_offset(segment: &Segment, index: u64) -> Result<u64, Fault> {
    let mut cached = segment.seek_points.lock();
    // The points before damage lead a reader to it. They are not kept, because it will be mended.
    let scanned = cached
        .is_none()
        .then(|| scan(&segment.path, (SEGMENT_HEAD_BYTES as u64, segment.length()), &mut |_| {}));
    let scanned = scanned.transpose()?;
    if let Some(intact) = scanned.as_ref().filter(|scanned| scanned.damage.is_none()) {
        *cached = Some(intact.seek_points.clone());
    }
    let seek_points =
        scanned.as_ref().map(|scanned| &scanned.seek_points[..]).or(cached.as_deref()).unwrap_or_default();
    let position = seek_points.partition_point(|(first, _)| *first <= index);
    Ok(position.checked_sub(1).map_or(SEGMENT_HEAD_BYTES as u64, |position| seek_points[position].1))
}

pub(crate) fn segment_path(dir: &Path, first: u64) -> PathBuf {
    dir.join(format!("{first:020}.seg"))
}

fn truncate(path: &Path, length: u64) -> Result<(), Fault> {
    let cut = File::options().write(true).open(path).and_then(|file| {
        file.set_len(length)?;
        platform::sync_all(&file, path)
    });
    cut.map_err(|e| Fault::io("cut journal", path, e))
}

pub(crate) fn read_mark(dir: &Path) -> Result<Mark, Fault> {
    let path = dir.join(MARK_FILE);
    let Some(bytes) = files::read(&path)? else { return Ok(Mark::default()) };
    let damaged = |what: &str| corrupt(path.display(), what, dir);
    let body = strip_checksum(&bytes).map_err(damaged)?;
    codec::decode(body).map_err(|e| damaged(&e.to_string()))
}
