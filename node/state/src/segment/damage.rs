//! Finds damage in the journal, and mends it.
//!
//! All nodes store the same records. So those of another node are written over the damaged ones, if they end exactly where
//! an undamaged one begins. A head follows from the segment before it, and MARK from all segments.

use super::{
    HEAD, JournalFiles, MARK, Mark, Records, Segment, Step, add_gap, corrupt, head, read_head, walk,
};
use crate::files::{self, sealed};
use crate::mending::{Mending, Scrubbed, Want};
use ledger::codec;
use platform::fault::Fault;
use std::fs::File;
use std::io::Cursor;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;

/// The bytes that are read in one step.
const STEP: u64 = 256 << 10;

/// The first index and the length of the segment before another one, if there is one.
type Before = Option<(u64, u64)>;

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

    pub(crate) fn step(&mut self, shared: &JournalFiles, mending: &Mending) -> Result<Scrubbed, Fault> {
        let found = shared.with_earlier(self.first).filter(|_| self.damaged.is_none());
        let Some((segment, before)) = found else { return Ok(Scrubbed::Done) };
        let read = self.read(shared, segment, before, mending);
        // An old segment may be removed meanwhile.
        read.or_else(|fault| shared.with_earlier(self.first).map_or(Ok(Scrubbed::Done), |_| Err(fault)))
    }

    fn read(
        &mut self,
        shared: &JournalFiles,
        segment: Arc<Segment>,
        before: Before,
        mending: &Mending,
    ) -> Result<Scrubbed, Fault> {
        let length = segment.length();
        if self.next.0 == 0 {
            if read_head(&segment.path, length)?.is_none() {
                mending.repaired(&mend_head(&segment.path, self.first, before)?, "written again");
            }
            self.next.0 = HEAD as u64;
        }
        let from = self.next.0;
        let mut records = Records::open(&segment.path, from, length)?;
        while self.next.0 < from + STEP {
            match records.next()? {
                Step::End if self.next.0 == from => return Ok(Scrubbed::Done),
                Step::End => break,
                Step::Record { index, .. } => self.next = (records.at, index + 1),
                Step::Damage(what) => {
                    let damage = super::damaged(shared, &segment, self.next.0, what);
                    self.next.1 = shared.gap_at(self.next.1).map_or(self.next.1, |last| last + 1);
                    self.damaged = Some(segment);
                    return Ok(Scrubbed::Wanted(Want::Records(self.next.1), damage));
                }
            }
        }
        Ok(Scrubbed::Read(self.next.0 - from))
    }

    /// Writes the first of another node's records over the damage. Returns false if they do not fit.
    pub(crate) fn mend(&mut self, theirs: &[u8]) -> Result<bool, Fault> {
        let Some(segment) = self.damaged.clone() else { return Ok(false) };
        let (at, mut lowest) = self.next;
        let length = segment.length();
        let mut records =
            Records::of(Cursor::new(theirs), &segment.path, 0, (length - at).min(theirs.len() as u64));
        while let Step::Record { index, .. } = records.next()? {
            if index < lowest {
                break;
            }
            lowest = index + 1;
            let fits = match Records::open(&segment.path, at + records.at, length)?.next()? {
                Step::Record { index, .. } => index >= lowest,
                Step::End => true,
                Step::Damage(_) => false,
            };
            if fits {
                files::overwrite(&segment.path, at, &theirs[..records.at as usize])?;
                self.damaged = None;
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl JournalFiles {
    /// A segment, and the one before it.
    fn with_earlier(&self, first: u64) -> Option<(Arc<Segment>, Before)> {
        let segments = self.segments.read();
        let place = segments.binary_search_by_key(&first, |segment| segment.first).ok()?;
        let before = segments[..place].last().map(|before| (before.first, before.length()));
        Some((segments[place].clone(), before))
    }

    /// The end of the gap in which an index lies.
    fn gap_at(&self, index: u64) -> Option<u64> {
        self.gaps.read().iter().find(|(from, to)| (*from..=*to).contains(&index)).map(|(_, to)| *to)
    }

    /// The stored records from an index on, about so many bytes. They end before a gap, and before damage.
    pub(crate) fn stored(&self, from: u64, most: usize) -> Result<Vec<u8>, Fault> {
        let until = self.gaps.read().iter().find(|(_, to)| *to >= from).map_or(u64::MAX, |(first, _)| *first);
        let segments = self.segments.read().clone();
        let start = segments.partition_point(|segment| segment.first <= from).saturating_sub(1);
        let mut stored = Vec::new();
        for segment in &segments[start..] {
            let at = super::offset_of(segment, from)?;
            let mut records = Records::open(&segment.path, at, segment.length())?;
            loop {
                let at = records.at;
                match records.next()? {
                    Step::End => break,
                    Step::Record { index, .. } if index < from => {}
                    Step::Record { index, .. } if index < until && stored.len() < most => {
                        let known = stored.len();
                        stored.resize(known + (records.at - at) as usize, 0); // a record is far below 4 GiB
                        let read = records.file.get_ref().read_exact_at(&mut stored[known..], at);
                        read.map_err(|e| Fault::io("read journal", &segment.path, e))?;
                    }
                    Step::Record { .. } | Step::Damage(_) => return Ok(stored),
                }
            }
        }
        Ok(stored)
    }
}

/// Writes the head of a segment again. Returns the damage.
pub(super) fn mend_head(path: &Path, first: u64, before: Before) -> Result<Fault, Fault> {
    files::overwrite(path, 0, &head(first, before.unwrap_or_default()))?;
    Ok(corrupt(format!("{} at byte 0", path.display()), "its head is damaged", path))
}

/// Writes MARK from the segments. Only MARK knew which of the indexes without a record are gaps, so all count as such.
pub(super) fn mend_mark(dir: &Path) -> Result<Mark, Fault> {
    // The first entry of a cluster has no transactions.
    let mut mark = Mark { covered: 1, ..Mark::default() };
    for (name, path) in files::list(dir)? {
        let Some(first) = name.strip_suffix(".seg").and_then(|digits| digits.parse().ok()) else { continue };
        let file = File::open(&path).and_then(|file| platform::sync_data(&file, &path).and(file.metadata()));
        let length = file.map_err(|e| Fault::io("sync journal", &path, e))?.len();
        let walked = walk(&path, (HEAD as u64, length.max(HEAD as u64)), &mut |index| {
            if index > mark.covered + 1 {
                add_gap(&mut mark.gaps, mark.covered + 1, index - 1);
            }
            mark.covered = mark.covered.max(index);
        })?;
        if walked.last > 0 {
            mark.oldest = if mark.segment == 0 { first } else { mark.oldest };
            mark.segment = first;
            mark.length = walked.length;
        }
    }
    mark.covered = if mark.segment == 0 { 0 } else { mark.covered };
    files::replace(&dir.join(MARK), &sealed(codec::encode(&mark)))?;
    Ok(mark)
}
