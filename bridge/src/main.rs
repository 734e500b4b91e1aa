//! `gongji-bridge`: reads the settings, starts the log, and executes a command.

use bridge::arguments::{Arguments, Command};
use bridge::changeover::{self, StartingPoint};
use bridge::database::Connection;
use bridge::error::{BridgeError, Exit, Result};
use bridge::follow::Bridge;
use bridge::settings::Settings;
use bridge::{inspect, store};
use clap::CommandFactory;
use language::{message, tr};
use program::CliError;
use program::log::{self, LogFormat};
use sd_notify::NotifyState;
use std::io::{self, Write};
use std::process::ExitCode;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

/// The interval at which the service reads what waits in the tables. New events never wait for it.
const TICK_INTERVAL: Duration = Duration::from_secs(1);

#[tokio::main(worker_threads = 2)]
async fn main() -> ExitCode {
    language::choose();
    let Arguments { config, command, .. } = program::help::parse(Arguments::command());
    let settings = match Settings::read(&config) {
        Ok(settings) => settings,
        Err(error) => return report(&error),
    };
    let format = settings.log.format;
    log::init(settings.log_filter(), format);

    let exit = match execute_until_signal(settings, command).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) if format == LogFormat::Json => {
            let error = error.for_log();
            tracing::error!(exit = error.exit, next = error.next, "{}", error.summary());
            ExitCode::from(error.exit)
        }
        Err(error) => report(&error.for_user()),
    };
    log::flush();
    exit
}

/// Writes an error for the user. Returns its exit code.
fn report(error: &CliError) -> ExitCode {
    log::write_line(&error.to_string());
    ExitCode::from(error.exit)
}

/// Writes a line to stdout. A reader that has exited changes nothing.
fn print(line: String) {
    _ = writeln!(io::stdout(), "{line}");
}

/// Executes a command until it ends or a signal arrives. The database then rolls back what was not committed.
async fn execute_until_signal(settings: Settings, command: Command) -> Result<()> {
    let listen = |kind| signal(kind).map_err(|error| BridgeError::new(Exit::InputOutput, error.to_string()));
    let mut terminate = listen(SignalKind::terminate())?;
    let mut interrupt = listen(SignalKind::interrupt())?;
    let is_service = matches!(command, Command::Run);
    tokio::select! {
        result = execute(settings, command) => return result,
        _ = terminate.recv() => {}
        _ = interrupt.recv() => {}
    }

    if !is_service {
        let error = BridgeError::new(Exit::Interrupted, message!("interrupted"));
        return Err(error.next(message!("run the command again: it goes on")));
    }
    tracing::info!("stopped");
    Ok(())
}

async fn execute(settings: Settings, command: Command) -> Result<()> {
    match command {
        Command::Init { example_book } => {
            let mut database = Connection::open(&settings.database).await?;
            store::create(&mut database, &settings.province.to_string(), example_book).await?;
            print(tr!("the tables are there; next: gongji-bridge check"));
        }
        Command::Check => inspect::check(settings, print).await?,
        Command::TakeOver { booked_until, again } => {
            let start = match booked_until {
                _ if again => StartingPoint::Again,
                Some(index) => StartingPoint::After(index),
                None => StartingPoint::Changeover,
            };
            print(changeover::take_over(&Bridge::new(settings)?, start).await?);
        }
        Command::Run => run(&Bridge::new(settings)?).await?,
        Command::Balances { out, view } => {
            print(inspect::balances(&settings, &view, &out).await?.to_string())
        }
        Command::HandBack => print(changeover::hand_back(&Bridge::new(settings)?).await?),
        Command::Leave { .. } => print(changeover::leave(&Bridge::new(settings)?).await?),
    }
    Ok(())
}

/// Runs the service: serves the port for monitoring, and follows the feed.
async fn run(bridge: &Bridge) -> Result<()> {
    let address = bridge.settings.monitor.listen;
    let listen_error = |error| {
        BridgeError::new(Exit::InputOutput, message!("cannot listen at {address}", address))
            .because(error)
            .next(message!("change monitor.listen"))
    };
    let listener = TcpListener::bind(address).await.map_err(listen_error)?;

    // This line tells people and scripts that the bridge runs. It waits for database and ledger by itself.
    print(format!("ready monitor={}", listener.local_addr().map_err(listen_error)?));
    _ = sd_notify::notify(&[NotifyState::Ready]);
    tracing::info!(province = bridge.settings.province, version = env!("CARGO_PKG_VERSION"), "started");
    tokio::spawn(bridge.monitor.clone().serve(listener));
    bridge.follow(TICK_INTERVAL, |_| false).await.map(drop)
}
