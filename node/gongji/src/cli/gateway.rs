//! `gongji gateway`: speaks the national platform's interface with hospitals.

use crate::bench::unless_interrupted;
use crate::cli_error::{CliError, Exit};
use crate::config::file::read_text;
use crate::config::syntax;
use crate::language::relayed::fixed;
use crate::language::say;
use crate::log;
use crate::remote::connect::{Nodes, reach};
use anyhow::Result;
use client::trust::Purpose;
use gateway::{Gateway, Settings};
use std::fmt::Display;
use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

#[derive(Debug, clap::Args)]
pub struct GatewayArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// The settings file (TOML), with the platform and the keys of institutions; without it, the gateway is
    /// a sandbox for this machine
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The address for hospitals [default: that of the settings file, or 127.0.0.1:7704]
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<SocketAddr>,
}

pub async fn run(args: GatewayArgs) -> Result<Exit> {
    let mut settings = match &args.config {
        Some(path) => read(path)?,
        None => Settings::default(),
    };
    settings.listen = args.listen.unwrap_or(settings.listen);
    let gateway = Gateway::new(args.nodes.client()?, &settings).map_err(|bad| {
        let text = say(bad.text, &[&bad.place]);
        wrong(&bad.cause.map_or(text.clone(), |cause| tr!("{}: {}", text, fixed(&cause))))
    })?;
    let address = settings.listen;
    let listener = TcpListener::bind(address).await.map_err(|problem| {
        let problem =
            CliError::new(Exit::InputOutput, tr!("cannot listen at {address}", address)).because(problem);
        problem.next("--listen 127.0.0.1:0")
    })?;
    // Hospitals are served in any case.
    if let Err(problem) = reach(&args.nodes, Purpose::Read).await {
        eprintln!("{problem}");
    }
    log::start();
    log::to_stderr("warn", false).map_err(CliError::usage)?;
    if let Some(key) = gateway.person_key() {
        let text = tr!("the key for persons has the fingerprint {key}, as it must have at the agencies", key);
        eprintln!("{text}");
        let file = settings.person_key_file.as_deref().and_then(|path| crate::person_key::read(path).ok());
        if file.is_some_and(|file| !file.warnings.is_empty()) {
            tracing::warn!(
                "the key for persons is short, or open to other users; `gongji person fingerprint` says which"
            );
        }
    }
    let mut terminate = signal(SignalKind::terminate())?;
    let place = if settings.upstream.is_some() { "front" } else { "sandbox" };
    // This line tells people and scripts that the gateway listens.
    let mut out = std::io::stdout();
    writeln!(out, "ready gateway={} mode={place}", listener.local_addr()?).and_then(|()| out.flush())?;
    let stop = async move { _ = terminate.recv().await };
    unless_interrupted(async {
        gateway.serve(listener, stop).await;
        Ok(Exit::Done)
    })
    .await
}

fn read(path: &Path) -> Result<Settings, CliError> {
    let text = read_text(path)?;
    toml::from_str(&text).map_err(|problem| {
        let (line, why) = syntax::explain(&text, &problem);
        wrong(&tr!("{} line {line}", path.display(), line)).because(why)
    })
}

fn wrong(problem: &impl Display) -> CliError {
    CliError::usage(tr!("the settings of the gateway are wrong"))
        .because(problem)
        .next(tr!("docs/gateway.md explains each setting"))
}
