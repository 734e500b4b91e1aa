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
            let run = rest.bytes().take_while(u8::is_ascii_hexdigit).count();
            let taken = match secret_length(rest, run) {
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
            rest = &rest[taken..];
        }
        masked
    }
}

/// The length of the id or key with which a text begins. It begins with `run` hexadecimal digits.
fn secret_length(text: &str, run: usize) -> Option<usize> {
    let fits = |form: &str| {
        let fit = |(byte, wanted): (u8, u8)| match wanted {
            b'h' => byte.is_ascii_hexdigit(),
            b'y' => matches!(byte, b'1' | b'2'),
            b'm' => matches!(byte, b'0' | b'1'),
            b'x' => byte.is_ascii_digit() || byte.eq_ignore_ascii_case(&b'x'),
            b'0' => byte.is_ascii_digit(),
            _ => byte == wanted,
        };
        (text.len() >= form.len() && text.bytes().zip(form.bytes()).all(fit)).then_some(form.len())
    };
    if text.starts_with("-----BEGIN") {
        return Some(text.find("-----END").unwrap_or(text.len()));
    }
    // An identity number has the year and the month of birth in its middle.
    (run >= 32)
        .then_some(run)
        .or_else(|| fits("hhhhhhhh-hhhh-hhhh-hhhh-hhhhhhhhhhhh"))
        .or_else(|| fits("000000y000m000000x"))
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
