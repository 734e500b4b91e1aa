//! Serializes the messages about one patient, with a lock for each.
//!
//! A hospital may send a message again, or reverse it, while the first copy is in flight. The platform may
//! then decide them in another order than the ledger, and one would undo what another has done.

use crate::error::GatewayError;
use crate::message::Request;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OwnedMutexGuard;

/// The timeout of the wait for earlier messages. Most programs of hospitals wait for a minute.
const LOCK_TIMEOUT: Duration = Duration::from_secs(55);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PatientKey {
    institution: String,
    psn_no: String,
}

/// The locks of the patients whose messages are being answered.
#[derive(Debug, Default)]
pub struct PatientLocks(Mutex<BTreeMap<PatientKey, Arc<tokio::sync::Mutex<()>>>>);

impl PatientLocks {
    /// Waits until all earlier messages about the patient are answered. Later ones wait until the guard is
    /// dropped.
    pub async fn lock(&self, request: &Request) -> Result<OwnedMutexGuard<()>, GatewayError> {
        let data = request.input(&["data", "druginfo"]).unwrap_or_default();
        let patient = PatientKey {
            institution: request.institution.clone(),
            psn_no: data.text("psn_no").unwrap_or_default(),
        };
        let lock = {
            let mut all = self.0.lock();
            // Nobody holds or awaits a lock that only this map has.
            all.retain(|_, lock| Arc::strong_count(lock) > 1);
            all.entry(patient).or_default().clone()
        };
        tokio::time::timeout(LOCK_TIMEOUT, lock.lock_owned()).await.map_err(|_| GatewayError::Unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn one_message_about_a_patient_is_answered_at_a_time() {
        let about = |institution: &str, psn_no: &str| {
            let head = format!(r#""infno":"2208","msgid":"M","fixmedins_code":"{institution}""#);
            let text = format!(r#"{{{head},"input":{{"data":{{"psn_no":"{psn_no}"}}}}}}"#);
            Request::read(&text).expect("a request")
        };
        let locks = PatientLocks::default();
        let request = about("H1", "1");
        let first = locks.lock(&request).await.expect("nobody is before");
        for other in [about("H1", "2"), about("H2", "1")] {
            locks.lock(&other).await.expect("another patient");
        }
        assert_eq!(locks.lock(&request).await.err(), Some(GatewayError::Unknown));
        drop(first);
        locks.lock(&request).await.expect("the first one is answered");
        assert_eq!(locks.0.lock().len(), 1, "the others are forgotten");
    }
}
