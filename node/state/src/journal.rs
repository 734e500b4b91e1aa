//! The journal: every log entry with the answers to its transactions. Watchers read it.
//!
//! ```text
//! segment  journal/<first index, 20 digits>.seg: head, then records in the order of their indexes
//! head     "GJJOURN1" | first index u64 | first index and length of the previous segment, u64 | crc32
//! record   length of what follows crc u32 | crc32 | index u64 | stamp u64 | raw length u32 | body
//! body     zstd if shorter than the raw length; raw = batch length u32 | batch | answers
//! MARK     the synced position, the last index covered, and the gaps
//! ```
//!
//! [`Journal::append`] only puts the entry into a queue. A thread compresses and writes it
//! (`journal/writer.rs`). The journal is not synced for each entry, because the Raft log has them all. A
//! checkpoint syncs the journal and writes MARK before it is valid itself. Everything before MARK must
//! therefore be complete. Anything after it may be a torn write, and is written again when the log is
//! replayed.
//!
//! Entries that other nodes have sent for the gaps lie in a folder of their own
//! (`journal/segment/backfill.rs`).

pub(crate) mod decision;
pub(crate) mod retention;
pub(crate) mod salvage;
pub(crate) mod segment;
mod writer;

use crate::batch::{Answers, Batch};
use crate::files;
use crate::poison::{Poison, catch_panic};
use crate::repair::Repairs;
use crate::{StateSettings, Steps};
use bytes::Bytes;
use host::Worker;
use host::fault::Fault;
use ledger::{Answer, codec};
use parking_lot::{Mutex, RwLock};
use segment::backfill::Backfills;
use segment::{Gap, JournalFiles, RawRecord, StoredRecord};
use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Sender, channel};
use writer::SegmentWriter;

/// The number of entries that may wait for the writer. If there are more, [`Journal::append`] blocks.
const QUEUE_CAPACITY: usize = 64;
/// Records are handed to the journal's thread once they have this size together, so that not each payment
/// wakes it.
const SEND_THRESHOLD_BYTES: usize = 4 << 10;

/// The size of an encoded answer, roughly.
const TYPICAL_ANSWER_BYTES: usize = 100;

/// The size of the batch's length at the start of a body.
const BATCH_LENGTH_BYTES: usize = size_of::<u32>();

/// An entry of the journal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalRecord {
    /// The entry's log index.
    pub index: u64,
    /// Ledger time of the entry.
    pub stamp: u64,
    /// Its transactions.
    pub batch: Batch,
    /// The answers to its transactions, in order.
    pub answers: Answers,
}

impl JournalRecord {
    /// The size in the journal before compression, roughly.
    fn bytes(&self) -> usize {
        self.batch.bytes().len() + self.answers.len() * TYPICAL_ANSWER_BYTES
    }
}

/// A page of the journal.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JournalPage {
    /// The entries, in order. The log also has blank and membership entries, which are left out.
    pub entries: Vec<JournalRecord>,
    /// The first gap in the requested range, from and to inclusive. It lies before `entries`.
    pub missing: Option<(u64, u64)>,
    /// The index to continue with.
    pub next: u64,
    /// The last index that the journal covers.
    pub covered: u64,
}

/// A command for the journal's thread.
enum Command {
    Append(Vec<JournalRecord>),
    /// Writes all entries to the file.
    Flush,
    /// Also syncs the file, and records this covered index in MARK.
    Sync(u64),
    /// Marks all entries up to this index as missing, because a snapshot was installed.
    Gap(u64),
}

/// The sender for the result, if somebody waits for it.
type ReplySender = Option<Sender<Result<(), Fault>>>;

/// The newest records, from which watchers that keep up are served without a read from disk.
#[derive(Default)]
struct RecentCache {
    records: VecDeque<JournalRecord>,
    bytes: usize,
}

/// The open journal.
pub(crate) struct Journal {
    files: Arc<JournalFiles>,
    /// The capacity of `recent`.
    recent_bytes: usize,
    recent: Mutex<RecentCache>,
    /// Buffered records that have not been sent to the writer yet.
    held: Mutex<Vec<JournalRecord>>,
    writer: Worker<(Command, ReplySender)>,
    poison: Arc<Poison>,
}

/// The data of the journal's thread.
struct JournalWriter {
    writer: SegmentWriter,
    poison: Arc<Poison>,
    steps: Steps,
    dir: PathBuf,
}

impl Journal {
    /// Opens the journal of a state that was applied up to `applied`. Truncates a torn write after MARK, and
    /// refuses missing bytes before it. If the journal ends before the state, the rest becomes a gap.
    pub(crate) fn open(
        dir: &Path,
        applied: u64,
        settings: &StateSettings,
        poison: Arc<Poison>,
        notes: &mut Vec<String>,
    ) -> Result<Journal, Fault> {
        files::make_dir(dir)?;
        let mut torn_ends = Vec::new();
        let opened = segment::open_all(dir, applied, &mut torn_ends, notes)?;
        // Torn writes are normal after a process was killed.
        for message in torn_ends {
            tracing::info!("{message}");
        }

        // The state may be ahead of the journal, for example after a restore.
        let mut gaps = opened.mark.gaps;
        let mut covered = opened.covered;
        if applied > covered {
            if covered > 0 || !opened.segments.is_empty() {
                let folder = dir.display();
                notes.push(format!("journal: entries {} to {applied} are missing in {folder}", covered + 1));
            }
            segment::add_gap(&mut gaps, covered + 1, applied);
            covered = applied;
        }

        // Start the writer.
        let files = Arc::new(JournalFiles {
            dir: dir.to_path_buf(),
            segments: RwLock::new(opened.segments.into_iter().map(Arc::new).collect()),
            gaps: RwLock::new(gaps),
            backfills: RwLock::new(Backfills::open(dir, notes)?),
            segment_bytes: settings.journal_segment_bytes,
            pruned_from: AtomicU64::new(0),
            keep_bytes: settings.journal_keep_bytes,
            covered: AtomicU64::new(covered),
        });
        let mut writer = SegmentWriter::new(files.clone())?;
        if applied > opened.mark.covered {
            // MARK must have the gaps before later entries are written. Otherwise a crash would hide them.
            writer.sync(covered)?;
        }
        let steps = settings.steps.clone();
        let folder = dir.to_path_buf();
        let mut journal_writer = JournalWriter { writer, poison: poison.clone(), steps, dir: folder };
        let writer = Worker::start("journal", QUEUE_CAPACITY, move |(command, reply)| {
            journal_writer.execute(command, reply)
        })
        .map_err(|e| Fault::io("start thread", dir, e))?;
        let recent_bytes = settings.recent_journal_bytes();
        Ok(Journal { files, recent_bytes, recent: Mutex::default(), held: Mutex::default(), writer, poison })
    }

    pub(crate) fn files(&self) -> &Arc<JournalFiles> {
        &self.files
    }

    /// Writes all waiting entries, so that they can be read from the files.
    pub(crate) fn flush(&self) -> Result<(), Fault> {
        self.send_and_wait(Command::Flush)
    }

    /// The last index that was appended or is known to be missing.
    pub(crate) fn covered(&self) -> u64 {
        self.files.covered()
    }

    /// Appends an entry. An entry that the journal has already is skipped, as in a replay after a crash.
    pub(crate) fn append(&self, index: u64, record: Option<JournalRecord>) -> Result<(), Fault> {
        if index <= self.covered() {
            return Ok(());
        }
        if let Some(record) = record {
            self.recent.lock().push(record.clone(), self.recent_bytes);
            self.held.lock().push(record);
            self.send_held_records(SEND_THRESHOLD_BYTES)?;
        }
        self.files.covered.store(index, Ordering::Release);
        Ok(())
    }

    /// Makes everything up to `covered` durable, and records this in the file MARK.
    pub(crate) fn sync(&self, covered: u64) -> Result<(), Fault> {
        self.send_and_wait(Command::Sync(covered))
    }

    /// Marks all entries after the covered ones, up to and including `last`, as a gap.
    pub(crate) fn mark_missing(&self, last: u64) -> Result<(), Fault> {
        if last <= self.covered() {
            return Ok(());
        }
        self.send_and_wait(Command::Gap(last))?;
        *self.recent.lock() = RecentCache::default();
        self.files.covered.store(last, Ordering::Release);
        Ok(())
    }

    /// Returns entries from an index on, up to this many uncompressed bytes, but at least one.
    pub(crate) fn read(&self, from: u64, max_bytes: usize, repairs: &Repairs) -> Result<JournalPage, Fault> {
        let covered = self.covered();
        let from = from.max(1);
        let backfills = self.files.backfills();
        let gaps = self.files.unfilled_gaps(&backfills);

        // A page can describe only one gap. So it begins after the gap that contains `from`, and ends before
        // the next one.
        let missing = gaps.iter().find(|gap| gap.contains(from)).map(|gap| Gap { first: from, ..*gap });
        let start = missing.map_or(from, |gap| gap.last + 1);
        let next_gap = gaps.iter().find(|gap| gap.first >= start);
        let stop = next_gap.map_or(covered, |gap| covered.min(gap.first - 1));
        let missing = missing.map(|gap| (gap.first, gap.last));

        let recent = self.recent.lock().read(start, stop, max_bytes);
        let (entries, bytes) = match recent {
            Some(found) => found,
            None => self.read_from_disk(&backfills, start..=stop, max_bytes, repairs)?,
        };
        if start <= stop && self.files.unfilled_gaps(&backfills).iter().any(|gap| gap.contains(start)) {
            // A segment was pruned meanwhile, so the read may have skipped entries.
            return self.read(from, max_bytes, repairs);
        }
        let next = match entries.last() {
            Some(last) if bytes >= max_bytes => last.index + 1,
            _ => stop.saturating_add(1).max(start),
        };
        Ok(JournalPage { entries, missing, next, covered })
    }

    /// Reads entries from the segments, and counts their bytes. A damaged segment is reported to the
    /// scrubber.
    fn read_from_disk(
        &self,
        backfills: &Backfills,
        indexes: RangeInclusive<u64>,
        max_bytes: usize,
        repairs: &Repairs,
    ) -> Result<(Vec<JournalRecord>, usize), Fault> {
        self.flush()?;
        let suspect = |target| {
            repairs.suspects.lock().insert(target);
        };
        let mut entries = Vec::new();
        let mut bytes = 0;
        segment::visit_records(&self.files, backfills, indexes, &suspect, |stored| {
            let record = decompress_record(&self.files.dir, stored)?;
            bytes += record.raw.len();
            entries.push(decode_record(&self.files.dir, record)?);
            Ok(bytes < max_bytes)
        })?;
        Ok((entries, bytes))
    }

    /// The size on disk.
    pub(crate) fn bytes(&self) -> u64 {
        let segment_bytes: u64 = self.files.segments.read().iter().map(|segment| segment.length()).sum();
        segment_bytes + self.files.backfills().segments().map(|segment| segment.length()).sum::<u64>()
    }

    /// Sends a command to the journal's thread, and waits for its result.
    fn send_and_wait(&self, command: Command) -> Result<(), Fault> {
        self.send_held_records(1)?;
        let (reply, result) = channel();
        self.send(command, Some(reply))?;
        result.recv().unwrap_or_else(|_| Err(self.writer_fault()))
    }

    /// Sends the held records to the writer if they have at least this size. The lock keeps them in order.
    fn send_held_records(&self, min_bytes: usize) -> Result<(), Fault> {
        let mut held = self.held.lock();
        if held.iter().map(JournalRecord::bytes).sum::<usize>() < min_bytes {
            return Ok(());
        }
        self.send(Command::Append(std::mem::take(&mut held)), None)
    }

    fn send(&self, command: Command, reply: ReplySender) -> Result<(), Fault> {
        if self.writer.send((command, reply)) { Ok(()) } else { Err(self.writer_fault()) }
    }

    /// The fault to report when the writer thread has ended. That thread poisons the state with the reason
    /// before it ends.
    fn writer_fault(&self) -> Fault {
        self.poison.check().err().unwrap_or_else(|| {
            let ended = std::io::Error::other("the journal's thread has ended");
            Fault::io("write journal", &self.files.dir, ended)
        })
    }
}

impl Drop for Journal {
    /// Writes all waiting entries. They are not synced, because the log has them.
    fn drop(&mut self) {
        // A fault has been logged when it poisoned the state.
        self.send_and_wait(Command::Flush).ok();
    }
}

impl RecentCache {
    fn push(&mut self, record: JournalRecord, max_bytes: usize) {
        self.bytes += record.bytes();
        self.records.push_back(record);
        while self.bytes > max_bytes {
            let Some(oldest) = self.records.pop_front() else { break };
            self.bytes -= oldest.bytes();
        }
    }

    /// Copies entries from memory, and counts their bytes. None if the first ones are no longer there.
    fn read(&self, start: u64, stop: u64, max_bytes: usize) -> Option<(Vec<JournalRecord>, usize)> {
        if self.records.front().is_none_or(|first| first.index > start) {
            let is_empty_range = start > stop;
            return if is_empty_range { Some((Vec::new(), 0)) } else { None };
        }
        let mut found = Vec::new();
        let mut bytes = 0;
        let position = self.records.partition_point(|record| record.index < start);
        for record in self.records.range(position..).take_while(|record| record.index <= stop) {
            found.push(record.clone());
            bytes += record.bytes();
            if bytes >= max_bytes {
                break;
            }
        }
        Some((found, bytes))
    }
}

impl JournalWriter {
    /// Executes a command. Returns false if it failed, and then nothing more is written.
    fn execute(&mut self, command: Command, reply: ReplySender) -> bool {
        let JournalWriter { writer, poison, steps, dir } = self;
        let result = catch_panic("write journal", dir, || {
            steps.at("journal order");
            match command {
                Command::Append(records) => {
                    records.into_iter().try_for_each(|JournalRecord { index, stamp, batch, answers }| {
                        writer.append(&RawRecord { index, stamp, raw: encode_body(batch.bytes(), &answers) })
                    })
                }
                Command::Flush => writer.flush(),
                Command::Sync(covered) => writer.sync(covered),
                Command::Gap(last) => writer.mark_missing(last),
            }
        });
        // The state must be poisoned first, because callers look for the fault when they get no reply.
        let result = poison.set_on_error(result);
        let is_ok = result.is_ok();
        if let Some(reply) = reply {
            // The caller may have given up. A fault has poisoned the state anyway.
            let _ = reply.send(result);
        }
        is_ok
    }
}

/// Encodes the body of a record, before compression.
pub(crate) fn encode_body(batch: &[u8], answers: &[Answer]) -> Vec<u8> {
    let mut raw = Vec::with_capacity(BATCH_LENGTH_BYTES + batch.len() + answers.len() * TYPICAL_ANSWER_BYTES);
    raw.extend_from_slice(&u32::try_from(batch.len()).expect("a log entry is far below 4 GiB").to_le_bytes());
    codec::copy_into(batch, &mut raw);
    codec::encode_into(&answers, &mut raw);
    raw
}

fn decompress_record(dir: &Path, stored: StoredRecord) -> Result<RawRecord, Fault> {
    let index = stored.index;
    let place = || format!("{}, entry {index}", dir.display());
    stored.decompress().ok_or_else(|| segment::corrupt(place(), "a record that does not decompress", dir))
}

pub(crate) fn decode_record(dir: &Path, record: RawRecord) -> Result<JournalRecord, Fault> {
    let corrupt =
        |what: String| segment::corrupt(format!("{}, entry {}", dir.display(), record.index), what, dir);
    let cut_short = || corrupt("a record cut short".into());
    let (length, rest) = record.raw.split_first_chunk::<BATCH_LENGTH_BYTES>().ok_or_else(cut_short)?;
    let length = u32::from_le_bytes(*length) as usize;
    let (_, answers) = rest.split_at_checked(length).ok_or_else(cut_short)?;
    let answers: Vec<Answer> = codec::decode(answers).map_err(|e| corrupt(e.to_string()))?;
    let batch =
        Batch::from_bytes(Bytes::from(record.raw).slice(BATCH_LENGTH_BYTES..BATCH_LENGTH_BYTES + length));
    Ok(JournalRecord { index: record.index, stamp: record.stamp, batch, answers: answers.into() })
}
