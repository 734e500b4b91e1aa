//! Explains why a text is not TOML, or not the settings that were expected.
//!
//! The parser has dozens of English messages, and offers them only as text. People make few kinds of
//! mistakes, so each kind has an explanation of its own here. No explanation quotes a value, which could be a
//! secret.

use super::value::{INVALID_DURATION, INVALID_SIZE};
use crate::text::{is_blank, to_half_width};
use crate::tr;

/// The names between backticks in a message of the parser.
fn quoted_names(message: &str) -> Vec<&str> {
    message.split('`').skip(1).step_by(2).collect()
}

/// The end of a message of the parser, which describes the values that would have been right.
fn expected_values(message: &str) -> &str {
    message.rsplit_once(", expected ").map_or("", |(_, expected)| expected)
}

/// The key and the known keys of its section, if the message is about an unknown key.
pub(super) fn unknown_key(message: &str) -> Option<(&str, Vec<&str>)> {
    let (name, _) = message.strip_prefix("unknown field `")?.split_once('`')?;
    Some((name, quoted_names(expected_values(message))))
}

/// Explains a missing or wrong value in a text that is TOML.
pub(super) fn explain_value(message: &str) -> String {
    let kind = message.split([':', '`']).next().unwrap_or_default().trim();
    match (kind, expected_values(message)) {
        ("missing field", _) => tr!("this section needs the key {}", quoted_names(message).concat()),
        ("unknown variant", expected) => tr!("must be one of {}", quoted_names(expected).join(", ")),
        ("invalid socket address syntax", _) => tr!("write the address like \"127.0.0.1:7704\""),
        (INVALID_DURATION, _) => tr!("write a duration like \"750ms\", \"10s\" or \"2m\""),
        (INVALID_SIZE, _) => tr!("write a size like \"512KiB\", \"64MiB\" or \"8GiB\""),
        ("invalid value", _) => tr!("the number is out of range"),
        (_, "u8" | "u16" | "u32" | "u64") => tr!("write a whole number, without quotes"),
        (_, "a boolean") => tr!("write true or false, without quotes"),
        (_, "a sequence") => tr!("write a list like [\"a\", \"b\"]"),
        (_, expected) if expected == "a map" || expected.starts_with("struct") => {
            tr!("write the name of a section like [name], alone in its line")
        }
        _ => tr!("write the value in double quotes"),
    }
}

/// Explains a TOML syntax error in a line.
pub(super) fn explain_syntax_error(message: &str, line: &str) -> String {
    let outside_quotes: String = line.split(['"', '\'']).step_by(2).collect();
    let code = outside_quotes.split('#').next().unwrap_or_default();
    if let Some(explanation) = code.chars().find_map(explain_character) {
        return explanation;
    }

    let line = line.trim();
    let value = line.split_once('=').map(|(_, value)| value.trim());
    match value {
        _ if message.starts_with("duplicate key") => tr!("this key or section is in the file twice"),
        _ if line.starts_with([';', '/']) => tr!("a comment begins with #"),
        _ if line.starts_with('[') => tr!("write the name of a section like [name], alone in its line"),
        _ if message.contains("escape") || message.contains("unicode") => {
            tr!("write a text with backslashes in single quotes")
        }
        None => tr!("write each setting like name = \"value\", in a line of its own"),
        Some(value) if value.is_empty() || value.starts_with('#') => tr!("the value is missing"),
        Some(value) if value.matches('"').count() % 2 == 1 => tr!("a quotation mark is missing"),
        Some(value) if message.contains("key") || value.starts_with(['"', '\'']) => {
            tr!("write each setting like name = \"value\", in a line of its own")
        }
        Some(value) if ["true", "false"].iter().any(|word| value.eq_ignore_ascii_case(word)) => {
            tr!("write true or false in small letters")
        }
        Some(_) => tr!("write the value in double quotes"),
    }
}

/// Explains a character that is invisible, or that a Chinese keyboard types in place of one of TOML.
fn explain_character(wrong: char) -> Option<String> {
    let right = match wrong {
        ' '..='~' | '\t' => return None,
        _ if is_blank(wrong) => {
            let code = format!("U+{:04X}", u32::from(wrong));
            return Some(tr!("the line has the invisible character {code}: type it again", code));
        }
        '“' | '”' | '‘' | '’' => '"',
        '【' => '[',
        '】' => ']',
        '。' => '.',
        _ => to_half_width(&wrong.to_string()).chars().next().filter(char::is_ascii)?,
    };
    Some(tr!("type {right} in place of {wrong}, with an English keyboard", right, wrong))
}
