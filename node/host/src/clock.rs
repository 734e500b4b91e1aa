//! The time of day, and the clock of a node. No other module asks the system for the time.

use ledger::{Call, Caller, RequestId, Stamp, Transaction};
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};
use tokio::time::Instant;

/// The time of day.
pub fn time_of_day() -> SystemTime {
    SystemTime::now()
}

/// The time of day as a timestamp.
pub fn now() -> Stamp {
    let since_epoch = time_of_day().duration_since(UNIX_EPOCH).unwrap_or_default();
    Stamp(since_epoch.as_millis() as u64)
}

/// The clock that stamps entries when a node leads. Clones show the same time.
///
/// Usually, it shows the time of day. Tests can set it ahead or back.
#[derive(Clone, Debug, Default)]
pub struct Clock {
    offset_ms: Arc<AtomicI64>,
    /// The start of a simulated clock. From then on, the runtime counts the time.
    simulated_start: Option<(Stamp, Instant)>,
}

impl Clock {
    /// Creates a clock that shows a certain time now and follows the runtime's time.
    pub fn counting_from(stamp: Stamp) -> Clock {
        Clock { offset_ms: Arc::default(), simulated_start: Some((stamp, Instant::now())) }
    }

    /// Sets the clock ahead of the time of day by this many milliseconds, or behind it if negative.
    pub fn set_offset_ms(&self, ms: i64) {
        self.offset_ms.store(ms, Ordering::Relaxed);
    }

    /// The time for new entries.
    pub fn now(&self) -> Stamp {
        let now = match self.simulated_start {
            None => now(),
            Some((stamp, at)) => Stamp(stamp.0 + at.elapsed().as_millis() as u64),
        };
        Stamp(now.0.saturating_add_signed(self.offset_ms.load(Ordering::Relaxed)))
    }

    /// Creates a request id with the current time.
    pub fn request_id(&self) -> RequestId {
        request_id(self.now())
    }
}

/// Creates a request id for a transaction of the node itself.
pub fn request_id(at: Stamp) -> RequestId {
    let mut random_bytes = [0; 10];
    random_bytes[..8].copy_from_slice(&crate::random().to_le_bytes());
    random_bytes[8..].copy_from_slice(&crate::random().to_le_bytes()[..2]);
    RequestId(uuid::Builder::from_unix_timestamp_millis(at.0, &random_bytes).into_uuid().into_bytes())
}

/// Creates a transaction of the cluster itself, which nobody signs.
pub fn unsigned_transaction(at: Stamp, caller: Caller, call: Call) -> Transaction {
    Transaction { request: request_id(at), caller, not_after: None, signature: Vec::new(), call }
}

/// Creates a histogram of durations, with buckets from a quarter of a millisecond to eight seconds.
pub fn duration_histogram() -> Histogram {
    Histogram::new(exponential_buckets(0.000_25, 2.0, 16))
}
