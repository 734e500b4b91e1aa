//! Backfill: the entries that other nodes have sent to fill the gaps of the journal.
//!
//! ```text
//! backfill/<first index>-<last index>-<length>.seg   a segment with all records between these indexes
//! backfill/INCOMING                                  the next one, until it is complete
//! ```
//!
//! The segments of the journal form a chain, into which no file can be inserted atomically. So backfill files
//! have their own folder, and MARK still lists the gaps. A single rename adds a file, a crash loses only the
//! incomplete file, and an older program ignores the folder.

use super::{
    FIRST_RECORD_OFFSET, Gap, JournalFiles, NextRecord, RecordReader, Segment, SegmentEnd, encode_head,
};
use crate::files;
use crate::journal::{JournalPage, decode_record};
use host::fault::Fault;
use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;

const FOLDER: &str = "backfill";
const INCOMING_FILE: &str = "INCOMING";
/// A backfill file takes at most this fraction (1/n) of the retention limit, because files are pruned as a
/// whole.
const RETENTION_TO_FILE_RATIO: u64 = 8;

/// A file that has all records from its first index up to `last`.
#[derive(Clone)]
pub(crate) struct BackfillFile {
    pub(crate) segment: Arc<Segment>,
    pub(crate) last: u64,
}

impl BackfillFile {
    fn new(dir: &Path, first: u64, last: u64, length: u64) -> BackfillFile {
        let path = dir.join(format!("{first:020}-{last:020}-{length}.seg"));
        BackfillFile { segment: Arc::new(Segment::new(path, first, length, None)), last }
    }

    /// The file with this name. None for any other name.
    fn named(dir: &Path, name: &str) -> Option<BackfillFile> {
        let numbers: Option<Vec<u64>> =
            name.strip_suffix(".seg")?.split('-').map(|number| number.parse().ok()).collect();
        let [first, last, length] = numbers?[..] else { return None };
        let file = BackfillFile::new(dir, first, last, length);
        (first <= last && length >= FIRST_RECORD_OFFSET && file.segment.path.ends_with(name)).then_some(file)
    }

    /// The backfill files of the journal in `journal_dir`, in order.
    pub(crate) fn list(journal_dir: &Path) -> Result<Vec<BackfillFile>, Fault> {
        let dir = journal_dir.with_file_name(FOLDER);
        Ok(files::list(&dir)?.iter().filter_map(|(name, _)| BackfillFile::named(&dir, name)).collect())
    }

    /// True if the file has the length in its name.
    pub(crate) fn is_complete(&self) -> Result<bool, Fault> {
        let path = &self.segment.path;
        let metadata = std::fs::metadata(path).map_err(|e| Fault::io("look at file", path, e))?;
        Ok(metadata.len() == self.segment.length())
    }
}

/// The backfill files at one moment, in order. They do not overlap.
#[derive(Clone, Default)]
pub(crate) struct Backfills(Arc<Vec<BackfillFile>>);

impl Backfills {
    /// Opens the backfill files of the journal in `journal_dir`. A truncated file is removed, so that it is
    /// fetched again.
    pub(crate) fn open(journal_dir: &Path, notes: &mut Vec<String>) -> Result<Backfills, Fault> {
        files::remove(&journal_dir.with_file_name(FOLDER).join(INCOMING_FILE))?;
        let mut complete: Vec<BackfillFile> = Vec::new();
        for file in BackfillFile::list(journal_dir)? {
            let path = &file.segment.path;
            if !file.is_complete()? {
                notes.push(format!("{} has another length than was written: fetched again", path.display()));
                files::remove(path)?;
            } else if complete.last().is_some_and(|previous| previous.last >= file.segment.first) {
                // The files overlap, because a power failure has undone the removal of one of them.
                files::remove(path)?;
            } else {
                complete.push(file);
            }
        }
        Ok(Backfills(Arc::new(complete)))
    }

    pub(crate) fn segments(&self) -> impl Iterator<Item = &Arc<Segment>> {
        self.0.iter().map(|file| &file.segment)
    }

    /// The files that end at this index or later.
    fn after(&self, index: u64) -> &[BackfillFile] {
        &self.0[self.0.partition_point(|file| file.last < index)..]
    }

    /// The first file that ends at this index or later.
    pub(crate) fn first_file_from_index(&self, index: u64) -> Option<&BackfillFile> {
        self.after(index).first()
    }
}

impl JournalFiles {
    pub(crate) fn backfills(&self) -> Backfills {
        self.backfills.read().clone()
    }

    /// The ranges of entries that neither the segments nor the backfill files have, in order.
    pub(crate) fn unfilled_gaps(&self, backfills: &Backfills) -> Vec<Gap> {
        let mut open = Vec::new();
        for gap in self.gaps.read().iter() {
            let mut first = gap.first;
            for file in backfills.after(first).iter().take_while(|file| file.segment.first <= gap.last) {
                if first < file.segment.first {
                    open.push(Gap { first, last: file.segment.first - 1 });
                }
                first = file.last + 1;
            }
            if first <= gap.last {
                open.push(Gap { first, last: gap.last });
            }
        }
        open
    }

    /// Removes the files that begin at this index or earlier.
    pub(crate) fn prune_backfills(&self, expired: Option<u64>) -> Result<(), Fault> {
        let is_expired = |file: &mut BackfillFile| Some(file.segment.first) <= expired;
        let pruned: Vec<BackfillFile> =
            Arc::make_mut(&mut self.backfills.write().0).extract_if(.., is_expired).collect();
        pruned.iter().try_for_each(|file| files::remove(&file.segment.path))
    }
}

/// Records that another node has sent, with matching checksums.
pub struct FetchedRecords {
    /// The records as they are stored.
    bytes: Vec<u8>,
    /// The same records, and the index that follows them.
    pub page: JournalPage,
    /// False if the peer has sent nothing: it either lacks the entries, or has no transaction in or after
    /// them. `page` assumes the latter, which only the Merkle tree can confirm.
    pub is_vouched: bool,
}

impl FetchedRecords {
    /// Decodes the answer to a request for the entries of a gap, and drops later ones. None if it is damaged.
    pub fn decode(mut bytes: Vec<u8>, gap: Gap) -> Option<FetchedRecords> {
        let is_vouched = !bytes.is_empty();
        let next = if is_vouched { gap.first } else { gap.last + 1 };
        let mut page = JournalPage { next, covered: gap.last, ..JournalPage::default() };
        let mut records = RecordReader::of(&bytes);
        let mut length = 0;
        loop {
            match records.next().ok()? {
                NextRecord::End => break,
                NextRecord::Damage(_) => return None,
                NextRecord::Record(record) if record.index < page.next => return None,
                NextRecord::Record(record) if record.index > gap.last => {
                    page.next = gap.last + 1;
                    break;
                }
                NextRecord::Record(record) => {
                    page.next = record.index + 1;
                    page.entries.push(decode_record(Path::new(FOLDER), record.decompress()?).ok()?);
                    length = records.offset as usize;
                }
            }
        }
        bytes.truncate(length);
        Some(FetchedRecords { bytes, page, is_vouched })
    }

    /// Their size as they are stored.
    pub fn stored_bytes(&self) -> u64 {
        self.bytes.len() as u64
    }
}

/// Writes the next backfill file. There may be only one at a time.
pub struct BackfillWriter {
    journal: Arc<JournalFiles>,
    dir: PathBuf,
    file: File,
    first: u64,
    next: u64,
    length: u64,
}

impl BackfillWriter {
    /// Begins a file whose first index lies in a gap.
    pub(crate) fn create(journal: Arc<JournalFiles>, first: u64) -> Result<BackfillWriter, Fault> {
        let dir = journal.dir.with_file_name(FOLDER);
        files::make_dir(&dir)?;
        let path = dir.join(INCOMING_FILE);
        let head = encode_head(first, SegmentEnd::default());
        let file = File::create(&path).and_then(|mut file| file.write_all(&head).map(|()| file));
        let file = file.map_err(|e| Fault::io("create journal", &path, e))?;
        Ok(BackfillWriter { journal, dir, file, first, next: first, length: FIRST_RECORD_OFFSET })
    }

    /// The index with which the next records must begin.
    pub fn next_index(&self) -> u64 {
        self.next
    }

    /// The bytes that may still be added before the file should be finished.
    pub fn room(&self) -> u64 {
        let share = self.journal.keep_bytes.map_or(u64::MAX, |bytes| bytes / RETENTION_TO_FILE_RATIO);
        self.journal.segment_bytes.min(share).saturating_sub(self.length)
    }

    /// Appends records. They are synced at once, because one large sync later would delay the syncs of the
    /// Raft log.
    pub fn append(&mut self, records: &FetchedRecords) -> Result<(), Fault> {
        let path = self.dir.join(INCOMING_FILE);
        let written = self.file.write_all(&records.bytes).and_then(|()| host::sync_data(&self.file, &path));
        written.map_err(|e| Fault::io("write journal", &path, e))?;
        self.length += records.stored_bytes();
        self.next = records.page.next;
        Ok(())
    }

    /// Makes the records a durable part of the journal.
    pub fn finish(self) -> Result<(), Fault> {
        let incoming = self.dir.join(INCOMING_FILE);
        if self.next == self.first {
            return files::remove(&incoming);
        }
        let file = BackfillFile::new(&self.dir, self.first, self.next - 1, self.length);
        files::rename(&incoming, &file.segment.path)?;
        {
            let mut backfills = self.journal.backfills.write();
            let files = Arc::make_mut(&mut backfills.0);
            files.insert(files.partition_point(|other| other.last < self.first), file);
        }
        self.journal.prune_backfills(self.journal.update_expired_index())
    }
}
