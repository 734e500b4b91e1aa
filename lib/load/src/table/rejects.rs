//! Writes the rejected rows of a table in the format of its file, each with its line and the reason.

use super::Rows;
use encoding_rs::{Encoding, GB18030, UTF_16BE, UTF_16LE};
use files::{PartialFile, folder_of};
use prost_types::Timestamp;
use runtime::CliError;
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Format, Workbook, XlsxError};
use spreadsheet::sheet::{BYTE_ORDER_MARK, ColumnType};
use spreadsheet::strip_protection;
use spreadsheet::workbook::{MERGED_MARKER, NUMBER_MARKER};
use spreadsheet::xlsx_errors::catch_workbook_errors;
use std::borrow::Cow;
use std::time::SystemTime;

/// The names of the columns that are added. If the file has them from an earlier load, the old ones are left out.
const ADDED_COLUMNS: [&str; 2] = ["source_line", "reject_reason"];
/// The headings of the added columns.
const ADDED_HEADINGS: [&str; 2] = ["原行号 source line", "未导入原因 reject reason"];
/// The heading of the column that is added to the rows, unless they have it.
const EXPORTED_HEADING: &str = "原导出时间 exported at";
/// The width of each column in a workbook, in digits.
const COLUMN_WIDTH: u8 = 22;

/// The file of rejected rows, while it is written.
pub struct RejectsWriter {
    file: PartialFile,
    /// The encoding of the table. None for a workbook.
    encoding: Option<&'static Encoding>,
    /// The cell for the time of the export, if that column is added.
    exported_at: Option<String>,
    /// The workbook, if the file is one.
    workbook: Workbook,
    rows: u32,
}

impl RejectsWriter {
    /// Writes the headings.
    pub fn new(file: PartialFile, rows: &Rows) -> Result<RejectsWriter, CliError> {
        let headings = &rows.headings().iter().collect();
        let encoding = rows.encoding();
        // Correcting the rows gives their file a new time.
        let exported_at = (!rows.has("exported_at")).then(|| format_time(rows.table().exported_at()));
        let mut rejects = RejectsWriter { file, encoding, exported_at, workbook: Workbook::new(), rows: 0 };
        match encoding {
            None => catch_workbook_errors(&rejects.file.path, || {
                rejects
                    .workbook
                    .set_tempdir(folder_of(&rejects.file.path))?
                    .add_worksheet_with_constant_memory()?;
                Ok(())
            })?,
            Some(encoding) if encoding == GB18030 => {}
            Some(encoding) => rejects.write_text(&String::from_utf8_lossy(BYTE_ORDER_MARK), encoding)?,
        }
        let exported_heading = rejects.exported_at.as_ref().map(|_| EXPORTED_HEADING);
        rejects.write_row(rows, headings, &[&ADDED_HEADINGS, exported_heading.as_slice()].concat())?;
        Ok(rejects)
    }

    /// Writes the current row.
    pub fn add(&mut self, rows: &Rows, reason: &str) -> Result<(), CliError> {
        let line = rows.line().to_string();
        let exported_at = self.exported_at.clone();
        self.write_row(rows, rows.row(), &[&[&line, reason], exported_at.as_deref().as_slice()].concat())
    }

    fn write_row(&mut self, rows: &Rows, row: &csv::StringRecord, added: &[&str]) -> Result<(), CliError> {
        let columns = (0..rows.headings().len()).map(|position| (position, rows.column_at(position)));
        let original_columns =
            columns.filter(|(_, column)| column.is_none_or(|column| !ADDED_COLUMNS.contains(&column.en)));
        let cells = original_columns.map(|(position, column)| {
            (
                column.is_some_and(|column| column.kind == ColumnType::Money),
                row.get(position).unwrap_or_default(),
            )
        });
        let added = added.iter().copied().map(Cow::Borrowed);
        let Some(encoding) = self.encoding else {
            // An amount in merged cells stays unreadable until somebody has divided it.
            let cells = cells.map(|(is_amount, cell)| match cell.strip_suffix(MERGED_MARKER) {
                Some(_) if is_amount => Cow::Owned(format!("{}?", strip_protection(cell))),
                text => Cow::Borrowed(text.unwrap_or(cell)),
            });
            let path = self.file.path.clone();
            return catch_workbook_errors(&path, || Ok(self.write_workbook_row(cells.chain(added))?));
        };
        let cells = cells.map(|(is_amount, cell)| protect_cell(is_amount, cell).into()).chain(added);
        let cells: Vec<String> = cells.map(|cell| format!("\"{}\"", cell.replace('"', "\"\""))).collect();
        let delimiter = char::from(rows.delimiter()).to_string();
        self.write_text(&(cells.join(&delimiter) + "\r\n"), encoding)
    }

    /// Writes a row of the workbook. A number stays one, so that a rounded one never passes for a text.
    fn write_workbook_row<'a>(&mut self, cells: impl Iterator<Item = Cow<'a, str>>) -> Result<(), XlsxError> {
        let sheet = self.workbook.worksheet_from_index(0)?;
        let as_text = Format::new().set_num_format("@");
        for (column, cell) in (0..).zip(cells) {
            match cell.strip_prefix(NUMBER_MARKER).and_then(|number| number.parse::<f64>().ok()) {
                Some(number) => sheet.write_number(self.rows, column, number)?,
                None => {
                    sheet.write_string_with_format(self.rows, column, strip_protection(&cell), &as_text)?
                }
            };
            if self.rows == 0 {
                sheet.set_column_width(column, COLUMN_WIDTH)?;
            }
        }
        self.rows += 1;
        Ok(())
    }

    fn write_text(&mut self, text: &str, encoding: &'static Encoding) -> Result<(), CliError> {
        // The library encodes no UTF-16.
        let utf16 = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        self.file.write(&match encoding {
            _ if encoding == UTF_16LE => utf16(u16::to_le_bytes),
            _ if encoding == UTF_16BE => utf16(u16::to_be_bytes),
            _ => encoding.encode(text).0,
        })
    }

    /// Finishes the file, which has no final name yet.
    pub fn finish(mut self) -> Result<PartialFile, CliError> {
        if self.encoding.is_none() {
            // With a fixed date, the same rows give the same bytes.
            let bytes = catch_workbook_errors(&self.file.path, || {
                let properties =
                    DocProperties::new().set_creation_datetime(&ExcelDateTime::from_ymd(2000, 1, 1)?);
                Ok(self.workbook.set_properties(&properties).save_to_buffer()?)
            })?;
            self.file.write(&bytes)?;
        }
        Ok(self.file)
    }
}

/// A time in a form that spreadsheets leave alone.
pub fn format_time(time: SystemTime) -> String {
    Timestamp { nanos: 0, ..time.into() }.to_string()
}

/// A cell of a csv file in a form that a spreadsheet neither rounds nor calculates. Amounts stay numbers, so that people can
/// add them up.
fn protect_cell(is_amount: bool, cell: &str) -> String {
    let bare = strip_protection(cell);
    if is_amount && spreadsheet::yuan::parse(bare).is_some() {
        bare.into()
    } else if bare.is_ascii() && bare.starts_with(|first: char| first.is_ascii_digit()) {
        format!("{bare}\t")
    } else if cell.trim_start().starts_with(['=', '+', '-', '@']) {
        // The reader removes the apostrophe again, but would not unwrap `="…"` after it. So that is done here.
        format!("'{}", if bare.is_ascii() { bare } else { cell })
    } else {
        cell.into()
    }
}
