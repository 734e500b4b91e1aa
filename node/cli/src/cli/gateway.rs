//! `gongji gateway`: speaks the national platform's interface with hospitals.

use super::service::{Ports, reload_at_signals, report_person_key};
use crate::bench::unless_interrupted;
use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::log_filter;
use crate::person_key::read_key;
use anyhow::Result;
use client::trust::Purpose;
use gateway::{Gateway, Settings};
use program::log::{self, LogFormat};
use program::monitor::PROBE_TIMEOUT;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::signal::unix::{SignalKind, signal};

#[derive(Debug, clap::Args)]
pub struct GatewayArgs {
    #[command(flatten)]
    nodes: Nodes,
    #[command(flatten)]
    source: SettingsSource,
    /// Only check the settings file, the files that it names, TLS with the platform, and the certificate and
    /// the key for the ledger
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
    /// Log level: error, warn, info, debug; debug has a line for each request [default: that of the settings
    /// file, or info]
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

/// Returns warnings. An unreachable ledger is only a warning, as systemd runs this before each reload, and a
/// running gateway repeats the checks.
async fn check_ledger(nodes: &Nodes, settings: &Settings) -> Result<Vec<String>, CliError> {
    settings.person_key_file.as_deref().map(read_key).transpose()?;
    let checked = async {
        connect(nodes, Purpose::Read).await?;
        Gateway::check_ledger(&nodes.client()?, settings).await
    };
    match checked.await {
        Err(error) if error.exit == Exit::Unreachable.code() => Ok(vec![tr!(
            "the certificate, the key and who keeps the accounts are not checked with the ledger: {}",
            error.summary()
        )]),
        checked => checked,
    }
}

/// Refuses to run a sandbox against a production ledger. If the ledger does not answer now, the sandbox
/// checks this for each request.
async fn check_sandbox(nodes: &Nodes) -> Result<(), CliError> {
    if gateway::has_scheme_started(&nodes.client()?.within(PROBE_TIMEOUT)).await.unwrap_or(false) {
        let what = tr!("the scheme has been started in this ledger, so it is not one for tests");
        return Err(CliError::usage(what).next(tr!(
            "name the platform as upstream in the file of --config; for a sandbox: gongji demo --gateway"
        )));
    }
    Ok(())
}

pub async fn run(args: GatewayArgs) -> Result<Exit> {
    let settings = args.source.read()?;
    let filter = log_filter::parse(&settings.log.level)?;
    if settings.upstream.is_none() {
        check_sandbox(&args.nodes).await?;
    }
    if args.check {
        let mut warnings = Gateway::check(&settings).await?;
        if settings.upstream.is_some() {
            warnings.extend(check_ledger(&args.nodes, &settings).await?);
        }
        for warning in warnings {
            eprintln!("{}", tr!("warning: {}", warning));
        }
        return Ok(Exit::Done);
    }
    let gateway = Arc::new(Gateway::new(args.nodes.client()?, &settings)?);
    // A SIGHUP that arrives before the log has started stays pending until then.
    let hang_up = if args.source.config.is_some() { Some(signal(SignalKind::hangup())?) } else { None };

    let ports = Ports::open(settings.listen, settings.monitor_address()).await?;
    // Hospitals are served even if the ledger cannot be reached.
    if let Err(error) = connect(&args.nodes, Purpose::Read).await {
        eprintln!("{error}");
    }

    log::init(filter, settings.log.format);
    if let Some(key) = gateway.person_key() {
        report_person_key(&key, settings.person_key_file.as_deref(), settings.log.format);
    }
    if let Some(hang_up) = hang_up {
        let gateway = gateway.clone();
        tokio::spawn(reload_at_signals(hang_up, move || gateway.reload(|| args.source.read())));
    }
    let mut terminate = signal(SignalKind::terminate())?;
    ports.announce("gateway", if settings.upstream.is_some() { " mode=front" } else { " mode=sandbox" })?;

    let stop = async move { _ = terminate.recv().await };
    unless_interrupted(async {
        gateway.serve_with(ports.main, ports.monitoring, Box::pin(stop)).await;
        Ok(Exit::Done)
    })
    .await
}
