//! Reads the rows of a table, and the values in their cells.
//!
//! Columns are found by their headings, in any order. There may be titles above them, and notes and totals among the
//! rows. The cells of a csv file may lie between commas, semicolons or tabs. Characters that a spreadsheet puts around
//! ids and amounts are removed. Any other change is refused, with the line and the column.

use crate::cell::{RawCell, merged_amount_error};
use crate::header::{Header, csv_reader};
use crate::naming::{DEFAULT_NAMINGS, Naming};
use crate::remarks::{is_note, is_total, named_unit, other_unit, other_unit_error, strip_protection};
use crate::sheet::{Cell, Column, ColumnType, csv_io_error, text};
use crate::source::{self, CsvSource, OpenTable, TableInput};
use crate::text::{english_part, to_half_width};
use crate::workbook::{UNCALCULATED, cell_name};
use crate::yuan;
use csv::ByteRecord;
use encoding_rs::Encoding;
use runtime::CliError;
use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Chain, Read};
use std::path::Path;

/// Reads the rows of a table one by one. Its errors are messages for people, with the line and the column.
pub struct TableReader<R: Read> {
    /// The csv, with a line end appended: [`TableReader::line`] counts back from the end of a row.
    rows: csv::Reader<Chain<CsvSource<R>, &'static [u8]>>,
    /// The name of the sheet, if the file is a workbook.
    sheet: Option<String>,
    encoding: Option<&'static Encoding>,
    header: Header,
    /// The current row.
    record: ByteRecord,
    /// True if the previous row was a note.
    in_notes: bool,
    /// The texts that stand for an empty cell.
    nulls: &'static [&'static str],
}

/// The reason why the next row cannot be read.
#[derive(Debug)]
pub enum RowError {
    /// The input has failed.
    Io(io::Error),
    /// The row is malformed, as this message says.
    Malformed(String),
}

impl From<RowError> for String {
    fn from(error: RowError) -> String {
        match error {
            RowError::Io(error) => error.to_string(),
            RowError::Malformed(message) => message,
        }
    }
}

/// The form that rows with totals have in a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TotalRows {
    /// The cells for ids are empty, or have the word "total".
    Plain,
    /// A cell for an id may also have a count, such as `120人`, if the row begins with the word "total".
    WithCounts,
}

impl<R: TableInput> TableReader<R> {
    /// Opens a table at its header: the first line with all columns of one of these layouts. In a workbook, exactly one
    /// visible sheet must have such a line.
    pub fn open(file: R, layouts: &[&[&str]]) -> Result<TableReader<R>, String> {
        TableReader::open_with(file, layouts, DEFAULT_NAMINGS)
    }

    /// Opens a table that a database may have exported, with a word for each missing value.
    pub fn open_export(file: R, layouts: &[&[&str]]) -> Result<TableReader<R>, String> {
        let nulls = &["null", "\\N", "(null)", "<null>", "[null]", "none"];
        Ok(TableReader { nulls, ..TableReader::open(file, layouts)? })
    }

    /// Opens a table whose headings are turned into names in other ways.
    pub fn open_with(file: R, layouts: &[&[&str]], namings: &[Naming]) -> Result<TableReader<R>, String> {
        let OpenTable { csv, header, sheet, encoding } = source::open(file, layouts, namings)?;
        let rows = csv_reader(csv.chain(&b"\n"[..]), header.delimiter);
        let mut reader = TableReader {
            rows,
            sheet,
            encoding,
            header,
            record: ByteRecord::new(),
            in_notes: false,
            nulls: &[],
        };
        reader.skip_header()?;
        Ok(reader)
    }
}

/// The header.
impl<R: Read> TableReader<R> {
    /// Moves past the titles and the headings. Refuses a table whose amounts are not yuan.
    fn skip_header(&mut self) -> Result<(), String> {
        if let Some(unit) = self.sheet.as_deref().and_then(other_unit) {
            return Err(other_unit_error(unit));
        }
        for number in 1..=self.header.records {
            self.rows.read_byte_record(&mut self.record).map_err(|error| error.to_string())?;
            // The heading of a column that nobody reads may have any unit.
            let is_title = number < self.header.records;
            self.check_unit(|position| is_title || self.header.needed.contains(&position))?;
        }
        Ok(())
    }

    /// Refuses a header in which any heading names another unit than yuan, or a known column appears twice. A reader
    /// of optional columns needs this, because opening a table checks only those of its layout.
    pub fn check_all_headings(&self) -> Result<(), String> {
        if let Some(unit) =
            self.headings().iter().find_map(|heading| other_unit(&String::from_utf8_lossy(heading)))
        {
            return Err(other_unit_error(unit));
        }
        let names = self.names();
        for (position, name) in names.iter().enumerate() {
            if !name.is_empty() && names[..position].contains(name) {
                let first = self.heading(name);
                let second = RawCell::new(&self.headings()[position]).text().to_owned();
                return Err(tr!(
                    "there are two columns for the same thing: {first:?} and {second:?}",
                    first,
                    second
                ));
            }
        }
        Ok(())
    }

    /// The headings, as they were read.
    pub fn headings(&self) -> &ByteRecord {
        &self.header.headings
    }

    /// The name of each column. It is empty if the naming does not know the heading.
    pub fn names(&self) -> &[String] {
        &self.header.names
    }

    /// The encoding of the file. None for a workbook.
    pub fn encoding(&self) -> Option<&'static Encoding> {
        self.encoding
    }

    /// The character between the cells of the file.
    pub fn delimiter(&self) -> u8 {
        self.header.delimiter
    }

    /// True if there is a column with this name.
    pub fn has(&self, name: &str) -> bool {
        self.header.columns.contains_key(name)
    }

    /// The heading of a column as the file has it, or the name if there is no such column.
    pub fn heading(&self, name: &str) -> String {
        match self.position(name) {
            Some(position) => RawCell::new(&self.headings()[position]).text().to_owned(),
            None => name.to_owned(),
        }
    }

    /// The headings that the naming does not know.
    pub fn unknown_headings(&self) -> Vec<String> {
        let mut unknown = Vec::new();
        for (heading, name) in self.headings().iter().zip(self.names()) {
            let heading = RawCell::new(heading);
            if name.is_empty() && !heading.text().is_empty() {
                unknown.push(heading.text().to_owned());
            }
        }
        unknown
    }

    /// The position of the first column with this name.
    fn position(&self, name: &str) -> Option<usize> {
        self.names().iter().position(|known| known == name)
    }

    /// The label of a column in errors: its heading if that is only Chinese, and otherwise its name.
    fn label(&self, name: &str) -> String {
        let position = self.header.columns.get(name).copied().flatten();
        let heading = position.and_then(|position| self.headings().get(position)).unwrap_or_default();
        let is_chinese = !heading.is_empty() && english_part(&String::from_utf8_lossy(heading)).is_empty();
        if is_chinese { self.heading(name) } else { name.to_owned() }
    }
}

/// The rows.
impl<R: Read> TableReader<R> {
    /// Moves to the next row that is neither empty nor a note. Returns false after the last one.
    pub fn advance(&mut self) -> Result<bool, RowError> {
        loop {
            let has_row = self.rows.read_byte_record(&mut self.record);
            if !has_row.map_err(|error| RowError::Io(csv_io_error(error)))? {
                return Ok(false);
            }
            if self.accept_row().map_err(RowError::Malformed)? {
                return Ok(true);
            }
        }
    }

    /// Moves to the next row that is not a total. A total has the word "total" in place of its id.
    pub fn advance_past_totals(&mut self, id_column: &str) -> Result<bool, String> {
        while self.advance()? {
            self.required(id_column)?;
            if !self.is_total_row(&[id_column], TotalRows::Plain) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// True if the current row has the word "total", and no id in any of these columns.
    pub fn is_total_row(&self, id_columns: &[&str], form: TotalRows) -> bool {
        let says_total = |cell: &[u8]| is_total(&String::from_utf8_lossy(cell));
        let is_no_id = |cell: RawCell<'_>| {
            let text = match form {
                TotalRows::Plain => cell.text(),
                TotalRows::WithCounts => cell.text().trim_end_matches(['人', '条']),
            };
            if form == TotalRows::WithCounts && text.parse::<u32>().is_ok() {
                return self.record.get(0).is_some_and(says_total);
            }
            text.is_empty() || is_total(cell.text())
        };
        id_columns.iter().filter_map(|name| self.optional(name)).all(is_no_id)
            && self.record.iter().any(says_total)
    }

    /// The cells of the current row, as they were read.
    pub fn row(&self) -> &ByteRecord {
        &self.record
    }

    /// The line of the current row, from 1.
    pub fn line(&self) -> u64 {
        // The position of a record lies before the blank lines above it.
        let start = self.record.position().map_or(0, csv::Position::line);
        let height = self.record.as_slice().split(|byte| *byte == b'\n').count() as u64;
        self.rows.position().line().saturating_sub(height).max(start)
    }

    /// Checks the record that was just read. Returns false if it is empty, a note, or a repetition of the headings.
    fn accept_row(&mut self) -> Result<bool, String> {
        self.check_quotes()?;

        // In a sheet, no stray comma can shift a cell. So cells to the right of the table are no part of it.
        let width = self.headings().len();
        let max_cells = if self.sheet.is_some() { width } else { usize::MAX };
        let texts: Result<Vec<&str>, _> = self.record.iter().take(max_cells).map(str::from_utf8).collect();
        let texts = texts.map_err(|_| {
            tr!(
                "line {line} is not UTF-8, unlike the lines above it: save the whole file in one encoding",
                self.line()
            )
        })?;
        let cells = texts.iter().map(|text| strip_protection(text)).enumerate();
        let (positions, cells): (Vec<usize>, Vec<&str>) = cells.filter(|(_, cell)| !cell.is_empty()).unzip();

        let is_note = is_note(&cells, self.in_notes);
        self.check_unit(|_| is_note)?;
        let Some(last) = positions.last() else { return Ok(false) };
        self.in_notes = is_note;

        // Some programs repeat the headings on every page.
        if is_note
            || positions.iter().zip(&cells).all(|(position, cell)| self.header.is_heading(*position, cell))
        {
            return Ok(false);
        }
        if cells.iter().filter(|cell| (0..width).any(|column| self.header.is_heading(column, cell))).count()
            > 1
        {
            return Err(tr!(
                "line {line} has other headings than the table above it: give each table its own file",
                self.line()
            ));
        }
        if *last >= width || texts.len() > width && cells.windows(2).any(is_split_amount) {
            let line = self.line();
            return Err(tr!("line {line} has more cells than headings: is a comma in an amount?", line));
        }
        Ok(true)
    }

    /// Refuses a row that names another unit than yuan. `is_remark` is true for the positions of titles and notes.
    fn check_unit(&self, is_remark: impl Fn(usize) -> bool) -> Result<(), String> {
        for (position, cell) in self.record.iter().enumerate() {
            let unit = if is_remark(position) {
                other_unit(&String::from_utf8_lossy(cell))
            } else if cell.is_ascii() {
                None
            } else {
                named_unit(RawCell::new(cell).text())
            };
            if let Some(unit) = unit {
                return Err(tr!("line {}: {why}", self.line(), other_unit_error(unit)));
            }
        }
        Ok(())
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

    /// Refuses the current row if a known column has a formula that was never calculated.
    pub fn check_all_calculated(&self) -> Result<(), String> {
        for (position, name) in self.names().iter().enumerate() {
            if !name.is_empty() {
                self.check_calculated(position)?;
            }
        }
        Ok(())
    }

    fn check_calculated(&self, position: usize) -> Result<(), String> {
        if let Some(name) = &self.sheet
            && self.record.get(position).is_some_and(|text| text.starts_with(UNCALCULATED.as_bytes()))
        {
            let cell = cell_name(self.line() - 1, position);
            return Err(tr!(
                "{name}: the cell {cell} has a formula without a result. Open the file in a spreadsheet, and save it as xlsx",
                name,
                cell
            ));
        }
        Ok(())
    }
}

/// The cells of the current row.
impl<R: Read> TableReader<R> {
    /// A cell, or none without such a column. A row that ends early has empty cells, because programs leave those out.
    pub fn optional(&self, name: &str) -> Option<RawCell<'_>> {
        Some(RawCell::new(self.record.get(self.position(name)?).unwrap_or_default()))
    }

    /// A cell that must be there.
    fn required(&self, name: &str) -> Result<RawCell<'_>, String> {
        let position =
            self.header.columns.get(name).ok_or_else(|| tr!("there is no column {name:?}", name))?;
        let position = position.ok_or_else(|| tr!("there are two columns {heading:?}", self.label(name)))?;
        self.check_calculated(position)?;

        match self.record.get(position).map(RawCell::new) {
            Some(cell) if self.nulls.iter().any(|null| cell.text().trim().eq_ignore_ascii_case(null)) => {
                Ok(RawCell::default())
            }
            Some(cell) => Ok(cell),
            // The rows of a sheet end with their last filled cell.
            None if self.sheet.is_some() => Ok(RawCell::default()),
            None => Err(tr!("line {line} ends before column {heading:?}", self.line(), self.label(name))),
        }
    }

    /// The text of a cell, without the characters that spreadsheets put around it.
    ///
    /// # Errors
    /// The column is missing or appears twice, or the row is too short.
    pub fn cell(&self, name: &str) -> Result<Cow<'_, str>, String> {
        Ok(self.required(name)?.into_text())
    }

    /// An id that somebody else has given, such as the number of a bill.
    ///
    /// # Errors
    /// A spreadsheet has made a date of it, or has rounded it.
    pub fn id(&self, name: &str) -> Result<String, String> {
        let cell = self.required(name)?;
        if cell.is_mangled() {
            return Err(self.converted_error(name, cell.text()));
        }
        Ok(cell.half_width().into_owned())
    }

    /// A text that somebody has typed into a cell, such as a case number.
    ///
    /// # Errors
    /// A spreadsheet has made a number or a date of it. Nobody can say what was typed: leading zeros are lost, and
    /// `12-3` is a day in December.
    pub fn typed_text(&self, name: &str) -> Result<String, String> {
        let cell = self.required(name)?;
        if cell.is_number_or_date() {
            return Err(self.converted_error(name, cell.text()));
        }
        self.id(name)
    }

    /// An amount in fen. An empty cell is zero, as in spreadsheets.
    pub fn fen(&self, name: &str) -> Result<i128, String> {
        if self.required(name)?.is_merged() {
            let line = self.line();
            let column = self.label(name);
            return Err(tr!("line {line}, column {column:?}: {why}", line, column, merged_amount_error()));
        }
        let parse = |text: &str| if text.is_empty() { Some(0) } else { yuan::parse_lenient(text) };
        self.read(name, &tr!("amount such as 1,234.50"), parse)
    }

    /// Parses a cell. `expected` describes a valid value, for the error.
    pub fn read<T>(
        &self,
        name: &str,
        expected: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<T, String> {
        let cell = self.cell(name)?;
        parse(to_half_width(&cell).trim()).ok_or_else(|| self.invalid_cell_error(name, expected))
    }

    /// The error for a cell that is not what was `expected`.
    pub fn invalid_cell_error(&self, name: &str, expected: &str) -> String {
        let line = self.line();
        let column = self.label(name);
        let cell = self.optional(name).unwrap_or_default().into_text();
        tr!("line {line}, column {column:?}: {cell:?} is not a valid {what}", line, column, cell, expected)
    }

    fn converted_error(&self, name: &str, cell: &str) -> String {
        let line = self.line();
        let column = self.label(name);
        tr!(
            "line {line}, column {column:?}: the spreadsheet has made {cell:?} of what was written there. Format the \
             cell as text, and write it again",
            line,
            column,
            cell
        )
    }

    /// Moves to the next row, and returns its cells with the types of their columns. None after the last row.
    pub fn next_cells(&mut self, columns: &[Column]) -> Result<Option<Vec<Cell>>, String> {
        if !self.advance()? {
            return Ok(None);
        }
        let cells: Result<Vec<Cell>, String> = columns.iter().map(|column| self.typed_cell(column)).collect();
        cells.map(Some)
    }

    fn typed_cell(&self, column: &Column) -> Result<Cell, String> {
        let cell = self.cell(column.en)?;
        if cell.is_empty() {
            return Ok(Cell::Blank);
        }
        Ok(match column.kind {
            ColumnType::Money => Cell::Money(self.fen(column.en)?),
            ColumnType::Count => {
                Cell::Count(self.read(column.en, &tr!("whole number"), |text| text.parse().ok())?)
            }
            ColumnType::Id
            | ColumnType::Words
            | ColumnType::Remarks
            | ColumnType::Typed
            | ColumnType::Day
            | ColumnType::Entry => text(cell.into_owned()),
        })
    }
}

/// True for the two cells that a comma makes of `1,234.50`.
fn is_split_amount(pair: &[&str]) -> bool {
    let has_thousands = pair[1].find('.') == Some(3);
    has_thousands && !pair[0].starts_with('0') && yuan::parse(&pair.join(",")).is_some()
}

/// Opens a file, and passes it to `read`. An error names the file.
pub fn read_file<T>(path: &Path, read: impl FnOnce(File) -> Result<T, String>) -> Result<T, CliError> {
    let file = File::open(path).map_err(|error| read_error(path, error.to_string()))?;
    read(file).map_err(|cause| read_error(path, cause))
}

/// The error for a file that was not understood.
pub fn read_error(path: &Path, cause: String) -> CliError {
    let next = tr!("correct the file, and try again");
    CliError::usage(tr!("cannot read {}", path.display())).because(cause).next(next)
}

#[cfg(test)]
mod tests;
