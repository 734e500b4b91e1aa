//! Formats a cell as a spreadsheet displays it.

use super::{DATE_MARKER, NUMBER_MARKER};
use crate::text::is_blank;
use calamine::{Data, ExcelDateTime};

/// Words in a number format that indicate a unit other than yuan.
pub(super) const NON_YUAN_UNITS: [&str; 4] = ["万", "亿", "千元", "百元"];
const MAX_PADDED_DIGITS: usize = 64;
/// The serial number of the first day after the year 9999.
const DATE_SERIAL_LIMIT: f64 = 2_958_466.0;

/// What a number format adds to a number.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum NumberFormat {
    #[default]
    Plain,
    /// Leading zeros, up to this many digits.
    Padded(usize),
    /// A unit that is not yuan.
    Unit(&'static str),
}

impl NumberFormat {
    /// A format by its code, such as `0.00"万元"`.
    pub fn from_code(code: &str) -> NumberFormat {
        // The first section is for numbers above zero.
        let code = code.split(';').next().unwrap_or_default();
        if !code.is_empty() && code.bytes().all(|byte| byte == b'0') {
            return NumberFormat::Padded(code.len().min(MAX_PADDED_DIGITS));
        }
        // A format such as `0!.0,"万"` scales only the display, by a literal point or by a comma after the
        // digits. The stored number is still in yuan.
        let has_literal_point = ["!.", "\\.", "\".\""].iter().any(|point| code.contains(point));
        let divides =
            has_literal_point || code.rsplit(['0', '#']).next().is_some_and(|end| end.starts_with(','));
        match NON_YUAN_UNITS.into_iter().find(|unit| code.contains(unit)) {
            Some(unit) if !divides => NumberFormat::Unit(unit),
            _ => NumberFormat::Plain,
        }
    }
}

pub(super) fn display_cell(cell: &Data, format: NumberFormat) -> String {
    match (cell, format) {
        (Data::Float(number), NumberFormat::Padded(digits)) if *number >= 0.0 && number.fract() == 0.0 => {
            format!("{NUMBER_MARKER}{:0digits$}", display_number(*number))
        }
        (Data::Float(number), NumberFormat::Unit(unit)) => format!("{}{unit}", display_number(*number)),
        (Data::Float(number), _) => format!("{NUMBER_MARKER}{}", display_number(*number)),
        (Data::Int(number), _) => format!("{NUMBER_MARKER}{number}"),
        (Data::DateTime(time), _) => display_time(*time),
        (Data::DateTimeIso(time) | Data::DurationIso(time), _) => display_iso_time(time),
        (Data::String(text), _) => display_text(text),
        (other, _) => display_text(&other.to_string()),
    }
}

/// A text on one line.
fn display_text(text: &str) -> String {
    text.trim_matches(is_blank).replace(['\r', '\n'], " ")
}

/// Rounds a number to the fifteen digits that a spreadsheet shows. Further digits are floating-point noise.
fn display_number(number: f64) -> f64 {
    format!("{number:.14e}").parse().unwrap_or(number)
}

fn display_time(time: ExcelDateTime) -> String {
    if !time.is_datetime() || !(0.0..DATE_SERIAL_LIMIT).contains(&time.as_f64()) {
        return format!("{DATE_MARKER}{time}");
    }
    let (year, month, day, hour, minute, second, _) = time.to_ymd_hms_milli();
    match (hour, minute, second) {
        (0, 0, 0) => format!("{DATE_MARKER}{year}-{month:02}-{day:02}"),
        _ => format!("{DATE_MARKER}{year}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}"),
    }
}

/// A time that the workbook holds as `2026-10-03T09:30:00`.
fn display_iso_time(time: &str) -> String {
    format!(
        "{DATE_MARKER}{}",
        display_text(time).trim_end_matches('Z').trim_end_matches("T00:00:00").replace('T', " ")
    )
}
