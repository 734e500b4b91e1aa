//! Applies the number format of a cell, which says if its number is a plain number, a date or a duration.

use super::{NUMBER_MARKER, display_number, display_time};
use calamine::{ExcelDateTime, ExcelDateTimeType};

const MAX_PADDED_DIGITS: usize = 64;
/// The serial number of the first day after the year 9999.
const END_OF_DATES: f64 = 2_958_466.0;

/// The way in which a number is shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NumberFormat {
    #[default]
    Number,
    /// With leading zeros, up to this many digits.
    Padded(usize),
    /// Followed by a unit that is not yuan.
    Unit(&'static str),
    Time,
    Duration,
}

impl NumberFormat {
    /// A format that spreadsheets know by its number. Those from 27 to 36 and from 50 on are East Asian.
    pub fn built_in(number: u32) -> NumberFormat {
        match number {
            14..=22 | 27..=36 | 45 | 47 | 50..=58 => NumberFormat::Time,
            46 => NumberFormat::Duration,
            _ => NumberFormat::Number,
        }
    }

    /// A format by its code, such as `yyyy"年"m"月"`.
    pub fn from_code(code: &str) -> NumberFormat {
        // The first section is for numbers above zero.
        let code = code.split(';').next().unwrap_or_default();
        if !code.is_empty() && code.bytes().all(|byte| byte == b'0') {
            return NumberFormat::Padded(code.len().min(MAX_PADDED_DIGITS));
        }

        // Only the symbols count, not quoted or escaped literals.
        let mut symbols = String::new();
        let mut characters = code.chars();
        while let Some(character) = characters.next() {
            match character {
                '"' => _ = characters.find(|character| *character == '"'),
                '\\' | '!' | '_' | '*' => _ = characters.next(),
                '[' => {
                    let inside: String =
                        characters.by_ref().take_while(|character| *character != ']').collect();
                    if !inside.is_empty() && inside.chars().all(|character| "hmsHMS".contains(character)) {
                        return NumberFormat::Duration;
                    }
                }
                symbol => symbols.push(symbol.to_ascii_lowercase()),
            }
        }
        if symbols.contains(['y', 'm', 'd', 'h', 's'])
            && !symbols.contains(['#', '?'])
            && !symbols.contains("rmb")
        {
            return NumberFormat::Time;
        }

        // A format such as `0!.0,"万"` divides what it shows, by a literal point or by a comma after the digits. Its
        // number is still in yuan.
        let has_literal_point = ["!.", "\\.", "\".\""].iter().any(|point| code.contains(point));
        let divides =
            has_literal_point || symbols.rsplit(['0', '#']).next().is_some_and(|end| end.starts_with(','));
        match ["万", "亿", "千元", "百元"].into_iter().find(|unit| code.contains(unit)) {
            Some(unit) if !divides => NumberFormat::Unit(unit),
            _ => NumberFormat::Number,
        }
    }

    /// The text of a cell with this number. `from_1904` is true if the days of the workbook count from that year.
    pub fn display(self, number: f64, from_1904: bool) -> String {
        let time = |kind| display_time(ExcelDateTime::new(number, kind, from_1904));
        match self {
            NumberFormat::Time if (0.0..END_OF_DATES).contains(&number) => time(ExcelDateTimeType::DateTime),
            NumberFormat::Time | NumberFormat::Duration => time(ExcelDateTimeType::TimeDelta),
            NumberFormat::Padded(digits) if number >= 0.0 && number.fract() == 0.0 => {
                format!("{NUMBER_MARKER}{:0digits$}", display_number(number))
            }
            NumberFormat::Unit(unit) => format!("{}{unit}", display_number(number)),
            NumberFormat::Number | NumberFormat::Padded(_) => {
                format!("{NUMBER_MARKER}{}", display_number(number))
            }
        }
    }
}
