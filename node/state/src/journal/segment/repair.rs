//! Scrubs the segments of the journal, and repairs them.
//!
//! All nodes store the same records. So the records of a peer are written over the damaged ones, if they end exactly where
//! an intact record begins. The head of a segment follows from the previous segment, and MARK from all segments.

use super::{
    FIRST_RECORD_OFFSET, JournalFiles, Mark, NextRecord, RecordReader, Segment, SegmentEnd, add_gap, corrupt,
    encode_head, first_index_of, read_head, scan, write_mark,
};
use crate::files;
use crate::repair::{RepairRequest, Repairs, ScrubStep};
use platform::fault::Fault;
use std::fs::File;
use std::io::Cursor;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

/// The bytes that are read in one step.
const SCRUB_STEP_BYTES: u64 = 256 << 10;

/// The scrubbing of a segment.
pub(crate) struct SegmentScrub {
    /// The first index of the segment.
    first: u64,
    /// The offset of the next record, or 0 until the head is verified.
    offset: u64,
    /// The lowest index that the next record can have.
    min_index: u64,
    /// The segment, from the report of damage at `offset` until it is repaired.
    damaged: Option<Arc<Segment>>,
}

impl SegmentScrub {
    pub(crate) fn new(first: u64) -> SegmentScrub {
        SegmentScrub { first, offset: 0, min_index: first, damaged: None }
    }

    /// Verifies some more records.
    pub(crate) fn step(&mut self, journal: &JournalFiles, repairs: &Repairs) -> Result<ScrubStep, Fault> {
        // The records after unrepaired damage cannot be found.
        if self.damaged.is_some() {
            return Ok(ScrubStep::Done);
        }
        let Some((segment, previous)) = journal.segment_with_previous(self.first) else {
            return Ok(ScrubStep::Done);
        };
        match self.read(journal, segment, previous, repairs) {
            // An old segment may have been pruned meanwhile.
            Err(_) if journal.segment_with_previous(self.first).is_none() => Ok(ScrubStep::Done),
            result => result,
        }
    }

    fn read(
        &mut self,
        journal: &JournalFiles,
        segment: Arc<Segment>,
        previous: Option<SegmentEnd>,
        repairs: &Repairs,
    ) -> Result<ScrubStep, Fault> {
        let length = segment.length();
        if self.offset == 0 {
            if read_head(&segment.path, length)?.is_none() {
                repairs.record(&repair_head(&segment.path, self.first, previous)?, "written again");
            }
            self.offset = FIRST_RECORD_OFFSET;
        }

        let from = self.offset;
        let mut records = RecordReader::open(&segment.path, from, length)?;
        while self.offset < from + SCRUB_STEP_BYTES {
            match records.next()? {
                NextRecord::End if self.offset == from => return Ok(ScrubStep::Done),
                NextRecord::End => break,
                NextRecord::Record { index, .. } => {
                    self.offset = records.offset;
                    self.min_index = index + 1;
                }
                NextRecord::Damage(what) => {
                    let damage = super::damaged(journal, &segment, self.offset, what);
                    if let Some(last) = journal.gap_end(self.min_index) {
                        self.min_index = last + 1;
                    }
                    self.damaged = Some(segment);
                    return Ok(ScrubStep::NeedsPeer(RepairRequest::JournalRecords(self.min_index), damage));
                }
            }
        }
        Ok(ScrubStep::Read(self.offset - from))
    }

    /// Writes as few of a peer's records over the damage as it takes to reach an intact record. Returns false if they do
    /// not fit.
    pub(crate) fn repair(&mut self, peer_bytes: &[u8]) -> Result<bool, Fault> {
        let Some(segment) = self.damaged.clone() else { return Ok(false) };
        let offset = self.offset;
        let mut lowest = self.min_index;
        let length = segment.length();
        let usable_bytes = (length - offset).min(peer_bytes.len() as u64);
        let mut records = RecordReader::new(Cursor::new(peer_bytes), &segment.path, 0, usable_bytes);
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
    /// The segment with this first index, and the end of the previous one.
    fn segment_with_previous(&self, first: u64) -> Option<(Arc<Segment>, Option<SegmentEnd>)> {
        let segments = self.segments.read();
        let position = segments.binary_search_by_key(&first, |segment| segment.first).ok()?;
        let previous = segments[..position]
            .last()
            .map(|previous| SegmentEnd { first: previous.first, length: previous.length() });
        Some((segments[position].clone(), previous))
    }

    /// The end of the gap in which an index lies.
    fn gap_end(&self, index: u64) -> Option<u64> {
        self.gaps.read().iter().find(|gap| gap.contains(index)).map(|gap| gap.last)
    }

    /// Returns about `max_bytes` of stored records from an index on. They end before a gap, and before damage.
    pub(crate) fn read_for_peer(&self, from: u64, max_bytes: usize) -> Result<Vec<u8>, Fault> {
        let until = self.gaps.read().iter().find(|gap| gap.last >= from).map_or(u64::MAX, |gap| gap.first);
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

/// Rewrites the head of a segment. Returns the description of the repaired damage.
pub(super) fn repair_head(path: &Path, first: u64, previous: Option<SegmentEnd>) -> Result<Fault, Fault> {
    files::overwrite(path, 0, &encode_head(first, previous.unwrap_or_default()))?;
    Ok(corrupt(format!("{} at byte 0", path.display()), "its head is damaged", path))
}

/// Rebuilds MARK from the segments. An index without a record may be an entry without transactions, or part of a gap. Only
/// MARK knew which, so all of them count as gaps.
pub(super) fn rebuild_mark(dir: &Path) -> Result<Mark, Fault> {
    // The first entry of a cluster has no transactions.
    let mut mark = Mark { covered: 1, ..Mark::default() };
    for (name, path) in files::list(dir)? {
        let Some(first) = first_index_of(&name) else { continue };
        let file = File::open(&path).and_then(|file| platform::sync_data(&file, &path).and(file.metadata()));
        let length = file.map_err(|e| Fault::io("sync journal", &path, e))?.len();
        let scanned = scan(&path, FIRST_RECORD_OFFSET, length.max(FIRST_RECORD_OFFSET), &mut |index| {
            if index > mark.covered + 1 {
                add_gap(&mut mark.gaps, mark.covered + 1, index - 1);
            }
            mark.covered = mark.covered.max(index);
        })?;
        if scanned.last > 0 {
            if mark.segment == 0 {
                mark.oldest = first;
            }
            mark.segment = first;
            mark.length = scanned.length;
        }
    }
    if mark.segment == 0 {
        mark.covered = 0;
    }
    write_mark(dir, &mark)?;
    Ok(mark)
}
