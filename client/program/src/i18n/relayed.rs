//! Translates English texts that arrive already formatted, by parsing them back into a template and its
//! values.
//!
//! This is needed for the messages of nodes: they arrive over the network as text, from nodes of any version.
//! It also serves libraries that offer only text, such as clap and the operating system. An error of our own
//! that is at hand as a typed value is translated from its fields with [`tr!`](crate::tr) instead.
//!
//! A text without values is a key of the catalogue. Any other one is matched with the few templates of its
//! [`Source`]. Its values stay as they are, unless the Chinese names their source: `{why:system}`.

use crate::i18n::{PARTS, chinese, fill_placeholders, is_chinese, literals, placeholders};
use std::cmp::Reverse;

/// Where a formatted text comes from: the space-separated names of the catalogue parts that hold its
/// templates.
#[derive(Clone, Copy, Debug)]
pub struct Source(&'static str);

/// The help and the errors of clap.
pub const CLAP_TEXTS: Source = Source("clap");
/// The problem of a field, which a node or the reader of JSON has found.
pub const FIELD_ERROR_TEXTS: Source = Source("field");
/// The reason why a connection or a certificate has failed. Nodes pass these on, too.
pub const CONNECTION: Source = Source("connection");
/// The message of a status.
pub const STATUS: Source = Source("message voters connection");
/// A note in the status of a node.
pub const NODE_NOTE_TEXTS: Source = Source("note message connection");
/// The cause of a node's fault, or its next step.
pub const NODE_FAULT_TEXTS: Source = Source("fault");
/// A step of `gongji cert` that has failed.
pub const CERT_ISSUING_TEXTS: Source = Source("issue");
/// A duration, or the error of a clock.
pub const TIME: Source = Source("time");

/// Translates a text without values, such as an error of the operating system.
pub fn fixed(text: &str) -> &str {
    // A single word may be a name that somebody has chosen.
    if !text.contains([' ', ':']) {
        return text;
    }
    chinese(text).unwrap_or(text)
}

struct Match<'a> {
    english: &'a str,
    chinese: &'static str,
    /// The values in the text, with the names of their placeholders.
    values: Vec<NamedValue<'a>>,
}

/// The part of a text that stands for a placeholder of its template.
struct NamedValue<'a> {
    name: &'a str,
    value: &'a str,
}

impl Source {
    /// Translates a text of this source. It stays as it is if the catalogue lacks it.
    pub fn translate(self, text: &str) -> String {
        self.within(text).unwrap_or_else(|| text.to_owned())
    }

    /// Translates a text of this source for use within a Chinese sentence. Returns none if it would stay in
    /// English, because the whole sentence is then better left in English.
    pub fn within(self, text: &str) -> Option<String> {
        if !is_chinese() {
            return None;
        }
        if fixed(text) != text {
            return Some(fixed(text).to_owned());
        }
        let Some(best) = self.best_match(text) else {
            return if is_english(text) { None } else { Some(text.to_owned()) };
        };

        let mut values = Vec::new();
        for NamedValue { name, value } in best.values {
            let nested =
                placeholders(best.chinese).find(|other| other.name == name && !other.format.is_empty());
            let value = match nested {
                Some(placeholder) => Source(placeholder.format).within(value)?,
                None => value.to_owned(),
            };
            values.push((name, value));
        }
        Some(fill_placeholders(best.chinese, values))
    }

    /// Finds the matching template with the longest literal prefix, and among those the one whose values are
    /// shortest.
    fn best_match(self, text: &str) -> Option<Match<'_>> {
        let templates = self.0.split(' ').flat_map(|part| &PARTS[part]);
        let matches = templates.filter_map(|(english, chinese)| {
            Some(Match { english, chinese, values: match_template(english, text)? })
        });
        matches.min_by_key(|found| {
            let value_bytes: usize = found.values.iter().map(|named| named.value.len()).sum();
            (Reverse(found.english.find('{')), value_bytes)
        })
    }
}

/// True for a text with two English words in a row, and without Chinese.
pub fn is_english(text: &str) -> bool {
    let is_word = |word: &&str| word.len() > 1 && word.bytes().all(|byte| byte.is_ascii_lowercase());
    let words: Vec<&str> = text.split(' ').collect();
    let has_chinese = text.contains(|character| character >= '\u{3000}');
    !has_chinese && words.windows(2).any(|pair| pair.iter().all(is_word))
}

/// The values in a text with their names, if the text matches the template.
fn match_template<'a>(template: &'a str, text: &'a str) -> Option<Vec<NamedValue<'a>>> {
    let literals: Vec<&str> = literals(template).collect();
    let [first, separators @ .., last] = &literals[..] else { return None };
    let mut rest = text.strip_prefix(first)?.strip_suffix(last)?;
    let mut values = Vec::new();
    for separator in separators {
        let (value, tail) = rest.split_once(separator)?;
        values.push(value);
        rest = tail;
    }
    values.push(rest);
    let names = placeholders(template).map(|placeholder| placeholder.name);
    Some(names.zip(values).map(|(name, value)| NamedValue { name, value }).collect())
}
