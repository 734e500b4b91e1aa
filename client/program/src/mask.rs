//! Masks ids of persons, identity numbers and keys in texts that come from others, such as the error of a
//! database, or that leave the operator's hands.

/// A hexadecimal number with at least this many digits may be an id or a key.
const MIN_SECRET_HEX_DIGITS: usize = 32;
/// Patterns for [`starts_with_pattern`]. An identity number has the year and the month of birth in its
/// middle.
const SECRET_PATTERNS: [&str; 2] = ["hhhhhhhh-hhhh-hhhh-hhhh-hhhhhhhhhhhh", "000000y000m000000x"];
/// The numbers of digits of an old identity number, of a new one without its check letter, and of a new one.
const IDENTITY_NUMBER_DIGITS: [usize; 3] = [15, 17, 18];

/// Replaces each UUID, identity number, long hexadecimal number and block of PEM by what `replacement`
/// returns for it.
pub fn replace_secrets(text: &str, mut replacement: impl FnMut(&str) -> String) -> String {
    let mut masked = String::with_capacity(text.len());
    let mut rest = text;
    let mut is_inside_number = false;
    while let Some(character) = rest.chars().next() {
        let consumed = match secret_length(rest, is_inside_number) {
            Some(length) => {
                masked.push_str(&replacement(&rest[..length]));
                length
            }
            None => {
                masked.push(character);
                character.len_utf8()
            }
        };
        is_inside_number = character.is_ascii_hexdigit();
        rest = &rest[consumed..];
    }
    masked
}

/// The length of the secret with which a text begins, if it does.
fn secret_length(text: &str, is_inside_number: bool) -> Option<usize> {
    if text.starts_with("-----BEGIN") {
        return Some(text.find("-----END").unwrap_or(text.len()));
    }
    let hex_digits = text.bytes().take_while(u8::is_ascii_hexdigit).count();
    if hex_digits >= MIN_SECRET_HEX_DIGITS {
        return Some(hex_digits);
    }
    if let Some(pattern) = SECRET_PATTERNS.iter().find(|pattern| starts_with_pattern(text, pattern)) {
        return Some(pattern.len());
    }
    // A whole number of such a length may be an identity number with a mistake in it.
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    if !is_inside_number && digits == hex_digits && IDENTITY_NUMBER_DIGITS.contains(&digits) {
        return Some(digits);
    }
    None
}

/// True if a text begins with one byte of the right class for each byte of a pattern.
fn starts_with_pattern(text: &str, pattern: &str) -> bool {
    let is_of_class = |(byte, class): (u8, u8)| match class {
        b'h' => byte.is_ascii_hexdigit(),
        b'0' => byte.is_ascii_digit(),
        // These are the first digits of a year and of a month, and the check digit.
        b'y' => matches!(byte, b'1' | b'2'),
        b'm' => matches!(byte, b'0' | b'1'),
        b'x' => byte.is_ascii_digit() || byte.eq_ignore_ascii_case(&b'x'),
        literal => byte == literal,
    };
    text.len() >= pattern.len() && text.bytes().zip(pattern.bytes()).all(is_of_class)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_and_keys_go_and_the_numbers_of_a_cluster_stay() {
        let mask = |text| replace_secrets(text, |_| "***".into());
        for (text, masked) in [
            ("父亲=0192f3a4-7b1c-7def-8123-456789abcdef,", "父亲=***,"),
            ("0192F3A47B1C7DEF8123456789ABCDEF", "***"),
            ("号码11010519491231002x。", "号码***。"),
            ("'110105491231002' 110105994912310021", "'***' ***"),
            ("-----BEGIN PRIVATE KEY-----\nMIGH\n-----END PRIVATE KEY-----", "***-----END PRIVATE KEY-----"),
        ] {
            assert_eq!(mask(text), masked);
        }
        let harmless = "node=32000001 index=17984044139275 5691a279 1234567890123456 gongji:P:12-0";
        assert_eq!(mask(harmless), harmless);
    }
}
