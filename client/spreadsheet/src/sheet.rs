//! A table as typed columns and cells, and the writers of csv: one for spreadsheets, and one for programs.

pub use crate::kind::{Column, ColumnType, column};
use crate::yuan;
use std::borrow::Cow;
use std::io::{self, Write};

/// The content of a cell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cell {
    /// Any text.
    Text(Cow<'static, str>),
    /// An amount, in fen.
    Money(i128),
    /// A number of things.
    Count(u64),
    /// Nothing, because the column does not apply to this row.
    Blank,
}

pub fn text(text: impl Into<Cow<'static, str>>) -> Cell {
    Cell::Text(text.into())
}

/// A table that is held in memory.
#[derive(Clone, Debug)]
pub struct Sheet {
    /// The name of its csv file, or of its tab in the workbook.
    pub name: &'static str,
    pub columns: &'static [Column],
    pub rows: Vec<Vec<Cell>>,
}

impl Sheet {
    /// Writes the table as csv for spreadsheets.
    pub fn write_csv(&self, out: impl Write) -> io::Result<()> {
        let mut csv = CsvWriter::new(out, self.columns)?;
        for row in &self.rows {
            csv.write_row(row)?;
        }
        csv.finish().map(drop)
    }
}

/// Writes a csv file for spreadsheets: UTF-8 with a byte order mark, Windows line ends, and quoted text.
///
/// Ids end with a tab inside their quotes, as in the bills of payment providers. Without it, a
/// spreadsheet reads `10-1` as a date and `320500` as a number, even in quotes.
pub struct CsvWriter<W: Write> {
    out: csv::Writer<W>,
    columns: &'static [Column],
}

/// Writes csv for programs: without a byte order mark or tabs, and with quotes only where they are needed.
pub struct PlainCsvWriter<W: Write>(csv::Writer<W>);

impl<W: Write> PlainCsvWriter<W> {
    pub fn new(out: W) -> PlainCsvWriter<W> {
        PlainCsvWriter(csv::Writer::from_writer(out))
    }

    pub fn write_row(&mut self, cells: &[&str]) -> io::Result<()> {
        self.0.write_record(cells).map_err(csv_io_error)
    }

    /// Flushes the rows, and returns the output.
    pub fn finish(self) -> io::Result<W> {
        self.0.into_inner().map_err(csv::IntoInnerError::into_error)
    }
}

/// Unwraps the I/O error in an error of the csv crate. Its own conversion would hide the kind, such as a full
/// disk.
fn csv_io_error(error: csv::Error) -> io::Error {
    if !error.is_io_error() {
        return io::Error::other(error);
    }
    match error.into_kind() {
        csv::ErrorKind::Io(error) => error,
        _ => unreachable!("is_io_error is only true for ErrorKind::Io"),
    }
}

/// The byte order mark. Without it, spreadsheets do not recognize UTF-8.
pub const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

impl<W: Write> CsvWriter<W> {
    /// Writes the headings.
    pub fn new(mut out: W, columns: &'static [Column]) -> io::Result<CsvWriter<W>> {
        out.write_all(BYTE_ORDER_MARK)?;
        let mut out = csv::WriterBuilder::new()
            .quote_style(csv::QuoteStyle::NonNumeric)
            .terminator(csv::Terminator::CRLF)
            .from_writer(out);
        out.write_record(columns.iter().map(|column| format!("{} {}", column.zh, column.en)))?;
        Ok(CsvWriter { out, columns })
    }

    pub fn write_row(&mut self, cells: &[Cell]) -> io::Result<()> {
        for (column, cell) in self.columns.iter().zip(cells) {
            match cell {
                // The tab keeps it from being run as a formula.
                Cell::Text(text)
                    if column.kind == ColumnType::Typed && text.starts_with(['=', '+', '-', '@']) =>
                {
                    self.out.write_field(format!("\t{text}"))?
                }
                Cell::Text(text) if matches!(column.kind, ColumnType::Id | ColumnType::Typed) => {
                    self.out.write_field(format!("{text}\t"))?
                }
                Cell::Text(text) => self.out.write_field(text.as_bytes())?,
                Cell::Money(fen) => self.out.write_field(yuan::text(*fen))?,
                Cell::Count(count) => self.out.write_field(count.to_string())?,
                Cell::Blank => self.out.write_field("")?,
            }
        }
        self.out.write_record(None::<&[u8]>)?;
        Ok(())
    }

    /// Finishes the file.
    pub fn finish(self) -> io::Result<W> {
        self.out.into_inner().map_err(|error| io::Error::other(error.error().to_string()))
    }
}
