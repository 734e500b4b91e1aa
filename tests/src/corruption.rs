//! Copies the files of a stopped node, and damages them.

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// A temporary folder in memory, if there is a file system for that.
pub fn memory_folder() -> TempDir {
    let folder = TempDir::with_prefix_in("gongji-", "/dev/shm");
    folder.or_else(|_| TempDir::with_prefix("gongji-")).expect("a temporary folder")
}

/// A temporary folder in which no node warns of a full disk. It is in memory if the disk has little room.
pub fn roomy_folder() -> TempDir {
    let disk = rustix::fs::statvfs(std::env::temp_dir());
    let has_room = disk.is_ok_and(|disk| disk.f_bavail * 5 > disk.f_blocks);
    if has_room { TempDir::with_prefix("gongji-").expect("a temporary folder") } else { memory_folder() }
}

/// Copies a folder with its contents.
pub fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap_or_else(|error| panic!("create {}: {error}", to.display()));
    for entry in std::fs::read_dir(from).unwrap_or_else(|error| panic!("list {}: {error}", from.display())) {
        let entry = entry.expect("a folder's entry");
        let path = entry.path();
        let copy = to.join(entry.file_name());
        if path.is_dir() {
            copy_folder(&path, &copy);
        } else {
            std::fs::copy(&path, &copy).unwrap_or_else(|error| panic!("copy {}: {error}", path.display()));
        }
    }
}

/// Lists every non-empty file below a folder with its length, sorted by path. Those that disappear meanwhile
/// are left out.
pub fn files(folder: &Path) -> Vec<(PathBuf, u64)> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            found.extend(files(&path));
        } else {
            let length = entry.metadata().map_or(0, |metadata| metadata.len());
            if length > 0 {
                found.push((path, length));
            }
        }
    }
    found.sort();
    found
}

/// Picks a file. Half of the time every file is equally likely, else every byte is.
pub fn pick_file<'a>(files: &'a [(PathBuf, u64)], rng: &mut impl RngExt) -> &'a (PathBuf, u64) {
    let by_length = rng.random_bool(0.5);
    let picked = files.choose_weighted(rng, |(_, length)| if by_length { *length } else { 1 });
    picked.expect("a file that is not empty")
}

/// Inverts all bits of one byte in one of these files, and returns its path and offset. Avoids zero
/// bytes if it can, because they are mostly unused space.
pub fn flip_byte(files: &[(PathBuf, u64)], rng: &mut StdRng) -> (PathBuf, usize) {
    let (path, _) = pick_file(files, rng).clone();
    let mut bytes = std::fs::read(&path).unwrap_or_else(|error| panic!("read {}: {error}", path.display()));
    let mut offset = rng.random_range(0..bytes.len());
    for _ in 0..1_000 {
        if bytes[offset] != 0 {
            break;
        }
        offset = rng.random_range(0..bytes.len());
    }
    bytes[offset] = !bytes[offset];
    std::fs::write(&path, bytes).unwrap_or_else(|error| panic!("write {}: {error}", path.display()));
    (path, offset)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::rng;

    #[test]
    fn exactly_one_byte_changes() {
        let folder = tempfile::tempdir().expect("a folder");
        let before: Vec<u8> = (0..=255).collect();
        std::fs::write(folder.path().join("a"), &before).expect("written");
        std::fs::write(folder.path().join("empty"), b"").expect("written");
        let found = files(folder.path());
        assert_eq!(found.len(), 1);
        let (path, offset) = flip_byte(&found, &mut rng(7, 0));
        let after = std::fs::read(&path).expect("read");
        let changed: Vec<usize> = (0..before.len()).filter(|index| before[*index] != after[*index]).collect();
        assert_eq!(changed, [offset]);
    }
}
