//! The life cycle of the simulated nodes: they are created, started, crashed and restarted. `damage`
//! judges whether damage to a disk explains that a node stops.

mod damage;

pub use damage::{FlippedBit, read_state};

use crate::corruption;
use crate::note;
use crate::sim::config::SimConfig;
use crate::sim::coverage::{Coverage, FaultEffect, Phase};
use crate::sim::disk::Loss;
use crate::sim::machine::{Blink, CrashKind, DiskFaults, DiskSetup, Machine};
use crate::sim::net::{Net, SimTransport};
use crate::sim::scheduler::{MachineId, Scheduler};
use crate::sim::trace::Trace;
use ledger::Stamp;
use node::console::ConsoleSettings;
use node::host::clock::Clock;
use node::offline::data_dir::ExpectedDirState;
use node::raft::consensus::Role;
use node::raft::{DataDirId, Member, NodeId};
use node::{Node, Settings};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tonic::service::Routes;

pub const CLUSTER_ID: [u8; 16] = [0x67; 16];
/// The start time of every simulation: 2026-12-01 10:00 in Beijing.
pub const START_TIME: Stamp = Stamp(1_796_090_400_000);
const PROVINCES: [u64; 6] = [32, 41, 37, 34, 44, 51];
/// The cluster counts as recovering while a node lags by more entries.
const MAX_LAG_ENTRIES: u64 = 30;

/// An event that the fault injector did not order.
#[derive(Debug)]
pub enum NodeEvent {
    /// A node stopped by itself, for this reason.
    Stopped(NodeId, MachineId, node::host::fault::Fault),
}

/// A node over all of its restarts.
pub struct SimNode {
    /// Its data directory.
    pub folder: PathBuf,
    pub clock: Clock,
    /// The number of starts.
    pub incarnation: u32,
    /// The current machine. `node` is set once the node is up.
    machine: Option<Arc<Machine>>,
    node: Option<Arc<Node>>,
    /// True if it never comes back.
    pub lost: bool,
    /// True if its addition was requested, and may never have been committed.
    pub joining: bool,
    /// True if its removal was requested and the result is unknown.
    pub leaving: bool,
    /// The disk is full until then.
    full_until: Option<Instant>,
    blink: Option<Blink>,
    /// The node stays down until then.
    pub down_until: Option<Instant>,
    /// True from a flipped bit until the node has caught up.
    pub damaged: bool,
    /// Flipped bits that may have been on the disk at the last start. The node may find them much later.
    pub flips: Vec<FlippedBit>,
    /// The id of its first data directory.
    instance: DataDirId,
    /// Changes when the disk is lost or replaced by a copy.
    disk_id: u64,
    /// An older copy of its files.
    old_copy: Option<PathBuf>,
    /// True if its next start has the flag `--copied`.
    is_declared_copy: bool,
    /// True if it has lost its vote or acknowledged entries with its disk, so that it must not vote.
    lost_data: bool,
    /// Damage to its files while it was down. It counts when the node starts.
    pub pending_damage: Vec<(FaultEffect, Phase)>,
    /// The last index that its journal may lack because of a flipped bit. It is the end of the journal
    /// after the start that repaired the damage.
    pub journal_gap_end: u64,
    /// True from a start with a flipped bit until a start has succeeded.
    is_repairing: bool,
    /// Faults that no damage to the disk explains.
    pub unexplained: Vec<String>,
}

impl SimNode {
    fn free_disk(&mut self) {
        self.full_until = None;
        self.machine.iter().for_each(|machine| machine.free_disk());
    }
}

/// All nodes of a simulation, whether they are up or down.
pub struct SimNodes {
    scheduler: Arc<Scheduler>,
    net: Arc<Net>,
    trace: Trace,
    coverage: Coverage,
    config: Arc<SimConfig>,
    folder: PathBuf,
    events: mpsc::UnboundedSender<NodeEvent>,
    power_cuts: mpsc::UnboundedSender<MachineId>,
    inner: Mutex<SimNodesState>,
}

struct SimNodesState {
    nodes: BTreeMap<NodeId, SimNode>,
    last_machine: MachineId,
    disk_faults: DiskFaults,
    created: u64,
}

impl SimNodes {
    /// Creates the list without nodes. Also returns the receivers of node events, and of power cuts
    /// during writes.
    pub fn new(
        scheduler: &Arc<Scheduler>,
        net: &Arc<Net>,
        trace: &Trace,
        coverage: &Coverage,
        config: &Arc<SimConfig>,
        folder: &Path,
    ) -> (Arc<SimNodes>, mpsc::UnboundedReceiver<NodeEvent>, mpsc::UnboundedReceiver<MachineId>) {
        let (events, event_receiver) = mpsc::unbounded_channel();
        let (power_cuts, power_cut_receiver) = mpsc::unbounded_channel();
        let inner = SimNodesState {
            nodes: BTreeMap::new(),
            last_machine: 0,
            disk_faults: DiskFaults::default(),
            created: 0,
        };
        let nodes = SimNodes {
            scheduler: scheduler.clone(),
            net: net.clone(),
            trace: trace.clone(),
            coverage: coverage.clone(),
            config: config.clone(),
            folder: folder.to_path_buf(),
            events,
            power_cuts,
            inner: Mutex::new(inner),
        };
        (Arc::new(nodes), event_receiver, power_cut_receiver)
    }

    /// Creates a node with a new id and an empty disk.
    pub fn create_node(&self) -> NodeId {
        let mut inner = self.inner.lock();
        let number = inner.created;
        inner.created += 1;
        let provinces = PROVINCES.len() as u64;
        let id = PROVINCES[(number % provinces) as usize] * 1_000_000 + 1 + number / provinces;
        let folder = self.folder.join(format!("{id}-0"));
        std::fs::create_dir_all(&folder).expect("a folder");
        let sim_node = SimNode {
            folder,
            clock: Clock::counting_from(START_TIME.plus_ms(self.trace.now().as_millis() as u64)),
            incarnation: 0,
            machine: None,
            node: None,
            lost: false,
            joining: false,
            leaving: false,
            full_until: None,
            blink: None,
            down_until: None,
            damaged: false,
            flips: Vec::new(),
            instance: DataDirId::default(),
            disk_id: 0,
            old_copy: None,
            is_declared_copy: false,
            lost_data: false,
            pending_damage: Vec::new(),
            journal_gap_end: 0,
            is_repairing: false,
            unexplained: Vec::new(),
        };
        inner.nodes.insert(id, sim_node);
        id
    }

    /// A node's entry in the membership. A node that was never up has no instance id yet.
    pub fn member(&self, id: NodeId) -> Member {
        let instance = self.with_node(id, |sim_node| sim_node.instance).unwrap_or_default();
        Member { peer: id.to_string(), api: id.to_string(), instance, eligibility: None }
    }

    /// Changes the behaviour of all disks, now and after restarts.
    pub fn set_disk_faults(&self, disk_faults: DiskFaults) {
        let mut inner = self.inner.lock();
        inner.disk_faults = disk_faults;
        for machine in inner.nodes.values().filter_map(|sim_node| sim_node.machine.as_ref()) {
            machine.set_disk_faults(disk_faults);
        }
    }

    /// Starts a node. Returns false if it does not come up; the trace names the reason.
    pub async fn start(&self, id: NodeId) -> bool {
        let (machine, settings, incarnation) = {
            let mut inner = self.inner.lock();
            let inner = &mut *inner;
            let Some(sim_node) =
                inner.nodes.get_mut(&id).filter(|sim_node| !sim_node.lost && sim_node.machine.is_none())
            else {
                return false;
            };

            inner.last_machine += 1;
            let disk = DiskSetup {
                id: sim_node.disk_id,
                root: &sim_node.folder,
                faults: inner.disk_faults,
                power_cuts: self.power_cuts.clone(),
                coverage: self.coverage.clone(),
            };
            let machine = Machine::with_disk(&self.scheduler, inner.last_machine, self.config.seed, disk)
                .expect("a disk");
            if sim_node.full_until.is_some_and(|until| Instant::now() < until) {
                machine.fill_disk();
            }
            machine.set_blink(sim_node.blink);
            sim_node.machine = Some(machine.clone());
            sim_node.incarnation += 1;

            if !sim_node.lost_data && !sim_node.folder.join("VERSION").exists() {
                // The power was cut while the directory was created, so no other node knows its id.
                sim_node.instance = DataDirId::default();
            }
            sim_node.is_repairing |= !sim_node.flips.is_empty();
            sim_node.flips.retain(|flip| flip.is_in(&sim_node.folder));
            if !sim_node.flips.is_empty() {
                machine.expect_bad_sectors();
            }
            for (fault, phase) in sim_node.pending_damage.drain(..) {
                self.coverage.hit_in(fault, phase);
            }
            (machine, self.settings(id, sim_node), sim_node.incarnation)
        };

        note!(self.trace, "node {id} starts, incarnation {incarnation}");
        let transport = Arc::new(SimTransport(self.net.clone()));
        let net = self.net.clone();
        let host = machine.clone();
        let serve_start = Box::new(move |routes| net.connect(id, routes, host));
        match machine.run(Node::start_simulated(settings, transport, serve_start)).await {
            Some(Ok(node)) => {
                self.node_started(id, node, &machine);
                true
            }
            Some(Err(fault)) => {
                note!(self.trace, "node {id} does not start: {}", self.strip_folder(&fault.to_string()));
                self.check_fault(id, &machine, &fault, "did not start");
                // It may have been taken down and started again meanwhile.
                if self.node_on(machine.number) == Some(id) {
                    self.crash(id, CrashKind::Kill).await;
                    self.follow_advice(id, &fault);
                }
                false
            }
            // The power was cut during the start.
            None => false,
        }
    }

    fn node_started(&self, id: NodeId, node: Node, machine: &Arc<Machine>) {
        // It may have crashed in the meantime.
        if self.node_on(machine.number) != Some(id) {
            return;
        }
        let node = Arc::new(node);
        for repaired in node.state().recovery_notes() {
            note!(self.trace, "node {id}: {}", self.strip_folder(&repaired));
        }

        self.net.connect(id, Routes::new(node.peer_service()), machine.clone());
        let events = self.events.clone();
        let watched = node.clone();
        let number = machine.number;
        machine.spawn(async move {
            let fault = watched.failed().await;
            events.send(NodeEvent::Stopped(id, number, fault)).ok();
        });

        if let Some(sim_node) = self.inner.lock().nodes.get_mut(&id) {
            if std::mem::take(&mut sim_node.is_repairing) {
                let covered = node.state().journal_read(u64::MAX, 0).map_or(0, |page| page.covered);
                sim_node.journal_gap_end = covered.max(node.state().applied().index());
            }
            if sim_node.instance == DataDirId::default() {
                sim_node.instance = node.member(String::new(), String::new()).instance;
            }
            sim_node.is_declared_copy = false;
            sim_node.node = Some(node);
        }
    }

    fn settings(&self, id: NodeId, sim_node: &SimNode) -> Settings {
        Settings {
            node: id,
            data_dir: sim_node.folder.clone(),
            listen_peer: String::new(),
            listen_api: String::new(),
            console: ConsoleSettings::default(),
            raft: self.config.raft.clone(),
            log: self.config.log,
            state: self.config.state.clone(),
            clock: sim_node.clock.clone(),
            tick_interval: Duration::from_millis(500),
            expected: if sim_node.is_declared_copy {
                ExpectedDirState::Copied
            } else if sim_node.instance == DataDirId::default() || sim_node.lost_data {
                ExpectedDirState::New
            } else {
                ExpectedDirState::Existing
            },
            moved: Vec::new(),
            keyring: None,
            seals_from: None,
            commit: "",
        }
    }

    /// Crashes a node. Returns the data that it has lost, or none if it was down already.
    pub async fn crash(&self, id: NodeId, kind: CrashKind) -> Option<Loss> {
        let (machine, next_folder) = {
            let mut inner = self.inner.lock();
            let sim_node = inner.nodes.get_mut(&id)?;
            sim_node.node = None;
            let machine = sim_node.machine.take()?;
            sim_node.folder = self.folder.join(format!("{id}-{}", sim_node.incarnation));
            (machine, sim_node.folder.clone())
        };
        self.net.disconnect(id);
        let loss = machine.crash(&next_folder, kind).await;
        note!(self.trace, "node {id} is down, lost {loss:?}");
        self.count_loss(kind, loss);
        Some(loss)
    }

    fn count_loss(&self, kind: CrashKind, loss: Loss) {
        let is_log_torn = loss.log_bytes > 0;
        let is_file_torn = loss.other_bytes + loss.zeros + loss.names > 0;
        match kind {
            CrashKind::PowerCut => {
                if is_log_torn {
                    self.coverage.hit(FaultEffect::TornLog);
                }
                if is_file_torn {
                    self.coverage.hit(FaultEffect::TornFile);
                }
            }
            // Without a power cut, only data that a full disk refused can be lost.
            CrashKind::Kill if is_log_torn || is_file_torn => self.coverage.hit(FaultEffect::HalfWrite),
            CrashKind::Kill => {}
        }
    }

    /// Drops all nodes at the end, because nodes and the network hold references to each other.
    pub fn drop_all(&self) {
        for id in self.all() {
            self.net.disconnect(id);
            self.with_node(id, |sim_node| {
                sim_node.node = None;
                sim_node.machine = None;
            });
        }
    }

    /// The node that runs on a machine.
    pub fn node_on(&self, machine: MachineId) -> Option<NodeId> {
        let inner = self.inner.lock();
        let runs_there =
            |sim_node: &SimNode| sim_node.machine.as_ref().is_some_and(|current| current.number == machine);
        inner.nodes.iter().find(|(_, sim_node)| runs_there(sim_node)).map(|(id, _)| *id)
    }

    /// A running node and its machine.
    pub fn node(&self, id: NodeId) -> Option<(Arc<Node>, Arc<Machine>)> {
        let inner = self.inner.lock();
        let sim_node = inner.nodes.get(&id)?;
        Some((sim_node.node.clone()?, sim_node.machine.clone()?))
    }

    /// The running nodes.
    pub fn up(&self) -> Vec<NodeId> {
        let inner = self.inner.lock();
        inner.nodes.iter().filter(|(_, sim_node)| sim_node.node.is_some()).map(|(id, _)| *id).collect()
    }

    /// Nodes that are down, without lost ones.
    pub fn down(&self) -> Vec<NodeId> {
        let inner = self.inner.lock();
        let down = |sim_node: &SimNode| sim_node.machine.is_none() && !sim_node.lost;
        inner.nodes.iter().filter(|(_, sim_node)| down(sim_node)).map(|(id, _)| *id).collect()
    }

    /// All nodes that were ever created.
    pub fn all(&self) -> Vec<NodeId> {
        self.inner.lock().nodes.keys().copied().collect()
    }

    /// Reads or changes a node.
    pub fn with_node<T>(&self, id: NodeId, work: impl FnOnce(&mut SimNode) -> T) -> Option<T> {
        self.inner.lock().nodes.get_mut(&id).map(work)
    }

    /// The node that leads in the highest term, in its own view.
    pub fn leader(&self) -> Option<NodeId> {
        let inner = self.inner.lock();
        let statuses = inner
            .nodes
            .values()
            .filter_map(|sim_node| sim_node.node.as_ref())
            .map(|node| node.consensus().status());
        statuses
            .filter(|status| status.role == Role::Leader)
            .max_by_key(|status| status.term)
            .map(|status| status.node)
    }

    /// The leader and its machine.
    pub fn leader_node(&self) -> Option<(Arc<Node>, Arc<Machine>)> {
        self.node(self.leader()?)
    }

    /// Returns true if a node never comes back.
    pub fn is_lost(&self, id: NodeId) -> bool {
        self.with_node(id, |sim_node| sim_node.lost).unwrap_or(true)
    }

    /// Fills a node's disk until then.
    pub fn fill_disk(&self, id: NodeId, until: Instant) {
        let mut inner = self.inner.lock();
        if let Some(sim_node) = inner.nodes.get_mut(&id) {
            sim_node.full_until = Some(until);
            if let Some(machine) = &sim_node.machine {
                machine.fill_disk();
            }
        }
    }

    /// Begins or ends a blink of a node's disk. It outlasts restarts.
    pub fn set_blink(&self, id: NodeId, blink: Option<Blink>) {
        self.with_node(id, |sim_node| {
            sim_node.blink = blink;
            sim_node.machine.iter().for_each(|machine| machine.set_blink(blink));
        });
    }

    /// Frees the full disks whose time is over.
    pub fn free_expired_disks(&self) {
        let mut inner = self.inner.lock();
        let is_due =
            |sim_node: &&mut SimNode| sim_node.full_until.is_some_and(|until| Instant::now() >= until);
        inner.nodes.values_mut().filter(is_due).for_each(SimNode::free_disk);
    }

    /// Ends a node's full disk, its blink, its downtime and the skew of its clock.
    pub fn heal(&self, id: NodeId) {
        self.set_blink(id, None);
        self.with_node(id, |sim_node| {
            sim_node.free_disk();
            sim_node.down_until = None;
            sim_node.clock.set_offset_ms(0);
        });
    }

    /// The current phase of the cluster. `changing` is true while a membership change or a
    /// leadership transfer runs.
    pub fn phase(&self, changing: bool) -> Phase {
        let inner = self.inner.lock();
        let nodes: Vec<&Arc<Node>> =
            inner.nodes.values().filter_map(|sim_node| sim_node.node.as_ref()).collect();
        let mut leaders = nodes.iter().map(|node| node.consensus().leader().map(|(leader, _)| leader));
        let first = leaders.next().flatten();
        let agreed = first.is_some() && leaders.all(|leader| leader == first);
        if changing {
            return Phase::Changing;
        }
        if !agreed {
            return Phase::Electing;
        }

        let applied: Vec<u64> = nodes.iter().map(|node| node.state().applied().index()).collect();
        let newest = applied.iter().copied().max().unwrap_or(0);
        let has_lagging_node = applied.iter().any(|index| newest - index > MAX_LAG_ENTRIES);
        let missing = inner.nodes.values().any(|sim_node| sim_node.node.is_none() && !sim_node.lost);
        if missing || has_lagging_node { Phase::Recovering } else { Phase::Serving }
    }

    /// The files that are not empty in a subfolder of a node.
    pub fn files(&self, id: NodeId, folder: &str) -> Vec<PathBuf> {
        let folder = self.with_node(id, |sim_node| sim_node.folder.join(folder));
        let files = folder.filter(|folder| folder.is_dir()).map(|folder| corruption::files(&folder));
        files.into_iter().flatten().map(|(path, _)| path).collect()
    }

    /// Removes the temporary folder from a message, so that the trace depends on the seed only.
    pub fn strip_folder(&self, message: &str) -> String {
        message.replace(&self.folder.display().to_string(), "").replace('\n', " ")
    }
}
