//! A cluster of nodes, each a process of the program `gongji`.
//!
//! Every node listens on its own loopback address (127.x.y.z). The system chooses the ports at the
//! first start, and the node keeps them. Outgoing connections of this machine start at 127.0.0.1.
//! So no connection can take the port of a node while it is down.

use crate::server::{self, Exit, Server};
use crate::{Error, poll};
use client::v1::cluster_client::ClusterClient;
use client::v1::{
    AddLearnerRequest, InitRequest, Member, NodeStatus, Reason, Role, StatusRequest, StatusResponse,
};
use client::{Client, Keyring};
use rustix::process::Signal;
use std::collections::BTreeMap;
use std::io::PipeWriter;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::{Duration, Instant};
use tonic::transport::Channel;

/// The maximum time a node with a small ledger may take to start, including a rebuild of its state.
pub const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum time a cluster may take to elect a leader, and its nodes to catch up.
pub const CONVERGE_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum time a node may take to drain and exit.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout of one status request.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
/// The time between two attempts to initialise a cluster.
const INIT_BACKOFF: Duration = Duration::from_millis(100);

/// Settings of a cluster.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The program `gongji`.
    pub program: PathBuf,
    /// The folder for data, logs and certificates. It must exist, and outlive the cluster.
    pub folder: PathBuf,
    /// The ids of the nodes.
    pub nodes: Vec<u64>,
    /// The number of nodes that vote. The others are learners.
    pub voters: usize,
    /// More flags for `gongji start`.
    pub flags: Vec<String>,
    /// True for nodes without certificates.
    pub insecure: bool,
    /// The longest time until a node is ready. A large ledger takes longer than [`READY_TIMEOUT`].
    pub ready_timeout: Duration,
}

/// A node, and its process while it runs.
#[derive(Debug)]
pub struct Node {
    pub id: u64,
    /// Its data directory.
    pub data: PathBuf,
    /// Its address for other nodes.
    pub peers: String,
    /// Its address for clients.
    pub clients: String,
    /// Its address for browsers.
    pub console: String,
    /// The addresses that others use, if the node stands behind a proxy.
    pub proxy_addresses: Option<ProxyAddresses>,
    /// Flags of this node only.
    pub flags: Vec<String>,
    /// A command that runs the program with its arguments, such as `strace`. Usually empty.
    pub runner: Vec<String>,
    /// Receives the node's stderr instead of the log file.
    pub log: Option<PipeWriter>,
    server: Option<Server>,
}

/// The addresses of a proxy in front of a node.
#[derive(Clone, Debug)]
pub struct ProxyAddresses {
    pub peers: String,
    pub clients: String,
}

/// A cluster of processes. Dropping it kills them.
#[derive(Debug)]
pub struct Cluster {
    /// The nodes, voters first. Methods take a node's index in this list as `node_index`.
    pub nodes: Vec<Node>,
    /// The cluster's id, once it is formed.
    pub id: String,
    /// The settings. Their `nodes` lists only the initial nodes.
    pub settings: Settings,
    keyring: Option<Keyring>,
}

impl Cluster {
    /// Creates nodes without starting them.
    ///
    /// # Errors
    /// The certificates cannot be created.
    pub fn create(settings: Settings) -> Result<Cluster, Error> {
        let mut cluster = Cluster { nodes: Vec::new(), id: String::new(), settings, keyring: None };
        for id in cluster.settings.nodes.clone() {
            cluster.add_node(id);
        }
        if !cluster.settings.insecure {
            let certs = cluster.settings.folder.join("certs");
            let hosts = cluster
                .nodes
                .iter()
                .filter_map(|node| node.clients.split_once(':'))
                .map(|(host, _)| host.to_owned());
            node::trust::issue::for_this_machine(
                &certs,
                &cluster.settings.nodes,
                &hosts.collect::<Vec<_>>(),
            )?;
            cluster.keyring = Some(Keyring::open(&certs)?);
        }
        Ok(cluster)
    }

    /// Creates nodes, starts them, and forms a cluster.
    ///
    /// # Errors
    /// A node does not start, or the cluster is not formed in time.
    pub async fn start(settings: Settings) -> Result<Cluster, Error> {
        let mut cluster = Cluster::create(settings)?;
        cluster.start_all().await?;
        cluster.form().await?;
        Ok(cluster)
    }

    /// Starts all nodes side by side, and waits until they are ready.
    ///
    /// # Errors
    /// A node does not start.
    pub async fn start_all(&mut self) -> Result<(), Error> {
        let node_indexes = 0..self.nodes.len();
        for node_index in node_indexes.clone() {
            self.spawn(node_index).map_err(|exit| self.not_started_error(node_index, exit))?;
        }
        for node_index in node_indexes {
            self.ready(node_index).await.map_err(|exit| self.not_started_error(node_index, exit))?;
        }
        Ok(())
    }

    fn not_started_error(&self, node_index: usize, exit: Exit) -> Error {
        Error::NotStarted { node: self.nodes[node_index].id, exit }
    }

    /// Creates one more node, and returns its index in `nodes`.
    pub fn add_node(&mut self, id: u64) -> usize {
        static NEXT_SERIAL: AtomicU8 = AtomicU8::new(0);
        let node_index = self.nodes.len();
        let pid_bytes = std::process::id().to_le_bytes();
        let serial = NEXT_SERIAL.fetch_add(1, Ordering::Relaxed);
        // Any free address will do, because the system chooses the port.
        let host = format!("127.{}.{}.{}:0", 16 + pid_bytes[0] % 200, pid_bytes[1] ^ serial, 1 + node_index);
        self.nodes.push(Node {
            id,
            data: self.settings.folder.join(format!("node-{node_index}")),
            peers: host.clone(),
            clients: host.clone(),
            console: host,
            proxy_addresses: None,
            flags: Vec::new(),
            runner: Vec::new(),
            log: None,
            server: None,
        });
        node_index
    }

    /// The file with a node's stderr.
    pub fn stderr_path(&self, node_index: usize) -> PathBuf {
        self.settings.folder.join(format!("node-{node_index}.stderr"))
    }

    fn start_command(&self, node_index: usize) -> Command {
        let node = &self.nodes[node_index];
        let program = self.settings.program.as_os_str();
        let mut command = match node.runner.split_first() {
            None => server::command(program),
            Some((runner, arguments)) => {
                let mut command = server::command(runner);
                command.args(arguments).arg(program);
                command
            }
        };
        command.args(["start", "--stop-with-stdin"]);
        if !node.data.exists() {
            command.arg("--new");
        }
        match &self.keyring {
            Some(keyring) => command.arg("--certs").arg(keyring.folder().join(node.id.to_string())),
            None => command.arg("--insecure"),
        };
        command.args(["--node", &node.id.to_string(), "--data-dir"]).arg(&node.data);
        command.args(["--listen-peer", &node.peers, "--listen-api", &node.clients]);
        command.args(["--listen-console", &node.console]);
        command.args(&self.settings.flags).args(&node.flags);
        command
    }

    /// Starts the process of a node. Call [`ready`](Cluster::ready) next.
    ///
    /// # Errors
    /// The program cannot be started.
    pub fn spawn(&mut self, node_index: usize) -> Result<(), Exit> {
        let command = self.start_command(node_index);
        let stderr = self.stderr_path(node_index);
        let node = &mut self.nodes[node_index];
        let server = Server::start(command, &stderr, node.log.as_ref());
        node.server = Some(server.map_err(|error| Exit { code: None, stderr: error.to_string() })?);
        Ok(())
    }

    /// Waits until a node is ready, and learns its addresses.
    ///
    /// # Errors
    /// The node has ended, or was killed because it was not ready in time.
    pub async fn ready(&mut self, node_index: usize) -> Result<(), Exit> {
        let timeout = self.settings.ready_timeout;
        let line = match self.server(node_index).ready(timeout).await {
            Ok(line) => line,
            Err(exit) => {
                self.nodes[node_index].server = None;
                return Err(exit);
            }
        };
        let node = &mut self.nodes[node_index];
        for (name, value) in line.split(' ').filter_map(|word| word.split_once('=')) {
            match name {
                "peers" => node.peers = value.into(),
                "clients" => node.clients = value.into(),
                "console" => node.console = value.into(),
                _ => {}
            }
        }
        Ok(())
    }

    /// Starts a node and waits until it is ready.
    ///
    /// # Errors
    /// The node has ended, or was killed because it was not ready in time.
    pub async fn restart(&mut self, node_index: usize) -> Result<(), Exit> {
        self.spawn(node_index)?;
        self.ready(node_index).await
    }

    /// A node's entry in the membership.
    pub fn member(&self, node_index: usize) -> Member {
        let node = &self.nodes[node_index];
        let proxy = node.proxy_addresses.as_ref();
        Member {
            node: node.id,
            peer_address: proxy.map_or(&node.peers, |proxy| &proxy.peers).clone(),
            api_address: proxy.map_or(&node.clients, |proxy| &proxy.clients).clone(),
        }
    }

    /// Forms a cluster of the running nodes, and waits until all have the same state.
    ///
    /// # Errors
    /// A node refuses, or does not catch up in time.
    pub async fn form(&mut self) -> Result<(), Error> {
        let members: Vec<Member> = (0..self.nodes.len()).map(|node_index| self.member(node_index)).collect();
        let (voters, learners) = members.split_at(self.settings.voters);
        self.id = self.init(voters).await?;
        for learner in learners {
            self.add_learner(learner).await?;
        }

        let timed_out = Error::Timeout { what: "all nodes at one index", limit: CONVERGE_TIMEOUT };
        self.converged().await.ok_or(timed_out).map(drop)
    }

    /// Initialises the cluster with its voters, and returns its id.
    async fn init(&self, voters: &[Member]) -> Result<String, Error> {
        // Only this policy lets the workloads accept relations and reduce quotas.
        let policy = Some(node::wire::policy_to_proto(&ledger::Policy::NATIONAL_2026));
        let request = InitRequest { voters: voters.to_vec(), policy, ..InitRequest::default() };
        let started = Instant::now();
        let mut is_retry = false;
        loop {
            let timed_out = Error::Timeout { what: "the cluster to be formed", limit: CONVERGE_TIMEOUT };
            let mut stub = self.stub(0);
            let call = tokio::time::timeout(CONVERGE_TIMEOUT, stub.init(request.clone()));
            let status = match call.await.map_err(|_| timed_out)? {
                Ok(response) => return Ok(response.into_inner().cluster),
                Err(status) => status,
            };

            match proto::status::reason_of(&status) {
                // An election interrupted the request. It may still be running, or have succeeded.
                Some(Reason::NoLeader | Reason::OutcomeUnknown) if started.elapsed() < CONVERGE_TIMEOUT => {}
                // On a busy machine, a node may not have been reached in time.
                None if status.code() == tonic::Code::Unavailable && started.elapsed() < CONVERGE_TIMEOUT => {
                }
                Some(Reason::AlreadyFormed) if is_retry => {
                    return Ok(self.overview(0).await.map(|overview| overview.cluster).unwrap_or_default());
                }
                _ => return Err(Error::NotFormed(status)),
            }
            is_retry = true;
            tokio::time::sleep(INIT_BACKOFF).await;
        }
    }

    async fn add_learner(&self, learner: &Member) -> Result<(), Error> {
        let request = AddLearnerRequest { member: Some(learner.clone()), wait: false };
        let client = self.client(0);
        let added = poll(CONVERGE_TIMEOUT, async || {
            let call = |mut stub: ClusterClient<Channel>| {
                let request = request.clone();
                async move { stub.add_learner(request).await }
            };
            client.operate(call).await.ok()
        });
        let timed_out = Error::Timeout { what: "a learner to be added", limit: CONVERGE_TIMEOUT };
        added.await.ok_or(timed_out).map(drop)
    }

    fn connect(&self, addresses: impl Iterator<Item = String>) -> Client {
        let client = match &self.keyring {
            Some(keyring) => Client::connect_lazy_with(keyring, addresses),
            None => Client::connect_lazy(addresses),
        };
        client.expect("the addresses of running nodes are well-formed, and the certificates were read")
    }

    /// An address as clients and the command line take it.
    fn client_address(&self, address: &str) -> String {
        if self.keyring.is_none() { format!("http://{address}") } else { address.to_owned() }
    }

    /// A client of all nodes that tries this one first.
    pub fn client(&self, first: usize) -> Client {
        let node_indexes = (0..self.nodes.len()).cycle().skip(first).take(self.nodes.len());
        self.connect(node_indexes.map(|node_index| self.client_address(&self.member(node_index).api_address)))
    }

    /// A client of one node only.
    pub fn client_of(&self, node_index: usize) -> Client {
        self.connect([self.address(node_index)].into_iter())
    }

    /// A client of the `Cluster` service at one node.
    pub fn stub(&self, node_index: usize) -> ClusterClient<Channel> {
        ClusterClient::new(self.client_of(node_index).operating().channel())
    }

    /// A node's API address, as the command line takes it.
    pub fn address(&self, node_index: usize) -> String {
        self.client_address(&self.nodes[node_index].clients)
    }

    /// The certificates of clients, if the nodes use certificates.
    pub fn keyring(&self) -> Option<&Keyring> {
        self.keyring.as_ref()
    }

    pub fn is_running(&self, node_index: usize) -> bool {
        self.nodes[node_index].server.is_some()
    }

    pub fn running(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node_index| self.is_running(*node_index)).collect()
    }

    /// The process of a running node.
    ///
    /// # Panics
    /// The node does not run.
    pub fn server(&mut self, node_index: usize) -> &mut Server {
        self.nodes[node_index].server.as_mut().unwrap_or_else(|| panic!("node {node_index} does not run"))
    }

    /// The process id of a running node.
    ///
    /// # Panics
    /// The node does not run.
    pub fn pid(&self, node_index: usize) -> u32 {
        self.nodes[node_index]
            .server
            .as_ref()
            .unwrap_or_else(|| panic!("node {node_index} does not run"))
            .id()
    }

    /// Sends a signal to a node, if it runs.
    pub fn signal(&self, node_index: usize, signal: Signal) {
        if let Some(server) = &self.nodes[node_index].server {
            server.signal(signal);
        }
    }

    /// Kills a node (SIGKILL).
    pub fn kill(&mut self, node_index: usize) {
        self.nodes[node_index].server = None;
    }

    /// Kills all nodes at once. Every signal is sent before the first exit is awaited.
    pub fn kill_all(&mut self) {
        for node_index in self.running() {
            self.signal(node_index, Signal::KILL);
        }
        for node_index in self.running() {
            self.kill(node_index);
        }
    }

    /// Waits until a node ends by itself.
    pub async fn wait_for_exit(&mut self, node_index: usize) -> Exit {
        let exit = self.server(node_index).wait(DRAIN_TIMEOUT).await;
        self.nodes[node_index].server = None;
        exit
    }

    /// Sends SIGTERM and waits for the exit.
    pub async fn terminate(&mut self, node_index: usize) -> Exit {
        self.signal(node_index, Signal::TERM);
        self.wait_for_exit(node_index).await
    }

    /// A node's own status, or none if it does not answer or is starting.
    pub async fn status(&self, node_index: usize) -> Option<NodeStatus> {
        let request = StatusRequest { local: true, ..Default::default() };
        let reply = self.request_status(node_index, request).await?;
        reply.nodes.into_iter().find(|status| status.node == self.nodes[node_index].id)
    }

    /// The status of all nodes as one of them sees it, or none if it does not answer or is starting.
    pub async fn overview(&self, node_index: usize) -> Option<StatusResponse> {
        self.request_status(node_index, StatusRequest::default()).await
    }

    async fn request_status(&self, node_index: usize, request: StatusRequest) -> Option<StatusResponse> {
        let mut stub = self.stub(node_index);
        let call = tokio::time::timeout(STATUS_TIMEOUT, stub.status(request));
        // A node that is still starting reports no `margin`.
        Some(call.await.ok()?.ok()?.into_inner()).filter(|status| status.margin.is_some())
    }

    /// Waits for a node that leads and is followed by a quorum of the voters.
    pub async fn leader(&self) -> Option<usize> {
        let quorum = self.settings.voters / 2 + 1;
        poll(CONVERGE_TIMEOUT, async || {
            let mut followers: BTreeMap<u64, usize> = BTreeMap::new();
            let mut leading = None;
            for node_index in self.running() {
                let Some(status) = self.status(node_index).await else { continue };
                if status.voter {
                    *followers.entry(status.leader).or_default() += 1;
                }
                if status.role() == Role::Leader && status.leader == status.node {
                    leading = Some((node_index, status.node));
                }
            }
            let (node_index, id) = leading?;
            let has_quorum = followers.get(&id).is_some_and(|count| *count >= quorum);
            has_quorum.then_some(node_index)
        })
        .await
    }

    /// Waits until all running nodes have applied the last entry of the log, and returns their
    /// status. Call it only while nothing is being submitted.
    pub async fn converged(&self) -> Option<Vec<NodeStatus>> {
        self.leader().await?;
        poll(CONVERGE_TIMEOUT, async || {
            let mut statuses: Vec<NodeStatus> = Vec::new();
            for node_index in self.running() {
                statuses.push(self.status(node_index).await?);
            }
            let last = statuses.iter().map(|status| status.last_log_index).max()?;
            let is_converged =
                statuses.iter().all(|status| status.digest_index == last && status.applied_index == last);
            is_converged.then_some(statuses)
        })
        .await
    }
}
