//! The days whose payments a restore may have lost. Their rows are [entered again](crate::reentry) on later
//! days of the ledger.

use crate::clock;
use crate::error::GatewayError;
use crate::ids;
use client::Client;
use client::v1::Restore;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The time by which a platform's clock may be behind the ledger's.
pub const CLOCK_MARGIN: Duration = Duration::from_secs(10 * 60);

/// The days from the last payment that the last restore has kept until that restore.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LostDays {
    lost_after: SystemTime,
    restored_at: SystemTime,
    /// True until the institution's sums agree, and its province has entered all else that was lost.
    pub is_catching_up: bool,
}

impl LostDays {
    /// Asks the ledger. Returns none if it was never restored.
    pub async fn ask(client: &Client, institution: &str) -> Result<Option<LostDays>, GatewayError> {
        let restore = match client.restore_for(institution).await {
            // No institution has such a code.
            Err(client::Error::Malformed { .. }) => return Ok(None),
            read => read?.value,
        };
        Ok(restore.map(|restore| {
            let [restored_at, lost_after] = times(&restore);
            LostDays {
                lost_after,
                // The machine that has restored it may have had a wrong clock.
                restored_at: restored_at.max(lost_after),
                is_catching_up: restore.awaits_file
                    || restore.catching_up.iter().any(|code| Some(&**code) == ids::province(institution)),
            }
        }))
    }

    /// The day of the restore.
    pub fn last(&self) -> String {
        clock::date(self.restored_at)
    }

    /// True if any of `days`, which are dates by the platform's clock, is a lost day.
    pub fn overlaps(&self, days: &[String]) -> bool {
        let lost = clock::date(earliest_platform_time(self.lost_after))..=self.last();
        days.iter().any(|day| lost.contains(day))
    }
}

/// The time of a restore, and the time after which it has lost payments.
pub fn times(restore: &Restore) -> [SystemTime; 2] {
    [restore.restored_at, restore.lost_after]
        .map(|time| time.and_then(|time| time.try_into().ok()).unwrap_or(UNIX_EPOCH))
}

/// The earliest time that a platform's clock may show when the ledger's clock shows `time`.
pub fn earliest_platform_time(time: SystemTime) -> SystemTime {
    time.max(UNIX_EPOCH + CLOCK_MARGIN) - CLOCK_MARGIN
}
