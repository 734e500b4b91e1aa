//! Opens or creates the store's database, and tells a lost one from a new one.

use program::tr;
use redb::{Database, DatabaseError, StorageError};
use std::fmt;
use std::fs::{self, OpenOptions};
use std::io::ErrorKind;
use std::os::unix::fs::OpenOptionsExt;
use std::panic::catch_unwind;
use std::path::Path;

const CACHE_BYTES: usize = 32 << 20;

pub type FileResult<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// The error for a store that only a backup can bring back.
#[derive(Debug)]
pub enum Lost {
    Missing,
    Damaged,
}

impl fmt::Display for Lost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            Lost::Missing => tr!("it is missing, although a desk has run in this folder"),
            Lost::Damaged => tr!("it is empty, cut off or damaged"),
        })
    }
}

impl std::error::Error for Lost {}

/// The error for a folder that has never had a store, or whose disk is not mounted.
#[derive(Debug)]
pub struct NoStore;

impl fmt::Display for NoStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&tr!(
            "there is no store, and an empty one would forget the waiting items and the recent gifts"
        ))
    }
}

impl std::error::Error for NoStore {}

/// Creates the file in one step, so that no crash leaves an empty one.
pub fn create(path: &Path) -> FileResult<()> {
    let unfinished = path.with_extension("new");
    let file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&unfinished)?;
    drop(Database::create(&unfinished)?);
    file.sync_all()?;
    Ok(fs::rename(unfinished, path)?)
}

/// Opens the file, and verifies all of it. redb does not check its pages later.
pub fn open(path: &Path) -> FileResult<Database> {
    let open =
        || Database::builder().set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true).open(path);
    // redb may panic at a damaged page.
    catch_unwind(open).map_err(|_| Lost::Damaged)?.map_err(|error| match &error {
        DatabaseError::Storage(StorageError::Corrupted(_)) => Lost::Damaged.into(),
        DatabaseError::Storage(StorageError::Io(cause)) => match cause.kind() {
            ErrorKind::NotFound => Lost::Missing.into(),
            ErrorKind::InvalidData | ErrorKind::UnexpectedEof => Lost::Damaged.into(),
            _ => error.into(),
        },
        _ => error.into(),
    })
}
