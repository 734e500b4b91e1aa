//! The parts of a name between its slashes: codes and persons.

/// Parses exactly `count` digits.
pub(super) fn parse_digits(text: &str, count: usize) -> Option<u64> {
    let is_valid =
        text.len() == count && text.bytes().all(|byte| byte.is_ascii_digit()) && !text.starts_with('0');
    if is_valid { text.parse().ok() } else { None }
}

/// True for a text that may stand for a person in a name.
pub(super) fn is_valid_login(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}
