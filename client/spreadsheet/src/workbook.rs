//! Reads a sheet of a workbook as csv, so that all tables are read in one way.
//!
//! Control characters, which nobody can type, mark what csv cannot express: that a cell is a number, a date,
//! or a part of merged cells.

mod display;
mod sheet_csv;
mod survey;

use crate::input::Input;
use calamine::{DataRef, Dimensions, Reader, SheetType, SheetVisible, Sheets};
use calamine::{Ods, OdsError, Xls, XlsError, XlsOptions, Xlsx, XlsxError};
use display::{NumberFormat, display_cell};
use sheet_csv::{TextCell, write_csv};
use std::collections::HashSet;
use std::fs::File;
use std::io::{BufReader, BufWriter, Write};
use survey::{Format, MAX_LOADED_CELLS, Survey};

pub(crate) use survey::DeclaredFormats;

/// The first bytes of the formats xlsx, xlsb and ods.
const ZIP_MAGIC: &[u8] = b"PK\x03\x04";
/// The first bytes of the format xls, and of an xlsx file with a password.
const OLE_MAGIC: &[u8] = b"\xd0\xcf\x11\xe0";
/// The largest csv of a sheet, which is written to a temporary file.
const MAX_CSV_BYTES: u64 = 512 << 20;
/// The row limit of an xls sheet. A spreadsheet drops further rows when it saves as xls.
const MAX_XLS_ROWS: u32 = 1 << 16;

/// The marker before a cell that the workbook holds as a number.
pub const NUMBER_MARKER: char = '\u{1}';
/// The marker before a cell that the workbook holds as a date.
pub const DATE_MARKER: char = '\u{2}';
/// The marker after a cell that is merged across several rows. Its text is repeated in each row.
pub const MERGED_MARKER: char = '\u{3}';
/// The text of a formula without a result.
pub const UNCALCULATED: &str = "#N/A";

/// The name and visibility of a sheet.
#[derive(Clone, Debug)]
pub(crate) struct Tab {
    pub name: String,
    pub is_hidden: bool,
}

/// An open workbook.
pub(crate) struct Workbook {
    pub tabs: Vec<Tab>,
    pub survey: Survey,
    sheets: Sheets<BufReader<File>>,
}

impl Workbook {
    /// Opens a workbook. None if the file is not a workbook.
    ///
    /// # Errors
    /// The file is damaged, is too large, or has a password.
    pub fn open(input: &Input) -> Result<Option<Workbook>, String> {
        let survey = match &input.head(4)?[..] {
            ZIP_MAGIC => Survey::of_archive(input)?,
            OLE_MAGIC => Survey::of_xls(input)?,
            _ => return Ok(None),
        };
        let has_password = || tr!("it has a password: save it without one");
        let sheets = match survey.format {
            Format::Xlsx => Sheets::Xlsx(Xlsx::new(input.seekable()?).map_err(|_| damaged())?),
            Format::Xlsb => {
                return Err(tr!("merged cells and number formats are not read from xlsb: save it as xlsx"));
            }
            Format::Ods => match Ods::new(input.seekable()?) {
                Err(OdsError::Password) => return Err(has_password()),
                ods => Sheets::Ods(ods.map_err(|_| damaged())?),
            },
            Format::Xls => {
                let mut options = XlsOptions::default();
                options.max_cells = MAX_LOADED_CELLS as usize;
                match Xls::new_with_options(input.seekable()?, options) {
                    Ok(xls) => Sheets::Xls(xls),
                    Err(XlsError::CellLimitExceeded { .. }) => return Err(survey::too_many_cells()),
                    Err(XlsError::Password) => return Err(has_password()),
                    Err(_) if matches!(Xlsx::new(input.seekable()?), Err(XlsxError::Password)) => {
                        return Err(has_password());
                    }
                    Err(_) => return Err(damaged()),
                }
            }
        };
        // Charts have no cells.
        let tables = sheets.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
        let tabs: Vec<Tab> = tables
            .map(|sheet| Tab { name: sheet.name.clone(), is_hidden: sheet.visible != SheetVisible::Visible })
            .collect();
        if tabs.is_empty() {
            return Err(damaged());
        }
        Ok(Some(Workbook { tabs, survey, sheets }))
    }

    /// The first bytes of a sheet's csv. Merged cells have their text only once.
    pub fn head(&mut self, tab: usize, bytes: u64) -> Result<Vec<u8>, String> {
        let mut csv = Vec::new();
        let name = &self.tabs[tab].name;
        match &mut self.sheets {
            Sheets::Xlsx(xlsx) => {
                write_csv(streamed_cells(xlsx, name, HashSet::new())?, Vec::new(), &mut csv, bytes)
            }
            sheets => write_in_memory_sheet(sheets, name, Vec::new(), &mut csv, bytes),
        }?;
        csv.truncate(bytes as usize);
        Ok(csv)
    }

    /// A whole sheet as csv, in a temporary file without a name.
    pub fn sheet_csv(&mut self, tab: usize) -> Result<Input, String> {
        let name = &self.tabs[tab].name;
        let mut csv = BufWriter::new(tempfile::tempfile().map_err(sheet_csv::write_error)?);
        let merges = match &mut self.sheets {
            Sheets::Xlsx(xlsx) if self.survey.merges > 0 => {
                xlsx.merge_cells_by_sheet_name(name).map_err(|_| damaged())?
            }
            Sheets::Xls(xls) => xls.merge_cells_by_sheet_name(name).map_err(|_| damaged())?,
            _ => Vec::new(),
        };
        let bytes = match &mut self.sheets {
            Sheets::Xlsx(xlsx) => {
                let formulas = formulas_without_result(xlsx, name, &self.survey).map_err(|_| damaged())?;
                write_csv(streamed_cells(xlsx, name, formulas)?, merges, &mut csv, MAX_CSV_BYTES)
            }
            sheets => write_in_memory_sheet(sheets, name, merges, &mut csv, MAX_CSV_BYTES),
        }?;
        if bytes > MAX_CSV_BYTES {
            return Err(too_large_message());
        }
        Ok(csv.into_inner().map_err(|error| sheet_csv::write_error(error.into_error()))?.into())
    }
}

/// Streams the cells of an xlsx sheet. Only for xlsx can calamine stream cells and report their number
/// formats.
fn streamed_cells<'a>(
    xlsx: &'a mut Xlsx<BufReader<File>>,
    name: &str,
    uncalculated: HashSet<(u32, u32)>,
) -> Result<impl Iterator<Item = Result<TextCell, String>> + use<'a>, String> {
    let mut reader = xlsx.worksheet_cells_reader(name).map_err(|_| damaged())?;
    let codes =
        reader.styles().iter().map(|style| style.number_format.as_ref().map(|format| &format.format_code));
    let formats: Vec<NumberFormat> =
        codes.map(|code| code.map(|code| NumberFormat::from_code(code)).unwrap_or_default()).collect();
    let cells = std::iter::from_fn(move || reader.next_cell_with_style_id().transpose()).fuse();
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
    xlsx: &mut Xlsx<BufReader<File>>,
    name: &str,
    survey: &Survey,
) -> Result<HashSet<(u32, u32)>, XlsxError> {
    let mut reader = xlsx.worksheet_cells_reader(name)?;
    let mut positions = HashSet::new();
    while survey.formulas > 0
        && let Some(cell) = reader.next_cell_with_formula_metadata()?
    {
        let is_placeholder = match cell.value {
            DataRef::Float(number) => survey.is_uncalculated && number == 0.0,
            DataRef::DateTime(time) => survey.is_uncalculated && time.as_f64() == 0.0,
            ref value => *value == DataRef::Empty,
        };
        if cell.formula.is_some() && is_placeholder {
            positions.insert(cell.pos);
        }
    }
    Ok(positions)
}

/// Writes a sheet of xls or ods as [`write_csv`] does. calamine has all cells of these formats in memory.
fn write_in_memory_sheet(
    sheets: &mut Sheets<BufReader<File>>,
    name: &str,
    merges: Vec<Dimensions>,
    csv: &mut impl Write,
    enough_bytes: u64,
) -> Result<u64, String> {
    let values = sheets.worksheet_range(name).map_err(|_| damaged())?;
    if matches!(sheets, Sheets::Xls(_)) && values.end().is_some_and(|(row, _)| row + 1 == MAX_XLS_ROWS) {
        return Err(tr!(
            "a sheet fills all {rows} rows that xls can hold, so it may be cut off: export it as xlsx or csv",
            MAX_XLS_ROWS
        ));
    }
    let formulas = sheets.worksheet_formula(name).unwrap_or_default();
    let corners = || [values.start(), values.end(), formulas.start(), formulas.end()].into_iter().flatten();
    let span = |of: fn((u32, u32)) -> u32| {
        corners().map(of).min().unwrap_or(1)..=corners().map(of).max().unwrap_or(0)
    };
    let columns = span(|(_, column)| column);
    let positions = span(|(row, _)| row).flat_map(|row| columns.clone().map(move |column| (row, column)));
    let cells = positions.map(|(row, column)| {
        let text = values.get_value((row, column)).map(|value| display_cell(value, NumberFormat::Plain));
        let has_formula = formulas.get_value((row, column)).is_some_and(|formula| !formula.is_empty());
        // xls and ods store an empty result like a missing one, so both count as missing.
        let text =
            text.filter(|text| !text.is_empty()).or_else(|| has_formula.then(|| UNCALCULATED.to_owned()));
        Ok(TextCell { row, column, text: text.unwrap_or_default() })
    });
    write_csv(cells, merges, csv, enough_bytes)
}

fn damaged() -> String {
    tr!("it is damaged, or not a workbook")
}

fn too_large_message() -> String {
    tr!("it is too large for a workbook: save it as csv, which has no limit")
}

#[cfg(test)]
mod tests;
