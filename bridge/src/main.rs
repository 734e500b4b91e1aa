//! `gongji-bridge`: starts the log, and carries out a command.

use bridge::arguments::{Arguments, Command};
use bridge::changeover::{self, StartingPoint};
use bridge::database::Connection;
use bridge::error::{BridgeError, Exit, Result};
use bridge::follow::Bridge;
use bridge::settings::{LogFormat, LogSettings, Settings};
use bridge::{inspect, store};
use clap::Parser;
use sd_notify::NotifyState;
use std::io::{self, Write};
use std::process::ExitCode;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

/// The interval at which the service reads what waits in the tables. New events never wait for it.
const TICK_INTERVAL: Duration = Duration::from_secs(1);

#[tokio::main(worker_threads = 2)]
async fn main() -> ExitCode {
    let Arguments { config, command } = Arguments::parse();
    let (ended, is_json) = match Settings::read(&config) {
        Ok(settings) => {
            start_log(&settings.log);
            let is_json = settings.log.format == LogFormat::Json;
            (until_signal(settings, command).await, is_json)
        }
        Err(failure) => (Err(failure), false),
    };
    let Err(failure) = ended else { return ExitCode::SUCCESS };
    match is_json {
        true => tracing::error!(exit = failure.exit as u8, next = failure.next, "{}", failure.what),
        false => _ = writeln!(io::stderr(), "error: {failure}"),
    }
    ExitCode::from(failure.exit as u8)
}

/// Libraries stay silent: the drivers would log the parameters of statements.
fn start_log(settings: &LogSettings) {
    let level = settings.level.parse().unwrap_or(LevelFilter::INFO).max(LevelFilter::ERROR);
    let ours = Targets::new().with_target("bridge", level).with_target("gongji_bridge", level);
    let lines =
        tracing_subscriber::fmt().with_max_level(level).with_writer(io::stderr).log_internal_errors(false);
    match settings.format {
        LogFormat::Json => lines.json().finish().with(ours).init(),
        LogFormat::Text => lines.with_ansi(false).finish().with(ours).init(),
    }
}

/// Writes a line for the user. A reader that has gone changes nothing.
fn say(line: String) {
    _ = writeln!(io::stdout(), "{line}");
}

/// Runs a command until it ends or a signal arrives. The database then rolls back what was not committed.
async fn until_signal(settings: Settings, command: Command) -> Result<()> {
    let listen = |kind| signal(kind).map_err(|why| BridgeError::new(Exit::InputOutput, why));
    let mut terminate = listen(SignalKind::terminate())?;
    let mut interrupt = listen(SignalKind::interrupt())?;
    let is_service = matches!(command, Command::Run);
    tokio::select! {
        ended = carry_out(settings, command) => return ended,
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }
    if !is_service {
        return Err(
            BridgeError::new(Exit::Interrupted, "interrupted").next("run the command again: it goes on")
        );
    }
    tracing::info!("stopped");
    Ok(())
}

async fn carry_out(settings: Settings, command: Command) -> Result<()> {
    match command {
        Command::Init { example_book } => {
            let mut database = Connection::open(&settings.database).await?;
            store::create(&mut database, &settings.province.to_string(), example_book).await?;
            say("the tables are there; next: gongji-bridge check".into());
        }
        Command::Check => inspect::check(settings, say).await?,
        Command::TakeOver { booked_until, again } => {
            let beginning = if again {
                StartingPoint::Again
            } else {
                booked_until.map_or(StartingPoint::Changeover, StartingPoint::After)
            };
            say(changeover::take_over(&Bridge::new(settings)?, beginning).await?);
        }
        Command::Run => run(&Bridge::new(settings)?).await?,
        Command::Balances { out, view } => say(inspect::balances(&settings, &view, &out).await?.to_string()),
        Command::HandBack => say(changeover::hand_back(&Bridge::new(settings)?).await?),
        Command::Leave { .. } => say(changeover::leave(&Bridge::new(settings)?).await?),
    }
    Ok(())
}

async fn run(bridge: &Bridge) -> Result<()> {
    let address = bridge.settings.monitor.listen;
    let unusable = |why: io::Error| {
        BridgeError::new(Exit::InputOutput, format!("cannot listen at {address}: {why}"))
            .next("change monitor.listen")
    };
    let listener = TcpListener::bind(address).await.map_err(unusable)?;
    // This line tells people and scripts that the bridge runs. It waits for database and ledger by itself.
    say(format!("ready monitor={}", listener.local_addr().map_err(unusable)?));
    _ = sd_notify::notify(&[NotifyState::Ready]);
    tracing::info!(province = bridge.settings.province, version = env!("CARGO_PKG_VERSION"), "started");
    tokio::spawn(bridge.monitor.clone().serve(listener));
    bridge.follow(TICK_INTERVAL, |_| false).await.map(drop)
}
