//! Writes rows of a book in the form in which they were saved, each with its line and a reason.

use super::{BookRows, SavedAs, is_gbk};
use crate::cli_error::CliError;
use crate::files::{Part, folder_of, spooling};
use crate::table::plain;
use crate::table::sheet::MARK;
use crate::table::workbook::{MERGED, NUMBER};
use crate::text::decoded;
use encoding_rs::{GB18030, UTF_16BE};
use rust_xlsxwriter::{DocProperties, ExcelDateTime, Format, Workbook, XlsxError};
use std::borrow::Cow;

/// The columns that are added, with their headings. Those of an earlier load are left out.
const ADDED: [(&str, &str); 2] =
    [("source_line", "原行号 source line"), ("reject_reason", "未导入原因 reject reason")];
/// The columns that stay numbers, so that people can add them up.
const AMOUNTS: [&str; 4] = ["amount", "balance", "frozen", "quota"];

/// The file of rejected rows, while it is written.
pub struct Rejects {
    part: Part,
    saved: SavedAs,
    is_gbk: bool,
    /// The workbook, if the file is one.
    book: Workbook,
    rows: u32,
}

impl Rejects {
    /// Writes the headings. `has_gbk` is true if most rows with Chinese are GB18030.
    pub fn begin(part: Part, rows: &BookRows, has_gbk: bool) -> Result<Rejects, CliError> {
        let headings = rows.records.headings();
        let saved = rows.book.saved;
        let is_gbk = is_gbk(headings).unwrap_or(has_gbk);
        let mut rejects = Rejects { part, saved, is_gbk, book: Workbook::new(), rows: 0 };
        match saved {
            SavedAs::Workbook => spooling(&rejects.part.path, || {
                rejects
                    .book
                    .set_tempdir(folder_of(&rejects.part.path))?
                    .add_worksheet_with_constant_memory()?;
                Ok(())
            })?,
            SavedAs::Bytes if is_gbk => {}
            SavedAs::Bytes | SavedAs::Utf16(_) => rejects.text(MARK)?,
        }
        rejects.row(rows, headings, ADDED.map(|(_, heading)| heading))?;
        Ok(rejects)
    }

    /// Writes the current row.
    pub fn add(&mut self, rows: &BookRows, reason: &str) -> Result<(), CliError> {
        self.row(rows, rows.records.row(), [&rows.line().to_string(), reason])
    }

    fn row(&mut self, rows: &BookRows, row: &csv::ByteRecord, added: [&str; 2]) -> Result<(), CliError> {
        let kept =
            rows.names.iter().enumerate().filter(|(_, name)| ADDED.iter().all(|(added, _)| added != *name));
        let cells = kept.map(|(place, name)| (*name, row.get(place).unwrap_or_default()));
        if self.saved == SavedAs::Workbook {
            // An amount in merged cells stands in their first row only.
            let cells = cells.map(|(name, cell)| match decoded(cell).strip_suffix(MERGED) {
                Some(_) if AMOUNTS.contains(&name) => Cow::Borrowed(""),
                Some(text) => Cow::Owned(text.to_owned()),
                None => decoded(cell),
            });
            let path = self.part.path.clone();
            return spooling(&path, || Ok(self.cells(cells.chain(added.map(Cow::Borrowed)))?));
        }
        let added =
            added.map(|text| if self.is_gbk { GB18030.encode(text).0 } else { text.as_bytes().into() });
        let mut line = Vec::new();
        for cell in cells.map(|(name, cell)| protected(name, cell).into()).chain(added) {
            // A byte of a character in GB18030 is never a quotation mark.
            let parts: Vec<&[u8]> = cell.split(|byte| *byte == b'"').collect();
            line.extend([&b"\""[..], &parts.join(&b"\"\""[..]), b"\"", &[rows.records.delimiter()]].concat());
        }
        line.pop();
        line.extend(b"\r\n");
        self.text(&line)
    }

    /// Writes a row of the workbook. A number stays one, so that a rounded one never passes for a text.
    fn cells<'a>(&mut self, cells: impl Iterator<Item = Cow<'a, str>>) -> Result<(), XlsxError> {
        let sheet = self.book.worksheet_from_index(0)?;
        let as_text = Format::new().set_num_format("@");
        for (column, cell) in (0..).zip(cells) {
            match cell.strip_prefix(NUMBER).and_then(|number| number.parse::<f64>().ok()) {
                Some(number) => sheet.write_number(self.rows, column, number)?,
                None => sheet.write_string_with_format(self.rows, column, plain(&cell), &as_text)?,
            };
            if self.rows == 0 {
                sheet.set_column_width(column, 22)?;
            }
        }
        self.rows += 1;
        Ok(())
    }

    fn text(&mut self, text: &[u8]) -> Result<(), CliError> {
        let SavedAs::Utf16(encoding) = self.saved else { return self.part.write(text) };
        let bytes = if encoding == UTF_16BE { u16::to_be_bytes } else { u16::to_le_bytes };
        self.part.write(&decoded(text).encode_utf16().flat_map(bytes).collect::<Vec<u8>>())
    }

    /// Ends the file, which has no final name yet.
    pub fn end(mut self) -> Result<Part, CliError> {
        if self.saved == SavedAs::Workbook {
            // With a fixed date, the same rows give the same bytes.
            let bytes = spooling(&self.part.path, || {
                let made = DocProperties::new().set_creation_datetime(&ExcelDateTime::from_ymd(2000, 1, 1)?);
                Ok(self.book.set_properties(&made).save_to_buffer()?)
            })?;
            self.part.write(&bytes)?;
        }
        Ok(self.part)
    }
}

/// A cell of a csv file in a form that a spreadsheet neither rounds nor calculates.
fn protected(name: &str, cell: &[u8]) -> Vec<u8> {
    let text = decoded(cell);
    let bare = plain(&text);
    if AMOUNTS.contains(&name) && crate::yuan::parse(bare).is_some() {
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
