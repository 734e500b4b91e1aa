//! What the commands of the gateway and the desk share: their ports, their signals, and the line that says
//! they are ready.

use crate::cli_error::{CliError, Exit};
use program::log::LogFormat;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::Path;
use tokio::net::TcpListener;
use tokio::signal::unix::Signal;

/// The ports of a service.
pub struct Ports {
    pub main: TcpListener,
    pub monitoring: Option<TcpListener>,
}

impl Ports {
    pub async fn open(main: SocketAddr, monitoring: Option<SocketAddr>) -> Result<Ports, CliError> {
        // Each connection needs a file descriptor. If the limit cannot be raised, connections wait for one.
        let max_files = getrlimit(Resource::Nofile).maximum;
        setrlimit(Resource::Nofile, Rlimit { current: max_files, maximum: max_files }).ok();
        let main = listen(main, "--listen 127.0.0.1:0").await?;
        let monitoring = match monitoring {
            Some(address) => Some(listen(address, "ss -ltnp").await?),
            None => None,
        };
        Ok(Ports { main, monitoring })
    }

    /// Tells people, scripts and systemd that a service listens. `details` follow its address.
    pub fn announce(&self, service: &str, details: &str) -> io::Result<()> {
        let mut line = format!("ready {service}={}{details}", self.main.local_addr()?);
        if let Some(monitoring) = &self.monitoring {
            line += &format!(" monitor={}", monitoring.local_addr()?);
        }
        let mut stdout = io::stdout();
        writeln!(stdout, "{line}")?;
        stdout.flush()?;
        // Keep running even if systemd cannot be notified.
        sd_notify::notify(&[sd_notify::NotifyState::Ready]).ok();
        Ok(())
    }
}

async fn listen(address: SocketAddr, next: &str) -> Result<TcpListener, CliError> {
    TcpListener::bind(address).await.map_err(|error| {
        CliError::new(Exit::InputOutput, tr!("cannot listen at {address}", address)).because(error).next(next)
    })
}

/// Logs the fingerprint of the pseudonymisation key, and warns if the key is short or readable by other
/// users.
pub fn report_person_key(key: &str, file: Option<&Path>, format: LogFormat) {
    match format {
        LogFormat::Json => tracing::info!(fingerprint = %key, "the pseudonymisation key is read"),
        LogFormat::Text => eprintln!("{}", tr!("the pseudonymisation key has the fingerprint {key}", key)),
    }
    let Some(file) = file.and_then(|path| crate::person_key::read(path).ok()) else { return };
    if file.is_short {
        tracing::warn!(
            "the pseudonymisation key is short enough to be guessed; the national agency should change it"
        );
    }
    if file.is_open {
        tracing::warn!("the pseudonymisation key is open to other users; run chmod o= on its file");
    }
}

/// Reloads the settings at each signal.
pub async fn reload_at_signals(mut signal: Signal, reload: impl Fn() + Clone + Send + 'static) {
    while signal.recv().await.is_some() {
        // This blocks while a province's gateway reads thousands of secret files. Panics are already logged.
        tokio::task::spawn_blocking(reload.clone()).await.ok();
    }
}
