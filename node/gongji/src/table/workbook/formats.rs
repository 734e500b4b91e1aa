//! Finds what the format of a cell makes of its number.

use super::{NUMBER, shown_number, shown_time};
use calamine::{ExcelDateTime, ExcelDateTimeType};

/// The way in which a number is shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Shown {
    #[default]
    Number,
    /// With zeros before it, up to this many digits.
    Padded(usize),
    /// With a unit behind it that is not yuan.
    Unit(&'static str),
    Time,
    Duration,
}

impl Shown {
    /// A format that spreadsheets know by its number. Those from 27 to 36 and from 50 on are East Asian.
    pub fn built_in(number: u32) -> Shown {
        match number {
            14..=22 | 27..=36 | 45 | 47 | 50..=58 => Shown::Time,
            46 => Shown::Duration,
            _ => Shown::Number,
        }
    }

    /// A format by its code, such as `yyyy"年"m"月"`.
    pub fn of(code: &str) -> Shown {
        // The first part is for numbers above zero.
        let code = code.split(';').next().unwrap_or_default();
        if !code.is_empty() && code.bytes().all(|byte| byte == b'0') {
            return Shown::Padded(code.len().min(64));
        }
        let mut signs = String::new();
        let mut letters = code.chars();
        while let Some(letter) = letters.next() {
            match letter {
                '"' => _ = letters.find(|letter| *letter == '"'),
                '\\' | '!' | '_' | '*' => _ = letters.next(),
                '[' => {
                    let inside: String = letters.by_ref().take_while(|letter| *letter != ']').collect();
                    if !inside.is_empty() && inside.chars().all(|letter| "hmsHMS".contains(letter)) {
                        return Shown::Duration;
                    }
                }
                sign => signs.push(sign.to_ascii_lowercase()),
            }
        }
        if signs.contains(['y', 'm', 'd', 'h', 's']) && !signs.contains(['#', '?']) && !signs.contains("rmb")
        {
            return Shown::Time;
        }
        // `0!.0,"万"` shows yuan as ten thousands, by a point of its own or a comma behind the digits.
        let has_own_point = ["!.", "\\.", "\".\""].iter().any(|point| code.contains(point));
        let divides =
            has_own_point || signs.rsplit(['0', '#']).next().is_some_and(|end| end.starts_with(','));
        let unit = ["万", "亿", "千元", "百元"].into_iter().find(|unit| code.contains(unit));
        unit.filter(|_| !divides).map_or(Shown::Number, Shown::Unit)
    }

    /// The text of a cell with this number. `from_1904` is true if the days of the workbook count from that year.
    pub fn text(self, number: f64, from_1904: bool) -> String {
        let time = |kind| shown_time(ExcelDateTime::new(number, kind, from_1904));
        match self {
            // The last day of the year 9999.
            Shown::Time if (0.0..2_958_466.0).contains(&number) => time(ExcelDateTimeType::DateTime),
            Shown::Time | Shown::Duration => time(ExcelDateTimeType::TimeDelta),
            Shown::Padded(digits) if number >= 0.0 && number.fract() == 0.0 => {
                format!("{NUMBER}{:0digits$}", shown_number(number))
            }
            Shown::Unit(unit) => format!("{}{unit}", shown_number(number)),
            Shown::Number | Shown::Padded(_) => format!("{NUMBER}{}", shown_number(number)),
        }
    }
}
