//! `gongji gateway`: speaks the national platform's interface with hospitals.

use crate::bench::unless_interrupted;
use crate::cli_error::{CliError, Exit};
use crate::log_filter;
use crate::remote::connect::{Nodes, connect};
use anyhow::Result;
use client::trust::Purpose;
use gateway::{Gateway, Settings};
use program::log::{self, LogFormat};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io::Write;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::signal::unix::{Signal, SignalKind, signal};

#[derive(Debug, clap::Args)]
pub struct GatewayArgs {
    #[command(flatten)]
    nodes: Nodes,
    #[command(flatten)]
    source: SettingsSource,
    /// Only check the settings file, the files that it names, and TLS with the platform
    #[arg(long, requires = "config")]
    check: bool,
}

// The settings file, and the flags that win over it.
#[derive(Clone, Debug, clap::Args)]
struct SettingsSource {
    /// The settings file (TOML), with the platform and the keys of institutions; without it, the gateway is
    /// a sandbox for this machine
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The address for hospitals [default: that of the settings file, or 127.0.0.1:7704]
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<SocketAddr>,
    /// Log level: error, warn, info, debug; debug has a line for each request [default: that of the settings file, or info]
    #[arg(long, value_name = "LEVEL")]
    log_level: Option<String>,
    /// Format of the log lines on stderr
    #[arg(long, value_name = "FORMAT", value_enum)]
    log_format: Option<LogFormat>,
}

impl SettingsSource {
    fn read(&self) -> Result<Settings, CliError> {
        let mut settings = match &self.config {
            Some(path) => Settings::read(path)?,
            None => Settings::default(),
        };
        settings.listen = self.listen.unwrap_or(settings.listen);
        settings.log.level = self.log_level.clone().unwrap_or(settings.log.level);
        settings.log.format = self.log_format.unwrap_or(settings.log.format);
        Ok(settings)
    }
}

pub async fn run(args: GatewayArgs) -> Result<Exit> {
    let settings = args.source.read()?;
    let filter = log_filter::parse(&settings.log.level)?;
    if args.check {
        for warning in Gateway::check(&settings).await? {
            eprintln!("{}", tr!("warning: {}", warning));
        }
        return Ok(Exit::Done);
    }
    let gateway = Arc::new(Gateway::new(args.nodes.client()?, &settings)?);
    // A SIGHUP that arrives before the log has started stays pending until then.
    let hang_up = if args.source.config.is_some() { Some(signal(SignalKind::hangup())?) } else { None };

    // Each connection needs a file descriptor. If the limit cannot be raised, connections wait for one.
    let max_files = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: max_files, maximum: max_files }).ok();
    let listener = listen(settings.listen, "--listen 127.0.0.1:0").await?;
    let monitoring = match settings.monitor_address() {
        Some(address) => Some(listen(address, "ss -ltnp").await?),
        None => None,
    };
    // Hospitals are served even if the ledger cannot be reached.
    if let Err(error) = connect(&args.nodes, Purpose::Read).await {
        eprintln!("{error}");
    }

    log::init(filter, settings.log.format);
    report_person_key(&gateway, &settings);
    if let Some(hang_up) = hang_up {
        tokio::spawn(reload_at_signals(gateway.clone(), args.source, hang_up));
    }
    let mut terminate = signal(SignalKind::terminate())?;
    announce(&settings, &listener, monitoring.as_ref())?;

    let stop = async move { _ = terminate.recv().await };
    unless_interrupted(async {
        gateway.serve_with(listener, monitoring, stop).await;
        Ok(Exit::Done)
    })
    .await
}

async fn listen(address: SocketAddr, next: &str) -> Result<TcpListener, CliError> {
    TcpListener::bind(address).await.map_err(|error| {
        CliError::new(Exit::InputOutput, tr!("cannot listen at {address}", address)).because(error).next(next)
    })
}

/// Shows the fingerprint of the key for persons, and warns of a weak key.
fn report_person_key(gateway: &Gateway, settings: &Settings) {
    let Some(key) = gateway.person_key() else { return };
    match settings.log.format {
        LogFormat::Json => tracing::info!(fingerprint = %key, "the key for persons is read"),
        LogFormat::Text => {
            eprintln!(
                "{}",
                tr!("the key for persons has the fingerprint {key}, as it must have at the agencies", key)
            )
        }
    }
    let file = settings.person_key_file.as_deref().and_then(|path| crate::person_key::read(path).ok());
    if file.is_some_and(|file| !file.warnings.is_empty()) {
        tracing::warn!(
            "the key for persons is short, or open to other users; `gongji person fingerprint` says which"
        );
    }
}

/// Tells people, scripts and systemd that the gateway listens.
fn announce(
    settings: &Settings,
    listener: &TcpListener,
    monitoring: Option<&TcpListener>,
) -> std::io::Result<()> {
    let mode = if settings.upstream.is_some() { "front" } else { "sandbox" };
    let mut line = format!("ready gateway={} mode={mode}", listener.local_addr()?);
    if let Some(monitoring) = monitoring {
        line += &format!(" monitor={}", monitoring.local_addr()?);
    }
    let mut stdout = std::io::stdout();
    writeln!(stdout, "{line}")?;
    stdout.flush()?;
    // The gateway runs on if systemd does not listen.
    sd_notify::notify(&[sd_notify::NotifyState::Ready]).ok();
    Ok(())
}

/// Reloads the settings at each signal.
async fn reload_at_signals(gateway: Arc<Gateway>, source: SettingsSource, mut signal: Signal) {
    while signal.recv().await.is_some() {
        let gateway = gateway.clone();
        let source = source.clone();
        // This blocks for a while, because a province has thousands of files with secrets.
        let reload = tokio::task::spawn_blocking(move || gateway.reload(|| source.read()));
        // A panic is logged already.
        reload.await.ok();
    }
}
