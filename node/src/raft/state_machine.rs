//! The replicated state machine: applies committed log entries to the ledger, and builds and installs
//! snapshots.

use super::prefetch::Prefetcher;
use super::transport::ConnectionPool;
use super::types::{self, MembershipRecord, RaftLogId, SnapshotMeta, StoredMembership, TypeConfig};
use futures::{Stream, StreamExt, TryStreamExt};
use host::fault::Fault;
use ledger::codec;
use openraft::storage::{EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use state::batch::Answers;
use state::{Entry, Snapshot, State};
use std::collections::VecDeque;
use std::io;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use tokio::sync::watch;

/// A snapshot in openraft's form.
pub type RaftSnapshot = openraft::alias::SnapshotOf<TypeConfig, Snapshot>;

/// A handle to openraft.
pub(super) type Raft = openraft::Raft<TypeConfig, StateMachine>;

/// Applies committed entries.
pub struct StateMachine {
    state: State,
    applied: watch::Sender<u64>,
    pool: Arc<ConnectionPool>,
    pub(super) prefetcher: Arc<Prefetcher>,
}

impl StateMachine {
    /// Creates the state machine of a node. `applied` receives the index after each entry. `pool` knows the
    /// snapshot that is being sent.
    pub fn new(state: State, applied: watch::Sender<u64>, pool: Arc<ConnectionPool>) -> StateMachine {
        if let Some(log_id) = state.applied().log {
            applied.send_replace(log_id.index);
        }
        StateMachine { prefetcher: Arc::new(Prefetcher::new(state.clone())), state, applied, pool }
    }

    fn apply_entry(&self, entry: &types::Entry) -> Result<Answers, Fault> {
        let mut converted =
            Entry { log: types::from_raft_log_id(&entry.log_id), membership: None, batch: None };
        match &entry.payload {
            EntryPayload::Blank => {}
            EntryPayload::Membership(membership) => {
                let previous = MembershipRecord::decode(&self.state.applied().membership);
                let previous = previous.map_err(|error| Fault::undecodable("the state", error))?;
                let record = previous.next(types::MembershipBytes::of(Some(&entry.log_id), membership));
                converted.membership = Some(codec::encode(&record));
            }
            EntryPayload::Normal(batch) => converted.batch = Some(batch.clone()),
        }
        self.state.apply(converted)
    }
}

/// Describes a snapshot for openraft.
pub(super) fn to_raft_snapshot(snapshot: Snapshot) -> io::Result<RaftSnapshot> {
    let meta = SnapshotMeta {
        last_log_id: snapshot.applied.log.map(types::to_raft_log_id),
        last_membership: types::decode_membership(&snapshot.applied.membership)?,
    };
    Ok(RaftSnapshot { meta, snapshot })
}

async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Fault> + Send + 'static,
) -> io::Result<T> {
    host::blocking(work).await?.map_err(io::Error::other)
}

/// Builds a snapshot while further entries are applied.
pub struct SnapshotBuilder(State);

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = Snapshot;

    async fn build_snapshot(&mut self) -> Result<RaftSnapshot, io::Error> {
        let state = self.0.clone();
        to_raft_snapshot(blocking(move || state.build_snapshot()).await?)
    }
}

impl RaftStateMachine<TypeConfig> for StateMachine {
    type SnapshotData = Snapshot;
    type SnapshotBuilder = SnapshotBuilder;

    async fn applied_state(&mut self) -> Result<(Option<RaftLogId>, StoredMembership), io::Error> {
        let applied = self.state.applied();
        Ok((applied.log.map(types::to_raft_log_id), types::decode_membership(&applied.membership)?))
    }

    async fn apply<S>(&mut self, entries: S) -> Result<(), io::Error>
    where
        S: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let mut entries = entries.fuse();
        let mut waiting: VecDeque<EntryResponder<TypeConfig>> = VecDeque::new();
        loop {
            // A node that catches up reads the records of several entries at once.
            while waiting.back().is_none_or(|(last, _)| self.prefetcher.start(last))
                && let Some(next) = entries.try_next().await?
            {
                waiting.push_back(next);
            }
            let Some((entry, responder)) = waiting.pop_front() else { return Ok(()) };
            self.prefetcher.finish(&entry).await;

            // A rule that panics is a bug, and happens on every node. If it were ignored, the node
            // would lead without applying anything.
            let result = std::panic::catch_unwind(AssertUnwindSafe(|| self.apply_entry(&entry)));
            let result = result.unwrap_or_else(|_panic| {
                Err(Fault::Stopped { reason: format!("applying log entry {} panicked", entry.log_id.index) })
            });
            let answers = result.map_err(io::Error::other)?;

            self.applied.send_replace(entry.log_id.index);
            if let Some(responder) = responder {
                responder.send(answers);
            }
        }
    }

    async fn try_create_snapshot_builder(&mut self, _force: bool) -> Option<SnapshotBuilder> {
        Some(SnapshotBuilder(self.state.clone()))
    }

    async fn get_snapshot_builder(&mut self) -> SnapshotBuilder {
        SnapshotBuilder(self.state.clone())
    }

    async fn install_snapshot(&mut self, _meta: &SnapshotMeta, snapshot: Snapshot) -> Result<(), io::Error> {
        let state = self.state.clone();
        let installed = blocking(move || state.install_snapshot(&snapshot.path)).await?;
        if let Some(log_id) = installed.applied.log {
            self.applied.send_replace(log_id.index);
        }
        Ok(())
    }

    /// Prefers a snapshot that is being sent to a newer one. Otherwise, the transfer to a node on a slow link
    /// would restart with each new snapshot, and never finish.
    async fn get_current_snapshot(&mut self) -> Result<Option<RaftSnapshot>, io::Error> {
        if let Some(sent) = self.pool.transfers.snapshot_in_transfer() {
            return to_raft_snapshot(sent).map(Some);
        }
        let state = self.state.clone();
        blocking(move || state.current_snapshot()).await?.map(to_raft_snapshot).transpose()
    }
}
