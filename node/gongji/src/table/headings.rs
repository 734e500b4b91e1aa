//! Finds the headings of a table by their names, in English or Chinese, in any order.

use super::columns::{BOOK, DETAILS, HEADINGS, LINES, SUMMARY};
use crate::language::is_chinese;
use crate::text::{decoded, english, is_blank, narrow};
use std::collections::HashMap;
use std::io::Read;
use std::sync::LazyLock;

/// The part of a file in which the headings must appear, in bytes and in lines.
pub const HEAD_BYTES: u64 = 64 << 10;
const HEAD_LINES: usize = 50;
/// Characters that may separate cells.
const DELIMITERS: [u8; 3] = [b',', b'\t', b';'];

/// The English names of our own Chinese headings. If two pages have the same heading, the first one counts.
static OURS: LazyLock<HashMap<String, &str>> = LazyLock::new(|| {
    let columns = [DETAILS, SUMMARY, LINES].into_iter().flatten().rev();
    columns.map(|column| (narrow(column.zh).into_owned(), column.en)).collect()
});

/// The position of each column by its English name. None if its heading appears twice.
pub type Headings = HashMap<String, Option<usize>>;
/// Finds the English name of a heading. The names of the tables count first.
pub type Naming = fn(&[u8], &[&[&str]]) -> String;
/// Workbooks of earlier versions have an English line of headings below the Chinese one, so the English ones are
/// looked for first.
pub const USUAL: &[Naming] = &[|heading, _| english(heading), named];

/// The best match for the headings: the number of columns that were found, and the missing ones.
pub struct Missing {
    found: usize,
    pub why: String,
}

/// The place of the headings in a text.
pub struct HeadingsPlace {
    pub delimiter: u8,
    /// The number of records up to the headings.
    pub records: usize,
    pub columns: Headings,
    /// The number of cells up to the last column that is needed.
    pub width: usize,
}

impl HeadingsPlace {
    /// Finds the headings at the beginning of a text.
    pub fn find(head: &[u8], tables: &[&[&str]], names: &[Naming]) -> Result<HeadingsPlace, Missing> {
        let head = &head[..head.len().min(HEAD_BYTES as usize)];
        let columns = listed(tables[0]);
        let mut nearest = Missing { found: 0, why: tr!("no line has the columns {columns}", columns) };
        for (name, delimiter) in names.iter().flat_map(|name| DELIMITERS.map(|delimiter| (name, delimiter))) {
            match headings(head, delimiter, tables, |heading| name(heading, tables)) {
                Ok((records, columns, width)) => {
                    return Ok(HeadingsPlace { delimiter, records, columns, width });
                }
                Err(missing) if missing.found > nearest.found => nearest = missing,
                Err(_) => {}
            }
        }
        Err(nearest)
    }
}

/// Names columns for people. Those who read Chinese may have seen only the Chinese headings.
fn listed(names: &[&str]) -> String {
    let named = |name: &&str| {
        let usual =
            HEADINGS.iter().chain(BOOK).find(|(known, _)| known == name).map(|(_, headings)| headings[0]);
        let ours = || [DETAILS, SUMMARY, LINES].into_iter().flatten().find(|column| column.en == *name);
        match usual.or_else(|| ours().map(|column| column.zh)).filter(|_| is_chinese()) {
            Some(heading) => format!("{}（{name}）", heading.to_uppercase()),
            None => (*name).to_owned(),
        }
    };
    names.iter().map(named).collect::<Vec<_>>().join(&tr!(", "))
}

/// Finds the sheet with the headings. Its rows are lines of a csv file.
pub fn sheet(
    pages: Vec<(String, Vec<u8>)>,
    tables: &[&[&str]],
    names: &[Naming],
) -> Result<(Vec<u8>, HeadingsPlace), String> {
    let mut nearest = Missing { found: 0, why: tr!("it is empty") };
    let mut found: Option<(String, Vec<u8>, HeadingsPlace)> = None;
    for (name, page) in pages {
        match (HeadingsPlace::find(&page, tables, names), &found) {
            (Ok(_), Some((other, ..))) => {
                return Err(tr!(
                    "the sheets {other:?} and {name:?} have the same columns: delete one of them",
                    other,
                    name
                ));
            }
            (Ok(place), None) => found = Some((name, page, place)),
            (Err(missing), _) if missing.found >= nearest.found => nearest = missing,
            (Err(_), _) => {}
        }
    }
    found.map(|(_, page, place)| (page, place)).ok_or(nearest.why)
}

pub fn reader<T: Read>(text: T, delimiter: u8) -> csv::Reader<T> {
    let mut rows = csv::ReaderBuilder::new();
    rows.has_headers(false)
        .flexible(true)
        .terminator(csv::Terminator::Any(b'\n'))
        .delimiter(delimiter)
        .buffer_capacity(1 << 18);
    rows.from_reader(text)
}

/// The English name of the column with this Chinese heading. Unknown headings have none.
fn named(heading: &[u8], tables: &[&[&str]]) -> String {
    let heading = decoded(heading);
    let heading = narrow(plain(&heading)).replace(is_blank, "").to_lowercase();
    let heading = ["(元)", "(yuan)"].iter().find_map(|unit| heading.strip_suffix(unit)).unwrap_or(&heading);
    let is_wanted = |name: &str| tables.iter().any(|table| table.contains(&name));
    let mut others = HEADINGS.iter().filter(|(name, _)| is_wanted(name));
    if let Some((name, _)) = others.find(|(_, headings)| headings.contains(&heading)) {
        return (*name).to_owned();
    }
    // Programs of others mix Chinese headings with names of the interface.
    OURS.get(heading).copied().unwrap_or(heading).to_owned()
}

/// Returns the number of records up to the headings, the position of each column, and the width of the table. `name` finds
/// the English name of a heading.
fn headings(
    head: &[u8],
    delimiter: u8,
    tables: &[&[&str]],
    name: impl Fn(&[u8]) -> String,
) -> Result<(usize, Headings, usize), Missing> {
    let mut nearest = Missing { found: 0, why: String::new() };
    for (records, record) in (1..=HEAD_LINES).zip(reader(head, delimiter).byte_records()) {
        let Ok(record) = record else { break };
        let mut columns = HashMap::new();
        for (place, heading) in record.iter().enumerate() {
            columns.entry(name(heading)).and_modify(|place| *place = None).or_insert(Some(place));
        }
        for table in tables {
            let missing: Vec<&str> =
                table.iter().copied().filter(|name| !columns.contains_key(*name)).collect();
            let found = table.len() - missing.len();
            if missing.is_empty() {
                let last = table.iter().filter_map(|name| columns[*name]).max();
                return Ok((records, columns, last.map_or(0, |last| last + 1)));
            }
            if found > nearest.found {
                let (line, missing) = (record.position().map_or(0, csv::Position::line), listed(&missing));
                nearest = Missing { found, why: tr!("line {line} has no column {missing}", line, missing) };
            }
        }
    }
    Err(nearest)
}

/// Removes the characters that keep spreadsheets from changing a text: `="10-1"`, `'10-1`, spaces and tabs.
pub fn plain(cell: &str) -> &str {
    let cell = cell.trim_matches(is_blank);
    let formula = cell.strip_prefix("=\"").and_then(|cell| cell.strip_suffix('"'));
    formula.unwrap_or(cell).trim_start_matches(['\'', '`']).trim_matches(is_blank)
}
