//! Reads the journals of several stopped nodes as one, and changes none of them.
//!
//! Each entry comes from any file that has it intact. An index without a record is an entry without
//! transactions if it lies between two intact records of a file, and in no gap of its journal.

use super::segment::backfill::BackfillFile;
use super::segment::repair::derive_mark;
use super::segment::{
    self, FIRST_RECORD_OFFSET, Gap, NextRecord, RecordReader, SegmentEnd, StoredRecord, add_gap,
    peek_record_index,
};
use super::{Journal, JournalRecord, decode_record, decompress_record};
use crate::{StateSettings, files};
use host::fault::Fault;
use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// A segment or a backfill file.
struct SourceFile {
    path: PathBuf,
    /// The range of log indexes that the file covers.
    first: u64,
    last: u64,
    /// The offset at which its records end. None if some may be missing after the last one.
    length: Option<u64>,
    gaps: Arc<[Gap]>,
    /// The file's content, in order. None until it is first needed.
    spans: Option<VecDeque<Span>>,
}

/// One entry with its record, or a range of entries without transactions.
struct Span {
    first: u64,
    last: u64,
    record: Option<StoredRecord>,
}

impl SourceFile {
    /// The first span that ends at this index or later. Earlier ones are dropped.
    fn advance_to_span(&mut self, index: u64) -> Result<Option<&mut Span>, Fault> {
        if self.spans.is_none() {
            self.spans = Some(self.read()?);
        }
        let spans = self.spans.get_or_insert_default();
        spans.drain(..spans.partition_point(|span| span.last < index));
        Ok(spans.front_mut())
    }

    fn read(&self) -> Result<VecDeque<Span>, Fault> {
        let mut bytes =
            files::salvage(&self.path).map_err(|e| Fault::io("read journal", &self.path, e))?.bytes;
        bytes.truncate(self.length.map_or(usize::MAX, |length| length as usize));
        let mut rest = bytes.get(FIRST_RECORD_OFFSET as usize..).unwrap_or_default();
        let mut spans = VecDeque::new();
        let mut next = self.first;
        let mut follows_damage = false;
        while !rest.is_empty() && next <= self.last {
            let Some((record, length)) = self.record_at(rest, next)? else {
                // The next intact record may begin at any byte.
                follows_damage = true;
                rest = &rest[1..];
                continue;
            };
            let index = record.index;
            if !follows_damage {
                self.add_blank_spans(&mut spans, next, index - 1);
            }
            spans.push_back(Span { first: index, last: index, record: Some(record) });
            rest = &rest[length..];
            next = index + 1;
            follows_damage = false;
        }
        if self.length.is_some() && !follows_damage {
            self.add_blank_spans(&mut spans, next, self.last);
        }
        Ok(spans)
    }

    /// The intact record with which these bytes begin, and its length. Its index must be at least `lowest`.
    fn record_at(&self, bytes: &[u8], lowest: u64) -> Result<Option<(StoredRecord, usize)>, Fault> {
        // Check the index first, so that the byte-by-byte search rarely has to compute a checksum.
        if !peek_record_index(bytes).is_some_and(|index| (lowest..=self.last).contains(&index)) {
            return Ok(None);
        }
        let mut records = RecordReader::of(bytes);
        Ok(match records.next()? {
            NextRecord::Record(record) => Some((record, records.offset as usize)),
            NextRecord::End | NextRecord::Damage(_) => None,
        })
    }

    /// Adds the indexes of a range that lie in no gap.
    fn add_blank_spans(&self, spans: &mut VecDeque<Span>, mut first: u64, last: u64) {
        for gap in self.gaps.iter().filter(|gap| gap.first <= last) {
            if first < gap.first {
                spans.push_back(Span { first, last: gap.first - 1, record: None });
            }
            first = first.max(gap.last + 1);
        }
        if first <= last {
            spans.push_back(Span { first, last, record: None });
        }
    }
}

/// The result of looking up a log index in the journals.
#[derive(Debug, PartialEq, Eq)]
pub enum SalvagedEntry {
    /// Its record.
    Record(JournalRecord),
    /// The entries from there up to this index have no transactions.
    BlankUntil(u64),
    /// No journal has the entries from there up to this index.
    MissingUntil(u64),
}

/// The journals of several data directories.
pub struct SalvagedJournals {
    /// The files that start after the last index read, in descending order.
    waiting: Vec<SourceFile>,
    /// The files that cover the last index read.
    current: Vec<SourceFile>,
    covered: u64,
}

impl SalvagedJournals {
    /// Finds the files of the journals in these data directories.
    pub fn open(data_dirs: &[&Path]) -> Result<SalvagedJournals, Fault> {
        let mut journals = SalvagedJournals { waiting: Vec::new(), current: Vec::new(), covered: 0 };
        for data_dir in data_dirs {
            let dir = data_dir.join("journal");
            journals.add_segments(&dir)?;
            for file in BackfillFile::list(&dir)? {
                journals.waiting.push(SourceFile {
                    path: file.segment.path.clone(),
                    first: file.segment.first,
                    last: file.last,
                    length: file.is_complete()?.then(|| file.segment.length()),
                    gaps: Arc::default(),
                    spans: None,
                });
            }
        }
        journals.waiting.sort_by_key(|file| std::cmp::Reverse(file.first));
        Ok(journals)
    }

    fn add_segments(&mut self, dir: &Path) -> Result<(), Fault> {
        let mark = match segment::read_mark(dir) {
            Err(Fault::Corrupt { .. }) => derive_mark(dir)?,
            mark => mark?,
        };
        self.covered = self.covered.max(mark.covered);
        let gaps: Arc<[Gap]> = mark.gaps.into();

        // The end of a segment is confirmed by MARK, or by the head of the next one.
        let mut confirmed_end = Some(SegmentEnd { first: mark.segment, length: mark.length });
        let mut last = mark.covered;
        for (name, path) in files::list(dir)?.into_iter().rev() {
            let Some(first) = segment::first_index_of(&name).filter(|first| *first <= mark.segment) else {
                continue;
            };
            let length = std::fs::metadata(&path).map_err(|e| Fault::io("look at file", &path, e))?.len();
            let end = confirmed_end.filter(|end| end.first == first && end.length <= length);
            confirmed_end = segment::read_head(&path, length)?.map(|head| head.previous);
            let responsible_from = if first == mark.oldest { 1 } else { first };
            let gaps = gaps.clone();
            self.waiting.push(SourceFile {
                path,
                first: responsible_from,
                last,
                length: end.map(|end| end.length),
                gaps,
                spans: None,
            });
            last = last.min(first.saturating_sub(1));
        }
        Ok(())
    }

    /// The last index that one of the journals covers.
    pub fn covered(&self) -> u64 {
        self.covered
    }

    /// Reads an entry. Each call must have a higher index than the one before.
    pub fn read(&mut self, index: u64) -> Result<SalvagedEntry, Fault> {
        let begun = self.waiting.partition_point(|file| file.first > index);
        self.current.extend(self.waiting.drain(begun..));
        self.current.retain(|file| file.last >= index);

        let mut next_known = self.waiting.last().map_or(u64::MAX, |file| file.first);
        for file in &mut self.current {
            let Some(span) = file.advance_to_span(index)? else { continue };
            if span.first > index {
                next_known = next_known.min(span.first);
                continue;
            }
            let Some(stored) = span.record.take() else { return Ok(SalvagedEntry::BlankUntil(span.last)) };
            let record = decode_record(&file.path, decompress_record(&file.path, stored)?)?;
            return Ok(SalvagedEntry::Record(record));
        }
        Ok(SalvagedEntry::MissingUntil(next_known - 1))
    }

    /// Reads the entries up to `last`, and returns the ranges that no journal has. If `data_dir` is given,
    /// the merged journal is written there.
    pub fn merge(&mut self, last: u64, data_dir: Option<&Path>) -> Result<Vec<Gap>, Fault> {
        let settings = StateSettings::offline();
        let open =
            |dir: &Path| Journal::open(&dir.join("journal"), 0, &settings, Arc::default(), &mut Vec::new());
        let journal = data_dir.map(open).transpose()?;
        let mut gaps = Vec::new();
        let mut index = 1;
        while index <= last {
            let entry = self.read(index)?;
            let until = match entry {
                SalvagedEntry::Record(_) => index,
                SalvagedEntry::BlankUntil(until) | SalvagedEntry::MissingUntil(until) => until.min(last),
            };
            if matches!(entry, SalvagedEntry::MissingUntil(_)) {
                add_gap(&mut gaps, index, until);
            }
            match (&journal, entry) {
                (None, _) => {}
                (Some(journal), SalvagedEntry::Record(record)) => journal.append(index, Some(record))?,
                (Some(journal), SalvagedEntry::BlankUntil(_)) => journal.append(until, None)?,
                (Some(journal), SalvagedEntry::MissingUntil(_)) => journal.mark_missing(until)?,
            }
            index = until + 1;
        }
        journal.map_or(Ok(()), |journal| journal.sync(last))?;
        Ok(gaps)
    }
}
