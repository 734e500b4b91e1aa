//! `gongji gateway`: speaks the national platform's interface with hospitals.

use crate::bench::unless_interrupted;
use crate::cli_error::{CliError, Exit};
use crate::config::file::read_text;
use crate::config::syntax;
use crate::language::format_template;
use crate::language::relayed::fixed;
use crate::log;
use crate::remote::connect::{Nodes, connect};
use anyhow::Result;
use client::trust::Purpose;
use gateway::{BadSettings, Gateway, Settings};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::fmt::Display;
use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::signal::unix::{Signal, SignalKind, signal};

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
    /// Only check the settings file and the files that it names
    #[arg(long, requires = "config")]
    check: bool,
    /// Log level: error, warn, info, debug; debug has a line for each request
    #[arg(long, value_name = "LEVEL", default_value = "info")]
    log_level: String,
    /// Format of the log lines on stderr
    #[arg(long, value_name = "FORMAT", default_value = "text", value_parser = ["text", "json"])]
    log_format: String,
}

pub async fn run(args: GatewayArgs) -> Result<Exit> {
    let settings = match &args.config {
        Some(path) => read(path, args.listen)?,
        None => Settings { listen: args.listen.unwrap_or(Settings::default().listen), ..Settings::default() },
    };
    if args.check {
        Gateway::check(&settings).map_err(explained)?;
        return Ok(Exit::Done);
    }
    let gateway = Arc::new(Gateway::new(args.nodes.client()?, &settings).map_err(explained)?);
    // The signal is kept until the log is there.
    let hang_up = args.config.as_ref().map(|_| signal(SignalKind::hangup())).transpose()?;
    // Each connection needs a file. With fewer files, connections wait.
    let files = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: files, maximum: files }).ok();
    let listener = listen(settings.listen, "--listen 127.0.0.1:0").await?;
    let monitoring = match settings.monitor_listen {
        Some(address) => Some(listen(address, "ss -ltnp").await?),
        None => None,
    };
    // Hospitals are served in any case.
    if let Err(problem) = connect(&args.nodes, Purpose::Read).await {
        eprintln!("{problem}");
    }
    log::start();
    log::to_stderr(&args.log_level, args.log_format == "json").map_err(|problem| {
        CliError::usage(tr!("log.level = {}: {problem}", args.log_level, problem)).next("--log-level info")
    })?;
    if let Some(key) = gateway.person_key() {
        let text = tr!("the key for persons has the fingerprint {key}, as it must have at the agencies", key);
        match args.log_format.as_str() {
            "json" => tracing::info!(fingerprint = %key, "the key for persons is read"),
            _ => eprintln!("{text}"),
        }
        let file = settings.person_key_file.as_deref().and_then(|path| crate::person_key::read(path).ok());
        if file.is_some_and(|file| !file.warnings.is_empty()) {
            tracing::warn!(
                "the key for persons is short, or open to other users; `gongji person fingerprint` says which"
            );
        }
    }
    if let Some((path, hang_up)) = args.config.zip(hang_up) {
        tokio::spawn(reload(gateway.clone(), path, args.listen, hang_up));
    }
    let mut terminate = signal(SignalKind::terminate())?;
    let place = if settings.upstream.is_some() { "front" } else { "sandbox" };
    let monitor = monitoring.as_ref().map(TcpListener::local_addr).transpose()?;
    let monitor = monitor.map(|address| format!(" monitor={address}")).unwrap_or_default();
    // This line tells people and scripts that the gateway listens.
    let mut out = std::io::stdout();
    writeln!(out, "ready gateway={} mode={place}{monitor}", listener.local_addr()?)
        .and_then(|()| out.flush())?;
    // The gateway runs on if systemd does not listen.
    sd_notify::notify(&[sd_notify::NotifyState::Ready]).ok();
    let stop = async move { _ = terminate.recv().await };
    unless_interrupted(async {
        gateway.serve_with(listener, monitoring, stop).await;
        Ok(Exit::Done)
    })
    .await
}

async fn listen(address: SocketAddr, next: &str) -> Result<TcpListener, CliError> {
    TcpListener::bind(address).await.map_err(|problem| {
        CliError::new(Exit::InputOutput, tr!("cannot listen at {address}", address))
            .because(problem)
            .next(next)
    })
}

/// Reads the settings again at each signal.
async fn reload(gateway: Arc<Gateway>, path: PathBuf, listen: Option<SocketAddr>, mut signal: Signal) {
    while signal.recv().await.is_some() {
        let gateway = gateway.clone();
        let path = path.clone();
        // A province has thousands of files with secrets.
        let reloaded = tokio::task::spawn_blocking(move || {
            let why = |problem: CliError| format!("{}: {}", problem.what, problem.why.join(": "));
            gateway.reload(read(&path, listen).map_err(why));
        });
        // A panic is logged already.
        reloaded.await.ok();
    }
}

/// Reads a settings file. `listen` goes before its address.
fn read(path: &Path, listen: Option<SocketAddr>) -> Result<Settings, CliError> {
    let text = read_text(path)?;
    let settings: Settings = toml::from_str(&text).map_err(|problem| {
        let (line, why) = syntax::explain(&text, &problem);
        wrong(&tr!("{} line {line}", path.display(), line)).because(why)
    })?;
    Ok(Settings { listen: listen.unwrap_or(settings.listen), ..settings })
}

fn explained(bad: BadSettings) -> CliError {
    let text = format_template(bad.text, &[&bad.place]);
    wrong(&bad.cause.map_or(text.clone(), |cause| tr!("{}: {}", text, fixed(&cause))))
}

fn wrong(problem: &impl Display) -> CliError {
    CliError::usage(tr!("the settings of the gateway are wrong"))
        .because(problem)
        .next(tr!("docs/gateway-operation.md explains each setting"))
}
