//! Starts and stops a node.
//!
//! A node starts in this order: it listens for other nodes, for clients and for browsers, reads its data
//! directory, and starts consensus. Until then, `service::starting` answers at its ports.

mod port;
mod recovery;
mod wiring;

use crate::console::{self, ConsoleSettings};
use crate::health::audit_log::AuditLog;
use crate::health::start_progress::StartProgress;
use crate::offline::data_dir::{DataDir, ExpectedDirState};
use crate::propose::Proposer;
use crate::raft::consensus::RaftSettings;
use crate::raft::log::LogSettings;
use crate::raft::transport::{ConnectionPool, Transport};
use crate::raft::{Consensus, Member, NodeId, salvage};
use crate::read::Reads;
use crate::service::shared::{Addresses, NodeContext};
use crate::service::starting::{StartingNode, StartupFiles};
use crate::service::{cluster::ClusterService, ledger::LedgerService, peer::PeerService, serve};
use crate::tasks::audit_log;
use crate::trust::certificate::Certificate;
use client::trust::Keyring;
use futures::future::BoxFuture;
use host::Task;
use host::clock::Clock;
use host::fault::Fault;
use port::{Connections, Ports};
use proto::text;
use proto::v1::peer_server::PeerServer;
use recovery::Storage;
use state::{State, StateSettings};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{oneshot, watch};
use tonic::service::Routes;

/// The timeout for the leadership transfer of a leader that stops.
const LEADERSHIP_TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for finishing open calls when a node stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval at which a starting node checks if it has caught up.
const READY_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The settings of a node.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Province code × 1 000 000 + incarnation.
    pub node: NodeId,
    /// The data directory.
    pub data_dir: PathBuf,
    /// The expected state of the data directory.
    pub expected: ExpectedDirState,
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
    /// The interval at which a leader checks if something has expired. With [`Duration::MAX`], it proposes no
    /// tick at all, so that a test can write the whole log by itself.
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
    shared: Arc<NodeContext>,
    stop: watch::Sender<bool>,
    servers: Vec<Task<()>>,
}

impl Node {
    /// Starts a node. Returns as soon as it serves, which may be before it has caught up. An error names the
    /// failed step and its location, with a hint for the operator.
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

        // The ports have a task of their own, because replaying the log blocks this one. It ends when
        // `started` is dropped.
        let audit_log = Arc::new(AuditLog::open(&settings.data_dir));
        let (started, has_started) = oneshot::channel::<()>();
        let keyring = starting.pool.certificate().map(|certificate| certificate.keyring());
        let connections = ports.accept(&settings, keyring, &audit_log);
        let serving =
            host::spawn(connections.serve_while_starting(starting.clone(), audit_log.clone(), has_started));

        let console = settings.console.clone();
        let node = async {
            let storage = Storage::open(data_dir, &settings, &starting).await?;
            let pool = starting.pool.clone();
            storage
                .state
                .set_part_fetcher(move |membership, part| pool.fetch_part_blocking(membership, part));
            audit_log.record(&format!("node/{}", settings.node), "start", env!("CARGO_PKG_VERSION"));
            wiring::assemble_node(settings, storage, &starting, Some(audit_log)).await
        };
        let node = node.await;
        drop(started);
        let connections = serving.await?;
        host::blocking(move || starting.files.share_state(None)).await?;

        let mut node = node?;
        node.serve(connections, console);
        Ok(node)
    }

    /// Starts the servers for peers, clients and browsers.
    fn serve(&mut self, connections: Connections, console: ConsoleSettings) {
        let shared = &self.shared;
        let Connections { peers, clients, browsers } = connections;
        let services = serve::client_services(shared.clone());
        let browser_server = console::serve(shared.clone(), services.clone(), console, browsers);
        let peer_server = serve::serve_peers(shared.clone(), peers);
        let client_server = serve::serve_clients(shared.clone(), services, clients);
        self.servers = vec![
            shared.fatal.spawn_critical("the server for peers", peer_server),
            shared.fatal.spawn_critical("the server for clients", client_server),
            shared.fatal.spawn_critical("the server for browsers", browser_server),
        ];
    }

    /// Starts a node in a simulation, which delivers its messages. It opens no ports: `serve_start` receives
    /// the service that answers peers during the start. An error names the failed step and its location, with
    /// a hint for the operator.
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
            wiring::assemble_node(settings, storage, &starting, None).await
        })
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
        Member { peer, api, instance: self.shared.pool.data_dir_id(), eligibility: None }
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
        self.shared.data_dir.with(|data_dir| data_dir.set_cluster(cluster)).transpose()?;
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
            match self.shared.fatal.reported().await {
                // A task that finds damage exits at once, and its exit may be reported first. Prefer the
                // underlying fault.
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
        if let Err(why) = self.shared.consensus.transfer_leadership(None, LEADERSHIP_TRANSFER_TIMEOUT).await {
            tracing::info!(why, "leadership was not handed over");
        }
        if let Some(audit_log) = &self.shared.audit_log {
            audit_log.record(&format!("node/{}", self.id()), "stop", "in good order");
        }

        self.stop.send_replace(true);
        let drained = futures::future::join_all(&mut self.servers);
        if tokio::time::timeout(DRAIN_TIMEOUT, drained).await.is_err() {
            self.servers.iter().for_each(Task::abort);
        }

        if let Some(audit_log) = &self.shared.audit_log {
            audit_log::sign(audit_log.clone(), &self.shared.pool).await;
        }
        self.shared.consensus.shutdown().await;
        let state = self.shared.state.clone();
        let scrub = self.shared.tasks.scrub.clone();
        let checkpoint = host::blocking(move || {
            let result = state.checkpoint();
            state.close();
            result.and_then(|()| scrub.save_members())
        });
        if let Err(fault) = checkpoint.await.unwrap_or_else(|error| Err(error.into())) {
            tracing::warn!(%fault, "no last checkpoint: the next start replays the log");
        }
        self.shared.data_dir.release();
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
            if let Some(Err(fault)) = self.shared.data_dir.release().map(|data_dir| data_dir.repair()) {
                tracing::warn!(%fault, "the data directory is not marked");
            }
        })
    }
}

/// Refuses settings that need certificates if there are none, and an unprotected node that other machines can
/// reach.
fn check_security(settings: &Settings, addresses: Addresses) -> Result<(), Fault> {
    let has_certificate = settings.keyring.is_some();
    let is_unprotected = !has_certificate || settings.console.drill.is_some();
    let all = [addresses.peer, addresses.api, addresses.console];
    if is_unprotected && let Some(open) = all.into_iter().find(|address| !address.ip().is_loopback()) {
        let what = text!("without certificates, anybody who can reach {open} controls the ledger", open);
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
        let data_dir = DataDir::open_for_node(&dir, node, expected)?;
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
        files: StartupFiles::new(&data_dir),
        progress,
        addresses,
        commit: settings.commit,
        started: host::clock::now(),
    };
    Ok((data_dir, Arc::new(starting)))
}
