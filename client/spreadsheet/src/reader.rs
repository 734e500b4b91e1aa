//! Reads the rows of a table. [`crate::values`] reads their cells.
//!
//! Columns are found by their headings, in any order. There may be titles above them, and notes and totals
//! among the rows. The cells of a csv file may lie between commas, semicolons or tabs.

use crate::cell::RawCell;
use crate::header::{Header, csv_reader, filled_cells};
use crate::input::{Input, MAX_ROW_BYTES};
use crate::kind::{Column, ColumnType, Kind};
use crate::remarks::{
    is_chinese_text, is_count, is_note, is_remark_heading, is_total, non_yuan_unit, non_yuan_unit_error,
    non_yuan_unit_in_cell,
};
use crate::source::Source;
use crate::text::{TextReader, parse_day};
use crate::yuan;
use csv::StringRecord;
use std::io::{Chain, Read, Take};
use std::sync::Arc;

/// One pass over the rows of a table. Its errors are messages for people, with the line and the column.
pub struct TableReader {
    source: Arc<Source>,
    /// The csv, with a line end appended: [`TableReader::line`] counts back from the end of a row.
    rows: csv::Reader<Take<Chain<TextReader<Input>, &'static [u8]>>>,
    /// The current row.
    record: StringRecord,
    line: u64,
    /// The positions at which a row may name another unit than yuan.
    unit_positions: Vec<usize>,
    skipped: u64,
}

impl TableReader {
    /// Opens a table at its header: the first line with all needed columns. In a workbook, exactly one
    /// visible sheet must have such a line.
    pub fn open(input: &Input, kind: &Kind<'_>) -> Result<TableReader, String> {
        let source = Source::open(input, kind)?;
        source.header.check_unique()?;
        TableReader::begin(Arc::new(source))
    }

    /// Begins another pass over the same table.
    pub fn restart(&self) -> Result<TableReader, String> {
        TableReader::begin(self.source.clone())
    }

    /// Moves past the titles and the headings. Refuses a table whose amounts are not yuan.
    fn begin(source: Arc<Source>) -> Result<TableReader, String> {
        let header = &source.header;
        let has_amounts = header.columns.iter().any(|(column, _)| column.kind == ColumnType::Money);
        let unit_positions = (0..header.headings.len())
            .filter(|position| has_amounts && !is_remark_heading(&header.headings[*position]))
            .collect();
        let rows = csv_reader(source.text().chain(&b"\n"[..]).take(0), header.delimiter);
        let record = StringRecord::new();
        let mut reader =
            TableReader { source: source.clone(), rows, record, line: 0, unit_positions, skipped: 0 };

        if let Some(unit) = source.sheet.as_deref().and_then(non_yuan_unit).filter(|_| has_amounts) {
            return Err(non_yuan_unit_error(unit));
        }
        for number in 1..=header.records {
            reader.read_record()?;
            // The heading of a column that nobody reads may have any unit.
            reader.check_unit(|position| number < header.records || header.column_at(position).is_some())?;
        }
        Ok(reader)
    }

    pub(crate) fn header(&self) -> &Header {
        &self.source.header
    }

    /// The headings, from left to right.
    pub fn headings(&self) -> &[String] {
        &self.header().headings
    }

    /// The columns of the kind that the file has.
    pub fn columns(&self) -> impl Iterator<Item = &Column> {
        self.header().columns.iter().map(|(column, _)| column)
    }

    /// The column that is read at a position.
    pub fn column_at(&self, position: usize) -> Option<&Column> {
        self.header().column_at(position)
    }

    /// The headings of the columns that are not read.
    pub fn unread_headings(&self) -> Vec<&str> {
        let is_unread = |(position, heading): &(usize, &String)| {
            !heading.is_empty() && self.column_at(*position).is_none()
        };
        self.headings().iter().enumerate().filter(is_unread).map(|(_, heading)| heading.as_str()).collect()
    }

    /// True if the file has the column with this name.
    pub fn has(&self, name: &str) -> bool {
        self.header().position(name).is_some()
    }

    /// The first of these columns that the file has.
    pub fn first_of<'a>(&self, names: &[&'a str]) -> Option<&'a str> {
        names.iter().copied().find(|name| self.has(name))
    }

    /// The heading of a column as the file has it, or the name if there is no such column.
    pub fn heading<'a>(&'a self, name: &'a str) -> &'a str {
        self.header().position(name).map_or(name, |position| &self.headings()[position])
    }

    /// The name of the sheet, if the file is a workbook.
    pub fn sheet(&self) -> Option<&str> {
        self.source.sheet.as_deref()
    }

    /// The cells of the current row, as they were read.
    pub fn row(&self) -> &StringRecord {
        &self.record
    }

    /// The line of the current row, from 1.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// The number of totals, notes and repeated headings that were skipped so far.
    pub fn skipped(&self) -> u64 {
        self.skipped
    }

    /// Moves to the next row that is not empty, a total, a note or a repetition of the headings. Returns
    /// false after the last one.
    pub fn advance(&mut self) -> Result<bool, String> {
        while self.read_record()? {
            self.check_quotes()?;
            if !self.has_key() {
                let mut cells = filled_cells(&self.record);
                // In a sheet, no stray comma can shift a cell. So cells to the right of the table are no part
                // of it.
                cells.retain(|(position, _)| self.sheet().is_none() || *position < self.headings().len());
                if cells.is_empty() {
                    continue;
                }
                if self.is_remark(&cells)? {
                    self.skipped += 1;
                    continue;
                }
            }
            self.check_unit(|_| false)?;
            self.check_cell_count()?;
            self.check_formats()?;
            return Ok(true);
        }
        Ok(false)
    }

    fn read_record(&mut self) -> Result<bool, String> {
        self.rows.get_mut().set_limit(MAX_ROW_BYTES);
        let has_record = self.rows.read_record(&mut self.record);
        if self.rows.get_ref().limit() == 0 {
            return Err(tr!(
                "the row below line {above} has no end: is a quotation mark missing?",
                self.line
            ));
        }
        // The position of a record lies before the blank lines above it.
        let start = self.record.position().map_or(0, csv::Position::line);
        let height = self.record.as_slice().split('\n').count() as u64;
        self.line = self.rows.position().line().saturating_sub(height).max(start);
        has_record.map_err(|error| error.to_string())
    }

    fn cell_at(&self, position: usize) -> RawCell<'_> {
        RawCell::new(self.record.get(position).unwrap_or_default())
    }

    /// True if a cell of the key has an id. Such a row is never skipped, whatever its other cells say.
    fn has_key(&self) -> bool {
        self.header().key.iter().any(|position| {
            let cell = self.cell_at(*position);
            let is_document =
                self.column_at(*position).is_some_and(|column| column.kind == ColumnType::Document);
            // In that column, a row of totals may have the number of persons, and a signature line its date.
            cell.resembles_id()
                && !(is_document && cell.text().parse::<u32>().is_ok() && is_total(self.cell_at(0).text()))
                && !(cell.text().len() <= "2026-10-03".len() && parse_day(cell.text()).is_some())
        })
    }

    /// True if the filled cells of a row without a key are a total, a note, or a repetition of the headings.
    fn is_remark(&self, cells: &[(usize, &str)]) -> Result<bool, String> {
        let header = self.header();
        let texts: Vec<&str> = cells.iter().map(|(_, text)| *text).collect();
        // A lone text, such as the name of an office, is a note. In another column that is read, it may be an
        // incomplete row.
        let stands_alone = matches!(cells, [(position, text)] if header.needed.len() > 1
            && (header.key.contains(position) || header.column_at(*position).is_none())
            && (is_chinese_text(text) || parse_day(text).is_some()));
        if stands_alone || is_note(&texts) {
            return self.check_unit(|_| true).map(|()| true);
        }
        let is_no_key = |position: &usize| {
            let text = self.cell_at(*position).text();
            text.is_empty() || is_total(text) || is_count(text) || text.parse::<u32>().is_ok()
        };
        let is_label = |(position, text): &(usize, &str)| {
            is_total(text)
                && (*position == cells[0].0
                    || header.headings.get(*position).is_none_or(|heading| !is_remark_heading(heading)))
        };
        if !header.key.is_empty() && header.key.iter().all(is_no_key) && cells.iter().any(is_label) {
            return self.check_unit(|_| false).map(|()| true);
        }
        // Some programs repeat the headings on every page.
        if cells.iter().all(|(position, text)| header.is_heading(*position, text)) {
            return Ok(true);
        }
        let is_heading =
            |text: &&&str| (0..header.headings.len()).any(|position| header.is_heading(position, text));
        if texts.iter().filter(is_heading).count() > 1 {
            return Err(tr!(
                "line {line} has other headings than the table above it: give each table its own file",
                self.line
            ));
        }
        Ok(false)
    }

    /// Refuses a line of csv whose cells have shifted.
    fn check_cell_count(&self) -> Result<(), String> {
        let width = self.headings().len();
        if self.sheet().is_some() || self.record.len() <= width {
            return Ok(());
        }
        let cells = filled_cells(&self.record);
        if cells.iter().any(|(position, _)| *position >= width)
            || cells.array_windows().any(|[(_, left), (_, right)]| is_split_amount(left, right))
        {
            return Err(tr!("line {line} has more cells than headings: is a comma in an amount?", self.line));
        }
        Ok(())
    }

    /// Refuses a row that names another unit than yuan, in a table with amounts. `is_remark` is true for the
    /// positions of titles and notes.
    fn check_unit(&self, is_remark: impl Fn(usize) -> bool) -> Result<(), String> {
        if self.unit_positions.is_empty() {
            return Ok(());
        }
        for (position, cell) in self.record.iter().enumerate() {
            let unit = if is_remark(position) {
                non_yuan_unit(cell)
            } else if !cell.is_ascii() && self.unit_positions.contains(&position) {
                non_yuan_unit_in_cell(RawCell::new(cell).text())
            } else {
                None
            };
            if let Some(unit) = unit {
                return Err(tr!("line {}: {why}", self.line, non_yuan_unit_error(unit)));
            }
        }
        Ok(())
    }

    /// Refuses a cell that holds further rows, because its quotation mark was never closed.
    fn check_quotes(&self) -> Result<(), String> {
        let header = self.header();
        let is_row = |line: &str| {
            let cells: Vec<&str> = line.split(char::from(header.delimiter)).collect();
            // A line of a remark may begin like a row, as in `1,200元`.
            let has_key = |position: &usize| {
                RawCell::new(cells[*position]).resembles_id()
                    && (cells[*position].len() > 3 || cells.len() >= header.headings.len())
            };
            cells.len() > 1
                && header.needed.iter().all(|position| *position < cells.len())
                && header.key.first().is_none_or(has_key)
        };
        if self.record.as_slice().contains('\n')
            && self.record.iter().any(|cell| cell.split('\n').skip(1).any(is_row))
        {
            return Err(tr!(
                "line {line} has a quotation mark without its end: the lines below it would be lost",
                self.line
            ));
        }
        Ok(())
    }

    /// Refuses a numeric cell that its number format may display differently: `001234` for 1234, or `1.25万元`
    /// for 1.25.
    fn check_formats(&self) -> Result<(), String> {
        let formats = self.source.unseen_formats;
        for (column, position) in &self.header().columns {
            let matters = match column.kind {
                ColumnType::Id | ColumnType::Document => formats.has_zeros,
                ColumnType::Money | ColumnType::Entry => formats.has_unit,
                _ => false,
            };
            if matters && self.cell_at(*position).is_number() {
                let cause = tr!(
                    "the file has a number format with leading zeros or a unit, which is read only from xlsx: save it as xlsx"
                );
                return Err(self.cell_error(column.en, &cause));
            }
        }
        Ok(())
    }
}

/// True for the two cells that a comma makes of `1,234.50`.
fn is_split_amount(left: &str, right: &str) -> bool {
    right.find('.') == Some(3) && !left.starts_with('0') && yuan::parse(&format!("{left},{right}")).is_some()
}

#[cfg(test)]
pub(crate) mod tests;
