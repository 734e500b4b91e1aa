//! Finds the names of a book's columns.

use crate::table::columns::BOOK;
use crate::table::strip_protection;
use crate::text::{decode, english_part, is_blank, to_half_width};

/// Other words for the two parties of a binding, with which headings begin.
const PREFIX_SYNONYMS: [(&str, &str); 5] = [
    ("被授权人", "被共济人"),
    ("授权人", "共济人"),
    ("使用人", "被共济人"),
    ("主账户人", "共济人"),
    ("共济对象", "被共济人"),
];
/// Other words for the parts of a certificate, with which headings end.
const SUFFIX_SYNONYMS: [(&str, &str); 6] = [
    ("公民身份号码", "证件号码"),
    ("身份证件号码", "证件号码"),
    ("身份证号码", "证件号码"),
    ("身份证号", "证件号码"),
    ("证件号", "证件号码"),
    ("人员证件类型", "证件类型"),
];

/// The name of a column, for [`crate::table::Records`].
pub fn name(heading: &[u8], _tables: &[&[&str]]) -> String {
    column_name(heading).unwrap_or_default().to_owned()
}

/// The name of the column with this heading, which is Chinese, English, or both.
pub fn column_name(heading: &[u8]) -> Option<&'static str> {
    let heading = to_half_width(strip_protection(&decode(heading))).to_lowercase();
    // Brackets have units and explanations.
    let heading: String = heading.split(['(', ')']).step_by(2).collect();
    let chinese = heading.trim_end_matches(|character: char| character.is_ascii());
    [heading.as_str(), chinese, &english_part(heading.as_bytes())].into_iter().find_map(|words| {
        let mut words = without_separators(words);
        for (synonym, usual) in PREFIX_SYNONYMS.into_iter().chain(SUFFIX_SYNONYMS) {
            // The usual word for a number begins with a short one.
            if words.starts_with(synonym) && !words.starts_with(usual) || words.ends_with(synonym) {
                words = words.replacen(synonym, usual, 1);
            }
        }
        let matches_column = |name: &str, aliases: &[&str]| {
            aliases.iter().chain([&name]).any(|synonym| without_separators(synonym) == words)
        };
        BOOK.iter().find(|(name, aliases)| matches_column(name, aliases)).map(|(name, _)| *name)
    })
}

fn without_separators(words: &str) -> String {
    words.replace(|character| is_blank(character) || "_-*".contains(character), "")
}
