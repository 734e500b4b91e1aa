//! Dates and times of the national interface, which are in China Standard Time.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::{self, Offset};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const CHINA_UTC_OFFSET: Offset = tz::offset(8);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// The length of a time in digits, down to the seconds: "20261123101530".
pub const TIME_DIGITS: usize = 14;

/// The time of this machine.
pub fn now() -> SystemTime {
    SystemTime::now()
}

/// Seconds since 1970.
pub fn seconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

fn format_china_time(time: SystemTime, format: &str) -> String {
    CHINA_UTC_OFFSET
        .to_datetime(Timestamp::try_from(time).unwrap_or(Timestamp::MAX))
        .strftime(format)
        .to_string()
}

/// A date and a time: "2026-11-23 10:15:30".
pub fn date_time(time: SystemTime) -> String {
    format_china_time(time, "%F %T")
}

/// A date: "2026-11-23".
pub fn date(time: SystemTime) -> String {
    format_china_time(time, "%F")
}

/// A time in 17 digits, with milliseconds: "20261123101530293".
pub fn digits(time: SystemTime) -> String {
    format_china_time(time, "%Y%m%d%H%M%S%3f")
}

/// Reads a time in 14 digits, or in 12 without the century.
pub fn from_digits(text: &str) -> Option<SystemTime> {
    let text = if text.len() == 12 { format!("20{text}") } else { text.to_owned() };
    if text.len() != TIME_DIGITS || !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let time = CHINA_UTC_OFFSET.to_timestamp(DateTime::strptime("%Y%m%d%H%M%S", text).ok()?).ok()?;
    SystemTime::try_from(time).ok().filter(|time| *time >= UNIX_EPOCH)
}

/// Reads the date of a time in this century, with or without separators between its digits.
pub fn date_of(text: &str) -> Option<String> {
    let digits: String = text.chars().filter(char::is_ascii_digit).take(8).collect();
    if digits.len() != 8 || !digits.starts_with("20") {
        return None;
    }
    from_digits(&format!("{digits}000000")).map(date)
}

/// The date before another one.
pub fn day_before(day: &str) -> Option<String> {
    Some(date(midnight(day)? - DAY))
}

/// The `count` days after a date.
pub fn days_after(day: &str, count: u32) -> Option<Vec<String>> {
    let start = midnight(day)?;
    Some((1..=count).map(|number| date(start + DAY * number)).collect())
}

/// The `count` days before today, then today, and tomorrow, which the ledger may have begun.
pub fn last_days(count: u32) -> Vec<String> {
    let first = now() - DAY * count;
    (0..=count + 1).map(|number| date(first + DAY * number)).collect()
}

fn midnight(text: &str) -> Option<SystemTime> {
    from_digits(&format!("{}000000", text.get(..10)?.replace('-', "")))
}

/// The days from one date to another, at most `max`. A time of day after a date is ignored.
pub fn days(from: &str, to: &str, max: usize) -> Option<Vec<String>> {
    let mut at = midnight(from)?;
    let last = midnight(to)?;
    let mut days = Vec::new();
    while at <= last && days.len() < max {
        days.push(date(at));
        at += DAY;
    }
    if days.is_empty() || at <= last {
        return None;
    }
    Some(days)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_those_of_china() {
        let at = from_digits("20261123101530").expect("a time");
        assert_eq!(seconds(at), 1_795_400_130);
        assert_eq!(from_digits("261123101530"), Some(at));
        assert_eq!(
            (date_time(at).as_str(), digits(at).as_str()),
            ("2026-11-23 10:15:30", "20261123101530000")
        );
        for wrong in ["20261323101530", "20260230000000", "2026112310153", "２６１１２３", "20261123256000"]
        {
            assert_eq!(from_digits(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_month_is_the_longest_statement() {
        let days = |from, to| days(from, to, 31);
        assert_eq!(
            days("2026-11-30", "2026-12-01 23:59:59"),
            Some(vec!["2026-11-30".into(), "2026-12-01".into()])
        );
        assert_eq!(days("2026-01-01", "2026-01-31").map(|days| days.len()), Some(31));
        assert_eq!((days("2026-01-01", "2026-02-01"), days("2026-01-02", "2026-01-01")), (None, None));
    }
}
