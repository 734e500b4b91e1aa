//! Finds the header of a table: the row with its headings, which may lie below titles and may take two rows.

use crate::cell::RawCell;
use crate::kind::{Column, HeadingIndex, Kind};
use crate::workbook::Workbook;
use csv::StringRecord;
use program::i18n::is_chinese;
use std::io::Read;

/// The length of the part of a file in which the header must lie.
pub const HEAD_BYTES: u64 = 64 << 10;
/// The number of rows among which the header must lie.
const MAX_HEAD_ROWS: usize = 50;
const DELIMITERS: [u8; 3] = *b",\t;";
const READ_BUFFER_BYTES: usize = 256 << 10;

/// The header of a table.
pub struct Header {
    pub delimiter: u8,
    /// The number of records up to and including the headings.
    pub records: usize,
    /// The heading at each position.
    pub headings: Vec<String>,
    /// The columns that are read, with their positions.
    pub columns: Vec<(Column, usize)>,
    /// The positions of the key.
    pub key: Vec<usize>,
    /// The positions of the key and of the required columns.
    pub needed: Vec<usize>,
    /// The one or two raw rows of the header, for recognising repeated headings.
    rows: [StringRecord; 2],
}

/// The row that comes closest to a header, in a text without one.
#[derive(Default)]
pub struct MissingColumns {
    /// The number of needed columns that the row has.
    found: usize,
    /// The message that names the others.
    pub message: String,
}

impl Header {
    /// Finds the header at the beginning of a text, with any delimiter.
    pub fn find(head: &[u8], kind: &Kind<'_>) -> Result<Header, MissingColumns> {
        let columns = describe_columns(kind, &[kind.key, kind.required].concat());
        let mut closest =
            MissingColumns { found: 0, message: tr!("no line has the columns {columns}", columns) };
        let naming = HeadingIndex::of(kind.columns);

        for delimiter in DELIMITERS {
            let rows = csv_reader(head, delimiter).into_records().take(MAX_HEAD_ROWS).map_while(Result::ok);
            let search = HeaderSearch { rows: rows.collect(), delimiter, kind, naming: &naming };
            for row in 0..search.rows.len() {
                match search.header_at(row) {
                    Ok(header)
                        if search
                            .rows
                            .get(row + 1)
                            .is_some_and(|lower| header.is_continued_by(lower, &naming)) =>
                    {
                        return Ok(search.header_at(row + 1).unwrap_or(header));
                    }
                    Ok(header) => return Ok(header),
                    Err(missing) if missing.found > closest.found => closest = missing,
                    Err(_) => {}
                }
            }
        }
        Err(closest)
    }

    pub fn position(&self, name: &str) -> Option<usize> {
        self.columns.iter().find(|(column, _)| column.en == name).map(|(_, position)| *position)
    }

    /// The column that is read at a position.
    pub fn column_at(&self, position: usize) -> Option<&Column> {
        self.columns.iter().find(|(_, own)| *own == position).map(|(column, _)| column)
    }

    /// True if the column at a position has this text as its heading, or above its heading.
    pub fn is_heading(&self, position: usize, text: &str) -> bool {
        self.rows.iter().any(|row| row.get(position).is_some_and(|cell| RawCell::new(cell).text() == text))
    }

    /// Fails if two headings map to the same column.
    pub fn check_unique(&self) -> Result<(), String> {
        for (column, position) in &self.columns {
            if let Some(first) = self.position(column.en).filter(|first| first != position) {
                let first = &self.headings[first];
                let second = &self.headings[*position];
                return Err(tr!(
                    "there are two columns for the same thing: {first:?} and {second:?}",
                    first,
                    second
                ));
            }
        }
        Ok(())
    }

    /// True for a row below the headings that has them in English, or that divides one of them into several
    /// columns, none of which is needed.
    fn is_continued_by(&self, row: &StringRecord, naming: &HeadingIndex) -> bool {
        let cells = filled_cells(row);
        let is_heading = |(position, text): &(usize, &str)| {
            !self.needed.contains(position) && !text.contains(char::is_numeric)
        };
        let is_new_column =
            |(position, _): &(usize, &str)| self.headings.get(*position).is_none_or(String::is_empty);
        let is_translated = |position: &usize| {
            row.get(*position).and_then(|text| naming.column(text)).as_ref() == self.column_at(*position)
        };
        cells.len() > 1 && cells.iter().all(is_heading) && cells.iter().any(is_new_column)
            || self.needed.iter().all(is_translated)
    }
}

/// Finds the sheet with the header, and returns its number. A hidden sheet does not count, because its owner
/// does not see it.
pub fn find_sheet(workbook: &mut Workbook, kind: &Kind<'_>) -> Result<(usize, Header), String> {
    let mut closest = MissingColumns { found: 0, message: tr!("it is empty") };
    let mut found: Option<(usize, Header)> = None;
    let mut hidden = None;

    for (number, tab) in workbook.tabs.clone().into_iter().enumerate() {
        let name = tab.name;
        match Header::find(&workbook.head(number, HEAD_BYTES)?, kind) {
            Ok(_) if tab.is_hidden => hidden = Some(name),
            Ok(header) => {
                if let Some((earlier, _)) = found {
                    let other = &workbook.tabs[earlier].name;
                    return Err(tr!(
                        "the sheets {other:?} and {name:?} have the same columns, and only one sheet is read: put all rows on \
                         one sheet or into a csv file, or hide the sheet that is no part of the list",
                        other,
                        name
                    ));
                }
                found = Some((number, header));
            }
            Err(missing) if missing.found >= closest.found && !tab.is_hidden => closest = missing,
            Err(_) => {}
        }
    }

    found.ok_or_else(|| match hidden {
        Some(name) => tr!("{why}; the sheet {name:?} has all columns, but is hidden", closest.message, name),
        None => closest.message,
    })
}

/// A reader of csv whose rows may have any number of cells.
pub fn csv_reader<T: Read>(text: T, delimiter: u8) -> csv::Reader<T> {
    csv::ReaderBuilder::new()
        .has_headers(false)
        .flexible(true)
        .terminator(csv::Terminator::Any(b'\n'))
        .delimiter(delimiter)
        .buffer_capacity(READ_BUFFER_BYTES)
        .from_reader(text)
}

struct HeaderSearch<'a> {
    /// The first rows of the text.
    rows: Vec<StringRecord>,
    delimiter: u8,
    kind: &'a Kind<'a>,
    naming: &'a HeadingIndex,
}

impl HeaderSearch<'_> {
    /// The header that ends in a row, if it has all needed columns.
    fn header_at(&self, row: usize) -> Result<Header, MissingColumns> {
        let lower = &self.rows[row];
        let upper =
            self.rows[..row].last().filter(|upper| may_be_upper_row(upper)).cloned().unwrap_or_default();
        let headings = self.join(&upper, lower);
        let column = |(position, heading): (usize, &String)| {
            let column = self.naming.column(heading)?;
            // Beside 险种代码, the column 险种 only has the name of that code.
            let has_code = |other: &String| {
                other.strip_prefix(heading).is_some_and(|rest| ["代码", "编码"].contains(&rest))
                    && self.naming.column(other) == Some(column)
            };
            (!headings.iter().any(has_code)).then_some((column, position))
        };
        let columns: Vec<(Column, usize)> = headings.iter().enumerate().filter_map(column).collect();

        let position = |names: &&[&str]| {
            names
                .iter()
                .find_map(|name| columns.iter().find(|(column, _)| column.en == *name))
                .map(|found| found.1)
        };
        let wanted = [self.kind.key, self.kind.required].concat();
        let needed: Vec<usize> = wanted.iter().filter_map(position).collect();
        if needed.len() < wanted.len() {
            let line = lower.position().map_or(0, csv::Position::line);
            let missing: Vec<&[&str]> =
                wanted.into_iter().filter(|names| position(names).is_none()).collect();
            let missing = describe_columns(self.kind, &missing);
            let message = tr!("line {line} has no column {missing}", line, missing);
            return Err(MissingColumns { found: needed.len(), message });
        }
        let key = needed[..self.kind.key.len()].to_vec();
        let rows = [upper, lower.clone()];
        Ok(Header { delimiter: self.delimiter, records: row + 1, headings, columns, key, needed, rows })
    }

    /// Merges two header rows. An upper heading is used where the lower row is empty, unless the lower row
    /// already has that column. The two are joined if they name a column together, as 共济人 above 证件号码.
    fn join(&self, upper: &StringRecord, lower: &StringRecord) -> Vec<String> {
        let mut group = "";
        let heading = |position: usize| {
            let [above, own] =
                [upper, lower].map(|row| RawCell::new(row.get(position).unwrap_or_default()).text());
            if !above.is_empty() {
                group = above;
            }
            if own.is_empty() {
                let is_taken = |column| lower.iter().any(|cell| self.naming.column(cell) == Some(column));
                return if self.naming.column(above).is_some_and(is_taken) {
                    String::new()
                } else {
                    above.to_owned()
                };
            }
            let joined = format!("{group}{own}");
            if !own.is_ascii() && self.naming.column(&joined).is_some() { joined } else { own.to_owned() }
        };
        let width = filled_cells(upper).last().map_or(0, |(position, _)| position + 1).max(lower.len());
        (0..width).map(heading).collect()
    }
}

/// The positions and the texts of the cells that are not empty.
pub fn filled_cells(row: &StringRecord) -> Vec<(usize, &str)> {
    row.iter()
        .map(|cell| RawCell::new(cell).text())
        .enumerate()
        .filter(|(_, text)| !text.is_empty())
        .collect()
}

/// False for a title, which stands alone or has a label with a colon.
fn may_be_upper_row(row: &StringRecord) -> bool {
    let cells = filled_cells(row);
    let is_label = |(_, text): &(usize, &str)| text.contains([':', '：']) && !text.starts_with("其中");
    cells.len() > 1 && !cells.iter().any(is_label)
}

/// Lists the first name of each `wanted` group for a message. Chinese readers also get the Chinese heading.
fn describe_columns(kind: &Kind<'_>, wanted: &[&[&str]]) -> String {
    let describe = |names: &&[&str]| match kind.columns.iter().find(|column| column.en == names[0]) {
        Some(column) if is_chinese() && !column.zh.is_empty() => format!("{}（{}）", column.zh, column.en),
        _ => names[0].to_owned(),
    };
    wanted.iter().map(describe).collect::<Vec<_>>().join(&tr!(", "))
}
