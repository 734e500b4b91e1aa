//! `gongji desk`: serves the pages in which clerks work.

use super::service::{Ports, reload_at_signals, report_person_key};
use crate::bench::unless_interrupted;
use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::{log_filter, person_key};
use anyhow::Result;
use client::trust::Purpose;
use desk::{Desk, Settings};
use program::log;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::signal::unix::{SignalKind, signal};

#[derive(Debug, clap::Args)]
pub struct DeskArgs {
    #[command(flatten)]
    nodes: Nodes,
    #[command(flatten)]
    source: DeskSettingsSource,
    /// Only check the settings file, the files that it names, and the certificate for the nodes
    #[arg(long)]
    check: bool,
    /// Create the store of a new desk. Leave this out of later starts. With --check, the desk does not serve
    #[arg(long)]
    new: bool,
    /// Serve the console's page from this folder, while you change it
    #[arg(long, value_name = "DIR")]
    console_files: Option<PathBuf>,
}

// The settings file, and the flag that wins over it.
#[derive(Clone, Debug, clap::Args)]
struct DeskSettingsSource {
    /// The settings file (TOML), with the ways to sign in and the staff
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// The address for browsers and the sign-on proxy [default: that of the settings file, or 127.0.0.1:7707]
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<SocketAddr>,
}

impl DeskSettingsSource {
    fn read(&self) -> Result<Settings, CliError> {
        let mut settings = Settings::read(&self.config)?;
        settings.listen = self.listen.unwrap_or(settings.listen);
        Ok(settings)
    }
}

pub async fn run(args: DeskArgs) -> Result<Exit> {
    let DeskArgs { nodes, source, check, new, console_files } = args;
    let settings = source.read()?;
    let filter = log_filter::parse(&settings.log.level)?;
    let key = settings.person_key_file.as_deref().map(person_key::read_key).transpose()?;
    for warning in Desk::check(&settings, nodes.keyring()?.as_ref())? {
        eprintln!("{}", tr!("warning: {}", warning));
    }
    if new || !check {
        program::require_own_disk(&settings.data_dir)?;
    }
    if new {
        Desk::create_store(&settings)?;
    }
    if check {
        return Ok(Exit::Done);
    }
    // Signals that arrive before the desk serves stay pending until then.
    let hang_up = signal(SignalKind::hangup())?;
    let mut terminate = signal(SignalKind::terminate())?;

    log::init(filter, settings.log.format);
    let desk = Arc::new(Desk::open(nodes.client()?, &settings, key.clone(), console_files)?);
    let ports = Ports::open(settings.listen, settings.monitor.listen).await?;
    // The desk serves even if the ledger cannot be reached, so that its pages can say so.
    match connect(&nodes, Purpose::Read).await {
        Ok(_) => desk.check_person_key().await?,
        Err(error) => eprintln!("{error}"),
    }

    if let Some(key) = key {
        report_person_key(&key.fingerprint(), settings.person_key_file.as_deref(), settings.log.format);
    }
    let reloaded = desk.clone();
    tokio::spawn(reload_at_signals(hang_up, move || reloaded.reload(&source.config, || source.read())));
    ports.announce("desk", "")?;

    unless_interrupted(async {
        desk.serve(ports.main, ports.monitoring, Box::pin(async { _ = terminate.recv().await })).await;
        Ok(Exit::Done)
    })
    .await
}
