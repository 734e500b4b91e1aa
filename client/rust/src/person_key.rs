//! Compares a pseudonymisation key with the fingerprints in the ledger.

use crate::connect::Client;
use crate::error::Error;
use proto::v1::Reason;

/// Whether the ledger has recorded a pseudonymisation key.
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

impl Client {
    /// Asks the ledger about the key with this fingerprint. A key that differs from the ledger's also raises
    /// an alert on the node that answers.
    pub async fn key_status(&self, fingerprint: &str) -> Result<KeyStatus, Error> {
        let keys = match self.with_person_key(fingerprint).person_keys().await {
            Err(Error::Rejected { reason: Some(Reason::WrongPersonKey), .. }) => {
                return Ok(KeyStatus::Foreign);
            }
            read => read?.value,
        };
        Ok(if keys.fingerprints.iter().any(|recorded| recorded == fingerprint) {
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
