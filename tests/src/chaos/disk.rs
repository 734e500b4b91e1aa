//! Faults of disks, files and syncs.

use super::fault::Fault;
use super::net::{SPAN, between};
use super::pass::{FaultResult, Pass, SERVE_MAX};
use super::proxy::Rule;
use crate::corruption::{self, copy_folder};
use crate::harness::wait_for;
use crate::program;
use client::v1::Warning;
use rand::RngExt;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use testbed::cluster::READY_MAX;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep};

/// The free space of a small disk after the node's data.
const ROOM: u64 = 24 << 20;
/// The most bytes that are flipped until a node notices one.
const FLIPS: usize = 12;

/// A small disk that is mounted over a folder. Dropping it unmounts it.
struct SmallDisk(PathBuf);

impl SmallDisk {
    fn mount(at: &Path, bytes: u64) -> Result<SmallDisk, String> {
        let size = format!("size={bytes}");
        let place = at.to_str().expect("a plain name");
        program::tool("mount", &["-t", "tmpfs", "-o", &size, "tmpfs", place])?;
        Ok(SmallDisk(at.to_path_buf()))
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

/// An strace process that changes the syncs of a node. Dropping it detaches it.
#[derive(Debug)]
pub struct Strace {
    child: Child,
    lines: PathBuf,
}

impl Strace {
    /// Returns an error if strace cannot attach to processes here. Tries it only once.
    pub async fn possible() -> Result<(), String> {
        static POSSIBLE: OnceCell<Result<(), String>> = OnceCell::const_new();
        let tried = POSSIBLE.get_or_init(|| async {
            let mut idle = Command::new("sleep");
            let mut idle = idle.arg("60").spawn().map_err(|problem| format!("sleep: {problem}"))?;
            let folder = tempfile::tempdir().map_err(|problem| format!("a folder: {problem}"))?;
            let attached =
                Strace::attach(idle.id(), "inject=fsync:retval=0", folder.path().join("lines")).await;
            let tried = attached.map(drop);
            idle.kill().ok();
            idle.wait().ok();
            tried
        });
        tried.await.clone()
    }

    /// Attaches to all threads of a process.
    pub async fn attach(id: u32, inject: &str, lines: PathBuf) -> Result<Strace, String> {
        let mut command = Command::new("strace");
        command.args(["-f", "-q", "-e", "trace=fsync,fdatasync", "-e", inject, "-p", &id.to_string(), "-o"]);
        command.arg(&lines).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
        let child = command.spawn().map_err(|problem| format!("strace: {problem}"))?;
        let mut strace = Strace { child, lines };
        let begun = Instant::now();
        let ended = loop {
            if traced(id) || strace.injected() > 0 {
                break false;
            }
            if matches!(strace.child.try_wait(), Ok(Some(_))) {
                break true;
            }
            if begun.elapsed() > SERVE_MAX {
                return Err(format!("strace does not attach to process {id} within {SERVE_MAX:?}"));
            }
            sleep(Duration::from_millis(10)).await;
        };
        // The node may have ended after an injected error.
        if !ended || strace.injected() > 0 {
            return Ok(strace);
        }
        let mut said = String::new();
        if let Some(mut stderr) = strace.child.stderr.take() {
            std::io::Read::read_to_string(&mut stderr, &mut said).ok();
        }
        Err(format!("strace cannot attach: {}", said.trim()))
    }

    /// Lets the next system call of the thread with this name take ten minutes.
    fn hang_thread(id: u32, name: &str, lines: PathBuf) -> Strace {
        let threads = std::fs::read_dir(format!("/proc/{id}/task")).expect("its threads");
        let is_named = |thread: &std::fs::DirEntry| {
            std::fs::read_to_string(thread.path().join("comm")).is_ok_and(|comm| comm.trim_end() == name)
        };
        let thread = threads.flatten().find(is_named).expect("a thread of this name");
        let mut command = Command::new("strace");
        command
            .args(["-q", "-e", "inject=all:delay_exit=600s", "-p"])
            .arg(thread.file_name())
            .arg("-o")
            .arg(&lines);
        Strace { child: command.stdin(Stdio::null()).spawn().expect("strace starts"), lines }
    }

    /// Waits until a sync was changed.
    async fn wait_for_injection(&self) {
        wait_for(SERVE_MAX, "a changed sync", async || (self.injected() > 0).then_some(())).await;
    }

    /// The number of syncs that were changed.
    fn injected(&self) -> u64 {
        let text = std::fs::read_to_string(&self.lines).unwrap_or_default();
        text.lines().filter(|line| line.contains("INJECTED") || line.contains("DELAYED")).count() as u64
    }
}

/// Returns true if every thread of a process is traced.
fn traced(id: u32) -> bool {
    let tasks = Path::new("/proc").join(id.to_string()).join("task");
    let Ok(tasks) = std::fs::read_dir(tasks) else { return false };
    tasks.flatten().all(|task| {
        let status = std::fs::read_to_string(task.path().join("status")).unwrap_or_default();
        status.lines().any(|line| line.starts_with("TracerPid:") && !line.ends_with("\t0"))
    })
}

impl Drop for Strace {
    fn drop(&mut self) {
        testbed::server::send(self.child.id(), rustix::process::Signal::INT);
        self.child.wait().ok();
    }
}

impl Pass {
    /// Fills the disk of a follower to its last byte.
    pub(super) async fn full_disk(&mut self) -> FaultResult {
        let place = self.random_follower().await;
        let data = self.scenario.cluster.nodes[place].data.clone();
        let aside = data.with_extension("aside");
        self.scenario.cluster.terminate(place).await;
        self.scenario.cluster.allow_copies(place);
        std::fs::rename(&data, &aside).expect("moved aside");
        std::fs::create_dir(&data).expect("a folder to mount at");
        let holds: u64 = corruption::files(&aside).iter().map(|(_, length)| length).sum();
        let disk = match SmallDisk::mount(&data, holds + ROOM) {
            Ok(disk) => disk,
            Err(why) => {
                std::fs::remove_dir(&data).expect("it is empty");
                std::fs::rename(&aside, &data).expect("moved back");
                self.restart_node(place).await;
                return Err(why);
            }
        };
        copy_folder(&aside, &data);
        self.restart_node(place).await;
        self.wait_until_serving().await;
        let activity = self.monitor.activity();
        fill(&data.join("ballast"));
        let ended = self.scenario.cluster.server(place).wait(SERVE_MAX).await;
        assert_eq!(ended.code, Some(10), "a full disk is a fault:\n{}", ended.stderr);
        assert!(
            ended.stderr.contains("os error 28"),
            "it does not say that the disk is full:\n{}",
            ended.stderr
        );
        self.scenario.cluster.kill(place);
        let active = self.monitor.activate(Fault::FullDisk, activity);
        self.wait_for_answers(50, "without the node whose disk is full").await;
        self.background_faults(Fault::FullDisk, &self.scenario.cluster.running()).await;
        drop(active);
        // With free space it continues where it was.
        std::fs::remove_file(data.join("ballast")).expect("removed");
        self.restart_node(place).await;
        self.scenario.cluster.terminate(place).await;
        std::fs::remove_dir_all(&aside).expect("removed");
        copy_folder(&data, &aside);
        drop(disk);
        std::fs::remove_dir(&data).expect("nothing is mounted there");
        std::fs::rename(&aside, &data).expect("moved back");
        self.scenario.cluster.allow_copies(place);
        self.restart_node(place).await;
        Ok(())
    }

    /// Flips bytes in the files of a stopped node until it notices one. The node is cut off
    /// meanwhile, because its old files are restored afterwards. So it must promise nothing in
    /// between.
    pub(super) async fn file_flip(&mut self) -> FaultResult {
        let place = self.random_follower().await;
        let others = self.scenario.cluster.others(place);
        self.wait_until_serving().await;
        let activity = self.monitor.activity();
        self.proxy.set(&between(&[place], &others), Rule::Refuse);
        self.scenario.cluster.kill(place);
        let data = self.scenario.cluster.nodes[place].data.clone();
        let whole = self.scenario.cluster.copy_data(place, &format!("whole-{place}"));
        let mut noticed = false;
        for _ in 0..FLIPS {
            let kinds: Vec<PathBuf> = ["log", "journal", "sm"].iter().map(|kind| data.join(kind)).collect();
            let files = corruption::files(&kinds[self.rng.random_range(0..kinds.len())]);
            let (path, byte) = corruption::flip_byte(&files, &mut self.rng);
            noticed = self.notices_flip(place, &format!("byte {byte} in {}", path.display())).await;
            if self.scenario.cluster.runs(place) {
                self.scenario.cluster.kill(place);
            }
            if noticed {
                let _active = self.monitor.activate(Fault::FileFlip, activity);
                self.background_faults(Fault::FileFlip, &others).await;
            }
            std::fs::remove_dir_all(&data).expect("removed");
            copy_folder(&whole, &data);
            self.scenario.cluster.allow_copies(place);
            if noticed {
                break;
            }
        }
        assert!(noticed, "none of {FLIPS} flipped bytes of node {place} was noticed");
        std::fs::remove_dir_all(&whole).expect("removed");
        self.proxy.clear_rules();
        self.restart_node(place).await;
        Ok(())
    }

    /// Returns true if a node notices a flipped byte: it refuses to serve, waits for other nodes, or reports a repair.
    async fn notices_flip(&mut self, place: usize, flip: &str) -> bool {
        let log = self.scenario.cluster.stderr_path(place);
        let waits =
            || std::fs::read_to_string(&log).unwrap_or_default().matches("waits for the snapshot").count();
        let before = waits();
        let started = tokio::select! {
            started = self.scenario.cluster.try_start_node(place) => started,
            Some(()) = testbed::poll(READY_MAX, async || (waits() > before).then_some(())) => return true,
        };
        let ended = match started {
            Err(ended) => Some(ended),
            // A node reports some damage before it is ready, and the rest when it is asked.
            Ok(()) => {
                self.scenario.cluster.status(place).await;
                self.scenario.cluster.server(place).ended()
            }
        };
        if let Some(ended) = ended {
            let said = &ended.stderr;
            assert!(matches!(ended.code, Some(8..=10)), "with {flip} it ends with {:?}:\n{said}", ended.code);
            assert!(said.contains("  try: "), "with {flip} it does not say what to do:\n{said}");
            return true;
        }
        let status = self.scenario.cluster.status(place).await;
        status.is_some_and(|status| status.warnings().any(|warning| warning == Warning::Repair))
    }

    async fn strace(&mut self, place: usize, inject: &str) -> Result<Strace, String> {
        Strace::possible().await?;
        let lines = self.scenario.cluster.path().join("strace.txt");
        std::fs::remove_file(&lines).ok();
        let attached = Strace::attach(self.scenario.cluster.process(place), inject, lines).await;
        Ok(attached.unwrap_or_else(|why| panic!("node {place}: {why}")))
    }

    pub(super) async fn slow_sync(&mut self) -> FaultResult {
        let leader = self.scenario.cluster.leader().await;
        let strace = self.strace(leader, "inject=fsync,fdatasync:delay_exit=400000").await?;
        strace.wait_for_injection().await;
        let _active = self.monitor.activate(Fault::SlowSync, self.monitor.activity());
        sleep(Duration::from_secs(2)).await;
        self.background_faults(Fault::SlowSync, &self.scenario.cluster.running()).await;
        Ok(())
    }

    /// Lets the journal of a leader hang until another node leads. Then no sync of that one ends.
    pub(super) async fn hung_disk(&mut self) -> FaultResult {
        Strace::possible().await?;
        let (leader, others) = self.leader_and_others().await;
        let lines = self.scenario.cluster.path().join("strace-journal.txt");
        let activity = self.monitor.activity();
        let strace = Strace::hang_thread(self.scenario.cluster.process(leader), "journal", lines);
        strace.wait_for_injection().await;
        let active = self.monitor.activate(Fault::HungDisk, activity);
        self.paying(Fault::HungDisk, &others, self.wait_for_leader_among(&others)).await;
        self.background_faults(Fault::HungDisk, &others).await;
        drop((active, strace));
        self.wait_until_caught_up(leader).await;

        let (leader, others) = self.leader_and_others().await;
        let strace = self.strace(leader, "inject=fsync,fdatasync:delay_exit=600s").await?;
        strace.wait_for_injection().await;
        let _active = self.monitor.activate(Fault::HungDisk, self.monitor.activity());
        self.paying(Fault::HungDisk, &others, sleep(SPAN)).await;
        Ok(())
    }

    pub(super) async fn failed_sync(&mut self) -> FaultResult {
        let victim = self.random_follower().await;
        let activity = self.monitor.activity();
        let strace = self.strace(victim, "inject=fsync,fdatasync:error=EIO:when=3+").await?;
        let ended = self.scenario.cluster.server(victim).wait(SERVE_MAX).await;
        assert_eq!(ended.code, Some(10), "a sync that fails is a fault:\n{}", ended.stderr);
        assert!(strace.injected() > 0, "node {victim} has ended, and no sync of it failed");
        drop(strace);
        self.scenario.cluster.kill(victim);
        let _active = self.monitor.activate(Fault::FailedSync, activity);
        self.wait_for_answers(50, "without the node whose sync failed").await;
        self.background_faults(Fault::FailedSync, &self.scenario.cluster.running()).await;
        self.restart_node(victim).await;
        Ok(())
    }

    /// Lets syncs succeed without being made, and then kills the node. SIGKILL loses no written
    /// data, so nothing may be missing.
    pub(super) async fn lying_sync(&mut self) -> FaultResult {
        let victim = self.random_follower().await;
        let strace = self.strace(victim, "inject=fsync,fdatasync:retval=0").await?;
        strace.wait_for_injection().await;
        let active = self.monitor.activate(Fault::LyingSync, self.monitor.activity());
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
        let piece = vec![1; size];
        while file.write_all(&piece).is_ok() {}
    }
}
