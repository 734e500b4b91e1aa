//! The time that a patient waits for the ledger.

use parking_lot::Mutex;
use std::time::{Duration, Instant};

/// The most time for the ledger. Hospitals are waiting, and a new leader is elected in less.
pub const LEDGER_TIMEOUT: Duration = Duration::from_secs(5);
/// The most time while the ledger cannot be reached. An answer takes a few milliseconds.
const FAIL_FAST_TIMEOUT: Duration = Duration::from_millis(300);

/// While the ledger cannot be reached, one patient in a while waits for it, and all others go on at once.
#[derive(Debug, Default)]
pub struct ReadTimeout {
    /// The time of the last long wait. None while the ledger can be reached.
    last_full_wait: Mutex<Option<Instant>>,
}

impl ReadTimeout {
    /// The most time for reading from the ledger.
    pub fn get(&self) -> Duration {
        let mut last_full_wait = self.last_full_wait.lock();
        match *last_full_wait {
            Some(waited) if waited.elapsed() < 2 * LEDGER_TIMEOUT => FAIL_FAST_TIMEOUT,
            Some(_) => {
                *last_full_wait = Some(Instant::now());
                LEDGER_TIMEOUT
            }
            None => LEDGER_TIMEOUT,
        }
    }

    /// Notes if the ledger could be reached.
    pub fn record(&self, is_reached: bool) {
        let mut last_full_wait = self.last_full_wait.lock();
        *last_full_wait = if is_reached { None } else { last_full_wait.or_else(|| Some(Instant::now())) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_some_patients_wait_for_a_lost_ledger() {
        let timeout = ReadTimeout::default();
        assert_eq!([timeout.get(), timeout.get()], [LEDGER_TIMEOUT; 2]);
        timeout.record(false);
        assert_eq!([timeout.get(), timeout.get()], [FAIL_FAST_TIMEOUT; 2]);
        *timeout.last_full_wait.lock() = Instant::now().checked_sub(3 * LEDGER_TIMEOUT);
        assert_eq!([timeout.get(), timeout.get()], [LEDGER_TIMEOUT, FAIL_FAST_TIMEOUT]);
        timeout.record(true);
        assert_eq!(timeout.get(), LEDGER_TIMEOUT);
    }
}
