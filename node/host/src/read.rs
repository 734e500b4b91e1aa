//! Reads files, and distinguishes lost bytes from a failure of the whole disk.
//!
//! Both a bad sector and a storage path that is failing over cause `EIO`, but only the first is damage. So a
//! failed read is retried, and its bytes count as lost if it keeps failing while nearby files can be read.
//! Any other error stops the node and leaves its data untouched. A file that is wholly unreadable gets more
//! retries than a single sector, because a file system or file server can make a whole file unavailable for a
//! while.

use crate::{current, is_simulated};
use parking_lot::Mutex;
use rustix::fs::{Advice, fadvise};
use rustix::io::Errno;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The unit in which disks and the page cache lose bytes.
pub const SECTOR_BYTES: usize = 4 << 10;
/// The number of failures in a row after which bytes are lost.
const ATTEMPTS: usize = 4;
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// The number of attempts for a file of which no other sector can be read. They take more than ten seconds.
const WHOLE_FILE_ATTEMPTS: usize = 200;
/// After a whole file was lost, other files get no extra attempts for this long.
const NO_EXTRA_ATTEMPTS_PERIOD: Duration = Duration::from_secs(60);
/// The number of nearby files that are tried. One readable file suffices, because others may be damaged too.
const MAX_NEIGHBOURS: usize = 8;
/// The number of folders above a file in which its neighbours are sought.
const MAX_PARENT_LEVELS: usize = 3;

/// The last time at which a file has used up [`WHOLE_FILE_ATTEMPTS`].
static LAST_LOST_FILE: Mutex<Option<Instant>> = Mutex::new(None);

/// The error of a read whose bytes are lost.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
struct Unreadable(io::Error);

/// True if the error of a [`read`] means that the stored bytes are lost.
pub fn is_unreadable(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<Unreadable>())
}

/// True for an error of the disk. File systems report a wrong checksum as `EIO`, `EBADMSG` or `EUCLEAN`.
pub fn is_disk_error(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::IO | Errno::BADMSG | Errno::UCLEAN))
}

/// Reads some bytes of a file with `attempt`, which may be called several times.
pub fn read<T>(path: &Path, bytes: Range<u64>, mut attempt: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    let mut failures = 0;
    // The failures that count towards `ATTEMPTS`.
    let mut sector_failures = 0;
    loop {
        let error = match check_simulated(path, bytes.clone()).and_then(|()| attempt()) {
            Err(error) if is_disk_error(&error) => error,
            result => return result,
        };
        failures += 1;
        if !is_simulated() {
            std::thread::sleep(RETRY_INTERVAL);
        }
        if !has_readable_neighbour(path) {
            return Err(error);
        }
        if failures == WHOLE_FILE_ATTEMPTS {
            *LAST_LOST_FILE.lock() = Some(Instant::now());
        }
        // No time passes in a simulation, so waiting would change nothing there.
        let needs_no_wait =
            is_simulated() || LAST_LOST_FILE.lock().is_some_and(|at| at.elapsed() < NO_EXTRA_ATTEMPTS_PERIOD);
        sector_failures += usize::from(needs_no_wait || has_readable_sector(path));
        if sector_failures == ATTEMPTS {
            return Err(io::Error::new(error.kind(), Unreadable(error)));
        }
    }
}

/// Fills a buffer from an offset of a file.
pub fn read_exact_at(file: &File, path: &Path, buffer: &mut [u8], offset: u64) -> io::Result<()> {
    read(path, offset..offset + buffer.len() as u64, || file.read_exact_at(buffer, offset))
}

/// Reads a whole file.
pub fn read_file(path: &Path) -> io::Result<Vec<u8>> {
    read(path, 0..u64::MAX, || std::fs::read(path))
}

/// True if bytes of a file in this folder are lost. This explains the error of a library that reads its files
/// by itself.
pub fn has_unreadable_file(folder: &Path) -> bool {
    files_below(folder).any(|path| {
        let copied = FileReader::open(&path, 0).and_then(|mut file| io::copy(&mut file, &mut io::sink()));
        copied.is_err_and(|error| is_unreadable(&error))
    })
}

fn check_simulated(path: &Path, bytes: Range<u64>) -> io::Result<()> {
    current().map_or(Ok(()), |machine| machine.read(path, bytes))
}

/// True if another sector of the file, or one of the nearest files, can be read. A folder may be a disk of
/// its own, so parent folders are tried only if it has nothing else to read.
fn has_readable_neighbour(path: &Path) -> bool {
    let Ok(own_offsets) = sample_offsets(path) else { return false };
    for folder in path.ancestors().skip(1).take(MAX_PARENT_LEVELS) {
        if std::fs::read_dir(folder).is_err_and(|error| is_disk_error(&error)) {
            return false;
        }
        let others = files_below(folder).filter(|other| other != path).take(MAX_NEIGHBOURS);
        let own = own_offsets.iter().map(|offset| (path.to_path_buf(), *offset));
        let mut places = others.map(|other| (other, 0)).chain(own).peekable();
        if places.peek().is_some() {
            return places.any(|(path, offset)| read_from_disk(&path, offset).is_ok());
        }
    }
    true
}

fn has_readable_sector(path: &Path) -> bool {
    sample_offsets(path).unwrap_or_default().into_iter().any(|offset| read_from_disk(path, offset).is_ok())
}

/// Some offsets across a file, or none if it has only one sector. Fails if the disk does.
fn sample_offsets(path: &Path) -> io::Result<Vec<u64>> {
    let length = match path.metadata() {
        Err(error) if is_disk_error(&error) => return Err(error),
        // An open file may have lost its name.
        metadata => metadata.map_or(0, |metadata| metadata.len()),
    };
    Ok(if length > SECTOR_BYTES as u64 { vec![0, length / 2, length - 1] } else { Vec::new() })
}

/// Reads a byte, bypassing the page cache, which would answer even if the disk is gone.
pub(crate) fn read_from_disk(path: &Path, offset: u64) -> io::Result<()> {
    if is_simulated() {
        return check_simulated(path, offset..offset + 1);
    }
    let file = File::open(path)?;
    // Only clean pages can be dropped. A file system that is read-only has no others, and may refuse the
    // sync.
    file.sync_data().ok();
    fadvise(&file, 0, None, Advice::DontNeed)?;
    file.read_exact_at(&mut [0], offset)
}

/// The files below a folder that are not empty, in the order of their paths.
pub(crate) fn files_below(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = walkdir::WalkDir::new(folder).sort_by_file_name().into_iter().flatten();
    entries
        .filter(|entry| entry.metadata().is_ok_and(|metadata| metadata.is_file() && metadata.len() > 0))
        .map(walkdir::DirEntry::into_path)
}

/// Reads a file sequentially. If a large read hits a bad sector, it still returns the intact bytes before
/// that sector.
pub struct FileReader {
    file: File,
    path: PathBuf,
    offset: u64,
    /// True once a read has hit a bad sector. From then on, no read crosses a sector boundary.
    is_near_damage: bool,
}

impl FileReader {
    /// Opens a file at an offset.
    pub fn open(path: &Path, offset: u64) -> io::Result<FileReader> {
        Ok(FileReader { file: File::open(path)?, path: path.to_path_buf(), offset, is_near_damage: false })
    }

    fn read_next(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = self.offset..self.offset + buffer.len() as u64;
        let count = read(&self.path, bytes, || self.file.read_at(buffer, self.offset))?;
        self.offset += count as u64;
        Ok(count)
    }
}

impl Read for FileReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !self.is_near_damage {
            match self.read_next(buffer) {
                Err(error) if is_unreadable(&error) => self.is_near_damage = true,
                read => return read,
            }
        }
        let rest_of_sector = SECTOR_BYTES - (self.offset % SECTOR_BYTES as u64) as usize;
        let count = buffer.len().min(rest_of_sector);
        self.read_next(&mut buffer[..count])
    }
}

impl Seek for FileReader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(SeekFrom::Start(self.offset))?;
        self.offset = self.file.seek(to)?;
        Ok(self.offset)
    }

    fn stream_position(&mut self) -> io::Result<u64> {
        Ok(self.offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_read_that_goes_on_failing_has_lost_its_bytes() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("file");
        std::fs::write(&path, [0; 2 * SECTOR_BYTES]).expect("written");
        let failing = |mut times: usize, errno: Errno| {
            read(&path, 0..1, || {
                times.checked_sub(1).map_or(Ok(()), |left| {
                    times = left;
                    Err(errno.into())
                })
            })
        };
        assert!(failing(ATTEMPTS - 1, Errno::IO).is_ok());
        assert!(failing(ATTEMPTS, Errno::IO).is_err_and(|error| is_unreadable(&error)));
        assert!(failing(1, Errno::MFILE).is_err_and(|error| !is_unreadable(&error)));

        std::fs::write(&path, "one sector").expect("written");
        std::fs::write(folder.path().join("neighbour"), "readable").expect("written");
        assert!(failing(2 * ATTEMPTS, Errno::IO).is_ok(), "a whole file is waited for");
    }
}
