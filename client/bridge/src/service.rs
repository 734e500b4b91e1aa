//! What `gongji-bridge run` does before it follows the feed, for both kinds of book.

use crate::error::{BridgeError, Exit, Result};
use crate::monitor::Monitor;
use crate::settings::Settings;
use proto::text;
use sd_notify::NotifyState;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;

/// The interval at which the service polls for pending work. New events are handled at once.
pub const TICK_INTERVAL: Duration = Duration::from_secs(1);

/// Writes a line to stdout, and ignores errors such as a closed pipe.
pub fn print(line: String) {
    _ = writeln!(io::stdout(), "{line}");
}

/// Serves the port for monitoring, and says that the service has started.
pub async fn start(settings: &Settings, monitor: &Arc<Monitor>) -> Result<()> {
    let address = settings.monitor.listen;
    let listen_error = |error| {
        BridgeError::new(Exit::InputOutput, text!("cannot listen at {address}", address))
            .because(error)
            .next(text!("change monitor.listen"))
    };
    let listener = TcpListener::bind(address).await.map_err(listen_error)?;

    // Tells users and scripts that the bridge has started, even if the book or the ledger is not reachable
    // yet.
    print(format!("ready monitor={}", listener.local_addr().map_err(listen_error)?));
    _ = sd_notify::notify(&[NotifyState::Ready]);
    tracing::info!(province = settings.province, version = env!("CARGO_PKG_VERSION"), "started");
    tokio::spawn(monitor.clone().serve(listener));
    Ok(())
}
