//! Turns the heading of a column, in Chinese, English or both, into the English name by which code asks for it.

use crate::cell::RawCell;
use crate::columns::{ALIASES, BOOK, statement_columns};
use crate::remarks::other_unit;
use crate::text::{english_part, is_blank, to_half_width};
use std::collections::HashMap;
use std::sync::LazyLock;

/// A function that finds the name for a heading. It also gets the layouts that the caller looks for.
pub type Naming = fn(&[u8], &[&[&str]]) -> String;

/// The namings of most tables, in the order in which they are tried. Some workbooks have a row of English headings
/// below the Chinese one, so the English ones come first.
pub const DEFAULT_NAMINGS: &[Naming] =
    &[|heading, _| english_part(&String::from_utf8_lossy(heading)), name_by_chinese];

/// The naming of a province's book. A heading that it does not know gets an empty name.
pub const BOOK_NAMINGS: &[Naming] = &[|heading, _| book_column(heading).unwrap_or_default().to_owned()];

/// The names for the Chinese headings of statements. If two pages have the same heading, the first one counts.
static STATEMENT_HEADINGS: LazyLock<HashMap<String, &str>> = LazyLock::new(|| {
    statement_columns().rev().map(|column| (to_half_width(column.zh).into_owned(), column.en)).collect()
});

/// A word in the headings of a book, and the usual word for the same.
struct Synonym {
    other: &'static str,
    usual: &'static str,
}

/// Words for the two parties of a binding, with which headings begin, and for the parts of an identity document, with
/// which they end.
const SYNONYMS: &[Synonym] = &[
    Synonym { other: "被授权人", usual: "被共济人" },
    Synonym { other: "授权人", usual: "共济人" },
    Synonym { other: "使用人", usual: "被共济人" },
    Synonym { other: "主账户人", usual: "共济人" },
    Synonym { other: "共济对象", usual: "被共济人" },
    Synonym { other: "公民身份号码", usual: "证件号码" },
    Synonym { other: "身份证件号码", usual: "证件号码" },
    Synonym { other: "身份证号码", usual: "证件号码" },
    Synonym { other: "身份证号", usual: "证件号码" },
    Synonym { other: "证件号", usual: "证件号码" },
    Synonym { other: "人员证件类型", usual: "证件类型" },
];

/// The name for a Chinese heading. The aliases of the columns in `layouts` count first.
fn name_by_chinese(heading: &[u8], layouts: &[&[&str]]) -> String {
    let heading = RawCell::new(heading).half_width().replace(is_blank, "").to_lowercase();
    let heading = without_unit(&heading);

    let is_wanted = |name: &str| layouts.iter().any(|layout| layout.contains(&name));
    if let Some(column) =
        ALIASES.iter().find(|column| is_wanted(column.name) && column.headings.contains(&heading))
    {
        return column.name.to_owned();
    }
    // Other programs mix Chinese headings with the field names of the national interface, which stay as they are.
    STATEMENT_HEADINGS.get(heading).copied().unwrap_or(heading).to_owned()
}

/// Removes a unit in brackets from the end of a heading. A unit other than yuan is removed as well, so that the reader
/// finds the column and can refuse the unit by its name.
fn without_unit(heading: &str) -> &str {
    let is_unit = |unit: &str| {
        matches!(unit, "元)" | "单位:元)" | "yuan)") || other_unit(&format!("({unit}")).is_some()
    };
    match heading.rsplit_once('(') {
        Some((name, unit)) if is_unit(unit) => name,
        _ => heading,
    }
}

/// The name of the column of a book that has this heading.
pub fn book_column(heading: &[u8]) -> Option<&'static str> {
    let heading = RawCell::new(heading).half_width().to_lowercase();
    // Brackets have units and explanations.
    let heading: String = heading.split(['(', ')']).step_by(2).collect();
    let chinese = heading.trim_end_matches(|character: char| character.is_ascii());
    let english = english_part(&heading);

    for candidate in [heading.as_str(), chinese, &english] {
        let candidate = with_usual_words(without_separators(candidate));
        let is_same = |known: &&str| without_separators(known) == candidate;
        if let Some(column) =
            BOOK.iter().find(|column| is_same(&column.name) || column.headings.iter().any(is_same))
        {
            return Some(column.name);
        }
    }
    None
}

fn with_usual_words(mut heading: String) -> String {
    for Synonym { other, usual } in SYNONYMS {
        // The usual word 证件号码 itself begins with its synonym 证件号.
        if heading.starts_with(other) && !heading.starts_with(usual) || heading.ends_with(other) {
            heading = heading.replacen(other, usual, 1);
        }
    }
    heading
}

fn without_separators(words: &str) -> String {
    words.replace(|character| is_blank(character) || "_-*".contains(character), "")
}
