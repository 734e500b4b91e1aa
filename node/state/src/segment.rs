//! The segment files of the journal: their layout, and how they are opened and read. See `journal.rs`.

pub(crate) mod damage;

use crate::blocks::unpacked;
use crate::files::{self, crc_of, sealed, unsealed};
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

pub(crate) const MARK: &str = "MARK";
pub(crate) const MAGIC: &[u8; 8] = b"GJJOURN1";
pub(crate) const HEAD: usize = 36;
pub(crate) const RECORD_HEAD: usize = 28;
/// The largest entry. Real ones are much smaller.
pub(crate) const RAW_MAX: usize = 256 << 20;
/// The distance between two points of the index in memory, in bytes of a segment.
pub(crate) const POINT_EVERY: u64 = 256 << 10;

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
    pub(crate) fn durable(&self, first: u64, length: u64) -> u64 {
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
    pub(crate) points: Mutex<Option<Vec<(u64, u64)>>>,
}

impl Segment {
    pub(crate) fn length(&self) -> u64 {
        self.length.load(Ordering::Acquire)
    }
}

/// An entry on its way to the file.
pub(crate) struct Blob {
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
    let aside = dir.with_file_name("quarantine").join("journal");
    let hint = format!(
        "mv {} {}; start again: history before this is then read from another node",
        dir.display(),
        aside.display()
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
pub(crate) struct Opened {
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
) -> Result<Opened, Fault> {
    let mark = match read_mark(dir) {
        Err(damage @ Fault::Corrupt { .. }) => {
            repairs.push(format!("{}: written again from the segments", damage.without_hint()));
            damage::mend_mark(dir)?
        }
        mark => mark?,
    };
    let mut segments = Vec::new();
    let mut covered = mark.covered;
    let mut before: Option<(u64, u64)> = None;
    let mut torn = false;
    for (first, path) in segment_files(dir, &mark)? {
        let place = path.display().to_string();
        let length = std::fs::metadata(&path).map_err(|e| Fault::io("look at file", &path, e))?.len();
        let whole = mark.durable(first, length);
        if torn {
            // The segment before ends early, so this one was never synced. The log has all its entries.
            notes.push(format!("journal: {place} lies behind a torn end and is dropped; the log replays it"));
            files::remove(&path)?;
            continue;
        }
        if length < whole {
            let what = format!("{length} bytes, but {whole} were durable");
            return Err(corrupt(format!("{place} at byte {length}"), what, dir));
        }
        if whole >= HEAD as u64 && read_head(&path, length)?.is_none() {
            repairs
                .push(format!("{}: written again", damage::mend_head(&path, first, before)?.without_hint()));
        }
        let head = read_head(&path, length)?;
        let chained = head.is_some_and(|head| {
            head.first == first && before.is_none_or(|before| before == (head.before, head.before_length))
        });
        if !chained && whole == 0 {
            notes.push(format!("journal: {place} was begun but not written; dropped, the log replays it"));
            files::remove(&path)?;
            torn = true;
            continue;
        }
        if !chained {
            let what = "a file before it is missing or has another length";
            return Err(corrupt(format!("{place} at byte 0"), what, dir));
        }
        if first < mark.segment {
            before = Some((first, length));
            segments.push(Segment { path, first, length: AtomicU64::new(length), points: Mutex::new(None) });
            continue;
        }
        // Damage before MARK is left to the readers.
        let walked = walk(&path, (whole.max(HEAD as u64), length), &mut |_| {})?;
        if let Some((at, what)) = walked.damage {
            notes.push(format!("journal: {place} is cut at byte {at} ({what}); the log replays the rest"));
            truncate(&path, at)?;
            torn = true;
        }
        covered = covered.max(walked.last);
        before = Some((first, walked.length));
        let points = Mutex::new(Some(walked.points).filter(|_| whole <= HEAD as u64));
        segments.push(Segment { path, first, length: AtomicU64::new(walked.length), points });
    }
    files::sync_dir(dir)?;
    Ok(Opened { mark, segments, covered })
}

/// The segment files in order. It is an error if one that MARK names is missing.
fn segment_files(dir: &Path, mark: &Mark) -> Result<Vec<(u64, PathBuf)>, Fault> {
    let mut found = Vec::new();
    for (name, path) in files::list(dir)? {
        match name.strip_suffix(".seg").and_then(|digits| digits.parse().ok()) {
            Some(first) => found.push((first, path)),
            None if name == MARK => {}
            None if name == "MARK.tmp" => files::remove(&path)?,
            None => {
                let what = format!("it holds {name}, which is no part of a journal");
                return Err(Fault::wrong_directory(dir, what, format!("move {} elsewhere", path.display())));
            }
        }
    }
    let known = |first: u64| first == 0 || found.iter().any(|(other, _)| *other == first);
    for first in [mark.oldest, mark.segment] {
        if !known(first) {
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
pub(crate) fn head(first: u64, before: (u64, u64)) -> Vec<u8> {
    sealed([*MAGIC, first.to_le_bytes(), before.0.to_le_bytes(), before.1.to_le_bytes()].concat())
}

struct SegmentHead {
    first: u64,
    before: u64,
    before_length: u64,
}

fn read_head(path: &Path, length: u64) -> Result<Option<SegmentHead>, Fault> {
    if length < HEAD as u64 {
        return Ok(None);
    }
    let mut bytes = [0; HEAD];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut bytes));
    read.map_err(|e| Fault::io("read journal", path, e))?;
    let Some(body) = unsealed(&bytes).ok().filter(|body| body.starts_with(MAGIC)) else { return Ok(None) };
    let word = |at: usize| u64::from_le_bytes(body[at..at + 8].try_into().expect("eight bytes"));
    Ok(Some(SegmentHead { first: word(8), before: word(16), before_length: word(24) }))
}

struct Walked {
    last: u64,
    pub(crate) length: u64,
    points: Vec<(u64, u64)>,
    /// The position and the reason at which reading stopped.
    damage: Option<(u64, &'static str)>,
}

/// Reads and verifies the records of a segment between two positions. `each` gets their indexes.
fn walk(path: &Path, (from, length): (u64, u64), each: &mut dyn FnMut(u64)) -> Result<Walked, Fault> {
    let mut records = Records::open(path, from, length)?;
    let mut walked = Walked { last: 0, length: from, points: Vec::new(), damage: None };
    loop {
        let at = records.at;
        match records.next()? {
            Step::End => return Ok(walked),
            Step::Damage(what) => {
                walked.damage = Some((at, what));
                return Ok(walked);
            }
            Step::Record { index, .. } if index <= walked.last => {
                walked.damage = Some((at, "an index that does not ascend"));
                return Ok(walked);
            }
            Step::Record { index, .. } => {
                if walked.points.last().is_none_or(|(_, point)| at >= point + POINT_EVERY) {
                    walked.points.push((index, at));
                }
                each(index);
                walked.last = index;
                walked.length = records.at;
            }
        }
    }
}

struct Records<R = BufReader<File>> {
    file: R,
    path: PathBuf,
    at: u64,
    pub(crate) length: u64,
}

enum Step {
    Record { index: u64, stamp: u64, raw_length: usize, body: Vec<u8> },
    End,
    Damage(&'static str),
}

impl Records {
    fn open(path: &Path, at: u64, length: u64) -> Result<Records, Fault> {
        let mut file = File::open(path).map_err(|e| Fault::io("open journal", path, e))?;
        file.seek(SeekFrom::Start(at)).map_err(|e| Fault::io("read journal", path, e))?;
        Ok(Records::of(BufReader::with_capacity(256 << 10, file), path, at, length))
    }
}

impl<R: Read> Records<R> {
    fn of(file: R, path: &Path, at: u64, length: u64) -> Records<R> {
        Records { file, path: path.to_path_buf(), at, length }
    }

    fn next(&mut self) -> Result<Step, Fault> {
        let left = self.length - self.at;
        if left == 0 {
            return Ok(Step::End);
        }
        if left < RECORD_HEAD as u64 {
            return Ok(Step::Damage("a record cut short"));
        }
        let mut head = [0; RECORD_HEAD];
        self.fill(&mut head)?;
        let word = |at: usize| u32::from_le_bytes(head[at..at + 4].try_into().expect("four bytes"));
        let length = word(0) as usize;
        let raw_length = word(24) as usize;
        let Some(body_length) = length.checked_sub(RECORD_HEAD - 8) else {
            return Ok(Step::Damage("a record of an impossible length"));
        };
        if raw_length > RAW_MAX || body_length > raw_length || body_length as u64 > left - RECORD_HEAD as u64
        {
            return Ok(Step::Damage("a record of an impossible length"));
        }
        let mut body = vec![0; body_length];
        self.fill(&mut body)?;
        if crc_of(&[&head[..4], &head[8..], &body]) != head[4..8] {
            return Ok(Step::Damage("a record's checksum does not match"));
        }
        self.at += (RECORD_HEAD + body_length) as u64;
        let long = |at: usize| u64::from_le_bytes(head[at..at + 8].try_into().expect("eight bytes"));
        Ok(Step::Record { index: long(8), stamp: long(16), raw_length, body })
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), Fault> {
        self.file.read_exact(bytes).map_err(|e| Fault::io("read journal", &self.path, e))
    }
}

/// Reads the entries between two indexes, up to this many uncompressed bytes. `doubt` gets the first index of a damaged
/// segment.
pub(crate) fn read(
    shared: &JournalFiles,
    (from, until): (u64, u64),
    most: usize,
    doubt: &dyn Fn(u64),
) -> Result<Vec<Blob>, Fault> {
    let mut blobs = Vec::new();
    let mut bytes = 0;
    let segments: Vec<Arc<Segment>> = shared.segments.read().clone();
    let start = segments.partition_point(|segment| segment.first <= from).saturating_sub(1);
    for segment in segments.iter().skip(start).take_while(|segment| segment.first <= until) {
        let length = segment.length();
        let mut records = Records::open(&segment.path, offset_of(segment, from)?, length)?;
        loop {
            let at = records.at;
            match records.next()? {
                Step::End => break,
                Step::Damage(what) => {
                    doubt(segment.first);
                    return Err(damaged(shared, segment, at, what));
                }
                Step::Record { index, .. } if index < from => {}
                Step::Record { index, .. } if index > until => return Ok(blobs),
                Step::Record { index, stamp, raw_length, body } => {
                    let raw = unpacked(body, raw_length)
                        .ok_or_else(|| damaged(shared, segment, at, "a record that does not decompress"))?;
                    bytes += raw.len();
                    blobs.push(Blob { index, stamp, raw });
                    if bytes >= most {
                        return Ok(blobs);
                    }
                }
            }
        }
    }
    Ok(blobs)
}

fn damaged(shared: &JournalFiles, segment: &Segment, at: u64, what: &str) -> Fault {
    let hint =
        format!("other running nodes can mend this; without them: {}", corrupt("", "", &shared.dir).hint());
    Fault::corrupt(format!("{} at byte {at}", segment.path.display()), what, hint)
}

/// The position at which to begin reading for an index.
fn offset_of(segment: &Segment, index: u64) -> Result<u64, Fault> {
    let mut known = segment.points.lock();
    // The points before damage lead a reader to it. They are not kept, because it will be mended.
    let walked = known.is_none().then(|| walk(&segment.path, (HEAD as u64, segment.length()), &mut |_| {}));
    let walked = walked.transpose()?;
    if let Some(whole) = walked.as_ref().filter(|walked| walked.damage.is_none()) {
        *known = Some(whole.points.clone());
    }
    let points = walked.as_ref().map(|walked| &walked.points[..]).or(known.as_deref()).unwrap_or_default();
    let place = points.partition_point(|(first, _)| *first <= index);
    Ok(place.checked_sub(1).map_or(HEAD as u64, |place| points[place].1))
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
    let path = dir.join(MARK);
    let Some(bytes) = files::read(&path)? else { return Ok(Mark::default()) };
    let damaged = |what: &str| corrupt(path.display(), what, dir);
    let body = unsealed(&bytes).map_err(damaged)?;
    codec::decode(body).map_err(|e| damaged(&e.to_string()))
}
