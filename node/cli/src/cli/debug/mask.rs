//! Masks ids and keys in texts that an operator passes on to others.

use std::collections::HashMap;

/// Replaces each id with a number. The same id gets the same number, so that lines about it can still be
/// matched.
#[derive(Default)]
pub(super) struct Mask {
    numbers: HashMap<String, usize>,
}

impl Mask {
    /// The text without UUIDs, identity numbers, long hexadecimal numbers and blocks of PEM.
    pub(super) fn apply(&mut self, text: &str) -> String {
        program::mask::replace_secrets(text, |secret| {
            let next = self.numbers.len() + 1;
            let number = self.numbers.entry(secret.to_ascii_lowercase().replace('-', "")).or_insert(next);
            format!("<hidden {number}>")
        })
    }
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
