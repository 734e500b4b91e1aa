//! Reads a sheet of a workbook as csv, so that all tables are read in one way.
//!
//! Control characters, which nobody can type, mark what csv cannot express: that a cell is a number, a date, a part of
//! merged cells, or a formula without a result.

mod archive;
mod display;
mod sheet_csv;
mod unseen;

use calamine::{DataRef, Reader, SheetType, SheetVisible, Sheets, Xlsx};
use calamine::{Ods, OdsError, Xls, XlsError, XlsxError};
use display::{NumberFormat, display_cell};
use sheet_csv::{TextCell, sheet_csv};
use std::cell::RefCell;
use std::collections::HashSet;
use std::io::{Cursor, Read};
use std::sync::Arc;

/// The first bytes of the formats xlsx, xlsb and ods.
const ZIP_MAGIC: &[u8] = b"PK\x03\x04";
/// The first bytes of the format xls, and of an xlsx file with a password.
const OLE_MAGIC: &[u8] = b"\xd0\xcf\x11\xe0";
/// The largest file, and the largest csv of a sheet. Both are held in memory.
const MAX_BYTES: usize = 512 << 20;
/// The rows of a sheet in xls. A spreadsheet drops the others when it saves one.
const XLS_ROWS: u32 = 1 << 16;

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

type Input = Cursor<Arc<[u8]>>;

/// An open workbook.
pub struct Workbook {
    pub tabs: Vec<Tab>,
    sheets: RefCell<Sheets<Input>>,
    /// True if a formula's result of 0 only stands in for the real one.
    is_uncalculated: bool,
}

impl Workbook {
    /// # Errors
    /// The file is damaged, is too large, or has a password.
    pub fn open(file: impl Read) -> Result<Workbook, String> {
        let mut bytes = Vec::new();
        file.take(MAX_BYTES as u64 + 1).read_to_end(&mut bytes).map_err(|error| error.to_string())?;
        if bytes.len() > MAX_BYTES {
            return Err(archive::too_large());
        }
        let is_uncalculated = archive::check(&bytes)?;
        let file: Input = Cursor::new(bytes.into());
        let sheets = calamine::open_workbook_auto_from_rs(file.clone()).map_err(|_| why_unreadable(&file))?;
        if matches!(sheets, Sheets::Xlsb(_)) {
            return Err(tr!("merged cells and number formats are not read from xlsb: save it as xlsx"));
        }
        // Charts have no cells.
        let tables = sheets.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
        let tabs: Vec<Tab> = tables
            .map(|sheet| Tab { name: sheet.name.clone(), is_hidden: sheet.visible != SheetVisible::Visible })
            .collect();
        if tabs.is_empty() {
            return Err(damaged());
        }
        Ok(Workbook { tabs, sheets: RefCell::new(sheets), is_uncalculated })
    }

    /// The first bytes of a sheet's csv. Merged cells have their text only once.
    pub fn head(&self, tab: usize, bytes: u64) -> Result<Vec<u8>, String> {
        let name = &self.tabs[tab].name;
        let bytes = bytes as usize;
        let mut csv = match &mut *self.sheets.borrow_mut() {
            Sheets::Xlsx(xlsx) => sheet_csv(streamed_cells(xlsx, name, HashSet::new())?, Vec::new(), bytes),
            sheets => sheet_csv(loaded_cells(sheets, name)?, Vec::new(), bytes),
        }?;
        csv.truncate(bytes);
        Ok(csv)
    }

    /// A whole sheet as csv.
    pub fn sheet_csv(&self, tab: usize) -> Result<Vec<u8>, String> {
        let name = &self.tabs[tab].name;
        let csv = match &mut *self.sheets.borrow_mut() {
            Sheets::Xlsx(xlsx) => {
                let merges = xlsx.merge_cells_by_sheet_name(name).map_err(|_| damaged())?;
                let formulas =
                    formulas_without_result(xlsx, name, self.is_uncalculated).map_err(|_| damaged())?;
                sheet_csv(streamed_cells(xlsx, name, formulas)?, merges, MAX_BYTES)
            }
            sheets => {
                let merges = match sheets {
                    Sheets::Xls(xls) => xls.merge_cells_by_sheet_name(name).map_err(|_| damaged())?,
                    _ => Vec::new(),
                };
                sheet_csv(loaded_cells(sheets, name)?, merges, MAX_BYTES)
            }
        }?;
        if csv.len() > MAX_BYTES { Err(archive::too_large()) } else { Ok(csv) }
    }
}

/// The cells of an xlsx file. Only that format shows its number formats, and can be read without holding all cells.
fn streamed_cells<'a>(
    xlsx: &'a mut Xlsx<Input>,
    name: &str,
    uncalculated: HashSet<(u32, u32)>,
) -> Result<impl Iterator<Item = Result<TextCell, String>> + use<'a>, String> {
    let mut reader = xlsx.worksheet_cells_reader(name).map_err(|_| damaged())?;
    let codes =
        reader.styles().iter().map(|style| style.number_format.as_ref().map(|format| &format.format_code));
    let formats: Vec<NumberFormat> =
        codes.map(|code| code.map(|code| NumberFormat::from_code(code)).unwrap_or_default()).collect();
    let mut has_ended = false;
    let cells = std::iter::from_fn(move || {
        let next = if has_ended { None } else { reader.next_cell_with_style_id().transpose() };
        has_ended = next.is_none();
        next
    });
    Ok(cells.map(move |cell| {
        let (cell, style) = cell.map_err(|_| damaged())?;
        let (row, column) = cell.get_position();
        let text = if uncalculated.contains(&(row, column)) {
            UNCALCULATED.to_owned()
        } else {
            display_cell(&cell.get_value().clone().into(), formats.get(style).copied().unwrap_or_default())
        };
        Ok(TextCell { row, column, text })
    }))
}

fn formulas_without_result(
    xlsx: &mut Xlsx<Input>,
    name: &str,
    is_uncalculated: bool,
) -> Result<HashSet<(u32, u32)>, XlsxError> {
    let mut reader = xlsx.worksheet_cells_reader(name)?;
    let mut positions = HashSet::new();
    while let Some(cell) = reader.next_cell_with_formula_metadata()? {
        let is_placeholder = match cell.value {
            DataRef::Float(number) => is_uncalculated && number == 0.0,
            DataRef::DateTime(time) => is_uncalculated && time.as_f64() == 0.0,
            ref value => *value == DataRef::Empty,
        };
        if cell.formula.is_some() && is_placeholder {
            positions.insert(cell.pos);
        }
    }
    Ok(positions)
}

/// The cells of any other format, row by row.
fn loaded_cells(
    sheets: &mut Sheets<Input>,
    name: &str,
) -> Result<impl Iterator<Item = Result<TextCell, String>> + use<>, String> {
    let values = sheets.worksheet_range(name).map_err(|_| damaged())?;
    if matches!(sheets, Sheets::Xls(_)) && values.end().is_some_and(|(row, _)| row + 1 == XLS_ROWS) {
        return Err(tr!(
            "a sheet fills all {rows} rows that xls can hold, so it may be cut off: export it as xlsx or csv",
            XLS_ROWS
        ));
    }
    let formulas = sheets.worksheet_formula(name).unwrap_or_default();
    let cell_at = |start: Option<(u32, u32)>, row: usize, column: usize, text| {
        let (above, left) = start.unwrap_or_default();
        TextCell { row: above + row as u32, column: left + column as u32, text } // a sheet has a million rows
    };
    let results = values.used_cells().map(|(row, column, cell)| {
        cell_at(values.start(), row, column, display_cell(cell, NumberFormat::Plain))
    });
    let uncalculated = formulas
        .used_cells()
        .map(|(row, column, _)| cell_at(formulas.start(), row, column, UNCALCULATED.into()))
        // These formats store an empty text as they store a missing result.
        .filter(|cell| {
            values.get_value((cell.row, cell.column)).is_none_or(|value| value.to_string().is_empty())
        });
    let mut cells: Vec<TextCell> = results.chain(uncalculated).collect();
    cells.sort_by_key(|cell| cell.row);
    Ok(cells.into_iter().map(Ok))
}

/// The cause that calamine leaves out when it has tried all formats.
fn why_unreadable(file: &Input) -> String {
    let has_password = matches!(Xlsx::new(file.clone()), Err(XlsxError::Password))
        || matches!(Xls::new(file.clone()), Err(XlsError::Password))
        || matches!(Ods::new(file.clone()), Err(OdsError::Password));
    if has_password { tr!("it has a password: save it without one") } else { damaged() }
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

#[cfg(test)]
mod tests;
