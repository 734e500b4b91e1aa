//! The disk of a real or simulated machine: syncs, the identity of files, and a key-value store.

use crate::current;
use crate::fault::Fault;
use crate::read::{is_unreadable, read};
use rustix::fs::{AtFlags, FallocateFlags, StatxFlags, fallocate, statx};
use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::time::Duration;

/// Called when data is durable, or when syncing it has failed.
pub type SyncCallback = Box<dyn FnOnce(io::Result<()>) + Send + Sync>;

/// A change of a [`KvStore`]: a key with its new value, or without one to remove it.
pub type KvChange = (Vec<u8>, Option<Vec<u8>>);

/// Receives a key and its value.
pub type KvVisitor<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> Result<(), Fault>;

/// A sorted key-value store on disk. On a real machine, it is sled.
pub trait KvStore: Send + Sync {
    /// Returns a value.
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault>;
    /// Writes changes. They are durable after the next sync.
    fn write_batch(&self, changes: Vec<KvChange>) -> Result<(), Fault>;
    /// Visits all rows with `from <= key < until`, in the order of their keys.
    fn scan(&self, from: &[u8], until: &[u8], visit: KvVisitor<'_>) -> Result<(), Fault>;
    /// Makes all changes durable.
    fn sync(&self) -> Result<(), Fault>;
}

/// Identifies a file, so that it can be distinguished from a copy. This is its inode number and, if the
/// system keeps it, its creation time.
pub fn file_id(file: &File) -> io::Result<String> {
    if let Some(machine) = current() {
        return Ok(machine.disk_id().to_string());
    }
    let inode = file.metadata()?.ino();
    Ok(match creation_time(file) {
        Some(created) => format!("{inode}-{}", created.as_nanos()),
        None => inode.to_string(),
    })
}

/// A file's creation time since the Unix epoch. It calls `statx` directly, because the standard library
/// reports this time only with glibc, and the packages of earlier versions use musl.
fn creation_time(file: &File) -> Option<Duration> {
    let metadata = statx(file, "", AtFlags::EMPTY_PATH, StatxFlags::BTIME).ok()?;
    let seconds = u64::try_from(metadata.stx_btime.tv_sec).ok()?;
    let is_known = metadata.stx_mask & StatxFlags::BTIME.bits() != 0;
    if is_known { Some(Duration::new(seconds, metadata.stx_btime.tv_nsec)) } else { None }
}

/// True if two ids are for the same file. Creation times count only if both ids have one, because a
/// newer system may report it where an older one did not.
pub fn is_same_file(left: &str, right: &str) -> bool {
    left.split('-').zip(right.split('-')).all(|(left, right)| left == right)
}

/// Frees the file block that contains `offset`, if that block is unreadable. It reads as zeros afterwards.
///
/// The kernel reads a block before it overwrites a part of it, so a partial write to an unreadable block
/// would fail.
pub fn discard_if_unreadable(file: &File, path: &Path, offset: u64) -> io::Result<()> {
    let block_bytes = file.metadata()?.blksize().max(1);
    let start = offset - offset % block_bytes;
    match read(path, start..start + block_bytes, || file.read_at(&mut vec![0; block_bytes as usize], start)) {
        Err(error) if is_unreadable(&error) => {
            tracing::warn!(path = %path.display(), start, block_bytes, "an unreadable block is discarded");
            Ok(fallocate(file, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, start, block_bytes)?)
        }
        read => read.map(drop),
    }
}

/// Makes a file or the entries of a folder durable.
pub fn sync_all(file: &File, path: &Path) -> io::Result<()> {
    match current() {
        None => file.sync_all(),
        Some(machine) => machine.sync(path),
    }
}

/// Makes the content and the length of a file durable.
pub fn sync_data(file: &File, path: &Path) -> io::Result<()> {
    match current() {
        None => file.sync_data(),
        Some(machine) => machine.sync(path),
    }
}

/// Makes log files durable, and then calls `done`.
///
/// On a real machine, `write` hands `done` to the log's own thread, which syncs the files and then removes
/// purged ones. On a simulated machine, `write` receives `None` and only writes the files, and `remove`
/// removes purged files after the simulated sync.
pub fn sync_log(
    folder: &Path,
    write: impl FnOnce(Option<SyncCallback>) -> io::Result<()>,
    remove: impl FnOnce() -> io::Result<()> + Send + Sync + 'static,
    done: SyncCallback,
) -> io::Result<()> {
    let Some(machine) = current() else {
        // The log's own thread removes the files, so `remove` is dropped, with everything that it has
        // captured.
        drop(remove);
        return write(Some(done));
    };
    write(None)?;
    machine.sync_log(folder, Box::new(move |synced| done(synced.and_then(|()| remove()))));
    Ok(())
}

/// Opens the key-value store in a folder. `open` does so on a real machine.
pub fn open_kv_store(
    folder: &Path,
    open: impl FnOnce() -> Result<Box<dyn KvStore>, Fault>,
) -> Result<Box<dyn KvStore>, Fault> {
    match current() {
        None => open(),
        Some(machine) => machine.open_kv_store(folder),
    }
}

/// Syncs each file below a folder, and reads its first byte, bypassing the page cache. Blocks while the disk
/// hangs.
pub fn probe_files(folder: &Path) -> io::Result<()> {
    crate::read::files_below(folder).try_for_each(|path| {
        crate::read::read_from_disk(&path, 0)?;
        sync_data(&File::open(&path)?, &path)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_of_a_file_is_the_one_that_earlier_programs_have_stored() {
        let file = tempfile::tempfile().expect("a file");
        let id = file_id(&file).expect("an id");
        let metadata = file.metadata().expect("it is there");
        assert!(is_same_file(&metadata.ino().to_string(), &id), "with musl: {id}");
        if let Ok(created) = metadata.created() {
            let created = created.duration_since(std::time::UNIX_EPOCH).expect("after 1970");
            assert_eq!(id, format!("{}-{}", metadata.ino(), created.as_nanos()), "with glibc");
        }
    }

    #[test]
    fn a_file_is_the_same_whether_or_not_the_system_says_when_it_was_made() {
        assert!(is_same_file("12-34", "12-34") && is_same_file("12", "12-34") && is_same_file("12-34", "12"));
        assert!(!is_same_file("12-34", "12-35") && !is_same_file("12", "13-34") && !is_same_file("12", "1"));
    }
}
