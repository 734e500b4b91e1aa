//! Slows a checkpoint down while entries are applied, so that they do not wait for the CPU or the disk.

use parking_lot::Mutex;
use std::time::{Duration, Instant};

/// A checkpoint works for this time, and then pauses.
const WORK_SLICE_DURATION: Duration = Duration::from_millis(1);
const PAUSE_DURATION: Duration = Duration::from_millis(2);
/// A ledger without an entry for this time is idle.
const IDLE_AFTER: Duration = Duration::from_millis(50);

#[derive(Default)]
pub(crate) struct Pacer {
    /// When the last entry was applied. None disables pauses, as for an urgent checkpoint.
    last_entry: Mutex<Option<Instant>>,
    last_pause: Mutex<Option<Instant>>,
}

impl Pacer {
    pub(crate) fn note_entry(&self, is_checkpoint_urgent: bool) {
        *self.last_entry.lock() = (!is_checkpoint_urgent && !host::is_simulated()).then(Instant::now);
    }

    /// Pauses if it is time to. The ledger must not be locked.
    pub(super) fn pace(&self) {
        let is_busy = self.last_entry.lock().is_some_and(|time| time.elapsed() < IDLE_AFTER);
        if is_busy && self.last_pause.lock().is_none_or(|time| time.elapsed() >= WORK_SLICE_DURATION) {
            std::thread::sleep(PAUSE_DURATION);
            *self.last_pause.lock() = Some(Instant::now());
        }
    }
}
