//! Reads and writes amounts of money.

use super::{Problem, ascii_string, digits_before};
use ledger::{Fen, Sum};

/// The most digits before the point of an amount.
const YUAN_DIGITS_MAX: usize = 14;
/// The most digits before the point of a sum. Its fen must fit into 128 bits.
const SUM_DIGITS_MAX: usize = 36;
/// The error for a text that is not an amount.
const FORM: Problem = "is not an amount in yuan with exactly two decimals, such as \"98.60\"";

/// Reads an amount: "98.60".
pub fn parse_yuan(text: &str) -> Result<Fen, Problem> {
    const LARGE: Problem = "is above 99999999999999.99, the largest amount";
    let (whole, decimals) = split_digits(text)?;
    if whole.len() > YUAN_DIGITS_MAX {
        return Err(LARGE);
    }
    let add = |sum: u64, digit: &u8| sum * 10 + u64::from(digit - b'0');
    let fen = decimals.iter().fold(whole.iter().fold(0, add), add);
    Fen::new(fen).ok_or(LARGE)
}

/// Reads a sum, which may be larger than an amount.
pub fn parse_sum(text: &str) -> Result<Sum, Problem> {
    let (whole, decimals) = split_digits(text)?;
    if whole.len() > SUM_DIGITS_MAX {
        return Err("is longer than any sum");
    }
    let add = |sum: u128, digit: &u8| sum * 10 + u128::from(digit - b'0');
    Ok(Sum::new(decimals.iter().fold(whole.iter().fold(0, add), add)))
}

/// Returns the digits before and after the point.
fn split_digits(text: &str) -> Result<(&[u8], &[u8; 2]), Problem> {
    let bytes = text.as_bytes();
    match bytes {
        [] => return Err("is empty"),
        [b'-', ..] => return Err("is negative"),
        _ => {}
    }
    let point = bytes.iter().position(|byte| *byte == b'.').ok_or(FORM)?;
    let whole = &bytes[..point];
    let decimals = &bytes[point + 1..];
    let digits = |part: &[u8]| part.iter().all(u8::is_ascii_digit);
    if whole.is_empty() || !digits(whole) || !digits(decimals) {
        return Err(FORM);
    }
    let decimals: &[u8; 2] = decimals
        .try_into()
        .map_err(|_| if decimals.len() > 2 { "has more than two decimals" } else { FORM })?;
    if whole.len() > 1 && whole[0] == b'0' {
        return Err("has too many leading zeros");
    }
    Ok((whole, decimals))
}

/// Writes an amount in yuan.
pub fn format_yuan(amount: Fen) -> String {
    // The digits of the yuan end at the point, and two digits of fen follow.
    const POINT: usize = YUAN_DIGITS_MAX;
    let whole = amount.get() / 100;
    let decimals = amount.get() % 100;

    let mut buffer = [0; POINT + 3];
    buffer[POINT] = b'.';
    buffer[POINT + 1] = b'0' + (decimals / 10) as u8;
    buffer[POINT + 2] = b'0' + (decimals % 10) as u8;
    let start = digits_before(&mut buffer, POINT, whole);
    ascii_string(&buffer[start..])
}

/// Writes a sum.
pub fn format_sum(sum: Sum) -> String {
    format!("{}.{:02}", sum.get() / 100, sum.get() % 100)
}

/// Writes the difference of two sums, which may be negative.
pub fn format_difference(sum: Sum, less: Sum) -> String {
    let fen = sum.get().abs_diff(less.get());
    signed(sum < less, fen)
}

/// Writes an amount in fen, which may be negative.
pub fn format_fen(fen: i128) -> String {
    signed(fen < 0, fen.unsigned_abs())
}

fn signed(is_negative: bool, fen: u128) -> String {
    let sign = if is_negative { "-" } else { "" };
    format!("{sign}{}.{:02}", fen / 100, fen % 100)
}
