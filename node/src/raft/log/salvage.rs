//! Reads the intact records of a damaged Raft log, and replaces it by a new one.
//!
//! raft-log itself refuses a log with one damaged record. A *run* is a series of intact records. The end of
//! the log is known if the last run has an entry, a truncation or a file header, and reaches the last synced
//! entry. The vote comes from its second copy. `chain` finds the entries of the new log, and
//! `node/src/raft/log_repair.rs` fetches the lost ones.
//!
//! ```text
//! old log   1 2 3 ✗ 5 6 7 8     two runs
//! a peer        3 4 5
//! new log   1 2 3 4 5 6 7 8
//! ```

use super::synced_mark::{self, SyncedMark};
use super::vote_copy::VoteCopy;
use super::{LogSettings, LogStore, StoredEntry, StoredLogId, StoredTypes, StoredVote};
use crate::raft::memberships::Memberships;
use crate::raft::promises::Promise;
use crate::raft::types::{self, Entry, NodeId, RaftLogId, StoredMembership, VoteBytes};
use host::fault::Fault;
use openraft::EntryPayload;
use raft_log::api::raft_log_writer::RaftLogWriter;
use raft_log::codeq::{Decode, Encode};
use raft_log::{RaftLogAction, RaftLogRecord, WALRecord};
use state::batch::Batch;
use state::{LogId, files};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufReader, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The folder in which a new log is written, beside the old one.
const STAGING_DIR: &str = "mended";
/// The file in the staging folder that marks the new log as complete.
const COMPLETE_MARKER: &str = "COMPLETE";
/// The file in the staging folder with the entries fetched from peers.
const FETCHED_ENTRIES_FILE: &str = "borrowed";
/// The unit in which a file with a bad sector is read.
const BLOCK_BYTES: usize = 4 << 10;
/// Stands for a byte that cannot be read. Zeros would look like a torn write.
const UNREADABLE_BYTE: u8 = 0xff;

pub(in crate::raft) type Record = RaftLogRecord<StoredTypes>;

/// The location of an entry in the log's files.
#[derive(Clone, Debug)]
pub struct EntryLocation {
    /// The entry's log id.
    pub id: LogId,
    file: Arc<Path>,
    bytes: Range<u64>,
}

/// A series of intact records.
#[derive(Debug, Default)]
pub(in crate::raft) struct IntactRun {
    /// The run has all entries after this log id. `Some(None)` means all entries from the beginning of the
    /// log, and `None` that the run has no record that shows its position.
    pub anchor: Option<Option<LogId>>,
    pub entries: BTreeMap<u64, EntryLocation>,
    committed: Option<LogId>,
    /// The run's last membership. Later records can commit only this one, because a lost record may have
    /// truncated earlier ones.
    membership: Option<RaftLogId>,
}

impl IntactRun {
    pub fn last(&self) -> Option<LogId> {
        self.entries.values().next_back().map(|location| location.id).or(self.anchor.flatten())
    }
}

/// The readable records of a log.
#[derive(Debug, Default)]
pub struct SalvagedLog {
    dir: PathBuf,
    /// The runs before the last, each of which ends at damage.
    earlier: Vec<IntactRun>,
    /// The last run.
    run: IntactRun,
    vote: Option<VoteBytes>,
    /// The node that owns the log, according to the file headers.
    owner: Option<NodeId>,
    /// The vote from the file `VOTE`, if that is readable.
    copied_vote: Option<VoteBytes>,
    /// An entry that is known to have been synced.
    synced: Option<LogId>,
    /// The last entry that is known to be purged.
    pub(in crate::raft) purged: Option<LogId>,
    /// The memberships among the entries.
    memberships: Memberships,
    /// True if the last file ends with a torn write.
    is_torn: bool,
}

/// The contents of a log that replaces a damaged one.
#[derive(Debug)]
pub struct NewLog {
    /// The entry before the first one.
    pub(super) purged: Option<LogId>,
    pub(super) entries: Vec<EntryLocation>,
    pub(super) committed: Option<LogId>,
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
pub(in crate::raft) fn open_records_at(path: &Path, offset: u64) -> io::Result<BufReader<host::FileReader>> {
    host::FileReader::open(path, offset).map(BufReader::new)
}

/// Reads a whole file, except for the blocks that the disk has lost.
fn read_around_bad_sectors(path: &Path) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    let mut bytes = vec![0; file.metadata()?.len() as usize];
    match host::read_exact_at(&file, path, &mut bytes, 0) {
        Err(error) if host::is_unreadable(&error) => {}
        read => return read.map(|()| bytes),
    }
    for (number, block) in bytes.chunks_mut(BLOCK_BYTES).enumerate() {
        match host::read_exact_at(&file, path, block, (number * BLOCK_BYTES) as u64) {
            Err(error) if host::is_unreadable(&error) => block.fill(UNREADABLE_BYTE),
            read => read?,
        }
    }
    Ok(bytes)
}

impl EntryLocation {
    /// Reads exactly the entry's bytes, because neighbouring bytes may be unreadable.
    pub(super) fn entry(&self) -> Result<StoredEntry, Fault> {
        let failed = |error| Fault::io("read the Raft log", &self.file, error);
        let file = File::open(&self.file).map_err(failed)?;
        let mut bytes = vec![0; (self.bytes.end - self.bytes.start) as usize];
        host::read_exact_at(&file, &self.file, &mut bytes, self.bytes.start).map_err(failed)?;
        match Record::decode(&bytes[..]).map_err(failed)? {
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

impl SalvagedLog {
    /// Reads the log in a folder. Nothing is changed.
    pub fn read(dir: &Path) -> Result<SalvagedLog, Fault> {
        let copied_vote = VoteCopy::next_to(dir).read();
        files::damage_of(copied_vote.clone())?;
        let mut salvage = SalvagedLog {
            dir: dir.to_path_buf(),
            copied_vote: copied_vote.ok().flatten(),
            synced: SyncedMark::next_to(dir).read()?,
            ..SalvagedLog::default()
        };
        let files = log_files(dir)?;
        let mut previous_end = None;
        for (number, LogFile { start, path }) in files.iter().enumerate() {
            let bytes = read_around_bad_sectors(path).map_err(|e| Fault::io("read the Raft log", path, e))?;
            // A gap between two files means that one is missing or cut short.
            let has_gap = previous_end.is_some_and(|end| end != *start);
            let is_emptied = files.len() == 1 && bytes.is_empty() && salvage.copied_vote.is_some();
            if has_gap || is_emptied {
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
                    let end = bytes.len() - rest.len();
                    self.add_record(record, &file, offset as u64..end as u64);
                    offset = end;
                    is_resyncing = false;
                }
                Err(_) if is_resyncing => offset += 1,
                Err(error) => {
                    let is_cut = error.kind() == io::ErrorKind::UnexpectedEof;
                    // A torn write, as after a crash.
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

    fn add_record(&mut self, record: Record, file: &Arc<Path>, bytes: Range<u64>) {
        let run = &mut self.run;
        match record {
            WALRecord::Checkpoint(head) => {
                run.anchor.get_or_insert(head.last().map(|id| id.0));
                run.committed = head.committed().map(|id| id.0);
                self.vote = head.vote().map(|vote| vote.0);
                self.owner = head.user_data.as_ref().map(|owner| owner.0);
                self.purged = head.purged().map(|id| id.0);
            }
            WALRecord::Action(RaftLogAction::SaveVote(vote)) => self.vote = Some(vote.0),
            WALRecord::Action(RaftLogAction::Commit(id)) => {
                run.committed = Some(id.0);
                self.memberships.commit(run.membership.filter(|membership| membership.index <= id.0.index));
            }
            WALRecord::Action(RaftLogAction::Append(StoredLogId(id), StoredEntry(entry))) => {
                if let EntryPayload::Membership(membership) = entry.payload {
                    // A leader writes a membership only after the previous one is committed.
                    self.memberships.commit(run.membership.replace(entry.log_id));
                    self.memberships.add(&StoredMembership::new(Some(entry.log_id), membership));
                }
                run.anchor.get_or_insert(Some(id));
                run.entries.insert(id.index, EntryLocation { id, file: file.clone(), bytes });
            }
            WALRecord::Action(RaftLogAction::TruncateAfter(last)) => {
                let last = last.map(|id| id.0);
                let first_dropped = last.map_or(0, |last| last.index + 1);
                run.entries.split_off(&first_dropped);
                self.memberships.truncate(first_dropped);
                // The anchor moves back to the truncation, unless it lies before that.
                let index = |id: Option<LogId>| id.map(|id| id.index);
                run.anchor = match run.anchor {
                    Some(anchor) if index(anchor) < index(last) => Some(anchor),
                    _ => Some(last),
                };
            }
            WALRecord::Action(RaftLogAction::PurgeUpto(StoredLogId(id))) => {
                self.purged = self.purged.max(Some(id));
                run.entries = run.entries.split_off(&(id.index + 1));
                // The leader's snapshot may have replaced a purged membership.
                run.membership.take_if(|membership| membership.index <= id.index);
                // The anchor moves forward to the purge, unless it lies after that.
                if let Some(anchor) = &mut run.anchor
                    && anchor.is_none_or(|anchor| anchor.index <= id.index)
                {
                    *anchor = Some(id);
                }
            }
        }
    }

    /// True if some bytes are neither a record nor a torn write, or if synced records are missing at either
    /// end.
    pub fn is_damaged(&self) -> bool {
        !self.earlier.is_empty() || self.is_cut_short() || self.lacks_beginning()
    }

    /// True if entries before the last run are not known to be purged.
    fn lacks_beginning(&self) -> bool {
        self.run.anchor.flatten().is_some_and(|anchor| anchor.index > self.purged.map_or(0, |id| id.index))
    }

    /// True if the log ends before a vote or an entry that was synced. False for a log without any vote,
    /// which is not this node's own.
    fn is_cut_short(&self) -> bool {
        // Damage in the middle may have lost the newer vote.
        let vote = if self.earlier.is_empty() { self.vote } else { self.vote.max(self.copied_vote) };
        let Some(vote) = vote else { return false };
        let end = Promise::new(vote, self.last().max(self.purged));
        self.copied_vote > Some(vote)
            || self.synced.is_some_and(|synced| synced_mark::has_lost_synced_entry(end, synced))
    }

    /// The index that the state must have applied for the lost entries to be unnecessary. None if the end of
    /// the log is damaged.
    pub fn required_applied_index(&self) -> Option<u64> {
        let anchor = self.run.anchor.filter(|_| !self.is_cut_short())?;
        Some(anchor.map_or(0, |anchor| anchor.index))
    }

    pub(in crate::raft) fn runs(&self) -> impl DoubleEndedIterator<Item = &IntactRun> + Clone {
        self.earlier.iter().chain([&self.run])
    }

    /// Entries that are known to be committed.
    pub(in crate::raft) fn committed_ids(&self) -> impl Iterator<Item = LogId> {
        self.runs().filter_map(|run| run.committed).chain(self.purged)
    }

    /// The index of the last entry that is known to be committed.
    pub fn committed(&self) -> u64 {
        self.runs().filter_map(|run| run.committed).map(|id| id.index).max().unwrap_or(0)
    }

    /// The last entry that is known to have been synced or committed, even if it cannot be read.
    pub(in crate::raft) fn durable(&self) -> Option<LogId> {
        self.committed_ids().chain(self.synced).max()
    }

    /// The last entry that can be read, or that was purged.
    pub fn last(&self) -> Option<LogId> {
        self.runs().rev().find_map(IntactRun::last)
    }

    /// Finds the entry that the most advanced of these logs has, or had, at an index.
    ///
    /// It may come from any of the logs, if it is certain to be the same entry. That is so if it is
    /// committed, or if its leader also wrote the next readable entry of the most advanced log: a leader
    /// writes only one entry at each index.
    pub fn most_advanced_entry_at<'a>(logs: &[&'a SalvagedLog], index: u64) -> Option<&'a EntryLocation> {
        let most_advanced = logs.iter().max_by_key(|log| log.last())?;
        let newest = most_advanced.runs().rfind(|run| run.last().is_some())?;
        let following =
            newest.entries.range(index..).next().map(|(_, location)| location.id).or(newest.last());
        let precedes_following = |id: LogId| {
            following
                .is_some_and(|next| next.term == id.term && next.node == id.node && next.index >= id.index)
        };
        let is_confirmed = |run: &IntactRun, id: LogId| {
            precedes_following(id) || run.committed.is_some_and(|last| last.index >= index)
        };
        let mut runs = logs.iter().flat_map(|log| log.runs());
        runs.find_map(|run| run.entries.get(&index).filter(|location| is_confirmed(run, location.id)))
    }

    /// The node's vote. None if its second copy is missing or damaged, because a lost record may then have
    /// held a later vote.
    fn vote(&self) -> Option<VoteBytes> {
        let in_copy = self.copied_vote?;
        Some(self.vote.map_or(in_copy, |in_log| in_log.max(in_copy)))
    }

    /// True if the log has no vote and no damage, as one that was just created.
    pub fn is_blank(&self) -> bool {
        self.vote.is_none() && self.earlier.is_empty()
    }

    /// True if the log is known to be that of another node.
    pub fn belongs_to_other_node(&self, node: NodeId) -> bool {
        self.owner.is_some_and(|owner| owner != node)
    }

    /// True if `node` is in any of the log's memberships that may be in force.
    pub fn has_member(&self, node: NodeId) -> bool {
        self.memberships.members().contains_key(&node)
    }

    /// The log's memberships plus `applied`, the state's encoded membership, which is empty unless the state
    /// is open.
    pub(in crate::raft) fn memberships_with(&self, applied: &[u8]) -> Memberships {
        let mut memberships = self.memberships.clone();
        if let Ok(applied) = types::decode_membership(applied) {
            memberships.add_committed(&applied);
        }
        memberships
    }

    /// True if the node's last vote is known to be for the leader that has written this entry.
    pub fn has_voted_for_leader_of(&self, entry: LogId) -> bool {
        self.vote().is_some_and(|vote| vote.term == entry.term && vote.node == entry.node)
    }

    /// True if the node's vote is known for sure.
    pub fn has_vote(&self) -> bool {
        self.vote().is_some()
    }

    /// Stores consecutive entries of another node until the log is replaced.
    pub(in crate::raft) fn store_fetched_entries(
        &self,
        previous: Option<LogId>,
        entries: Vec<Entry>,
    ) -> Result<IntactRun, Fault> {
        let staging = self.dir.with_file_name(STAGING_DIR);
        files::make_dir(&staging)?;
        let path: Arc<Path> = staging.join(FETCHED_ENTRIES_FILE).into();
        let failed = |error| Fault::io("write the Raft log", &path, error);
        let mut file = File::options().append(true).create(true).open(&path).map_err(failed)?;
        let mut offset = file.metadata().map_err(failed)?.len();

        let mut run = IntactRun { anchor: previous.map(Some), ..IntactRun::default() };
        for entry in entries {
            let id = types::from_raft_log_id(&entry.log_id);
            let mut record = Vec::new();
            let append = RaftLogAction::Append(StoredLogId(id), StoredEntry(entry));
            Record::Action(append).encode(&mut record).map_err(failed)?;
            file.write_all(&record).map_err(failed)?;
            let bytes = offset..offset + record.len() as u64;
            offset = bytes.end;
            run.entries.insert(id.index, EntryLocation { id, file: path.clone(), bytes });
        }
        Ok(run)
    }

    /// The contents of a new log that begins after an applied entry, which must have reached
    /// [`SalvagedLog::required_applied_index`].
    pub fn after(&self, last_applied: Option<LogId>) -> NewLog {
        // If the run has another entry at the applied index, all its later entries have been replaced, too.
        let run = &self.run;
        let in_run = last_applied.and_then(|id| run.entries.get(&id.index)).map(|location| location.id);
        if run.anchor.is_none_or(|anchor| in_run.or(anchor) != last_applied) {
            return NewLog { purged: last_applied, entries: Vec::new(), committed: last_applied };
        }
        let next = last_applied.map_or(0, |id| id.index + 1);
        let entries = run.entries.range(next..).map(|(_, location)| location.clone()).collect();
        NewLog { purged: last_applied, entries, committed: last_applied.max(run.committed) }
    }

    /// Replaces the log by a new one, and keeps the vote.
    pub fn rewrite(&self, node: NodeId, new: &NewLog, settings: LogSettings) -> Result<(), Fault> {
        let staging = self.dir.with_file_name(STAGING_DIR);
        let failed = |e| Fault::io("write the Raft log", &staging, e);
        let vote = self.vote().ok_or_else(|| failed(io::Error::other("the copy of the vote is gone")))?;
        // The new log's vote must not be older than the leader of its last entry.
        let vote = match new.entries.last().map(|location| location.id).or(new.purged) {
            Some(id) => vote.max(VoteBytes { term: id.term, node: id.node, committed: false }),
            None => vote,
        };

        files::make_dir(&staging)?;
        let store = LogStore::open(&staging.join("log"), node, settings)?;
        let mut log = store.log.write();
        log.save_vote(StoredVote(vote)).map_err(failed)?;
        if let Some(id) = new.purged {
            log.purge(StoredLogId(id)).map_err(failed)?;
        }
        for location in &new.entries {
            log.append([(StoredLogId(location.id), location.entry()?)]).map_err(failed)?;
        }
        if let Some(id) = new.committed {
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

/// Restores a damaged copy of the vote from the log, and returns the damage that was found. Fails if the log
/// is damaged or torn, too, because it may then have lost a later vote.
pub fn repair_vote_copy(dir: &Path) -> Result<Option<Fault>, Fault> {
    let copy = VoteCopy::next_to(dir);
    let Err(damage @ Fault::Corrupt { .. }) = copy.read() else { return Ok(None) };
    let log = SalvagedLog::read(dir)?;
    if log.is_damaged() || log.is_torn {
        return Err(damage);
    }
    let Some(vote) = log.vote else { return Err(damage) };
    // The vote must be durable in the log before it is in the copy.
    files::sync_tree(dir)?;
    copy.write(vote)?;
    Ok(Some(damage))
}

/// Replaces the log by the staged one if that is complete, and removes the staging folder. The log may be on
/// a disk of its own, so the files are copied. After a crash, the next start does this again.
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
