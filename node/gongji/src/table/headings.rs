//! Finds the headings of a table by their names, in English or Chinese, in any order.

use super::columns::{ALIASES, BOOK, DETAILS, LINES, ORDER, SUMMARY};
use super::remarks::{other_unit, strip_protection};
use super::workbook::Workbook;
use crate::language::is_chinese;
use crate::text::{decode, english_part, is_blank, to_half_width};
use csv::ByteRecord;
use std::collections::HashMap;
use std::io::Read;
use std::sync::LazyLock;

/// The part of a file in which the headings must appear, in bytes and in lines.
pub const HEAD_BYTES: u64 = 64 << 10;
const MAX_HEAD_LINES: usize = 50;
/// Characters that may separate cells.
const DELIMITERS: [u8; 3] = [b',', b'\t', b';'];

/// The English names of our own Chinese headings. If two pages have the same heading, the first one counts.
static STATEMENT_HEADINGS: LazyLock<HashMap<String, &str>> = LazyLock::new(|| {
    let columns = [DETAILS, SUMMARY, LINES, ORDER].into_iter().flatten().rev();
    columns.map(|column| (to_half_width(column.zh).into_owned(), column.en)).collect()
});

/// The position of each column by its English name. None if its heading appears twice.
pub type ColumnPositions = HashMap<String, Option<usize>>;
/// Finds the English name of a heading. The names of the tables count first.
pub type Naming = fn(&[u8], &[&[&str]]) -> String;
/// Workbooks of earlier versions have an English line of headings below the Chinese one, so the English ones are
/// looked for first.
pub const DEFAULT_NAMINGS: &[Naming] = &[|heading, _| english_part(heading), name_by_chinese];

/// The best match for the headings: the number of columns that were found, and the missing ones.
pub struct MissingColumns {
    found: usize,
    pub why: String,
}

/// The place of the headings in a text.
pub struct Header {
    pub delimiter: u8,
    /// The number of records up to the headings.
    pub records: usize,
    pub columns: ColumnPositions,
    /// The positions of the columns that are needed.
    pub needed: Vec<usize>,
    /// The heading of each column.
    pub headings: ByteRecord,
    /// The upper row of headings in two rows. Empty otherwise.
    upper: ByteRecord,
}

impl Header {
    /// True if a column has this text above it.
    pub fn is_heading(&self, place: usize, text: &str) -> bool {
        [&self.headings, &self.upper]
            .iter()
            .any(|row| row.get(place).is_some_and(|cell| strip_protection(&decode(cell)) == text))
    }

    /// Finds the headings at the beginning of a text.
    pub fn find(head: &[u8], layouts: &[&[&str]], names: &[Naming]) -> Result<Header, MissingColumns> {
        let head = &head[..head.len().min(HEAD_BYTES as usize)];
        let columns = describe_columns(layouts[0]);
        let mut best_match =
            MissingColumns { found: 0, why: tr!("no line has the columns {columns}", columns) };
        for (name, delimiter) in names.iter().flat_map(|name| DELIMITERS.map(|delimiter| (name, delimiter))) {
            match find_header(head, delimiter, layouts, |heading| name(heading, layouts)) {
                Ok(place) => return Ok(place),
                Err(missing) if missing.found > best_match.found => best_match = missing,
                Err(_) => {}
            }
        }
        Err(best_match)
    }
}

/// Names columns for people. Those who read Chinese may have seen only the Chinese headings.
fn describe_columns(names: &[&str]) -> String {
    let named = |name: &&str| {
        let usual =
            ALIASES.iter().chain(BOOK).find(|(known, _)| known == name).map(|(_, headings)| headings[0]);
        let ours =
            || [DETAILS, SUMMARY, LINES, ORDER].into_iter().flatten().find(|column| column.en == *name);
        match usual.or_else(|| ours().map(|column| column.zh)).filter(|_| is_chinese()) {
            Some(heading) => format!("{}（{name}）", heading.to_uppercase()),
            None => (*name).to_owned(),
        }
    };
    names.iter().map(named).collect::<Vec<_>>().join(&tr!(", "))
}

/// Finds the sheet with the headings. A hidden sheet does not count, because its owner does not see it.
pub fn find_sheet(book: &Workbook, layouts: &[&[&str]], names: &[Naming]) -> Result<(usize, Header), String> {
    let mut best_match = MissingColumns { found: 0, why: tr!("it is empty") };
    let mut found: Option<(usize, Header)> = None;
    let mut hidden = None;
    for (number, tab) in book.tabs.iter().enumerate() {
        let name = &tab.name;
        match (Header::find(&book.head(number, HEAD_BYTES)?, layouts, names), &found) {
            (Ok(_), _) if tab.is_hidden => hidden = Some(name),
            (Ok(_), Some((other, _))) => {
                let other = &book.tabs[*other].name;
                return Err(tr!(
                    "the sheets {other:?} and {name:?} have the same columns: delete one of them",
                    other,
                    name
                ));
            }
            (Ok(place), None) => found = Some((number, place)),
            (Err(missing), _) if missing.found >= best_match.found && !tab.is_hidden => best_match = missing,
            (Err(_), _) => {}
        }
    }
    found.ok_or_else(|| match hidden {
        Some(name) => tr!("{why}; the sheet {name:?} has all columns, but is hidden", best_match.why, name),
        None => best_match.why,
    })
}

pub fn csv_reader<T: Read>(text: T, delimiter: u8) -> csv::Reader<T> {
    let mut rows = csv::ReaderBuilder::new();
    rows.has_headers(false)
        .flexible(true)
        .terminator(csv::Terminator::Any(b'\n'))
        .delimiter(delimiter)
        .buffer_capacity(1 << 18);
    rows.from_reader(text)
}

/// The English name of the column with this Chinese heading. Unknown headings have none.
fn name_by_chinese(heading: &[u8], layouts: &[&[&str]]) -> String {
    let heading = decode(heading);
    let heading = to_half_width(strip_protection(&heading)).replace(is_blank, "").to_lowercase();
    // The reader refuses other units with their name.
    let is_unit = |unit: &str| {
        matches!(unit, "元)" | "单位:元)" | "yuan)") || other_unit(&format!("({unit}")).is_some()
    };
    let heading =
        heading.rsplit_once('(').filter(|(_, unit)| is_unit(unit)).map_or(&*heading, |(name, _)| name);
    let is_wanted = |name: &str| layouts.iter().any(|layout| layout.contains(&name));
    let mut others = ALIASES.iter().filter(|(name, _)| is_wanted(name));
    if let Some((name, _)) = others.find(|(_, headings)| headings.contains(&heading)) {
        return (*name).to_owned();
    }
    // Programs of others mix Chinese headings with names of the interface.
    STATEMENT_HEADINGS.get(heading).copied().unwrap_or(heading).to_owned()
}

/// Finds the line with the headings. `name` finds the English name of a heading.
fn find_header(
    head: &[u8],
    delimiter: u8,
    layouts: &[&[&str]],
    name: impl Fn(&[u8]) -> String,
) -> Result<Header, MissingColumns> {
    let rows: Vec<ByteRecord> =
        csv_reader(head, delimiter).byte_records().take(MAX_HEAD_LINES).map_while(Result::ok).collect();
    let attempt = |at: usize| {
        let upper = at.checked_sub(1).map(|above| &rows[above]).filter(|upper| may_be_upper_row(upper));
        let upper = upper.cloned().unwrap_or_default();
        let lower = &rows[at];
        let headings = join_headings(&upper, lower, &name);
        let mut columns = ColumnPositions::new();
        for (place, heading) in headings.iter().enumerate() {
            columns.entry(name(heading)).and_modify(|place| *place = None).or_insert(Some(place));
        }
        let mut best_match = MissingColumns { found: 0, why: String::new() };
        for layout in layouts {
            let missing: Vec<&str> =
                layout.iter().copied().filter(|name| !columns.contains_key(*name)).collect();
            let found = layout.len() - missing.len();
            if missing.is_empty() {
                let needed = layout.iter().filter_map(|name| columns[*name]).collect();
                return Ok(Header { delimiter, records: at + 1, columns, needed, headings, upper });
            }
            if found > best_match.found {
                let line = lower.position().map_or(0, csv::Position::line);
                let missing = describe_columns(&missing);
                best_match =
                    MissingColumns { found, why: tr!("line {line} has no column {missing}", line, missing) };
            }
        }
        Err(best_match)
    };
    let mut best_match = MissingColumns { found: 0, why: String::new() };
    for at in 0..rows.len() {
        match attempt(at) {
            Ok(place) => {
                let has_lower_row = rows.get(at + 1).is_some_and(|lower| is_lower_row(&place, lower));
                return Ok(has_lower_row.then(|| attempt(at + 1).ok()).flatten().unwrap_or(place));
            }
            Err(missing) if missing.found > best_match.found => best_match = missing,
            Err(_) => {}
        }
    }
    Err(best_match)
}

/// The filled cells of a row, with their positions.
fn filled_cells(row: &ByteRecord) -> Vec<(usize, String)> {
    let cells = row.iter().map(|cell| strip_protection(&decode(cell)).to_owned()).enumerate();
    cells.filter(|(_, cell)| !cell.is_empty()).collect()
}

/// False for a title, which stands alone or has a colon at the end of a label.
fn may_be_upper_row(row: &ByteRecord) -> bool {
    let cells = filled_cells(row);
    let is_label = |cell: &str| cell.contains([':', '：']) && !cell.starts_with("其中");
    cells.len() > 1 && !cells.iter().any(|(_, cell)| is_label(cell))
}

/// True for a row below the headings that divides one of them into several columns that are not needed.
fn is_lower_row(place: &Header, row: &ByteRecord) -> bool {
    let cells = filled_cells(row);
    let upper = filled_cells(&place.headings);
    let is_heading = |(at, cell): &(usize, String)| {
        !place.needed.contains(at) && !cell.contains(|letter: char| letter.is_numeric())
    };
    let is_divided = |(at, _): &(usize, String)| upper.iter().all(|(above, _)| above != at);
    cells.len() > 1 && cells.iter().all(is_heading) && cells.iter().any(is_divided)
}

/// The headings of two rows. The upper one counts where the lower one is empty.
fn join_headings(upper: &ByteRecord, lower: &ByteRecord, name: impl Fn(&[u8]) -> String) -> ByteRecord {
    let mut cells: Vec<&[u8]> = lower.iter().collect();
    for (place, _) in filled_cells(upper) {
        let is_free = cells.get(place).is_none_or(|cell| strip_protection(&decode(cell)).is_empty());
        let is_named = |named: String| !named.is_empty() && lower.iter().any(|cell| name(cell) == named);
        if is_free && !is_named(name(&upper[place])) {
            cells.resize(cells.len().max(place + 1), &[]);
            cells[place] = &upper[place];
        }
    }
    cells.into_iter().collect()
}
