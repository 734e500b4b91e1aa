//! The one reader of the tables that offices hand in, with millions of rows, in bounded memory.
//!
//! [`Table::open`] checks the headings, and goes through all rows once. Each later pass, [`Rows`], then knows
//! what the file as a whole says about a row: that others contradict it, or that its numbers were rounded.

mod first_pass;
mod headings;
pub(crate) mod rounding;
mod rows;

pub use rows::Rows;

use crate::kinds::COMMON_COLUMNS;
use crate::observer::Observer;
use first_pass::Findings;
use identity::{OddNumbers, PersonKey};
use program::{CliError, Exit};
use spreadsheet::sheet::Column;
use spreadsheet::{Input, Kind, TableReader, read_error, yuan};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

/// What a command adds to the declaration of a table.
#[derive(Clone)]
pub struct TableOptions {
    /// The key that turns identity numbers into ids.
    pub key: Option<PersonKey>,
    pub odd_numbers: OddNumbers,
    /// Further columns that are read.
    pub more_columns: Vec<Column>,
}

impl TableOptions {
    /// The options for a command that enrols nobody, and so accepts odd identity numbers.
    pub fn for_lookups(key: Option<PersonKey>) -> TableOptions {
        TableOptions { key, odd_numbers: OddNumbers::Admit, more_columns: Vec::new() }
    }
}

/// The length of a file and the time of its last change.
type FileVersion = (u64, SystemTime);

/// A file whose rows were checked.
#[derive(Clone)]
pub struct Table {
    pub path: PathBuf,
    input: Input,
    opened: FileVersion,
    kind: &'static Kind<'static>,
    options: TableOptions,
    /// A reader at the headings.
    header: Arc<TableReader>,
    findings: Arc<Findings>,
}

impl Table {
    /// Reads and checks a whole file.
    pub fn open(
        path: &Path,
        kind: &'static Kind<'static>,
        options: TableOptions,
        observer: &dyn Observer,
    ) -> Result<Table, CliError> {
        let input = Input::open(path).map_err(|cause| read_error(path, cause))?;
        Table::of_input(path, input, kind, options, observer)
    }

    /// Like [`Table::open`], for an open input named `path`.
    pub fn of_input(
        path: &Path,
        input: Input,
        kind: &'static Kind<'static>,
        options: TableOptions,
        observer: &dyn Observer,
    ) -> Result<Table, CliError> {
        let unreadable = |cause| read_error(path, cause);
        let opened = version(&input).map_err(|error| unreadable(error.to_string()))?;
        let columns = [kind.columns, COMMON_COLUMNS, &options.more_columns].concat();
        let header = TableReader::open(&input, &Kind { columns: &columns, ..*kind }).map_err(unreadable)?;
        let lacks_id = |names: &&[&str]| {
            rows::ALL_PERSON_COLUMNS
                .iter()
                .any(|person| [person.number, person.id] == **names && !header.has(person.id))
        };
        if options.key.is_none() && kind.key.iter().any(lacks_id) {
            return Err(unreadable(rows::needs_key()));
        }
        // If a kind requires only its key, no unread column can change the meaning of its rows.
        if !kind.required.is_empty() {
            headings::check_unread_columns(&header, &columns).map_err(unreadable)?;
        }
        let unread = header.unread_headings();
        if !unread.is_empty() {
            observer.notice(&tr!("these columns are not read: {}", unread.join(&tr!(", "))));
        }

        let path = path.to_owned();
        let table =
            Table { path, input, opened, kind, options, header: header.into(), findings: Arc::default() };
        Ok(Table { findings: Findings::of(&table, observer)?.into(), ..table })
    }

    /// Begins a pass over the rows.
    pub fn rows(&self) -> Result<Rows, CliError> {
        Ok(Rows::new(self.clone(), self.header.restart().map_err(|cause| self.read_error(cause))?))
    }

    /// Passes each row that is not skipped to `visit`. The first one that is rejected ends the pass with its
    /// reason.
    pub fn for_each(&self, mut visit: impl FnMut(&Rows) -> Result<(), String>) -> Result<(), CliError> {
        let mut rows = self.rows()?;
        while rows.advance()? {
            rows.parse(&mut visit).map_err(|cause| self.read_error(cause))?;
        }
        Ok(())
    }

    /// The headings, and the columns that the file has.
    pub fn header(&self) -> &TableReader {
        &self.header
    }

    /// The key that turns its identity numbers into ids.
    pub fn key(&self) -> Option<&PersonKey> {
        self.options.key.as_ref()
    }

    /// The number of rows, without totals and notes.
    pub fn count(&self) -> u64 {
        self.findings.count
    }

    /// The number of totals, notes and repeated headings.
    pub fn remarks(&self) -> u64 {
        self.findings.remarks
    }

    /// The time at which the oldest row was exported, or else at which the file was written.
    pub fn exported_at(&self) -> SystemTime {
        self.findings.exported_at.unwrap_or(self.opened.1)
    }

    /// True if any row has a value in this column.
    pub(crate) fn has_values(&self, name: &str) -> bool {
        self.header.has(name) && !self.findings.empty_columns.contains(&name)
    }

    /// The hash of its bytes.
    pub(crate) fn hash(&self) -> Result<blake3::Hash, CliError> {
        program::files::hash(self.input.file()).map_err(|error| self.read_error(error.to_string()))
    }

    /// Fails if somebody has written to the file since it was opened.
    pub(crate) fn check_unchanged(&self) -> Result<(), CliError> {
        if version(&self.input).map_err(|error| self.read_error(error.to_string()))? == self.opened {
            return Ok(());
        }
        Err(CliError::new(Exit::Differs, tr!("{} was changed while it was read", self.path.display()))
            .next(tr!("wait until the file is complete, and try again")))
    }

    /// Fails if a text file does not end with a line break, as after an interrupted transfer. A truncated
    /// amount or date may look valid, and a missing row may be the new insurance that replaces one that the
    /// file ends.
    pub fn check_not_truncated(&self) -> Result<(), CliError> {
        let mut end = [0; 3];
        let read = self.input.file().read_exact_at(&mut end, self.opened.0.saturating_sub(3));
        read.map_err(|error| self.read_error(error.to_string()))?;
        // UTF-16 has a zero beside the line break, and DOS a Ctrl-Z after it.
        let last = end.iter().rfind(|byte| !b"\0\x1a".contains(byte));
        if self.header.sheet().is_some() || matches!(last, Some(b'\r' | b'\n')) {
            return Ok(());
        }
        let message = tr!("{} ends in the middle of a row; nothing was sent", self.path.display());
        Err(CliError::new(Exit::Differs, message)
            .next(tr!("copy the file again. If it is complete, end its last line with a line break")))
    }

    /// Fails if the number of rows or their sum in fen differs from the one that is given.
    pub fn check_control_totals(&self, count: Option<u64>, sum: Option<i128>) -> Result<(), CliError> {
        let found = &self.findings;
        let mut causes = Vec::new();
        if let Some(count) = count.filter(|count| *count != found.count) {
            causes.push(tr!("it has {} rows, and --count is {count}", found.count, count));
        }
        if let Some(sum) = sum.filter(|sum| *sum != found.fen) {
            let [own, sum, difference] = [found.fen, sum, found.fen - sum].map(yuan::format_grouped);
            causes.push(tr!(
                "its sum is {found} yuan, and --sum is {sum}: the difference is {more}",
                own,
                sum,
                difference
            ));
            if let Some((count, first_line)) = found.unreadable_amounts {
                causes.push(tr!(
                    "{count} amounts cannot be read and are not in the sum, the first in line {line}",
                    count,
                    first_line
                ));
            }
        }
        if causes.is_empty() {
            return Ok(());
        }
        let message = tr!("{} differs from the control totals; nothing was sent", self.path.display());
        Err(CliError::new(Exit::Differs, message)
            .because(causes.join("\n"))
            .next(tr!("export the file and its totals again")))
    }

    /// The error for a file that is not understood.
    pub fn read_error(&self, cause: String) -> CliError {
        read_error(&self.path, cause)
    }
}

fn version(input: &Input) -> io::Result<FileVersion> {
    let metadata = input.file().metadata()?;
    Ok((metadata.len(), metadata.modified()?))
}

#[cfg(test)]
mod tests;
