//! Writes the segments of the journal and MARK. See `journal.rs`.

use crate::files::{self, crc_of, with_checksum};
use crate::segment::{
    JournalFiles, MARK_FILE, Mark, RECORD_HEAD_BYTES, RawRecord, SEEK_POINT_INTERVAL, SEGMENT_HEAD_BYTES,
    Segment, add_gap, encode_head, segment_path,
};
use ledger::codec;
use platform::fault::Fault;
use std::fs::File;
use std::io::{BufWriter, Seek, SeekFrom, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Smaller entries are not compressed.
const MIN_COMPRESSED_BYTES: usize = 1 << 10;
/// The level of zstd. Level 1 saves two thirds of the space, at about 400 MB/s.
const ZSTD_LEVEL: i32 = 1;

/// Writes segments. Only the journal's thread uses it.
pub(crate) struct SegmentWriter {
    files: Arc<JournalFiles>,
    segment_bytes: u64,
    compressor: zstd::bulk::Compressor<'static>,
    active: Option<ActiveSegment>,
    /// True after a gap. The next entry begins a new segment.
    needs_new_segment: bool,
    /// The last index that was written or is known to be missing.
    last_index: u64,
}

struct ActiveSegment {
    segment: Arc<Segment>,
    file: BufWriter<File>,
    length: u64,
}

impl SegmentWriter {
    pub(crate) fn new(files: Arc<JournalFiles>, segment_bytes: u64) -> Result<SegmentWriter, Fault> {
        let compressor =
            zstd::bulk::Compressor::new(ZSTD_LEVEL).map_err(|e| Fault::io("start zstd", &files.dir, e))?;
        let last = files.segments.read().last().cloned();
        let last_index = files.covered();
        let mut writer = SegmentWriter {
            files,
            segment_bytes,
            compressor,
            active: None,
            needs_new_segment: false,
            last_index,
        };
        if let Some(segment) = last {
            let io_fault = |e| Fault::io("open journal", &segment.path, e);
            let mut file = File::options().write(true).open(&segment.path).map_err(io_fault)?;
            let length = segment.length();
            file.seek(SeekFrom::Start(length)).map_err(io_fault)?;
            writer.active = Some(ActiveSegment { segment: segment.clone(), file: buffered(file), length });
        }
        Ok(writer)
    }

    pub(crate) fn append(&mut self, record: &RawRecord) -> Result<(), Fault> {
        let is_full = self.active.as_ref().is_none_or(|active| active.length >= self.segment_bytes);
        if is_full || self.needs_new_segment {
            self.rotate(record.index)?;
        }
        let compressed = match record.raw.len() >= MIN_COMPRESSED_BYTES {
            true => self.compressor.compress(&record.raw),
            false => Ok(Vec::new()),
        };
        let compressed = compressed.map_err(|e| Fault::io("compress entry", &self.files.dir, e))?;
        let body = if compressed.is_empty() || compressed.len() >= record.raw.len() {
            &record.raw
        } else {
            &compressed
        };
        let mut head = [0; RECORD_HEAD_BYTES];
        let length = u32::try_from(RECORD_HEAD_BYTES - 8 + body.len()).expect("an entry is far below 4 GiB");
        let raw_length = u32::try_from(record.raw.len()).expect("an entry is far below 4 GiB");
        head[..4].copy_from_slice(&length.to_le_bytes());
        head[8..16].copy_from_slice(&record.index.to_le_bytes());
        head[16..24].copy_from_slice(&record.stamp.to_le_bytes());
        head[24..].copy_from_slice(&raw_length.to_le_bytes());
        let crc = crc_of(&[&head[..4], &head[8..], body]);
        head[4..8].copy_from_slice(&crc);
        let active = self.active.as_mut().expect("rotate() opens a segment");
        let write = active.file.write_all(&head).and_then(|()| active.file.write_all(body));
        write.map_err(|e| Fault::io("write journal", &active.segment.path, e))?;
        if let Some(points) = active.segment.seek_points.lock().as_mut()
            && points.last().is_none_or(|(_, at)| active.length >= at + SEEK_POINT_INTERVAL)
        {
            points.push((record.index, active.length));
        }
        active.length += (RECORD_HEAD_BYTES + body.len()) as u64;
        self.last_index = record.index;
        Ok(())
    }

    /// Passes all entries to the operating system, so that readers can see them.
    pub(crate) fn flush(&mut self) -> Result<(), Fault> {
        let Some(active) = &mut self.active else { return Ok(()) };
        active.file.flush().map_err(|e| Fault::io("write journal", &active.segment.path, e))?;
        active.segment.length.store(active.length, Ordering::Release);
        Ok(())
    }

    /// Makes all entries durable, and notes this in MARK. Removes segments that are no longer kept.
    pub(crate) fn sync(&mut self, covered: u64) -> Result<(), Fault> {
        self.sync_file()?;
        let pruned = self.prunable();
        let segments = self.files.segments.read().clone();
        let oldest = segments.get(pruned).map_or(0, |segment| segment.first);
        if let Some(oldest_kept) = segments.get(pruned).filter(|_| pruned > 0) {
            let mut gaps = self.files.gaps.write();
            gaps.retain(|(_, to)| *to >= oldest_kept.first);
            gaps.insert(0, (1, oldest_kept.first - 1));
        }
        // A state that is being rebuilt is behind its journal for a while. The covered index must not
        // decrease then, because the journal would get the same entries twice.
        self.write_mark(covered.max(self.last_index), oldest)?;
        if pruned > 0 {
            self.files.segments.write().drain(..pruned);
            for segment in &segments[..pruned] {
                files::remove(&segment.path)?;
            }
        }
        Ok(())
    }

    /// Marks all entries from the last one up to `upto` as missing.
    pub(crate) fn mark_missing(&mut self, last: u64) -> Result<(), Fault> {
        self.sync_file()?;
        add_gap(&mut self.files.gaps.write(), self.files.covered() + 1, last);
        self.needs_new_segment = true;
        self.last_index = last;
        let oldest = self.files.segments.read().first().map_or(0, |segment| segment.first);
        self.write_mark(last, oldest)
    }

    fn sync_file(&mut self) -> Result<(), Fault> {
        self.flush()?;
        let Some(active) = &self.active else { return Ok(()) };
        platform::sync_data(active.file.get_ref(), &active.segment.path)
            .map_err(|e| Fault::io("sync journal", &active.segment.path, e))
    }

    /// The number of old segments that are no longer kept.
    fn prunable(&self) -> usize {
        let Some(keep_bytes) = self.files.keep_bytes else { return 0 };
        let segments = self.files.segments.read();
        let mut kept_bytes = 0;
        let newest_first = segments.iter().rev().skip(1);
        let within = newest_first.take_while(|segment| {
            kept_bytes += segment.length();
            kept_bytes <= keep_bytes
        });
        segments.len().saturating_sub(1 + within.count())
    }

    fn write_mark(&self, covered: u64, oldest: u64) -> Result<(), Fault> {
        let (segment, length) =
            self.active.as_ref().map_or((0, 0), |active| (active.segment.first, active.length));
        let mark = Mark { segment, length, covered, oldest, gaps: self.files.gaps.read().clone() };
        files::replace(&self.files.dir.join(MARK_FILE), &with_checksum(codec::encode(&mark)))
    }

    fn rotate(&mut self, first: u64) -> Result<(), Fault> {
        self.sync_file()?;
        self.needs_new_segment = false;
        let previous = self.active.as_ref().map_or((0, 0), |active| (active.segment.first, active.length));
        let path = segment_path(&self.files.dir, first);
        let head = encode_head(first, previous);
        let file = File::create(&path).and_then(|mut file| file.write_all(&head).map(|()| file));
        let file = file.map_err(|e| Fault::io("create journal", &path, e))?;
        files::sync_dir(&self.files.dir)?;
        let segment = Arc::new(Segment {
            path,
            first,
            length: AtomicU64::new(SEGMENT_HEAD_BYTES as u64),
            seek_points: parking_lot::Mutex::new(Some(Vec::new())),
        });
        self.files.segments.write().push(segment.clone());
        self.active =
            Some(ActiveSegment { segment, file: buffered(file), length: SEGMENT_HEAD_BYTES as u64 });
        Ok(())
    }
}

fn buffered(file: File) -> BufWriter<File> {
    BufWriter::with_capacity(256 << 10, file)
}
