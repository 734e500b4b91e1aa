//! Streams any list, row by row, to a workbook or csv file in the style of a statement's details.

use crate::forms::Form;
use crate::workbook;
use program::CliError;
use program::files::io_error;
use spreadsheet::sheet::{Cell, Column, CsvWriter, Sheet};
use spreadsheet::xlsx_errors::catch_workbook_errors;
use std::fs::File;
use std::io;
use std::path::Path;

/// The most rows of a list in a workbook.
pub const MAX_ROWS: u64 = workbook::MAX_DETAIL_ROWS;

/// The title, subject and columns of a list. A csv file shows only the columns.
pub struct List {
    pub title: &'static str,
    pub subject: String,
    pub columns: &'static [Column],
}

impl List {
    /// Writes a workbook. The rows are buffered in a temporary file in the same folder.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_workbook(&self, path: &Path, rows: impl Iterator<Item = Vec<Cell>>) -> Result<(), CliError> {
        let form = Form::new(self.title, Sheet { name: self.title, columns: self.columns, rows: Vec::new() });
        catch_workbook_errors(path, || {
            workbook::write_list(
                File::create(path)?,
                program::files::folder_of(path),
                &self.subject,
                &form,
                rows,
            )
        })
    }

    /// Writes a csv file.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_csv(&self, path: &Path, mut rows: impl Iterator<Item = Vec<Cell>>) -> Result<(), CliError> {
        let mut write = || -> io::Result<File> {
            let mut csv = CsvWriter::new(File::create(path)?, self.columns)?;
            rows.try_for_each(|row| csv.write_row(&row))?;
            csv.finish()
        };
        write().map(drop).map_err(|error| io_error("write", path, &error))
    }
}
