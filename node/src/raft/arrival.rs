//! The progress of a snapshot that arrives from the leader.

use crate::raft::clocks::duration;
use parking_lot::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// The time after which a snapshot does not arrive any more.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// The snapshot that arrives, if one does.
#[derive(Debug, Default)]
pub(crate) struct Arrival {
    progress: Mutex<Option<Progress>>,
    /// The number of [`Reading`]s.
    readings: AtomicUsize,
}

/// A snapshot is being verified or installed for as long as this lives. With a large ledger, that takes hours.
pub(crate) struct Reading<'a>(&'a Arrival);

impl Drop for Reading<'_> {
    fn drop(&mut self) {
        self.0.readings.fetch_sub(1, Ordering::Relaxed);
    }
}

#[derive(Clone, Copy, Debug)]
struct Progress {
    total: u64,
    /// The bytes that had arrived when this part of the transfer began, and when that was.
    first: (u64, Instant),
    /// The bytes that have arrived, and when the last ones came.
    last: (u64, Instant),
}

impl Arrival {
    /// Records that so many of all bytes have arrived.
    pub fn reached(&self, received: u64, total: u64) {
        let now = (received, Instant::now());
        let mut progress = self.progress.lock();
        let goes_on = progress.filter(|known| known.total == total && known.last.1.elapsed() < SILENCE_MAX);
        *progress = Some(Progress { total, first: goes_on.map_or(now, |known| known.first), last: now });
    }

    /// Records that the snapshot is being read.
    pub fn reading(&self) -> Reading<'_> {
        self.readings.fetch_add(1, Ordering::Relaxed);
        Reading(self)
    }

    /// True while a snapshot is being verified or installed.
    pub fn is_read(&self) -> bool {
        self.readings.load(Ordering::Relaxed) > 0
    }

    /// Records that the snapshot is installed, or of no use.
    pub fn ended(&self) {
        *self.progress.lock() = None;
    }

    /// Describes the progress. None if no snapshot arrives.
    pub fn describe(&self) -> Option<String> {
        const READ: &str = "a copy of the ledger has arrived and is being read";
        if self.is_read() {
            return Some(READ.into());
        }
        let Progress { total, first, last } =
            (*self.progress.lock()).filter(|known| known.last.1.elapsed() < SILENCE_MAX)?;
        let percent = last.0 * 100 / total.max(1);
        let came = last.0 - first.0;
        let took = last.1.duration_since(first.1);
        Some(match came {
            _ if last.0 == total => READ.into(),
            0 => format!("a copy of the ledger arrives: {percent} %"),
            _ => {
                let left_ms = took.as_millis() * u128::from(total - last.0) / u128::from(came);
                format!("a copy of the ledger arrives: {percent} %, {} left", duration(left_ms as u64))
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_rest_takes_as_long_as_the_bytes_so_far_let_expect() {
        let arrival = Arrival::default();
        let told = || arrival.describe().unwrap_or_default();
        assert_eq!(told(), "");
        arrival.reached(500, 1_000);
        assert_eq!(told(), "a copy of the ledger arrives: 50 %");
        tokio::time::advance(Duration::from_secs(30)).await;
        arrival.reached(600, 1_000);
        assert_eq!(told(), "a copy of the ledger arrives: 60 %, 2 minutes left");
        tokio::time::advance(SILENCE_MAX).await;
        assert_eq!(told(), "", "the line is broken");
        arrival.reached(1_000, 1_000);
        assert_eq!(told(), "a copy of the ledger has arrived and is being read");
        let reading = arrival.reading();
        tokio::time::advance(100 * SILENCE_MAX).await;
        assert_eq!(told(), "a copy of the ledger has arrived and is being read");
        drop(reading);
        arrival.ended();
        assert_eq!(told(), "");
    }
}
