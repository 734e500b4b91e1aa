//! Compares a pseudonymisation key with those that the ledger has recorded. A wrong key yields ids that match
//! nobody.

use client::{Client, Error, KeyStatus};
use identity::PersonKey;
use program::tr;
use program::{CliError, Exit};

/// The reason why a key must not be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyFault {
    /// The national agency has recorded no key yet.
    NoneRecorded,
    /// The ledger has only other keys.
    Other,
}

/// Asks the ledger about a key. A ledger below rule level 9 knows no keys, and finds no fault.
///
/// # Errors
/// The nodes do not answer, or refuse the reader.
pub async fn fault_of(key: &PersonKey, client: &Client) -> Result<Option<KeyFault>, Error> {
    Ok(match client.key_status(&key.fingerprint()).await? {
        KeyStatus::Recorded | KeyStatus::NotRequired => None,
        KeyStatus::NoneRecorded => Some(KeyFault::NoneRecorded),
        KeyStatus::Foreign => Some(KeyFault::Other),
    })
}

impl From<KeyFault> for CliError {
    fn from(fault: KeyFault) -> CliError {
        match fault {
            KeyFault::NoneRecorded => CliError::new(
                Exit::Differs,
                tr!("the ledger has no pseudonymisation key to compare yours with"),
            )
            .next(tr!("the national agency records its key: gongji scheme key FILE")),
            KeyFault::Other => {
                CliError::new(Exit::Differs, tr!("the pseudonymisation key is not the ledger's"))
                    .because(tr!("under this key, the ledger would know nobody"))
                    .next(tr!("get the key that is in use from the national agency"))
            }
        }
    }
}
