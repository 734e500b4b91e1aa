//! Starts and stops a node.
//!
//! A node starts in this order: it listens for other nodes, for clients and for browsers, reads its data directory, and
//! starts consensus. Until then, `service::starting` answers at its ports.

mod port;
mod recovery;

use crate::console::{self, ConsoleSettings};
use crate::health::activity::Activity;
use crate::health::admin_log::AdminLog;
use crate::health::durations::CallTimes;
use crate::health::last_backup::Confirmations;
use crate::health::start_progress::{Phase, StartProgress};
use crate::listener::{Budget, GroupQueues, RateLimiter, Sessions};
use crate::notary::Notary;
use crate::offline::data_dir::{DataDir, Expected};
use crate::propose::Proposer;
use crate::raft::consensus::RaftSettings;
use crate::raft::log::LogSettings;
use crate::raft::transport::{ConnectionPool, Transport};
use crate::raft::{Consensus, Member, NodeId, SnapshotProgress, salvage};
use crate::read::Reads;
use crate::service::starting::{LentFiles, StartingNode};
use crate::service::{cluster::ClusterService, ledger::LedgerService, peer::PeerService, serve};
use crate::shared::{Addresses, Shared, until_stop};
use crate::tasks::{
    autopilot, backfill, divergence, heads, progress, promise_check, restrictions, scrub, tick, trail,
};
use crate::trust::certificate::Certificate;
use crate::trust::seal::SealCheck;
use client::trust::Keyring;
use futures::future::BoxFuture;
use host::Task;
use host::clock::Clock;
use host::fatal::FatalSignal;
use host::fault::Fault;
use parking_lot::Mutex;
use port::{Connections, Ports};
use proto::v1::peer_server::PeerServer;
use recovery::Storage;
use state::{State, StateSettings};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::{Notify, oneshot, watch};
use tonic::service::Routes;

/// The timeout for the leadership transfer of a leader that stops.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for finishing open calls when a node stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval at which a starting node checks if it has caught up.
const READY_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The maximum number of undecided transactions of all clients. One connection may have a quarter of them.
const MAX_UNDECIDED_TRANSACTIONS: usize = 256 << 10;
/// The average number of transactions that an institution may send to this node in a second.
///
/// The ledger also remembers what it refuses, so a broken program of one hospital could fill all
/// disks. The largest hospitals need some ten transactions a second.
const INSTITUTION_RATE: u32 = 200;
/// The memory for long answers, and for all answers that clients have not read.
const MAX_ANSWER_BYTES: usize = 256 << 20;

/// The settings of a node.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Province code × 1 000 000 + incarnation.
    pub node: NodeId,
    /// The data directory.
    pub data_dir: PathBuf,
    /// The expected state of the data directory.
    pub expected: Expected,
    /// Members that have moved, with their new addresses. The membership still has the old ones.
    pub moved: Vec<(NodeId, Member)>,
    /// `host:port` for other nodes. Port 0 takes a free port.
    pub listen_peer: String,
    /// `host:port` for clients. Port 0 takes a free port.
    pub listen_api: String,
    /// The port for browsers and monitoring.
    pub console: ConsoleSettings,
    /// The node's certificate and the authorities that it trusts. Without them, anybody may do
    /// everything, so the node listens on this machine only.
    pub keyring: Option<Keyring>,
    /// The log index from which on this node needs a sender's signature for every transaction. None if
    /// it needs none.
    pub seals_from: Option<u64>,
    /// Consensus.
    pub raft: RaftSettings,
    /// The files of the Raft log.
    pub log: LogSettings,
    /// The files and the memory of the state.
    pub state: StateSettings,
    /// The clock that stamps entries when the node leads.
    pub clock: Clock,
    /// The interval at which a leader checks if something has expired. With [`Duration::MAX`], it proposes no tick at all,
    /// so that a test can write the whole log by itself.
    pub tick_interval: Duration,
    /// The commit from which the program was built, for the node's status.
    pub commit: &'static str,
}

/// The usual interval at which a leader checks if something has expired.
pub const TICK_INTERVAL: Duration = Duration::from_secs(10);

/// A running node.
///
/// Its async methods return boxed futures. Otherwise, the program would compile the whole server a
/// second time, because an `async fn` is compiled in the crate that awaits it.
pub struct Node {
    shared: Arc<Shared>,
    stop: watch::Sender<bool>,
    servers: Vec<Task<()>>,
    fatal: FatalSignal,
}

impl Node {
    /// Starts a node. Returns as soon as it serves. It may still have to catch up then. Fails with the step
    /// that failed, its place, and a hint for the operator.
    pub fn start(settings: Settings) -> BoxFuture<'static, Result<Node, Fault>> {
        Node::start_with_progress(settings, StartProgress::default())
    }

    /// Starts a node, and shows in `progress` how far that is.
    pub fn start_with_progress(
        settings: Settings,
        progress: StartProgress,
    ) -> BoxFuture<'static, Result<Node, Fault>> {
        Box::pin(Node::listen_and_start(settings, progress))
    }

    async fn listen_and_start(settings: Settings, progress: StartProgress) -> Result<Node, Fault> {
        let ports = Ports::open(&settings).await?;
        let certificate = match &settings.keyring {
            Some(keyring) => Some(Arc::new(Certificate::open(keyring, settings.node, &settings.data_dir)?)),
            None => None,
        };
        check_security(&settings, ports.addresses)?;
        let connect = |pool: ConnectionPool| pool.with_certificate(certificate);
        let (data_dir, starting) = open_data_dir(&settings, ports.addresses, progress, connect).await?;

        // The ports have a task of their own, because replaying the log blocks this one. It ends when `started` is dropped.
        let admin_log = Arc::new(AdminLog::open(&settings.data_dir));
        let (started, has_started) = oneshot::channel::<()>();
        let keyring = starting.pool.certificate().map(|certificate| certificate.keyring());
        let connections = ports.accept(&settings, keyring, &admin_log);
        let serving = host::spawn(connections.serve_start(starting.clone(), admin_log.clone(), has_started));

        let console = settings.console.clone();
        let node = async {
            let storage = Storage::open(data_dir, &settings, &starting).await?;
            let pool = starting.pool.clone();
            storage
                .state
                .set_part_fetcher(move |membership, part| pool.fetch_part_blocking(membership, part));
            admin_log.record(&format!("node/{}", settings.node), "start", env!("CARGO_PKG_VERSION"));
            Node::assemble(settings, storage, &starting).await
        };
        let node = node.await;
        drop(started);
        let connections = serving.await?;
        host::blocking(move || starting.files.lend_state(None)).await?;

        let mut node = node?;
        node.serve(connections, console, admin_log);
        Ok(node)
    }

    /// Starts the servers for peers, clients and browsers.
    fn serve(&mut self, connections: Connections, console: ConsoleSettings, admin_log: Arc<AdminLog>) {
        let shared = &self.shared;
        shared.admin_log.get_or_init(|| admin_log);
        self.fatal.spawn_critical("the signatures of the trail", trail::run(shared.clone()));

        let Connections { peers, clients, browsers } = connections;
        let services = serve::client_services(shared.clone());
        let browser_server = console::serve(shared.clone(), services.clone(), console, browsers);
        let peer_server = serve::serve_peers(shared.clone(), peers);
        let client_server = serve::serve_clients(shared.clone(), services, clients);
        self.servers = vec![
            self.fatal.spawn_critical("the server for peers", peer_server),
            self.fatal.spawn_critical("the server for clients", client_server),
            self.fatal.spawn_critical("the server for browsers", browser_server),
        ];
    }

    /// Starts a node in a simulation, which delivers its messages. It does not listen: `serve_start` gets the service
    /// that answers its peers meanwhile. Fails with the step that failed, its place, and a hint for the operator.
    pub fn start_simulated(
        settings: Settings,
        transport: Arc<dyn Transport>,
        serve_start: Box<dyn FnOnce(Routes) + Send>,
    ) -> BoxFuture<'static, Result<Node, Fault>> {
        Box::pin(async move {
            let nowhere = SocketAddr::from(([0, 0, 0, 0], 0));
            let addresses = Addresses { peer: nowhere, api: nowhere, console: nowhere };
            let connect = |pool: ConnectionPool| pool.with_transport(transport);
            let (data_dir, starting) =
                open_data_dir(&settings, addresses, StartProgress::default(), connect).await?;
            serve_start(starting.peer_routes());
            let storage = Storage::open(data_dir, &settings, &starting).await?;
            Node::assemble(settings, storage, &starting).await
        })
    }

    /// Starts consensus and the background tasks.
    async fn assemble(settings: Settings, storage: Storage, starting: &StartingNode) -> Result<Node, Fault> {
        let Storage { data_dir, state, log } = storage;
        let node = settings.node;
        let pool = starting.pool.clone();
        let last_log_index = log.last_index();

        let (applied_sender, applied) = watch::channel(0);
        let indexes = state.applied().index()..=last_log_index;
        starting.progress.enter(Phase::Replaying { indexes, applied: applied.clone() });
        let clock = settings.clock.clone();
        let consensus =
            Consensus::start(node, &settings.raft, log, state.clone(), pool.clone(), clock, applied_sender)
                .await
                // Consensus knows only the text of a fault in the replay.
                .map_err(|fault| {
                    state
                        .fault()
                        .borrow()
                        .clone()
                        .filter(|fault| matches!(fault, Fault::Panicked { .. }))
                        .unwrap_or(fault)
                })?;
        consensus.removed.send_replace(data_dir.is_removed());
        if data_dir.is_copy() {
            consensus.require_vote_floor();
        }

        let seals =
            settings.keyring.as_ref().map(|keyring| SealCheck::new(keyring, node, settings.seals_from));
        let seals = seals.map(Arc::new);
        let notary = Arc::new(Notary::start(node, state.clone(), seals.clone())?);

        let has_sessions = settings.keyring.is_some() && settings.console.drill.is_none();
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let (stop, stopping) = watch::channel(false);
        let fatal = FatalSignal::default();
        let (promises_sender, promises_checked) = watch::channel(false);
        let shared = Arc::new(Shared {
            proposer: Proposer::start(consensus.clone(), pool.clone(), state.clone(), &fatal),
            reads: Reads::start(consensus.clone(), pool.clone(), applied.clone(), &fatal),
            consensus,
            state,
            pool,
            data_dir: Mutex::new(Some(data_dir)),
            applied,
            started: settings.clock.now(),
            clock: settings.clock,
            tick_interval: settings.tick_interval,
            last_leader_contact_ms: AtomicU64::new(0),
            stale_donor_checks: Default::default(),
            last_restore: Default::default(),
            undecided: Budget::new(MAX_UNDECIDED_TRANSACTIONS),
            institution_rate: RateLimiter::new(INSTITUTION_RATE),
            answers: Budget::new(MAX_ANSWER_BYTES),
            journal_readers: AtomicU64::new(0),
            activity: Activity::default(),
            call_times: CallTimes::default(),
            replayed: OnceLock::new(),
            confirmed: Confirmations::open(&settings.data_dir),
            snapshot_progress: SnapshotProgress::default(),
            progress: Default::default(),
            surveys: Default::default(),
            scrub_status: Default::default(),
            backfilled_bytes: Default::default(),
            autopilot: Default::default(),
            commit: settings.commit,
            notary,
            seals,
            audit_findings: AtomicU64::new(0),
            sessions: has_sessions.then(Sessions::default),
            journal_reads: GroupQueues::new(1),
            scans: GroupQueues::new(cores.div_ceil(2)),
            stopping,
            fatal: fatal.clone(),
            promises_checked,
            recheck_promises: Notify::new(),
            overruled_peers: Mutex::default(),
            admin_log: OnceLock::new(),
            addresses: starting.addresses,
        });

        // A restored node must demand seals from its first client on.
        restrictions::follow(&shared);
        fatal.spawn_critical("the restrictions", restrictions::run(shared.clone()));
        fatal.spawn_critical("the ticks", tick::run(shared.clone()));
        fatal.spawn_critical("the progress", progress::run(shared.clone()));
        fatal.spawn_critical("the replay", record_replay(shared.clone(), last_log_index));
        fatal.spawn_critical("the autopilot", autopilot::run(shared.clone()));
        fatal.spawn_critical("the backfill", backfill::run(shared.clone()));
        fatal.spawn_critical("the notary", heads::run(shared.clone()));
        fatal.spawn_critical("the scrubber", scrub::run(shared.clone(), settings.state.scrub_interval));
        let keep_entries = settings.raft.keep_entries;
        fatal.spawn_critical("the watchdog", watch_for_faults(shared.clone(), promises_sender, keep_entries));
        let leadership = shared.consensus.clone().maintain_leadership(until_stop(shared.stopping.clone()));
        fatal.spawn_critical("the succession", leadership);
        Ok(Node { shared, stop, servers: Vec::new(), fatal })
    }

    /// This node's id.
    pub fn id(&self) -> NodeId {
        self.shared.pool.node()
    }

    /// The address for other nodes.
    pub fn peer_address(&self) -> SocketAddr {
        self.shared.addresses.peer
    }

    /// The address for clients.
    pub fn api_address(&self) -> SocketAddr {
        self.shared.addresses.api
    }

    /// The address for browsers.
    pub fn console_address(&self) -> SocketAddr {
        self.shared.addresses.console
    }

    /// This node's entry in a membership, with these addresses.
    pub fn member(&self, peer: String, api: String) -> Member {
        Member { peer, api, instance: self.shared.pool.instance(), eligibility: None }
    }

    /// This node's part in consensus.
    pub fn consensus(&self) -> &Consensus {
        &self.shared.consensus
    }

    /// This node's state, for audits.
    pub fn state(&self) -> &State {
        &self.shared.state
    }

    /// Binds the node to a cluster, durably. Fails if the node belongs to another cluster, or its data
    /// directory cannot be written.
    pub fn join(&self, cluster: [u8; 16]) -> Result<(), Fault> {
        if let Some(data_dir) = self.shared.data_dir.lock().as_ref() {
            data_dir.set_cluster(cluster)?;
        }
        self.shared.state.set_cluster(cluster);
        self.shared.pool.set_cluster(cluster);
        Ok(())
    }

    /// The proposer of this node.
    pub fn proposer(&self) -> &Proposer {
        &self.shared.proposer
    }

    /// Makes reads of this node's state fresh.
    pub fn reads(&self) -> &Reads {
        &self.shared.reads
    }

    /// The service for other nodes.
    pub fn peer_service(&self) -> PeerServer<PeerService> {
        serve::peer_server(self.shared.clone())
    }

    /// The service for clients.
    pub fn ledger_service(&self) -> LedgerService {
        LedgerService::new(self.shared.clone())
    }

    /// The service for operators.
    pub fn cluster_service(&self) -> ClusterService {
        ClusterService::new(self.shared.clone())
    }

    /// Returns once this node has applied everything that its cluster had committed. A node without a
    /// cluster has nothing to catch up with.
    pub fn caught_up(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            while self.shared.pool.cluster().is_some() && !self.shared.is_ready().await {
                tokio::time::sleep(READY_POLL_INTERVAL).await;
            }
        })
    }

    /// Returns the fault when the node must stop.
    pub fn failed(&self) -> BoxFuture<'_, Fault> {
        Box::pin(async {
            match self.fatal.reported().await {
                // A task that meets damage ends at once, and its end may be reported before the damage is.
                stopped @ Fault::Stopped { .. } => {
                    self.shared.state.fault().borrow().clone().unwrap_or(stopped)
                }
                fault => fault,
            }
        })
    }

    /// Stops the node gracefully: transfers leadership, finishes open calls, leaves consensus,
    /// and writes a last checkpoint.
    ///
    /// Everything acknowledged is on disk already. The checkpoint only saves the next start from
    /// replaying the log.
    pub fn shutdown(self) -> BoxFuture<'static, ()> {
        Box::pin(self.shut_down())
    }

    async fn shut_down(mut self) {
        if let Err(why) = self.shared.consensus.transfer_leadership(None, TRANSFER_TIMEOUT).await {
            tracing::info!(why, "leadership was not handed over");
        }
        if let Some(admin_log) = self.shared.admin_log.get() {
            admin_log.record(&format!("node/{}", self.id()), "stop", "in good order");
        }

        self.stop.send_replace(true);
        let drained = futures::future::join_all(&mut self.servers);
        if tokio::time::timeout(DRAIN_TIMEOUT, drained).await.is_err() {
            self.servers.iter().for_each(Task::abort);
        }

        trail::sign(&self.shared).await;
        self.shared.consensus.shutdown().await;
        let state = self.shared.state.clone();
        let checkpoint = host::blocking(move || {
            let result = state.checkpoint();
            state.close();
            result
        });
        if let Err(fault) = checkpoint.await.unwrap_or_else(|error| Err(error.into())) {
            tracing::warn!(%fault, "no last checkpoint: the next start replays the log");
        }
        self.shared.data_dir.lock().take();
    }

    /// Stops the node at once, as if the process had died. Nothing is finished, and nothing more is written.
    pub fn kill(self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            for server in &self.servers {
                server.abort();
            }
            self.stop.send_replace(true);
            self.shared.consensus.shutdown().await;
            let state = self.shared.state.clone();
            // Waits for a checkpoint that is being written, because its thread must not run into
            // the next start.
            let closed = host::blocking(move || state.close()).await;
            if let Err(error) = closed {
                tracing::warn!(%error, "the state was not closed");
            }
            // The next start may be meant to repair other files, and needs an intact `VERSION` for that.
            if let Some(Err(fault)) = self.shared.data_dir.lock().take().map(|data_dir| data_dir.repair()) {
                tracing::warn!(%fault, "the data directory is not marked");
            }
        })
    }
}

/// Refuses settings that need certificates if there are none, and an unprotected node that other machines can reach.
fn check_security(settings: &Settings, addresses: Addresses) -> Result<(), Fault> {
    let has_certificate = settings.keyring.is_some();
    let is_unprotected = !has_certificate || settings.console.drill.is_some();
    let all = [addresses.peer, addresses.api, addresses.console];
    if is_unprotected && let Some(open) = all.into_iter().find(|address| !address.ip().is_loopback()) {
        let what = format!("without certificates, anybody who can reach {open} controls the ledger");
        let hint = "listen at 127.0.0.1 only, or give the node its certificate: gongji cert --help";
        return Err(Fault::config(what, hint));
    }
    if !has_certificate && settings.seals_from.is_some() {
        let hint = "leave out seals.from, or give the node its certificate: gongji cert --help";
        return Err(Fault::config("signatures of senders cannot be checked without certificates", hint));
    }
    Ok(())
}

/// Locks the data directory. `connect` configures the connections to the peers, which a repair may need.
async fn open_data_dir(
    settings: &Settings,
    addresses: Addresses,
    progress: StartProgress,
    connect: impl FnOnce(ConnectionPool) -> ConnectionPool,
) -> Result<(DataDir, Arc<StartingNode>), Fault> {
    let dir = settings.data_dir.clone();
    let node = settings.node;
    let expected = settings.expected;
    let open = move || {
        let data_dir = DataDir::open_for(&dir, node, expected)?;
        // No peer may see a log that a crash has left half replaced.
        salvage::finish_rewrite(&dir.join("log"))?;
        Ok::<_, Fault>(data_dir)
    };
    let data_dir = host::blocking(open).await??;
    let pool = connect(ConnectionPool::new(node, data_dir.instance, data_dir.cluster()));
    for (moved, member) in &settings.moved {
        pool.override_address(*moved, member.clone());
    }
    let starting = StartingNode {
        pool: Arc::new(pool),
        files: LentFiles::new(&data_dir),
        progress,
        addresses,
        commit: settings.commit,
        started: host::clock::now(),
    };
    Ok((data_dir, Arc::new(starting)))
}

/// Records the count of decisions once the log has been replayed after a start, so that they are not counted twice.
async fn record_replay(shared: Arc<Shared>, last_log_index: u64) {
    let mut applied = shared.applied.clone();
    if applied.wait_for(|applied| *applied >= last_log_index).await.is_ok() {
        shared.replayed.get_or_init(|| shared.state.decisions());
    }
}

/// Reports a fault when consensus has stopped, the state is damaged, or this node differs from the others. The
/// comparison of clocks and log compaction run in the same task.
async fn watch_for_faults(shared: Arc<Shared>, promises_checked: watch::Sender<bool>, keep_entries: u64) {
    let mut state = shared.state.fault();
    let damaged = async {
        match state.wait_for(Option::is_some).await {
            Ok(fault) => fault.clone(),
            Err(_) => None,
        }
    };
    let fault = tokio::select! {
        biased;
        () = until_stop(shared.stopping.clone()) => return,
        fault = shared.consensus.overruled() => Some(fault),
        fault = shared.consensus.failed() => Some(fault),
        fault = promise_check::run(shared.clone(), promises_checked) => Some(fault),
        fault = divergence::run(shared.clone()) => Some(fault),
        fault = damaged => fault,
        never = shared.consensus.monitor_clocks() => match never {},
        never = shared.consensus.compact_log(keep_entries) => match never {},
        never = promise_check::record_removal(shared.clone()) => match never {},
    };
    shared.fatal.report(fault.unwrap_or_else(|| Fault::Stopped { reason: "the state is gone".into() }));
}
