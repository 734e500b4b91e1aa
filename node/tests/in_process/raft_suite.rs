//! openraft's own storage suite on the real log and the real state machine.

use node::raft::log::{LogSettings, LogStore};
use node::raft::state_machine::StateMachine;
use node::raft::types::TypeConfig;
use node::state::{State, StateSettings};
use openraft::alias::{EntryOf, LogIdOf};
use openraft::entry::RaftEntry;
use openraft::impls::leader_id_adv::LeaderId;
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::testing::log::{StoreBuilder, Suite};
use openraft::{RaftLogReader, StorageError};
use std::path::Path;
use std::sync::Arc;

struct Builder;

impl StoreBuilder<TypeConfig, LogStore, StateMachine, tempfile::TempDir> for Builder {
    async fn build(&self) -> Result<(tempfile::TempDir, LogStore, StateMachine), StorageError<TypeConfig>> {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let state = State::open(dir.path(), StateSettings::default()).expect("a fresh state opens");
        let (applied, _) = tokio::sync::watch::channel(0);
        let log = open(&dir.path().join("log"));
        Ok((dir, log, StateMachine::new(state, applied, Arc::default())))
    }
}

fn open(folder: &Path) -> LogStore {
    let settings = LogSettings { cache_bytes: 1 << 20, chunk_bytes: 1 << 20 };
    LogStore::open(folder, 11_000_001, settings).expect("the log opens")
}

fn id(index: u64) -> LogIdOf<TypeConfig> {
    LogIdOf::<TypeConfig>::new(LeaderId { term: 1, node_id: 11_000_001 }, index)
}

async fn append_ten(log: &mut LogStore, from: u64) {
    let entries = (from..from + 10).map(|index| EntryOf::<TypeConfig>::new_blank(id(index)));
    log.append(entries, IOFlushed::noop()).await.expect("appended");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn the_stores_pass_openrafts_suite() {
    Suite::test_all(Builder).await.unwrap_or_else(|error| panic!("{error}"));
}

/// An abandoned replication stream may read on while the log is purged. If it skipped the hole, its entries
/// would stop the followers.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn what_is_purged_is_not_skipped_by_those_who_read_on() {
    let (_dir, mut log, _machine) = Builder.build().await.expect("fresh stores");
    append_ten(&mut log, 0).await;
    log.purge(id(4)).await.expect("purged");
    let read = log.limited_get_log_entries(3, 9).await.expect("read");
    assert!(read.is_empty(), "{} entries behind a hole", read.len());
    let read = log.limited_get_log_entries(5, 9).await.expect("read");
    assert_eq!(read.iter().map(|entry| entry.index()).collect::<Vec<_>>(), [5, 6, 7, 8]);
}

/// A task that waits for a purge must not hold the log. If it were the last to do so, the sync thread would
/// wait for itself.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn whoever_drops_the_log_has_closed_it() {
    let dir = tempfile::tempdir().expect("a temporary folder");
    for time in 0..50 {
        let mut log = open(dir.path());
        append_ten(&mut log, 10 * time).await;
        log.purge(id(10 * time + 5)).await.expect("purged");
    }
}

/// Voters that have forgotten what they acknowledged can elect a leader without a committed entry. A node
/// that has the entry must not follow that leader, or its state would diverge.
#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_committed_entry_is_never_cut_off() {
    let (_dir, mut log, _machine) = Builder.build().await.expect("fresh stores");
    append_ten(&mut log, 0).await;
    log.save_committed(Some(id(5))).await.expect("saved");
    log.truncate_after(Some(id(5))).await.expect("what is not committed may go");
    let refused = log.truncate_after(Some(id(4))).await.expect_err("entry 5 is committed");
    assert!(refused.to_string().contains("log entry 5 was committed"), "{refused}");
    assert_eq!(log.last_index(), 5);
}
