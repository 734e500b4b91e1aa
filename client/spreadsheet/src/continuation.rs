//! Recognizes a sheet on which a table goes on without its headings. Programs that export many rows write
//! such sheets.

use crate::cell::RawCell;
use crate::header::{Header, csv_reader};
use crate::text::parse_day;
use crate::yuan;
use csv::StringRecord;

/// The number of rows of each sheet that are compared.
const SAMPLE_ROWS: usize = 50;
/// The length of the shortest identity number. Amounts and most codes are shorter.
const LONG_CODE_LENGTH: usize = 15;

/// The kind of value that a cell seems to have.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CellShape {
    Empty,
    Words,
    Number,
    Day,
    Code,
    LongCode,
}

impl CellShape {
    fn of(cell: &str) -> CellShape {
        let cell = RawCell::new(cell);
        let text = cell.half_width();
        let is_code = text.is_ascii() && text.contains(|character: char| character.is_ascii_digit());
        if text.is_empty() {
            CellShape::Empty
        } else if parse_day(&text).is_some() {
            CellShape::Day
        } else if is_code && text.len() >= LONG_CODE_LENGTH {
            CellShape::LongCode
        } else if yuan::parse_lenient(&text).is_some() {
            CellShape::Number
        } else if is_code {
            CellShape::Code
        } else {
            CellShape::Words
        }
    }

    fn at(row: &StringRecord, position: usize) -> CellShape {
        CellShape::of(row.get(position).unwrap_or_default())
    }
}

/// True if the sheet that begins with `other` has a row like those of the table, and no headings of its own
/// above it.
pub fn continues_table(table: &[u8], header: &Header, other: &[u8]) -> bool {
    let rows = |head| csv_reader(head, header.delimiter).into_records().map_while(Result::ok);
    let samples: Vec<StringRecord> = rows(table).skip(header.records).take(SAMPLE_ROWS).collect();
    let is_like_samples = |row: StringRecord| {
        let fits = |position: &usize| {
            let shape = CellShape::at(&row, *position);
            samples.iter().any(|sample| CellShape::at(sample, *position) == shape)
        };
        let has_value =
            |position: &usize| !matches!(CellShape::at(&row, *position), CellShape::Empty | CellShape::Words);
        header.needed.iter().all(fits) && header.needed.iter().any(has_value)
    };
    rows(other).take(SAMPLE_ROWS).take_while(|row| !is_headings(row)).any(is_like_samples)
}

/// True for a row with several cells, all of which are words.
fn is_headings(row: &StringRecord) -> bool {
    let shapes: Vec<CellShape> =
        row.iter().map(CellShape::of).filter(|shape| *shape != CellShape::Empty).collect();
    shapes.len() > 1 && shapes.iter().all(|shape| *shape == CellShape::Words)
}
