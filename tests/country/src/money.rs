//! Amounts in fen, and their texts in messages.

use serde_json::Value;

pub type Fen = i64;

/// An amount as messages have it: "-98.60".
pub fn yuan(fen: Fen) -> String {
    proto::amount::format_signed(fen)
}

/// Reads an amount in yuan, with at most two decimals.
pub fn parse(text: &str) -> Fen {
    let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
    let (whole, decimals) = digits.split_once('.').unwrap_or((digits, ""));
    let fen = format!("{whole}{decimals:0<2}").parse::<Fen>().ok().filter(|_| decimals.len() <= 2);
    sign * fen.filter(|_| !whole.is_empty()).unwrap_or_else(|| panic!("{text:?} is no amount"))
}

/// The amount in a field of JSON, which is a text or a number.
pub fn fen(field: &Value) -> Fen {
    field.as_str().map_or_else(|| parse(&field.to_string()), parse)
}

/// The sum of a field over a list.
pub fn sum(list: &Value, field: &str) -> Fen {
    items(list).iter().map(|item| fen(&item[field])).sum()
}

/// The items of a list, which a message may leave out if it is empty.
pub fn items(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

/// The text in a field.
pub fn text(field: &Value) -> &str {
    field.as_str().unwrap_or_else(|| panic!("{field} is no text"))
}
