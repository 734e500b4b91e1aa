//! One pass over all faults, on a new cluster under constant load.

use super::fault::{Fault, Table};
use super::monitor::Monitor;
use super::proxy::Proxy;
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

/// The number of voters at the start.
pub const VOTERS: usize = 5;
/// The fewest answers per second of a healthy cluster. A fault on a slower one would prove little.
const RATE_MIN: f64 = 30.0;
/// The time over which the rate is measured.
const HEALTHY: Duration = Duration::from_secs(1);
/// Pause between two looks at the proxy's effects.
const TOUCH: Duration = Duration::from_millis(20);
/// The time limit of a fault, including recovery.
const FAULT_MAX: Duration = Duration::from_secs(600);
/// The most time until the cluster serves again.
pub const SERVE_MAX: Duration = Duration::from_secs(60);
/// The log entries kept after a snapshot. There are few, so that a node that was cut off needs a
/// snapshot.
pub const KEEP: u64 = 100;
/// The node that always has a complete journal, because it is never away for long.
pub const FULL_JOURNAL: usize = 0;

/// An error is the reason why the fault is impossible here.
pub type FaultResult = Result<(), String>;

/// A cluster under test with its proxy and watchers.
pub struct Pass {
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
    pub table: Table,
    /// The number of linearizable reads that were answered.
    pub reads: usize,
    /// The longest time without a leader.
    pub leaderless: Duration,
    /// The duration of all faults.
    pub took: Duration,
}

impl Pass {
    /// Runs a whole pass. Panics if a fault never takes effect, or if the cluster does not recover.
    pub async fn run(seed: u64, only: &[Fault]) -> PassReport {
        let mut pass = Pass::begin(seed).await;
        let load = pass.scenario.load(0, &LoadConfig::default());
        let started = Instant::now();
        let mut order = Fault::value_variants().to_vec();
        order.retain(|fault| only.is_empty() || only.contains(fault));
        order.shuffle(&mut pass.rng);
        for fault in order {
            let ended = tokio::time::timeout(FAULT_MAX, pass.run_fault(fault)).await;
            ended.unwrap_or_else(|_| panic!("{fault:?} did not end within {} s", FAULT_MAX.as_secs()));
        }
        let took = started.elapsed();
        pass.proxy.clear_rules();
        pass.scenario.stop(load, 1_000).await;
        let reads = pass.readers.stop();
        let mut report = pass.scenario.check_with_reads(1_000, &reads).await;
        report.add("no panic", pass.panics());
        report.assert_clean("all faults");
        let leaderless = pass.monitor.leaderless();
        let table = pass.monitor.table().clone();
        PassReport { report, table, reads: reads.len(), leaderless, took }
    }

    async fn begin(seed: u64) -> Pass {
        let options = Options { voters: VOTERS, keep_entries: KEEP, ..Options::default() };
        let mut cluster = Cluster::create(options);
        let proxy = Proxy::new(seed, cluster.processes.clone());
        let monitor = Monitor::start();
        for place in 0..VOTERS {
            start_behind_proxy(&mut cluster, &proxy, &monitor, place).await;
        }
        cluster.form().await;
        let scenario = Scenario::with_cluster(seed, cluster).await;
        let mut readers = Readers::new(seed, &scenario.history, &scenario.world);
        for place in 0..VOTERS {
            readers.add(&scenario.cluster, place);
        }
        Pass { scenario, proxy, monitor, readers, rng: rng(seed, 7) }
    }

    /// Waits for a healthy cluster, injects a fault, and waits for recovery.
    async fn run_fault(&mut self, fault: Fault) {
        let rate = self.wait_until_healthy(fault).await;
        let started = Instant::now();
        let before = self.scenario.history.answered();
        let hits_before = self.monitor.table().hits(fault);
        self.monitor.table().install(fault);
        let done = self.inject(fault).await;
        let span = started.elapsed();
        let during = (self.scenario.history.answered() - before) as f64 / span.as_secs_f64();
        self.proxy.clear_rules();
        if let Err(why) = done {
            eprintln!("{fault:?} skipped: {why}");
            self.monitor.table().skip(fault, why);
            return;
        }
        let hits = self.monitor.table().hits(fault) - hits_before;
        assert!(hits > 0, "{fault:?} was never active, so the run proves nothing");
        let fault_ended = Instant::now();
        self.scenario.cluster.leader().await;
        self.wait_for_answers(20, "after the fault").await;
        let back = fault_ended.elapsed();
        // The load does not notice a follower that is left behind, or that answers nobody.
        for place in self.scenario.cluster.running() {
            self.wait_until_caught_up(place).await;
            self.wait_for_read(place).await;
        }
        eprintln!(
            "{fault:?}: {rate:.0}/s before, {during:.0}/s during {span:.1?} of the fault, {hits} effects, recovered in {back:.1?}"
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
            Fault::SlowSync => self.slow_sync().await,
            Fault::HungDisk => self.hung_disk().await,
            Fault::FailedSync => self.failed_sync().await,
            Fault::LyingSync => self.lying_sync().await,
            Fault::LostDisk | Fault::OldCopy => self.lose_data(fault).await,
            Fault::FewFiles => self.few_files().await,
            Fault::Overload => self.overload().await,
            Fault::LearnerAdded => self.add_learner().await,
            Fault::Promoted => self.promote().await,
            Fault::Demoted => self.demote().await,
            Fault::Removed => self.remove().await,
        }
    }

    /// Waits for a healthy cluster, and returns its rate of answers.
    async fn wait_until_healthy(&self, fault: Fault) -> f64 {
        let what = format!("a healthy cluster before {fault:?}: {RATE_MIN} answers a second");
        wait_for(SERVE_MAX, what, async || {
            let before = self.scenario.history.answered();
            let started = Instant::now();
            tokio::time::sleep(HEALTHY).await;
            let answers = (self.scenario.history.answered() - before) as f64;
            let rate = answers / started.elapsed().as_secs_f64();
            (rate >= RATE_MIN && self.monitor.serves()).then_some(rate)
        })
        .await
    }

    /// Waits for so many more answers.
    pub async fn wait_for_answers(&self, answers: usize, when: &str) {
        let wanted = self.scenario.history.answered() + answers;
        wait_for(SERVE_MAX, format!("{answers} more answers {when}"), async || {
            (self.scenario.history.answered() >= wanted).then_some(())
        })
        .await;
    }

    /// Waits until there is a leader and all nodes are up.
    pub async fn wait_until_serving(&self) {
        wait_for(SERVE_MAX, "a cluster that serves", async || self.monitor.serves().then_some(())).await;
    }

    /// Runs `work` while the proxy's rules apply. The fault is active as soon as a rule has taken
    /// effect.
    pub async fn while_disturbed<T>(&self, fault: Fault, work: impl Future<Output = T>) -> T {
        let before = self.proxy.effects();
        let mut active = None;
        let mut work = std::pin::pin!(work);
        loop {
            let ended = tokio::time::timeout(TOUCH, &mut work).await;
            if active.is_none() && self.proxy.effects() > before {
                active = Some(self.monitor.activate(fault, self.monitor.activity()));
            }
            if let Ok(ended) = ended {
                return ended;
            }
        }
    }

    /// Waits for a new linearizable read at a node.
    async fn wait_for_read(&self, place: usize) {
        let node = self.scenario.cluster.nodes[place].id;
        let before = self.readers.answered(node);
        wait_for(SERVE_MAX, format!("a linearizable read at node {place}"), async || {
            (self.readers.answered(node) > before).then_some(())
        })
        .await;
    }

    /// Starts a stopped node, and waits until it has caught up.
    pub async fn restart_node(&mut self, place: usize) {
        self.scenario.cluster.start_node(place).await;
        self.wait_until_caught_up(place).await;
    }

    /// Waits until a node has nearly all entries of the leader.
    pub async fn wait_until_caught_up(&self, place: usize) {
        let cluster = &self.scenario.cluster;
        wait_for(testbed::cluster::CONVERGE_MAX, format!("node {place} to follow again"), async || {
            // Asks each node itself, because the status that another one knows may be old.
            let here = cluster.status(place).await?;
            let leader = cluster.nodes.iter().position(|node| node.id == here.leader)?;
            let there = cluster.status(leader).await?;
            (there.role() == Role::Leader && here.applied_index + 100 >= there.applied_index).then_some(())
        })
        .await;
    }

    /// Returns the panics of all nodes. Panics of sled about damaged files do not count, because a
    /// special thread catches them. Then the node reports the repair, or ends.
    fn panics(&self) -> Vec<String> {
        let places = 0..self.scenario.cluster.nodes.len();
        let said = places.map(|place| (place, self.scenario.cluster.stderr_path(place)));
        said.filter_map(|(place, path)| {
            let text = std::fs::read_to_string(path).unwrap_or_default();
            let line = text.lines().find(|line| is_panic(line))?.to_owned();
            Some(format!("node {place}: {line}"))
        })
        .collect()
    }
}

/// Returns true if a log line reports a panic that was not caught.
fn is_panic(line: &str) -> bool {
    line.contains("thread '") && line.contains(" panicked at ") && !line.contains("thread 'open-state'")
}

/// Starts a node behind the proxy, with a clock that can be changed.
pub async fn start_behind_proxy(cluster: &mut Cluster, proxy: &Proxy, monitor: &Monitor, place: usize) {
    let clock = clock_file(cluster, place).display().to_string();
    cluster.nodes[place].flags = vec!["--clock-ahead".into(), clock];
    cluster.start_node(place).await;
    let node = &cluster.nodes[place];
    let peers = proxy.listen_before(place, &node.peers, true).await;
    let clients = proxy.listen_before(place, &node.clients, false).await;
    monitor.add(&node.clients);
    cluster.nodes[place].via = Some((peers, clients));
}

/// The file with the offset of a node's clock.
pub fn clock_file(cluster: &Cluster, place: usize) -> std::path::PathBuf {
    cluster.path().join(format!("node-{place}.clock"))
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
