//! Reads workbooks in the formats xls, xlsb and ods. They are read into memory as a whole.

use super::CellPosition;
use super::archive::FileCursor;
use super::{FilledCell, MergedRange, NUMBER_MARKER, Tab, UNCALCULATED, damaged};
use super::{display_iso_time, display_number, display_text, display_time};
use calamine::{Data, Dimensions, Ods, OdsError, Reader, SheetType, SheetVisible, Xls, XlsError, Xlsb};
use calamine::{Xlsx, XlsxError};
use std::io::BufReader;
use std::sync::Arc;

/// The largest file. In memory, it takes many times its size.
const MAX_FILE_BYTES: u64 = 32 << 20;

type Input = BufReader<FileCursor>;

/// A sheet in memory.
pub struct LoadedSheet {
    pub(super) cells: Arc<[FilledCell]>,
    pub(super) merges: Vec<MergedRange>,
}

pub fn read(file: FileCursor) -> Result<Vec<(Tab, LoadedSheet)>, String> {
    if file.bytes > MAX_FILE_BYTES {
        let max_mib = MAX_FILE_BYTES >> 20;
        return Err(tr!(
            "it is damaged, or has more than {most} MiB and is not xlsx: save it as xlsx or csv",
            max_mib
        ));
    }
    let file = || BufReader::new(file.clone());
    let password_error = || Err(tr!("it has a password: save it without one"));
    if matches!(Xlsx::new(file()), Err(XlsxError::Password)) {
        return password_error();
    }
    match Xls::new(file()) {
        Ok(book) => {
            return load_sheets(book, |book, name| {
                Ok((cells(book, name)?, book.merge_cells_by_sheet_name(name).unwrap_or_default()))
            });
        }
        Err(XlsError::Password) => return password_error(),
        Err(_) => {}
    }
    if let Ok(book) = Xlsb::new(file()) {
        return load_sheets(book, |book, name| {
            let mut reader = book.worksheet_cells_reader(name).map_err(|_| damaged())?;
            let mut cells = Vec::new();
            while let Some(cell) = reader.next_cell().map_err(|_| damaged())? {
                let (row, column) = cell.get_position();
                cells.push(FilledCell { row, column, text: display_cell(&cell.get_value().clone().into()) });
            }
            Ok((cells, Vec::new()))
        });
    }
    match Ods::new(file()) {
        Ok(book) => load_sheets(book, |book, name| Ok((cells(book, name)?, Vec::new()))),
        Err(OdsError::Password) => password_error(),
        Err(_) => Err(damaged()),
    }
}

/// Loads all sheets that have cells. `read` returns the cells of one sheet, and its merged ranges.
fn load_sheets<B: Reader<Input>>(
    mut book: B,
    read: impl Fn(&mut B, &str) -> Result<(Vec<FilledCell>, Vec<Dimensions>), String>,
) -> Result<Vec<(Tab, LoadedSheet)>, String> {
    let mut sheets = Vec::new();
    // Charts have no cells.
    let tables = book.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
    for sheet in tables.cloned().collect::<Vec<_>>() {
        let (mut cells, merges) = read(&mut book, &sheet.name)?;
        cells.retain(|cell| !cell.text.is_empty());
        cells.sort_by_key(|cell| cell.row);
        let position = |(row, column)| CellPosition { row, column };
        let merges = merges
            .iter()
            .map(|merge| MergedRange { first: position(merge.start), last: position(merge.end) })
            .collect();
        let tab = Tab { name: sheet.name, is_hidden: sheet.visible != SheetVisible::Visible };
        sheets.push((tab, LoadedSheet { cells: cells.into(), merges }));
    }
    Ok(sheets)
}

fn cells(book: &mut impl Reader<Input>, name: &str) -> Result<Vec<FilledCell>, String> {
    let values = book.worksheet_range(name).map_err(|_| damaged())?;
    let formulas = book.worksheet_formula(name).unwrap_or_default();
    let filled = |start: Option<(u32, u32)>, row: usize, column: usize, text| {
        let (above, left) = start.unwrap_or_default();
        FilledCell { row: above + row as u32, column: left + column as u32, text } // a sheet has a million rows
    };
    let results = values
        .used_cells()
        .map(|(row, column, cell)| filled(values.start(), row, column, display_cell(cell)));
    let uncalculated = formulas
        .used_cells()
        .map(|(row, column, _)| filled(formulas.start(), row, column, UNCALCULATED.into()));
    let uncalculated = uncalculated
        .filter(|cell| matches!(values.get_value((cell.row, cell.column)), None | Some(Data::Empty)));
    Ok(results.chain(uncalculated).collect())
}

fn display_cell(cell: &Data) -> String {
    match cell {
        Data::Int(number) => format!("{NUMBER_MARKER}{number}"),
        Data::Float(number) => format!("{NUMBER_MARKER}{}", display_number(*number)),
        Data::DateTime(time) => display_time(*time),
        Data::DateTimeIso(time) | Data::DurationIso(time) => display_iso_time(time),
        other => display_text(&other.to_string()),
    }
}
