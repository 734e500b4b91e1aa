//! Finds the names of a book's columns.

use crate::table::columns::BOOK;
use crate::table::plain;
use crate::text::{decoded, english, is_blank, narrow};

/// Other words for the two parties of a binding, with which headings begin.
const PARTIES: [(&str, &str); 5] = [
    ("被授权人", "被共济人"),
    ("授权人", "共济人"),
    ("使用人", "被共济人"),
    ("主账户人", "共济人"),
    ("共济对象", "被共济人"),
];
/// Other words for the parts of a certificate, with which headings end.
const ENDS: [(&str, &str); 6] = [
    ("公民身份号码", "证件号码"),
    ("身份证件号码", "证件号码"),
    ("身份证号码", "证件号码"),
    ("身份证号", "证件号码"),
    ("证件号", "证件号码"),
    ("人员证件类型", "证件类型"),
];

/// The name of a column, for [`crate::table::Records`].
pub fn name(heading: &[u8], _tables: &[&[&str]]) -> String {
    known(heading).unwrap_or_default().to_owned()
}

/// The name of the column with this heading, which is Chinese, English, or both.
pub fn known(heading: &[u8]) -> Option<&'static str> {
    let heading = narrow(plain(&decoded(heading))).to_lowercase();
    // Brackets have units and explanations.
    let heading: String = heading.split(['(', ')']).step_by(2).collect();
    let chinese = heading.trim_end_matches(|letter: char| letter.is_ascii());
    [heading.as_str(), chinese, &english(heading.as_bytes())].into_iter().find_map(|words| {
        let mut words = bare(words);
        for (other, usual) in PARTIES.into_iter().chain(ENDS) {
            // The usual word for a number begins with a short one.
            if words.starts_with(other) && !words.starts_with(usual) || words.ends_with(other) {
                words = words.replacen(other, usual, 1);
            }
        }
        let is_its =
            |name: &str, others: &[&str]| others.iter().chain([&name]).any(|other| bare(other) == words);
        BOOK.iter().find(|(name, others)| is_its(name, others)).map(|(name, _)| *name)
    })
}

fn bare(words: &str) -> String {
    words.replace(|letter| is_blank(letter) || "_-*".contains(letter), "")
}
