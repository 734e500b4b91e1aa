//! Runs the programs by the country's clock. Only nodes have a flag for that, so libfaketime sets it for the others.

use crate::calendar::Clock;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use testbed::cluster::READY_TIMEOUT;
use testbed::server::Server;
use tests::program;

/// The library that `faketime` preloads. That command is not used itself, because a kill would leave its child running.
static LIBFAKETIME: LazyLock<String> = LazyLock::new(|| {
    let ask = |_| {
        let mut command = Command::new("faketime");
        command.args(["-m", "-f", "+0", "printenv", "LD_PRELOAD"]);
        program::finish(command, b"").stdout.trim().to_owned()
    };
    // The command fails if a killed process with its id has left shared memory behind. Each attempt has another id.
    (0..20).map(ask).find(|library| !library.is_empty()).expect("faketime names its library")
});

/// A program with its arguments.
#[derive(Clone, Debug)]
pub struct Invocation {
    program: PathBuf,
    arguments: Vec<String>,
}

impl Invocation {
    pub fn new(program: &Path, arguments: &[&dyn AsRef<OsStr>]) -> Invocation {
        let arguments = arguments.iter().map(|word| word.as_ref().to_string_lossy().into_owned()).collect();
        Invocation { program: program.to_owned(), arguments }
    }

    pub fn and(mut self, more: &[&str]) -> Invocation {
        self.arguments.extend(more.iter().map(ToString::to_string));
        self
    }

    fn command(&self, clock: &Clock) -> Command {
        let mut command = testbed::server::command(&self.program);
        command.args(&self.arguments);
        if clock.is_ahead() {
            command.env("LD_PRELOAD", &*LIBFAKETIME);
            command.env("FAKETIME", format!("+{}", clock.lead().as_secs()));
            command.env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
        }
        command
    }

    /// Runs a command that must succeed, and returns its output.
    pub async fn run(&self, clock: &Clock) -> String {
        let command = self.command(clock);
        let output = tokio::task::spawn_blocking(|| program::finish(command, b"")).await.expect("it ends");
        assert_eq!(output.code, Some(0), "{:?}: {}{}", self.arguments, output.stdout, output.stderr);
        output.stdout
    }

    /// Starts a service, and waits until it is ready.
    pub async fn start(&self, clock: &Clock, log: &Path) -> Service {
        let server = Server::start(self.command(clock), log, None).expect("the program is built");
        let mut service = Service { server, ready_line: String::new() };
        let ready = service.server.ready(READY_TIMEOUT).await;
        service.ready_line = ready.unwrap_or_else(|exit| panic!("{:?} has ended: {exit}", self.arguments));
        service
    }
}

/// A running service. Dropping it kills it.
pub struct Service {
    pub server: Server,
    ready_line: String,
}

impl Service {
    /// An address from the line in which it has said that it is ready, such as that of `gateway`.
    pub fn address(&self, name: &str) -> &str {
        let mut words = self.ready_line.split(' ');
        let address = words.find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
        address.unwrap_or_else(|| panic!("no address of {name} in {:?}", self.ready_line))
    }
}

impl Drop for Service {
    /// Removes the shared memory that libfaketime leaves after a kill. A later process with the same id would fail on it.
    fn drop(&mut self) {
        self.server.kill();
        for name in ["faketime_shm", "sem.faketime_sem"] {
            // Not every version of the library makes these files.
            std::fs::remove_file(format!("/dev/shm/{name}_{}", self.server.id())).ok();
        }
    }
}
