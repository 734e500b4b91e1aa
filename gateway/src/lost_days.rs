//! The days whose payments a restore may have lost. Their rows are [entered again](crate::reentry) on later days of the ledger.

use crate::clock;
use crate::error::GatewayError;
use client::Client;
use client::v1::ServerInfoRequest;
use client::v1::cluster_client::ClusterClient;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use uuid::Uuid;

/// The time by which a platform's clock may be behind the ledger's.
pub const CLOCK_MARGIN: Duration = Duration::from_secs(10 * 60);
const INFO_TIMEOUT: Duration = Duration::from_secs(5);

/// The days from the last payment that the last restore has kept until that restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostDays {
    first: String,
    restored_at: SystemTime,
}

impl LostDays {
    /// Asks the ledger. Returns none if it was never restored, or does not know the institution.
    pub async fn ask(client: &Client, institution: &str) -> Result<Option<LostDays>, GatewayError> {
        let lost_after = match client.lost_after(institution).await {
            Ok(read) => read.value,
            Err(client::Error::Absent { .. } | client::Error::Malformed { .. }) => None,
            Err(error) => return Err(error.into()),
        };
        let Some(lost_after) = lost_after else { return Ok(None) };
        // The machine that has restored it may have had a wrong clock.
        let restored_at = restored_at(client).await.ok_or(GatewayError::NotSent)?.max(lost_after);
        Ok(Some(LostDays { first: clock::date(at_platform(lost_after)), restored_at }))
    }

    /// The day of the restore.
    pub fn last(&self) -> String {
        clock::date(self.restored_at)
    }

    /// True if a day of a platform is one of them.
    pub fn contains(&self, day: &str) -> bool {
        *self.first <= *day && *day <= *self.last()
    }
}

/// The earliest time that a platform's clock may show at a time of the ledger.
pub fn at_platform(time: SystemTime) -> SystemTime {
    time.max(UNIX_EPOCH + CLOCK_MARGIN) - CLOCK_MARGIN
}

/// Reads the time of the restore from the cluster's id, at the node that has answered last.
pub async fn restored_at(client: &Client) -> Option<SystemTime> {
    let mut node = ClusterClient::new(client.channel());
    let info = tokio::time::timeout(INFO_TIMEOUT, node.server_info(ServerInfoRequest {})).await.ok()?.ok()?;
    let (seconds, nanos) = Uuid::parse_str(&info.get_ref().cluster).ok()?.get_timestamp()?.to_unix();
    Some(UNIX_EPOCH + Duration::new(seconds, nanos))
}
