//! The parts of a running node that its services share, and the steps that they have in common.

use super::limits::Limits;
use super::{fault_status, task_status};
use crate::health::activity::Activity;
use crate::health::audit_log::AuditLog;
use crate::health::durations::CallTimes;
use crate::health::last_backup::BackupConfirmations;
use crate::listener::{Origin, Sessions};
use crate::notary::Notary;
use crate::offline::held_dir::SharedDataDir;
use crate::offline::own_restore::LastRestoreCache;
use crate::peers::Peers;
use crate::propose::Proposer;
use crate::raft::transport::ConnectionPool;
use crate::raft::{Consensus, NodeId};
use crate::read::{Freshness, Reads};
use crate::tasks::Tasks;
use crate::trust::sender_signature::SignatureVerifier;
use ::ledger::query::feed::Provinces;
use host::clock::{self, Clock};
use host::fatal::FatalSignal;
use parking_lot::Mutex;
use proto::status;
use proto::text;
use proto::v1::{self as pb, Reason};
use state::miss::{Attempt, retry};
use state::{Decisions, JournalPage, Reader, State};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::watch;
use tonic::Status;

/// A node requires sender signatures this many log entries before the log does, because other entries may be
/// appended while a message waits to be proposed.
const SIGNATURE_LEAD_ENTRIES: u64 = 10_000;

const READY_TIMEOUT: Duration = Duration::from_secs(2);

/// A running node, as its services see it.
pub(crate) struct NodeContext {
    pub consensus: Consensus,
    pub state: State,
    pub proposer: Proposer,
    pub reads: Reads,
    /// The connections to other nodes.
    pub pool: Arc<ConnectionPool>,
    pub peers: Arc<Peers>,
    pub tasks: Tasks,
    pub limits: Limits,
    pub counters: Counters,
    pub data_dir: SharedDataDir,
    /// The index of the last applied entry.
    pub applied: watch::Receiver<u64>,
    pub restore: Arc<LastRestoreCache>,
    pub confirmed: Arc<BackupConfirmations>,
    /// The signed history of the ledger.
    pub notary: Arc<Notary>,
    /// Checks the signatures of senders. None without certificates.
    pub seals: Option<Arc<SignatureVerifier>>,
    /// The browsers that have signed in. None if everybody on this machine may use the console.
    pub sessions: Option<Sessions>,
    /// None on a simulated node.
    pub audit_log: Option<Arc<AuditLog>>,
    pub clock: Clock,
    /// The commit from which the program was built.
    pub commit: &'static str,
    pub started: ledger::Stamp,
    pub addresses: Addresses,
    /// True once the node stops.
    pub stopping: watch::Receiver<bool>,
    /// Reports a fault, which stops the node.
    pub fatal: FatalSignal,
}

/// The services' counters and statistics. They are reset when the node restarts.
#[derive(Default)]
pub(crate) struct Counters {
    /// The time of the last message from a leader, by this node's clock, in milliseconds.
    pub last_leader_contact_ms: AtomicU64,
    /// Counts the answers "no donors" that this node has given without a leader.
    pub stale_donor_checks: AtomicU64,
    /// Counts the dry runs at institutions that are not registered, by their province's code.
    pub unknown_institutions: Mutex<BTreeMap<u8, u64>>,
    /// Counts the calls that were refused for their pseudonymisation key.
    pub wrong_person_keys: AtomicU64,
    /// The number of open watches, feeds and reads of the log.
    pub journal_readers: AtomicU64,
    /// The payments of the last two minutes, collected on demand.
    pub activity: Activity,
    /// The durations of calls at the ports for nodes, clients and browsers.
    pub call_times: CallTimes,
    /// The counts of decisions after the replay at startup. Unset until the replay is done.
    pub replayed: OnceLock<Decisions>,
    /// The number of violations that the last audit has found.
    pub audit_findings: AtomicU64,
}

impl NodeContext {
    /// The ledger as this node has applied it.
    pub fn reader(&self, attempt: Attempt) -> Result<Reader<'_>, Status> {
        self.state.reader(attempt).map_err(fault_status)
    }

    /// Runs `read` on the ledger, and retries it whenever it needs records from disk.
    pub async fn read<T>(&self, mut read: impl FnMut(&Reader<'_>) -> T) -> Result<T, Status> {
        retry(|attempt| std::future::ready(self.reader(attempt).map(|reader| read(&reader)))).await
    }

    /// One short step of a long query. Clients take turns, and a query whose caller has gone ends before its
    /// next step.
    pub async fn scan_step<T>(
        &self,
        origin: Origin,
        read: impl FnMut(&Reader<'_>) -> T,
    ) -> Result<T, Status> {
        let _turn = self.limits.scans.turn(origin).await;
        tokio::task::yield_now().await;
        self.read(read).await
    }

    /// Reads a page of the journal, and converts it, outside of the runtime's threads. Fails if the entries
    /// were compacted away.
    pub async fn read_journal<T: Send + 'static>(
        &self,
        from: u64,
        max_bytes: usize,
        provinces: Option<Provinces>,
        convert: impl FnOnce(&State, JournalPage) -> Result<T, Status> + Send + 'static,
    ) -> Result<T, Status> {
        let state = self.state.clone();
        let read = host::blocking(move || {
            let from = provinces.map_or(from, |provinces| state.skip_to_concerning(from, provinces));
            let page = state.journal_read(from, max_bytes).map_err(fault_status)?;
            if let Some((_, missing)) = page.missing {
                let oldest = (missing + 1).to_string();
                let message = text!("entries before {oldest} are not kept here: ask another node", oldest);
                return Err(status::with_metadata(Reason::IndexCompacted, message, &[("oldest", &oldest)]));
            }
            convert(&state, page)
        });
        read.await.map_err(task_status)?
    }

    /// Returns the verifier of sender signatures if messages must be signed now. The genesis entry needs no
    /// signature.
    pub fn verifier_if_required(&self) -> Option<&SignatureVerifier> {
        let expected_index = *self.applied.borrow() + SIGNATURE_LEAD_ENTRIES;
        let seals = self
            .seals
            .as_deref()
            .filter(|seals| seals.enforced_from_index().is_some_and(|from| expected_index >= from))?;
        self.has_genesis().then_some(seals)
    }

    /// True if this node is fit, and can decide transactions and answer every query now, by itself or through
    /// the leader.
    pub async fn is_ready(&self) -> bool {
        let is_fresh =
            matches!(tokio::time::timeout(READY_TIMEOUT, self.wait_until_fresh(None)).await, Ok(Ok(())));
        is_fresh && self.tasks.health.fitness() == pb::Fitness::Fit
    }

    /// Waits until this node's state has the requested consistency. The default is linearizable.
    ///
    /// A node that has no ledger yet never answers locally, because the client would conclude that the
    /// cluster has none.
    pub async fn wait_until_fresh(&self, consistency: Option<&pb::Consistency>) -> Result<(), Status> {
        if self.is_joining() {
            return Err(status::status(Reason::NotFormed, ""));
        }
        let freshness = freshness(consistency);
        if freshness != Freshness::Linearizable && !self.has_genesis() {
            self.reads.wait(Freshness::Linearizable).await?;
        }
        Ok(self.reads.wait(freshness).await?)
    }

    /// A consistency level that allows a local read, except on a node that is empty, catching up or removed.
    /// It is linearizable until a leader with a quorum has told this node, since its start, the commit index.
    pub fn caught_up(&self) -> pb::Consistency {
        use pb::consistency::Level;
        let status = self.consensus.status();
        let confirmed = self.tasks.health.progress.committed.load(Ordering::Relaxed);
        let level = if confirmed > 0 && status.members.contains_key(&status.node) {
            Level::AtLeast(confirmed.max(status.committed))
        } else {
            Level::Linearizable(pb::Linearizable {})
        };
        pb::Consistency { level: Some(level) }
    }

    fn has_genesis(&self) -> bool {
        self.state.applied().time.0 > 0
    }

    /// The header of every response to a query.
    pub fn reply_header(&self, reader: &Reader<'_>) -> pb::ReplyHeader {
        let heard_at = self.counters.last_leader_contact_ms.load(Ordering::Relaxed);
        let age_ms = if self.consensus.leads() { 0 } else { clock::now().0.saturating_sub(heard_at) };
        let ledger_time = Some(wire::stamp_to_proto(reader.time()));
        let restore = self.restore.get(reader);
        pb::ReplyHeader {
            index: reader.applied().index(),
            age_ms,
            node: self.pool.node(),
            ledger_time,
            restored_at: restore.map(|restore| wire::stamp_to_proto(restore.at)),
            lost_after: restore.map(|restore| wire::stamp_to_proto(restore.lost_after)),
        }
    }

    /// The id of the cluster. Empty until this node belongs to one.
    pub fn cluster_id_text(&self) -> String {
        self.pool.cluster().map(wire::cluster_to_proto).unwrap_or_default()
    }

    /// Binds this node to a cluster, durably.
    pub fn set_cluster(&self, cluster: [u8; 16]) -> Result<(), Status> {
        let bound = self.data_dir.with(|data_dir| {
            data_dir.set_cluster(cluster).map_err(fault_status)?;
            self.state.set_cluster(cluster);
            self.pool.set_cluster(cluster);
            Ok(())
        });
        bound.unwrap_or_else(|| Err(status::status(Reason::NodeStopping, "")))
    }

    /// True until this node has learnt the members of its cluster.
    pub fn is_joining(&self) -> bool {
        *self.applied.borrow() == 0 && self.consensus.status().members.is_empty()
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

fn freshness(consistency: Option<&pb::Consistency>) -> Freshness {
    use pb::consistency::Level;
    match consistency.and_then(|consistency| consistency.level.as_ref()) {
        None | Some(Level::Linearizable(_)) => Freshness::Linearizable,
        Some(Level::AtLeast(index)) => Freshness::AtLeast(*index),
        Some(Level::Local(_)) => Freshness::Local,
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
pub(crate) async fn until_stop_or_removal(shared: Arc<NodeContext>) {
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
