//! Fakes the restore times in reply headers, to simulate delays of hours that a check cannot wait for.

use super::cases::Case;
use client::v1::ReplyHeader;
use prost_types::Timestamp;
use std::time::{Duration, SystemTime};

const HOUR: Duration = Duration::from_secs(3_600);
/// The length of a long loss. It exceeds the eight hours between UTC and Beijing time.
const LONG_LOSS_DURATION: Duration = Duration::from_secs(9 * 3_600);
/// A platform's simulated clock lag, within the allowed five minutes.
const CLOCK_LAG: Duration = Duration::from_secs(240);
/// The simulated duration of the restore in `long-restore`. All later restores are shifted by it, too.
const SLOW_RESTORE_SECONDS: i64 = 7_200;

#[derive(Default)]
pub struct RestoreTimes {
    /// None keeps the ledger's real value.
    lost_after: Option<SystemTime>,
    delay_seconds: i64,
    /// The last header that was shown, and the last one before the latest restore.
    shown: ReplyHeader,
    before: ReplyHeader,
}

impl RestoreTimes {
    pub fn begin(&mut self, case: Case, now: SystemTime) {
        self.before = self.shown;
        self.lost_after = match case {
            Case::LongRestore => Some(now - LONG_LOSS_DURATION),
            Case::KeptBill => Some(now + HOUR),
            Case::SlowClock => Some(now + CLOCK_LAG),
            _ => None,
        };
        if matches!(case, Case::LongRestore | Case::KeptBill) {
            self.delay_seconds = self.delay_seconds.max(SLOW_RESTORE_SECONDS);
        }
        // Real restores never fall into one second, so a platform may store whole seconds.
        self.delay_seconds += 1;
    }

    pub fn show(&mut self, header: &mut ReplyHeader) {
        if let Some(restored_at) = &mut header.restored_at {
            restored_at.seconds += self.delay_seconds;
            // The ledger's times have milliseconds.
            let in_ms = |time: Timestamp| Timestamp { nanos: time.nanos / 1_000_000 * 1_000_000, ..time };
            header.lost_after = self.lost_after.map(|time| in_ms(time.into())).or(header.lost_after);
        }
        self.shown = *header;
    }

    pub fn write_previous_to_header(&self, header: &mut ReplyHeader) {
        header.restored_at = self.before.restored_at;
        header.lost_after = self.before.lost_after;
    }
}
