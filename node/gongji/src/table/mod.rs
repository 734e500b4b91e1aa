//! Reads a table: a csv file that this program wrote or that somebody saved from a spreadsheet, or a workbook.
//!
//! Columns are found by their headings, in any order. There may be titles above them, and notes below the rows.
//! The cells of a csv file
//! may lie between commas, semicolons or tabs. Characters that a spreadsheet puts around ids and amounts are
//! removed. Other changes are refused, with the line and the column. [`crate::text`] reads the letters.

pub mod columns;
mod headings;
mod remarks;
pub mod sheet;
pub mod workbook;

pub use remarks::{is_total, other_unit, other_unit_error, strip_protection};

use crate::cli_error::CliError;
use crate::text::{TextReader, decode, english_part, is_blank, to_half_width};
use crate::yuan;
use csv::ByteRecord;
use headings::{DEFAULT_NAMINGS, HEAD_BYTES, Header, Naming, csv_reader, find_sheet};
use remarks::{is_note, named_unit};
use rustix::fs::{MemfdFlags, memfd_create};
use sheet::{Cell, Column, ColumnType, text};
use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Chain, Cursor, Read};
use std::path::Path;
use workbook::{MERGED_MARKER, UNCALCULATED, Workbook, is_workbook};

/// The most digits that a spreadsheet keeps of a number.
pub const MAX_NUMBER_DIGITS: usize = 15;

/// The bytes of a table.
pub trait TableInput: Read {
    /// Their file, if it can be read at any place. A workbook without one is copied into memory.
    fn file(&self) -> Option<File> {
        None
    }
}

impl TableInput for &[u8] {}

impl TableInput for File {
    fn file(&self) -> Option<File> {
        self.metadata().ok().filter(|found| found.is_file()).and_then(|_| self.try_clone().ok())
    }
}

/// Bytes that were read to look at them, and the rest.
type Peeked<R> = Chain<Cursor<Vec<u8>>, R>;

/// A table as csv.
enum CsvSource<R: Read> {
    Text(Box<Peeked<TextReader<Peeked<R>>>>),
    Sheet(Box<workbook::SheetCsv>),
}

impl<R: Read> Read for CsvSource<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            CsvSource::Text(text) => text.read(buffer),
            CsvSource::Sheet(page) => page.read(buffer),
        }
    }
}

/// Reads the rows of a table one by one. Every error is a description with the line and the column.
pub struct TableReader<R: Read> {
    /// The text, with a line end behind it: [`TableReader::line`] counts back from the end of a row.
    rows: csv::Reader<Chain<CsvSource<R>, &'static [u8]>>,
    /// The name of the sheet, if the file is a workbook.
    sheet: Option<String>,
    header: Header,
    record: ByteRecord,
    /// True if the last row was a note.
    in_notes: bool,
}

/// Opens a workbook whose first bytes were read.
fn open_workbook(start: &[u8], mut rest: impl TableInput) -> Result<Workbook, String> {
    let copied = |rest: &mut dyn Read| -> io::Result<File> {
        let mut copy = File::from(memfd_create("workbook", MemfdFlags::CLOEXEC)?);
        io::copy(&mut start.chain(rest), &mut copy).map(|_| copy)
    };
    Workbook::open(rest.file().map_or_else(|| copied(&mut rest), Ok).map_err(|error| error.to_string())?)
}

/// The names of the sheets. None if the file is no workbook.
pub fn sheet_names(mut file: impl TableInput) -> Result<Option<Vec<String>>, String> {
    let mut start = Vec::new();
    (&mut file).take(HEAD_BYTES).read_to_end(&mut start).map_err(|error| error.to_string())?;
    let book = is_workbook(&start).then(|| open_workbook(&start, file)).transpose()?;
    Ok(book.map(|book| book.tabs.into_iter().map(|tab| tab.name).collect()))
}

impl<R: TableInput> TableReader<R> {
    /// Finds the headings: the first line with all columns of one of these tables. In a workbook, one sheet
    /// has such a line.
    pub fn open(file: R, layouts: &[&[&str]]) -> Result<TableReader<R>, String> {
        TableReader::open_with(file, layouts, DEFAULT_NAMINGS)
    }

    /// Finds the headings, with other ways to name them.
    pub fn open_with(mut file: R, layouts: &[&[&str]], namings: &[Naming]) -> Result<TableReader<R>, String> {
        let to_message = |error: io::Error| error.to_string();
        let mut start = Vec::new();
        (&mut file).take(HEAD_BYTES).read_to_end(&mut start).map_err(to_message)?;
        if is_workbook(&start) {
            let book = open_workbook(&start, file)?;
            let (tab, place) = find_sheet(&book, layouts, namings)?;
            let page = CsvSource::Sheet(Box::new(book.sheet_csv(tab)?));
            return TableReader::after_header(place, page, Some(book.tabs[tab].name.clone()));
        }
        let mut text = TextReader::new(Cursor::new(start).chain(file)).map_err(to_message)?;
        let mut head = Vec::new();
        (&mut text).take(HEAD_BYTES).read_to_end(&mut head).map_err(to_message)?;
        let place = Header::find(&head, layouts, namings).map_err(|missing| {
            match decode(&head).trim_start_matches(is_blank).chars().next() {
                None => tr!("it is empty"),
                Some('<') => {
                    tr!("it is a web page, not a table: open it in a spreadsheet, and save it as xlsx or csv")
                }
                Some(_) => missing.why,
            }
        })?;
        TableReader::after_header(place, CsvSource::Text(Box::new(Cursor::new(head).chain(text))), None)
    }
}

impl<R: Read> TableReader<R> {
    /// Moves to the headings. Refuses a table whose amounts are not yuan.
    fn after_header(
        place: Header,
        text: CsvSource<R>,
        sheet: Option<String>,
    ) -> Result<TableReader<R>, String> {
        let rows = csv_reader(text.chain(&b"\n"[..]), place.delimiter);
        let mut reader =
            TableReader { rows, sheet, header: place, record: ByteRecord::new(), in_notes: false };
        if let Some(unit) = reader.sheet.as_deref().and_then(other_unit) {
            return Err(other_unit_error(unit));
        }
        for left in (0..reader.header.records).rev() {
            reader.rows.read_byte_record(&mut reader.record).map_err(|error| error.to_string())?;
            // The heading of a column that nobody reads may have any unit.
            reader.check_unit(|place| left > 0 || reader.header.needed.contains(&place))?;
        }
        Ok(reader)
    }

    /// Refuses a row that names another unit than yuan. `is_remark` is true for the columns with titles or notes.
    fn check_unit(&self, is_remark: impl Fn(usize) -> bool) -> Result<(), String> {
        let unit = |(place, cell): (usize, &[u8])| match is_remark(place) {
            true => other_unit(&decode(cell)),
            false if cell.is_ascii() => None,
            false => named_unit(strip_protection(&decode(cell))),
        };
        match self.record.iter().enumerate().find_map(unit) {
            Some(unit) => Err(tr!("line {}: {why}", self.line(), other_unit_error(unit))),
            None => Ok(()),
        }
    }

    pub fn headings(&self) -> &ByteRecord {
        &self.header.headings
    }

    /// The cells of the current row, as they were read.
    pub fn row(&self) -> &ByteRecord {
        &self.record
    }

    pub fn delimiter(&self) -> u8 {
        self.header.delimiter
    }

    /// True if there is a column with this name.
    pub fn has(&self, name: &str) -> bool {
        self.header.columns.contains_key(name)
    }

    /// Moves to the next row that is neither empty nor a note. Returns false after the last one.
    pub fn advance(&mut self) -> Result<bool, String> {
        loop {
            if !self.rows.read_byte_record(&mut self.record).map_err(|error| error.to_string())? {
                return Ok(false);
            }
            self.check_quotes()?;
            // In a sheet, no comma can move a cell. So what stands beside the table is no part of it.
            let width = self.header.headings.len();
            let own = if self.sheet.is_some() { width } else { usize::MAX };
            let texts: Vec<Cow<'_, str>> = self.record.iter().take(own).map(decode).collect();
            let cells = texts.iter().map(|text| strip_protection(text)).enumerate();
            let (places, cells): (Vec<usize>, Vec<&str>) = cells.filter(|(_, cell)| !cell.is_empty()).unzip();
            let is_note = is_note(&cells, self.in_notes);
            self.check_unit(|_| is_note)?;
            let Some(last) = places.last() else { continue };
            self.in_notes = is_note;
            // Some programs repeat the headings on every page.
            if is_note || places.iter().zip(&cells).all(|(place, cell)| self.header.is_heading(*place, cell))
            {
                continue;
            }
            if *last >= width {
                let line = self.line();
                return Err(tr!("line {line} has more cells than headings: is a comma in an amount?", line));
            }
            return Ok(true);
        }
    }

    /// Refuses a cell of the current row whose formula was never calculated.
    pub fn check_calculated(&self, place: usize) -> Result<(), String> {
        match (&self.sheet, self.record.get(place)) {
            (Some(name), Some(text)) if text.starts_with(UNCALCULATED.as_bytes()) => {
                let cell = workbook::cell_name(self.line() - 1, place);
                Err(tr!(
                    "{name}: the cell {cell} has a formula without a result. Open the file in a spreadsheet, and save it",
                    name,
                    cell
                ))
            }
            _ => Ok(()),
        }
    }

    /// Refuses a cell that holds further rows, because its quotation mark was never closed.
    fn check_quotes(&self) -> Result<(), String> {
        let is_row = |line: &[u8]| {
            let cells = line.iter().filter(|byte| **byte == self.header.delimiter).count() + 1;
            cells > 1 && cells >= self.header.needed.iter().max().map_or(0, |last| last + 1)
        };
        let holds_rows = |cell: &[u8]| cell.split(|byte| *byte == b'\n').skip(1).any(is_row);
        if self.record.as_slice().contains(&b'\n') && self.record.iter().any(holds_rows) {
            let line = self.line();
            return Err(tr!(
                "line {line} has a quotation mark without its end: the lines below it would be lost",
                line
            ));
        }
        Ok(())
    }

    /// Moves to the next row that is not a total. A total has the word "total" in place of an id.
    pub fn advance_past_totals(&mut self, id: &str) -> Result<bool, String> {
        while self.advance()? {
            let text = self.cell(id)?;
            let total = if text.is_empty() {
                self.record.iter().any(|cell| is_total(&decode(cell)))
            } else {
                is_total(&text)
            };
            if !total {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The line of the current row, from 1.
    pub fn line(&self) -> u64 {
        // The position of a record lies before the blank lines above it.
        let above = self.record.position().map_or(0, csv::Position::line);
        let lines = self.record.as_slice().split(|byte| *byte == b'\n').count() as u64;
        self.rows.position().line().saturating_sub(lines).max(above)
    }

    /// A cell of the current row, as it was read.
    fn raw(&self, name: &str) -> Result<Cow<'_, str>, String> {
        let place = self.header.columns.get(name).ok_or_else(|| tr!("there is no column {name:?}", name))?;
        let place = place.ok_or_else(|| tr!("there are two columns {heading:?}", self.heading(name)))?;
        self.check_calculated(place)?;
        // The rows of a sheet end with their last filled cell.
        let cell = self.record.get(place).or(self.sheet.as_ref().map(|_| &b""[..]));
        cell.map(decode).ok_or_else(|| {
            let line = self.line();
            let heading = self.heading(name);
            tr!("line {line} ends before column {heading:?}", line, heading)
        })
    }

    /// A cell of the current row, without the characters that spreadsheets put around it.
    ///
    /// # Errors
    /// The column is missing or appears twice, or the row is too short.
    pub fn cell(&self, name: &str) -> Result<Cow<'_, str>, String> {
        Ok(match self.raw(name)? {
            Cow::Borrowed(cell) => Cow::Borrowed(strip_protection(cell)),
            Cow::Owned(cell) => Cow::Owned(strip_protection(&cell).to_owned()),
        })
    }

    /// An id that somebody else has given, such as the number of a bill.
    ///
    /// # Errors
    /// A spreadsheet has made a date of it, or has rounded it.
    pub fn id(&self, name: &str) -> Result<String, String> {
        let raw = self.raw(name)?;
        let cell = self.cell(name)?;
        let is_number = raw.starts_with(workbook::NUMBER_MARKER) && cell.len() > MAX_NUMBER_DIGITS;
        match is_number || raw.starts_with(workbook::DATE_MARKER) || is_scientific_notation(&cell) {
            true => Err(self.converted_error(name, &cell)),
            false => Ok(to_half_width(&cell).into_owned()),
        }
    }

    /// A text that somebody has written into a cell, such as a case number.
    ///
    /// # Errors
    /// A spreadsheet has made a number or a date of it. Nobody can say what was written: zeros at the
    /// beginning are lost, and `12-3` is a day in December.
    pub fn typed_text(&self, name: &str) -> Result<String, String> {
        match self.raw(name)?.starts_with([workbook::NUMBER_MARKER, workbook::DATE_MARKER]) {
            true => Err(self.converted_error(name, &self.cell(name)?)),
            false => self.id(name),
        }
    }

    fn converted_error(&self, name: &str, cell: &str) -> String {
        let line = self.line();
        let column = self.heading(name);
        tr!(
            "line {line}, column {column:?}: the spreadsheet has made {cell:?} of what was written there. Format the \
             cell as text, and write it again",
            line,
            column,
            cell
        )
    }

    /// The value of a cell, parsed by `read`. If it cannot be parsed, the error names `what` was expected.
    pub fn read<T>(&self, name: &str, what: &str, read: impl Fn(&str) -> Option<T>) -> Result<T, String> {
        let cell = self.cell(name)?;
        read(to_half_width(&cell).trim()).ok_or_else(|| {
            let line = self.line();
            let column = self.heading(name);
            tr!("line {line}, column {column:?}: {cell:?} is not a valid {what}", line, column, cell, what)
        })
    }

    /// The name of a column for people. It is Chinese if the heading is.
    fn heading(&self, name: &str) -> String {
        let place = self.header.columns.get(name).copied().flatten();
        let heading = place.and_then(|place| self.header.headings.get(place)).unwrap_or_default();
        match english_part(heading).is_empty() && !heading.is_empty() {
            true => strip_protection(&decode(heading)).to_owned(),
            false => name.to_owned(),
        }
    }

    /// An amount in fen. An empty cell is zero, as in spreadsheets.
    pub fn fen(&self, name: &str) -> Result<i128, String> {
        if self.raw(name)?.ends_with(MERGED_MARKER) {
            let line = self.line();
            let column = self.heading(name);
            return Err(tr!("line {line}, column {column:?}: {why}", line, column, merged_amount_error()));
        }
        let read = |text: &str| if text.is_empty() { Some(0) } else { yuan::parse_lenient(text) };
        self.read(name, &tr!("amount such as 1,234.50"), read)
    }

    /// The cells of the next row, with their original types. None after the last row.
    pub fn cells(&mut self, columns: &[Column]) -> Result<Option<Vec<Cell>>, String> {
        if !self.advance()? {
            return Ok(None);
        }
        let cell = |column: &Column| {
            if self.cell(column.en)?.is_empty() {
                return Ok(Cell::Blank);
            }
            match column.kind {
                ColumnType::Money => self.fen(column.en).map(Cell::Money),
                ColumnType::Count => {
                    self.read(column.en, &tr!("whole number"), |text| text.parse().ok()).map(Cell::Count)
                }
                ColumnType::Id
                | ColumnType::Words
                | ColumnType::Remarks
                | ColumnType::Day
                | ColumnType::Entry => Ok(text(self.cell(column.en)?.into_owned())),
            }
        };
        columns.iter().map(cell).collect::<Result<_, _>>().map(Some)
    }
}

/// The problem of an amount in merged cells. It may be meant once, or for each row.
pub fn merged_amount_error() -> String {
    tr!("the cell is merged with the one above it. Give each row its own amount")
}

/// Reads a file. The error names it.
pub fn read_file<T>(path: &Path, read: impl FnOnce(File) -> Result<T, String>) -> Result<T, CliError> {
    let file = File::open(path).map_err(|error| error.to_string());
    file.and_then(read).map_err(|error| read_error(path, error))
}

/// The error for a file that was not understood.
pub fn read_error(path: &Path, cause: String) -> CliError {
    let next = tr!("correct the file, and try again");
    CliError::usage(tr!("cannot read {}", path.display())).because(cause).next(next)
}

/// A line of csv for programs: without a mark or tabs, and with quotes only where they are needed.
pub fn csv_line(cells: &[&str]) -> String {
    let cell = |cell: &&str| match cell.contains([',', '"', '\n', '\r']) {
        true => format!("\"{}\"", cell.replace('"', "\"\"")),
        false => (*cell).to_owned(),
    };
    cells.iter().map(cell).collect::<Vec<_>>().join(",") + "\n"
}

/// True for `4.1E+10`, which a spreadsheet shows in place of a long number.
pub fn is_scientific_notation(cell: &str) -> bool {
    let number =
        |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
    cell.split_once("E+").is_some_and(|(digits, power)| number(digits) && number(power))
}

#[cfg(test)]
mod tests;
