//! Log repair: reads the intact records of a damaged Raft log, and writes a new log from them.
//!
//! raft-log itself refuses a log with one damaged record. A *run* is a series of intact records. The last run shows
//! how the log ends, if it has an entry, a truncation or the head of a file. All entries before it may be dropped
//! once the state has applied as far, because they are then committed or replaced. The vote comes from its copy. So
//! the node forgets nothing that it has promised.
//!
//! ```text
//! old log   1 2 3 ✗ 5 6 7 8     the last run begins with entry 5
//! state               ▲         applied up to entry 6
//! new log               7 8
//! ```
//!
//! If the state is not that far, `node/src/server/recovery.rs` first fetches a peer's snapshot.

use super::vote_copy::VoteCopy;
use super::{LogSettings, LogStore, StoredEntry, StoredLogId, StoredTypes, StoredVote};
use crate::raft::types::{NodeId, VoteBytes};
use openraft::EntryPayload;
use platform::fault::Fault;
use raft_log::api::raft_log_writer::RaftLogWriter;
use raft_log::codeq::Decode;
use raft_log::{RaftLogAction, RaftLogRecord, WALRecord};
use state::batch::Batch;
use state::{LogId, files};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The folder in which a new log is written, beside the old one.
const STAGING_DIR: &str = "mended";
/// The file in that folder which says that the new log is complete.
const COMPLETE_MARKER: &str = "COMPLETE";

pub(in crate::raft) type Record = RaftLogRecord<StoredTypes>;

/// The location of an entry in the log's files.
#[derive(Clone, Debug)]
pub struct EntryLocation {
    /// The entry's log id.
    pub id: LogId,
    file: Arc<Path>,
    offset: u64,
}

/// A series of intact records.
#[derive(Debug, Default)]
struct Run {
    /// The run has all entries after this one. `Some(None)` says that it has all from the beginning of the log, and
    /// `None` that it does not show how the log ends.
    anchor: Option<Option<LogId>>,
    entries: BTreeMap<u64, EntryLocation>,
    committed: Option<LogId>,
}

impl Run {
    fn last(&self) -> Option<LogId> {
        self.entries.values().next_back().map(|location| location.id).or(self.anchor.flatten())
    }
}

/// The readable records of a log.
#[derive(Debug)]
pub struct Salvage {
    dir: PathBuf,
    /// The runs that have ended at damage.
    earlier: Vec<Run>,
    /// The last run.
    run: Run,
    vote: Option<VoteBytes>,
    /// True if the last file ends with a torn write.
    is_torn: bool,
}

/// A file of the log.
pub(in crate::raft) struct LogFile {
    /// The offset in the whole log at which the file begins.
    pub start: u64,
    pub path: PathBuf,
}

/// The files of a log, in their order.
pub(in crate::raft) fn log_files(dir: &Path) -> Result<Vec<LogFile>, Fault> {
    let start = |name: &str| name.strip_prefix("r-")?.strip_suffix(".wal")?.replace('_', "").parse().ok();
    let files = files::list(dir)?.into_iter();
    Ok(files.filter_map(|(name, path)| Some(LogFile { start: start(&name)?, path })).collect())
}

/// Opens a file for reading records from an offset on.
pub(in crate::raft) fn records_at(path: &Path, offset: u64) -> io::Result<BufReader<File>> {
    let mut file = BufReader::new(File::open(path)?);
    file.seek(SeekFrom::Start(offset))?;
    Ok(file)
}

impl EntryLocation {
    fn entry(&self) -> Result<StoredEntry, Fault> {
        let failed = |error| Fault::io("read the Raft log", &self.file, error);
        match records_at(&self.file, self.offset).and_then(Record::decode).map_err(failed)? {
            WALRecord::Action(RaftLogAction::Append(StoredLogId(id), entry)) if id == self.id => Ok(entry),
            _ => Err(failed(io::Error::other("the file has changed"))),
        }
    }

    /// Reads the entry's transactions, if it has any.
    pub fn batch(&self) -> Result<Option<Batch>, Fault> {
        let StoredEntry(entry) = self.entry()?;
        match entry.payload {
            EntryPayload::Normal(batch) => Ok(Some(batch)),
            EntryPayload::Blank | EntryPayload::Membership(_) => Ok(None),
        }
    }
}

impl Salvage {
    /// Reads the log in a folder. Nothing is changed.
    pub fn read(dir: &Path) -> Result<Salvage, Fault> {
        let mut salvage = Salvage {
            dir: dir.to_path_buf(),
            earlier: Vec::new(),
            run: Run::default(),
            vote: None,
            is_torn: false,
        };
        let files = log_files(dir)?;
        let mut previous_end = None;
        for (number, LogFile { start, path }) in files.iter().enumerate() {
            let bytes = std::fs::read(path).map_err(|e| Fault::io("read the Raft log", path, e))?;
            // A gap between two files means that one is missing or cut short.
            if previous_end.is_some_and(|end| end != *start) {
                salvage.end_run();
            }
            previous_end = Some(start + bytes.len() as u64);
            let is_last = number + 1 == files.len();
            salvage.read_file(&bytes, path.as_path().into(), is_last);
        }
        Ok(salvage)
    }

    /// Reads the records of one file. After damage, it looks for the next intact record byte by byte.
    fn read_file(&mut self, bytes: &[u8], file: Arc<Path>, is_last: bool) {
        let mut offset = 0;
        let mut is_resyncing = false;
        while offset < bytes.len() {
            let mut rest = &bytes[offset..];
            // Each record begins with its type, a small number in four bytes.
            if is_resyncing && !matches!(rest, [0, 0, 0, 0..=5, ..]) {
                offset += 1;
                continue;
            }
            match Record::decode(&mut rest) {
                Ok(record) => {
                    self.add_record(record, &file, offset as u64);
                    offset = bytes.len() - rest.len();
                    is_resyncing = false;
                }
                Err(_) if is_resyncing => offset += 1,
                Err(error) => {
                    let is_cut = error.kind() == io::ErrorKind::UnexpectedEof;
                    // A crash leaves such a torn write. It was never acknowledged.
                    if is_last && (is_cut || bytes[offset..].iter().all(|byte| *byte == 0)) {
                        self.is_torn = true;
                        return;
                    }
                    self.end_run();
                    offset += 1;
                    is_resyncing = true;
                }
            }
        }
    }

    fn end_run(&mut self) {
        self.earlier.push(std::mem::take(&mut self.run));
    }

    fn add_record(&mut self, record: Record, file: &Arc<Path>, offset: u64) {
        let run = &mut self.run;
        match record {
            WALRecord::Checkpoint(head) => {
                run.anchor.get_or_insert(head.last().map(|id| id.0));
                run.committed = head.committed().map(|id| id.0);
                self.vote = head.vote().map(|vote| vote.0);
            }
            WALRecord::Action(RaftLogAction::SaveVote(vote)) => self.vote = Some(vote.0),
            WALRecord::Action(RaftLogAction::Commit(id)) => run.committed = Some(id.0),
            WALRecord::Action(RaftLogAction::Append(StoredLogId(id), _)) => {
                run.anchor.get_or_insert(Some(id));
                run.entries.insert(id.index, EntryLocation { id, file: file.clone(), offset });
            }
            WALRecord::Action(RaftLogAction::TruncateAfter(last)) => {
                let last = last.map(|id| id.0);
                run.entries.split_off(&last.map_or(0, |last| last.index + 1));
                // The anchor moves back to the truncation, unless it lies before that.
                let index = |id: Option<LogId>| id.map(|id| id.index);
                run.anchor = match run.anchor {
                    Some(anchor) if index(anchor) < index(last) => Some(anchor),
                    _ => Some(last),
                };
            }
            WALRecord::Action(RaftLogAction::PurgeUpto(StoredLogId(id))) => {
                run.entries = run.entries.split_off(&(id.index + 1));
                // The anchor moves forward to the purge, unless it lies after that.
                if let Some(anchor) = &mut run.anchor
                    && anchor.is_none_or(|anchor| anchor.index <= id.index)
                {
                    *anchor = Some(id);
                }
            }
        }
    }

    /// True if some bytes are neither a record nor a torn write.
    pub fn is_damaged(&self) -> bool {
        !self.earlier.is_empty()
    }

    /// The index that the state must have reached to do without the lost entries. None if the end of the log is damaged.
    pub fn required_index(&self) -> Option<u64> {
        self.run.anchor.map(|anchor| anchor.map_or(0, |anchor| anchor.index))
    }

    fn runs(&self) -> impl DoubleEndedIterator<Item = &Run> + Clone {
        self.earlier.iter().chain([&self.run])
    }

    /// The index of the last entry that is known to be committed.
    pub fn committed(&self) -> u64 {
        self.runs().filter_map(|run| run.committed).map(|id| id.index).max().unwrap_or(0)
    }

    /// The last entry that can be read, or that was purged.
    pub fn last(&self) -> Option<LogId> {
        self.runs().rev().find_map(Run::last)
    }

    /// Finds the entry that the most advanced of these logs has, or had, at an index.
    ///
    /// It may come from any of the logs, if it is certain to be the same entry. That is so if it is committed, or if
    /// its leader also wrote the next readable entry of the most advanced log: a leader writes only one entry at
    /// each index.
    pub fn entry_of<'a>(logs: &[&'a Salvage], index: u64) -> Option<&'a EntryLocation> {
        let most_advanced = logs.iter().max_by_key(|log| log.last())?;
        let newest = most_advanced.runs().rfind(|run| run.last().is_some())?;
        let following =
            newest.entries.range(index..).next().map(|(_, location)| location.id).or(newest.last());
        let precedes_following = |id: LogId| {
            following
                .is_some_and(|next| next.term == id.term && next.node == id.node && next.index >= id.index)
        };
        let is_confirmed = |run: &Run, id: LogId| {
            precedes_following(id) || run.committed.is_some_and(|last| last.index >= index)
        };
        let mut runs = logs.iter().flat_map(|log| log.runs());
        runs.find_map(|run| run.entries.get(&index).filter(|location| is_confirmed(run, location.id)))
    }

    /// The node's vote. None if its copy is gone or damaged: then a lost record may have had a later one.
    fn vote(&self) -> Option<VoteBytes> {
        let in_copy = VoteCopy::next_to(&self.dir).read().ok()??;
        Some(self.vote.map_or(in_copy, |in_log| in_log.max(in_copy)))
    }

    /// True if the node's vote is known for sure.
    pub fn has_vote(&self) -> bool {
        self.vote().is_some()
    }

    /// Replaces the log by one that begins after an applied entry, which must have reached
    /// [`Salvage::required_index`].
    pub fn rewrite(
        &self,
        node: NodeId,
        last_applied: Option<LogId>,
        settings: LogSettings,
    ) -> Result<(), Fault> {
        let staging = self.dir.with_file_name(STAGING_DIR);
        let failed = |e| Fault::io("write the Raft log", &staging, e);
        let vote = self.vote().ok_or_else(|| failed(io::Error::other("the copy of the vote is gone")))?;
        // The new log's vote must not be older than the leader of the applied entry.
        let vote = match last_applied {
            Some(id) => vote.max(VoteBytes { term: id.term, node: id.node, committed: false }),
            None => vote,
        };

        // If the run has another entry at the applied index, all its later entries have been replaced, too.
        let run = &self.run;
        let in_run = last_applied.and_then(|id| run.entries.get(&id.index)).map(|location| location.id);
        let run_continues_state = run.anchor.is_some_and(|anchor| in_run.or(anchor) == last_applied);

        finish_rewrite(&self.dir)?;
        files::make_dir(&staging)?;
        let store = LogStore::open(&staging.join("log"), node, settings)?;
        let mut log = store.log.write();
        log.save_vote(StoredVote(vote)).map_err(failed)?;
        if let Some(id) = last_applied {
            log.purge(StoredLogId(id)).map_err(failed)?;
        }
        let mut committed = last_applied;
        if run_continues_state {
            let next = last_applied.map_or(0, |id| id.index + 1);
            for (_, location) in run.entries.range(next..) {
                log.append([(StoredLogId(location.id), location.entry()?)]).map_err(failed)?;
            }
            committed = committed.max(run.committed);
        }
        if let Some(id) = committed {
            log.commit(StoredLogId(id)).map_err(failed)?;
        }
        log.flush(super::WITHOUT_SYNC, None).map_err(failed)?;
        log.wait_worker_idle().map_err(failed)?;
        drop(log);
        drop(store);

        files::sync_tree(&staging)?;
        files::replace(&staging.join(COMPLETE_MARKER), b"")?;
        finish_rewrite(&self.dir)
    }
}

/// Writes a damaged copy of the vote again from the log, and returns that damage. Fails if the log is damaged or
/// torn, too, because it may then have lost a later vote.
pub fn repair_vote_copy(dir: &Path) -> Result<Option<Fault>, Fault> {
    let copy = VoteCopy::next_to(dir);
    let Err(damage @ Fault::Corrupt { .. }) = copy.read() else { return Ok(None) };
    let log = Salvage::read(dir)?;
    if log.is_damaged() || log.is_torn {
        return Err(damage);
    }
    let Some(vote) = log.vote else { return Err(damage) };
    // The vote must be durable in the log before it is in the copy.
    files::sync_tree(dir)?;
    copy.write(vote)?;
    Ok(Some(damage))
}

/// Replaces the log by the staged one if that is complete, and removes the staging folder. The log may be on a disk of
/// its own, so the files are copied. After a crash, the next start does this again.
pub fn finish_rewrite(dir: &Path) -> Result<(), Fault> {
    let staging = dir.with_file_name(STAGING_DIR);
    if staging.join(COMPLETE_MARKER).exists() {
        for file in log_files(dir)? {
            files::remove(&file.path)?;
        }
        for LogFile { path, .. } in log_files(&staging.join("log"))? {
            let copy = dir.join(path.file_name().unwrap_or_default());
            std::fs::copy(&path, &copy).map_err(|e| Fault::io("copy file", &copy, e))?;
        }
        files::sync_tree(dir)?;
        files::remove(&staging.join(COMPLETE_MARKER))?;
        files::sync_dir(&staging)?;
    }
    match std::fs::remove_dir_all(&staging) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => Err(Fault::io("remove folder", &staging, e)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
