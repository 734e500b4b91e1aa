//! Reads the sheets of a workbook as pages of csv, so that a table is read in one way.

use crate::text::is_blank;
use calamine::{Data, ExcelDateTime, Ods, Range, Reader, SheetType, Xls, XlsError, Xlsb, Xlsx, XlsxError};
use std::io::Cursor;

/// The first bytes of `xlsx` and `xls` files.
const WORKBOOKS: [&[u8]; 2] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0"];

/// The letter before a cell that the workbook holds as a number. No text in a workbook has it.
pub const NUMBER: char = '\u{1}';
/// The letter before a cell that the workbook holds as a date.
pub const DATE: char = '\u{2}';

/// True for the beginning of a workbook.
pub fn is_workbook(head: &[u8]) -> bool {
    WORKBOOKS.iter().any(|start| head.starts_with(start))
}

/// The sheets with their names. The lines of a page are the rows of its sheet.
///
/// # Errors
/// The file is damaged, has a password, or lacks the result of a formula.
pub fn pages(file: &[u8]) -> Result<Vec<(String, Vec<u8>)>, String> {
    let file = || Cursor::new(file);
    match Xlsx::new(file()) {
        Ok(book) => return sheets(book),
        Err(XlsxError::Password) => return Err(locked()),
        Err(_) => {}
    }
    match Xls::new(file()) {
        Ok(book) => return sheets(book),
        Err(XlsError::Password) => return Err(locked()),
        Err(_) => {}
    }
    if let Ok(book) = Xlsb::new(file()) {
        return sheets(book);
    }
    Ods::new(file()).map_err(|_| tr!("it is damaged, or not a workbook")).and_then(sheets)
}

fn locked() -> String {
    tr!("it has a password: save it without one")
}

fn sheets<'a, B: Reader<Cursor<&'a [u8]>>>(mut book: B) -> Result<Vec<(String, Vec<u8>)>, String> {
    // Charts have no cells.
    let tables = book.sheets_metadata().iter().filter(|sheet| sheet.typ == SheetType::WorkSheet);
    let names: Vec<String> = tables.map(|sheet| sheet.name.clone()).collect();
    let page = |name: String| {
        let cells = book.worksheet_range(&name).map_err(|why| format!("{name}: {why:?}"))?;
        let formulas = book.worksheet_formula(&name).unwrap_or_default();
        let page = page(&cells, &formulas).map_err(|cell| {
            tr!("{name}: the cell {cell} has a formula without a result. Open the file in a spreadsheet, and save it", name, cell)
        })?;
        Ok((name, page))
    };
    names.into_iter().map(page).collect()
}

/// Writes a sheet as csv. Returns the name of a cell whose formula was never calculated.
fn page(cells: &Range<Data>, formulas: &Range<String>) -> Result<Vec<u8>, String> {
    let (above, left) = formulas.start().unwrap_or_default();
    for (row, column, _) in formulas.used_cells().filter(|(.., formula)| !formula.is_empty()) {
        let (row, column) = (above + row as u32, left + column as u32); // a sheet has a million rows
        if matches!(cells.get_value((row, column)), None | Some(Data::Empty)) {
            return Err(place(row, column));
        }
    }
    let mut page = csv::WriterBuilder::new().flexible(true).from_writer(Vec::new());
    // Empty rows above the first cell are not in the range.
    let above = cells.start().map_or(0, |(row, _)| row);
    let rows = (0..above).map(|_| vec![String::new()]);
    for row in rows.chain(cells.rows().map(|row| row.iter().map(shown).collect())) {
        page.write_record(row).expect("memory takes it");
    }
    Ok(page.into_inner().expect("memory takes it"))
}

/// The name of a cell, such as `B7`.
fn place(row: u32, column: u32) -> String {
    let (mut letters, mut left) = (String::new(), column + 1);
    while left > 0 {
        letters.insert(0, char::from(b'A' + ((left - 1) % 26) as u8)); // a letter
        left = (left - 1) / 26;
    }
    format!("{letters}{}", row + 1)
}

/// A cell as text on one line.
fn shown(cell: &Data) -> String {
    match cell {
        Data::Int(number) => format!("{NUMBER}{number}"),
        // A spreadsheet shows fifteen digits. What lies behind them was left by a calculation.
        Data::Float(number) => {
            format!("{NUMBER}{}", format!("{number:.14e}").parse::<f64>().unwrap_or(*number))
        }
        Data::DateTime(time) if time.is_datetime() => format!("{DATE}{}", day(*time)),
        Data::DateTime(time) => format!("{DATE}{time}"),
        Data::DateTimeIso(time) | Data::DurationIso(time) => {
            format!("{DATE}{}", time.trim_end_matches("T00:00:00").replace('T', " "))
        }
        other => other.to_string().trim_matches(is_blank).replace(['\r', '\n'], " "),
    }
}

fn day(time: ExcelDateTime) -> String {
    let (year, month, day, hour, minute, second, _) = time.to_ymd_hms_milli();
    match (hour, minute, second) {
        (0, 0, 0) => format!("{year}-{month:02}-{day:02}"),
        _ => format!("{year}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use calamine::Cell;
    use rust_xlsxwriter::{ExcelDateTime, Format, Workbook};

    #[test]
    fn numbers_and_dates_are_marked() {
        let mut book = Workbook::new();
        let sheet = book.add_worksheet();
        let day = ExcelDateTime::from_ymd(2026, 12, 3).expect("a day");
        sheet.write_string(1, 0, "12-3\nx").expect("written");
        sheet.write_datetime_with_format(1, 1, &day, &Format::new().set_num_format("m-d")).expect("written");
        sheet.write_number(1, 2, 0.1 + 0.2).expect("written");
        sheet.write_number(1, 3, 202_612_010_000_123_456_f64).expect("written");
        let file = book.save_to_buffer().expect("a workbook");
        let pages = pages(&file).expect("pages");
        let text = String::from_utf8(pages[0].1.clone()).expect("text");
        assert_eq!(text, "\"\"\n12-3 x,\u{2}2026-12-03,\u{1}0.3,\u{1}202612010000123000\n");
    }

    #[test]
    fn a_formula_without_its_result_is_named() {
        let formulas = Range::from_sparse(vec![Cell::new((6, 27), "1+1".to_owned())]);
        let cells = |cells| Range::from_sparse(cells);
        assert_eq!(page(&cells(vec![Cell::new((0, 0), Data::Bool(true))]), &formulas), Err("AB7".into()));
        assert!(page(&cells(vec![Cell::new((6, 27), Data::Int(2))]), &formulas).is_ok());
    }
}
