//! Runs the programs by the country's clock. Only nodes have a flag for that, so a preloaded library sets it
//! for the others.

use crate::calendar::Clock;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use testbed::cluster::READY_TIMEOUT;
use testbed::server::{Exit, Server};
use tests::program;

/// The built `clock.c`. Unlike libfaketime, it needs nothing but the C compiler, and leaves nothing behind
/// after a kill.
static CLOCK_LIBRARY: LazyLock<PathBuf> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let scratch = tempfile::tempdir_in(folder).expect("a folder");
    program::with_library(scratch.path(), "clock", include_str!("clock.c")).expect("a C compiler");
    // Another test may be loading it, so it is replaced in one step.
    let library = folder.join("clock.so");
    std::fs::rename(scratch.path().join("clock.so"), &library).expect("renamed");
    library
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
            command.env("LD_PRELOAD", &*CLOCK_LIBRARY);
            command.env("CLOCK_LEAD_SECONDS", clock.lead().as_secs().to_string());
        }
        command
    }

    /// Runs a command to its end.
    pub async fn finish(&self, clock: &Clock) -> program::CommandOutput {
        let command = self.command(clock);
        tokio::task::spawn_blocking(|| program::finish(command, b"")).await.expect("it ends")
    }

    /// Runs a command that must succeed, and returns its output.
    pub async fn run(&self, clock: &Clock) -> String {
        let output = self.finish(clock).await;
        assert_eq!(output.code, Some(0), "{:?}: {}{}", self.arguments, output.stdout, output.stderr);
        output.stdout
    }

    /// Starts a service, and waits until it is ready.
    pub async fn start(&self, clock: &Clock, log: &Path) -> Service {
        self.try_start(clock, log)
            .await
            .unwrap_or_else(|exit| panic!("{:?} has ended: {exit}", self.arguments))
    }

    /// The same for a service that may refuse to start.
    pub async fn try_start(&self, clock: &Clock, log: &Path) -> Result<Service, Exit> {
        let mut server = Server::start(self.command(clock), log, None).expect("the program is built");
        let ready_line = server.ready(READY_TIMEOUT).await?;
        Ok(Service { server, ready_line })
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
