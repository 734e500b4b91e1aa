//! Translates the lines that clap writes. It offers them only as finished English, so they are matched with
//! the templates in the part `clap` of the catalogue. A value stays as it is, unless the Chinese marks it as
//! another such line: `{why:clap}`.

use crate::i18n::{PARTS, fixed, is_chinese, is_english};
use proto::template::{fill, literals, placeholders};
use std::cmp::Reverse;

/// A line in Chinese. None if the user reads English, or a part of the line would stay in English.
pub(super) fn translate(line: &str) -> Option<String> {
    if !is_chinese() {
        return None;
    }
    if fixed(line) != line {
        return Some(fixed(line).to_owned());
    }
    // The best template has the longest literal prefix, and among those the shortest values.
    let matches = PARTS["clap"]
        .iter()
        .filter_map(|(english, chinese)| Some((english, chinese, values(english, line)?)));
    let best = matches.min_by_key(|(english, _, values)| (Reverse(english.find('{')), values.concat().len()));
    let Some((english, chinese, values)) = best else {
        return (!is_english(line)).then(|| line.to_owned());
    };

    let is_line =
        |name: &str| placeholders(chinese).any(|other| other.name == name && other.format == "clap");
    let values = placeholders(english).zip(values).map(|(placeholder, value)| {
        if is_line(placeholder.name) { translate(value) } else { Some(value.to_owned()) }
    });
    Some(fill(chinese, english, values.collect::<Option<Vec<_>>>()?))
}

/// The values in a line, if it matches the template.
fn values<'a>(template: &str, line: &'a str) -> Option<Vec<&'a str>> {
    let literals: Vec<&str> = literals(template).collect();
    let [first, separators @ .., last] = &literals[..] else { return None };
    let mut rest = line.strip_prefix(first)?.strip_suffix(last)?;
    let mut values = Vec::new();
    for separator in separators {
        let (value, tail) = rest.split_once(separator)?;
        values.push(value);
        rest = tail;
    }
    values.push(rest);
    Some(values)
}
