//! Drives a node's log and state as consensus does.

use crate::storage::crash_host::{CrashHost, FaultFreeHost, SavedVote};
use crate::storage::script::Script;
use futures::FutureExt;
use node::host;
use node::offline::data_dir::{DataDir, ExpectedDirState};
use node::raft::log::{LogSettings, LogStore};
use node::raft::types::TypeConfig;
use node::state::{Entry, LogId, State, StateSettings};
use openraft::EntryPayload;
use openraft::alias::{EntryOf, LogIdOf, VoteOf};
use openraft::impls::leader_id_adv::LeaderId;
use openraft::storage::{IOFlushed, RaftLogStorage};
use rand::RngExt;
use rand::rngs::SmallRng;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The storage's node id.
pub const NODE: u64 = 11_000_001;
pub const CLUSTER_ID: [u8; 16] = [9; 16];

/// Small files, so that new ones begin often.
pub fn log_settings() -> LogSettings {
    LogSettings { cache_bytes: 32 << 10, chunk_bytes: 8 << 10 }
}

/// Small files, so that new ones begin often.
pub fn state_settings() -> StateSettings {
    StateSettings {
        cluster: Some(CLUSTER_ID),
        checkpoint_transactions: u64::MAX,
        store_cache_bytes: 4 << 20,
        journal_segment_bytes: 6_000,
        journal_recent_bytes: 2_000,
        ..StateSettings::default()
    }
}

/// The parts of a node's storage.
pub struct Storage {
    /// The locked data directory.
    pub dir: DataDir,
    pub state: State,
    pub log: LogStore,
}

/// The paths that are synced when a log is opened, in order.
pub fn paths_synced_by_log_open(root: &Path) -> Vec<PathBuf> {
    let host = Arc::new(FaultFreeHost::default());
    let _host = host::enter(host.clone());
    LogStore::open(&root.join("log"), NODE, log_settings()).expect("the log opens");
    std::mem::take(&mut host.0.lock())
}

pub fn log_id(term: u64, index: u64) -> LogIdOf<TypeConfig> {
    LogIdOf::<TypeConfig>::new(LeaderId { term, node_id: NODE }, index)
}

/// The script's entry at an index, with this term.
pub fn entry(script: &Script, term: u64, index: u64) -> EntryOf<TypeConfig> {
    let payload = match &script.step(index).batch {
        Some(batch) => EntryPayload::Normal(batch.clone()),
        None => EntryPayload::Blank,
    };
    openraft::Entry { log_id: log_id(term, index), payload }
}

/// The term of an index. A new one begins every thirty entries.
pub fn term_of(index: u64) -> u64 {
    1 + index / 30
}

/// Applies an entry of the script to a state.
pub fn apply(script: &Script, state: &State, index: u64) -> Result<(), node::host::fault::Fault> {
    let log = LogId { term: term_of(index), node: NODE, index };
    state.apply(Entry { log, membership: None, batch: script.step(index).batch.clone() }).map(drop)
}

/// Returns the result of a future that never waits.
pub fn ready<T>(work: impl Future<Output = T>) -> T {
    work.now_or_never().expect("nothing to wait for on a host without tasks")
}

/// A storage and its position in the script.
pub struct StorageDriver<'a> {
    script: &'a Script,
    crash_host: Arc<CrashHost>,
    root: PathBuf,
    storage: Option<Storage>,
    /// The next log index.
    next: u64,
}

impl<'a> StorageDriver<'a> {
    /// Opens a storage in the folder that the host watches.
    pub fn begin(script: &'a Script, crash_host: Arc<CrashHost>, root: &Path) -> StorageDriver<'a> {
        let mut driver =
            StorageDriver { script, crash_host, root: root.to_path_buf(), storage: None, next: 1 };
        driver.open();
        driver
    }

    fn open(&mut self) {
        let _host = host::enter(self.crash_host.clone());
        let dir =
            DataDir::open_for_node(&self.root, NODE, ExpectedDirState::New).expect("the directory opens");
        dir.set_cluster(CLUSTER_ID).expect("it belongs to the cluster");
        let state = State::open(&self.root, state_settings()).expect("the state opens");
        let log = LogStore::open(&self.root.join("log"), NODE, log_settings()).expect("the log opens");
        self.storage = Some(Storage { dir, state, log });
    }

    /// The journal may begin a segment while it closes, and the host must see those syncs.
    fn close(&mut self) {
        let _host = host::enter(self.crash_host.clone());
        self.storage = None;
    }

    fn log(&mut self) -> &mut LogStore {
        &mut self.storage.as_mut().expect("it is open").log
    }

    pub fn state(&mut self) -> &State {
        &self.storage.as_ref().expect("it is open").state
    }

    /// Closes and opens the storage, and applies the entries that its state lacks.
    pub fn restart(&mut self) {
        self.close();
        self.open();
        let _host = host::enter(self.crash_host.clone());
        let script = self.script;
        for index in self.state().applied().index() + 1..self.next {
            apply(script, self.state(), index).expect("applied");
        }
    }

    /// Saves a vote.
    pub fn vote(&mut self, vote: SavedVote) {
        let _host = host::enter(self.crash_host.clone());
        self.crash_host.promise(|promises| promises.pending_vote = Some(vote));
        let saved = if vote.is_committed {
            VoteOf::<TypeConfig>::new_committed(vote.term, vote.candidate)
        } else {
            VoteOf::<TypeConfig>::new(vote.term, vote.candidate)
        };
        ready(self.log().save_vote(&saved)).expect("saved");
        self.crash_host.promise(|promises| {
            promises.vote = Some(vote);
            promises.pending_vote = None;
        });
    }

    /// Appends the next entries of the script.
    pub fn append(&mut self, count: u64) {
        let _host = host::enter(self.crash_host.clone());
        let from = self.next;
        let until = (self.next + count).min(self.script.last() + 1);
        self.crash_host.promise(|promises| promises.written = until - 1);
        let entries: Vec<_> = (from..until).map(|index| entry(self.script, term_of(index), index)).collect();
        ready(self.log().append(entries, IOFlushed::noop())).expect("appended");
        self.next = until;
    }

    /// Appends entries of a leader that is soon replaced, and truncates them again.
    pub fn append_and_truncate(&mut self, count: u64) {
        let _host = host::enter(self.crash_host.clone());
        let from = self.next;
        self.crash_host.promise(|promises| promises.conflict = Some(from));
        let term = term_of(from - 1);
        let entries: Vec<_> = (from..from + count)
            .map(|index| openraft::Entry { log_id: log_id(term, index), payload: EntryPayload::Blank })
            .collect();
        ready(self.log().append(entries, IOFlushed::noop())).expect("appended");
        // Only a later leader truncates entries, and its vote is saved first.
        let last_term = self.crash_host.promises().vote.map_or(0, |vote| vote.term);
        self.vote(SavedVote::committed(last_term + 1, NODE));
        self.crash_host.promise(|promises| promises.is_truncated = true);
        let last = Some(log_id(term_of(from - 1), from - 1));
        ready(self.log().truncate_after(last)).expect("cut");
        // From now on the state may contain the entries that replace them.
        self.crash_host.promise(|promises| {
            promises.conflict = None;
            promises.is_truncated = false;
        });
    }

    /// Applies all appended entries.
    pub fn apply(&mut self) {
        let _host = host::enter(self.crash_host.clone());
        let last = self.next - 1;
        ready(self.log().save_committed(Some(log_id(term_of(last), last)))).expect("noted");
        self.crash_host.promise(|promises| promises.applied = last);
        let script = self.script;
        for index in self.state().applied().index() + 1..self.next {
            apply(script, self.state(), index).expect("applied");
        }
    }

    /// Writes a checkpoint.
    pub fn checkpoint(&mut self) {
        let _host = host::enter(self.crash_host.clone());
        self.state().checkpoint().expect("written");
        let index = self.next - 1;
        self.crash_host.promise(|promises| promises.checkpoint = index);
    }

    /// Writes a snapshot, and purges the log except for `keep` entries.
    pub fn snapshot(&mut self, keep: u64) {
        let _host = host::enter(self.crash_host.clone());
        let written = self.state().build_snapshot().expect("written").applied.index();
        self.crash_host.promise(|promises| promises.checkpoint = written);
        self.purge(written.saturating_sub(keep));
    }

    fn purge(&mut self, up_to: u64) {
        if up_to > 0 {
            self.crash_host.promise(|promises| {
                promises.purged = promises.purged.max(up_to);
                promises.is_purging = true;
            });
            ready(self.log().purge(log_id(term_of(up_to), up_to))).expect("purged");
            self.crash_host.promise(|promises| promises.is_purging = false);
        }
    }

    /// Installs a snapshot of another node.
    pub fn install(&mut self, file: &Path, index: u64) {
        let _host = host::enter(self.crash_host.clone());
        let part = self.state().receive_path("a-snapshot");
        let bytes = std::fs::read(file).expect("a snapshot");
        let (first, rest) = bytes.split_at(bytes.len() / 2);
        std::fs::write(&part, first).expect("received");
        self.crash_host.take_images("half received");
        std::fs::write(&part, [first, rest].concat()).expect("received");
        self.crash_host.promise(|promises| {
            promises.installed = index;
            promises.applied = index;
        });
        self.state().install_snapshot(&part).expect("installed");
        self.next = index + 1;
        // The snapshot contains all entries of the log.
        self.crash_host.promise(|promises| {
            promises.checkpoint = index;
            promises.written = index;
        });
        self.purge(index);
    }

    /// Runs through the script with checkpoints and snapshots, without restarts.
    pub fn run_briefly(&mut self, rng: &mut SmallRng) {
        while self.next <= self.script.last() {
            let count = rng.random_range(1..4);
            let term = term_of(self.script.last().min(self.next + count - 1));
            if self.crash_host.promises().vote.is_none_or(|vote| vote.term < term) {
                self.vote(SavedVote::committed(term, NODE));
            }
            self.append(count);
            self.apply();
            match rng.random_range(0..10) {
                0 => self.checkpoint(),
                1 if self.next > 12 => self.snapshot(rng.random_range(4..8)),
                _ => {}
            }
        }
        // Half of the time the last log record is a vote.
        if rng.random() {
            self.vote(SavedVote { term: 9, candidate: NODE, is_committed: rng.random() });
        }
        self.close();
    }

    /// Runs through the script with all operations except the installation of a snapshot.
    pub fn run(&mut self, rng: &mut SmallRng) {
        self.vote(SavedVote::uncommitted(1, NODE));
        self.vote(SavedVote::committed(1, NODE));
        let mut round = 0;
        while self.next <= self.script.last() {
            round += 1;
            self.append(rng.random_range(1..4));
            self.apply();
            match rng.random_range(0..12) {
                0 => self.checkpoint(),
                1 if self.next > 12 => self.snapshot(rng.random_range(0..8)),
                2 => self.restart(),
                3 if self.next > 2 && self.next <= self.script.last() => {
                    self.append_and_truncate(rng.random_range(1..4));
                    self.append(1);
                    self.apply();
                }
                4 | 5 => self.vote(SavedVote {
                    term: term_of(self.next) + round,
                    candidate: NODE,
                    is_committed: rng.random(),
                }),
                _ => {}
            }
        }
        self.checkpoint();
        self.snapshot(2);
        self.restart();
        self.crash_host.take_images("the end");
    }
}
