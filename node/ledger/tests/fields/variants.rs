//! The names of variants.

use super::fields::{Result, Source, build, error};
use serde::Deserialize;

/// The names of all variants of an enum.
///
/// Serde reveals them only while it deserialises a value. So this begins to build one, notes the names
/// from which it is to choose, and aborts with an error. Going on would reach the enums in the variant's
/// fields, whose names would replace the wanted ones.
pub fn variant_names<'de, T: Deserialize<'de>>() -> &'static [&'static str] {
    struct NameRecorder(&'static [&'static str]);
    impl Source for NameRecorder {
        fn number(&mut self, _: &str, _: &str) -> Result<u128> {
            Ok(0)
        }
        fn text(&mut self, _: &str, _: &str) -> Result<String> {
            Ok(String::new())
        }
        fn choice(&mut self, _: &str, variants: &'static [&'static str]) -> Result<usize> {
            self.0 = variants;
            Err(error("aborted on purpose, because the names are known"))
        }
        fn length(&mut self, _: &str) -> usize {
            0
        }
        fn has(&mut self, _: &str) -> bool {
            false
        }
    }
    let mut names = NameRecorder(&[]);
    assert!(build::<T>(&mut names).is_err(), "only an enum makes the recorder abort");
    names.0
}

/// The name of a variant: the first word of its debug text.
pub fn name_of(value: &impl std::fmt::Debug) -> String {
    struct Word(String);
    impl std::fmt::Write for Word {
        fn write_str(&mut self, text: &str) -> std::fmt::Result {
            let end = text.find(|letter: char| !letter.is_alphanumeric());
            self.0 += &text[..end.unwrap_or(text.len())];
            // The error stops the formatter at the end of the name, so that it skips the fields.
            if end.is_some() { Err(std::fmt::Error) } else { Ok(()) }
        }
    }
    let mut word = Word(String::new());
    // The only error is the deliberate one above.
    std::fmt::Write::write_fmt(&mut word, format_args!("{value:?}")).ok();
    word.0
}
