//! `gongji-bridge`: reads the settings, starts the log, and executes a command.

use bridge::arguments::{Arguments, Command};
use bridge::error::{BridgeError, Exit, Result};
use bridge::settings::Settings;
use clap::CommandFactory;
use program::CliError;
use program::log::{self, LogFormat};
use proto::text;
use std::process::ExitCode;
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main(worker_threads = 2)]
async fn main() -> ExitCode {
    program::i18n::choose();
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
        let error = BridgeError::new(Exit::Interrupted, text!("interrupted"));
        return Err(error.next(text!("run the command again: it goes on")));
    }
    tracing::info!("stopped");
    Ok(())
}

async fn execute(settings: Settings, command: Command) -> Result<()> {
    if let Some(book) = &settings.book {
        return bridge::http::execute(&settings, book, command).await;
    }
    #[cfg(feature = "databases")]
    if let Some(server) = settings.database.clone() {
        return bridge::procedures::execute(settings, server, command).await;
    }
    let error =
        BridgeError::new(Exit::Usage, text!("this program was built without the drivers for [database]"));
    Err(error.next(text!("build it with the feature `databases`")))
}
