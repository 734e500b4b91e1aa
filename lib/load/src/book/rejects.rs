//! Writes the rejected rows of a book in the format of its file, each with its line and the reason.

use super::{BookRows, exported};
use encoding_rs::{Encoding, GB18030, UTF_16BE, UTF_16LE};
use files::{PartialFile, folder_of};
use runtime::CliError;
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Format, Workbook, XlsxError};
use spreadsheet::sheet::BYTE_ORDER_MARK;
use spreadsheet::strip_protection;
use spreadsheet::workbook::{MERGED_MARKER, NUMBER_MARKER};
use spreadsheet::xlsx_errors::catch_workbook_errors;
use std::borrow::Cow;
use std::time::SystemTime;

/// The names of the columns that are added. If the file has them from an earlier load, the old ones are left out.
const ADDED_COLUMNS: [&str; 2] = ["source_line", "reject_reason"];
/// The headings of the added columns.
const ADDED_HEADINGS: [&str; 2] = ["原行号 source line", "未导入原因 reject reason"];
/// The heading of the column that is added to the rows of an export, unless they have it.
const EXPORTED_HEADING: &str = "原导出时间 exported at";
/// The width of each column in a workbook, in digits.
const COLUMN_WIDTH: u8 = 22;

/// The columns that stay numbers, so that people can add them up.
const AMOUNT_COLUMNS: [&str; 4] = ["amount", "balance", "frozen", "quota"];

/// The file of rejected rows, while it is written.
pub struct RejectsWriter {
    file: PartialFile,
    /// The encoding of the book. None for a workbook.
    encoding: Option<&'static Encoding>,
    /// The cell for the time of the export, if that column is added.
    exported_at: Option<String>,
    /// The workbook, if the file is one.
    workbook: Workbook,
    rows: u32,
}

impl RejectsWriter {
    /// Writes the headings.
    pub fn new(
        file: PartialFile,
        rows: &BookRows,
        exported_at: Option<SystemTime>,
    ) -> Result<RejectsWriter, CliError> {
        let headings = rows.table.headings();
        let encoding = rows.table.encoding();
        let exported_at = exported_at.filter(|_| !rows.has(exported::COLUMN)).map(exported::format);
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
    pub fn add(&mut self, rows: &BookRows, reason: &str) -> Result<(), CliError> {
        let line = rows.line().to_string();
        let exported_at = self.exported_at.clone();
        self.write_row(
            rows,
            rows.table.row(),
            &[&[&line, reason], exported_at.as_deref().as_slice()].concat(),
        )
    }

    fn write_row(&mut self, rows: &BookRows, row: &csv::ByteRecord, added: &[&str]) -> Result<(), CliError> {
        let names = rows.table.names().iter().map(String::as_str);
        let original_columns = names.enumerate().filter(|(_, name)| !ADDED_COLUMNS.contains(name));
        let cells = original_columns
            .map(|(position, name)| (name, String::from_utf8_lossy(row.get(position).unwrap_or_default())));
        let added = added.iter().copied().map(Cow::Borrowed);
        let Some(encoding) = self.encoding else {
            // An amount in merged cells stands in their first row only.
            let cells = cells.map(|(name, cell)| match cell.strip_suffix(MERGED_MARKER) {
                Some(_) if AMOUNT_COLUMNS.contains(&name) => Cow::Borrowed(""),
                Some(text) => Cow::Owned(text.to_owned()),
                None => cell,
            });
            let path = self.file.path.clone();
            return catch_workbook_errors(&path, || Ok(self.write_workbook_row(cells.chain(added))?));
        };
        let cells = cells.map(|(name, cell)| protect_cell(name, &cell).into()).chain(added);
        let cells: Vec<String> = cells.map(|cell| format!("\"{}\"", cell.replace('"', "\"\""))).collect();
        let delimiter = char::from(rows.table.delimiter()).to_string();
        self.write_text(&(cells.join(&delimiter) + "\r\n"), encoding)
    }

    /// Writes a row of the workbook. A number stays one, so that a rounded one never passes for a text.
    fn write_workbook_row<'a>(
        &mut self,
        write_workbook_row: impl Iterator<Item = Cow<'a, str>>,
    ) -> Result<(), XlsxError> {
        let sheet = self.workbook.worksheet_from_index(0)?;
        let as_text = Format::new().set_num_format("@");
        for (column, cell) in (0..).zip(write_workbook_row) {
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

/// A cell of a csv file in a form that a spreadsheet neither rounds nor calculates.
fn protect_cell(name: &str, cell: &str) -> String {
    let bare = strip_protection(cell);
    if AMOUNT_COLUMNS.contains(&name) && spreadsheet::yuan::parse(bare).is_some() {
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
