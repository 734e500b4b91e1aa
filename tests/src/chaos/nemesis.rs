//! The nemesis: one pass over all faults, on a new cluster under a constant workload. After each fault
//! the cluster must recover, and at the end the checkers must accept the history.

use super::fault::{Fault, FaultCoverage};
use super::monitor::Monitor;
use super::proxy::{Callers, Proxy};
use super::readers::Readers;
use crate::cluster::{Cluster, Options};
use crate::harness::{rng, wait_for};
use crate::scenario::{CheckReport, Scenario};
use crate::traffic::LoadConfig;
use clap::ValueEnum;
use client::v1::Role;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use std::future::Future;
use std::time::{Duration, Instant};
use testbed::cluster::ProxyAddresses;

/// The number of voters at the start.
pub const VOTERS: usize = 5;
/// The minimum number of answers per second of a healthy cluster. A fault on a slower one would prove little.
const MIN_HEALTHY_RATE: f64 = 30.0;
/// The time over which the rate is measured.
const RATE_WINDOW: Duration = Duration::from_secs(1);
/// The time between two checks whether a rule of the proxy has taken effect.
const EFFECT_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The time limit of a fault, including recovery.
const FAULT_TIMEOUT: Duration = Duration::from_secs(600);
/// The maximum time until the cluster serves again.
pub const SERVE_TIMEOUT: Duration = Duration::from_secs(60);
/// The log entries kept after a snapshot. There are few, so that a node that was cut off needs a snapshot.
pub const KEEP_ENTRIES: u64 = 100;
/// The node that always has a complete journal, because it is never away for long.
pub const FULL_JOURNAL_NODE: usize = 0;
/// The minimum number of transactions of a valid pass.
const MIN_TRANSACTIONS: usize = 1_000;
/// A node has caught up when it lags the leader by at most so many entries.
const CAUGHT_UP_LAG_ENTRIES: u64 = 100;

/// One of so many passes has the autopilot on under all faults.
const AUTOPILOT_PASSES: u64 = 3;

/// An error is the reason why the fault is impossible here.
pub type FaultResult = Result<(), String>;

/// Injects faults into a cluster under test.
pub struct Nemesis {
    pub scenario: Scenario,
    pub proxy: Proxy,
    pub monitor: Monitor,
    pub readers: Readers,
    pub rng: StdRng,
}

/// The result of a pass.
#[derive(Debug)]
pub struct PassReport {
    pub report: CheckReport,
    pub coverage: FaultCoverage,
    /// The number of linearizable reads that were answered.
    pub reads: usize,
    /// The longest time without a leader.
    pub leaderless: Duration,
    /// The duration of all faults.
    pub elapsed: Duration,
}

impl Nemesis {
    /// Runs a whole pass. Panics if a fault never takes effect, or if the cluster does not recover.
    pub async fn run(seed: u64, only: &[Fault]) -> PassReport {
        let mut nemesis = Nemesis::begin(seed).await;
        let load = nemesis.scenario.load(0, &LoadConfig::default());
        let started = Instant::now();

        let mut order = Fault::value_variants().to_vec();
        order.retain(|fault| only.is_empty() || only.contains(fault));
        order.shuffle(&mut nemesis.rng);
        let has_autopilot = seed.is_multiple_of(AUTOPILOT_PASSES);
        for fault in order {
            let run = async {
                if has_autopilot {
                    nemesis.run_fault_with_autopilot(fault).await
                } else {
                    nemesis.run_fault(fault).await
                }
            };
            let result = tokio::time::timeout(FAULT_TIMEOUT, run).await;
            result.unwrap_or_else(|_| panic!("{fault:?} did not end within {} s", FAULT_TIMEOUT.as_secs()));
        }
        let elapsed = started.elapsed();

        nemesis.proxy.clear_rules();
        nemesis.scenario.stop(load, MIN_TRANSACTIONS).await;
        let reads = nemesis.readers.stop();
        let mut report = nemesis.scenario.check_with_reads(MIN_TRANSACTIONS, &reads).await;
        report.add("no panic", nemesis.panics());
        eprintln!("payments: {:?}", report.cases);
        report.assert_clean("all faults");

        let leaderless = nemesis.monitor.leaderless();
        let coverage = nemesis.monitor.coverage().clone();
        PassReport { report, coverage, reads: reads.len(), leaderless, elapsed }
    }

    async fn begin(seed: u64) -> Nemesis {
        let options = Options { voters: VOTERS, keep_entries: KEEP_ENTRIES, ..Options::default() };
        let mut cluster = Cluster::create(options);
        let proxy = Proxy::new(seed, cluster.processes.clone());
        let monitor = Monitor::start();
        for node_index in 0..VOTERS {
            start_behind_proxy(&mut cluster, &proxy, &monitor, node_index).await;
        }
        cluster.form().await;

        let scenario = Scenario::with_cluster(seed, cluster).await;
        let mut readers = Readers::new(seed, &scenario.history, &scenario.fixture);
        for node_index in 0..VOTERS {
            readers.add(&scenario.cluster, node_index);
        }
        Nemesis { scenario, proxy, monitor, readers, rng: rng(seed, 7) }
    }

    /// Waits for a healthy cluster, injects a fault, and waits for recovery.
    pub(super) async fn run_fault(&mut self, fault: Fault) {
        let rate = self.wait_until_healthy(fault).await;
        let started = Instant::now();
        let before = self.scenario.history.answered();
        let hits_before = self.monitor.coverage().hits(fault);
        self.monitor.coverage().count_injection(fault);

        let result = self.inject(fault).await;
        let duration = started.elapsed();
        let rate_during = (self.scenario.history.answered() - before) as f64 / duration.as_secs_f64();
        self.proxy.clear_rules();
        if let Err(reason) = result {
            eprintln!("{fault:?} skipped: {reason}");
            self.monitor.coverage().skip(fault, reason);
            return;
        }

        let hits = self.monitor.coverage().hits(fault) - hits_before;
        assert!(hits > 0, "{fault:?} was never active, so the run proves nothing");

        let fault_ended = Instant::now();
        self.scenario.cluster.leader().await;
        self.wait_for_answers(20, "after the fault").await;
        let recovery_time = fault_ended.elapsed();
        // The workload does not notice a follower that lags, or that answers nobody.
        for node_index in self.scenario.cluster.running() {
            self.wait_until_caught_up(node_index).await;
            self.wait_for_read(node_index).await;
        }
        eprintln!(
            "{fault:?}: {rate:.0}/s before, {rate_during:.0}/s during {duration:.1?} of the fault, {hits} effects, recovered in {recovery_time:.1?}"
        );
    }

    async fn inject(&mut self, fault: Fault) -> FaultResult {
        match fault {
            Fault::KillLeader => self.kill_leader().await,
            Fault::KillFollower => self.kill_follower().await,
            Fault::KillAll => self.kill_all().await,
            Fault::RollingRestart => self.rolling_restart().await,
            Fault::PauseLeader => self.pause_leader().await,
            Fault::PauseFollower => self.pause_follower().await,
            Fault::LeaderAlone => self.leader_alone().await,
            Fault::Split => self.split().await,
            Fault::OneWay => self.one_way().await,
            Fault::BarredCalls => self.barred_calls().await,
            Fault::Flapping => self.flapping().await,
            Fault::Delay => self.delay().await,
            Fault::SlowLink => self.slow_link().await,
            Fault::HalfOpen => self.half_open().await,
            Fault::BrokenFrame => self.broken_frame().await,
            Fault::WireFlip => self.wire_flip().await,
            Fault::LongAbsence => self.long_absence().await,
            Fault::ClockAhead => self.clock_ahead().await,
            Fault::ClockBack => self.clock_back().await,
            Fault::StuckLog => self.stuck_log().await,
            Fault::FullDisk => self.full_disk().await,
            Fault::FileFlip => self.file_flip().await,
            Fault::DamagedLogs => self.damaged_logs().await,
            Fault::SlowSync => self.slow_sync().await,
            Fault::SlowDisks => self.slow_disks().await,
            Fault::HungDisk => self.hung_disk().await,
            Fault::Blink => self.blink().await,
            Fault::FailedSync => self.failed_sync().await,
            Fault::LyingSync => self.lying_sync().await,
            Fault::LostDisk | Fault::OldCopy => self.lose_data(fault).await,
            Fault::FewFiles => self.few_files().await,
            Fault::Overload => self.overload().await,
            Fault::LearnerAdded => self.add_learner().await,
            Fault::Promoted => self.promote().await,
            Fault::Demoted => self.demote().await,
            Fault::Removed => self.remove().await,
            Fault::Replaced => self.replace_voter().await,
        }
    }

    /// Waits for a healthy cluster, and returns its rate of answers.
    async fn wait_until_healthy(&self, fault: Fault) -> f64 {
        let what = format!("a healthy cluster before {fault:?}: {MIN_HEALTHY_RATE} answers a second");
        wait_for(SERVE_TIMEOUT, what, async || {
            let before = self.scenario.history.answered();
            let started = Instant::now();
            tokio::time::sleep(RATE_WINDOW).await;
            let answers = (self.scenario.history.answered() - before) as f64;
            let rate = answers / started.elapsed().as_secs_f64();
            (rate >= MIN_HEALTHY_RATE && self.monitor.is_serving()).then_some(rate)
        })
        .await
    }

    /// Waits for so many more answers.
    pub async fn wait_for_answers(&self, answers: usize, when: &str) {
        let wanted = self.scenario.history.answered() + answers;
        wait_for(SERVE_TIMEOUT, format!("{answers} more answers {when}"), async || {
            (self.scenario.history.answered() >= wanted).then_some(())
        })
        .await;
    }

    /// Waits until there is a leader and all nodes are up.
    pub async fn wait_until_serving(&self) {
        wait_for(SERVE_TIMEOUT, "a cluster that serves", async || self.monitor.is_serving().then_some(()))
            .await;
    }

    /// Runs `work` while the proxy's rules apply. The fault is active as soon as a rule has taken effect.
    pub async fn with_network_fault<T>(&self, fault: Fault, work: impl Future<Output = T>) -> T {
        let before = self.proxy.effects();
        let mut active = None;
        let mut work = std::pin::pin!(work);
        loop {
            let result = tokio::time::timeout(EFFECT_POLL_INTERVAL, &mut work).await;
            if active.is_none() && self.proxy.effects() > before {
                active = Some(self.monitor.activate(fault, self.monitor.phases()));
            }
            if let Ok(result) = result {
                return result;
            }
        }
    }

    /// Waits for a new linearizable read at a node.
    async fn wait_for_read(&self, node_index: usize) {
        let node = self.scenario.cluster.nodes[node_index].id;
        let before = self.readers.answered(node);
        wait_for(SERVE_TIMEOUT, format!("a linearizable read at node {node_index}"), async || {
            (self.readers.answered(node) > before).then_some(())
        })
        .await;
    }

    /// Starts a stopped node, and waits until it has caught up.
    pub async fn restart_node(&mut self, node_index: usize) {
        self.scenario.cluster.start_node(node_index).await;
        self.wait_until_caught_up(node_index).await;
    }

    /// Waits until a node has nearly all entries of the leader.
    pub async fn wait_until_caught_up(&self, node_index: usize) {
        let cluster = &self.scenario.cluster;
        wait_for(
            testbed::cluster::CONVERGE_TIMEOUT,
            format!("node {node_index} to follow again"),
            async || {
                // Asks each node itself, because the status that another one knows may be old.
                let status = cluster.status(node_index).await?;
                let leader = cluster.nodes.iter().position(|node| node.id == status.leader)?;
                let leader_status = cluster.status(leader).await?;
                (leader_status.role() == Role::Leader
                    && status.applied_index + CAUGHT_UP_LAG_ENTRIES >= leader_status.applied_index)
                    .then_some(())
            },
        )
        .await;
    }

    /// Returns the panics of all nodes. Panics of sled about damaged files do not count, because a
    /// special thread catches them. Then the node reports the repair, or ends.
    fn panics(&self) -> Vec<String> {
        let mut panics = Vec::new();
        for node_index in 0..self.scenario.cluster.nodes.len() {
            let log =
                std::fs::read_to_string(self.scenario.cluster.stderr_path(node_index)).unwrap_or_default();
            if let Some(line) = log.lines().find(|line| is_panic(line)) {
                panics.push(format!("node {node_index}: {line}"));
            }
        }
        panics
    }
}

/// Returns true if a log line reports a panic that was not caught.
fn is_panic(line: &str) -> bool {
    // sled unwraps a last sync when it is closed. That fails if the node is stopping because its disk does.
    let is_closing_sled = line.contains("sled-0.34.7/src/pagecache/logger.rs:467:");
    let is_caught = line.contains("thread 'open-state'") || is_closing_sled;
    line.contains("thread '") && line.contains(" panicked at ") && !is_caught
}

/// Starts a node behind the proxy, with a clock that can be changed.
pub async fn start_behind_proxy(cluster: &mut Cluster, proxy: &Proxy, monitor: &Monitor, node_index: usize) {
    let clock = clock_file(cluster, node_index).display().to_string();
    cluster.nodes[node_index].flags = vec!["--clock-ahead".into(), clock];
    cluster.start_node(node_index).await;
    let node = &cluster.nodes[node_index];
    let peers = proxy.listen_for(node_index, &node.peers, Callers::NodesOnly).await;
    let clients = proxy.listen_for(node_index, &node.clients, Callers::Anyone).await;
    monitor.add(&node.clients);
    cluster.nodes[node_index].proxy_addresses = Some(ProxyAddresses { peers, clients });
}

/// The file with the offset of a node's clock.
pub fn clock_file(cluster: &Cluster, node_index: usize) -> std::path::PathBuf {
    cluster.path().join(format!("node-{node_index}.clock"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_differs_from_a_message_about_one() {
        assert!(is_panic("thread 'tokio-runtime-worker' (2760) panicked at node/src/tasks/tick.rs:3:5:"));
        assert!(is_panic(
            "2026-12-17T19:22:28Z ERROR gongji::log: thread 'main' panicked at node/src/tasks/tick.rs:3:5:"
        ));
        assert!(!is_panic("thread 'open-state' (2760) panicked at sled/src/lib.rs:3:5:"), "it is caught");
        assert!(!is_panic("ERROR node::state::recover: sm/gen-2 is damaged (sled panicked):"));
    }
}
