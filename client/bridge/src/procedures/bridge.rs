//! The two sides of the bridge: the ledger and the database.

use super::database::Connection;
use crate::error::Result;
use crate::ledger::Ledger;
use crate::monitor::{BookKind, Monitor};
use crate::settings::{DatabaseSettings, Settings};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// The interval of keep-alive statements to the database while the ledger works.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(500);

/// The settings, with the connection to the ledger.
pub struct Bridge {
    pub settings: Settings,
    pub server: DatabaseSettings,
    pub ledger: Ledger,
    pub monitor: Arc<Monitor>,
}

impl Bridge {
    pub fn new(settings: Settings, server: DatabaseSettings) -> Result<Bridge> {
        let ledger = Ledger::open(&settings)?;
        let monitor = Arc::new(Monitor::new(
            &ledger.province,
            &ledger.client,
            BookKind::Procedures,
            settings.monitor.max_lag(),
        ));
        Ok(Bridge { settings, server, ledger, monitor })
    }

    pub async fn database(&self) -> Result<Connection> {
        Connection::open(&self.server).await
    }
}

/// Waits for the ledger, and keeps the database from ending an idle transaction meanwhile.
pub async fn with_keep_alive<T>(
    database: &mut Connection,
    work: impl Future<Output = Result<T>>,
) -> Result<T> {
    let mut work = pin!(work);
    loop {
        match timeout(KEEP_ALIVE_INTERVAL, &mut work).await {
            Ok(done) => return done,
            Err(_) => database.script("SELECT 1").await?,
        }
    }
}
