//! The effective time "now" of a setting. It lies a few seconds ahead, because the ledger refuses past times.

use crate::cli_error::CliError;
use crate::connect::Connection;
use std::time::{Duration, SystemTime};
use tokio::time::Instant;

/// The time that a transaction has to reach the leader.
const LEAD_TIME: Duration = Duration::from_secs(4);

pub struct EffectiveTime {
    time: SystemTime,
    reached: Instant,
}

impl EffectiveTime {
    /// The cluster's time plus `LEAD_TIME`. This machine's clock is not used, because it may be wrong.
    pub async fn now(node: &Connection) -> Result<EffectiveTime, CliError> {
        let time = node.server_info("now").await?.time.and_then(|time| SystemTime::try_from(time).ok());
        let time = time.ok_or_else(|| node.invalid_response("time"))? + LEAD_TIME;
        Ok(EffectiveTime { time, reached: Instant::now() + LEAD_TIME })
    }

    pub fn time(&self) -> SystemTime {
        self.time
    }

    /// Returns when the setting is in force, so that the next command can rely on it.
    pub async fn wait(&self) {
        tokio::time::sleep_until(self.reached + LEAD_TIME / 20).await;
    }
}
