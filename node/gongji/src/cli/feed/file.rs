//! A file to which the feed is appended. `FILE.cursor` says how much of it is synced, and at which log index that
//! part ends. A run cuts off the rest, and writes it again.

use crate::cli_error::{CliError, Exit};
use crate::files::{io_error, replace, with_suffix, write_error};
use crate::remote::events::restored_error;
use node::offline::backup::Restore;
use serde::{Deserialize, Serialize};
use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The shortest time between two syncs.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// The number of last bytes by which a file is recognized.
const TAIL_BYTES: u64 = 4 << 10;

/// The facts on which the lines depend.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct FeedSource {
    /// A restored cluster may have other entries at the same indexes.
    pub cluster: String,
    /// The names in the certificate.
    pub reader: Vec<String>,
    pub csv: bool,
}

#[derive(Deserialize, Serialize)]
struct Cursor {
    source: FeedSource,
    /// The first log index of the file.
    from: u64,
    /// The file has all events before this index.
    next: u64,
    /// The length of these.
    bytes: u64,
    /// The hash of their last bytes.
    tail: String,
}

pub struct FeedFile {
    path: PathBuf,
    file: File,
    cursor: Cursor,
    /// The time of the last sync, and its `next`.
    last_sync: (Instant, u64),
}

impl FeedFile {
    /// Opens the file at its cursor. A new one begins with `head`.
    pub fn open(
        path: &Path,
        source: FeedSource,
        from: Option<u64>,
        headings: &str,
    ) -> Result<FeedFile, CliError> {
        let place = path.display();
        let cursor_path = with_suffix(path, ".cursor");
        let mut options = File::options();
        options.create(true).truncate(false).read(true).write(true).mode(0o600);
        let file = options.open(path).map_err(|error| write_error(path, &error))?;
        if matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
            return Err(CliError::usage(tr!("{place} is being written by another gongji feed", place))
                .next(tr!("wait for it: fuser -v {place}", place)));
        }
        let cannot_continue = |cause: String, next: u64| {
            let message = tr!("the feed cannot go on in {place}", place);
            CliError::new(Exit::Differs, message)
                .because(cause)
                .next(tr!("another --out, with --from {next}", next))
        };
        let cursor = match fs::read(&cursor_path) {
            Ok(text) => serde_json::from_slice::<Cursor>(&text).map_err(|_| {
                cannot_continue(
                    tr!(
                        "{}: {}",
                        cursor_path.display(),
                        tr!("it is damaged, or another version has written it")
                    ),
                    1,
                )
            })?,
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(io_error("read", &cursor_path, &error));
            }
            Err(_) if file.metadata().is_ok_and(|found| found.len() == 0) => {
                let from = from.unwrap_or(1);
                let cursor = Cursor { source, from, next: from, bytes: 0, tail: String::new() };
                let mut new =
                    FeedFile { path: path.to_owned(), file, cursor, last_sync: (Instant::now(), from) };
                new.sync()?;
                return new.append(headings, from).map(|()| new);
            }
            Err(_) => {
                return Err(
                    crate::files::already_exists(path).because(tr!("there is no {}", cursor_path.display()))
                );
            }
        };
        let next = cursor.next;
        if let Some(restore) = Restore::of(&source.cluster).filter(|restore| restore.has_rolled_back(next)) {
            return Err(
                restored_error(restore.to).next(tr!("another --out, with --from {next}", restore.to + 1))
            );
        }
        if cursor.source != source {
            return Err(cannot_continue(
                tr!("it has another format, or is from another cluster or certificate"),
                next,
            ));
        }
        if from.is_some_and(|from| from != cursor.from && from != next) {
            return Err(CliError::usage(tr!("{place} goes on at index {next}", place, next))
                .next(tr!("leave out --from")));
        }
        if tail(&file, cursor.bytes).ok().as_ref() != Some(&cursor.tail) {
            return Err(cannot_continue(tr!("it was changed, moved or cut off"), next));
        }
        file.set_len(cursor.bytes).map_err(|error| write_error(path, &error))?;
        let headings = if cursor.bytes == 0 { headings } else { "" };
        let mut old = FeedFile { path: path.to_owned(), file, cursor, last_sync: (Instant::now(), next) };
        old.append(headings, next).map(|()| old)
    }

    /// The log index at which the file goes on.
    pub fn next(&self) -> u64 {
        self.cursor.next
    }

    /// Appends the events before an index.
    pub fn append(&mut self, lines: &str, next: u64) -> Result<(), CliError> {
        self.file
            .write_all_at(lines.as_bytes(), self.cursor.bytes)
            .map_err(|error| write_error(&self.path, &error))?;
        self.cursor.bytes = self.cursor.bytes + lines.len() as u64;
        self.cursor.next = next;
        let (at, last_sync) = self.last_sync;
        if next > last_sync && at.elapsed() >= SYNC_INTERVAL { self.sync() } else { Ok(()) }
    }

    /// Syncs the file, and then moves the cursor.
    pub fn sync(&mut self) -> Result<(), CliError> {
        let tail = self.file.sync_data().and_then(|()| tail(&self.file, self.cursor.bytes));
        self.cursor.tail = tail.map_err(|error| write_error(&self.path, &error))?;
        let text = serde_json::to_string(&self.cursor).expect("it has numbers and texts") + "\n";
        self.last_sync = (Instant::now(), self.cursor.next);
        replace(&with_suffix(&self.path, ".cursor"), &text)
    }
}

/// The hash of the last bytes before a place.
fn tail(file: &File, end: u64) -> io::Result<String> {
    let mut bytes = vec![0; end.min(TAIL_BYTES) as usize];
    file.read_exact_at(&mut bytes, end.saturating_sub(TAIL_BYTES))?;
    Ok(blake3::hash(&bytes).to_string())
}
