//! The form of amounts in the API: yuan with exactly two decimals, such as `98.60`. Programs count whole fen.
//!
//! Each amount has exactly one form, so equal amounts have equal bytes in a signed message. Input from people
//! and from hospital systems may have other forms, and has its own parsers.

/// The maximum number of digits before the point, so that the value in fen fits into 128 bits.
const MAX_YUAN_DIGITS: usize = 36;

/// The reason why a text is not an amount.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AmountError {
    /// The text is empty.
    Empty,
    /// It begins with a minus sign.
    Negative,
    /// It is not digits, a point and two more digits.
    Malformed,
    /// It has a fraction of a fen.
    TooManyDecimals,
    /// It begins with a zero that is not the only digit before the point.
    LeadingZero,
    /// It has more digits than any sum.
    TooLong,
}

/// Reads an amount or a sum, and returns its fen.
pub fn parse(text: &str) -> Result<u128, AmountError> {
    if text.is_empty() {
        return Err(AmountError::Empty);
    }
    if text.starts_with('-') {
        return Err(AmountError::Negative);
    }

    let (yuan, decimals) = text.split_once('.').ok_or(AmountError::Malformed)?;
    let digits = yuan.bytes().chain(decimals.bytes());
    if yuan.is_empty() || decimals.len() < 2 || !digits.clone().all(|byte| byte.is_ascii_digit()) {
        return Err(AmountError::Malformed);
    }
    if decimals.len() > 2 {
        return Err(AmountError::TooManyDecimals);
    }
    if yuan.len() > 1 && yuan.starts_with('0') {
        return Err(AmountError::LeadingZero);
    }
    if yuan.len() > MAX_YUAN_DIGITS {
        return Err(AmountError::TooLong);
    }
    Ok(digits.fold(0, |fen, digit| fen * 10 + u128::from(digit - b'0')))
}

/// Writes fen as yuan.
pub fn format(fen: impl Into<u128>) -> String {
    // Every payment has several amounts, and this is faster than `format!`.
    let mut buffer = itoa::Buffer::new();
    let digits = buffer.format(fen.into());
    let (yuan, decimals) = digits.split_at(digits.len().saturating_sub(2));
    let yuan = if yuan.is_empty() { "0" } else { yuan };
    let point = if decimals.len() == 1 { ".0" } else { "." };
    [yuan, point, decimals].concat()
}

/// Writes fen that may be negative, such as a difference or a refund in a report.
pub fn format_signed(fen: impl Into<i128>) -> String {
    let fen = fen.into();
    let magnitude = format(fen.unsigned_abs());
    if fen < 0 { format!("-{magnitude}") } else { magnitude }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_reads_back() {
        for fen in (0..1_100).chain([u128::from(u64::MAX), 10_u128.pow(38) - 1]) {
            let text = format(fen);
            assert_eq!(text, format!("{}.{:02}", fen / 100, fen % 100));
            assert_eq!(parse(&text), Ok(fen));
        }
        assert_eq!([-5, 0, 9_860].map(format_signed), ["-0.05", "0.00", "98.60"]);
    }

    #[test]
    fn another_form_is_refused_with_its_reason() {
        for (text, error) in [
            ("", AmountError::Empty),
            ("-1.00", AmountError::Negative),
            ("1", AmountError::Malformed),
            ("1.5", AmountError::Malformed),
            (".50", AmountError::Malformed),
            ("+1.00", AmountError::Malformed),
            ("1.0.0", AmountError::Malformed),
            ("1.005", AmountError::TooManyDecimals),
            ("01.00", AmountError::LeadingZero),
            (&format!("{}.00", "9".repeat(37)), AmountError::TooLong),
        ] {
            assert_eq!(parse(text), Err(error), "{text}");
        }
    }
}
