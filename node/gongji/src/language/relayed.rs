//! Translates English texts that reach the program finished, such as the messages of a node.
//!
//! A text without values is a key of the catalogue. Any other one is matched with the few templates of its
//! [`Source`]. Its values stay as they are, unless the Chinese names their source: `{why:system}`.

use super::{PARTS, chinese, fill, is_chinese, literals, placeholders};
use std::cmp::Reverse;

/// The origin of finished texts: the parts of the catalogue that have their templates, with spaces between them.
#[derive(Clone, Copy, Debug)]
pub struct Source(&'static str);

/// The help and the errors of clap.
pub const CLAP: Source = Source("clap");
/// The problem of a field, which a node or the reader of JSON has found.
pub const FIELD: Source = Source("field");
/// The reason why a connection or a certificate has failed. Nodes pass these on, too.
pub const CONNECTION: Source = Source("connection");
/// The message of a status.
pub const STATUS: Source = Source("message voters connection");
/// A note in the status of a node.
pub const NOTE: Source = Source("note message connection");
/// The cause of a node's fault, or its next step.
pub const FAULT: Source = Source("fault");
/// A step of `gongji cert` that has failed.
pub const ISSUE: Source = Source("issue");
/// A duration, or the error of a clock.
pub const TIME: Source = Source("time");

/// Returns a text without values in the language of the user, such as an error of the operating system.
pub fn fixed(said: &str) -> &str {
    // A single word may be a name that somebody has chosen.
    chinese(said).filter(|_| said.contains([' ', ':'])).unwrap_or(said)
}

impl Source {
    /// Returns a text of this source in the language of the user, if the catalogue has it.
    pub fn translate(self, said: &str) -> String {
        self.within(said).unwrap_or_else(|| said.to_owned())
    }

    /// Returns a text of this source for a Chinese sentence. None if it stays English: the whole sentence is then
    /// better left as it is.
    pub fn within(self, said: &str) -> Option<String> {
        if !is_chinese() {
            return None;
        }
        if fixed(said) != said {
            return Some(fixed(said).to_owned());
        }
        let templates = self.0.split(' ').flat_map(|part| &PARTS[part]);
        let fitting =
            templates.filter_map(|(english, chinese)| Some((english, values(english, said)?, chinese)));
        // The best template has the longest beginning, and leaves the least to fill in.
        let best = fitting.min_by_key(|(english, values, _)| {
            (Reverse(english.find('{')), values.iter().map(|(_, value)| value.len()).sum::<usize>())
        });
        let Some((_, values, chinese)) = best else { return (!is_english(said)).then(|| said.to_owned()) };
        let translated = values.into_iter().map(|(name, value)| {
            match placeholders(chinese).find(|(known, source)| *known == name && !source.is_empty()) {
                Some((_, source)) => Some((name, Source(source).within(value)?)),
                None => Some((name, value.to_owned())),
            }
        });
        Some(fill(chinese, translated.collect::<Option<_>>()?))
    }
}

/// True for a text with two English words in a row, and without Chinese.
pub fn is_english(text: &str) -> bool {
    let is_word = |word: &&str| word.len() > 1 && word.bytes().all(|byte| byte.is_ascii_lowercase());
    let words: Vec<&str> = text.split(' ').collect();
    !text.contains(|letter| letter >= '\u{3000}') && words.windows(2).any(|two| two.iter().all(is_word))
}

/// The values of a text with their names, if it fits the template.
fn values<'a>(template: &'a str, said: &'a str) -> Option<Vec<(&'a str, &'a str)>> {
    let texts: Vec<&str> = literals(template).collect();
    let [first, between @ .., last] = &texts[..] else { return None };
    let mut rest = said.strip_prefix(first)?.strip_suffix(last)?;
    let mut values = Vec::new();
    for text in between {
        let (value, behind) = rest.split_once(text)?;
        values.push(value);
        rest = behind;
    }
    values.push(rest);
    Some(placeholders(template).map(|(name, _)| name).zip(values).collect())
}
