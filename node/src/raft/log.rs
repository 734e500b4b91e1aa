//! The Raft log and the hard state on disk, in the write-ahead log of raft-log.
//!
//! The hard state is the vote (the current term, and the node that this one has voted for) and the commit
//! index. `save_vote` and `save_committed` store it.
//!
//! The state is recovered by replaying this log. An append is acknowledged, and a vote is granted, only after
//! fdatasync. If a sync fails, the node stops. It must not retry, because nobody knows what the disk did with
//! the unsynced pages.
//!
//! * `records` has the encoding of what is stored, and `vote_copy` a second copy of the vote.
//! * `synced_mark` records how far the log has been synced.
//! * `salvage` reads a damaged log and writes a new one, and `chain` finds the entries that belong in the new
//!   log.
//! * `lend` serves entries to a peer that repairs its log.
//! * `group_commit` lets entries share a sync on a slow disk.
//! * `progress` has the status that can be read without the log's lock.
//! * `page_cache` keeps the log's files out of the page cache.

pub(super) mod chain;
mod group_commit;
mod lend;
mod page_cache;
mod progress;
mod records;
pub(crate) mod salvage;
mod synced_mark;
pub(super) mod vote_copy;

pub use records::{FlushCallback, OwnerId, StoredEntry, StoredLogId, StoredTypes, StoredVote};

use super::entry_format::entry_size;
use super::prefetch::Prefetcher;
use super::promises::Promise;
use super::types::{self, Entry, NodeId, RaftLogId, TypeConfig, Vote, VoteBytes};
use group_commit::GroupCommit;
use host::DiskLock;
use host::SyncCallback;
use host::clock::duration_histogram;
use host::fault::Fault;
use ledger::codec;
use openraft::entry::RaftEntry;
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{EntryPayload, LogIdOptionExt, LogState, OptionalSend, RaftLogReader};
use page_cache::PageCacheAdvisor;
use parking_lot::Mutex;
use progress::LogProgress;
use prometheus_client::metrics::histogram::Histogram;
use raft_log::api::raft_log_writer::RaftLogWriter;
use state::LogId;
use state::batch::Batch;
use state::files;
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use synced_mark::SyncedMark;
use tokio::sync::oneshot;
use vote_copy::VoteCopy;

/// The sizes of the log's files and cache.
#[derive(Clone, Copy, Debug)]
pub struct LogSettings {
    /// The size of the cache for recent entries, in bytes. The entries of the last file are always in it.
    pub cache_bytes: usize,
    /// The size of one log file, in bytes.
    pub chunk_bytes: usize,
}

impl Default for LogSettings {
    fn default() -> LogSettings {
        LogSettings { cache_bytes: 64 << 20, chunk_bytes: 64 << 20 }
    }
}

impl LogSettings {
    /// `open_bytes` is the size of the last file, which may have been begun with a larger `chunk_bytes`.
    fn to_raft_log(self, dir: &Path, open_bytes: usize) -> raft_log::Config {
        let mut config = raft_log::Config::new(dir.display());

        // The cache must hold the whole open file, because raft-log 0.4.6 reads entries from closed files
        // only. It decides by the log id which entries are in a closed file. After entries of a newer term
        // were truncated, their replacements have lower ids. It would look for them in the wrong files, and
        // the node could not start.
        //
        // An entry that is larger than `chunk_bytes` is not covered.
        let max_file_bytes = self.chunk_bytes.max(open_bytes) + self.chunk_bytes.min(codec::MAX_VALUE_BYTES);
        config.log_cache_capacity = Some(self.cache_bytes.max(max_file_bytes));
        config.log_cache_max_items = Some(MAX_RECORDS);
        config.wal.chunk_max_records = Some(MAX_RECORDS);
        config.wal.chunk_max_size = Some(self.chunk_bytes);
        config.wal.read_buffer_size = Some(READ_BUFFER_BYTES);

        // Entries leave the cache only after they were written, so no more than this may wait to be written.
        config.wal.flush_queue_max_bytes = Some(self.chunk_bytes);
        // The proposer has batched the transactions already, and another wait would delay every commit.
        // Without the wait, raft-log gives each append a sync of its own.
        config.wal.flush_batch_wait = Some(Duration::ZERO);
        config
    }
}

const READ_BUFFER_BYTES: usize = 1 << 20;

/// Makes raft-log's `flush` write the records to its files, and sync them.
const WITH_SYNC: bool = true;
/// Makes raft-log's `flush` write the records to its files, but not sync them.
pub(super) const WITHOUT_SYNC: bool = false;

/// The maximum number of bytes of entries in one replication message.
const MAX_READ_BYTES: usize = 1 << 20;

/// The maximum number of records of one log file, and of entries in the cache.
const MAX_RECORDS: usize = 50_000;

/// The node's Raft log.
#[derive(Clone, Debug)]
pub struct LogStore {
    pub(super) log: Arc<DiskLock<raft_log::RaftLog<StoredTypes>>>,
    pub(super) folder: Arc<Path>,
    pub(super) vote_copy: VoteCopy,
    synced_mark: Arc<SyncedMark>,
    /// The latencies of the syncs of new entries.
    pub(super) sync_times: Histogram,
    pub(super) progress: Arc<LogProgress>,
    page_cache: Arc<PageCacheAdvisor>,
    group_commit: Option<Arc<GroupCommit>>,
    /// Prefetches the ledger records of new entries, while the state machine runs.
    pub(super) prefetcher: Weak<Prefetcher>,
    /// The fault with which this log has stopped the node.
    fault: Arc<Mutex<Option<Fault>>>,
}

impl LogStore {
    /// Opens the log in a folder. It must belong to `node`. Fails if a record is damaged, the log belongs to
    /// another node, or the folder cannot be read or written. A record that was cut off at the end is
    /// removed, unless it is known to have been synced.
    pub fn open(dir: &Path, node: NodeId, settings: LogSettings) -> Result<LogStore, Fault> {
        let failed = |source| fault_of(dir, source);
        // The folder itself must be durable before a vote is. raft-log only syncs the files inside.
        files::make_dir(dir)?;
        check_no_empty_files(dir)?;
        let open_file = salvage::log_files(dir)?.pop().map(|file| file.path.metadata()).transpose();
        let open_bytes = open_file.map_err(failed)?.map_or(0, |file| file.len() as usize); // nodes have 64 bits
        let config = settings.to_raft_log(dir, open_bytes);
        let mut log = raft_log::RaftLog::<StoredTypes>::open(Arc::new(config)).map_err(failed)?;

        match log.log_state().user_data.as_ref().map(|owner| owner.0) {
            Some(owner) if owner != node => {
                let what = format!("the Raft log belongs to node {owner}, this is node {node}");
                let hint = "start the node with its own data directory";
                return Err(Fault::corrupt(dir.display(), what, hint));
            }
            Some(_) => {}
            None => {
                log.save_user_data(Some(OwnerId(node))).map_err(failed)?;
            }
        }

        check_first_entry_exists(dir, &log)?;

        // Unsynced records from before the restart are readable, and would be mistaken for durable.
        files::sync_tree(dir)?;
        let vote_copy = VoteCopy::next_to(dir);
        vote_copy.reconcile(dir, log.log_state().vote().map(|vote| vote.0))?;
        let synced_mark = SyncedMark::next_to(dir);
        if let Some(synced) =
            synced_mark.read()?.filter(|synced| synced_mark::has_lost_synced_entry(promise_of(&log), *synced))
        {
            let what = format!("entry {} was synced, but the end of the log is lost", synced.index);
            return Err(Fault::corrupt(dir.display(), what, state::salvage::DAMAGED_SNAPSHOT_HINT));
        }

        let progress = Arc::new(LogProgress::default());
        *progress.promise.lock() = promise_of(&log);
        Ok(LogStore {
            log: Arc::new(DiskLock::new(log)),
            folder: Arc::from(dir),
            vote_copy,
            synced_mark: Arc::new(synced_mark),
            sync_times: duration_histogram(),
            progress,
            page_cache: Arc::default(),
            group_commit: None,
            prefetcher: Weak::new(),
            fault: Arc::default(),
        })
    }

    /// Creates the log of a restored cluster, which continues after an entry that is only in the state. Fails
    /// if the log cannot be written.
    pub fn create_after(
        dir: &Path,
        node: NodeId,
        last_applied: LogId,
        settings: LogSettings,
    ) -> Result<(), Fault> {
        let store = LogStore::open(dir, node, settings)?;
        let vote = VoteBytes { term: last_applied.term, node: last_applied.node, committed: false };
        store
            .write_initial_records(vote, last_applied)
            .map_err(|e| Fault::io("write the Raft log", dir, e))?;
        store.vote_copy.write(vote)
    }

    /// Writes the first records of a log that begins after a committed entry, and waits for their sync.
    fn write_initial_records(&self, vote: VoteBytes, last_applied: LogId) -> io::Result<()> {
        let mut log = self.log.write();
        log.save_vote(StoredVote(vote))?;
        log.purge(StoredLogId(last_applied))?;
        log.commit(StoredLogId(last_applied))?;
        self.sync(log)?.blocking_recv().map_err(io::Error::other)?
    }

    /// Lets entries share their syncs whenever the disk is slow. That needs a runtime for tasks.
    pub(super) fn with_group_commit(self) -> LogStore {
        LogStore { group_commit: Some(Arc::new(GroupCommit::new(&self))), ..self }
    }

    /// The fault with which this log has stopped the node, if any.
    pub(super) fn fault(&self) -> Option<Fault> {
        self.fault.lock().clone()
    }

    /// Runs `read` under the log's lock. Reading old entries may block on the disk.
    fn with_read_lock<T>(&self, from: u64, read: impl FnOnce(&raft_log::RaftLog<StoredTypes>) -> T) -> T {
        const NONBLOCKING_TAIL_ENTRIES: u64 = 16;
        let log = self.log.read();
        let last = log.log_state().last().map_or(0, |id| id.0.index);
        if last.saturating_sub(from) < NONBLOCKING_TAIL_ENTRIES {
            read(&log)
        } else {
            host::run_blocking_in_place(|| read(&log))
        }
    }

    /// Passes on the result of a read, and records an error as this log's fault. An error stops consensus,
    /// and damage is repaired at the next start.
    fn record_read_error<T>(&self, read: io::Result<T>) -> io::Result<T> {
        read.inspect_err(|e| {
            let copy = match e.raw_os_error() {
                Some(number) => io::Error::from_raw_os_error(number),
                None => io::Error::new(e.kind(), e.to_string()),
            };
            let is_unreadable = host::has_unreadable_file(&self.folder);
            let source = if is_unreadable { io::Error::new(io::ErrorKind::InvalidData, copy) } else { copy };
            *self.fault.lock() = Some(fault_of(&self.folder, source));
        })
    }

    /// The index of the last purged entry. Earlier entries are only in snapshots.
    pub fn purged_index(&self) -> u64 {
        self.log.read().log_state().purged().map_or(0, |id| id.0.index)
    }

    /// The index of the last entry.
    pub fn last_index(&self) -> u64 {
        self.log.read().log_state().last().map_or(0, |id| id.0.index)
    }

    /// The vote, and the last entry, which may already be purged.
    pub(super) fn promise(&self) -> Promise {
        *self.progress.promise.lock()
    }

    /// True if the node has ever voted. A node that has applied an entry always has.
    pub fn has_voted(&self) -> bool {
        self.log.read().log_state().vote().is_some()
    }

    /// Makes everything written so far durable. Then calls `on_flushed`.
    fn flush(&self, log: LogGuard<'_>, on_flushed: SyncCallback) -> io::Result<()> {
        *self.progress.promise.lock() = promise_of(&log);
        let on_flushed = match &self.group_commit {
            Some(group) => group.attach_waiters_to_sync(on_flushed),
            None => on_flushed,
        };
        host::sync_log(
            &self.folder,
            |synced| write(log, synced),
            || Ok(()),
            self.progress.track_sync(on_flushed),
        )
    }

    /// Makes everything written so far durable. The returned channel reports when it is.
    fn sync(&self, log: LogGuard<'_>) -> io::Result<oneshot::Receiver<io::Result<()>>> {
        let (sender, receiver) = oneshot::channel();
        let on_flushed = move |result| {
            // The receiver is only gone while the node stops.
            sender.send(result).ok();
        };
        self.flush(log, Box::new(on_flushed))?;
        Ok(receiver)
    }

    /// Removes the files of purged entries, unless a later purge will do it.
    fn remove_purged(&self, upto: u64) -> io::Result<()> {
        let mut log = self.log.write();
        if log.log_state().purged().map(|id| id.0.index) == Some(upto) {
            log.flush(WITH_SYNC, None)?;
            log.wait_worker_idle()?;
        }
        Ok(())
    }
}

fn fault_of(dir: &Path, source: io::Error) -> Fault {
    match source.kind() {
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => Fault::corrupt(
            dir.display(),
            format!("the Raft log: {source}"),
            state::salvage::DAMAGED_SNAPSHOT_HINT,
        ),
        _ => Fault::io("open the Raft log", dir, source),
    }
}

/// Fails on an empty log file, at which raft-log would panic or start anew, preventing the repair. A crash
/// may leave the last file empty, but not the only file of a node that has voted.
fn check_no_empty_files(dir: &Path) -> Result<(), Fault> {
    let files = salvage::log_files(dir)?;
    let may_end_empty = files.len() > 1 || !matches!(VoteCopy::next_to(dir).read(), Ok(Some(_)));
    for file in files.iter().rev().skip(may_end_empty.into()) {
        if file.path.metadata().map_err(|source| fault_of(dir, source))?.len() == 0 {
            let what = format!("{} is empty", file.path.display());
            return Err(fault_of(dir, io::Error::new(io::ErrorKind::UnexpectedEof, what)));
        }
    }
    Ok(())
}

/// Fails if the log's first file, or the record of its purge, is lost. raft-log does not check this.
fn check_first_entry_exists(dir: &Path, log: &raft_log::RaftLog<StoredTypes>) -> Result<(), Fault> {
    let state = log.log_state();
    let first = state.purged().map_or(0, |id| id.0.index) + 1;
    if state.last().is_some_and(|last| last.0.index >= first) && log.read(first, first + 1).next().is_none() {
        let what = format!("entry {first} is neither there nor purged");
        return Err(fault_of(dir, io::Error::new(io::ErrorKind::InvalidData, what)));
    }
    Ok(())
}

fn promise_of(log: &raft_log::RaftLog<StoredTypes>) -> Promise {
    let state = log.log_state();
    let last = state.last().max(state.purged()).map(|id| id.0);
    let vote = state.vote().map_or_else(Promise::default, |vote| Promise::new(vote.0, None));
    Promise { last, ..vote }
}

/// Writes all buffered records to the log's files. With a callback, the log's thread then syncs them.
fn write(mut log: LogGuard<'_>, synced: Option<SyncCallback>) -> io::Result<()> {
    if synced.is_some() {
        return log.flush(WITH_SYNC, Some(FlushCallback(synced)));
    }
    log.flush(WITHOUT_SYNC, None)?;
    log.wait_worker_idle()
}

type LogGuard<'a> = parking_lot::RwLockWriteGuard<'a, raft_log::RaftLog<StoredTypes>>;

fn map_batch(mut entry: Entry, convert: fn(&Batch) -> Batch) -> Entry {
    if let EntryPayload::Normal(batch) = &mut entry.payload {
        *batch = convert(batch);
    }
    entry
}

fn to_half_open_range(range: &impl RangeBounds<u64>) -> Range<u64> {
    let from = match range.start_bound() {
        Bound::Included(&at) => at,
        Bound::Excluded(&at) => at + 1,
        Bound::Unbounded => 0,
    };
    let until = match range.end_bound() {
        Bound::Included(&at) => at + 1,
        Bound::Excluded(&at) => at,
        Bound::Unbounded => u64::MAX,
    };
    from..until
}

impl RaftLogReader<TypeConfig> for LogStore {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, io::Error> {
        let range = to_half_open_range(&range);
        self.with_read_lock(range.start, |log| {
            let mut entries = Vec::new();
            for read in log.read(range.start, range.end) {
                let (_, StoredEntry(entry)) = self.record_read_error(read)?;
                entries.push(map_batch(entry, Batch::upgrade));
            }
            Ok(entries)
        })
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.log.read().log_state().vote().map(|vote| Vote::from(vote.0)))
    }

    /// Returns no entries if the first one has been purged, which an abandoned replication stream may still
    /// ask for. Sending entries after a gap would stop the followers.
    async fn limited_get_log_entries(&mut self, from: u64, until: u64) -> Result<Vec<Entry>, io::Error> {
        self.with_read_lock(from, |log| {
            let mut entries = Vec::new();
            let mut bytes = 0;
            for read in log.read(from, until) {
                let (StoredLogId(id), StoredEntry(entry)) = self.record_read_error(read)?;
                if id.index != from + entries.len() as u64 {
                    break;
                }
                bytes += entry_size(&entry);
                entries.push(map_batch(entry, Batch::upgrade));
                if bytes >= MAX_READ_BYTES {
                    break;
                }
            }
            Ok(entries)
        })
    }
}

impl RaftLogStorage<TypeConfig> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let log = self.log.read();
        let state = log.log_state();
        Ok(LogState {
            last_purged_log_id: state.purged().map(|id| types::to_raft_log_id(id.0)),
            last_log_id: state.last().map(|id| types::to_raft_log_id(id.0)),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    /// Stores the vote durably: first in the log, and then in the vote's second copy.
    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        let vote = VoteBytes::from(vote);
        let started = tokio::time::Instant::now();
        let synced = {
            let mut log = self.log.write();
            let stored = log.log_state().vote().map(|stored| stored.0);
            log.save_vote(StoredVote(vote))?;
            // openraft stores a vote again, as committed, once its candidate has won. That is no new promise,
            // so it can wait for the sync of the leader's first entry. A sync here would use up the new
            // leader's lease.
            if stored == Some(VoteBytes { committed: false, ..vote }) {
                return Ok(());
            }
            self.sync(log)?
        };
        self.progress.unsynced_vote.send_replace(Some(vote));

        // The new copy is synced in parallel with the log, but must not replace the old copy before the log
        // has the vote.
        let copy = self.vote_copy.clone();
        let staged = host::blocking(move || copy.stage(vote)).await?.map_err(io::Error::other)?;
        synced.await.map_err(io::Error::other)??;
        host::blocking(move || staged.commit()).await?.map_err(io::Error::other)?;

        self.progress.unsynced_vote.send_replace(None);
        *self.progress.vote_sync_time.lock() = started.elapsed();
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<RaftLogId>) -> Result<(), io::Error> {
        // This becomes durable with the next sync. After a crash, an older committed index only
        // means that more entries wait for the new leader before they are applied.
        if let Some(committed) = committed {
            self.log.write().commit(StoredLogId(types::from_raft_log_id(&committed)))?;
        }
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<RaftLogId>, io::Error> {
        Ok(self.log.read().log_state().committed().map(|id| types::to_raft_log_id(id.0)))
    }

    /// Appends entries, and returns before they are durable. `done` is called after the sync.
    async fn append<I>(&mut self, entries: I, done: IOFlushed<TypeConfig>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut log = self.log.write();
        let mut bytes = 0;
        let prefetcher = self.prefetcher.upgrade();
        log.append(entries.into_iter().map(|entry| {
            if let Some(prefetcher) = &prefetcher {
                prefetcher.start(&entry);
            }
            bytes += entry_size(&entry);
            let id = types::from_raft_log_id(&entry.log_id());
            // The cache keeps only the bytes of a batch, because its limit counts only those.
            (StoredLogId(id), StoredEntry(map_batch(entry, Batch::without_decoded_cache)))
        }))?;

        let sync_times = self.sync_times.clone();
        let started = Instant::now();
        let page_cache = self.page_cache.clone();
        let folder = self.folder.clone();
        let synced_mark = self.synced_mark.clone();
        let end = promise_of(&log);
        let on_flushed = move |result: io::Result<()>| {
            if result.is_ok() {
                synced_mark.advance(end);
            }
            sync_times.observe(started.elapsed().as_secs_f64());
            done.io_completed(result);
            page_cache.record_synced(bytes, &folder);
        };
        if let Some(group) = self.group_commit.as_ref().filter(|group| group.is_needed()) {
            group.join(&log, Box::new(on_flushed));
            return Ok(());
        }
        self.flush(log, Box::new(on_flushed))
    }

    async fn truncate_after(&mut self, last: Option<RaftLogId>) -> Result<(), io::Error> {
        // The truncation must be durable before newer entries are applied. After a power failure,
        // the state may be ahead of the log, and must not find entries that were replaced.
        let from = last.next_index();
        let synced = {
            let mut log = self.log.write();
            let end = log.log_state().last().map(|id| id.0.index + 1).unwrap_or(0);
            if from >= end {
                return Ok(());
            }
            if let Some(committed) = log.log_state().committed().filter(|committed| committed.0.index >= from)
            {
                // A majority had acknowledged this entry, so voters must have forgotten it since.
                // Nobody knows which side is right.
                let fault = Fault::Overruled { index: from };
                tracing::error!(%fault, committed = committed.0.index, "a committed entry would be cut off");
                *self.fault.lock() = Some(fault.clone());
                return Err(io::Error::other(fault));
            }
            log.truncate(from)?;
            self.sync(log)?
        };
        synced.await.map_err(io::Error::other)?
    }

    async fn purge(&mut self, upto: RaftLogId) -> Result<(), io::Error> {
        let mut log = self.log.write();
        let next = log.log_state().purged().map(|id| id.0.index + 1).unwrap_or(0);
        if upto.index >= next {
            log.purge(StoredLogId(types::from_raft_log_id(&upto)))?;
            *self.progress.promise.lock() = promise_of(&log);
            let this = self.clone();
            let remove = move || this.remove_purged(upto.index);
            // The callback runs in the log's own thread. It must not hold the last reference to the
            // log, because dropping that waits for this very thread.
            let on_flushed = |result: io::Result<()>| {
                if let Err(error) = result {
                    tracing::error!(%error, "the log's purge was not synced");
                }
            };
            host::sync_log(&self.folder, |synced| write(log, synced), remove, Box::new(on_flushed))?;
        }
        Ok(())
    }
}
