//! The pipeline of a lane: limits its log entries in flight.
//!
//! Two entries keep a sound cluster busy. On slow disks, a transaction would wait for one of them to be decided, and then
//! again for the syncs, on a follower and on the leader. So a lane whose entries take long may have more in flight,
//! which share their syncs.

use super::lanes::Lane;
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

/// The number of entries that may always be in flight. Measured with 256 callers on two cores: 29.2, 31.1, 29.7 and
/// 29.2 thousand transactions a second with 1, 2, 4 and 8.
const USUAL_ENTRIES: usize = 2;
/// The maximum number of further entries. A follower takes 64 messages before it has to answer one.
const MAX_EXTRA_ENTRIES: usize = 24;
/// The latency from which a lane may have further entries.
const SLOW_LATENCY: Duration = Duration::from_millis(200);
/// The nth further entry waits for n times the latency, divided by this. The first ones follow quickly, and under any
/// load some are left until the oldest is decided.
const PACING_DIVISOR: u32 = 256;

/// The entries of a lane in flight.
pub(super) struct Pipeline {
    usual: Arc<Semaphore>,
    extra: Arc<Semaphore>,
    /// The latency of the last entry that was decided.
    latency: Arc<Mutex<Duration>>,
}

/// The place of one entry in the pipeline. Dropping it frees the place.
pub(super) struct Slot {
    _permit: OwnedSemaphorePermit,
    latency: Arc<Mutex<Duration>>,
}

impl Pipeline {
    pub(super) fn new(lane: Lane) -> Pipeline {
        // Payments wait for all bulk entries in flight.
        let extra = if lane == Lane::Bulk { 0 } else { MAX_EXTRA_ENTRIES };
        Pipeline {
            usual: Arc::new(Semaphore::new(USUAL_ENTRIES)),
            extra: Arc::new(Semaphore::new(extra)),
            latency: Arc::default(),
        }
    }

    /// Waits until one more entry may be in flight.
    pub(super) async fn reserve(&self) -> Slot {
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
        let taken = MAX_EXTRA_ENTRIES - self.extra.available_permits();
        tokio::time::sleep(latency * taken as u32 / PACING_DIVISOR).await;
        permit
    }
}

impl Slot {
    /// Frees the place of an entry that has been decided, or has failed, after it was begun at this moment.
    pub(super) fn release(self, begun_at: Instant) {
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

    /// The number of entries that a lane begins while one takes this long.
    async fn entries_in_flight(lane: Lane, latency: Duration) -> usize {
        let pipeline = Pipeline::new(lane);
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
    async fn only_short_messages_in_a_slow_cluster_get_further_entries() {
        let slow = Duration::from_secs(2);
        assert_eq!(entries_in_flight(Lane::Payment, SLOW_LATENCY / 2).await, USUAL_ENTRIES);
        assert_eq!(entries_in_flight(Lane::Bulk, slow).await, USUAL_ENTRIES);
        let entries = entries_in_flight(Lane::Payment, slow).await;
        assert!((16..USUAL_ENTRIES + MAX_EXTRA_ENTRIES).contains(&entries), "{entries}");
    }
}
