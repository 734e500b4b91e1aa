//! Writes the rejected rows of a book in the format of its file, each with its line and the reason.

use super::{BookRows, FileFormat, exported, is_gbk};
use encoding_rs::{GB18030, UTF_16BE};
use files::{PartialFile, folder_of};
use runtime::CliError;
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Format, Workbook, XlsxError};
use spreadsheet::sheet::BYTE_ORDER_MARK;
use spreadsheet::strip_protection;
use spreadsheet::text::decode;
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
    format: FileFormat,
    is_gbk: bool,
    /// The cell for the time of the export, if that column is added.
    exported_at: Option<String>,
    /// The workbook, if the file is one.
    workbook: Workbook,
    rows: u32,
}

impl RejectsWriter {
    /// Writes the headings. `has_gbk` is true if most rows with Chinese are GB18030.
    pub fn new(
        file: PartialFile,
        rows: &BookRows,
        has_gbk: bool,
        exported_at: Option<SystemTime>,
    ) -> Result<RejectsWriter, CliError> {
        let headings = rows.table.headings();
        let format = rows.book.format;
        let is_gbk = is_gbk(headings).unwrap_or(has_gbk);
        let exported_at = exported_at.filter(|_| !rows.has(exported::COLUMN)).map(exported::format);
        let mut rejects =
            RejectsWriter { file, format, is_gbk, exported_at, workbook: Workbook::new(), rows: 0 };
        match format {
            FileFormat::Workbook => catch_workbook_errors(&rejects.file.path, || {
                rejects
                    .workbook
                    .set_tempdir(folder_of(&rejects.file.path))?
                    .add_worksheet_with_constant_memory()?;
                Ok(())
            })?,
            FileFormat::Bytes if is_gbk => {}
            FileFormat::Bytes | FileFormat::Utf16(_) => rejects.write_text(BYTE_ORDER_MARK)?,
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
        let cells = original_columns.map(|(position, name)| (name, row.get(position).unwrap_or_default()));
        if self.format == FileFormat::Workbook {
            // An amount in merged cells stands in their first row only.
            let cells = cells.map(|(name, cell)| match decode(cell).strip_suffix(MERGED_MARKER) {
                Some(_) if AMOUNT_COLUMNS.contains(&name) => Cow::Borrowed(""),
                Some(text) => Cow::Owned(text.to_owned()),
                None => decode(cell),
            });
            let path = self.file.path.clone();
            return catch_workbook_errors(&path, || {
                Ok(self.write_workbook_row(cells.chain(added.iter().copied().map(Cow::Borrowed)))?)
            });
        }
        let is_gbk = self.is_gbk;
        let added =
            added.iter().map(|text| if is_gbk { GB18030.encode(text).0 } else { text.as_bytes().into() });
        let mut line = Vec::new();
        for cell in cells.map(|(name, cell)| protect_cell(name, cell).into()).chain(added) {
            // A byte of a character in GB18030 is never a quotation mark.
            let parts: Vec<&[u8]> = cell.split(|byte| *byte == b'"').collect();
            line.extend([&b"\""[..], &parts.join(&b"\"\""[..]), b"\"", &[rows.table.delimiter()]].concat());
        }
        line.pop();
        line.extend(b"\r\n");
        self.write_text(&line)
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

    fn write_text(&mut self, text: &[u8]) -> Result<(), CliError> {
        let FileFormat::Utf16(encoding) = self.format else { return self.file.write(text) };
        let bytes = if encoding == UTF_16BE { u16::to_be_bytes } else { u16::to_le_bytes };
        self.file.write(&decode(text).encode_utf16().flat_map(bytes).collect::<Vec<u8>>())
    }

    /// Finishes the file, which has no final name yet.
    pub fn finish(mut self) -> Result<PartialFile, CliError> {
        if self.format == FileFormat::Workbook {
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
fn protect_cell(name: &str, cell: &[u8]) -> Vec<u8> {
    let text = decode(cell);
    let bare = strip_protection(&text);
    if AMOUNT_COLUMNS.contains(&name) && spreadsheet::yuan::parse(bare).is_some() {
        bare.into()
    } else if bare.is_ascii() && bare.starts_with(|first: char| first.is_ascii_digit()) {
        format!("{bare}\t").into()
    } else if text.trim_start().starts_with(['=', '+', '-', '@']) {
        // The reader removes the apostrophe again, but would not unwrap `="…"` after it. So that is done here.
        [&b"'"[..], if bare.is_ascii() { bare.as_bytes() } else { cell }].concat()
    } else {
        cell.to_vec()
    }
}
