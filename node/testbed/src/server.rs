//! A process of the program that runs until it is stopped.

use rustix::process::{Pid, Signal, kill_process};
use std::ffi::OsStr;
use std::fmt;
use std::fs::File;
use std::io::{BufRead, BufReader, PipeWriter};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// The number of lines of stderr that an [`Exit`] shows to people.
const MAX_SHOWN_LINES: usize = 5;

/// How a process ended.
#[derive(Clone, Debug)]
pub struct Exit {
    /// The exit code, or none if a signal ended the process.
    pub code: Option<i32>,
    /// The stderr of this process only, without that of earlier starts.
    pub stderr: String,
}

impl fmt::Display for Exit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.code {
            Some(code) => write!(f, "exit code {code}")?,
            None => write!(f, "killed")?,
        }
        let lines: Vec<&str> = self.stderr.lines().collect();
        lines[lines.len().saturating_sub(MAX_SHOWN_LINES)..].iter().try_for_each(|line| write!(f, "\n{line}"))
    }
}

/// A command for the program, with English messages and without inherited `GONGJI_*` environment variables.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("GONGJI_")) {
        command.env_remove(name);
    }
    command.env("GONGJI_LANG", "en").env(program::ALLOW_IN_MEMORY_ENV_VAR, "yes");
    command
}

/// Sends a signal to a child process.
pub fn send_signal(pid: u32, signal: Signal) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) {
        // Fails if the process has ended by itself, which is fine.
        kill_process(pid, signal).ok();
    }
}

/// A running child process. Dropping it kills the child.
///
/// The child's stdin stays open as long as the parent runs. So a node with `--stop-with-stdin` ends with the
/// parent, even if the parent crashes.
#[derive(Debug)]
pub struct Server {
    child: Child,
    stderr: PathBuf,
    stderr_offset: u64,
    /// Receives the first line of stdout.
    first_line: Option<oneshot::Receiver<String>>,
}

impl Server {
    /// Starts the program. Appends its stderr to a file, or writes it to a pipe.
    ///
    /// # Errors
    /// The file cannot be written, or the program cannot be started.
    pub fn start(mut command: Command, stderr: &Path, pipe: Option<&PipeWriter>) -> std::io::Result<Server> {
        let log = File::options().create(true).append(true).open(stderr)?;
        let stderr_offset = log.metadata()?.len();
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log);
        if let Some(pipe) = pipe {
            command.stderr(pipe.try_clone()?);
        }
        let mut child = command.spawn()?;
        let (sender, first_line) = oneshot::channel();
        if let Some(stdout) = child.stdout.take() {
            // Reads everything, because a full or closed pipe would disturb the program.
            std::thread::spawn(move || {
                let mut sender = Some(sender);
                for line in BufReader::new(stdout).lines().map_while(Result::ok) {
                    if let Some(sender) = sender.take() {
                        // Nobody waits for this line if the process was killed at once.
                        sender.send(line).ok();
                    }
                }
            });
        }
        Ok(Server { child, stderr: stderr.to_path_buf(), stderr_offset, first_line: Some(first_line) })
    }

    /// Waits for the first line on stdout, which says that the program is ready.
    ///
    /// # Errors
    /// The process has ended, or was killed because it was not ready in time.
    pub async fn ready(&mut self, timeout: Duration) -> Result<String, Exit> {
        let deadline = Instant::now() + timeout;
        if let Some(first_line) = self.first_line.take()
            && let Ok(Ok(line)) = tokio::time::timeout(timeout, first_line).await
        {
            return Ok(line);
        }
        Err(self.wait(deadline.saturating_duration_since(Instant::now())).await)
    }

    /// The process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// The stderr of this process so far.
    pub fn stderr(&self) -> String {
        let bytes = std::fs::read(&self.stderr).unwrap_or_default();
        let from = usize::try_from(self.stderr_offset).unwrap_or(0).min(bytes.len());
        String::from_utf8_lossy(&bytes[from..]).into_owned()
    }

    /// Returns the exit if the process has ended.
    pub fn try_wait(&mut self) -> Option<Exit> {
        let status = self.child.try_wait().ok()??;
        Some(Exit { code: status.code(), stderr: self.stderr() })
    }

    /// Waits until the process has ended. Kills it when the limit has passed.
    pub async fn wait(&mut self, timeout: Duration) -> Exit {
        let exit = crate::poll(timeout, || std::future::ready(self.try_wait())).await;
        exit.unwrap_or_else(|| {
            self.kill();
            Exit { code: None, stderr: self.stderr() }
        })
    }

    /// Kills the process (SIGKILL).
    pub fn kill(&mut self) {
        // Fails if the process has ended by itself, which is fine.
        self.child.kill().ok();
        self.child.wait().ok();
    }

    /// Sends a signal.
    pub fn signal(&self, signal: Signal) {
        send_signal(self.id(), signal);
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}
