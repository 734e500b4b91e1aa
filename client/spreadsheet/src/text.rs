//! Parses days, times, months and bilingual words, however people have typed them.
//!
//! The decoding of files and characters comes from [`program::text`], and is exported here as well.

use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use jiff::fmt::temporal::Pieces;
use jiff::tz::{self, Offset};
pub use program::text::{TextReader, detect_encoding, is_blank, read_to_string, to_half_width};

/// The UTC offset assumed for times that state none.
pub const BEIJING: Offset = tz::offset(8);

/// The English part of a bilingual text such as `合计 total`, in lower case.
pub fn english_part(text: &str) -> String {
    let english = match text.rsplit_once(|character: char| !character.is_ascii()) {
        None => text,
        Some((_, rest)) => rest.split_once(' ').unwrap_or_default().1,
    };
    english.trim().to_ascii_lowercase()
}

/// Parses a day as [`parse_day`] does, with a time and perhaps an offset: `2026/10/3 9:15`, `2026-10-03
/// 01:15:00+00`, `20261003091500`.
pub fn parse_time(text: &str) -> Option<Timestamp> {
    let text = text.trim();
    if text.len() == 14
        && let Ok(time) = DateTime::strptime("%Y%m%d%H%M%S", text)
    {
        return BEIJING.to_timestamp(time).ok();
    }
    let (day, time) = text.split_once([' ', 'T'])?;
    // Spreadsheets write the hour without a zero, and databases a space before the offset.
    let (hour, rest) = time.split_once(':')?;
    let text = format!("{}T{hour:0>2}:{}", parse_day(day)?, rest.replace(" +", "+").replace(" -", "-"));
    let pieces = Pieces::parse(&text).ok()?;
    let offset = pieces.to_numeric_offset().unwrap_or(BEIJING);
    offset.to_timestamp(pieces.date().to_datetime(pieces.time()?)).ok()
}

/// Parses a day that is written with the year first, and returns it as `2026-12-01`. Any other order is
/// ambiguous, and is refused.
pub fn parse_day(text: &str) -> Option<String> {
    let text = to_half_width(text);
    // Spreadsheets add a time to each date.
    let text =
        text.trim().trim_end_matches(" 00:00:00").trim_end_matches(" 0:00:00").trim_end_matches(" 0:00");
    let [year, month, day] = split_numbers(text)?[..] else { return None };
    let has_separators = match month.suffix {
        "月" => matches!(day.suffix, "日" | ""),
        separator => day.suffix.is_empty() && separator == year.suffix,
    };
    if !has_separators || year.digits.len() != 4 || !YEAR_SUFFIXES.contains(&year.suffix) {
        return None;
    }

    let year = year.digits.parse().ok().filter(|year| *year >= 1970)?;
    Some(Date::new(year, month.digits.parse().ok()?, day.digits.parse().ok()?).ok()?.to_string())
}

/// Like `parse_day`, but also accepts database formats: with a time, `20250301` or `20250301093000`.
pub fn parse_exported_day(text: &str) -> Option<String> {
    let date = text.split([' ', 'T']).next().unwrap_or_default();
    if matches!(date.len(), 8 | 14) && date.bytes().all(|byte| byte.is_ascii_digit()) {
        parse_day(&format!("{}-{}-{}", &date[..4], &date[4..6], &date[6..8]))
    } else {
        parse_day(text).or_else(|| parse_day(date))
    }
}

/// Parses a month that is written with the year first, and returns it as `2026-10`.
pub fn parse_month(text: &str) -> Option<String> {
    let text = to_half_width(text);
    let [year, month] = split_numbers(text.trim())?[..] else { return None };
    if !YEAR_SUFFIXES.contains(&year.suffix) || !matches!(month.suffix, "" | "月") {
        return None;
    }

    let month: u8 = month.digits.parse().ok()?;
    (year.digits.len() == 4 && (1..=12).contains(&month)).then(|| format!("{}-{month:02}", year.digits))
}

/// The texts that may follow the year in a date.
const YEAR_SUFFIXES: [&str; 4] = ["-", "/", ".", "年"];

/// A number in a date, with the text up to the next number.
#[derive(Clone, Copy)]
struct DatePart<'a> {
    digits: &'a str,
    suffix: &'a str,
}

/// Splits a date into its numbers. None if it does not begin with one.
fn split_numbers(text: &str) -> Option<Vec<DatePart<'_>>> {
    let mut rest = text;
    let mut parts = Vec::new();
    while !rest.is_empty() {
        let end = rest.find(|character: char| !character.is_ascii_digit()).unwrap_or(rest.len());
        let (digits, tail) = rest.split_at(end);
        if digits.is_empty() {
            return None;
        }
        let end = tail.find(|character: char| character.is_ascii_digit()).unwrap_or(tail.len());
        let (suffix, tail) = tail.split_at(end);
        parts.push(DatePart { digits, suffix: suffix.trim() });
        rest = tail;
    }
    Some(parts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::check_text;
    use client::proof::{Proof, WitnessPolicy};
    use std::fs;
    use std::path::Path;

    #[test]
    fn receipts_and_keys_are_the_same_however_they_were_saved() {
        let vector = |name: &str| {
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/vectors").join(name);
            fs::read_to_string(path).expect("a vector")
        };
        let text = |bytes: &[u8]| read_to_string(bytes).map_err(|error| error.to_string());
        check_text("verify", &vector("receipt.tlog-proof"), &|bytes| {
            text(bytes)?.parse::<Proof>().map(|read| format!("{read:?}")).map_err(|error| error.to_string())
        });
        check_text("verify --witnesses", &vector("witnesses"), &|bytes| {
            text(bytes)?
                .parse::<WitnessPolicy>()
                .map(|read| format!("{read:?}"))
                .map_err(|error| error.to_string())
        });
    }

    #[test]
    fn a_time_keeps_its_offset_and_is_that_of_beijing_without_one() {
        let time = |text| parse_time(text).map(|time| time.to_string());
        for text in [
            "2026-10-03 09:15:00",
            "2026-10-03T09:15",
            "20261003091500",
            "2026/10/3 9:15",
            "2026-10-03 09:15:00.000",
            "2026-10-03 01:15:00+00",
            "2026-10-03T01:15:00Z",
            "2026-10-02 20:15:00 -05:00",
        ] {
            assert_eq!(time(text).as_deref(), Some("2026-10-03T01:15:00Z"), "{text}");
        }
        for text in ["2026-10-03", "2026-10-03 9:15 PM", "2026-10-03 09:15:00 EST", "2026-10-03 25:00"] {
            assert_eq!(time(text), None, "{text}");
        }
    }

    #[test]
    fn days_and_months_are_read_with_the_year_first() {
        for text in [
            "2027-02-03",
            "2027/2/3",
            "2027年2月3日",
            "2027.2.3",
            "２０２７－０２－０３",
            "2027/2/3 0:00",
            "2027年02月03",
        ] {
            assert_eq!(parse_day(text).as_deref(), Some("2027-02-03"), "{text}");
        }
        for text in [
            "",
            "3/2/2027",
            "2/3",
            "27-2-3",
            "2027-2-30",
            "2027-2/3",
            "2027-2-3-",
            "2027-2",
            "+2027-2-3",
            "46359",
        ] {
            assert_eq!(parse_day(text), None, "{text}");
        }
        for text in ["2026-10", "2026/10", "2026年10月", "2026．10"] {
            assert_eq!(parse_month(text).as_deref(), Some("2026-10"), "{text}");
        }
        for text in ["10-2026", "2026-13", "2026", "2026-10-03", "Oct-26"] {
            assert_eq!(parse_month(text), None, "{text}");
        }
    }
}
