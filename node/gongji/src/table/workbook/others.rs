//! Reads workbooks in the formats xls, xlsb and ods. They are read into memory as a whole.

use super::parts::Place;
use super::{Filled, Merge, NUMBER, Tab, UNCALCULATED, damaged};
use super::{shown_iso_time, shown_number, shown_text, shown_time};
use calamine::{Data, Dimensions, Ods, OdsError, Reader, SheetType, SheetVisible, Xls, XlsError, Xlsb};
use calamine::{Xlsx, XlsxError};
use std::io::BufReader;
use std::sync::Arc;

/// The largest file. In memory, it takes many times its size.
const BYTES_MAX: u64 = 32 << 20;

type Input = BufReader<Place>;

/// A sheet in memory.
pub struct Held {
    pub(super) cells: Arc<[Filled]>,
    pub(super) merges: Vec<Merge>,
}

pub fn read(file: Place) -> Result<Vec<(Tab, Held)>, String> {
    if file.bytes > BYTES_MAX {
        let most = BYTES_MAX >> 20;
        return Err(tr!(
            "it is damaged, or has more than {most} MiB and is not xlsx: save it as xlsx or csv",
            most
        ));
    }
    let file = || BufReader::new(file.clone());
    let locked = || Err(tr!("it has a password: save it without one"));
    if matches!(Xlsx::new(file()), Err(XlsxError::Password)) {
        return locked();
    }
    match Xls::new(file()) {
        Ok(book) => {
            return sheets(book, |book, name| {
                Ok((cells(book, name)?, book.merge_cells_by_sheet_name(name).unwrap_or_default()))
            });
        }
        Err(XlsError::Password) => return locked(),
        Err(_) => {}
    }
    if let Ok(book) = Xlsb::new(file()) {
        return sheets(book, |book, name| {
            let mut reader = book.worksheet_cells_reader(name).map_err(|_| damaged())?;
            let mut cells = Vec::new();
            while let Some(cell) = reader.next_cell().map_err(|_| damaged())? {
                let (row, column) = cell.get_position();
                cells.push(Filled { row, column, text: shown(&cell.get_value().clone().into()) });
            }
            Ok((cells, Vec::new()))
        });
    }
    match Ods::new(file()) {
        Ok(book) => sheets(book, |book, name| Ok((cells(book, name)?, Vec::new()))),
        Err(OdsError::Password) => locked(),
        Err(_) => Err(damaged()),
    }
}

/// `read` returns the cells of a sheet, and those that are merged.
fn sheets<B: Reader<Input>>(
    mut book: B,
    read: impl Fn(&mut B, &str) -> Result<(Vec<Filled>, Vec<Dimensions>), String>,
) -> Result<Vec<(Tab, Held)>, String> {
    let mut found = Vec::new();
    // Charts have no cells.
    let tables = book.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
    for sheet in tables.cloned().collect::<Vec<_>>() {
        let (mut cells, merges) = read(&mut book, &sheet.name)?;
        cells.retain(|cell| !cell.text.is_empty());
        cells.sort_by_key(|cell| cell.row);
        let merges = merges.iter().map(|merge| Merge { first: merge.start, last: merge.end }).collect();
        let tab = Tab { name: sheet.name, is_hidden: sheet.visible != SheetVisible::Visible };
        found.push((tab, Held { cells: cells.into(), merges }));
    }
    Ok(found)
}

fn cells(book: &mut impl Reader<Input>, name: &str) -> Result<Vec<Filled>, String> {
    let values = book.worksheet_range(name).map_err(|_| damaged())?;
    let formulas = book.worksheet_formula(name).unwrap_or_default();
    let filled = |start: Option<(u32, u32)>, row: usize, column: usize, text| {
        let (above, left) = start.unwrap_or_default();
        Filled { row: above + row as u32, column: left + column as u32, text } // a sheet has a million rows
    };
    let results =
        values.used_cells().map(|(row, column, cell)| filled(values.start(), row, column, shown(cell)));
    let open = formulas
        .used_cells()
        .map(|(row, column, _)| filled(formulas.start(), row, column, UNCALCULATED.into()));
    let open =
        open.filter(|cell| matches!(values.get_value((cell.row, cell.column)), None | Some(Data::Empty)));
    Ok(results.chain(open).collect())
}

fn shown(cell: &Data) -> String {
    match cell {
        Data::Int(number) => format!("{NUMBER}{number}"),
        Data::Float(number) => format!("{NUMBER}{}", shown_number(*number)),
        Data::DateTime(time) => shown_time(*time),
        Data::DateTimeIso(time) | Data::DurationIso(time) => shown_iso_time(time),
        other => shown_text(&other.to_string()),
    }
}
