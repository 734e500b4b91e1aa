//! Warns if the ledger keeps accounts that the platform spends from, too.
//!
//! The platform takes a patient's own money from its own book. If the ledger has the same balance, relatives spend it
//! a second time. Treatment never waits for aid, so the gateway goes on, and repeats its warning.

use client::Client;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::Notify;

/// The time between two checks.
const CHECK_INTERVAL: Duration = Duration::from_secs(600);

/// The provinces of the institutions that use this gateway.
#[derive(Debug, Default)]
pub struct DoubleSpendingCheck {
    provinces: Mutex<BTreeSet<String>>,
    added: Notify,
}

impl DoubleSpendingCheck {
    /// Adds an institution's province. The code begins with a letter and the two digits of its province.
    pub fn add_institution(&self, institution: &str) {
        let province = institution.get(1..3).filter(|code| code.bytes().all(|byte| byte.is_ascii_digit()));
        if province.is_some_and(|province| self.provinces.lock().insert(province.to_owned())) {
            self.added.notify_one();
        }
    }

    /// Checks each new province at once, and all of them from time to time. Never ends.
    pub async fn warn(&self, client: &Client) {
        loop {
            tokio::time::timeout(CHECK_INTERVAL, self.added.notified()).await.ok();
            let provinces = self.provinces.lock().clone();
            for province in provinces {
                // A ledger that cannot be reached pays nothing.
                if client.province(&province).await.is_ok_and(|found| !found.value.accounts_outside) {
                    tracing::warn!(%province, "money can be spent twice: the platform pays from this province's personal accounts, and the ledger keeps them, too; see docs/go-live.md");
                }
            }
        }
    }
}
