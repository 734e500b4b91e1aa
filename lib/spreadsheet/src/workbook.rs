//! Reads a sheet of a workbook as csv, so that all tables are read in one way.
//!
//! The csv is made row by row while it is read. Control characters, which nobody can type, mark what csv cannot express:
//! that a cell is a number, a date, a part of merged cells, or a formula without a result.

mod archive;
mod formats;
mod in_memory;
mod xlsx;

use crate::text::is_blank;
pub(crate) use archive::FileCursor;
use calamine::ExcelDateTime;
use std::fs::File;
use std::io::{self, Cursor, Read};
use std::iter::Peekable;
use xlsx::Xlsx;

/// The first bytes of the formats xlsx, xlsb and ods.
const ZIP_MAGIC: &[u8] = b"PK\x03\x04";
/// The first bytes of the format xls, and of an xlsx file with a password.
const OLE_MAGIC: &[u8] = b"\xd0\xcf\x11\xe0";
/// The number of columns that are read. A cell further to the right was filled by accident.
const MAX_COLUMNS: u32 = 1_024;

/// The marker before a cell that the workbook holds as a number.
pub const NUMBER_MARKER: char = '\u{1}';
/// The marker before a cell that the workbook holds as a date.
pub const DATE_MARKER: char = '\u{2}';
/// The marker after a cell that is merged with the one above it, and repeats its text.
pub const MERGED_MARKER: char = '\u{3}';
/// The text of a formula that was never calculated.
pub const UNCALCULATED: &str = "\u{4}#N/A";

/// True for the beginning of a workbook.
pub fn is_workbook(head: &[u8]) -> bool {
    head.starts_with(ZIP_MAGIC) || head.starts_with(OLE_MAGIC)
}

/// A sheet as its tab shows it.
#[derive(Clone, Debug)]
pub struct Tab {
    pub name: String,
    pub is_hidden: bool,
}

/// A cell that is not empty. Rows and columns count from 0.
#[derive(Clone, Debug)]
struct FilledCell {
    row: u32,
    column: u32,
    text: String,
}

/// The position of a cell. Rows and columns count from 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct CellPosition {
    row: u32,
    column: u32,
}

/// A rectangle of merged cells.
#[derive(Clone, Copy, Debug)]
struct MergedRange {
    first: CellPosition,
    last: CellPosition,
}

/// Merged cells that reach into the current row.
struct OpenMerge {
    range: MergedRange,
    /// The text of the first cell.
    text: String,
}

/// The cells of a sheet, row by row.
type Cells = Box<dyn Iterator<Item = Result<FilledCell, String>> + Send>;

/// An open workbook.
pub struct Workbook {
    pub tabs: Vec<Tab>,
    sheets: Sheets,
}

enum Sheets {
    Xlsx(Xlsx),
    /// The sheets of other formats, which are in memory.
    InMemory(Vec<in_memory::LoadedSheet>),
}

impl Workbook {
    /// # Errors
    /// The file is damaged, is too large, or has a password.
    pub fn open(file: File) -> Result<Workbook, String> {
        let file = FileCursor::new(file).map_err(|error| error.to_string())?;
        // An xls file may hold a zip archive too, with its theme.
        let mut magic = [0; ZIP_MAGIC.len()];
        file.clone().read_exact(&mut magic).map_err(|_| damaged())?;
        let xlsx = if magic == ZIP_MAGIC { Xlsx::open(file.clone())? } else { None };
        Ok(match xlsx {
            Some((tabs, xlsx)) => Workbook { tabs, sheets: Sheets::Xlsx(xlsx) },
            None => {
                let (tabs, sheets) = in_memory::read(file)?.into_iter().unzip();
                Workbook { tabs, sheets: Sheets::InMemory(sheets) }
            }
        })
    }

    /// The first bytes of a sheet's csv. Merged cells have their text only once.
    pub fn head(&self, tab: usize, bytes: u64) -> Result<Vec<u8>, String> {
        let mut head = Vec::new();
        let read = SheetCsv::new(self.cells(tab)?, Vec::new()).take(bytes).read_to_end(&mut head);
        read.map(|_| head).map_err(|error| error.to_string())
    }

    /// A whole sheet as csv.
    pub fn sheet_csv(&self, tab: usize) -> Result<SheetCsv, String> {
        let merges = match &self.sheets {
            Sheets::Xlsx(xlsx) => xlsx.merges(tab)?,
            Sheets::InMemory(sheets) => sheets[tab].merges.clone(),
        };
        Ok(SheetCsv::new(self.cells(tab)?, merges))
    }

    fn cells(&self, tab: usize) -> Result<Cells, String> {
        Ok(match &self.sheets {
            Sheets::Xlsx(xlsx) => Box::new(xlsx.cells(tab)?),
            Sheets::InMemory(sheets) => {
                let cells = sheets[tab].cells.clone();
                Box::new((0..cells.len()).map(move |index| Ok(cells[index].clone())))
            }
        })
    }
}

/// A sheet as csv. Its lines are the rows of the sheet.
pub struct SheetCsv {
    cells: Peekable<Cells>,
    /// The merged cells further down, the last ones first.
    pending_merges: Vec<MergedRange>,
    /// The merged cells that reach into the current row.
    open_merges: Vec<OpenMerge>,
    /// The number of lines that were made.
    rows: u32,
    buffer: Cursor<Vec<u8>>,
}

impl SheetCsv {
    fn new(cells: Cells, mut merges: Vec<MergedRange>) -> SheetCsv {
        merges.sort_unstable_by_key(|merge| std::cmp::Reverse(merge.first));
        let is_in_range =
            |cell: &Result<FilledCell, String>| !cell.as_ref().is_ok_and(|cell| cell.column >= MAX_COLUMNS);
        let cells: Cells = Box::new(cells.filter(is_in_range));
        SheetCsv {
            cells: cells.peekable(),
            pending_merges: merges,
            open_merges: Vec::new(),
            rows: 0,
            buffer: Cursor::default(),
        }
    }

    /// The csv of the next row that has a cell, after a line end for each empty row above it. Empty after the last row.
    fn next_line(&mut self) -> Result<Vec<u8>, String> {
        let Some(first) = self.cells.next().transpose()? else { return Ok(Vec::new()) };
        let row = first.row;
        let mut texts = Vec::new();
        let mut next = Some(first);
        while let Some(cell) = next {
            *cell_mut(&mut texts, cell.column) = cell.text;
            next = self.cells.next_if(|cell| !cell.as_ref().is_ok_and(|cell| cell.row != row)).transpose()?;
        }
        self.apply_merges(row, &mut texts);
        let empty = row.checked_sub(self.rows).ok_or_else(damaged)?;
        self.rows = row + 1;
        let mut line = "\n".repeat(empty as usize);
        for text in texts {
            line.push('"');
            line += &if text.contains('"') { text.replace('"', "\"\"") } else { text };
            line += "\",";
        }
        line.pop();
        line.push('\n');
        Ok(line.into_bytes())
    }

    /// Repeats the text of merged cells in each of their rows, and clears the cells that they hide.
    fn apply_merges(&mut self, row: u32, texts: &mut Vec<String>) {
        while let Some(range) = self.pending_merges.pop_if(|range| range.first.row <= row) {
            let text = match texts.get(range.first.column as usize) {
                Some(text) if range.first.row == row => text.clone(),
                _ => String::new(),
            };
            self.open_merges.push(OpenMerge { range, text });
        }
        self.open_merges.retain(|merge| merge.range.last.row >= row);

        for OpenMerge { range: MergedRange { first, last }, text } in &self.open_merges {
            for hidden in texts.iter_mut().take(last.column as usize + 1).skip(first.column as usize) {
                hidden.clear();
            }
            if !text.is_empty() {
                *cell_mut(texts, first.column) =
                    if first.row == row { text.clone() } else { format!("{text}{MERGED_MARKER}") };
            }
        }
    }
}

/// The text of a column in a row, which grows to hold it.
fn cell_mut(texts: &mut Vec<String>, column: u32) -> &mut String {
    let column = column as usize;
    if texts.len() <= column {
        texts.resize(column + 1, String::new());
    }
    &mut texts[column]
}

impl Read for SheetCsv {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.buffer.read(buffer)? {
            0 if !buffer.is_empty() => {
                self.buffer = Cursor::new(self.next_line().map_err(io::Error::other)?);
                self.buffer.read(buffer)
            }
            read => Ok(read),
        }
    }
}

fn damaged() -> String {
    tr!("it is damaged, or not a workbook")
}

/// The name of a cell, such as `B7`. Rows and columns count from 0.
pub fn cell_name(row: u64, column: usize) -> String {
    let mut letters = String::new();
    let mut left = column + 1;
    while left > 0 {
        letters.insert(0, char::from(b'A' + ((left - 1) % 26) as u8)); // a letter
        left = (left - 1) / 26;
    }
    format!("{letters}{}", row + 1)
}

/// A text on one line.
fn display_text(text: &str) -> String {
    text.trim_matches(is_blank).replace(['\r', '\n'], " ")
}

/// Rounds a number to the fifteen digits that a spreadsheet shows. Further digits are errors of calculation.
fn display_number(number: f64) -> f64 {
    format!("{number:.14e}").parse().unwrap_or(number)
}

fn display_time(time: ExcelDateTime) -> String {
    if !time.is_datetime() {
        return format!("{DATE_MARKER}{time}");
    }
    let (year, month, day, hour, minute, second, _) = time.to_ymd_hms_milli();
    match (hour, minute, second) {
        (0, 0, 0) => format!("{DATE_MARKER}{year}-{month:02}-{day:02}"),
        _ => format!("{DATE_MARKER}{year}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}"),
    }
}

/// A time that the workbook holds as `2026-10-03T09:30:00`.
fn display_iso_time(time: &str) -> String {
    format!(
        "{DATE_MARKER}{}",
        display_text(time).trim_end_matches('Z').trim_end_matches("T00:00:00").replace('T', " ")
    )
}

#[cfg(test)]
mod tests;
