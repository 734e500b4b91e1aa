//! Checks that keep identity numbers out of the references and bill numbers in the ledger.

/// The prefix of a hashed reference. It is followed by the first 32 hexadecimal digits of the original text's
/// SHA-256.
pub const HASH_PREFIX: &str = "sha256:";

/// True if a text must be sent as its hash, because it has 17 digits and a digit or X, with a province and a
/// date of birth.
///
/// The check digit is ignored. Otherwise, a system whose bill numbers look like this would have only some of
/// them refused, seemingly at random.
pub fn resembles_identity_number(text: &str) -> bool {
    let is_hash = |digits: &str| digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    if text.strip_prefix(HASH_PREFIX).is_some_and(is_hash) {
        return false;
    }
    let numbers = text.split(|letter: char| !letter.is_ascii_digit() && !matches!(letter, 'X' | 'x'));
    numbers.filter(|number| number.len() == 18 && !number[..17].contains(['X', 'x'])).any(|number| {
        let part = |from: usize, until: usize| number[from..until].parse::<u16>().unwrap_or_default();
        matches!(part(0, 2), 11..=15 | 21..=23 | 31..=37 | 41..=46 | 50..=54 | 61..=66)
            && matches!((part(6, 10), part(10, 12), part(12, 14)), (1900..=2099, 1..=12, 1..=31))
    })
}
