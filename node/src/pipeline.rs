//! A pipeline limits the round trips ("rounds") of one kind that are in flight: the log entries of a lane, or
//! the requests for a read index.
//!
//! Requests that arrive meanwhile share the next round. One or two rounds keep nearby nodes with fast disks
//! busy. Between provinces or on slow disks, a caller would wait for an earlier round, and then again for its
//! own. So while latency is high, extra rounds may begin at short intervals.

use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

/// The maximum number of extra rounds. A follower accepts 64 messages before it has to answer one.
const MAX_EXTRA_ROUNDS: usize = 24;
/// The latency from which extra rounds are allowed.
const SLOW_LATENCY: Duration = Duration::from_millis(20);
/// The shortest delay before an extra round. Each round costs every voter a message, and each entry a sync.
const MIN_EXTRA_ROUND_DELAY: Duration = Duration::from_millis(8);
/// The nth extra round waits for n times the latency, divided by this. So the first ones start quickly, and
/// no load uses them all up before the oldest has ended.
const PACING_DIVISOR: u32 = 256;

/// The rounds in flight.
pub(crate) struct Pipeline {
    usual: Arc<Semaphore>,
    extra: Arc<Semaphore>,
    /// The latency of the last round that has ended.
    latency: Arc<Mutex<Duration>>,
}

/// The place of one round in the pipeline. Dropping it frees the place.
pub(crate) struct Slot {
    _permit: OwnedSemaphorePermit,
    latency: Arc<Mutex<Duration>>,
}

impl Pipeline {
    /// A pipeline that never has more than this number of rounds.
    pub(crate) fn fixed(rounds: usize) -> Pipeline {
        Pipeline { extra: Arc::new(Semaphore::new(0)), ..Pipeline::adaptive(rounds) }
    }

    /// A pipeline that allows extra rounds while latency is high.
    pub(crate) fn adaptive(usual_rounds: usize) -> Pipeline {
        Pipeline {
            usual: Arc::new(Semaphore::new(usual_rounds)),
            extra: Arc::new(Semaphore::new(MAX_EXTRA_ROUNDS)),
            latency: Arc::default(),
        }
    }

    /// Waits until one more round may be in flight.
    pub(crate) async fn reserve(&self) -> Slot {
        let permit = tokio::select! {
            biased;
            permit = acquire(&self.usual) => permit,
            permit = self.extra_permit() => permit,
        };
        Slot { _permit: permit, latency: self.latency.clone() }
    }

    async fn extra_permit(&self) -> OwnedSemaphorePermit {
        let latency = *self.latency.lock();
        if latency < SLOW_LATENCY {
            return std::future::pending().await;
        }
        let permit = acquire(&self.extra).await;
        let taken = MAX_EXTRA_ROUNDS - self.extra.available_permits();
        tokio::time::sleep(MIN_EXTRA_ROUND_DELAY.max(latency * taken as u32 / PACING_DIVISOR)).await;
        permit
    }
}

impl Slot {
    /// Frees the slot of a finished round, successful or not, and records its latency.
    pub(crate) fn release(self, begun_at: Instant) {
        *self.latency.lock() = begun_at.elapsed();
    }
}

async fn acquire(permits: &Arc<Semaphore>) -> OwnedSemaphorePermit {
    permits.clone().acquire_owned().await.expect("nobody closes the semaphore")
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::{advance, timeout_at};

    /// The number of rounds that begin while one takes this long.
    async fn rounds_in_flight(pipeline: Pipeline, latency: Duration) -> usize {
        let begun_at = Instant::now();
        advance(latency).await;
        pipeline.reserve().await.release(begun_at);

        let deadline = Instant::now() + latency;
        let mut slots = Vec::new();
        while let Ok(slot) = timeout_at(deadline, pipeline.reserve()).await {
            slots.push(slot);
        }
        slots.len()
    }

    #[tokio::test(start_paused = true)]
    async fn only_long_rounds_of_an_adaptive_pipeline_are_followed_by_further_ones() {
        let slow_disks = Duration::from_secs(2);
        assert_eq!(rounds_in_flight(Pipeline::adaptive(2), SLOW_LATENCY / 2).await, 2);
        assert_eq!(rounds_in_flight(Pipeline::fixed(2), slow_disks).await, 2);
        let rounds = rounds_in_flight(Pipeline::adaptive(2), slow_disks).await;
        assert!((16..2 + MAX_EXTRA_ROUNDS).contains(&rounds), "{rounds}");
    }

    #[tokio::test(start_paused = true)]
    async fn between_provinces_a_round_begins_at_each_interval() {
        let round_trips = MIN_EXTRA_ROUND_DELAY * 15 / 2;
        assert_eq!(rounds_in_flight(Pipeline::adaptive(1), round_trips).await, 1 + 7);
    }
}
