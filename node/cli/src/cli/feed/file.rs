//! A file to which the feed is appended. `FILE.cursor` records how much of it is synced, and at which log
//! index that part ends. The next run truncates the rest, and writes it again.

use crate::cli_error::{CliError, Exit};
use crate::remote::events::restored_error;
use node::offline::backup::Restore;
use program::files::{io_error, replace, with_suffix, write_error};
use serde::{Deserialize, Serialize};
use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The shortest time between two syncs.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);
/// The number of trailing bytes that are hashed to detect a changed file.
const TAIL_BYTES: u64 = 4 << 10;

/// The settings that determine a feed file's content.
#[derive(Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct FeedSource {
    /// The cluster id, because a restored cluster may have different entries at the same indexes.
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
    /// The length of the file up to `next`.
    bytes: u64,
    /// The hash of the last bytes before that offset.
    tail: String,
}

impl Cursor {
    /// Reads the cursor of the feed file at `path`. None if it has none.
    fn read(path: &Path) -> Result<Option<Cursor>, CliError> {
        let cursor_path = cursor_path(path);
        let text = match fs::read(&cursor_path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(io_error("read", &cursor_path, &error)),
        };
        serde_json::from_slice(&text).map(Some).map_err(|_| {
            let cause = tr!("it is damaged, or another version has written it");
            cannot_continue(path, tr!("{}: {}", cursor_path.display(), cause), 1)
        })
    }

    /// Fails unless a run with this source and this `--from` can continue the file.
    fn check(
        &self,
        path: &Path,
        file: &File,
        source: &FeedSource,
        from: Option<u64>,
    ) -> Result<(), CliError> {
        let next = self.next;
        if let Some(restore) = Restore::of(&source.cluster)
            && restore.has_rolled_back(next)
        {
            return Err(
                restored_error(restore.to).next(tr!("another --out, with --from {next}", restore.to + 1))
            );
        }
        if self.source != *source {
            return Err(cannot_continue(
                path,
                tr!("it has another format, or is from another cluster or certificate"),
                next,
            ));
        }
        if from.is_some_and(|from| from != self.from && from != next) {
            let message = tr!("{place} goes on at index {next}", path.display(), next);
            return Err(CliError::usage(message).next(tr!("leave out --from")));
        }
        if tail_hash(file, self.bytes).ok().as_ref() != Some(&self.tail) {
            return Err(cannot_continue(path, tr!("it was changed, moved or cut off"), next));
        }
        Ok(())
    }
}

pub struct FeedFile {
    path: PathBuf,
    file: File,
    cursor: Cursor,
    synced_at: Instant,
    /// The `next` of the cursor at that sync.
    synced_next: u64,
}

impl FeedFile {
    /// Opens the file at its cursor. A new one begins with `headings`.
    pub fn open(
        path: &Path,
        source: FeedSource,
        from: Option<u64>,
        headings: &str,
    ) -> Result<FeedFile, CliError> {
        let file = open_locked(path)?;
        let stored = Cursor::read(path)?;
        let is_new = stored.is_none();
        let cursor = match stored {
            Some(cursor) => {
                cursor.check(path, &file, &source, from)?;
                file.set_len(cursor.bytes).map_err(|error| write_error(path, &error))?;
                cursor
            }
            None if file.metadata().is_ok_and(|metadata| metadata.len() == 0) => {
                let from = from.unwrap_or(1);
                Cursor { source, from, next: from, bytes: 0, tail: String::new() }
            }
            None => {
                return Err(program::files::already_exists(path)
                    .because(tr!("there is no {}", cursor_path(path).display())));
            }
        };

        let next = cursor.next;
        let headings = if cursor.bytes == 0 { headings } else { "" };
        let mut feed =
            FeedFile { path: path.to_owned(), file, cursor, synced_at: Instant::now(), synced_next: next };
        if is_new {
            // Write the cursor first, because a non-empty file without a cursor is refused.
            feed.sync()?;
        }
        feed.append(headings, next)?;
        Ok(feed)
    }

    /// The log index at which the file continues.
    pub fn next(&self) -> u64 {
        self.cursor.next
    }

    /// Appends the events up to the index `next`.
    pub fn append(&mut self, lines: &str, next: u64) -> Result<(), CliError> {
        self.file
            .write_all_at(lines.as_bytes(), self.cursor.bytes)
            .map_err(|error| write_error(&self.path, &error))?;
        self.cursor.bytes += lines.len() as u64;
        self.cursor.next = next;
        if next > self.synced_next && self.synced_at.elapsed() >= SYNC_INTERVAL {
            self.sync()?;
        }
        Ok(())
    }

    /// Syncs the file, and then moves the cursor.
    pub fn sync(&mut self) -> Result<(), CliError> {
        let tail = self.file.sync_data().and_then(|()| tail_hash(&self.file, self.cursor.bytes));
        self.cursor.tail = tail.map_err(|error| write_error(&self.path, &error))?;
        let text = serde_json::to_string(&self.cursor)
            .expect("a cursor of numbers and strings can always be serialised")
            + "\n";
        self.synced_at = Instant::now();
        self.synced_next = self.cursor.next;
        replace(&cursor_path(&self.path), &text)
    }
}

fn cursor_path(path: &Path) -> PathBuf {
    with_suffix(path, ".cursor")
}

/// Opens or creates a file that only its owner may read. Fails if another feed is writing it.
fn open_locked(path: &Path) -> Result<File, CliError> {
    let opened = File::options().create(true).truncate(false).read(true).write(true).mode(0o600).open(path);
    let file = opened.map_err(|error| write_error(path, &error))?;
    if matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
        let place = path.display();
        return Err(CliError::usage(tr!("{place} is being written by another gongji feed", place))
            .next(tr!("wait for it: fuser -v {place}", place)));
    }
    Ok(file)
}

/// The error for a file that cannot be continued. Another file can begin at the index `next`.
fn cannot_continue(path: &Path, cause: String, next: u64) -> CliError {
    let message = tr!("the feed cannot go on in {place}", path.display());
    CliError::new(Exit::Differs, message).because(cause).next(tr!("another --out, with --from {next}", next))
}

/// The hash of the last bytes before an offset.
fn tail_hash(file: &File, end: u64) -> io::Result<String> {
    let mut bytes = vec![0; end.min(TAIL_BYTES) as usize];
    file.read_exact_at(&mut bytes, end.saturating_sub(TAIL_BYTES))?;
    Ok(blake3::hash(&bytes).to_string())
}
