//! The timeout of reads from the ledger. Like a circuit breaker, it fails fast while the ledger cannot be
//! reached.

use crate::error::GatewayError;
use parking_lot::Mutex;
use std::time::{Duration, Instant};

/// The usual timeout. Hospitals are waiting, and the election of a new leader takes less.
pub const LEDGER_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout while the ledger cannot be reached. An answer usually takes a few milliseconds.
pub const FAIL_FAST_TIMEOUT: Duration = Duration::from_millis(300);
/// While the ledger is unreachable, one request per interval still gets the usual timeout, as a probe.
const FULL_WAIT_INTERVAL: Duration = Duration::from_secs(10);

/// Chooses between the two timeouts.
#[derive(Debug, Default)]
pub struct ReadTimeout {
    /// The time of the last long wait. None while the ledger can be reached.
    last_full_wait: Mutex<Option<Instant>>,
}

impl ReadTimeout {
    /// The timeout for the next request.
    pub fn get(&self) -> Duration {
        let mut last_full_wait = self.last_full_wait.lock();
        match *last_full_wait {
            Some(waited) if waited.elapsed() < FULL_WAIT_INTERVAL => FAIL_FAST_TIMEOUT,
            Some(_) => {
                *last_full_wait = Some(Instant::now());
                LEDGER_TIMEOUT
            }
            None => LEDGER_TIMEOUT,
        }
    }

    /// Notes whether a call has reached the ledger.
    pub fn record<T>(&self, result: &Result<T, GatewayError>) {
        if result.as_ref().is_err_and(GatewayError::is_unreachable) {
            self.record_unreachable()
        } else {
            self.record_reachable()
        }
    }

    /// Returns to the usual timeout.
    fn record_reachable(&self) {
        *self.last_full_wait.lock() = None;
    }

    /// Switches to the short timeout, unless that is in force already.
    fn record_unreachable(&self) {
        self.last_full_wait.lock().get_or_insert_with(Instant::now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_some_patients_wait_for_a_lost_ledger() {
        let timeout = ReadTimeout::default();
        assert_eq!([timeout.get(), timeout.get()], [LEDGER_TIMEOUT; 2]);
        timeout.record_unreachable();
        assert_eq!([timeout.get(), timeout.get()], [FAIL_FAST_TIMEOUT; 2]);
        *timeout.last_full_wait.lock() = Instant::now().checked_sub(3 * LEDGER_TIMEOUT);
        assert_eq!([timeout.get(), timeout.get()], [LEDGER_TIMEOUT, FAIL_FAST_TIMEOUT]);
        timeout.record_reachable();
        assert_eq!(timeout.get(), LEDGER_TIMEOUT);
    }
}
