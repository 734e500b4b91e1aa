//! Finds the header of a table: the row with its headings, which may lie below titles and may take two rows.

use crate::cell::RawCell;
use crate::columns::{ALIASES, BOOK, statement_columns};
use crate::naming::Naming;
use crate::workbook::Workbook;
use csv::ByteRecord;
use i18n::is_chinese;
use std::collections::HashMap;
use std::io::Read;

/// The length of the part of a file in which the header must lie.
pub const HEAD_BYTES: u64 = 64 << 10;
/// The number of rows among which the header must lie.
const MAX_HEAD_ROWS: usize = 50;
/// The characters that may separate cells.
const DELIMITERS: [u8; 3] = *b",\t;";
const READ_BUFFER_BYTES: usize = 256 << 10;

/// The header of a table.
pub struct Header {
    pub delimiter: u8,
    /// The number of records up to and including the headings.
    pub records: usize,
    /// The heading of each column.
    pub headings: ByteRecord,
    /// The name of each column.
    pub names: Vec<String>,
    /// The position of each column by its name. None if the name appears twice.
    pub columns: HashMap<String, Option<usize>>,
    /// The positions of the columns of the layout that was found.
    pub needed: Vec<usize>,
    /// The upper row of a header of two rows. Empty otherwise.
    upper: ByteRecord,
}

/// The row that comes closest to a header, in a text without one.
#[derive(Default)]
pub struct MissingColumns {
    /// The number of wanted columns that the row has.
    found: usize,
    /// The message that names the others.
    pub message: String,
}

impl MissingColumns {
    fn keep_closer(&mut self, other: MissingColumns) {
        if other.found > self.found {
            *self = other;
        }
    }
}

impl Header {
    /// Finds the header at the beginning of a text. Tries each naming with each delimiter.
    pub fn find(head: &[u8], layouts: &[&[&str]], namings: &[Naming]) -> Result<Header, MissingColumns> {
        let head = &head[..head.len().min(HEAD_BYTES as usize)];
        let columns = describe_columns(layouts[0]);
        let mut closest =
            MissingColumns { found: 0, message: tr!("no line has the columns {columns}", columns) };

        for &naming in namings {
            for delimiter in DELIMITERS {
                let rows = csv_reader(head, delimiter).into_byte_records().take(MAX_HEAD_ROWS);
                let search =
                    HeaderSearch { rows: rows.map_while(Result::ok).collect(), delimiter, layouts, naming };
                match search.find() {
                    Ok(header) => return Ok(header.with_other_names(layouts, namings)),
                    Err(missing) => closest.keep_closer(missing),
                }
            }
        }
        Err(closest)
    }

    /// Lets the other namings name the wanted columns that are left, such as a Chinese heading among English ones.
    fn with_other_names(mut self, layouts: &[&[&str]], namings: &[Naming]) -> Header {
        for (position, heading) in self.headings.iter().enumerate() {
            let is_wanted = |name: &String| {
                layouts.iter().any(|layout| layout.contains(&name.as_str()))
                    && !self.columns.contains_key(name)
            };
            if self.names[position].is_empty()
                && let Some(name) = namings.iter().map(|naming| naming(heading, layouts)).find(is_wanted)
            {
                self.columns.insert(name.clone(), Some(position));
                self.names[position] = name;
            }
        }
        self
    }

    /// True if the column at a position has this text as its heading, or above its heading.
    pub fn is_heading(&self, position: usize, text: &str) -> bool {
        let has_text =
            |row: &ByteRecord| row.get(position).is_some_and(|cell| RawCell::new(cell).text() == text);
        has_text(&self.headings) || has_text(&self.upper)
    }

    /// True for a row below the headings that divides one of them into several columns, none of which is needed.
    fn is_continued_by(&self, row: &ByteRecord) -> bool {
        let cells = filled_cells(row);
        let headings = filled_cells(&self.headings);
        let is_heading = |cell: &HeaderCell| {
            !self.needed.contains(&cell.position) && !cell.text.contains(char::is_numeric)
        };
        let is_new_column =
            |cell: &HeaderCell| headings.iter().all(|heading| heading.position != cell.position);
        cells.len() > 1 && cells.iter().all(is_heading) && cells.iter().any(is_new_column)
    }
}

/// Finds the sheet with the header, and returns its number. A hidden sheet does not count, because its owner does not
/// see it.
pub fn find_sheet(
    workbook: &Workbook,
    layouts: &[&[&str]],
    namings: &[Naming],
) -> Result<(usize, Header), String> {
    let mut closest = MissingColumns { found: 0, message: tr!("it is empty") };
    let mut found: Option<(usize, Header)> = None;
    let mut hidden = None;

    for (number, tab) in workbook.tabs.iter().enumerate() {
        let name = &tab.name;
        match Header::find(&workbook.head(number, HEAD_BYTES)?, layouts, namings) {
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

/// The search for the header with one delimiter and one naming.
struct HeaderSearch<'a> {
    /// The first rows of the text.
    rows: Vec<ByteRecord>,
    delimiter: u8,
    layouts: &'a [&'a [&'a str]],
    naming: Naming,
}

impl HeaderSearch<'_> {
    fn find(&self) -> Result<Header, MissingColumns> {
        let mut closest = MissingColumns::default();
        for row in 0..self.rows.len() {
            match self.header_at(row) {
                Ok(header) if self.rows.get(row + 1).is_some_and(|lower| header.is_continued_by(lower)) => {
                    return Ok(self.header_at(row + 1).unwrap_or(header));
                }
                Ok(header) => return Ok(header),
                Err(missing) => closest.keep_closer(missing),
            }
        }
        Err(closest)
    }

    /// The header that ends in a row, if it has all columns of a layout.
    fn header_at(&self, row: usize) -> Result<Header, MissingColumns> {
        let lower = &self.rows[row];
        let upper = match self.rows[..row].last() {
            Some(upper) if may_be_upper_row(upper) => upper.clone(),
            _ => ByteRecord::new(),
        };
        let headings = self.join(&upper, lower);
        let names: Vec<String> = headings.iter().map(|heading| self.name(heading)).collect();
        let mut columns = HashMap::new();
        for (position, name) in names.iter().enumerate() {
            columns.entry(name.clone()).and_modify(|known| *known = None).or_insert(Some(position));
        }

        let mut closest = MissingColumns::default();
        for (index, layout) in self.layouts.iter().enumerate() {
            let missing: Vec<&str> =
                layout.iter().copied().filter(|name| !columns.contains_key(*name)).collect();
            if missing.is_empty() {
                let needed = layout.iter().filter_map(|name| columns[*name]).collect();
                return Ok(Header {
                    delimiter: self.delimiter,
                    records: row + 1,
                    headings,
                    names,
                    columns,
                    needed,
                    upper,
                });
            }
            let found = layout.len() - missing.len();
            // A layout that extends an earlier one adds optional columns, which nobody has to be told of.
            let is_extension =
                self.layouts[..index].iter().any(|earlier| earlier.iter().all(|name| layout.contains(name)));
            if found > closest.found && !is_extension {
                let line = lower.position().map_or(0, csv::Position::line);
                let missing = describe_columns(&missing);
                closest = MissingColumns {
                    found,
                    message: tr!("line {line} has no column {missing}", line, missing),
                };
            }
        }
        Err(closest)
    }

    /// The headings of two rows. An upper heading counts where the lower row is empty, unless the lower row has a
    /// column with the same name.
    fn join(&self, upper: &ByteRecord, lower: &ByteRecord) -> ByteRecord {
        let mut cells: Vec<&[u8]> = lower.iter().collect();
        for HeaderCell { position, .. } in filled_cells(upper) {
            if cells.get(position).is_some_and(|cell| !RawCell::new(cell).text().is_empty()) {
                continue;
            }
            let name = self.name(&upper[position]);
            if name.is_empty() || lower.iter().all(|cell| self.name(cell) != name) {
                cells.resize(cells.len().max(position + 1), &[]);
                cells[position] = &upper[position];
            }
        }
        cells.into_iter().collect()
    }

    fn name(&self, heading: &[u8]) -> String {
        (self.naming)(heading, self.layouts)
    }
}

/// A cell with a text, in a row that may belong to the header.
struct HeaderCell {
    position: usize,
    text: String,
}

fn filled_cells(row: &ByteRecord) -> Vec<HeaderCell> {
    let cell = |(position, bytes)| HeaderCell { position, text: RawCell::new(bytes).text().to_owned() };
    row.iter().enumerate().map(cell).filter(|cell| !cell.text.is_empty()).collect()
}

/// False for a title, which stands alone or has a label with a colon.
fn may_be_upper_row(row: &ByteRecord) -> bool {
    let cells = filled_cells(row);
    let is_label = |cell: &HeaderCell| cell.text.contains([':', '：']) && !cell.text.starts_with("其中");
    cells.len() > 1 && !cells.iter().any(is_label)
}

/// Lists columns for people. Those who read Chinese may have seen only the Chinese headings.
fn describe_columns(names: &[&str]) -> String {
    let describe = |name: &&str| match chinese_heading(name) {
        Some(heading) if is_chinese() => format!("{}（{name}）", heading.to_uppercase()),
        _ => (*name).to_owned(),
    };
    names.iter().map(describe).collect::<Vec<_>>().join(&tr!(", "))
}

/// The usual Chinese heading of a column.
fn chinese_heading(name: &str) -> Option<&'static str> {
    match ALIASES.iter().chain(BOOK).find(|column| column.name == name) {
        Some(column) => Some(column.headings[0]),
        None => statement_columns().find(|column| column.en == name).map(|column| column.zh),
    }
}
