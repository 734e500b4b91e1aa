//! Process faults: kills, restarts and pauses, exhausted file descriptors, a stuck log reader, and
//! clock skew.

use super::fault::Fault;
use super::membership::CHANGE_DELAY;
use super::monitor::ActiveFault;
use super::nemesis::{FaultResult, Nemesis, SERVE_TIMEOUT, clock_file};
use super::net::from_to;
use super::proxy::Rule;
use crate::attack::ConnectionFlood;
use crate::harness::wait_for;
use crate::program;
use client::v1::{HandOverRequest, Warning};
use rand::RngExt;
use std::path::Path;
use std::time::Duration;
use tokio::time::sleep;

/// A small limit of open files. A node needs about 20, and three connections to each other node.
const LOW_FILE_LIMIT: u64 = 256;
const DAY_MS: i64 = 86_400_000;
/// The most that ledger time may differ from real time, in milliseconds.
const MAX_LEDGER_SKEW_MS: i64 = 60_000;

/// The state of a process in the system's table: R, S or T.
fn process_state(pid: u32) -> Option<char> {
    let text = std::fs::read_to_string(Path::new("/proc").join(pid.to_string()).join("stat")).ok()?;
    // The process name before it may contain any character, even brackets.
    let (_, after_name) = text.rsplit_once(") ")?;
    after_name.chars().next()
}

impl Nemesis {
    pub(super) async fn kill_leader(&mut self) -> FaultResult {
        for _ in 0..2 {
            let (leader, others) = self.leader_and_others().await;
            let phases = self.monitor.phases();
            self.scenario.cluster.kill(leader);
            let _active = self.monitor.activate(Fault::KillLeader, phases);
            self.wait_for_leader_among(&others).await;
            self.wait_for_answers(50, "without the killed leader").await;
            self.background_faults(Fault::KillLeader, &others).await;
            self.restart_node(leader).await;
        }
        Ok(())
    }

    pub(super) async fn kill_follower(&mut self) -> FaultResult {
        let (_, others) = self.leader_and_others().await;
        let victim = others[self.rng.random_range(0..others.len())];
        let phases = self.monitor.phases();
        self.scenario.cluster.kill(victim);
        let _active = self.monitor.activate(Fault::KillFollower, phases);
        self.wait_for_answers(50, "without the killed follower").await;
        self.background_faults(Fault::KillFollower, &self.scenario.cluster.running()).await;
        // Kill it again while it recovers.
        self.scenario.cluster.start_node(victim).await;
        self.scenario.cluster.kill(victim);
        self.restart_node(victim).await;
        Ok(())
    }

    pub(super) async fn kill_all(&mut self) -> FaultResult {
        // Messages are slow, so that a membership change may be running when all nodes die.
        let all = self.scenario.cluster.running();
        self.proxy.set(&from_to(&all, &all), Rule::Delay(CHANGE_DELAY));
        let change = self.begin_change().await;
        sleep(CHANGE_DELAY.mul_f64(self.rng.random_range(0.0..3.0))).await;
        self.kill_and_start_all().await;
        change.abort();
        // The nodes may still be electing.
        sleep(Duration::from_millis(self.rng.random_range(100..1_500))).await;
        self.kill_and_start_all().await;
        Ok(())
    }

    /// Kills all nodes at once, and starts them again. One starts only after the others serve.
    async fn kill_and_start_all(&mut self) {
        let phases = self.monitor.phases();
        let node_indexes = self.scenario.cluster.running();
        // The node with the complete journal is never late.
        let late = node_indexes[self.rng.random_range(1..node_indexes.len())];
        self.scenario.cluster.kill_all();
        let _active = self.monitor.activate(Fault::KillAll, phases);
        self.proxy.clear_rules();
        for node_index in node_indexes.into_iter().filter(|node_index| *node_index != late) {
            self.scenario.cluster.start_node(node_index).await;
        }
        self.scenario.cluster.leader().await;
        self.wait_for_answers(20, "while one of the killed nodes is still down").await;
        self.background_faults(Fault::KillAll, &self.scenario.cluster.running()).await;
        self.scenario.cluster.start_node(late).await;
    }

    pub(super) async fn rolling_restart(&mut self) -> FaultResult {
        for node_index in self.scenario.cluster.node_indexes() {
            let phases = self.monitor.phases();
            let exit = self.scenario.cluster.terminate(node_index).await;
            assert_eq!(exit.code, Some(0), "the exit code after SIGTERM must be 0:\n{}", exit.stderr);
            let _active = self.monitor.activate(Fault::RollingRestart, phases);
            self.background_faults(Fault::RollingRestart, &self.scenario.cluster.running()).await;
            self.restart_node(node_index).await;
        }
        Ok(())
    }

    /// Pauses a node with SIGSTOP. The fault is active once the process has stopped.
    async fn pause(&self, node_index: usize, fault: Fault) -> ActiveFault {
        let phases = self.monitor.phases();
        self.scenario.cluster.pause(node_index);
        let pid = self.scenario.cluster.pid(node_index);
        wait_for(SERVE_TIMEOUT, "a process to stop", async || {
            (process_state(pid) == Some('T')).then_some(())
        })
        .await;
        self.monitor.activate(fault, phases)
    }

    pub(super) async fn pause_leader(&mut self) -> FaultResult {
        for _ in 0..2 {
            let (leader, others) = self.leader_and_others().await;
            let active = self.pause(leader, Fault::PauseLeader).await;
            self.wait_for_leader_among(&others).await;
            self.wait_for_answers(50, "while the leader is paused").await;
            self.background_faults(Fault::PauseLeader, &others).await;
            drop(active);
            self.scenario.cluster.resume(leader);
            // The old leader still believes that it leads. Sometimes the next one is paused at once.
            sleep(Duration::from_millis(self.rng.random_range(0..500))).await;
        }
        Ok(())
    }

    pub(super) async fn pause_follower(&mut self) -> FaultResult {
        let victim = self.random_follower().await;
        self.wait_until_serving().await;
        let active = self.pause(victim, Fault::PauseFollower).await;
        self.wait_for_answers(100, "while a follower is paused").await;
        let others = self.scenario.cluster.others(victim);
        self.background_faults(Fault::PauseFollower, &others).await;
        drop(active);
        self.scenario.cluster.resume(victim);
        self.wait_until_caught_up(victim).await;
        Ok(())
    }

    /// Limits a follower's open files, and opens silent connections to both of its ports.
    pub(super) async fn few_files(&mut self) -> FaultResult {
        let node_index = self.random_follower().await;
        self.restart_with_file_limit(node_index, Some(LOW_FILE_LIMIT)).await;
        self.wait_until_serving().await;
        let phases = self.monitor.phases();
        let node = &self.scenario.cluster.nodes[node_index];
        let floods = (ConnectionFlood::start(&node.clients).await, ConnectionFlood::start(&node.peers).await);
        let active = self.monitor.activate(Fault::FewFiles, phases);
        self.wait_for_answers(50, "while silent connections fill a follower").await;
        self.wait_until_caught_up(node_index).await;
        // A checkpoint needs files too.
        self.scenario.cluster.snapshot(node_index).await;
        self.background_faults(Fault::FewFiles, &self.scenario.cluster.running()).await;
        drop((active, floods));
        self.restart_with_file_limit(node_index, None).await;
        Ok(())
    }

    /// Restarts a node with another limit of open files.
    async fn restart_with_file_limit(&mut self, node_index: usize, files: Option<u64>) {
        let exit = self.scenario.cluster.terminate(node_index).await;
        assert_eq!(exit.code, Some(0), "the exit code after SIGTERM must be 0:\n{}", exit.stderr);
        self.scenario.cluster.nodes[node_index].runner =
            files.map_or_else(Vec::new, program::with_file_limit);
        self.restart_node(node_index).await;
    }

    pub(super) async fn stuck_log(&mut self) -> FaultResult {
        let victim = self.scenario.cluster.leader().await;
        // Restarts it with a reader that never reads, and with the most verbose log.
        self.scenario.cluster.terminate(victim).await;
        let flags = self.scenario.cluster.nodes[victim].flags.clone();
        let verbose = ["--log-level".to_owned(), "trace,openraft=trace".to_owned()];
        self.scenario.cluster.nodes[victim].flags.extend(verbose);
        let (unread, log) = std::io::pipe().expect("a pipe");
        self.scenario.cluster.nodes[victim].log = Some(log);
        self.scenario.cluster.start_node(victim).await;
        wait_for(SERVE_TIMEOUT, "a full pipe to the log reader", async || {
            program::is_full(&unread).then_some(())
        })
        .await;
        self.wait_until_caught_up(victim).await;

        let active = self.monitor.activate(Fault::StuckLog, self.monitor.phases());
        let id = self.scenario.cluster.nodes[victim].id;
        wait_for(SERVE_TIMEOUT, "the node with the stuck log reader to lead", async || {
            let leader = self.scenario.cluster.leader().await;
            // A node that lags far cannot become the leader yet.
            let mut stub = self.scenario.cluster.stub(leader);
            let leads = leader == victim || stub.hand_over(HandOverRequest { node: id }).await.is_ok();
            leads.then_some(())
        })
        .await;
        self.wait_for_answers(100, "while the leader's log reader is stuck").await;
        self.background_faults(Fault::StuckLog, &self.scenario.cluster.running()).await;
        drop(active);

        let exit = self.scenario.cluster.terminate(victim).await;
        assert_eq!(exit.code, Some(0), "a stuck log reader prevents a clean exit");
        self.scenario.cluster.nodes[victim].flags = flags;
        self.scenario.cluster.nodes[victim].log = None;
        self.restart_node(victim).await;
        Ok(())
    }

    fn set_clock_offset(&self, node_index: usize, ms: i64) {
        let file = clock_file(&self.scenario.cluster, node_index);
        // Renames the file, so that the node never reads half of it.
        let temporary = file.with_extension("new");
        std::fs::write(&temporary, ms.to_string()).expect("a file in the cluster's folder");
        std::fs::rename(&temporary, &file).expect("a file in the cluster's folder");
    }

    pub(super) async fn clock_ahead(&mut self) -> FaultResult {
        let days = self.rng.random_range(2..400);
        self.skew_clock(Fault::ClockAhead, days * DAY_MS).await
    }

    pub(super) async fn clock_back(&mut self) -> FaultResult {
        let days = self.rng.random_range(2..400);
        self.skew_clock(Fault::ClockBack, -days * DAY_MS).await
    }

    /// Skews the leader's clock by days. Another node must lead, payments must go on, and ledger time
    /// must stay right.
    async fn skew_clock(&mut self, fault: Fault, ms: i64) -> FaultResult {
        let victim = self.scenario.cluster.leader().await;
        self.set_clock_offset(victim, ms);
        wait_for(SERVE_TIMEOUT, "another leader than the node with the wrong clock", async || {
            let status = self.scenario.cluster.status(victim).await?;
            let is_skewed =
                status.clock_ahead_ms.signum() == ms.signum() && status.clock_ahead_ms.abs() > DAY_MS;
            (is_skewed && status.leader != 0 && status.leader != status.node).then_some(())
        })
        .await;

        let active = self.monitor.activate(fault, self.monitor.phases());
        self.wait_for_answers(50, "with a wrong clock").await;
        self.background_faults(fault, &self.scenario.cluster.running()).await;
        self.wait_for_answers(50, "with a wrong clock").await;
        let skew_ms = self.scenario.watcher.ledger_skew_ms().unwrap_or(0);
        assert!(skew_ms.abs() < MAX_LEDGER_SKEW_MS, "ledger time is {skew_ms} ms ahead");
        drop(active);

        self.set_clock_offset(victim, 0);
        wait_for(SERVE_TIMEOUT, "a correct clock", async || {
            let status = self.scenario.cluster.status(victim).await?;
            let is_right = status.warnings().all(|warning| warning != Warning::Clock);
            (status.clock_ahead_ms.abs() < DAY_MS && is_right).then_some(())
        })
        .await;
        Ok(())
    }
}
