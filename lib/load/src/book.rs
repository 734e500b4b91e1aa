//! Reads a table of a province's book, with millions of persons, in bounded memory.
//!
//! [`TableReader`] finds the headings, the rows and the cells. Its errors about a value repeat the cell, which here may be
//! a name or an identity number. So [`cells`] parses the values, and names only the column.

pub mod cells;

pub(crate) mod exported;
mod headings;
pub(crate) mod rejects;

use crate::documents::{DocumentReader, Rounding};
use crate::row_limit::{self, RowLimit};
use cells::{PERSON_COLUMNS, PersonColumns};
use identity::{OddNumbers, PersonKey};
use runtime::{CliError, Exit};
use spreadsheet::naming::BOOK_NAMINGS;
use spreadsheet::workbook::is_workbook;
use spreadsheet::{TableInput, TableReader, TotalRows, read_error};
use std::fs::{File, Metadata, TryLockError};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

/// The length of the part of a file by which its format is recognized.
const SNIFF_BYTES: u64 = 4 << 10;

/// The facts by which a change of a file is noticed.
#[derive(Clone, Copy, PartialEq, Eq)]
struct FileVersion {
    bytes: u64,
    modified: Option<SystemTime>,
}

impl FileVersion {
    fn of(metadata: &Metadata) -> FileVersion {
        FileVersion { bytes: metadata.len(), modified: metadata.modified().ok() }
    }
}

/// An open file, which can be read several times.
#[derive(Clone)]
pub struct Book {
    pub path: PathBuf,
    pub(crate) is_workbook: bool,
    file: Arc<File>,
    /// The version of the file when it was opened.
    opened: FileVersion,
    key: Option<PersonKey>,
    /// The sets of columns of which the file must have one.
    layouts: &'static [&'static [&'static str]],
    /// What becomes of odd identity numbers. They are refused at first.
    pub odd_numbers: OddNumbers,
    /// The rounding that the identity numbers have suffered, once a pass has found it.
    pub rounding: Option<Rounding>,
}

impl Book {
    /// Opens a file that must have all columns of one of the `layouts`. `key` turns identity numbers into ids.
    pub fn open(
        path: &Path,
        key: Option<PersonKey>,
        layouts: &'static [&'static [&'static str]],
    ) -> Result<Book, CliError> {
        let failed = |error: io::Error| read_error(path, error.to_string());
        // A pipe without a writer could not even be opened.
        if !path.metadata().map_err(failed)?.is_file() {
            return Err(read_error(path, tr!("it is a folder or a pipe, not a file")));
        }
        let file = File::open(path).map_err(failed)?;
        let metadata = file.metadata().map_err(failed)?;
        let mut head = Vec::new();
        (&file).take(SNIFF_BYTES).read_to_end(&mut head).map_err(failed)?;
        let file = Arc::new(file);
        let opened = FileVersion::of(&metadata);
        Ok(Book {
            path: path.to_owned(),
            is_workbook: is_workbook(&head),
            file,
            opened,
            key,
            layouts,
            odd_numbers: OddNumbers::Refuse,
            rounding: None,
        })
    }

    /// Keeps other loads away from the file, until the process ends.
    pub fn lock(&self) -> Result<(), CliError> {
        // Some network file systems have no locks. Nothing is booked twice without one either.
        if matches!(self.file.try_lock(), Err(TryLockError::WouldBlock)) {
            let place = self.path.display();
            return Err(CliError::usage(tr!("{place} is being loaded by another gongji load", place))
                .next(tr!("wait for it: fuser -v {place}", place)));
        }
        Ok(())
    }

    /// The key that turns its identity numbers into ids.
    pub fn key(&self) -> Option<&PersonKey> {
        self.key.as_ref()
    }

    /// The hash of its bytes.
    pub(crate) fn hash(&self) -> Result<blake3::Hash, CliError> {
        files::hash(&self.file).map_err(|error| self.read_error(error.to_string()))
    }

    /// A text that changes with the bytes of the file, and with the key for persons.
    pub fn fingerprint(&self) -> Result<String, CliError> {
        let hash = self.hash()?;
        Ok(format!("{hash} {}", self.key.as_ref().map(PersonKey::fingerprint).unwrap_or_default()))
    }

    /// Fails if somebody has written to the file since it was opened.
    pub fn check_unchanged(&self) -> Result<(), CliError> {
        let metadata = self.file.metadata().map_err(|error| self.read_error(error.to_string()))?;
        if FileVersion::of(&metadata) == self.opened {
            return Ok(());
        }
        Err(CliError::new(Exit::Differs, tr!("{} was changed while it was read", self.path.display()))
            .next(tr!("wait until the file is complete, and try again")))
    }

    /// The error for a file that is not understood.
    pub fn read_error(&self, cause: String) -> CliError {
        read_error(&self.path, cause)
    }

    /// The time at which the file was last written, if the file system has it.
    pub(crate) fn written_at(&self) -> Option<SystemTime> {
        self.opened.modified
    }

    /// Fails for a text whose last line has no end, as after a broken transfer. What is left of an amount or a day may look
    /// right, and a row that is missing may be the successor of an insurance that the file ends.
    pub fn check_not_cut(&self) -> Result<(), CliError> {
        let mut end = [0; 2];
        let read = self.file.read_exact_at(&mut end, self.opened.bytes.saturating_sub(2));
        read.map_err(|error| self.read_error(error.to_string()))?;
        if self.is_workbook || end.iter().any(|byte| b"\r\n".contains(byte)) {
            return Ok(());
        }
        let message = tr!("{} ends in the middle of a row; nothing was sent", self.path.display());
        Err(CliError::new(Exit::Differs, message)
            .next(tr!("copy the file again. If it is complete, end its last line with a line break")))
    }

    /// Begins a pass over the rows.
    pub fn rows(&self) -> Result<BookRows, CliError> {
        let limit = RowLimit::default();
        let input = RowLimitedFile { file: self.file.clone(), offset: 0, limit: limit.clone() };
        let table = TableReader::open_with(input, self.layouts, BOOK_NAMINGS)
            .map_err(|cause| self.read_error(cause))?;
        table.check_all_headings().map_err(|cause| self.read_error(cause))?;

        let lacks_id = |columns: &PersonColumns| table.has(columns.number) && !table.has(columns.id);
        if self.key.is_none() && PERSON_COLUMNS.iter().any(lacks_id) {
            return Err(self.read_error(tr!("it has identity numbers, whose ids need --person-key")));
        }
        let documents = DocumentReader::new(self.odd_numbers, self.rounding);
        Ok(BookRows { book: self.clone(), table, limit, documents })
    }
}

/// A file that fails if a row takes too many bytes.
struct RowLimitedFile {
    file: Arc<File>,
    offset: u64,
    limit: RowLimit,
}

impl Read for RowLimitedFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read_at(buffer, self.offset)?;
        self.offset += read as u64;
        self.limit.count(read)
    }
}

impl TableInput for RowLimitedFile {
    fn file(&self) -> Option<File> {
        self.file.try_clone().ok()
    }
}

/// One pass over a file, at its current row.
pub struct BookRows {
    book: Book,
    table: TableReader<RowLimitedFile>,
    limit: RowLimit,
    /// The findings about the identity documents that were read so far.
    pub documents: DocumentReader,
}

impl BookRows {
    /// Moves to the next row that is neither empty nor a total. Returns false after the last one.
    pub fn advance(&mut self) -> Result<bool, CliError> {
        let id_columns = PERSON_COLUMNS.map(|columns| [columns.id, columns.number]);
        while self.advance_table()? {
            if !self.table.is_total_row(id_columns.as_flattened(), TotalRows::WithCounts) {
                self.table.check_all_calculated().map_err(|cause| self.book.read_error(cause))?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn advance_table(&mut self) -> Result<bool, CliError> {
        let above = self.line();
        self.limit.begin_row();
        self.table.advance().map_err(|error| self.book.read_error(row_limit::explain(error, above)))
    }

    pub(crate) fn written_at(&self) -> Option<SystemTime> {
        self.book.written_at()
    }

    /// The line of the current row, from 1.
    pub fn line(&self) -> u64 {
        self.table.line()
    }

    /// True if there is a column with this name.
    pub fn has(&self, name: &str) -> bool {
        self.table.has(name)
    }

    /// The first of these columns that the file has.
    pub fn first_of(&self, names: &[&'static str]) -> Option<&'static str> {
        names.iter().copied().find(|name| self.has(name))
    }

    /// The heading of a column, as the file has it.
    pub fn heading(&self, name: &str) -> String {
        self.table.heading(name)
    }

    /// The headings of the columns that are not read.
    pub fn unknown_headings(&self) -> Vec<String> {
        self.table.unknown_headings()
    }
}

#[cfg(test)]
mod tests;
