//! Parses and formats amounts in yuan with two decimals. In code, an amount is a whole number of fen, which
//! may be negative.

use crate::text::to_half_width;

/// The largest amount that is written as a number, in fen. Spreadsheets keep fifteen digits, and
/// LibreOffice may round the last one when it prints. So larger amounts are written as text.
pub const MAX_NUMERIC_FEN: i128 = 99_999_999_999_999;

/// Formats fen, which may be negative, as yuan: `-1234.50`.
pub fn text(fen: i128) -> String {
    proto::amount::format_signed(fen)
}

/// The most digits before the point. No sum of the ledger has more, and a longer number might overflow.
const MAX_WHOLE_DIGITS: usize = 30;

/// The amount with thousands separators: `-1,234.50`.
pub fn format_grouped(fen: i128) -> String {
    let plain = text(fen);
    let (whole, decimals) = plain.split_at(plain.len() - 3);
    let (sign, digits) = whole.split_at(whole.len() - whole.trim_start_matches('-').len());
    let mut out = sign.to_owned();
    for (index, digit) in digits.char_indices() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out + decimals
}

/// The amount in Chinese financial numerals (大写金额): `人民币壹仟贰佰叁拾肆元伍角整`.
pub fn format_in_words(fen: i128) -> String {
    let sign = if fen < 0 { "负" } else { "" };
    let yuan = fen.unsigned_abs() / 100;
    let fen = (fen.unsigned_abs() % 100) as usize;
    let jiao = fen / 10;
    let odd_fen = fen % 10;
    let mut text = format!("人民币{sign}");
    if yuan > 0 || fen == 0 {
        text += &format!("{}元", capital_numeral(yuan));
    }
    match (jiao, odd_fen) {
        (0, 0) => text += "整",
        (jiao, 0) => text += &format!("{}角整", CAPITAL_DIGITS[jiao]),
        (0, odd_fen) if yuan == 0 => text += &format!("{}分", CAPITAL_DIGITS[odd_fen]),
        (0, odd_fen) => text += &format!("零{}分", CAPITAL_DIGITS[odd_fen]),
        (jiao, odd_fen) => text += &format!("{}角{}分", CAPITAL_DIGITS[jiao], CAPITAL_DIGITS[odd_fen]),
    }
    text
}

const CAPITAL_DIGITS: [&str; 10] = ["零", "壹", "贰", "叁", "肆", "伍", "陆", "柒", "捌", "玖"];

/// A whole number in financial numerals. 亿 is the largest unit, and repeats as needed.
fn capital_numeral(number: u128) -> String {
    const UNITS: [(u128, &str); 5] =
        [(100_000_000, "亿"), (10_000, "万"), (1_000, "仟"), (100, "佰"), (10, "拾")];
    let Some((unit, name)) = UNITS.into_iter().find(|(unit, _)| number >= *unit) else {
        return CAPITAL_DIGITS[number as usize].to_owned(); // below ten
    };
    let above = number / unit;
    let remainder = number % unit;
    let between = if remainder > 0 && remainder < unit / 10 { "零" } else { "" };
    let below = if remainder > 0 { capital_numeral(remainder) } else { String::new() };
    format!("{}{name}{between}{below}", capital_numeral(above))
}

/// Reads an amount: `1,234.5`, `-3`, `+0.20`. Returns none for fractions of a fen, for misplaced
/// commas, and for `4.500`, whose point may separate thousands.
pub fn parse(input: &str) -> Option<i128> {
    let written = input.trim();
    let (negative, digits) = match written.as_bytes().first()? {
        b'-' => (true, &written[1..]),
        b'+' => (false, &written[1..]),
        _ => (false, written),
    };
    let (whole, decimals) = digits.split_once('.').unwrap_or((digits, ""));
    let mut groups = whole.split(',');
    let first = groups.next().unwrap_or_default();
    let is_grouped = first.len() <= 3 && groups.clone().all(|group| group.len() == 3);
    if whole.contains(',') && !is_grouped || first.is_empty() || decimals.len() == 3 {
        return None; // "98,60" is not 9860
    }
    let whole = groups.fold(first.to_owned(), |whole, group| whole + group);
    let decimals = decimals.trim_end_matches('0');
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());

    if whole.len() > MAX_WHOLE_DIGITS || decimals.len() > 2 || !is_digits(&whole) || !is_digits(decimals) {
        return None;
    }
    let fen: i128 = format!("{whole}{decimals:0<2}").parse().ok()?;
    Some(if negative { -fen } else { fen })
}

/// Reads an amount as people, programs and spreadsheets write it. It also accepts `¥98.60`, `98.60元`,
/// `(8.60)` and `8.60-` for a negative amount, `-` for zero, and `34.800000000000004`, which a program has
/// calculated.
pub fn parse_lenient(input: &str) -> Option<i128> {
    let written = to_half_width(input);
    let written = written.trim();
    let bracketed = written.strip_prefix('(').and_then(|text| text.strip_suffix(')'));
    let mut negative = bracketed.is_some();
    let mut text = bracketed.unwrap_or(written).trim();
    let strip_sign = |text: &mut &str, signs: &[char]| {
        let rest = text.strip_prefix(signs);
        *text = rest.unwrap_or(text).trim_start();
        rest.is_some()
    };
    // The sign may stand before or after the currency.
    negative = negative || strip_sign(&mut text, &['-']);
    let has_symbol = strip_sign(&mut text, &['¥', '\u{ffe5}']);
    let code =
        ["RMB", "CNY", "人民币"].iter().find_map(|code| text.strip_prefix(code)).filter(|_| !has_symbol);
    text = code.unwrap_or(text).trim_start();
    negative = negative || strip_sign(&mut text, &['-']);
    text = text.strip_suffix('元').unwrap_or(text).trim_end();
    if text.is_empty() && negative && bracketed.is_none() {
        return Some(0);
    }
    if let Some(before) = text.strip_suffix('-').filter(|_| !negative) {
        negative = true;
        text = before.trim_end();
    }
    // Oracle leaves out the zero before the point.
    let with_zero =
        || parse(&format!("0.{}", text.strip_prefix('.').filter(|decimals| !decimals.is_empty())?));
    let fen = parse(text).or_else(with_zero).or_else(|| parse_with_float_error(text))?;
    if !negative {
        return Some(fen);
    }
    // An amount has only one sign.
    if text.starts_with(['-', '+']) { None } else { Some(-fen) }
}

/// Parses a number with the rounding error of a floating-point calculation, such as `34.800000000000004`.
fn parse_with_float_error(text: &str) -> Option<i128> {
    const MIN_DECIMALS: usize = 6;
    const MAX_ERROR_FEN: f64 = 1e-4;
    let (whole, decimals) = text.split_once('.')?;
    let are_digits = [whole, decimals].iter().all(|part| part.bytes().all(|byte| byte.is_ascii_digit()));
    if !are_digits || decimals.len() < MIN_DECIMALS {
        return None;
    }

    let fen = text.parse::<f64>().ok()? * 100.0;
    let is_whole_fen = (fen - fen.round()).abs() < MAX_ERROR_FEN;
    (is_whole_fen && fen < MAX_NUMERIC_FEN as f64).then_some(fen.round() as i128)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_reads_back() {
        for fen in [0, 1, -1, 99, 100, -320, 123_456_789, MAX_NUMERIC_FEN, i128::from(u64::MAX) * 1_000] {
            assert_eq!(parse(&text(fen)), Some(fen));
            assert_eq!(parse(&format_grouped(fen)), Some(fen));
        }
        assert_eq!((text(-320).as_str(), text(5).as_str()), ("-3.20", "0.05"));
        assert_eq!(format_grouped(-123_456_700), "-1,234,567.00");
        assert_eq!(format_grouped(99_999), "999.99");
    }

    #[test]
    fn amounts_are_written_in_capitals() {
        for (fen, text) in [
            (0, "零元整"),
            (5, "伍分"),
            (50, "伍角整"),
            (-320, "负叁元贰角整"),
            (100_005, "壹仟元零伍分"),
            (123_456, "壹仟贰佰叁拾肆元伍角陆分"),
            (10_010_000, "壹拾万零壹佰元整"),
            (1_010_203_000, "壹仟零壹拾万贰仟零叁拾元整"),
            (10_000_000_100, "壹亿零壹元整"),
            (999_999_999_999_999, "玖万玖仟玖佰玖拾玖亿玖仟玖佰玖拾玖万玖仟玖佰玖拾玖元玖角玖分"),
        ] {
            assert_eq!(format_in_words(fen), format!("人民币{text}"), "{fen}");
        }
    }

    #[test]
    fn what_a_spreadsheet_made_of_it_is_read() {
        for (written, fen) in
            [("1,234.5", 123_450), (" 7 ", 700), ("+0.20", 20), ("-3", -300), ("4.5000", 450)]
        {
            assert_eq!(parse(written), Some(fen), "{written}");
        }
        let long = ["1,23,456.00", "1234567890123456789012345678901"];
        let short = ["", "-", ".", ".5", "1.005", "4.500", "1e5", "12 3", "--1", "1.2.3", "98,60"];
        let commas = ["1234,567", ",100", "1,234,56", "十"];
        for wrong in long.into_iter().chain(short).chain(commas) {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn what_people_put_around_an_amount_is_taken_off() {
        for (text, fen) in [
            ("(8.60)", -860),
            ("（1,008.60）", -100_860),
            ("¥98.60", 9_860),
            ("￥ -8.60 ", -860),
            ("-¥8.60", -860),
            ("(¥8.60)", -860),
            ("98.60元", 9_860),
            (" - ", 0),
            ("¥ -   ", 0),
            ("\u{2212}8.60", -860),
            ("1,234.5", 123_450),
            ("１，２３４．５０", 123_450),
            ("8.60-", -860),
            ("RMB 98.60", 9_860),
            ("34.800000000000004", 3_480),
            ("-34.799999999999997", -3_480),
        ] {
            assert_eq!(parse_lenient(text), Some(fen), "{text}");
        }
        for wrong in [
            "98,60",
            "¥98,60",
            "",
            "(-8.60)",
            "(8.60",
            "$8.60",
            "8.60%",
            "4.1E+10",
            "--8",
            "元",
            "1¥2",
            "1.2345678901234567",
        ] {
            assert_eq!(parse_lenient(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_number_in_a_spreadsheet_shows_every_fen() {
        for fen in [1_i64, 10_001, 12_345_678_901_234, MAX_NUMERIC_FEN as i64] {
            let number = fen as f64 / 100.0;
            assert_eq!(format!("{number:.2}"), text(i128::from(fen)));
            // A spreadsheet saves only fifteen digits.
            let saved: f64 = format!("{number:.14e}").parse().expect("a number");
            assert_eq!(saved, number);
        }
    }
}
