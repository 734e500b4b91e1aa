//! Reads and writes times, days, months and years.

use super::{Problem, parse_exact_digits};
use ledger::{Day, Month, Stamp};
use prost_types::Timestamp;

/// The last second of the year 9999, the last one that a timestamp can express.
const MAX_TIMESTAMP_SECONDS: u64 = 253_402_300_799;

/// Reads a level of the rules.
pub fn parse_rule_level(number: u32) -> Result<u16, Problem> {
    u16::try_from(number).ok().filter(|level| *level > 0).ok_or("is no level of the rules")
}

/// Reads the year of a premium, a tariff or a calendar.
pub fn parse_year(number: u32) -> Result<u16, Problem> {
    let year = u16::try_from(number).ok().filter(|year| (2_000..=9_999).contains(year));
    year.ok_or("is not a year from 2000 to 9999")
}

/// Reads a month: "2026-10".
pub fn parse_month(text: &str) -> Result<Month, Problem> {
    const FORM: Problem = "is not a month, such as \"2026-10\"";
    if text.is_empty() {
        return Err("is empty");
    }
    let (year, month) = text.split_once('-').ok_or(FORM)?;
    let year = parse_exact_digits(year, 4, FORM)?;
    let month = parse_exact_digits(month, 2, FORM)?;
    let year = u16::try_from(year).map_err(|_| FORM)?;
    let month = u8::try_from(month).map_err(|_| FORM)?;
    Month::new(year, month).ok_or("is not a month: there are twelve in a year")
}

/// Writes a month.
pub fn format_month(month: Month) -> String {
    format!("{:04}-{:02}", month.year, month.month)
}

/// Reads a time. Fractions of a millisecond are dropped.
pub fn parse_stamp(seconds: i64, nanos: i32) -> Result<Stamp, Problem> {
    let seconds = u64::try_from(seconds).map_err(|_| "is before 1970")?;
    if seconds > MAX_TIMESTAMP_SECONDS {
        return Err("is after the year 9999");
    }
    match u32::try_from(nanos) {
        Ok(nanos) if nanos < 1_000_000_000 => Ok(Stamp(seconds * 1000 + u64::from(nanos / 1_000_000))),
        _ => Err("has nanoseconds outside 0 to 999999999"),
    }
}

/// Writes a time. A time after the year 9999 is written as the last possible one.
pub fn stamp_to_proto(stamp: Stamp) -> Timestamp {
    let ms = stamp.0.min(MAX_TIMESTAMP_SECONDS * 1000 + 999);
    Timestamp { seconds: (ms / 1000) as i64, nanos: (ms % 1000) as i32 * 1_000_000 }
}

/// The problem of a day in another form.
pub const NOT_A_DAY: Problem = "is not a day, such as \"2026-10-03\"";
/// The problem of a day that does not exist.
pub const NOT_IN_CALENDAR: Problem = "is not a day of the calendar since 1970";

/// Reads a day: "2026-10-03".
pub fn parse_day(text: &str) -> Result<Day, Problem> {
    if text.is_empty() {
        return Err("is empty");
    }
    let (year, rest) = text.split_once('-').ok_or(NOT_A_DAY)?;
    let (month, date) = rest.split_once('-').ok_or(NOT_A_DAY)?;
    let year = parse_exact_digits(year, 4, NOT_A_DAY)?;
    let month = parse_exact_digits(month, 2, NOT_A_DAY)?;
    let date = parse_exact_digits(date, 2, NOT_A_DAY)?;
    let month = u8::try_from(month).map_err(|_| NOT_A_DAY)?;
    let date = u8::try_from(date).map_err(|_| NOT_A_DAY)?;
    Day::new(u16::try_from(year).map_err(|_| NOT_A_DAY)?, month, date).ok_or(NOT_IN_CALENDAR)
}

/// Writes a day.
pub fn format_day(day: Day) -> String {
    let (year, month, date) = day.civil();
    format!("{year:04}-{month:02}-{date:02}")
}
