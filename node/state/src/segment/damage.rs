//! Finds damage in the journal, and mends it.
//!
//! All nodes store the same records. So those of another node are written over the damaged ones, if they end exactly where
//! an undamaged one begins. A head follows from the segment before it, and MARK from all segments.

use super::{
    JournalFiles, MARK_FILE, Mark, NextRecord, RecordReader, SEGMENT_HEAD_BYTES, Segment, add_gap, corrupt,
    encode_head, read_head, scan,
};
use crate::files::{self, with_checksum};
use crate::mending::{RepairRequest, Repairs, ScrubStep};
use ledger::codec;
use platform::fault::Fault;
use std::fs::File;
use std::io::Cursor;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

/// The bytes that are read in one step.
const SCRUB_STEP_BYTES: u64 = 256 << 10;

/// The first index and the length of the segment before another one, if there is one.
type PreviousSegment = Option<(u64, u64)>;

/// The scrubbing of a segment.
pub(crate) struct SegmentScrub {
    first: u64,
    /// The position of the next record, and the lowest index that it can have.
    next: (u64, u64),
    /// The segment, from the report of damage at that position until it is mended.
    damaged: Option<Arc<Segment>>,
}

impl SegmentScrub {
    pub(crate) fn new(first: u64) -> SegmentScrub {
        SegmentScrub { first, next: (0, first), damaged: None }
    }

    pub(crate) fn step(&mut self, journal: &JournalFiles, repairs: &Repairs) -> Result<ScrubStep, Fault> {
        let found = journal.segment_with_previous(self.first).filter(|_| self.damaged.is_none());
        let Some((segment, previous)) = found else { return Ok(ScrubStep::Done) };
        let read = self.read(journal, segment, previous, repairs);
        // An old segment may be removed meanwhile.
        read.or_else(|fault| {
            journal.segment_with_previous(self.first).map_or(Ok(ScrubStep::Done), |_| Err(fault))
        })
    }

    fn read(
        &mut self,
        journal: &JournalFiles,
        segment: Arc<Segment>,
        previous: PreviousSegment,
        repairs: &Repairs,
    ) -> Result<ScrubStep, Fault> {
        let length = segment.length();
        if self.next.0 == 0 {
            if read_head(&segment.path, length)?.is_none() {
                repairs.record(&repair_head(&segment.path, self.first, previous)?, "written again");
            }
            self.next.0 = SEGMENT_HEAD_BYTES as u64;
        }
        let from = self.next.0;
        let mut records = RecordReader::open(&segment.path, from, length)?;
        while self.next.0 < from + SCRUB_STEP_BYTES {
            match records.next()? {
                NextRecord::End if self.next.0 == from => return Ok(ScrubStep::Done),
                NextRecord::End => break,
                NextRecord::Record { index, .. } => self.next = (records.offset, index + 1),
                NextRecord::Damage(what) => {
                    let damage = super::damaged(journal, &segment, self.next.0, what);
                    self.next.1 = journal.gap_end(self.next.1).map_or(self.next.1, |last| last + 1);
                    self.damaged = Some(segment);
                    return Ok(ScrubStep::NeedsPeer(RepairRequest::JournalRecords(self.next.1), damage));
                }
            }
        }
        Ok(ScrubStep::Read(self.next.0 - from))
    }

    /// Writes the first of another node's records over the damage. Returns false if they do not fit.
    pub(crate) fn repair(&mut self, peer_bytes: &[u8]) -> Result<bool, Fault> {
        let Some(segment) = self.damaged.clone() else { return Ok(false) };
        let (offset, mut lowest) = self.next;
        let length = segment.length();
        let mut records = RecordReader::new(
            Cursor::new(peer_bytes),
            &segment.path,
            0,
            (length - offset).min(peer_bytes.len() as u64),
        );
        while let NextRecord::Record { index, .. } = records.next()? {
            if index < lowest {
                break;
            }
            lowest = index + 1;
            let fits = match RecordReader::open(&segment.path, offset + records.offset, length)?.next()? {
                NextRecord::Record { index, .. } => index >= lowest,
                NextRecord::End => true,
                NextRecord::Damage(_) => false,
            };
            if fits {
                files::overwrite(&segment.path, offset, &peer_bytes[..records.offset as usize])?;
                self.damaged = None;
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl JournalFiles {
    /// A segment, and the one before it.
    fn segment_with_previous(&self, first: u64) -> Option<(Arc<Segment>, PreviousSegment)> {
        let segments = self.segments.read();
        let position = segments.binary_search_by_key(&first, |segment| segment.first).ok()?;
        let previous = segments[..position].last().map(|previous| (previous.first, previous.length()));
        Some((segments[position].clone(), previous))
    }

    /// The end of the gap in which an index lies.
    fn gap_end(&self, index: u64) -> Option<u64> {
        self.gaps.read().iter().find(|(from, to)| (*from..=*to).contains(&index)).map(|(_, to)| *to)
    }

    /// The stored records from an index on, about so many bytes. They end before a gap, and before damage.
    pub(crate) fn read_for_peer(&self, from: u64, max_bytes: usize) -> Result<Vec<u8>, Fault> {
        let until = self.gaps.read().iter().find(|(_, to)| *to >= from).map_or(u64::MAX, |(first, _)| *first);
        let segments = self.segments.read().clone();
        let start = segments.partition_point(|segment| segment.first <= from).saturating_sub(1);
        let mut stored = Vec::new();
        for segment in &segments[start..] {
            let offset = super::seek_offset(segment, from)?;
            let mut records = RecordReader::open(&segment.path, offset, segment.length())?;
            loop {
                let offset = records.offset;
                match records.next()? {
                    NextRecord::End => break,
                    NextRecord::Record { index, .. } if index < from => {}
                    NextRecord::Record { index, .. } if index < until && stored.len() < max_bytes => {
                        let start = stored.len();
                        stored.resize(start + (records.offset - offset) as usize, 0); // a record is far below 4 GiB
                        let read = records.file.get_ref().read_exact_at(&mut stored[start..], offset);
                        read.map_err(|e| Fault::io("read journal", &segment.path, e))?;
                    }
                    NextRecord::Record { .. } | NextRecord::Damage(_) => return Ok(stored),
                }
            }
        }
        Ok(stored)
    }
}

/// Writes the head of a segment again. Returns the damage.
pub(super) fn repair_head(path: &Path, first: u64, previous: PreviousSegment) -> Result<Fault, Fault> {
    files::overwrite(path, 0, &encode_head(first, previous.unwrap_or_default()))?;
    Ok(corrupt(format!("{} at byte 0", path.display()), "its head is damaged", path))
}

/// Writes MARK from the segments. Only MARK knew which of the indexes without a record are gaps, so all count as such.
pub(super) fn rebuild_mark(dir: &Path) -> Result<Mark, Fault> {
    // The first entry of a cluster has no transactions.
    let mut mark = Mark { covered: 1, ..Mark::default() };
    for (name, path) in files::list(dir)? {
        let Some(first) = name.strip_suffix(".seg").and_then(|digits| digits.parse().ok()) else { continue };
        let file = File::open(&path).and_then(|file| platform::sync_data(&file, &path).and(file.metadata()));
        let length = file.map_err(|e| Fault::io("sync journal", &path, e))?.len();
        let scanned =
            scan(&path, (SEGMENT_HEAD_BYTES as u64, length.max(SEGMENT_HEAD_BYTES as u64)), &mut |index| {
                if index > mark.covered + 1 {
                    add_gap(&mut mark.gaps, mark.covered + 1, index - 1);
                }
                mark.covered = mark.covered.max(index);
            })?;
        if scanned.last > 0 {
            mark.oldest = if mark.segment == 0 { first } else { mark.oldest };
            mark.segment = first;
            mark.length = scanned.length;
        }
    }
    mark.covered = if mark.segment == 0 { 0 } else { mark.covered };
    files::replace(&dir.join(MARK_FILE), &with_checksum(codec::encode(&mark)))?;
    Ok(mark)
}
