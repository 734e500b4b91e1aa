//! The moments at which calls are due, at a fixed rate.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// An open-loop schedule that all callers share. It never shifts: calls that a stall has delayed are
/// sent as soon as callers are free.
#[derive(Debug)]
pub struct Schedule {
    started: Instant,
    /// Transactions a second.
    rate: u32,
    /// Transactions per call.
    batch: u64,
    /// The transactions of the whole schedule.
    total: u64,
    /// The transactions that callers have taken.
    taken: AtomicU64,
}

impl Schedule {
    /// A schedule that begins now.
    pub fn new(rate: u32, batch: usize, duration: Duration) -> Schedule {
        let total = (duration * rate).as_secs();
        Schedule { started: Instant::now(), rate, batch: batch as u64, total, taken: AtomicU64::new(0) }
    }

    /// Takes the next call, and returns the moment at which it is due. Returns none at the end.
    fn take(&self) -> Option<Instant> {
        let taken = self.taken.fetch_add(self.batch, Ordering::Relaxed);
        (taken < self.total).then(|| self.started + Duration::from_secs(taken) / self.rate)
    }

    /// Takes the next call, and waits until it is due. Returns that moment, or none at the end.
    pub async fn next(&self) -> Option<Instant> {
        let due = self.take()?;
        if due > Instant::now() {
            tokio::time::sleep_until(due.into()).await;
        }
        Some(due)
    }

    /// The transactions that no caller has taken.
    pub fn remaining(&self) -> u64 {
        self.total.saturating_sub(self.taken.load(Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_pause_does_not_move_the_schedule() {
        let started = Instant::now() - Duration::from_secs(3);
        let schedule = Schedule { started, ..Schedule::new(20, 10, Duration::from_secs(2)) };
        for (ms, remaining) in [(0, 30), (500, 20), (1_000, 10), (1_500, 0)] {
            assert_eq!(schedule.next().await, Some(started + Duration::from_millis(ms)));
            assert_eq!(schedule.remaining(), remaining);
        }
        assert_eq!((schedule.next().await, schedule.remaining()), (None, 0));
    }
}
