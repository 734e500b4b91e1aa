//! Durable file operations and checksums. Their faults name the step and the path.

pub(crate) mod container;

use host::SECTOR_BYTES;
use host::fault::Fault;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The description of damage that the disk reports itself.
pub const UNREADABLE_MESSAGE: &str = "the disk cannot read it";

/// Syncs a folder. Without this, new and renamed files may be lost in a power failure.
pub fn sync_dir(dir: &Path) -> Result<(), Fault> {
    File::open(dir).and_then(|file| host::sync_all(&file, dir)).map_err(|e| Fault::io("sync folder", dir, e))
}

/// Creates a folder, and makes its entry in the parent durable.
pub fn make_dir(dir: &Path) -> Result<(), Fault> {
    match fs::create_dir(dir) {
        Ok(()) => dir.parent().map_or(Ok(()), sync_dir),
        Err(e) if e.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        Err(e) => Err(Fault::io("create folder", dir, e)),
    }
}

/// Replaces a small file atomically. After a crash, there is either the whole old one or the whole new one.
pub fn replace(path: &Path, bytes: &[u8]) -> Result<(), Fault> {
    replace_with(path, |_| Ok(bytes))
}

/// Like [`replace`], but `text` computes the content from the newly created file.
pub fn replace_with<T: AsRef<[u8]>>(
    path: &Path,
    text: impl FnOnce(&File) -> io::Result<T>,
) -> Result<(), Fault> {
    rename(&stage(path, text)?, path)
}

/// The first step of [`replace_with`]: syncs the text into a temporary file, and returns that file's path.
pub fn stage<T: AsRef<[u8]>>(
    path: &Path,
    text: impl FnOnce(&File) -> io::Result<T>,
) -> Result<PathBuf, Fault> {
    let temporary = path.with_extension("tmp");
    create_synced(&temporary, text).map_err(|e| Fault::io("write file", &temporary, e))?;
    Ok(temporary)
}

/// Creates a file, writes the content that `text` computes from it, and syncs it.
fn create_synced<T: AsRef<[u8]>>(path: &Path, text: impl FnOnce(&File) -> io::Result<T>) -> io::Result<()> {
    let mut file = File::create(path)?;
    let text = text(&file)?;
    file.write_all(text.as_ref())?;
    host::sync_all(&file, path)
}

/// Overwrites damaged bytes durably. If a disk block is unreadable, its other bytes become zeros, which
/// readers then detect as damage.
pub fn overwrite(path: &Path, offset: u64, bytes: &[u8]) -> Result<(), Fault> {
    let last = offset + (bytes.len() as u64).saturating_sub(1);
    let written = change_in_place(path, &[offset, last], |file| file.write_all_at(bytes, offset));
    written.and_then(|file| host::sync_data(&file, path)).map_err(|e| Fault::io("write file", path, e))
}

/// Changes a file. If the system cannot read a block at one of the `edges` of the change, that block is
/// discarded, and the change is repeated.
pub(crate) fn change_in_place(
    path: &Path,
    edges: &[u64],
    change: impl Fn(&File) -> io::Result<()>,
) -> io::Result<File> {
    let file = File::options().read(true).write(true).open(path)?;
    match change(&file) {
        Err(error) if host::is_disk_error(&error) => {
            for edge in edges {
                host::discard_if_unreadable(&file, path, *edge)?;
            }
            change(&file)?;
        }
        result => result?,
    }
    Ok(file)
}

/// Renames a file, and makes this durable.
pub fn rename(from: &Path, to: &Path) -> Result<(), Fault> {
    fs::rename(from, to).map_err(|e| Fault::io("rename file", from, e))?;
    match (from.parent(), to.parent()) {
        (Some(old), Some(new)) if old != new => {
            sync_dir(new)?;
            sync_dir(old)
        }
        (_, Some(new)) => sync_dir(new),
        _ => Ok(()),
    }
}

/// Creates a hard link to an immutable file, or a copy if the file system has no hard links. Fails if `link`
/// exists.
pub fn hard_link(file: &Path, link: &Path) -> Result<(), Fault> {
    let result = match fs::hard_link(file, link) {
        // An existing name may be a link to the same file, and a copy onto it would empty the file.
        Err(e) if e.kind() != io::ErrorKind::AlreadyExists => fs::copy(file, link).map(drop),
        result => result,
    };
    result.map_err(|e| Fault::io("link file", link, e))
}

/// The content of a small file, or none if it does not exist.
///
/// A file with an unreadable sector has lost its content, and reads as empty. No reader accepts that, so each
/// deals with it as with any other damage.
pub fn read(path: &Path) -> Result<Option<Vec<u8>>, Fault> {
    match host::read_file(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) if host::is_unreadable(&error) => {
            tracing::warn!(path = %path.display(), %error, "{UNREADABLE_MESSAGE}");
            Ok(Some(Vec::new()))
        }
        Err(e) => Err(Fault::io("read file", path, e)),
    }
}

/// The content of a file, as far as it can be read.
pub struct SalvagedFile {
    /// Its bytes. Unreadable ones are replaced.
    pub bytes: Vec<u8>,
    /// True if some were unreadable.
    pub has_lost_bytes: bool,
}

/// Reads as much as possible of a file with independent records. Each unreadable sector is replaced by a line
/// of question marks.
pub fn salvage(path: &Path) -> io::Result<SalvagedFile> {
    match host::read_file(path) {
        Err(error) if host::is_unreadable(&error) => {}
        read => return read.map(|bytes| SalvagedFile { bytes, has_lost_bytes: false }),
    }
    let file = File::open(path)?;
    let mut bytes = vec![0; file.metadata()?.len() as usize];
    let mut has_lost_bytes = false;
    for (number, sector) in bytes.chunks_mut(SECTOR_BYTES).enumerate() {
        match host::read_exact_at(&file, path, sector, (number * SECTOR_BYTES) as u64) {
            Err(error) if host::is_unreadable(&error) => {
                sector.fill(b'?');
                sector[sector.len() - 1] = b'\n';
                has_lost_bytes = true;
            }
            read => read?,
        }
    }
    Ok(SalvagedFile { bytes, has_lost_bytes })
}

/// The fault for a read that has failed. An unreadable sector is damage, for which `damaged` makes the fault.
pub fn read_fault(path: &Path, error: io::Error, damaged: impl FnOnce(&str) -> Fault) -> Fault {
    if host::is_unreadable(&error) {
        damaged(UNREADABLE_MESSAGE)
    } else {
        Fault::io("read file", path, error)
    }
}

/// Returns the error of a read as damage, or none if the read succeeded. Fails if the error is
/// [transient](Fault::is_transient_io), and so says nothing about the file.
pub fn damage_of<T>(read: Result<T, Fault>) -> Result<Option<Fault>, Fault> {
    match read {
        Err(fault) if fault.is_transient_io() => Err(fault),
        read => Ok(read.err()),
    }
}

/// Removes a file, if it exists.
pub fn remove(path: &Path) -> Result<(), Fault> {
    match fs::remove_file(path) {
        Ok(()) => Ok(()),
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(e) => Err(Fault::io("remove file", path, e)),
    }
}

/// The names and paths in a folder, sorted by name. Empty if the folder does not exist.
pub fn list(dir: &Path) -> Result<Vec<(String, PathBuf)>, Fault> {
    let entries = match fs::read_dir(dir) {
        Ok(entries) => entries,
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(e) => return Err(Fault::io("list folder", dir, e)),
    };
    let mut found = Vec::new();
    for entry in entries {
        let entry = entry.map_err(|e| Fault::io("list folder", dir, e))?;
        found.push((entry.file_name().to_string_lossy().into_owned(), entry.path()));
    }
    found.sort();
    Ok(found)
}

/// Syncs all files and folders below a folder.
pub fn sync_tree(dir: &Path) -> Result<(), Fault> {
    for (_, path) in list(dir)? {
        let synced = fs::symlink_metadata(&path).and_then(|metadata| {
            if !metadata.is_dir() {
                host::sync_data(&File::open(&path)?, &path)?;
            }
            Ok(metadata)
        });
        match synced {
            Ok(metadata) if metadata.is_dir() => sync_tree(&path)?,
            Ok(_) => {}
            // The owner of a file may remove it meanwhile. Then there is nothing to sync.
            Err(e) if e.kind() == io::ErrorKind::NotFound => {}
            Err(e) => return Err(Fault::io("sync file", &path, e)),
        }
    }
    sync_dir(dir)
}

/// The size of all files below a folder. Files that disappear meanwhile do not count.
pub fn dir_size(dir: &Path) -> u64 {
    let bytes = |(_, path): &(String, PathBuf)| match fs::symlink_metadata(path) {
        Ok(meta) if meta.is_dir() => dir_size(path),
        Ok(meta) => meta.len(),
        Err(_) => 0,
    };
    list(dir).unwrap_or_default().iter().map(bytes).sum()
}

/// The CRC-32 of the concatenated slices, in little-endian order.
pub fn crc_of(slices: &[&[u8]]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new();
    for slice in slices {
        hasher.update(slice);
    }
    hasher.finalize().to_le_bytes()
}

/// Appends the checksum of these bytes.
pub fn with_checksum(mut bytes: Vec<u8>) -> Vec<u8> {
    bytes.extend_from_slice(&crc_of(&[&bytes]));
    bytes
}

/// Checks and removes the checksum at the end.
pub fn strip_checksum(bytes: &[u8]) -> Result<&[u8], &'static str> {
    let (body, crc) = bytes.split_last_chunk::<4>().ok_or("it is cut short")?;
    if crc_of(&[body]) == *crc { Ok(body) } else { Err("its checksum does not match") }
}

/// Passes on a result. If it reports corruption, `record` is called to leave a mark for the next start.
pub(crate) fn on_corruption<T>(
    result: Result<T, Fault>,
    record: impl FnOnce() -> Result<(), Fault>,
) -> Result<T, Fault> {
    if matches!(result, Err(Fault::Corrupt { .. }))
        && let Err(error) = record()
    {
        tracing::error!(%error, "the damage cannot be noted for the next start");
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_link_with_the_same_name_fails_and_harms_nothing() {
        let folder = tempfile::tempdir().expect("a folder");
        let [file, name] = ["file", "name"].map(|name| folder.path().join(name));
        fs::write(&file, "records").expect("written");
        hard_link(&file, &name).expect("linked");
        assert!(hard_link(&file, &name).is_err());
        assert_eq!(fs::read_to_string(&file).expect("read"), "records");
    }
}
