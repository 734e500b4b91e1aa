//! Writes rows of a book in the form in which they were saved, each with its line and a reason.

use super::{BookRows, FileFormat, is_gbk};
use crate::cli_error::CliError;
use crate::files::{PartialFile, catch_workbook_errors, folder_of};
use crate::table::sheet::BYTE_ORDER_MARK;
use crate::table::strip_protection;
use crate::table::workbook::{MERGED_MARKER, NUMBER_MARKER};
use crate::text::decode;
use encoding_rs::{GB18030, UTF_16BE};
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Format, Workbook, XlsxError};
use std::borrow::Cow;

/// The columns that are added, with their headings. Those of an earlier load are left out.
const ADDED_COLUMNS: [(&str, &str); 2] =
    [("source_line", "原行号 source line"), ("reject_reason", "未导入原因 reject reason")];
/// The columns that stay numbers, so that people can add them up.
const AMOUNT_COLUMNS: [&str; 4] = ["amount", "balance", "frozen", "quota"];

/// The file of rejected rows, while it is written.
pub struct RejectsWriter {
    file: PartialFile,
    format: FileFormat,
    is_gbk: bool,
    /// The workbook, if the file is one.
    workbook: Workbook,
    rows: u32,
}

impl RejectsWriter {
    /// Writes the headings. `has_gbk` is true if most rows with Chinese are GB18030.
    pub fn new(file: PartialFile, rows: &BookRows, has_gbk: bool) -> Result<RejectsWriter, CliError> {
        let headings = rows.records.headings();
        let format = rows.book.format;
        let is_gbk = is_gbk(headings).unwrap_or(has_gbk);
        let mut rejects = RejectsWriter { file, format, is_gbk, workbook: Workbook::new(), rows: 0 };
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
        rejects.write_row(rows, headings, ADDED_COLUMNS.map(|(_, heading)| heading))?;
        Ok(rejects)
    }

    /// Writes the current row.
    pub fn add(&mut self, rows: &BookRows, reason: &str) -> Result<(), CliError> {
        self.write_row(rows, rows.records.row(), [&rows.line().to_string(), reason])
    }

    fn write_row(
        &mut self,
        rows: &BookRows,
        write_row: &csv::ByteRecord,
        added: [&str; 2],
    ) -> Result<(), CliError> {
        let kept = rows
            .names
            .iter()
            .enumerate()
            .filter(|(_, name)| ADDED_COLUMNS.iter().all(|(added, _)| added != *name));
        let cells = kept.map(|(position, name)| (*name, write_row.get(position).unwrap_or_default()));
        if self.format == FileFormat::Workbook {
            // An amount in merged cells stands in their first row only.
            let cells = cells.map(|(name, cell)| match decode(cell).strip_suffix(MERGED_MARKER) {
                Some(_) if AMOUNT_COLUMNS.contains(&name) => Cow::Borrowed(""),
                Some(text) => Cow::Owned(text.to_owned()),
                None => decode(cell),
            });
            let path = self.file.path.clone();
            return catch_workbook_errors(&path, || {
                Ok(self.write_workbook_row(cells.chain(added.map(Cow::Borrowed)))?)
            });
        }
        let added =
            added.map(|text| if self.is_gbk { GB18030.encode(text).0 } else { text.as_bytes().into() });
        let mut line = Vec::new();
        for cell in cells.map(|(name, cell)| protect_cell(name, cell).into()).chain(added) {
            // A byte of a character in GB18030 is never a quotation mark.
            let parts: Vec<&[u8]> = cell.split(|byte| *byte == b'"').collect();
            line.extend([&b"\""[..], &parts.join(&b"\"\""[..]), b"\"", &[rows.records.delimiter()]].concat());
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
                sheet.set_column_width(column, 22)?;
            }
        }
        self.rows += 1;
        Ok(())
    }

    fn write_text(&mut self, write_text: &[u8]) -> Result<(), CliError> {
        let FileFormat::Utf16(encoding) = self.format else { return self.file.write(write_text) };
        let bytes = if encoding == UTF_16BE { u16::to_be_bytes } else { u16::to_le_bytes };
        self.file.write(&decode(write_text).encode_utf16().flat_map(bytes).collect::<Vec<u8>>())
    }

    /// Ends the file, which has no final name yet.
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
    if AMOUNT_COLUMNS.contains(&name) && crate::yuan::parse(bare).is_some() {
        bare.into()
    } else if bare.is_ascii() && bare.starts_with(|first: char| first.is_ascii_digit()) {
        format!("{bare}\t").into()
    } else if text.trim_start().starts_with(['=', '+', '-', '@']) {
        // The reader takes the apostrophe off again, but no formula behind it.
        [&b"'"[..], if bare.is_ascii() { bare.as_bytes() } else { cell }].concat()
    } else {
        cell.to_vec()
    }
}
