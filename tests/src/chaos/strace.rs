//! Injects faults into the syncs of a running node with strace: delays, errors and false successes.

use super::nemesis::SERVE_TIMEOUT;
use crate::harness::wait_for;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep};

/// The time after which strace is killed if it has not detached.
const DETACH_TIMEOUT: Duration = Duration::from_secs(10);

/// An strace process that changes the syncs of a node. Dropping it detaches it.
#[derive(Debug)]
pub struct Strace {
    child: Child,
    output_file: PathBuf,
}

impl Strace {
    /// Returns an error if strace cannot attach to processes here. Tries it only once.
    pub async fn check_available() -> Result<(), String> {
        static AVAILABLE: OnceCell<Result<(), String>> = OnceCell::const_new();
        let result = AVAILABLE.get_or_init(|| async {
            let mut idle = Command::new("sleep");
            let mut idle = idle.arg("60").spawn().map_err(|error| format!("sleep: {error}"))?;
            let folder = tempfile::tempdir().map_err(|error| format!("a folder: {error}"))?;
            let attached =
                Strace::attach(idle.id(), "inject=fsync:retval=0", folder.path().join("lines")).await;
            let result = attached.map(drop);
            idle.kill().ok();
            idle.wait().ok();
            result
        });
        result.await.clone()
    }

    /// Attaches to all threads of a process.
    pub async fn attach(pid: u32, inject: &str, output_file: PathBuf) -> Result<Strace, String> {
        let mut command = Command::new("strace");
        command.args(["-f", "-q", "-e", "trace=fsync,fdatasync", "-e", inject, "-p", &pid.to_string(), "-o"]);
        command.arg(&output_file).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
        let child = command.spawn().map_err(|error| format!("strace: {error}"))?;
        let mut strace = Strace { child, output_file };
        let started = Instant::now();
        let has_exited = loop {
            if is_traced(pid) || strace.injected() > 0 {
                break false;
            }
            if matches!(strace.child.try_wait(), Ok(Some(_))) {
                break true;
            }
            if started.elapsed() > SERVE_TIMEOUT {
                return Err(format!("strace does not attach to process {pid} within {SERVE_TIMEOUT:?}"));
            }
            sleep(Duration::from_millis(10)).await;
        };
        // The node may have ended after an injected error.
        if !has_exited || strace.injected() > 0 {
            return Ok(strace);
        }
        let mut message = String::new();
        if let Some(mut stderr) = strace.child.stderr.take() {
            std::io::Read::read_to_string(&mut stderr, &mut message).ok();
        }
        Err(format!("strace cannot attach: {}", message.trim()))
    }

    /// Lets the next system call of the thread with this name take ten minutes.
    pub(super) fn hang_thread(pid: u32, name: &str, output_file: PathBuf) -> Strace {
        let threads = std::fs::read_dir(format!("/proc/{pid}/task")).expect("its threads");
        let is_named = |thread: &std::fs::DirEntry| {
            std::fs::read_to_string(thread.path().join("comm")).is_ok_and(|comm| comm.trim_end() == name)
        };
        let thread = threads.flatten().find(is_named).expect("a thread of this name");
        let mut command = Command::new("strace");
        command
            .args(["-q", "-e", "inject=all:delay_exit=600s", "-p"])
            .arg(thread.file_name())
            .arg("-o")
            .arg(&output_file);
        Strace { child: command.stdin(Stdio::null()).spawn().expect("strace starts"), output_file }
    }

    /// Waits until a sync was changed.
    pub(super) async fn wait_for_injection(&self) {
        wait_for(SERVE_TIMEOUT, "a changed sync", async || (self.injected() > 0).then_some(())).await;
    }

    /// The number of syncs that were changed.
    pub(super) fn injected(&self) -> u64 {
        let text = std::fs::read_to_string(&self.output_file).unwrap_or_default();
        text.lines().filter(|line| line.contains("INJECTED") || line.contains("DELAYED")).count() as u64
    }
}

/// Returns true if every thread of a process is traced.
fn is_traced(pid: u32) -> bool {
    let tasks = Path::new("/proc").join(pid.to_string()).join("task");
    let Ok(tasks) = std::fs::read_dir(tasks) else { return false };
    tasks.flatten().all(|task| {
        let status = std::fs::read_to_string(task.path().join("status")).unwrap_or_default();
        status.lines().any(|line| line.starts_with("TracerPid:") && !line.ends_with("\t0"))
    })
}

impl Drop for Strace {
    fn drop(&mut self) {
        testbed::server::send_signal(self.child.id(), rustix::process::Signal::INT);
        // strace never ends if the signal comes while a traced process with several threads is dying.
        let started = std::time::Instant::now();
        while matches!(self.child.try_wait(), Ok(None)) && started.elapsed() < DETACH_TIMEOUT {
            std::thread::sleep(Duration::from_millis(10));
        }
        // It has usually ended by now, and a drop has nobody to report an error to.
        self.child.kill().ok();
        self.child.wait().ok();
    }
}
