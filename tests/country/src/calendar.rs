//! The country's time, which jumps from one working day to the next.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};
use time::{Date, OffsetDateTime, UtcOffset};

/// The hour at which a working day begins.
const MORNING_HOUR: u8 = 9;

fn in_china(time: SystemTime) -> OffsetDateTime {
    OffsetDateTime::from(time).to_offset(UtcOffset::from_hms(8, 0, 0).expect("a valid offset"))
}

fn date_time(time: SystemTime) -> String {
    let time = in_china(time);
    format!("{} {:02}:{:02}:{:02}", time.date(), time.hour(), time.minute(), time.second())
}

/// The clock of all parties. It runs ahead of the machine's, so that certificates are valid from the first
/// day on.
#[derive(Clone, Debug, Default)]
pub struct Clock {
    lead_seconds: Arc<AtomicU64>,
}

impl Clock {
    pub fn lead(&self) -> Duration {
        Duration::from_secs(self.lead_seconds.load(Ordering::Relaxed))
    }

    /// True once it has jumped. Until then, it is the machine's clock.
    pub fn is_ahead(&self) -> bool {
        !self.lead().is_zero()
    }

    pub fn now(&self) -> SystemTime {
        SystemTime::now() + self.lead()
    }

    pub fn today(&self) -> Date {
        in_china(self.now()).date()
    }

    /// The time as platforms write it: "2026-11-23 10:15:30".
    pub fn date_time(&self) -> String {
        date_time(self.now())
    }

    /// Jumps to the morning of a later day.
    pub fn jump_to(&self, day: Date) {
        let now = in_china(SystemTime::now());
        let morning = day.with_hms(MORNING_HOUR, 0, 0).expect("a valid time").assume_offset(now.offset());
        let lead = u64::try_from((morning - now).whole_seconds()).expect("the day lies ahead");
        self.lead_seconds.store(lead, Ordering::Relaxed);
    }
}

pub fn add_days(day: Date, days: i64) -> Date {
    day + time::Duration::days(days)
}

/// The same day of a later month. It is at most the 28th.
pub fn add_months(day: Date, months: u8) -> Date {
    add_days((0..months).fold(day, |day, _| first_of_next_month(day)), i64::from(day.day()) - 1)
}

pub fn first_of_month(day: Date) -> Date {
    day.replace_day(1).expect("every month has a first day")
}

pub fn first_of_next_month(day: Date) -> Date {
    first_of_month(add_days(first_of_month(day), 31))
}

/// The month of a day: "2026-11".
pub fn month(day: Date) -> String {
    format!("{}-{:02}", day.year(), u8::from(day.month()))
}

/// The beginning of a day, as transactions have it.
pub fn midnight(day: Date) -> String {
    format!("{day}T00:00:00+08:00")
}

/// The beginning of a second, as transactions have it.
pub fn timestamp(time: SystemTime) -> String {
    format!("{}+08:00", date_time(time).replace(' ', "T"))
}
