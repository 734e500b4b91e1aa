//! Runs one simulation, in five phases:
//!
//! 1. The cluster is formed, and the ledger gets its fixture.
//! 2. Clients send the workload while the nemesis injects faults.
//! 3. A majority of the voters is healed, and must decide payments (`minority`). Then all faults are healed,
//!    and the cluster must recover (`recovery`).
//! 4. It must stay live under one lasting fault (`liveness`), and lose nothing in a `blink` of its disks.
//!    With the `autopilot`, it must replace a dead voter. A payment must survive a membership change during a
//!    partition, and a loss of data (`split_change`).
//! 5. The checkers compare the history, the log and all nodes with a reference ledger (`report`).
//!
//! The tasks in `observer` run beside all phases.

mod autopilot;
mod blink;
mod history;
mod liveness;
mod minority;
mod observer;
mod recovery;
mod report;
mod slow_disks;
mod split_change;

pub use autopilot::AutopilotReport;
pub use liveness::Liveness;
pub use split_change::{Fate, SplitChange};

use crate::bills::Cases;
use crate::corruption::memory_folder;
use crate::note;
use crate::sim::checker::digests::Digests;
use crate::sim::checker::{Log, Violations};
use crate::sim::clients::SimClients;
use crate::sim::config::SimConfig;
use crate::sim::coverage::{Counts, Coverage};
use crate::sim::faults::FaultInjector;
use crate::sim::machine::{DiskFaults, Machine};
use crate::sim::net::{Net, NetworkConfig};
use crate::sim::nodes::{CLUSTER_ID, SimNodes};
use crate::sim::random::{rng, stream};
use crate::sim::reduction::Reduction;
use crate::sim::scheduler::{Scheduler, run};
use crate::sim::trace::{Trace, TraceMode};
use crate::sim::workload::Workload;
use client::Entry;
use node::raft::NodeId;
use parking_lot::Mutex;
use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// The maximum time for recovery after the last fault.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum time until every node answers a linearizable read after recovery.
const READ_TIMEOUT: Duration = Duration::from_secs(20);
/// The time limit of a simulation, in simulated time.
const SIMULATION_TIMEOUT: Duration = Duration::from_secs(480);
/// The maximum number of violations that are kept of one check.
const MAX_VIOLATIONS_PER_CHECK: usize = 5;
/// The time for which clients go on after recovery.
const SERVE_DURATION: Duration = Duration::from_secs(2);
/// The interval at which the nodes are inspected.
const SUPERVISE_INTERVAL: Duration = Duration::from_millis(20);
/// The size of a page when journals are read.
const JOURNAL_PAGE_BYTES: usize = 1 << 20;
/// The number of clients that watch the entries.
const WATCHERS: usize = 2;
/// The maximum number of attempts to add a learner to the new cluster.
const MAX_JOIN_ATTEMPTS: usize = 200;

/// The result of a simulation.
#[derive(Clone, Debug, Default)]
pub struct SimReport {
    pub seed: u64,
    pub violations: Violations,
    /// The hash of the trace.
    pub hash: String,
    /// The number of lines of the trace.
    pub lines: u64,
    /// The last lines of the trace.
    pub last_lines: Vec<String>,
    /// The whole trace, if it was kept.
    pub full_trace: Option<String>,
    /// Transactions that the log decided.
    pub transactions: u64,
    /// What the payments have done.
    pub cases: Cases,
    /// Reads that were answered.
    pub reads: u64,
    /// Transactions with an unknown outcome at least once.
    pub unknown: u64,
    /// Faults that took effect.
    pub faults: Counts,
    pub liveness: Liveness,
    /// The payments while a minority of the voters stayed faulty.
    pub minority: Liveness,
    pub autopilot: AutopilotReport,
    pub split_change: Option<SplitChange>,
    /// Messages between nodes.
    pub messages: u64,
    /// Digests that were compared.
    pub digests: u64,
    /// The simulated time.
    pub simulated: Duration,
    /// The number of task polls.
    pub polls: u64,
}

/// Runs a seed.
pub fn run_seed(seed: u64, mode: TraceMode) -> SimReport {
    run_reduced(seed, mode, &Reduction::default())
}

/// Runs a seed without some of its faults.
pub fn run_reduced(seed: u64, mode: TraceMode, reduction: &Reduction) -> SimReport {
    let mut config = SimConfig::from_seed(seed);
    reduction.apply(&mut config);
    let config = Arc::new(config);
    let folder = memory_folder();
    let scheduler = Arc::new(Scheduler::default());
    let external = Machine::external(&scheduler, seed);

    let root = folder.path().to_path_buf();
    let task_scheduler = scheduler.clone();
    let shared_trace: Arc<Mutex<Option<Trace>>> = Arc::default();
    let task_trace = shared_trace.clone();
    let violations: Arc<Mutex<Violations>> = Arc::default();
    let task_violations = violations.clone();
    let result = catch_unwind(AssertUnwindSafe(|| {
        run(&scheduler, seed, external.clone(), async move {
            let trace = Trace::begin(mode);
            *task_trace.lock() = Some(trace.clone());
            let simulated = tokio::time::timeout(
                SIMULATION_TIMEOUT,
                simulate(task_scheduler, config, trace, task_violations, &root),
            )
            .await;
            simulated.unwrap_or_else(|_| panic!("no end after {} s", SIMULATION_TIMEOUT.as_secs()))
        })
    }));

    let trace = shared_trace.lock().take();
    let mut report = result.unwrap_or_else(|panic| {
        let message = panic_message(&*panic);
        // Earlier violations may explain the panic.
        let mut violations = std::mem::take(&mut *violations.lock());
        violations.push(format!("[end] {message}"));
        SimReport { violations, ..SimReport::default() }
    });
    report.seed = seed;
    report.polls = scheduler.polls();
    if let Some(trace) = trace {
        report.hash = trace.hash();
        report.lines = trace.lines();
        report.last_lines = trace.last();
        report.full_trace = trace.all();
    }
    report
}

fn panic_message(panic: &(dyn Any + Send)) -> &str {
    match panic.downcast_ref::<String>() {
        Some(message) => message,
        None => panic.downcast_ref::<&str>().copied().unwrap_or("a panic without a message"),
    }
}

/// The entries that a watcher received, from one node after another.
struct WatchedStream {
    /// All entries before this index were received.
    next: u64,
    entries: Vec<Entry>,
}

/// The state of a running simulation.
struct Simulation {
    clients: Arc<SimClients>,
    injector: Arc<FaultInjector>,
    /// The committed entries, as the nodes' journals have shown them so far.
    log: Mutex<Log>,
    /// The next index to read from each node's journal.
    cursors: Mutex<BTreeMap<NodeId, u64>>,
    digests: Mutex<Digests>,
    violations: Arc<Mutex<Violations>>,
    streams: Mutex<Vec<WatchedStream>>,
    /// Gaps that a node's journal has named, as (node, first index).
    gaps: Mutex<BTreeSet<(NodeId, u64)>>,
    /// Entries that each node has streamed since each of its starts.
    streamed: Mutex<BTreeMap<(NodeId, u32), BTreeSet<u64>>>,
    /// Nodes that go on although their log syncs fail.
    ignoring_sync_errors: Mutex<BTreeSet<NodeId>>,
    autopilot: Mutex<AutopilotReport>,
    /// True once the simulation itself may replace voters. Until then, only the autopilot does.
    replaces_voters: AtomicBool,
    stopped: AtomicBool,
}

async fn simulate(
    scheduler: Arc<Scheduler>,
    config: Arc<SimConfig>,
    trace: Trace,
    violations: Arc<Mutex<Violations>>,
    folder: &Path,
) -> SimReport {
    let seed = config.seed;
    note!(trace, "{config:?}");
    let coverage = Coverage::default();
    let net = Net::new(seed, &coverage);
    let (nodes, events, power_cuts) = SimNodes::new(&scheduler, &net, &trace, &coverage, &config, folder);
    let workload =
        if config.has_revisions { Workload::with_revisions(seed) } else { Workload::with_settle(seed) };
    let clients = Arc::new(SimClients {
        nodes: nodes.clone(),
        net: net.clone(),
        trace: trace.clone(),
        workload: Mutex::new(workload),
        stopped: AtomicBool::new(false),
    });
    let injector = Arc::new(FaultInjector {
        nodes: nodes.clone(),
        net: net.clone(),
        trace: trace.clone(),
        coverage: coverage.clone(),
        config: config.clone(),
        running_changes: AtomicUsize::new(0),
        is_over: AtomicBool::new(false),
        clock_changes: Mutex::default(),
    });
    let simulation = Arc::new(Simulation {
        clients: clients.clone(),
        injector: injector.clone(),
        log: Mutex::default(),
        cursors: Mutex::default(),
        digests: Mutex::default(),
        violations,
        streams: Mutex::default(),
        gaps: Mutex::default(),
        streamed: Mutex::default(),
        ignoring_sync_errors: Mutex::default(),
        autopilot: Mutex::default(),
        replaces_voters: AtomicBool::new(false),
        stopped: AtomicBool::new(false),
    });

    // 1. Form the cluster, and create the fixture.
    simulation.disable_random_faults();
    node::host::spawn(simulation.clone().supervise(events, power_cuts));
    node::host::spawn(simulation.clone().observe());
    simulation.form().await;
    clients.create_ledger(&mut rng(seed, stream::SETUP), &config, CLUSTER_ID).await;
    simulation.start_autopilot().await;

    // 2. Run the workload under faults.
    for number in 0..WATCHERS {
        node::host::spawn(simulation.clone().watch(number));
    }
    let mut client_tasks = Vec::new();
    for number in 0..config.clients as u64 {
        let client = clients.clone().run_client(rng(seed, stream::client(number)), config.think_time);
        client_tasks.push(node::host::spawn(client));
    }
    if config.has_lasting_faults {
        let lasting = injector.clone().run_lasting(clients.clone(), rng(seed, stream::LASTING_FAULTS));
        client_tasks.push(node::host::spawn(lasting));
    }
    if config.has_blinks {
        client_tasks.push(node::host::spawn(injector.clone().run_blinks(rng(seed, stream::BLINKS))));
    }
    note!(trace, "the fault phase begins");
    net.set_config(config.network);
    nodes.set_disk_faults(config.disk);
    injector.run(rng(seed, stream::FAULTS), Instant::now() + config.fault_duration).await;
    note!(trace, "the fault phase is over");

    // 3. Heal a majority, then everything, and let the cluster recover.
    let minority = simulation.check_faulty_minority().await;
    coverage.pause();
    simulation.heal();
    note!(trace, "{} messages were carried, {} streams begun", net.message_count(), net.stream_count());
    simulation.wait_for_recovery().await;
    simulation.settle_membership().await;
    tokio::time::sleep(SERVE_DURATION).await;
    clients.stopped.store(true, Ordering::Relaxed);
    for task in client_tasks {
        task.await.unwrap_or_else(|error| panic!("a client: {error}"));
    }
    simulation.check_reads().await;
    simulation.wait_for_backfill().await;
    let mut last_index = simulation.resolve_transactions().await;

    // 4. Check liveness, and the faults that need a healthy cluster.
    let mut split_change = None;
    let mut liveness = Liveness::default();
    if simulation.violations.lock().is_empty() {
        liveness = simulation.check_liveness().await;
        simulation.check_blink().await;
        simulation.check_autopilot().await;
        simulation.check_slow_disks().await;
        split_change = simulation.check_split_change().await;
        last_index = simulation.resolve_transactions().await;
    }

    // 5. Check safety.
    let mut report = simulation.check(last_index).await;
    report.faults = coverage.counts();
    report.liveness = liveness;
    report.minority = minority;
    report.split_change = split_change;
    report.autopilot = *simulation.autopilot.lock();
    report.messages = net.message_count();
    report.simulated = trace.now();
    nodes.drop_all();
    report
}

impl Simulation {
    fn nodes(&self) -> &SimNodes {
        &self.clients.nodes
    }

    fn trace(&self) -> &Trace {
        &self.clients.trace
    }

    /// Leaves the network and the disks with nothing but their latency.
    fn disable_random_faults(&self) {
        let FaultInjector { net, nodes, config, .. } = &*self.injector;
        net.set_config(NetworkConfig { delay: config.network.delay, ..NetworkConfig::default() });
        nodes.set_disk_faults(DiskFaults { sync_time: config.disk.sync_time, ..DiskFaults::default() });
    }

    /// Ends all faults: partitions, full disks, downtimes and clock skew.
    fn heal(&self) {
        self.injector.net.set_cut_links(BTreeSet::new());
        self.disable_random_faults();
        self.nodes().all().into_iter().for_each(|node| self.nodes().heal(node));
    }

    fn report_violation(&self, checker: &str, violation: &str) {
        let label = format!("[{checker}]");
        let violation = format!("{label} {violation}");
        note!(self.trace(), "VIOLATION: {violation}");

        // A node that restarts again and again repeats the same violation.
        let mut violations = self.violations.lock();
        let earlier = violations.iter().filter(|other| other.starts_with(&label)).count();
        if earlier < MAX_VIOLATIONS_PER_CHECK {
            violations.push(violation);
        }
    }

    /// Forms the cluster.
    async fn form(&self) {
        let config = &self.injector.config;
        let nodes: Vec<NodeId> =
            (0..config.voters + config.learners).map(|_| self.nodes().create_node()).collect();
        for node in &nodes {
            assert!(self.nodes().start(*node).await, "a new node does not start");
        }

        let (first, machine) = self.nodes().node(nodes[0]).expect("it was started");
        let voters = nodes[..config.voters].iter().map(|node| (*node, self.nodes().member(*node))).collect();
        let formed = machine.run(async move {
            first.join(CLUSTER_ID).map_err(|fault| fault.to_string())?;
            first.consensus().initialize(voters).await
        });
        let formed = formed.await;
        assert_eq!(formed, Some(Ok(())), "the cluster could not be formed");

        for learner in &nodes[config.voters..] {
            for _ in 0..MAX_JOIN_ATTEMPTS {
                tokio::time::sleep(Duration::from_millis(50)).await;
                let Some((leader, machine)) = self.nodes().leader_node() else {
                    continue;
                };
                let consensus = leader.consensus().clone();
                let id = *learner;
                let member = self.nodes().member(id);
                let added = machine
                    .run(async move { consensus.add_learner(id, member, &consensus.status()).await })
                    .await;
                if matches!(added, Some(Ok(_))) {
                    break;
                }
            }
        }
    }
}
