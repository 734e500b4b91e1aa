//! Takes ids and keys out of texts that leave the operator's hands.

use std::collections::HashMap;

/// Replaces each id with a number. The same id gets the same number, so that lines about it can still be matched.
#[derive(Default)]
pub(super) struct Mask {
    numbers: HashMap<String, usize>,
}

impl Mask {
    /// The text without UUIDs, identity numbers, long hexadecimal numbers and blocks of PEM.
    pub(super) fn apply(&mut self, text: &str) -> String {
        let mut masked = String::with_capacity(text.len());
        let mut rest = text;
        while let Some(next) = rest.chars().next() {
            let hex_digits = rest.bytes().take_while(u8::is_ascii_hexdigit).count();
            let consumed = match secret_length(rest, hex_digits) {
                Some(length) => {
                    let count = self.numbers.len();
                    let id = rest[..length].to_ascii_lowercase().replace('-', "");
                    let number = self.numbers.entry(id).or_insert(count + 1);
                    masked.push_str(&format!("<hidden {number}>"));
                    length
                }
                None => {
                    masked.push(next);
                    next.len_utf8()
                }
            };
            rest = &rest[consumed..];
        }
        masked
    }
}

/// The length of the id or key with which a text begins. It begins with `run` hexadecimal digits.
fn secret_length(text: &str, hex_digits: usize) -> Option<usize> {
    let match_pattern = |pattern: &str| {
        let matches_byte = |(byte, wanted): (u8, u8)| match wanted {
            b'h' => byte.is_ascii_hexdigit(),
            b'y' => matches!(byte, b'1' | b'2'),
            b'm' => matches!(byte, b'0' | b'1'),
            b'x' => byte.is_ascii_digit() || byte.eq_ignore_ascii_case(&b'x'),
            b'0' => byte.is_ascii_digit(),
            _ => byte == wanted,
        };
        (text.len() >= pattern.len() && text.bytes().zip(pattern.bytes()).all(matches_byte))
            .then_some(pattern.len())
    };
    if text.starts_with("-----BEGIN") {
        return Some(text.find("-----END").unwrap_or(text.len()));
    }
    // An identity number has the year and the month of birth in its middle.
    (hex_digits >= 32)
        .then_some(hex_digits)
        .or_else(|| match_pattern("hhhhhhhh-hhhh-hhhh-hhhh-hhhhhhhhhhhh"))
        .or_else(|| match_pattern("000000y000m000000x"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_has_one_number_however_it_is_written() {
        let text = "父亲=0192f3a4-7b1c-7def-8123-456789abcdef, id0192F3A47B1C7DEF8123456789ABCDEF 11010519491231002x";
        assert_eq!(Mask::default().apply(text), "父亲=<hidden 1>, i<hidden 2> <hidden 3>");
        let text = "0192f3a4-7b1c-7def-8123-456789abcdef/0192F3A47B1C7DEF8123456789ABCDEF";
        assert_eq!(Mask::default().apply(text), "<hidden 1>/<hidden 1>");
    }

    #[test]
    fn keys_go_and_the_numbers_of_a_cluster_stay() {
        let text = "-----BEGIN PRIVATE KEY-----\nMIGH\n-----END PRIVATE KEY-----\nnode=32000001 index=17984044139275 5691a279";
        let masked = "<hidden 1>-----END PRIVATE KEY-----\nnode=32000001 index=17984044139275 5691a279";
        assert_eq!(Mask::default().apply(text), masked);
    }
}
