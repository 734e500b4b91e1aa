//! Spaces out the calls to a book that has a rate limit.

use parking_lot::Mutex;
use std::time::Duration;

const MIN_INTERVAL: Duration = Duration::from_millis(1);
const MAX_INTERVAL: Duration = Duration::from_secs(1);
/// The factors for the interval. They balance when about one call in ten is turned away.
const SLOW_DOWN_FACTOR: f64 = 1.1;
const SPEED_UP_FACTOR: f64 = 0.99;

#[derive(Default)]
pub struct Throttle {
    /// The time between two calls. Below the minimum, nobody waits.
    interval: Mutex<Duration>,
    turn: tokio::sync::Mutex<()>,
}

impl Throttle {
    /// Waits until the next call may begin.
    pub async fn wait(&self) {
        if *self.interval.lock() >= MIN_INTERVAL {
            let _turn = self.turn.lock().await;
            let interval = *self.interval.lock();
            tokio::time::sleep(interval).await;
        }
    }

    /// Notes that a call was turned away.
    pub fn slow_down(&self) {
        let mut interval = self.interval.lock();
        *interval = interval.mul_f64(SLOW_DOWN_FACTOR).clamp(MIN_INTERVAL, MAX_INTERVAL);
    }

    /// Notes that a call was admitted.
    pub fn speed_up(&self) {
        let mut interval = self.interval.lock();
        *interval = interval.mul_f64(SPEED_UP_FACTOR);
    }
}
