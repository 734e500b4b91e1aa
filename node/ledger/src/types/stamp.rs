//! Ledger time and the calendar. Days, months and years are those of +08:00, the only time zone.

use serde::{Deserialize, Serialize};

/// A moment of ledger time, in milliseconds since 1970-01-01 00:00 UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Stamp(pub u64);

/// A minute in milliseconds.
pub const MINUTE_MS: u64 = 60_000;
/// An hour in milliseconds.
pub const HOUR_MS: u64 = 3_600_000;
/// A day in milliseconds.
pub const DAY_MS: u64 = 24 * HOUR_MS;
/// The offset of +08:00, which has no daylight saving.
const UTC_OFFSET_MS: u64 = 8 * HOUR_MS;
/// The days of an era: the 400 years after which the Gregorian calendar repeats.
const DAYS_PER_ERA: u32 = 146_097;
/// The days from 0000-03-01, where the first era begins, to 1970-01-01.
const DAYS_BEFORE_EPOCH: u32 = 719_468;

impl Stamp {
    /// The moment `ms` milliseconds later, or the last possible moment.
    pub const fn plus_ms(self, ms: u64) -> Stamp {
        Stamp(self.0.saturating_add(ms))
    }

    /// The calendar month.
    pub const fn month(self) -> Month {
        self.day().month()
    }

    /// The calendar day.
    pub const fn day(self) -> Day {
        let days = self.0.saturating_add(UTC_OFFSET_MS) / DAY_MS;
        if days > Day::MAX.0 as u64 { Day::MAX } else { Day(days as u32) }
    }

    /// The minute of the day, from 0 to 1439.
    pub const fn minute(self) -> u16 {
        (self.0.saturating_add(UTC_OFFSET_MS) % DAY_MS / MINUTE_MS) as u16
    }

    /// The next moment at which it is this minute of the day.
    pub const fn next_at_minute(self, minute: u16) -> Stamp {
        let today = self.day().at_ms(minute as u64 * MINUTE_MS);
        if today.0 > self.0 { today } else { self.day().next().at_ms(minute as u64 * MINUTE_MS) }
    }

    /// The same date and time this many months later. A date beyond the end of that month overflows into the
    /// next one.
    pub fn plus_months(self, months: u8) -> Stamp {
        let day = self.day();
        let month = (0..months).fold(self.month(), |month, _| month.next());
        let ms_of_day = self.0.saturating_add(UTC_OFFSET_MS) - u64::from(day.0) * DAY_MS;
        Day(Day::first_of(month.year, month.month).0 + u32::from(day.civil().2) - 1).at_ms(ms_of_day)
    }

    /// The same date and time this many years later. 29 February becomes 1 March.
    pub const fn plus_years(self, years: u16) -> Stamp {
        let day = self.day();
        let (year, month, date) = day.civil();
        let start = Day::first_of(year.saturating_add(years), month).0;
        let ms_of_day = self.0.saturating_add(UTC_OFFSET_MS) - day.0 as u64 * DAY_MS;
        Day(start + date as u32 - 1).at_ms(ms_of_day)
    }
}

/// The log index and the time of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct At {
    /// The entry's log index.
    pub index: u64,
    /// The leader's clock. Ledger time is the larger of this and the last one, unless it is set back.
    pub stamp: Stamp,
}

/// A calendar day, counted from 1970-01-01.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Day(pub u32);

impl Day {
    /// 9999-12-31, the last day. Later moments belong to it, too.
    pub const MAX: Day = Day(2_932_896);

    /// The day with this date, if it exists.
    pub const fn new(year: u16, month: u8, date: u8) -> Option<Day> {
        if year < 1970 || year > 9_999 || month < 1 || month > 12 || date < 1 || date > 31 {
            return None;
        }
        let day = Day(Day::first_of(year, month).0 + date as u32 - 1);
        let (_, same_month, _) = day.civil();
        if same_month == month { Some(day) } else { None }
    }

    /// The first day of a month. This is Howard Hinnant's algorithm `days_from_civil`, whose years begin in
    /// March.
    const fn first_of(year: u16, month: u8) -> Day {
        let year = if month > 2 { year as u32 } else { year as u32 - 1 };
        let march_month = if month > 2 { month as u32 - 3 } else { month as u32 + 9 };
        let era = year / 400;
        let year_of_era = year % 400;
        let day_of_year = (153 * march_month + 2) / 5;
        let day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
        Day(era * DAYS_PER_ERA + day_of_era - DAYS_BEFORE_EPOCH)
    }

    /// The first moment of the day.
    pub const fn start(self) -> Stamp {
        self.at_ms(0)
    }

    /// The moment this many milliseconds after midnight, or 0 if that is before 1970.
    const fn at_ms(self, ms: u64) -> Stamp {
        Stamp((self.0 as u64 * DAY_MS).saturating_add(ms).saturating_sub(UTC_OFFSET_MS))
    }

    /// The day after.
    pub const fn next(self) -> Day {
        Day(self.0.saturating_add(1))
    }

    /// Its calendar month.
    pub const fn month(self) -> Month {
        let (year, month, _) = self.civil();
        Month { year, month }
    }

    /// The year, month and date in the Gregorian calendar.
    pub const fn civil(self) -> (u16, u8, u8) {
        civil(if self.0 > Day::MAX.0 { Day::MAX.0 } else { self.0 })
    }

    /// True on Saturdays and Sundays.
    pub const fn is_weekend(self) -> bool {
        // Weekdays count from Monday. 1970-01-01 was a Thursday.
        const THURSDAY: u32 = 3;
        const SATURDAY: u32 = 5;
        (self.0 + THURSDAY) % 7 >= SATURDAY
    }
}

/// A calendar month. Clearing happens once a month.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "RawMonth")]
pub struct Month {
    /// The year, for example 2026.
    pub year: u16,
    /// The month, from 1 to 12.
    pub month: u8,
}

/// The month of the default [`Stamp`].
impl Default for Month {
    fn default() -> Month {
        Stamp::default().month()
    }
}

impl Month {
    /// The month, if its number is from 1 to 12.
    pub const fn new(year: u16, month: u8) -> Option<Month> {
        if month >= 1 && month <= 12 { Some(Month { year, month }) } else { None }
    }

    /// The month after.
    pub const fn next(self) -> Month {
        match self.month {
            12 => Month { year: self.year.saturating_add(1), month: 1 },
            month => Month { year: self.year, month: month + 1 },
        }
    }

    /// The month before.
    pub const fn previous(self) -> Month {
        match self.month {
            1 => Month { year: self.year.saturating_sub(1), month: 12 },
            month => Month { year: self.year, month: month - 1 },
        }
    }

    /// The first moment of the month, or 0 if that is before 1970.
    pub const fn start(self) -> Stamp {
        if self.year < 1970 {
            return Stamp(0);
        }
        Day::first_of(self.year, self.month).start()
    }
}

/// A month as it is decoded, before it is checked.
#[derive(Deserialize)]
struct RawMonth {
    year: u16,
    month: u8,
}

impl TryFrom<RawMonth> for Month {
    type Error = &'static str;

    fn try_from(RawMonth { year, month }: RawMonth) -> Result<Month, &'static str> {
        Month::new(year, month).ok_or("not a month of the year")
    }
}

/// The year, month and date of a day. This is Howard Hinnant's algorithm `civil_from_days`.
const fn civil(days: u32) -> (u16, u8, u8) {
    let shifted = days + DAYS_BEFORE_EPOCH;
    let era = shifted / DAYS_PER_ERA;
    let day_of_era = shifted % DAYS_PER_ERA;
    let year_of_era = (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let march_month = (5 * day_of_year + 2) / 153;
    let date = day_of_year - (153 * march_month + 2) / 5 + 1;
    let month = if march_month < 10 { march_month + 3 } else { march_month - 9 };
    let year = year_of_era + era * 400 + if month <= 2 { 1 } else { 0 };
    (year as u16, month as u8, date as u8)
}
