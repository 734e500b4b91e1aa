//! The declaration of a kind of table: its columns with their headings and types, and its key.

use crate::cell::RawCell;
use crate::text::{english_part, is_blank};
use std::collections::HashMap;
use std::iter::once;

/// A table's schema. Each inner list has alternative columns, of which the first present is used.
#[derive(Clone, Copy, Debug)]
pub struct Kind<'a> {
    /// The columns that are read.
    pub columns: &'a [Column],
    /// The parts of the key, which tell the rows apart. A file must have a column for each.
    pub key: &'a [&'a [&'a str]],
    /// The other columns that a file must have.
    pub required: &'a [&'a [&'a str]],
    /// True if several rows may share a key, and are evaluated together. Otherwise, such rows must agree.
    pub has_several_rows: bool,
    /// True if void rows are read. Otherwise, they are skipped.
    pub reads_void_rows: bool,
    /// Columns, each with the values that give a row lower precedence than another row with the same key, as
    /// for a void row.
    pub yields_with: &'a [(&'a str, &'a [&'a str])],
}

impl Kind<'_> {
    /// The defaults for a declaration.
    pub const PLAIN: Kind<'static> = Kind {
        columns: &[],
        key: &[],
        required: &[],
        has_several_rows: false,
        reads_void_rows: false,
        yields_with: &[],
    };
}

/// The type of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ColumnType {
    /// Ids and codes, which are always text.
    Id,
    /// The numbers of identity documents.
    Document,
    /// Text for people.
    Words,
    /// Text for people that may take several lines.
    Remarks,
    /// What a user has typed. It stays whole, and never becomes a number, a date or a formula.
    Typed,
    /// Amounts in yuan.
    Money,
    /// Numbers of things.
    Count,
    /// Dates like 2026-10-03.
    Day,
    /// Empty cells that people fill in.
    Entry,
}

/// A column, with its heading in both languages. A workbook is written with only the Chinese one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Column {
    /// The usual Chinese heading.
    pub zh: &'static str,
    /// The English heading. It names the column when a file is read.
    pub en: &'static str,
    /// The type of its cells.
    pub kind: ColumnType,
    /// Its width in a workbook, in digits.
    pub width: u8,
    /// Other headings that it may have.
    pub aliases: &'static [&'static str],
    /// Words which suggest that an unknown heading means this column.
    pub clues: &'static [&'static str],
}

/// A column that is written.
pub const fn column(zh: &'static str, en: &'static str, kind: ColumnType, width: u8) -> Column {
    Column { zh, en, kind, width, aliases: &[], clues: &[] }
}

impl Column {
    /// A column that is only read. The first of its `headings` is the usual Chinese one.
    pub const fn new(name: &'static str, kind: ColumnType, headings: &'static [&'static str]) -> Column {
        match headings {
            [usual, aliases @ ..] => Column { aliases, ..column(usual, name, kind, 0) },
            [] => column("", name, kind, 0),
        }
    }

    pub const fn with_clues(self, clues: &'static [&'static str]) -> Column {
        Column { clues, ..self }
    }

    /// True if a file may give it this heading.
    pub fn has_heading(&self, heading: &str) -> bool {
        HeadingIndex::of(&[*self]).column(heading).is_some()
    }
}

/// Pairs of a synonym and its standard word: for the two parties of a binding, which start a heading, and for
/// the parts of an identity document, which end it.
const SYNONYMS: &[(&str, &str)] = &[
    ("被授权人", "被共济人"),
    ("授权人", "共济人"),
    ("使用人", "被共济人"),
    ("主账户人", "共济人"),
    ("共济对象", "被共济人"),
    ("公民身份号码", "证件号码"),
    ("身份证件号码", "证件号码"),
    ("身份证号码", "证件号码"),
    ("身份证号", "证件号码"),
    ("证件号", "证件号码"),
    ("人员证件类型", "证件类型"),
];

/// Finds columns by their headings, in Chinese, English or both.
pub(crate) struct HeadingIndex(HashMap<String, Column>);

impl HeadingIndex {
    pub fn of(columns: &[Column]) -> HeadingIndex {
        let headings = |column: &Column| {
            let column = *column;
            let all = once(column.en).chain(once(column.zh)).chain(column.aliases.iter().copied());
            all.map(move |heading| (normalise_heading(&without_brackets(heading)), column))
        };
        HeadingIndex(
            columns.iter().rev().flat_map(headings).filter(|(heading, _)| !heading.is_empty()).collect(),
        )
    }

    pub fn column(&self, heading: &str) -> Option<Column> {
        let heading = without_brackets(heading);
        let chinese = heading.trim_end_matches(|character: char| character.is_ascii());
        [&heading, &english_part(&heading), chinese]
            .iter()
            .find_map(|part| self.0.get(&normalise_heading(part)))
            .copied()
    }
}

/// A heading in lower case, without the units and explanations that brackets have.
fn without_brackets(heading: &str) -> String {
    RawCell::new(heading).half_width().to_lowercase().split(['(', ')']).step_by(2).collect()
}

/// Removes a heading's separators, and replaces synonyms.
fn normalise_heading(heading: &str) -> String {
    let mut heading = heading.replace(|character| is_blank(character) || "_-*".contains(character), "");
    for (other, usual) in SYNONYMS {
        // The usual word 证件号码 itself begins with its synonym 证件号.
        if heading.starts_with(other) && !heading.starts_with(usual) || heading.ends_with(other) {
            heading = heading.replacen(other, usual, 1);
        }
    }
    heading
}
