//! The interface of consensus: everything that the rest of the node may ask of openraft.
//!
//! [`Consensus`] is a handle that all tasks share. This file starts openraft, proposes entries, checks
//! the leader lease and reports the [`RaftStatus`]. Each submodule adds the methods for one job:
//!
//! * `election`: the election timer and pre-votes. `early_votes` shortens elections on slow disks.
//! * `read_index`: confirms leadership for linearizable reads.
//! * `step_down`: makes a stalled or unreachable leader step down.
//! * `membership`: membership changes and leadership transfer.
//! * `peer_requests`: handles the Raft messages of other nodes, after `validation` has checked them.
//! * `compaction`: purges the entries that a snapshot covers. `scrub` purges a damaged log file.
//! * `lend`: answers a peer that repairs its log. `overruled`: notices a leader that lacks an applied entry.
//! * `vote_floor`: restricts the vote of a node whose data directory is a copy.
//! * [`clocks`]: detects clock skew, and stamps entries.

pub mod clocks;
mod compaction;
mod early_votes;
mod election;
mod lend;
mod membership;
mod overruled;
mod peer_requests;
mod read_index;
mod scrub;
mod step_down;
mod successor;
mod validation;
mod vote_floor;

pub(crate) use membership::MAX_CAUGHT_UP_LAG;
pub use membership::removed_nodes;
pub use proto::v1::Role;

use super::cluster_events::ClusterEvents;
use super::log::LogStore;
use super::network::NetworkFactory;
use super::pacing::MAX_ENTRIES_PER_APPEND;
use super::promises::Promise;
use super::state_machine::{Raft, StateMachine};
use super::transport::{ConnectionPool, TrafficClass};
use super::types::{self, Member, NodeId, TypeConfig, VoteBytes};
use crate::health::fitness::WorkProgress;
use clocks::Clocks;
use compaction::ApplyRate;
use host::clock::Clock;
use host::fault::Fault;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, Fatal};
use openraft::impls::OneshotResponder;
use openraft::{ServerState, SnapshotPolicy};
use parking_lot::Mutex;
use prometheus_client::metrics::histogram::Histogram;
use state::State;
use state::batch::{Answers, Batch};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use vote_floor::VoteFloor;

/// A disk whose sync takes longer than this hangs. The leader must not count on such a node.
const MAX_SYNC_TIME: Duration = Duration::from_secs(5);
/// The pause between two looks at openraft's metrics, which change several times with each entry.
const METRICS_INTERVAL: Duration = Duration::from_millis(50);
/// The number of election timeouts without an acknowledgement after which a node is logged as unresponsive.
const UNRESPONSIVE_ELECTION_TIMEOUTS: u32 = 3;

/// The settings of consensus.
#[derive(Clone, Debug)]
pub struct RaftSettings {
    /// The interval of the leader's heartbeats.
    pub heartbeat: Duration,
    /// The election timeout. The leader lease is twice as long, and a voter campaigns when it ends.
    pub election: Duration,
    /// A snapshot is taken after this many entries.
    pub snapshot_entries: u64,
    /// The number of entries that stay in the log although a snapshot covers them, for followers that lag a
    /// little.
    pub keep_entries: u64,
}

impl RaftSettings {
    fn to_openraft(&self) -> Result<openraft::Config, Fault> {
        let election_ms = self.election.as_millis() as u64;
        let config = openraft::Config {
            cluster_name: "gongji".into(),
            heartbeat_interval: self.heartbeat.as_millis() as u64,
            election_timeout_min: election_ms,
            // This is also the length of the leader lease.
            election_timeout_max: election_ms * 2,
            max_payload_entries: MAX_ENTRIES_PER_APPEND,
            max_append_entries: Some(MAX_ENTRIES_PER_APPEND),
            snapshot_policy: SnapshotPolicy::LogsSinceLast(self.snapshot_entries),
            // `compaction` purges the log, because openraft would not wait for nodes that need it.
            max_in_snapshot_log_to_keep: u64::MAX,
            enable_pre_vote: Some(true),
            // Only `election` starts elections. openraft's timer would interrupt one that waits for slow
            // disks.
            enable_elect: false,
            // CheckQuorum: a leader without a quorum pauses its heartbeats, so that its followers can elect
            // another. The pause must cover the lease and the longest election timeout.
            quorum_loss_probe_interval: Some(election_ms * 4),
            // A restarted leader that resumed its term could serve reads from before its crash
            // (openraft 1511). It campaigns like any other node instead.
            enable_leader_restore: Some(false),
            ..Default::default()
        };
        config.validate().map_err(|error| {
            Fault::config(
                format!("the timeouts of consensus are invalid: {error}"),
                "set raft.election to at least three times raft.heartbeat",
            )
        })
    }
}

/// The error of a node that does not lead.
#[derive(Clone, Debug, Default, PartialEq, Eq, thiserror::Error)]
#[error("this node is not the leader")]
pub struct NotLeader {
    /// The leader, as far as this node knows.
    pub leader: Option<(NodeId, Member)>,
    /// True if the proposal was in this node's log for a while. Then another leader may have kept
    /// it. Otherwise, nothing was proposed.
    pub discarded: bool,
}

/// The state of consensus, as this node sees it.
#[derive(Clone, Debug)]
pub struct RaftStatus {
    /// This node.
    pub node: NodeId,
    /// This node's role.
    pub role: Role,
    /// The current term.
    pub term: u64,
    /// The leader, if one is known.
    pub leader: Option<NodeId>,
    /// The last entry in this node's log.
    pub last_log: u64,
    /// The last entry that this node knows to be committed. Its own log may lack it.
    pub committed: u64,
    /// The last entry that this node has applied.
    pub applied: u64,
    /// The last entry covered by a snapshot.
    pub snapshot: u64,
    /// The last entry that was purged from this node's log.
    pub purged: u64,
    /// The voters. During a membership change, these are the new ones.
    pub voters: BTreeSet<NodeId>,
    /// The voters before a membership change that is under way. Otherwise the same as `voters`.
    pub old_voters: BTreeSet<NodeId>,
    /// True during joint consensus, when decisions need majorities of the old and of the new voters.
    pub joint: bool,
    /// The log id of the current membership.
    pub membership: Option<types::RaftLogId>,
    /// All members, voters and learners.
    pub members: BTreeMap<NodeId, Member>,
    /// On the leader: the last entry that each member is known to have.
    pub matched: BTreeMap<NodeId, u64>,
    /// On the leader: the members that have acknowledged it within the lease.
    pub responsive: BTreeSet<NodeId>,
}

/// A handle to this node's part in consensus.
#[derive(Clone)]
pub struct Consensus {
    node: NodeId,
    raft: Raft,
    log: LogStore,
    pool: Arc<ConnectionPool>,
    state: State,
    clocks: Arc<Clocks>,
    election_timeout: Duration,
    vote_floor: Arc<Mutex<VoteFloor>>,
    apply_rate: Arc<Mutex<ApplyRate>>,
    /// Entries up to this index are purged as soon as a snapshot has them, because their file is damaged.
    forced_purge_index: Arc<AtomicU64>,
    /// True while this node may campaign.
    elections_allowed: watch::Sender<bool>,
    /// Notified when a leader's stream of entries has ended.
    stream_ended: Arc<Notify>,
    /// The time of the last call from each peer.
    last_calls: Arc<Mutex<BTreeMap<NodeId, Instant>>>,
    /// The index at which a leader's entry conflicts with one that this node has applied.
    overruled: watch::Sender<Option<u64>>,
    /// True once this node knows that it was removed from the cluster.
    pub removed: watch::Sender<bool>,
}

impl Consensus {
    /// Starts consensus: recovers from the log, applies what is committed, and takes part in the cluster.
    pub async fn start(
        node: NodeId,
        settings: &RaftSettings,
        log: LogStore,
        state: State,
        pool: Arc<ConnectionPool>,
        clock: Clock,
        applied: watch::Sender<u64>,
    ) -> Result<Consensus, Fault> {
        let config = settings.to_openraft()?;
        let mut log = log.with_group_commit();
        let network = NetworkFactory::new(pool.clone(), applied.subscribe());
        let machine = StateMachine::new(state.clone(), applied, pool.clone());
        log.prefetcher = Arc::downgrade(&machine.prefetcher);
        let raft = Raft::new(node, Arc::new(config), network, log.clone(), machine)
            .await
            .map_err(|error| root_cause(&log, &state, &error))?;

        // openraft publishes no members before its core has run once.
        let running = raft.with_raft_state(|_| ()).await;
        running.map_err(|fatal| root_cause(&log, &state, &fatal))?;
        pool.watch_membership(raft.server_metrics());

        Ok(Consensus {
            node,
            raft,
            log,
            pool,
            state,
            clocks: Arc::new(Clocks::new(clock)),
            election_timeout: settings.election,
            vote_floor: Arc::default(),
            apply_rate: Arc::default(),
            forced_purge_index: Arc::default(),
            elections_allowed: watch::Sender::new(false),
            stream_ended: Arc::default(),
            last_calls: Arc::default(),
            overruled: watch::Sender::new(None),
            removed: watch::Sender::new(false),
        })
    }

    /// The length of the leader lease. For this long after a leader's message, a voter elects no other.
    fn lease(&self) -> Duration {
        self.election_timeout * 2
    }

    /// Asks a peer for its short status, with its term, clock and last applied entry. Returns none if the
    /// call fails.
    async fn peer_status(&self, node: NodeId, member: &Member) -> Option<proto::v1::NodeStatusResponse> {
        let mut client = self.pool.client(node, member, TrafficClass::Control).ok()?;
        let request = self.short_status_request(node, member);
        Some(client.node_status(request).await.ok()?.into_inner())
    }

    /// The request for a peer's short status. A `digest_index` of 0 asks for the newest digest, so the one in
    /// the response is the peer's last applied entry.
    fn short_status_request(&self, node: NodeId, member: &Member) -> proto::v1::NodeStatusRequest {
        let header = Some(self.pool.header(node, member));
        proto::v1::NodeStatusRequest { header, digest_index: 0, digest_only: true }
    }

    /// The state of consensus, as this node sees it.
    pub fn status(&self) -> RaftStatus {
        let receiver = self.raft.metrics();
        let metrics = receiver.borrow_watched();
        let membership = &metrics.membership_config;
        let configs = membership.membership().get_joint_config();
        let index = |id: &Option<types::RaftLogId>| id.as_ref().map_or(0, |id| id.index);
        let is_within_lease = |at: &openraft::metrics::SerdeInstant<_>| {
            openraft::async_runtime::Instant::elapsed(&**at) < self.lease()
        };
        let responsive =
            metrics.heartbeat.iter().flatten().filter(|(_, at)| at.as_ref().is_some_and(is_within_lease));
        let matched = metrics.replication.iter().flatten();
        RaftStatus {
            node: self.node,
            role: match metrics.state {
                ServerState::Learner => Role::Learner,
                ServerState::Follower => Role::Follower,
                ServerState::Candidate => Role::Candidate,
                ServerState::Leader => Role::Leader,
                ServerState::Shutdown => Role::Down,
            },
            term: metrics.current_term,
            leader: metrics.current_leader,
            last_log: metrics.last_log_index.unwrap_or(0),
            committed: index(&metrics.cluster_committed).max(index(&metrics.local_committed)),
            applied: index(&metrics.last_applied),
            snapshot: index(&metrics.snapshot),
            purged: index(&metrics.purged),
            voters: configs.last().cloned().unwrap_or_default(),
            old_voters: configs.first().cloned().unwrap_or_default(),
            joint: configs.len() > 1,
            membership: *membership.log_id(),
            members: membership.nodes().map(|(id, member)| (*id, member.clone())).collect(),
            matched: matched.map(|(id, matched)| (*id, index(matched))).collect(),
            responsive: responsive.map(|(id, _)| *id).collect(),
        }
    }

    /// The index of the last entry in the log. The status may still have an earlier one.
    pub(crate) fn last_log_index(&self) -> u64 {
        self.log.promise().last.map_or(0, |last| last.index)
    }

    /// True if this node's vote and log are at least as recent as the promise that a peer remembers from it.
    pub fn keeps_promise(&self, promise: &proto::v1::Promise) -> bool {
        self.log.promise() >= Promise::from(promise)
    }

    /// The promise that follows from this node's durable state: its vote, and the last entry of the leader
    /// that it voted for. Entries of other leaders may still be truncated under this vote.
    pub fn durable_promise(&self) -> Option<proto::v1::Promise> {
        let flushed = self.raft.watch_log_progress().get()?;
        let vote = VoteBytes::from(&flushed.vote);
        let last = flushed.last_log_id.as_ref().map(types::from_raft_log_id);
        let last = last.filter(|last| (last.term, last.node) == (vote.term, vote.node));
        Some(Promise::new(vote, last).into())
    }

    /// The latencies of the log's syncs on this node, for monitoring.
    pub(crate) fn sync_times(&self) -> Histogram {
        self.log.sync_times.clone()
    }

    /// The progress of the log's syncs, for detecting a disk that hangs.
    pub(crate) fn sync_progress(&self) -> WorkProgress {
        self.log.progress.sync_progress()
    }

    /// The duration of the log's last sync, or of the present one if that is longer already.
    pub(crate) fn sync_time(&self) -> Duration {
        self.log.progress.sync_time()
    }

    /// The median duration of the log's last syncs. Zero if there was none lately.
    pub(crate) fn usual_sync_time(&self) -> Duration {
        self.log.progress.usual_sync_time()
    }

    /// Allows or forbids this node to campaign. A node below its vote floor never campaigns.
    pub fn allow_elections(&self, allowed: bool) {
        self.elections_allowed.send_replace(allowed && !self.is_below_vote_floor());
    }

    /// True if this node is the leader and holds its lease. A leader without a quorum would put
    /// transactions into its log whose outcome nobody can tell.
    pub fn leads(&self) -> bool {
        self.raft.is_leader() && self.is_lease_valid()
    }

    /// True if this node regards itself as the leader, but its lease has expired.
    pub(crate) fn has_lost_quorum(&self) -> bool {
        self.raft.is_leader() && !self.is_lease_valid()
    }

    /// On the leader: true if a quorum has acknowledged it within the lease. It is also true from an
    /// election until the first acknowledgements.
    fn is_lease_valid(&self) -> bool {
        let receiver = self.raft.metrics();
        let metrics = receiver.borrow_watched();
        let configs = metrics.membership_config.membership().get_joint_config();
        let is_only_voter = configs.iter().flatten().all(|voter| *voter == self.node);
        if is_only_voter {
            return true;
        }
        let last_quorum_ack = metrics.last_quorum_acked.as_deref();
        last_quorum_ack.is_none_or(|at| openraft::async_runtime::Instant::elapsed(at) < self.lease())
    }

    /// The election timeout, which is half of the lease.
    pub fn election_timeout(&self) -> Duration {
        self.election_timeout
    }

    /// The current term.
    pub fn term(&self) -> u64 {
        let receiver = self.raft.server_metrics();
        let vote = receiver.borrow_watched().vote;
        vote.leader_id.term
    }

    /// The leader, as far as this node knows. None if that is this node, and its lease has expired.
    pub fn leader(&self) -> Option<(NodeId, Member)> {
        let receiver = self.raft.server_metrics();
        let metrics = receiver.borrow_watched();
        let leader = metrics.current_leader?;
        if leader == self.node && !self.is_lease_valid() {
            return None;
        }
        let member = metrics.membership_config.get_node(&leader)?.clone();
        Some((leader, member))
    }

    /// The id of the [`leader`](Self::leader).
    pub(crate) fn leader_id(&self) -> Option<NodeId> {
        self.leader().map(|(node, _)| node)
    }

    /// Appends a batch to the log.
    ///
    /// Returns as soon as the batch has its index there. The returned future gives the answers once the batch
    /// is applied, or tells that this node does not lead. If it fails, the outcome is unknown.
    pub async fn propose(
        &self,
        batch: Batch,
    ) -> Result<impl Future<Output = Result<Result<Answers, NotLeader>, Fault>> + Send + use<>, Fault> {
        let (responder, written) = OneshotResponder::new_pair();
        self.raft.client_write_ff(batch, Some(responder)).await.map_err(|fatal| stopped(&fatal))?;
        Ok(async move {
            let written = written.await.map_err(|_| stopped(&Fatal::Stopped))?;
            Ok(written.map(|written| written.data).map_err(not_leader))
        })
    }

    /// Starts a snapshot.
    pub async fn trigger_snapshot(&self) -> Result<(), Fault> {
        self.raft.trigger().snapshot().await.map_err(|fatal| stopped(&fatal))
    }

    /// Waits until consensus stops by itself, and returns the reason. Logs the events of the cluster
    /// meanwhile.
    pub async fn failed(&self) -> Fault {
        let mut receiver = self.raft.metrics();
        let unresponsive_after = self.election_timeout * UNRESPONSIVE_ELECTION_TIMEOUTS;
        let mut events = ClusterEvents::new(self.node, unresponsive_after);
        loop {
            let has_leader = {
                let metrics = receiver.borrow_watched();
                if let Err(fatal) = &metrics.running_state {
                    return root_cause(&self.log, &self.state, fatal);
                }
                events.log_changes(&metrics);
                metrics.current_leader.is_some()
            };
            if has_leader {
                tokio::time::sleep(METRICS_INTERVAL).await;
            }
            if WatchReceiver::changed(&mut receiver).await.is_err() {
                return root_cause(&self.log, &self.state, &Fatal::<TypeConfig>::Stopped);
            }
        }
    }

    /// Runs the election timer and the step-down check until `stop`. They need a task of their own, which
    /// never waits for the state.
    pub(crate) async fn maintain_leadership(self, stop: impl Future<Output = ()>) {
        tokio::select! {
            biased;
            () = stop => {}
            never = self.run_election_timer() => match never {},
            never = self.request_votes_early() => match never {},
            never = self.step_down_when_stalled() => match never {},
        }
    }

    /// Stops consensus.
    pub async fn shutdown(&self) {
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "the Raft task did not end well");
        }
    }
}

/// Converts openraft's error for a proposal that this node could not commit.
fn not_leader(error: ClientWriteError<TypeConfig>) -> NotLeader {
    match error {
        ClientWriteError::ForwardToLeader(forward) => {
            NotLeader { leader: forward.leader_id.zip(forward.leader_node), discarded: false }
        }
        ClientWriteError::LogEntryDiscarded(forward) => {
            NotLeader { leader: forward.leader_id.zip(forward.leader_node), discarded: true }
        }
        // These errors are for changes of the membership. A batch that got one could be in the log.
        ClientWriteError::ChangeMembershipError(_) | ClientWriteError::PreconditionFailed(_) => {
            NotLeader { leader: None, discarded: true }
        }
    }
}

/// The fault of the log or the state that has stopped consensus. openraft's error has only its text, not its
/// exit code.
fn root_cause(log: &LogStore, state: &State, error: &impl ToString) -> Fault {
    log.fault()
        .or_else(|| state.fault().borrow().clone())
        .unwrap_or_else(|| Fault::Stopped { reason: error.to_string() })
}

fn stopped(fatal: &Fatal<TypeConfig>) -> Fault {
    Fault::Stopped { reason: fatal.to_string() }
}
