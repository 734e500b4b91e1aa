//! Watches whether the ledger has the gateway's pseudonymisation key.
//!
//! With another key, the gateway finds no patient in the ledger, and would take all of them for patients
//! without donors.

use crate::error::GatewayError;
use client::{Client, KeyStatus};
use identity::PersonKey;
use parking_lot::Mutex;
use std::time::Duration;

/// The time between two checks.
pub const KEY_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The timeout of a check. Hospitals wait for the first one.
pub const KEY_CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// The ledger's last answer about the key. None before the first one.
#[derive(Debug, Default)]
pub struct KeyCheck(Mutex<Option<KeyStatus>>);

impl KeyCheck {
    pub fn status(&self) -> Option<KeyStatus> {
        *self.0.lock()
    }

    pub fn is_foreign(&self) -> bool {
        self.status() == Some(KeyStatus::Foreign)
    }

    /// Asks the ledger, and logs a change. Without an answer, the last one holds.
    pub async fn refresh(&self, client: &Client, key: &PersonKey) {
        let Ok(status) = client.key_status(&key.fingerprint()).await else { return };
        if self.0.lock().replace(status) == Some(status) {
            return;
        }
        match status {
            KeyStatus::Recorded => tracing::info!("the ledger has the key of person_key_file"),
            KeyStatus::Foreign => tracing::error!(
                "the ledger has another key than person_key_file, so bills pass without aid; install the key that is in force, and restart"
            ),
            KeyStatus::NoneRecorded => tracing::warn!(
                "person_key_file is not checked until the national agency has run `gongji scheme key`"
            ),
            KeyStatus::NotRequired => {}
        }
    }
}

/// The error for cancelling a settlement with aid while the gateway's key differs from the ledger's.
pub fn cancellation_needs_key() -> GatewayError {
    GatewayError::refused(
        "网关的人员密钥与共济账本不一致，含共济支付的结算暂不能撤销，本次未办理，请联系经办机构",
    )
}
