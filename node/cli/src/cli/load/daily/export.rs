//! An export that the daily job has picked up. Each has its own folder, named by the pickup time and the file
//! name.

use crate::cli_error::CliError;
use crate::show::format_stamp;
use client::v1::{ExportTable, Loss};
use ledger::Stamp;
use program::files::with_suffix;
use std::ffi::{OsStr, OsString};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

/// The suffix of the marker file, which signals that an export is complete.
pub const MARKER_SUFFIX: &str = ".ok";
/// The file name prefix of each kind of export.
const TABLE_PREFIXES: [(&str, ExportTable); 3] = [
    ("persons", ExportTable::Persons),
    ("institutions", ExportTable::Institutions),
    ("book", ExportTable::Book),
];
/// The form of the time in the name of a folder.
const TIME_EXAMPLE: &str = "20270105T020000.000-";
/// The longest name of an export, in bytes. It leaves room for the longer names of its folder and review
/// files.
pub const MAX_NAME_BYTES: usize = 200;

/// The table whose export has this name.
pub fn table_of(name: &OsStr) -> Option<ExportTable> {
    TABLE_PREFIXES
        .into_iter()
        .find(|(prefix, _)| name.as_bytes().starts_with(prefix.as_bytes()))
        .map(|(_, table)| table)
}

/// The time prefix of an export's folder name. It sorts chronologically.
pub fn format_time(time: SystemTime) -> String {
    let since_epoch = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    let text = format_stamp(Stamp(since_epoch.as_millis() as u64)).replace(['-', ':'], "");
    format!("{}-", &text[..TIME_EXAMPLE.len() - 1])
}

pub fn modified(path: &Path) -> Option<SystemTime> {
    path.symlink_metadata().and_then(|metadata| metadata.modified()).ok()
}

/// True if a marker was written after its file. An older one is left from an earlier file of that name.
pub fn is_complete(file: &Path, marker: &Path) -> bool {
    marker.is_file() && modified(file).zip(modified(marker)).is_some_and(|(file, marker)| file <= marker)
}

pub struct Export {
    pub folder: PathBuf,
    /// The pickup time, from [`format_time`].
    pub taken: String,
    /// The name of its file.
    pub name: OsString,
    pub table: ExportTable,
}

impl Export {
    /// Parses an export's folder name. None if the job has not created the folder.
    pub fn at(folder: PathBuf) -> Option<Export> {
        let (taken, name) = folder.file_name()?.as_bytes().split_at_checked(TIME_EXAMPLE.len())?;
        let taken = str::from_utf8(taken).ok()?.to_owned();
        let form = |time: &str| time.replace(|letter: char| letter.is_ascii_digit(), "0");
        let name = OsStr::from_bytes(name).to_owned();
        let table = table_of(&name)?;
        (form(&taken) == form(TIME_EXAMPLE)).then_some(Export { folder, taken, name, table })
    }

    pub fn file(&self) -> PathBuf {
        self.folder.join(&self.name)
    }

    pub fn marker(&self) -> PathBuf {
        with_suffix(&self.file(), MARKER_SUFFIX)
    }

    /// The file with the messages of its command.
    pub fn report(&self) -> PathBuf {
        self.folder.join("report.txt")
    }

    /// The file with the ledger's log indexes before and after its load.
    fn indexes_path(&self) -> PathBuf {
        self.folder.join("indexes")
    }

    /// Records the log indexes around a load, even a failed one.
    pub fn record_indexes(&self, before: u64, after: u64, has_failed: bool) -> Result<(), CliError> {
        // Keep the earlier record, so that a lost export whose reload fails still counts as lost.
        if has_failed && self.was_loaded() {
            return Ok(());
        }
        program::files::replace(
            &self.indexes_path(),
            &format!("{before} {after} {}\n", if has_failed { "failed" } else { "loaded" }),
        )
    }

    /// Gives a loaded export whose record is gone the widest range, so that it never passes for kept.
    pub fn replace_missing_indexes(&self) -> Result<(), CliError> {
        if self.indexes_path().exists() { Ok(()) } else { self.record_indexes(0, u64::MAX, false) }
    }

    /// True if any load of it has succeeded.
    pub fn was_loaded(&self) -> bool {
        std::fs::read_to_string(self.indexes_path()).is_ok_and(|text| text.contains("loaded"))
    }

    /// True if a restore has lost log entries written during this export's load. Always false for a book,
    /// which is only compared.
    pub fn is_lost(&self, losses: &[Loss]) -> bool {
        let text = std::fs::read_to_string(self.indexes_path()).unwrap_or_default();
        let indexes: Vec<u64> = text.split_whitespace().filter_map(|index| index.parse().ok()).collect();
        let (before, after) = match indexes[..] {
            [before, after] => (before, after),
            // If the record is unreadable, assume the widest range. A second load is harmless.
            _ if self.indexes_path().exists() => (0, u64::MAX),
            _ => return false,
        };
        self.table != ExportTable::Book
            && losses.iter().any(|loss| before < loss.resumed_index && after >= loss.from_index)
    }

    /// True if `name` is a list that the load has written for review, and not the export itself.
    pub fn is_review_file(&self, name: &OsStr) -> bool {
        is_review_list(name) && !name.as_bytes().starts_with(self.name.as_bytes())
    }

    /// True if loading this export supersedes the failed one.
    pub fn replaces(&self, failed: &Export) -> bool {
        let are_books = self.table == ExportTable::Book && failed.table == ExportTable::Book;
        self.taken > failed.taken && (are_books || self.name == failed.name)
    }
}

/// True for the name of a list of rejected rows, conflicts or waiting rows.
fn is_review_list(name: &OsStr) -> bool {
    [".rejects", ".conflicts", ".waiting"].iter().any(|word| name.to_string_lossy().contains(word))
}
