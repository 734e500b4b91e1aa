//! Reads and writes the ledger's amounts in the form of the API.

use super::Problem;
use ledger::{Fen, Sum};
use proto::amount::{self, AmountError};

/// The problem of an amount in another form.
pub const NOT_AN_AMOUNT: Problem = "is not an amount in yuan with exactly two decimals, such as \"98.60\"";

/// Reads an amount: "98.60".
pub fn parse_yuan(text: &str) -> Result<Fen, Problem> {
    const TOO_LARGE_PROBLEM: Problem = "is above 99999999999999.99, the largest amount";
    let fen = amount::parse(text).map_err(|error| describe_amount_error(error, TOO_LARGE_PROBLEM))?;
    u64::try_from(fen).ok().and_then(Fen::new).ok_or(TOO_LARGE_PROBLEM)
}

/// Reads a sum, which may be larger than an amount.
pub fn parse_sum(text: &str) -> Result<Sum, Problem> {
    amount::parse(text).map(Sum::new).map_err(|error| describe_amount_error(error, "is longer than any sum"))
}

fn describe_amount_error(error: AmountError, too_long: Problem) -> Problem {
    match error {
        AmountError::Empty => "is empty",
        AmountError::Negative => "is negative",
        AmountError::Malformed => NOT_AN_AMOUNT,
        AmountError::TooManyDecimals => "has more than two decimals",
        AmountError::LeadingZero => "has too many leading zeros",
        AmountError::TooLong => too_long,
    }
}

/// Writes an amount in yuan.
pub fn format_yuan(fen: Fen) -> String {
    amount::format(fen.get())
}

/// Writes a sum.
pub fn format_sum(sum: Sum) -> String {
    amount::format(sum.get())
}

/// Writes the difference of two sums, which may be negative.
pub fn format_difference(sum: Sum, less: Sum) -> String {
    let magnitude = amount::format(sum.get().abs_diff(less.get()));
    if sum < less { format!("-{magnitude}") } else { magnitude }
}

/// Writes a signed number of fen as yuan.
pub fn format_signed_yuan(fen: i128) -> String {
    amount::format_signed(fen)
}
