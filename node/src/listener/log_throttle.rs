//! Limits how often the same event is logged.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

/// The minimum interval between two log lines about the same event.
const LOG_INTERVAL: Duration = Duration::from_secs(60);
/// The maximum number of pairs of address and reason that are counted separately. Further ones share a
/// counter.
const MAX_TRACKED_KEYS: usize = 1_024;

/// Counts repeated events, so that they are logged once a minute only.
#[derive(Default)]
pub(crate) struct LogThrottle {
    /// The number of all events.
    pub total: u64,
    count: u64,
    last_logged: Option<Instant>,
}

impl LogThrottle {
    /// Counts an event. Returns the number of events since the last log line if it is time for the next one.
    pub(crate) fn record(&mut self) -> Option<u64> {
        self.total += 1;
        self.count += 1;
        if self.is_suppressing() {
            return None;
        }
        self.last_logged = Some(Instant::now());
        Some(std::mem::take(&mut self.count))
    }

    fn is_suppressing(&self) -> bool {
        self.last_logged.is_some_and(|at| at.elapsed() < LOG_INTERVAL)
    }
}

/// Counts refused connections by their address and the reason. So a client that is refused all the time does
/// not hide the others.
#[derive(Default)]
pub(super) struct RefusalThrottle {
    by_key: HashMap<(IpAddr, String), LogThrottle>,
    overflow: LogThrottle,
}

impl RefusalThrottle {
    /// Counts a refused connection. Returns the number of them if it is time for a log line.
    pub(super) fn record(&mut self, from: IpAddr, reason: &str) -> Option<u64> {
        let key = (from, reason.to_owned());
        if self.by_key.len() >= MAX_TRACKED_KEYS && !self.by_key.contains_key(&key) {
            self.by_key.retain(|_, throttle| throttle.is_suppressing());
            if self.by_key.len() >= MAX_TRACKED_KEYS {
                return self.overflow.record();
            }
        }
        self.by_key.entry(key).or_default().record()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_and_reason_has_its_own_line() {
        let mut refusals = RefusalThrottle::default();
        let address = |last: u32| IpAddr::from((0xc000_0200_u32 + last).to_be_bytes());
        assert_eq!(refusals.record(address(1), "a strange certificate"), Some(1));
        assert_eq!(refusals.record(address(1), "a strange certificate"), None);
        assert_eq!(refusals.record(address(1), "an expired certificate"), Some(1));
        assert_eq!(refusals.record(address(2), "a strange certificate"), Some(1));
        let logged = (3..2 * MAX_TRACKED_KEYS as u32)
            .filter_map(|last| refusals.record(address(last), "no certificate"));
        assert_eq!(logged.count(), MAX_TRACKED_KEYS - 3 + 1, "a crowd fills neither the log nor the memory");
    }
}
