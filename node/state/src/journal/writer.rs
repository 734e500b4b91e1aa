//! Appends records to the journal, rotates and prunes its segments, and writes MARK. `journal.rs` shows the
//! layout.

use super::segment::{
    BUFFER_BYTES, DurableMark, FIRST_RECORD_OFFSET, Gap, JournalFiles, RawRecord, Segment, SegmentEnd,
    add_gap, add_seek_point, encode_head, segment_path, write_mark,
};
use crate::files;
use host::fault::Fault;
use std::fs::File;
use std::io::{BufWriter, Seek, SeekFrom, Write};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Smaller entries are not compressed.
const MIN_BYTES_TO_COMPRESS: usize = 1 << 10;
/// The level of zstd. Level 1 saves two thirds of the space, at about 400 MB/s.
const ZSTD_LEVEL: i32 = 1;

/// Writes segments. Only the journal's thread uses it.
pub(crate) struct SegmentWriter {
    files: Arc<JournalFiles>,
    compressor: zstd::bulk::Compressor<'static>,
    active: Option<ActiveSegment>,
    /// True after a gap, or if the end of the segment is unreadable. The next entry begins a new segment.
    needs_new_segment: bool,
    /// The last index that was written or is known to be missing.
    last_index: u64,
}

/// The segment to which records are appended.
struct ActiveSegment {
    segment: Arc<Segment>,
    file: BufWriter<File>,
    /// Its length, including the bytes that are not flushed yet.
    length: u64,
}

impl SegmentWriter {
    pub(crate) fn new(files: Arc<JournalFiles>) -> Result<SegmentWriter, Fault> {
        let compressor =
            zstd::bulk::Compressor::new(ZSTD_LEVEL).map_err(|e| Fault::io("start zstd", &files.dir, e))?;
        let last = files.segments.read().last().cloned();
        let last_index = files.covered();
        let mut writer =
            SegmentWriter { files, compressor, active: None, needs_new_segment: false, last_index };
        if let Some(segment) = last {
            let io_fault = |e| Fault::io("open journal", &segment.path, e);
            let mut file = File::options().read(true).write(true).open(&segment.path).map_err(io_fault)?;
            let length = segment.length();
            file.seek(SeekFrom::Start(length)).map_err(io_fault)?;
            let ends_in_gap = writer.files.gaps.read().last().is_some_and(|gap| gap.last == last_index);
            // A write into an unreadable sector would fail.
            let is_end_readable = host::read_exact_at(&file, &segment.path, &mut [0], length - 1).is_ok();
            writer.needs_new_segment = segment.first <= last_index && (ends_in_gap || !is_end_readable);
            writer.active =
                Some(ActiveSegment { segment: segment.clone(), file: buffered_writer(file), length });
        }
        Ok(writer)
    }

    pub(crate) fn append(&mut self, record: &RawRecord) -> Result<(), Fault> {
        let is_full = self.active.as_ref().is_none_or(|active| active.length >= self.files.segment_bytes);
        if is_full || self.needs_new_segment {
            self.rotate(record.index)?;
        }
        let mut compressed = None;
        if record.raw.len() >= MIN_BYTES_TO_COMPRESS {
            let result = self.compressor.compress(&record.raw);
            compressed = Some(result.map_err(|e| Fault::io("compress entry", &self.files.dir, e))?);
        }
        let body = match &compressed {
            Some(compressed) if compressed.len() < record.raw.len() => compressed,
            _ => &record.raw,
        };
        let head = record.encode_head(body);

        // Readers see the record after the next flush.
        let active = self.active.as_mut().expect("rotate() opens a segment");
        let write = active.file.write_all(&head).and_then(|()| active.file.write_all(body));
        write.map_err(|e| Fault::io("write journal", &active.segment.path, e))?;
        if let Some(seek_points) = active.segment.seek_points.lock().as_mut() {
            add_seek_point(seek_points, record.index, active.length);
        }
        active.length += (head.len() + body.len()) as u64;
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

    /// Makes all entries durable, and records this in MARK. Prunes the segments that are no longer kept.
    pub(crate) fn sync(&mut self, covered: u64) -> Result<(), Fault> {
        self.sync_file()?;
        let segments = self.files.segments.read().clone();
        let expired = self.files.update_expired_index();
        let closed = &segments[..segments.len().saturating_sub(1)];
        let pruned = closed.partition_point(|segment| Some(segment.first) <= expired);
        let oldest = segments.get(pruned).map_or(0, |segment| segment.first);
        if pruned > 0 {
            let mut gaps = self.files.gaps.write();
            gaps.retain(|gap| gap.last >= oldest);
            gaps.insert(0, Gap { first: 1, last: oldest - 1 });
        }
        // A state that is being rebuilt lags behind its journal for a while. The covered index must not
        // decrease then, because the journal would get the same entries twice.
        self.write_mark(covered.max(self.last_index), oldest)?;
        if pruned > 0 {
            self.files.segments.write().drain(..pruned);
            for segment in &segments[..pruned] {
                files::remove(&segment.path)?;
            }
        }
        self.files.prune_backfills(expired)
    }

    /// Marks all entries after the covered ones, up to and including `last`, as a gap.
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
        host::sync_data(active.file.get_ref(), &active.segment.path)
            .map_err(|e| Fault::io("sync journal", &active.segment.path, e))
    }

    /// The end of the active segment, or zeros if there is none.
    fn active_segment_end(&self) -> SegmentEnd {
        match &self.active {
            Some(active) => SegmentEnd { first: active.segment.first, length: active.length },
            None => SegmentEnd::default(),
        }
    }

    fn write_mark(&self, covered: u64, oldest: u64) -> Result<(), Fault> {
        let end = self.active_segment_end();
        let gaps = self.files.gaps.read().clone();
        write_mark(
            &self.files.dir,
            &DurableMark { segment: end.first, length: end.length, covered, oldest, gaps },
        )
    }

    /// Syncs the active segment, and begins a new one with this first index.
    fn rotate(&mut self, first: u64) -> Result<(), Fault> {
        self.sync_file()?;
        self.needs_new_segment = false;
        let path = segment_path(&self.files.dir, first);
        let head = encode_head(first, self.active_segment_end());
        let file = File::create(&path).and_then(|mut file| file.write_all(&head).map(|()| file));
        let file = file.map_err(|e| Fault::io("create journal", &path, e))?;
        files::sync_dir(&self.files.dir)?;
        let segment = Arc::new(Segment::new(path, first, FIRST_RECORD_OFFSET, Some(Vec::new())));
        self.files.segments.write().push(segment.clone());
        self.active =
            Some(ActiveSegment { segment, file: buffered_writer(file), length: FIRST_RECORD_OFFSET });
        Ok(())
    }
}

fn buffered_writer(file: File) -> BufWriter<File> {
    BufWriter::with_capacity(BUFFER_BYTES, file)
}
