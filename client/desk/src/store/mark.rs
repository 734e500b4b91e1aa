//! The file `CHANGES` beside the store. It shows that a store has existed, and how many changes it had at
//! least.
//!
//! It is written after each commit and not synced again, so it may be behind the store, but never ahead of
//! it.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

pub struct Mark(PathBuf);

impl Mark {
    pub fn in_folder(folder: &Path) -> Mark {
        Mark(folder.join("CHANGES"))
    }

    /// The number of changes, or 0 if the file is damaged. None if there is no file.
    pub fn read(&self) -> io::Result<Option<u64>> {
        match fs::read(&self.0) {
            Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).trim().parse().unwrap_or(0))),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub fn write(&self, changes: u64) -> io::Result<()> {
        let mut file =
            OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(&self.0)?;
        file.write_all(format!("{changes:020}\n").as_bytes())
    }
}
