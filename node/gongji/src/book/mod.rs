//! Reads a table of a province's book, with millions of persons, in bounded memory.
//!
//! [`crate::table`] finds the headings and the cells. Its errors repeat a cell, which here may be a name or a
//! certificate number. So [`cells`] reads the values, and names only the column.

pub mod cells;
mod headings;
pub mod rejects;
pub mod sorter;

use crate::cli_error::{CliError, Exit};
use crate::table::workbook::is_workbook;
use crate::table::{TableInput, TableReader, other_unit, other_unit_error, read_error, strip_protection};
use crate::text::{decode, detect_utf16};
use cells::TrailingZeros;
use encoding_rs::Encoding;
use gateway::PersonKey;
use std::cell::Cell;
use std::fs::{File, TryLockError};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::SystemTime;

/// The most bytes that are read for one row.
const MAX_ROW_BYTES: u64 = 4 << 20;

/// The key from which the ids of persons follow.
#[derive(Debug, clap::Args)]
pub struct KeyArgs {
    /// The file with the national key for persons, as the gateway has it; needed for identity numbers
    #[arg(long, value_name = "FILE")]
    person_key: Option<PathBuf>,
}

/// Reads a key for persons, and warns if it is not safe.
pub fn read_key(path: &Path) -> Result<PersonKey, CliError> {
    let file = crate::person_key::read(path).map_err(|error| read_error(path, error))?;
    file.warnings.iter().for_each(|warning| eprintln!("{warning}"));
    Ok(file.key)
}

impl KeyArgs {
    pub fn read(&self) -> Result<Option<PersonKey>, CliError> {
        let Some(path) = &self.person_key else { return Ok(None) };
        let key = read_key(path)?;
        let fingerprint = key.fingerprint();
        let text = tr!(
            "the key for persons has the fingerprint {print}, as it must have at the gateways",
            fingerprint
        );
        eprintln!("{text}");
        Ok(Some(key))
    }
}

/// The way in which a file was saved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileFormat {
    Workbook,
    Utf16(&'static Encoding),
    /// UTF-8 or GB18030.
    Bytes,
}

/// An open file, which can be read several times.
#[derive(Clone)]
pub struct Book {
    pub path: PathBuf,
    pub format: FileFormat,
    file: Arc<File>,
    /// The length and the time of the last change, when it was opened.
    opened: (u64, Option<SystemTime>),
    key: Option<PersonKey>,
    /// The sets of columns of which the file must have one.
    layouts: &'static [&'static [&'static str]],
    /// True if a spreadsheet has rounded identity numbers, so that none with zeros at its end is trusted.
    pub is_rounded: bool,
}

impl Book {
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
        (&file).take(4 << 10).read_to_end(&mut head).map_err(failed)?;
        let format = match is_workbook(&head) {
            true => FileFormat::Workbook,
            false => detect_utf16(&head).map_or(FileFormat::Bytes, FileFormat::Utf16),
        };
        let file = Arc::new(file);
        let opened = (metadata.len(), metadata.modified().ok());
        Ok(Book { path: path.to_owned(), format, file, opened, key, layouts, is_rounded: false })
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

    /// A text that changes with the bytes of the file, and with the key for persons.
    pub fn fingerprint(&self) -> Result<String, CliError> {
        let hash = crate::files::hash(&self.file).map_err(|error| self.read_error(error.to_string()))?;
        Ok(format!("{hash} {}", self.key.as_ref().map(PersonKey::fingerprint).unwrap_or_default()))
    }

    /// Fails if somebody has written to the file since it was opened.
    pub fn check_unchanged(&self) -> Result<(), CliError> {
        let metadata = self.file.metadata().map_err(|error| self.read_error(error.to_string()))?;
        if (metadata.len(), metadata.modified().ok()) == self.opened {
            return Ok(());
        }
        Err(CliError::new(Exit::Differs, tr!("{} was changed while it was read", self.path.display()))
            .next(tr!("wait until the file is complete, and try again")))
    }

    /// The error for a file that is not understood.
    pub fn read_error(&self, cause: String) -> CliError {
        read_error(&self.path, cause)
    }

    /// Begins to read at the first row.
    pub fn rows(&self) -> Result<BookRows, CliError> {
        let remaining = Arc::new(AtomicU64::new(MAX_ROW_BYTES));
        let bytes = RowLimitedFile { file: self.file.clone(), offset: 0, remaining: remaining.clone() };
        let reader = TableReader::open_with(bytes, self.layouts, &[headings::name])
            .map_err(|error| self.read_error(error))?;
        let names =
            reader.headings().iter().map(|heading| headings::column_name(heading).unwrap_or_default());
        let names: Vec<&str> = names.collect();
        let rows = BookRows { book: self.clone(), records: reader, remaining, names, zeros: Cell::default() };
        rows.check_header().map_err(|error| self.read_error(error))?;
        Ok(rows)
    }
}

/// The bytes of a file. A row whose quotation mark has no end would take all of them.
struct RowLimitedFile {
    file: Arc<File>,
    offset: u64,
    /// The number of bytes that may still be read for the current row.
    remaining: Arc<AtomicU64>,
}

impl Read for RowLimitedFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read_at(buffer, self.offset)?;
        self.offset += read as u64;
        let remaining = self.remaining.load(Ordering::Relaxed).checked_sub(read as u64);
        self.remaining.store(remaining.ok_or(io::ErrorKind::FileTooLarge)?, Ordering::Relaxed);
        Ok(read)
    }
}

impl TableInput for RowLimitedFile {
    fn file(&self) -> Option<File> {
        self.file.try_clone().ok()
    }
}

/// One reading of a file, at its current row.
pub struct BookRows {
    book: Book,
    records: TableReader<RowLimitedFile>,
    remaining: Arc<AtomicU64>,
    /// The name of each column. Empty for one that is not known.
    names: Vec<&'static str>,
    /// The numbers with zeros at their end that were read so far.
    pub zeros: Cell<TrailingZeros>,
}

impl BookRows {
    /// Refuses a table whose amounts are not yuan, or whose columns can be read in two ways.
    fn check_header(&self) -> Result<(), String> {
        if let Some(unit) = self.records.headings().iter().find_map(|heading| other_unit(&decode(heading))) {
            return Err(other_unit_error(unit));
        }
        for (position, name) in self.names.iter().enumerate() {
            if !name.is_empty() && self.names[..position].contains(name) {
                let heading = self.heading(name);
                return Err(tr!("there are two columns {heading:?}", heading));
            }
        }
        let lacks_key = |role: &cells::PersonColumns| self.has(role.number) && !self.has(role.id);
        if self.book.key.is_none() && cells::PERSON_COLUMNS.iter().any(lacks_key) {
            return Err(tr!("it has identity numbers, whose ids need --person-key"));
        }
        Ok(())
    }

    /// Moves to the next row that is neither empty nor a total. Returns false after the last one.
    pub fn advance(&mut self) -> Result<bool, CliError> {
        loop {
            let previous_line = self.line();
            self.remaining.store(MAX_ROW_BYTES, Ordering::Relaxed);
            match self.records.advance() {
                Ok(true) => {}
                Ok(false) => return Ok(false),
                Err(error) if error == io::Error::from(io::ErrorKind::FileTooLarge).to_string() => {
                    let cause = tr!(
                        "the row below line {above} has no end: is a quotation mark missing?",
                        previous_line
                    );
                    return Err(self.book.read_error(cause));
                }
                Err(error) => return Err(self.book.read_error(error)),
            }
            if !self.is_total() {
                let mut known = (0..self.names.len()).filter(|place| !self.names[*place].is_empty());
                known
                    .try_for_each(|place| self.records.check_calculated(place))
                    .map_err(|error| self.book.read_error(error))?;
                return Ok(true);
            }
        }
    }

    /// True if the row has the word "total", and no person. A total may have a count in place of the person.
    fn is_total(&self) -> bool {
        let row = self.records.row();
        let is_total = |cell: &[u8]| crate::table::is_total(&decode(cell));
        let is_no_person = |cell: &[u8]| match strip_protection(&decode(cell)).trim_end_matches(['人', '条'])
        {
            "" => true,
            count if count.parse::<u32>().is_ok() => row.get(0).is_some_and(is_total),
            _ => is_total(cell),
        };
        let keys = cells::PERSON_COLUMNS.iter().flat_map(|role| [role.id, role.number]);
        keys.filter_map(|name| self.raw(name)).all(is_no_person) && row.iter().any(is_total)
    }

    /// The line of the current row, from 1.
    pub fn line(&self) -> u64 {
        self.records.line()
    }

    /// True if there is a column with this name.
    pub fn has(&self, name: &str) -> bool {
        self.names.contains(&name)
    }

    /// The first of these columns that the file has.
    pub fn first_of(&self, names: &[&'static str]) -> Option<&'static str> {
        names.iter().copied().find(|name| self.has(name))
    }

    /// The heading of a column, as the file has it.
    pub fn heading(&self, name: &str) -> String {
        let place = self.names.iter().position(|known| *known == name);
        let heading = place.and_then(|place| self.records.headings().get(place));
        heading.map_or_else(|| name.to_owned(), |heading| strip_protection(&decode(heading)).to_owned())
    }

    /// The headings of the columns that are not known.
    pub fn unknown_headings(&self) -> Vec<String> {
        let all = self.records.headings().iter().zip(&self.names);
        let unknown = all
            .filter(|(_, name)| name.is_empty())
            .map(|(heading, _)| strip_protection(&decode(heading)).to_owned());
        unknown.filter(|heading| !heading.is_empty()).collect()
    }

    /// A cell of the current row. None without such a column. Programs leave out empty cells at the end of a row.
    fn raw(&self, name: &str) -> Option<&[u8]> {
        let place = self.names.iter().position(|known| *known == name)?;
        Some(self.records.row().get(place).unwrap_or_default())
    }

    /// True if the row is GB18030, false if it is UTF-8, and none if it is both.
    pub fn is_gbk(&self) -> Option<bool> {
        is_gbk(self.records.row())
    }
}

fn is_gbk(row: &csv::ByteRecord) -> Option<bool> {
    (!row.as_slice().is_ascii()).then(|| str::from_utf8(row.as_slice()).is_err())
}

#[cfg(test)]
mod tests;
