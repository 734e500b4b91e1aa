//! Disk faults: a full disk, corrupt files, and syncs that are slow, hang, fail or lie. In a blink, reads
//! fail too.

use super::fault::Fault;
use super::nemesis::{FaultResult, KEEP_ENTRIES, Nemesis, SERVE_TIMEOUT};
use super::net::{FAULT_DURATION, between};
use super::proxy::Rule;
use super::strace::Strace;
use crate::cluster::Cluster;
use crate::corruption::{self, copy_folder};
use crate::failing_disk::FailingDisk;
use crate::harness::wait_for;
use crate::log_damage::{EntryDamage, ScatteredDamage, tear_last_write};
use crate::{bad_sector, program};
use client::v1::Warning;
use rand::RngExt;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use testbed::cluster::READY_TIMEOUT;
use tokio::time::sleep;

/// The free space of a small disk after the node's data.
const FREE_BYTES: u64 = 24 << 20;
/// The maximum number of bytes that are flipped until a node notices one.
const MAX_FLIPS: usize = 12;

/// A small disk that is mounted over a folder. Dropping it unmounts it.
struct SmallDisk(PathBuf);

impl SmallDisk {
    fn mount(mount_point: &Path, bytes: u64) -> Result<SmallDisk, String> {
        let size = format!("size={bytes}");
        let path = mount_point.to_str().expect("a plain name");
        program::tool("mount", &["-t", "tmpfs", "-o", &size, "tmpfs", path])?;
        Ok(SmallDisk(mount_point.to_path_buf()))
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // After a failure its files are copied, so that they outlive the disk. A running node may
        // delete some of them meanwhile.
        if std::thread::panicking() {
            std::panic::catch_unwind(|| copy_folder(&self.0, &self.0.with_extension("full"))).ok();
        }
        // Unmounts lazily, because a dying node may still hold it.
        Command::new("umount").arg("-l").arg(&self.0).status().ok();
    }
}

impl Nemesis {
    /// Fills the disk of a follower to its last byte.
    pub(super) async fn full_disk(&mut self) -> FaultResult {
        let node_index = self.random_follower().await;
        let data = self.scenario.cluster.nodes[node_index].data.clone();
        let aside = data.with_extension("aside");
        self.scenario.cluster.terminate(node_index).await;
        self.scenario.cluster.allow_copies(node_index);
        std::fs::rename(&data, &aside).expect("moved aside");
        std::fs::create_dir(&data).expect("a folder to mount at");
        let used_bytes: u64 = corruption::files(&aside).iter().map(|(_, length)| length).sum();
        let disk = match SmallDisk::mount(&data, used_bytes + FREE_BYTES) {
            Ok(disk) => disk,
            Err(reason) => {
                std::fs::remove_dir(&data).expect("it is empty");
                std::fs::rename(&aside, &data).expect("moved back");
                self.restart_node(node_index).await;
                return Err(reason);
            }
        };
        copy_folder(&aside, &data);
        self.restart_node(node_index).await;
        self.wait_until_serving().await;

        let phases = self.monitor.phases();
        fill(&data.join("ballast"));
        let exit = self.scenario.cluster.server(node_index).wait(SERVE_TIMEOUT).await;
        assert_eq!(exit.code, Some(10), "a full disk is a fault:\n{}", exit.stderr);
        assert!(
            exit.stderr.contains("os error 28"),
            "it does not say that the disk is full:\n{}",
            exit.stderr
        );
        self.scenario.cluster.kill(node_index);
        let active = self.monitor.activate(Fault::FullDisk, phases);
        self.wait_for_answers(50, "without the node whose disk is full").await;
        self.background_faults(Fault::FullDisk, &self.scenario.cluster.running()).await;
        drop(active);

        // With free space it continues where it was.
        std::fs::remove_file(data.join("ballast")).expect("removed");
        self.restart_node(node_index).await;
        self.scenario.cluster.terminate(node_index).await;
        std::fs::remove_dir_all(&aside).expect("removed");
        copy_folder(&data, &aside);
        drop(disk);
        std::fs::remove_dir(&data).expect("nothing is mounted there");
        std::fs::rename(&aside, &data).expect("moved back");
        self.scenario.cluster.allow_copies(node_index);
        self.restart_node(node_index).await;
        Ok(())
    }

    /// Flips bytes in the files of a stopped node, or makes them unreadable, until it notices one. The node
    /// is cut off meanwhile, because its old files are restored afterwards. So it must promise nothing in
    /// between.
    pub(super) async fn file_flip(&mut self) -> FaultResult {
        let node_index = self.random_follower().await;
        let others = self.scenario.cluster.others(node_index);
        self.wait_until_serving().await;
        let phases = self.monitor.phases();
        self.proxy.set(&between(&[node_index], &others), Rule::Refuse);
        self.scenario.cluster.kill(node_index);
        let data = self.scenario.cluster.nodes[node_index].data.clone();
        let intact_copy = self.scenario.cluster.copy_data(node_index, &format!("whole-{node_index}"));

        let mut noticed = false;
        for _ in 0..MAX_FLIPS {
            let kinds: Vec<PathBuf> = ["log", "journal", "sm"].iter().map(|kind| data.join(kind)).collect();
            let files = corruption::files(&kinds[self.rng.random_range(0..kinds.len())]);
            let (path, byte) = corruption::flip_byte(&files, &mut self.rng);
            // Without a C compiler, there are only flipped bytes.
            let runner = bad_sector::runner(self.scenario.cluster.path()).ok().filter(|_| self.rng.random());
            let kind = if runner.is_some() { "unreadable" } else { "flipped" };
            if let Some(runner) = runner {
                bad_sector::make(&path, byte as u64);
                self.scenario.cluster.nodes[node_index].runner = runner;
            }
            noticed =
                self.notices_flip(node_index, &format!("{kind} byte {byte} in {}", path.display())).await;
            self.scenario.cluster.nodes[node_index].runner.clear();
            if self.scenario.cluster.is_running(node_index) {
                self.scenario.cluster.kill(node_index);
            }
            if noticed {
                let _active = self.monitor.activate(Fault::FileFlip, phases);
                self.background_faults(Fault::FileFlip, &others).await;
            }
            std::fs::remove_dir_all(&data).expect("removed");
            copy_folder(&intact_copy, &data);
            self.scenario.cluster.allow_copies(node_index);
            if noticed {
                break;
            }
        }

        assert!(noticed, "none of {MAX_FLIPS} flipped bytes of node {node_index} was noticed");
        std::fs::remove_dir_all(&intact_copy).expect("removed");
        self.proxy.clear_rules();
        self.restart_node(node_index).await;
        Ok(())
    }

    /// Returns true if a node notices a flipped byte: it refuses to serve, waits for other nodes, or reports
    /// a repair.
    async fn notices_flip(&mut self, node_index: usize, flip: &str) -> bool {
        let log = self.scenario.cluster.stderr_path(node_index);
        let waits =
            || std::fs::read_to_string(&log).unwrap_or_default().matches("this node repairs it").count();
        let before = waits();
        let started = tokio::select! {
            started = self.scenario.cluster.try_start_node(node_index) => started,
            Some(()) = testbed::poll(READY_TIMEOUT, async || (waits() > before).then_some(())) => return true,
        };
        let exit = match started {
            Err(exit) => Some(exit),
            // A node reports some damage before it is ready, and the rest when it is asked.
            Ok(()) => {
                self.scenario.cluster.status(node_index).await;
                self.scenario.cluster.server(node_index).try_wait()
            }
        };
        if let Some(exit) = exit {
            let message = &exit.stderr;
            assert!(
                matches!(exit.code, Some(8..=10)),
                "with {flip} it ends with {:?}:\n{message}",
                exit.code
            );
            assert!(message.contains("  try: "), "with {flip} it does not say what to do:\n{message}");
            return true;
        }
        let status = self.scenario.cluster.status(node_index).await;
        status.is_some_and(|status| status.warnings().any(|warning| warning == Warning::Repair))
    }

    /// Kills all nodes. A majority of the logs then ends in a torn write, and each has a flipped bit or a bad
    /// sector.
    pub(super) async fn damaged_logs(&mut self) -> FaultResult {
        let runner = bad_sector::runner(self.scenario.cluster.path())?;
        let all = self.scenario.cluster.running();
        let committed = self.scenario.history.last_index();
        let phases = self.monitor.phases();
        let cluster = &mut self.scenario.cluster;
        cluster.kill_all();
        let active = self.monitor.activate(Fault::DamagedLogs, phases);

        // No node has purged these entries, so none needs a snapshot.
        let mut damage = ScatteredDamage::among(committed.saturating_sub(KEEP_ENTRIES / 2)..=committed);
        for node_index in &all {
            let kind = if self.rng.random() { EntryDamage::FlippedBit } else { EntryDamage::BadSector };
            damage.strike(&cluster.nodes[*node_index].data, kind, &mut self.rng);
            cluster.nodes[*node_index].runner.clone_from(&runner);
        }
        for node_index in all.iter().rev().take(all.len() / 2 + 1) {
            tear_last_write(&cluster.nodes[*node_index].data, &mut self.rng);
        }
        cluster.start_together(&all).await;
        cluster.nodes.iter_mut().for_each(|node| node.runner.clear());

        self.wait_for_answers(20, "after all logs were repaired").await;
        self.background_faults(Fault::DamagedLogs, &all).await;
        drop(active);
        Ok(())
    }

    async fn strace(&mut self, node_index: usize, inject: &str) -> Result<Strace, String> {
        Strace::check_available().await?;
        let output_file = self.scenario.cluster.path().join(format!("strace-{node_index}.txt"));
        std::fs::remove_file(&output_file).ok();
        let attached = Strace::attach(self.scenario.cluster.pid(node_index), inject, output_file).await;
        Ok(attached.unwrap_or_else(|reason| panic!("node {node_index}: {reason}")))
    }

    pub(super) async fn slow_sync(&mut self) -> FaultResult {
        let leader = self.scenario.cluster.leader().await;
        let strace = self.strace(leader, "inject=fsync,fdatasync:delay_exit=400000").await?;
        strace.wait_for_injection().await;
        let _active = self.monitor.activate(Fault::SlowSync, self.monitor.phases());
        sleep(Duration::from_secs(2)).await;
        self.background_faults(Fault::SlowSync, &self.scenario.cluster.running()).await;
        Ok(())
    }

    /// Slows all disks down. Payments must go on, also after the leader is killed.
    pub(super) async fn slow_disks(&mut self) -> FaultResult {
        // Two syncs must fit into the load's short timeout. Callers that time out connect anew, and would
        // swamp the proxy.
        let delay_ms = self.rng.random_range(300..=800);
        let inject = format!("inject=fsync,fdatasync:delay_exit={delay_ms}ms");
        let all = self.scenario.cluster.running();
        let phases = self.monitor.phases();
        let mut straces = Vec::new();
        for node_index in &all {
            straces.push(self.strace(*node_index, &inject).await?);
        }
        for strace in &straces {
            strace.wait_for_injection().await;
        }
        let active = self.monitor.activate(Fault::SlowDisks, phases);
        self.check_liveness(Fault::SlowDisks, &all, sleep(FAULT_DURATION)).await;

        let (leader, others) = self.leader_and_others().await;
        self.scenario.cluster.kill(leader);
        self.check_liveness(Fault::SlowDisks, &others, self.wait_for_leader_among(&others)).await;
        self.background_faults(Fault::SlowDisks, &others).await;
        drop((active, straces));
        self.restart_node(leader).await;
        Ok(())
    }

    /// Lets the journal of a leader hang until another node leads. Then no sync of that one ends.
    pub(super) async fn hung_disk(&mut self) -> FaultResult {
        Strace::check_available().await?;
        let (leader, others) = self.leader_and_others().await;
        let output_file = self.scenario.cluster.path().join("strace-journal.txt");
        let phases = self.monitor.phases();
        let strace = Strace::hang_thread(self.scenario.cluster.pid(leader), "journal", output_file);
        strace.wait_for_injection().await;
        let active = self.monitor.activate(Fault::HungDisk, phases);
        self.check_liveness(Fault::HungDisk, &others, self.wait_for_leader_among(&others)).await;
        self.background_faults(Fault::HungDisk, &others).await;
        drop((active, strace));
        self.wait_until_caught_up(leader).await;

        let (leader, others) = self.leader_and_others().await;
        let strace = self.strace(leader, "inject=fsync,fdatasync:delay_exit=600s").await?;
        strace.wait_for_injection().await;
        let _active = self.monitor.activate(Fault::HungDisk, self.monitor.phases());
        self.check_liveness(Fault::HungDisk, &others, sleep(FAULT_DURATION)).await;
        Ok(())
    }

    pub(super) async fn failed_sync(&mut self) -> FaultResult {
        let victim = self.random_follower().await;
        let phases = self.monitor.phases();
        let strace = self.strace(victim, "inject=fsync,fdatasync:error=EIO:when=3+").await?;
        let exit = self.scenario.cluster.server(victim).wait(SERVE_TIMEOUT).await;
        assert_eq!(exit.code, Some(10), "a sync that fails is a fault:\n{}", exit.stderr);
        assert!(strace.injected() > 0, "node {victim} has ended, and no sync of it failed");
        drop(strace);
        self.scenario.cluster.kill(victim);
        let _active = self.monitor.activate(Fault::FailedSync, phases);
        self.wait_for_answers(50, "without the node whose sync failed").await;
        self.background_faults(Fault::FailedSync, &self.scenario.cluster.running()).await;
        self.restart_node(victim).await;
        Ok(())
    }

    /// Lets the storage of all nodes fail for a moment. They must come back with the data that they had.
    pub(super) async fn blink(&mut self) -> FaultResult {
        let disk = FailingDisk::new(self.scenario.cluster.path())?;
        let all = self.scenario.cluster.running();
        let quarantined = |cluster: &Cluster| -> Vec<_> {
            all.iter().map(|node| corruption::files(&cluster.nodes[*node].data.join("quarantine"))).collect()
        };
        let before = quarantined(&self.scenario.cluster);
        let phases = self.monitor.phases();
        let mut straces = Vec::new();
        for node_index in &all {
            straces.push(self.strace(*node_index, "inject=fsync,fdatasync:error=EIO").await?);
        }
        let active = self.monitor.activate(Fault::Blink, phases);

        // Without a majority, the last nodes may have nothing to write.
        let cluster = &mut self.scenario.cluster;
        let most_have_stopped = || {
            let exits: Vec<_> = all.iter().filter_map(|node| cluster.server(*node).try_wait()).collect();
            std::future::ready((exits.len() * 2 >= all.len()).then_some(exits))
        };
        for exit in wait_for(SERVE_TIMEOUT, "the stop of most nodes", most_have_stopped).await {
            assert_eq!(exit.code, Some(10), "the service must be started again:\n{}", exit.stderr);
        }
        drop(straces);
        cluster.kill_all();
        for node_index in &all {
            let node = &mut cluster.nodes[*node_index];
            node.runner.clone_from(&disk.runner);
            let folder = ["", "sm", "log", "journal"][self.rng.random_range(0..4)];
            let _outage = disk.fail(&node.data.join(folder).display().to_string());
            let exit = cluster.try_start_node(*node_index).await.expect_err("it cannot read its files");
            assert_eq!(exit.code, Some(10), "the service must be started again:\n{}", exit.stderr);
            cluster.nodes[*node_index].runner.clear();
        }
        // A stall takes half a minute, so a run has one.
        static HAS_STALLED: AtomicBool = AtomicBool::new(false);
        if !HAS_STALLED.swap(true, Ordering::Relaxed) {
            let victim = all[self.rng.random_range(0..all.len())];
            cluster.nodes[victim].runner.clone_from(&disk.runner);
            let _outage = disk.hang(&cluster.nodes[victim].data.join("sm/gen-").display().to_string());
            let exit = cluster.try_start_node(victim).await.expect_err("its reads hang");
            assert_eq!(exit.code, Some(10), "the service must be started again:\n{}", exit.stderr);
            cluster.nodes[victim].runner.clear();
        }
        cluster.start_together(&all).await;
        assert_eq!(quarantined(cluster), before, "intact data was set aside");

        self.wait_for_answers(20, "after the disks work again").await;
        self.background_faults(Fault::Blink, &all).await;
        drop(active);
        Ok(())
    }

    /// Lets syncs succeed without being made, and then kills the node. SIGKILL loses no written
    /// data, so nothing may be missing.
    pub(super) async fn lying_sync(&mut self) -> FaultResult {
        let victim = self.random_follower().await;
        let strace = self.strace(victim, "inject=fsync,fdatasync:retval=0").await?;
        strace.wait_for_injection().await;
        let active = self.monitor.activate(Fault::LyingSync, self.monitor.phases());
        self.wait_for_answers(100, "while syncs are not made").await;
        self.background_faults(Fault::LyingSync, &self.scenario.cluster.running()).await;
        drop(active);
        self.scenario.cluster.kill(victim);
        drop(strace);
        self.restart_node(victim).await;
        Ok(())
    }
}

/// Writes until the disk is full.
fn fill(ballast: &Path) {
    let mut file = std::fs::File::create(ballast).expect("room for a name");
    for size in [1 << 20, 4 << 10, 1] {
        let block = vec![1; size];
        while file.write_all(&block).is_ok() {}
    }
}
