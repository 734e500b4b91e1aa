//! Raises an alert if the ledger keeps accounts that the platform spends from, too.
//!
//! The platform takes a patient's own money from its own book. If the ledger has the same balance, relatives
//! spend it a second time, in any province. `--check` refuses that. A running gateway cannot prevent it, and
//! treatment must go on.

use crate::error::is_unsupported_query;
use crate::ids;
use client::Client;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::Notify;

const CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Tracks who keeps the accounts in each institution's province.
#[derive(Debug, Default)]
pub struct DoubleSpendingCheck {
    /// For each province, whether the ledger keeps its accounts.
    provinces: Mutex<BTreeMap<String, bool>>,
    added: Notify,
}

/// True if the ledger keeps a province's accounts. From rule level 9 on, it keeps none until the province has
/// chosen that.
pub async fn is_kept_by_ledger(client: &Client, province: &str) -> Result<bool, client::Error> {
    let found = match client.province(province).await {
        Err(client::Error::Absent { .. } | client::Error::Malformed { .. }) => return Ok(false),
        found => found?.value,
    };
    if found.accounts_outside {
        return Ok(false);
    }
    let needs_choice = match client.person_keys().await {
        Err(error) if is_unsupported_query(&error) => false,
        keys => keys?.value.is_required,
    };
    Ok(!needs_choice || found.keeping_versions.iter().any(|version| !version.outside))
}

impl DoubleSpendingCheck {
    /// Adds an institution's province.
    pub fn add_institution(&self, institution: &str) {
        let Some(province) = ids::province(institution) else { return };
        let mut provinces = self.provinces.lock();
        if !provinces.contains_key(province) {
            provinces.insert(province.to_owned(), false);
            self.added.notify_one();
        }
    }

    /// True if the ledger keeps the accounts of one of the provinces.
    pub fn is_possible(&self) -> bool {
        self.provinces.lock().values().any(|is_kept| *is_kept)
    }

    /// Checks each new province at once, and all of them from time to time. Never ends.
    pub async fn watch(&self, client: &Client) {
        loop {
            tokio::time::timeout(CHECK_INTERVAL, self.added.notified()).await.ok();
            let provinces = self.provinces.lock().clone();
            for (province, was_kept) in provinces {
                let Ok(is_kept) = is_kept_by_ledger(client, &province).await else { continue };
                if is_kept && !was_kept {
                    tracing::error!(%province, "money can be spent twice: the platform pays from this province's personal accounts, and the ledger keeps them, too; see docs/province/go-live.md");
                }
                self.provinces.lock().insert(province, is_kept);
            }
        }
    }
}
