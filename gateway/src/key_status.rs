//! Compares a pseudonymisation key with the fingerprints in the ledger.

use crate::error::is_unknown_query;
use client::Client;
use identity::PersonKey;

/// What the ledger says about a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyStatus {
    /// The ledger has its fingerprint.
    Recorded,
    /// The ledger has the fingerprints of other keys only.
    Foreign,
    /// The national agency has yet to record a key.
    NoneRecorded,
    /// The rules in force are older than level 9, and know no fingerprints.
    NotRequired,
}

impl KeyStatus {
    /// Asks the ledger.
    ///
    /// # Errors
    /// No node answers this certificate.
    pub async fn ask(client: &Client, key: &PersonKey) -> Result<KeyStatus, client::Error> {
        let keys = match client.person_keys().await {
            Err(error) if is_unknown_query(&error) => return Ok(KeyStatus::NotRequired),
            read => read?.value,
        };
        Ok(if keys.fingerprints.contains(&key.fingerprint()) {
            KeyStatus::Recorded
        } else if !keys.fingerprints.is_empty() {
            KeyStatus::Foreign
        } else if keys.is_required {
            KeyStatus::NoneRecorded
        } else {
            KeyStatus::NotRequired
        })
    }
}
