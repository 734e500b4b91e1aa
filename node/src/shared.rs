//! The parts of a running node that its services and background tasks share.

use crate::autopilot::AutopilotStatus;
use crate::health::activity::Activity;
use crate::health::admin_log::AdminLog;
use crate::health::durations::CallTimes;
use crate::health::fitness::Progress;
use crate::health::last_backup::Confirmations;
use crate::health::last_survey::Surveys;
use crate::health::scrub_status::ScrubStatus;
use crate::listener::{Budget, GroupQueues, LogThrottle, RateLimiter, Sessions};
use crate::notary::Notary;
use crate::offline::backup::{Restore, founded_at};
use crate::offline::data_dir::DataDir;
use crate::propose::Proposer;
use crate::raft::transport::ConnectionPool;
use crate::raft::{Consensus, NodeId, SnapshotProgress};
use crate::read::Reads;
use crate::trust::seal::SealCheck;
use host::clock::Clock;
use host::fatal::FatalSignal;
use ledger::query::catch_up::LastRestore;
use parking_lot::Mutex;
use state::{Decisions, State};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::{Notify, watch};

/// The digest index with which a request asks for the digest of the last applied entry.
pub(crate) const NEWEST_DIGEST: u64 = 0;

/// How much of its status another node is asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StatusDetail {
    /// What the node has in memory, such as its digest, its fitness and its promises.
    Short,
    /// Also the status for operators, for which the node surveys its disk.
    Full,
}

/// A running node, as its services and tasks see it.
pub(crate) struct Shared {
    pub consensus: Consensus,
    pub state: State,
    pub proposer: Proposer,
    pub reads: Reads,
    /// The connections to other nodes.
    pub pool: Arc<ConnectionPool>,
    /// None once the node has stopped and released its lock on the directory.
    pub data_dir: Mutex<Option<DataDir>>,
    /// The index of the last applied entry.
    pub applied: watch::Receiver<u64>,
    pub clock: Clock,
    pub tick_interval: Duration,
    /// The commit from which the program was built.
    pub commit: &'static str,
    pub started: ledger::Stamp,
    /// The time of the last message from a leader, by this node's clock, in milliseconds.
    pub last_leader_contact_ms: AtomicU64,
    /// Counts the answers "no donors" that this node has given without a leader.
    pub stale_donor_checks: Mutex<LogThrottle>,
    /// The restore that has created this cluster, if any. Set once the node has the state that it has kept.
    pub last_restore: OnceLock<Option<LastRestore>>,
    /// Limits the transactions of clients that are not decided yet.
    pub undecided: Budget,
    /// Limits the transactions of each institution.
    pub institution_rate: RateLimiter,
    /// Limits the memory of long answers, and of all answers that clients have not read, in bytes.
    pub answers: Budget,
    /// The number of open watches, feeds and reads of the log.
    pub journal_readers: AtomicU64,
    /// The payments of the last two minutes, as far as somebody has asked.
    pub activity: Activity,
    /// The durations of calls at the ports for nodes, clients and browsers.
    pub call_times: CallTimes,
    /// The decisions in the entries that were applied again after the start. Set once they are.
    pub replayed: OnceLock<Decisions>,
    pub confirmed: Confirmations,
    /// The progress of an incoming snapshot.
    pub snapshot_progress: SnapshotProgress,
    /// The samples from which the node judges its own fitness.
    pub progress: Progress,
    /// The surveys of the disk and the ledger, for the status.
    pub surveys: Surveys,
    /// The progress of the scrubber.
    pub scrub_status: Mutex<ScrubStatus>,
    /// The bytes that other nodes have sent for the gaps of the journal since the start.
    pub backfilled_bytes: AtomicU64,
    /// What the autopilot has done on this node, and what it cannot do.
    pub autopilot: Mutex<AutopilotStatus>,
    /// The signed history of the ledger.
    pub notary: Arc<Notary>,
    /// Checks the signatures of senders. None without certificates.
    pub seals: Option<Arc<SealCheck>>,
    /// The number of violations that the last audit has found.
    pub audit_findings: AtomicU64,
    /// The browsers that have signed in. None if everybody on this machine may use the console.
    pub sessions: Option<Sessions>,
    /// A client needs its turn here to read a page of the journal for a stream.
    pub journal_reads: GroupQueues,
    /// A client needs its turn here for each step of a long query.
    pub scans: GroupQueues,
    /// True once the node stops.
    pub stopping: watch::Receiver<bool>,
    /// Reports a fault, which stops the node.
    pub fatal: FatalSignal,
    /// True while this node has kept all its promises, as far as the members know. Closed when the
    /// node stops.
    pub promises_checked: watch::Receiver<bool>,
    /// Wakes the promise check. Used when a message names a promise that this node does not know.
    pub recheck_promises: Notify,
    /// The nodes that have reported that the cluster has overruled their history, each with an index.
    pub overruled_peers: Mutex<BTreeMap<NodeId, u64>>,
    /// Set once the node listens. A simulated node has none.
    pub admin_log: OnceLock<Arc<AdminLog>>,
    pub addresses: Addresses,
}

impl Shared {
    /// The restore that has created this cluster. None also while the node lacks the state that it has kept.
    pub fn last_restore(&self, state: &state::Reader<'_>) -> Option<LastRestore> {
        if let Some(known) = self.last_restore.get() {
            return *known;
        }
        let cluster = self.pool.cluster()?;
        let found = match Restore::of(&wire::cluster_to_proto(cluster)) {
            Some(restore) if state.applied().index() < restore.to => return None,
            Some(restore) => Some(LastRestore::new(state, founded_at(cluster), restore.to, restore.begins)),
            None => None,
        };
        *self.last_restore.get_or_init(|| found)
    }

    /// True until a node whose data directory is a copy has caught up.
    pub fn is_copy(&self) -> bool {
        self.data_dir.lock().as_ref().is_some_and(DataDir::is_copy)
    }

    /// Notes that a peer has applied an entry that the leader lacks. The trail keeps that beyond a restart.
    pub fn note_overruled(&self, node: NodeId, index: u64) {
        if self.overruled_peers.lock().insert(node, index).is_some() {
            return;
        }
        tracing::error!(
            node,
            index,
            "acknowledged payments may be lost: the node has entries that the cluster lacks"
        );
        if let Some(admin_log) = self.admin_log.get() {
            admin_log.record(&format!("node/{node}"), "overruled", &format!("at log index {index}"));
        }
    }

    /// True if another node was removed from the cluster, as far as this node knows.
    pub fn was_removed(&self, node: NodeId) -> bool {
        // This is the usual case, and needs no decoding.
        if self.pool.member(node).is_some() {
            return false;
        }
        let removed = crate::raft::removed_nodes(&self.state.applied().membership);
        removed.is_ok_and(|removed| removed.contains(&node))
    }
}

/// The addresses at which the node listens.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Addresses {
    /// For other nodes.
    pub peer: SocketAddr,
    /// For clients.
    pub api: SocketAddr,
    /// For browsers.
    pub console: SocketAddr,
}

/// Returns when the node stops, or learns that it was removed from the cluster.
pub(crate) async fn until_closed(shared: Arc<Shared>) {
    let mut removed = shared.consensus.removed.subscribe();
    tokio::select! {
        () = until_stop(shared.stopping.clone()) => {}
        // The sender is in `shared`, so the channel stays open.
        _ = removed.wait_for(|removed| *removed) => {}
    }
}

/// Returns when the node stops.
pub(crate) async fn until_stop(mut stopping: watch::Receiver<bool>) {
    // A closed channel also means that the node stops.
    stopping.wait_for(|stop| *stop).await.ok();
}
