//! Reads what is left of a log, and writes a new one from it. raft-log itself refuses a log with one damaged record.
//!
//! A *run* is a series of undamaged records. The last run tells how the log ends, if it has an entry, a truncation or the
//! head of a file. All entries before it may be dropped, once the state has applied as far: they are committed then, or
//! overruled. The vote is in its copy. So the node forgets nothing that it has promised.
//!
//! ```text
//! log     1 2 3 ✗ 5 6 7 8      the last run begins with entry 5
//! state             ▲ 6
//! new log             7 8
//! ```

use super::log::{LogSettings, LogStore, StoredEntry, StoredLogId, StoredTypes, StoredVote};
use super::types::{NodeId, VoteBytes};
use super::vote_copy::VoteCopy;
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
/// This file in it says that the new log is complete.
const COMPLETE_MARKER: &str = "COMPLETE";

pub(super) type Record = RaftLogRecord<StoredTypes>;

/// The place of an entry in the files.
#[derive(Clone, Debug)]
pub struct EntryLocation {
    /// Its id.
    pub id: LogId,
    file: Arc<Path>,
    offset: u64,
}

/// A series of undamaged records.
#[derive(Debug, Default)]
struct Run {
    /// The run has all entries behind this one, or all from the beginning. None if it does not tell how the log ends.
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
    run: Run,
    vote: Option<VoteBytes>,
    /// True if the last file does not end with a record.
    is_torn: bool,
}

/// The files of a log in their order, each with the position in the whole log at which it begins.
pub(super) fn log_files(dir: &Path) -> Result<Vec<(u64, PathBuf)>, Fault> {
    let start = |name: &str| name.strip_prefix("r-")?.strip_suffix(".wal")?.replace('_', "").parse().ok();
    Ok(files::list(dir)?.into_iter().filter_map(|(name, path)| Some((start(&name)?, path))).collect())
}

/// Reads a file from a position on.
pub(super) fn records_at(path: &Path, offset: u64) -> io::Result<BufReader<File>> {
    let mut file = BufReader::new(File::open(path)?);
    file.seek(SeekFrom::Start(offset)).map(|_| file)
}

impl EntryLocation {
    fn entry(&self) -> Result<StoredEntry, Fault> {
        match records_at(&self.file, self.offset).and_then(Record::decode) {
            Ok(WALRecord::Action(RaftLogAction::Append(id, entry))) if id.0 == self.id => Ok(entry),
            other => {
                let error = other.err().unwrap_or_else(|| io::Error::other("the file has changed"));
                Err(Fault::io("read the Raft log", &self.file, error))
            }
        }
    }

    /// Reads its transactions, if it has any.
    pub fn batch(&self) -> Result<Option<Batch>, Fault> {
        Ok(if let EntryPayload::Normal(batch) = self.entry()?.0.payload { Some(batch) } else { None })
    }
}

impl Salvage {
    /// Reads the log in a folder. Nothing is changed.
    pub fn read(dir: &Path) -> Result<Salvage, Fault> {
        let (earlier, run, vote) = Default::default();
        let mut salvage = Salvage { dir: dir.to_path_buf(), earlier, run, vote, is_torn: false };
        let paths = log_files(dir)?;
        let mut end = None;
        for (number, (start, path)) in paths.iter().enumerate() {
            let bytes = std::fs::read(path).map_err(|e| Fault::io("read the Raft log", path, e))?;
            if end.replace(start + bytes.len() as u64).is_some_and(|end| end != *start) {
                salvage.end_run();
            }
            salvage.read_file(&bytes, path.as_path().into(), number + 1 == paths.len());
        }
        Ok(salvage)
    }

    fn read_file(&mut self, bytes: &[u8], file: Arc<Path>, is_last: bool) {
        let mut offset = 0;
        let mut is_resyncing = false;
        while offset < bytes.len() {
            let mut rest = &bytes[offset..];
            // Each record begins with a small number.
            let may_be_record = !is_resyncing || matches!(rest, [0, 0, 0, 0..=5, ..]);
            match may_be_record.then(|| Record::decode(&mut rest)) {
                Some(Ok(record)) => {
                    self.add_record(record, &file, offset as u64);
                    offset = bytes.len() - rest.len();
                    is_resyncing = false;
                }
                Some(Err(error)) if !is_resyncing => {
                    let is_cut = error.kind() == io::ErrorKind::UnexpectedEof;
                    // A crash leaves such an end. It was never acknowledged.
                    if is_last && (is_cut || bytes[offset..].iter().all(|byte| *byte == 0)) {
                        self.is_torn = true;
                        return;
                    }
                    self.end_run();
                    offset = offset + 1;
                    is_resyncing = true;
                }
                _ => offset += 1,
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
                let index = |id: Option<LogId>| id.map(|id| id.index);
                run.entries.split_off(&last.map_or(0, |last| last.index + 1));
                run.anchor = Some(run.anchor.filter(|anchor| index(*anchor) < index(last)).unwrap_or(last));
            }
            WALRecord::Action(RaftLogAction::PurgeUpto(StoredLogId(id))) => {
                run.entries = run.entries.split_off(&(id.index + 1));
                let later =
                    |anchor: Option<LogId>| anchor.filter(|anchor| anchor.index > id.index).or(Some(id));
                run.anchor = run.anchor.map(later);
            }
        }
    }

    /// True if some bytes are neither a record nor what a crash leaves.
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

    /// The entry of the newest of these logs at an index, from any log that is sure to have the same.
    pub fn entry_of<'a>(logs: &[&'a Salvage], index: u64) -> Option<&'a EntryLocation> {
        let newest = logs.iter().max_by_key(|log| log.last())?.runs().rfind(|run| run.last().is_some())?;
        // A leader writes only one entry at each index.
        let following =
            newest.entries.range(index..).next().map(|(_, location)| location.id).or(newest.last());
        let precedes_following =
            |id: LogId| following.is_some_and(|next| next >= id && next == LogId { index: next.index, ..id });
        let is_confirmed = |run: &Run, id: LogId| {
            precedes_following(id) || run.committed.is_some_and(|last| last.index >= index)
        };
        let mut runs = logs.iter().flat_map(|log| log.runs());
        runs.find_map(|run| run.entries.get(&index).filter(|location| is_confirmed(run, location.id)))
    }

    /// The node's vote. None if its copy is gone or damaged: then a lost record may have had a later one.
    fn vote(&self) -> Option<VoteBytes> {
        VoteCopy::next_to(&self.dir).read().ok()?.map(|copy| self.vote.map_or(copy, |vote| vote.max(copy)))
    }

    /// True if the node's vote is known for sure.
    pub fn has_vote(&self) -> bool {
        self.vote().is_some()
    }

    /// Replaces the log by one that begins behind an applied entry. That must be as far as the log [`Salvage::required_index`].
    pub fn rewrite(
        &self,
        node: NodeId,
        last_applied: Option<LogId>,
        settings: LogSettings,
    ) -> Result<(), Fault> {
        let staging = self.dir.with_file_name(STAGING_DIR);
        let failed = |e| Fault::io("write the Raft log", &staging, e);
        let vote = self.vote().ok_or_else(|| failed(io::Error::other("the copy of the vote is gone")))?;
        let leader = last_applied.map(|id| VoteBytes { term: id.term, node: id.node, committed: false });
        let run = &self.run;
        let next = last_applied.map_or(0, |id| id.index + 1);
        let ours = last_applied.and_then(|id| run.entries.get(&id.index)).map(|location| location.id);
        // With another entry in the place of the applied one, all later ones are overruled.
        let continues = run.anchor.is_some_and(|anchor| ours.or(anchor) == last_applied);
        finish_rewrite(&self.dir)?;
        files::make_dir(&staging)?;
        let store = LogStore::open(&staging.join("log"), node, settings)?;
        let mut log = store.log.write();
        log.save_vote(StoredVote(leader.map_or(vote, |leader| vote.max(leader)))).map_err(failed)?;
        last_applied.map(|id| log.purge(StoredLogId(id))).transpose().map_err(failed)?;
        for (_, location) in run.entries.range(next..).filter(|_| continues) {
            log.append([(StoredLogId(location.id), location.entry()?)]).map_err(failed)?;
        }
        let committed = run.committed.filter(|_| continues).max(last_applied);
        committed.map(|id| log.commit(StoredLogId(id))).transpose().map_err(failed)?;
        log.flush(false, None).and_then(|()| log.wait_worker_idle()).map_err(failed)?;
        drop(log);
        drop(store);
        files::sync_tree(&staging)?;
        files::replace(&staging.join(COMPLETE_MARKER), b"")?;
        finish_rewrite(&self.dir)
    }
}

/// Writes a damaged copy of the vote again, if the log has no flaw that could hide a later one. Returns that damage.
pub fn repair_vote_copy(dir: &Path) -> Result<Option<Fault>, Fault> {
    let copy = VoteCopy::next_to(dir);
    let Err(damage @ Fault::Corrupt { .. }) = copy.read() else { return Ok(None) };
    let log = Salvage::read(dir)?;
    match log.vote.filter(|_| !log.is_damaged() && !log.is_torn) {
        // The vote must be durable in the log before it is in the copy.
        Some(vote) => files::sync_tree(dir).and_then(|()| copy.write(vote)).map(|()| Some(damage)),
        None => Err(damage),
    }
}

/// Puts a new log in the place of the old one if it is complete, and removes it. The log may be on a disk of its own, so
/// the files are copied. After a crash, this is done again.
pub fn finish_rewrite(dir: &Path) -> Result<(), Fault> {
    let staging = dir.with_file_name(STAGING_DIR);
    if staging.join(COMPLETE_MARKER).exists() {
        log_files(dir)?.iter().try_for_each(|(_, path)| files::remove(path))?;
        for (_, path) in log_files(&staging.join("log"))? {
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
