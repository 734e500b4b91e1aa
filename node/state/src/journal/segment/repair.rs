//! Scrubs the segments of the journal, and repairs them.
//!
//! All nodes store the same records. So a peer's records are written over the damaged ones, if they end
//! exactly where an intact record begins. A segment's head is rebuilt from the previous segment, and MARK
//! from all segments.

use super::{
    DurableMark, FIRST_RECORD_OFFSET, JournalFiles, NextRecord, RecordReader, Segment, SegmentEnd,
    StoredRecord, add_gap, corrupt, encode_head, first_index_of, read_head, scan, write_mark,
};
use crate::files;
use crate::repair::{RepairRequest, Repairs, ScrubStep};
use host::fault::Fault;
use std::fs::File;
use std::path::Path;
use std::sync::Arc;

/// The bytes that are read in one step.
const SCRUB_STEP_BYTES: u64 = 256 << 10;

/// The progress of scrubbing one segment.
pub(crate) struct SegmentScrub {
    /// The first index of the segment.
    first: u64,
    /// True if it is a backfill file.
    is_backfill: bool,
    /// The offset of the next record, or 0 until the head is verified.
    offset: u64,
    /// The lowest index that the next record can have.
    min_index: u64,
    /// The segment, from the report of damage at `offset` until it is repaired.
    damaged: Option<Arc<Segment>>,
}

impl SegmentScrub {
    pub(crate) fn new(first: u64) -> SegmentScrub {
        SegmentScrub { first, is_backfill: false, offset: 0, min_index: first, damaged: None }
    }

    pub(crate) fn of_backfill(first: u64) -> SegmentScrub {
        SegmentScrub { is_backfill: true, ..SegmentScrub::new(first) }
    }

    /// The file being scrubbed, and the end of the previous segment. None if the file was pruned.
    fn locate(&self, journal: &JournalFiles) -> Option<(Arc<Segment>, Option<SegmentEnd>)> {
        if !self.is_backfill {
            return journal.segment_with_previous(self.first);
        }
        let backfills = journal.backfills();
        let file =
            backfills.first_file_from_index(self.first).filter(|file| file.segment.first == self.first)?;
        Some((file.segment.clone(), None))
    }

    /// Verifies some more records.
    pub(crate) fn step(&mut self, journal: &JournalFiles, repairs: &Repairs) -> Result<ScrubStep, Fault> {
        // The records after unrepaired damage cannot be found.
        if self.damaged.is_some() {
            return Ok(ScrubStep::Done);
        }
        let Some((segment, previous)) = self.locate(journal) else {
            return Ok(ScrubStep::Done);
        };
        match self.read(journal, segment, previous, repairs) {
            // An old segment may have been pruned meanwhile.
            Err(_) if self.locate(journal).is_none() => Ok(ScrubStep::Done),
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
                NextRecord::Record(StoredRecord { index, .. }) => {
                    self.offset = records.offset;
                    self.min_index = index + 1;
                }
                NextRecord::Damage(what) => {
                    let damage = super::damaged(journal, &segment, self.offset, what);
                    if let Some(last) = journal.gap_end(self.min_index).filter(|_| !self.is_backfill) {
                        self.min_index = last + 1;
                    }
                    self.damaged = Some(segment);
                    return Ok(ScrubStep::NeedsPeer(RepairRequest::JournalRecords(self.min_index), damage));
                }
            }
        }
        Ok(ScrubStep::Read(self.offset - from))
    }

    /// Writes as few of a peer's records over the damage as it takes to reach an intact record. Returns false
    /// if they do not fit.
    pub(crate) fn repair(&mut self, peer_bytes: &[u8]) -> Result<bool, Fault> {
        let Some(segment) = self.damaged.clone() else { return Ok(false) };
        let offset = self.offset;
        let mut lowest = self.min_index;
        let length = segment.length();
        let usable_bytes = (length - offset).min(peer_bytes.len() as u64);
        let mut records = RecordReader::of(&peer_bytes[..usable_bytes as usize]);
        while let NextRecord::Record(StoredRecord { index, .. }) = records.next()? {
            if index < lowest {
                break;
            }
            lowest = index + 1;
            let fits = match RecordReader::open(&segment.path, offset + records.offset, length)?.next()? {
                NextRecord::Record(StoredRecord { index, .. }) => index >= lowest,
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

    /// Returns about `max_bytes` of stored records from an index on. They end before a gap, and before
    /// damage.
    pub(crate) fn read_for_peer(&self, from: u64, max_bytes: usize) -> Result<Vec<u8>, Fault> {
        let backfills = self.backfills();
        let next_gap = self.unfilled_gaps(&backfills).into_iter().find(|gap| gap.last >= from);
        let until = next_gap.map_or(self.covered(), |gap| gap.first - 1);
        let mut stored = Vec::new();
        let visited = super::visit_records(self, &backfills, from..=until, &|_| {}, |record| {
            record.append_to(&mut stored);
            Ok(stored.len() < max_bytes)
        });
        match visited {
            Ok(()) | Err(Fault::Corrupt { .. }) => Ok(stored),
            Err(fault) => Err(fault),
        }
    }
}

/// Rewrites the head of a segment. Returns the description of the repaired damage.
pub(super) fn repair_head(path: &Path, first: u64, previous: Option<SegmentEnd>) -> Result<Fault, Fault> {
    files::overwrite(path, 0, &encode_head(first, previous.unwrap_or_default()))?;
    Ok(corrupt(format!("{} at byte 0", path.display()), "its head is damaged", path))
}

/// Rebuilds MARK from the segments.
pub(super) fn rebuild_mark(dir: &Path) -> Result<DurableMark, Fault> {
    let mark = derive_mark(dir)?;
    write_mark(dir, &mark)?;
    Ok(mark)
}

/// Derives MARK from the segments. An index without a record may be an entry without transactions, or part of
/// a gap. Only the lost MARK could tell which, so all such indexes count as gaps.
pub(crate) fn derive_mark(dir: &Path) -> Result<DurableMark, Fault> {
    // The first entry of a cluster has no transactions.
    let mut mark = DurableMark { covered: 1, ..DurableMark::default() };
    for (name, path) in files::list(dir)? {
        let Some(first) = first_index_of(&name) else { continue };
        let file = File::open(&path).and_then(|file| host::sync_data(&file, &path).and(file.metadata()));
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
    Ok(mark)
}
