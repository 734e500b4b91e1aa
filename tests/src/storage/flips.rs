//! Flips bits in the files of a closed storage, or empties them. Each must be reported with its file,
//! repaired with a report, or harmless.

use crate::corruption;
use crate::storage::check::{CheckError, check};
use crate::storage::crash_host::Promises;
use crate::storage::script::Script;
use rand::RngExt;
use rand::rngs::SmallRng;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The results of flips in one kind of file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlipCounts {
    /// Reported with the damaged file.
    pub reported: u64,
    /// Repaired, and reported.
    pub repaired: u64,
    /// Nothing was wrong, and nothing was reported.
    pub harmless: u64,
}

/// The kind of a file, even while it has a temporary name: its folder, or a certain file of a folder.
pub fn file_kind(relative: &Path) -> String {
    let name = relative.to_string_lossy();
    match relative.components().next() {
        None => ".".into(),
        Some(_) if name.ends_with(".part") => "snap/part".into(),
        Some(first) if !name.starts_with("sm/") => {
            first.as_os_str().to_string_lossy().trim_end_matches(".tmp").into()
        }
        _ if name.contains("CURRENT") => "sm/CURRENT".into(),
        _ if name.contains("/parts") => "sm/parts".into(),
        _ if name.contains("/index") => "sm/index".into(),
        _ if name.contains("/pages") => "sm/pages".into(),
        _ if name.contains("/keys") => "sm/keys".into(),
        _ => "sm".into(),
    }
}

/// Returns true if a message names the file with the flipped bit, and no other. For the log it
/// names the folder, and raft-log's message the file. If a vote is lost with the end of the log,
/// any file of the log may be damaged.
fn names_file(place: &str, message: &str, flipped: &Path) -> bool {
    let Ok(chunk) = flipped.strip_prefix("log") else { return place.contains(&*flipped.to_string_lossy()) };
    let chunk = chunk.to_string_lossy();
    let chunk = chunk.trim_start_matches("r-").trim_end_matches(".wal");
    place.ends_with("/log")
        && (message.contains(&format!("ChunkId({chunk})")) || message.contains("the end of the log is lost"))
}

/// Empties each file in a copy of its own, as the repair of a file system can.
///
/// # Errors
/// The files whose loss was silent.
pub fn empty_files(
    script: &Script,
    intact: &Path,
    image_folder: &Path,
    promises: &Promises,
) -> Result<(), Vec<String>> {
    let mut silent = Vec::new();
    for (path, _) in corruption::files(intact) {
        let damaged = image_folder.join("emptied");
        corruption::copy_folder(intact, &damaged);
        let relative = path.strip_prefix(intact).expect("a file of the folder");
        std::fs::write(damaged.join(relative), []).expect("written");
        if let Err(CheckError::Silent(violation)) = check(script, &damaged, promises, false) {
            silent.push(format!("{}: {violation}", relative.display()));
        }
        std::fs::remove_dir_all(&damaged).expect("removed");
    }
    if silent.is_empty() { Ok(()) } else { Err(silent) }
}

/// Flips one bit in each of `count` copies of a folder, and counts the results by the kind of file.
///
/// # Errors
/// Damage that was served silently, or reported with a wrong place.
pub fn flip_bits(
    script: &Script,
    intact: &Path,
    image_folder: &Path,
    promises: &Promises,
    count: u64,
    rng: &mut SmallRng,
) -> Result<BTreeMap<String, FlipCounts>, String> {
    let files: Vec<(PathBuf, u64)> = corruption::files(intact);
    let mut counts: BTreeMap<String, FlipCounts> = BTreeMap::new();
    for number in 0..count {
        let (path, length) = corruption::pick_file(&files, rng);
        // A flip at the end of a file can look like a file that was cut short.
        let from = if rng.random() { 0 } else { length.saturating_sub(80) };
        let offset = rng.random_range(from..*length);
        let bit = rng.random_range(0..8);
        let damaged = image_folder.join(format!("damaged-{number}"));
        corruption::copy_folder(intact, &damaged);
        let relative = path.strip_prefix(intact).expect("a file of the folder");
        let mut bytes = std::fs::read(path).expect("a file");
        bytes[offset as usize] ^= 1 << bit;
        std::fs::write(damaged.join(relative), bytes).expect("written");
        let what = format!("bit {bit} of byte {offset} in {}", relative.display());
        let counts = counts.entry(file_kind(relative)).or_default();
        match check(script, &damaged, promises, false) {
            Ok(found) if found.notes.is_empty() => counts.harmless += 1,
            Ok(_) => counts.repaired += 1,
            Err(CheckError::Reported { place, message }) => {
                if !names_file(&place, &message, relative) {
                    return Err(format!("{what}: the named place is {place:?}: {message}"));
                }
                counts.reported += 1;
            }
            Err(CheckError::Silent(violation)) => return Err(format!("{what}: {violation}")),
        }
        std::fs::remove_dir_all(&damaged).expect("removed");
    }
    Ok(counts)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_temporary_file_has_the_kind_of_its_target() {
        let kinds =
            ["VOTE.tmp", "log", "snap/a.tmp", "snap/a.part", "sm/gen-1/parts/01.tmp", "sm/CURRENT.tmp"];
        let kinds = kinds.map(|path| file_kind(Path::new(path)));
        assert_eq!(kinds, ["VOTE", "log", "snap", "snap/part", "sm/parts", "sm/CURRENT"]);
        let kinds = ["", "sm/gen-1", "sm/gen-1/index/pages"].map(|path| file_kind(Path::new(path)));
        assert_eq!(kinds, [".", "sm", "sm/index"]);
    }

    #[test]
    fn only_the_damaged_file_is_accepted() {
        let chunk = Path::new("log/r-00_000_000_000_000_000_000.wal");
        let message =
            "damaged data in /a/log: the Raft log: no; when:(iterate ChunkId(00_000_000_000_000_000_000))";
        assert!(names_file("/a/log", message, chunk));
        assert!(
            !names_file("/a/log", "damaged data in /a/log: the Raft log: no", chunk),
            "which of its files?"
        );
        assert!(
            !names_file("/a/log", message, Path::new("log/r-00_000_000_000_000_008_192.wal")),
            "another file"
        );
        assert!(!names_file("/a/journal", message, chunk), "another folder");
        assert!(names_file("/a/log", "the vote in the Raft log is older: the end of the log is lost", chunk));
        let segment = Path::new("journal/0000000000000001.seg");
        assert!(names_file("/a/journal/0000000000000001.seg at byte 7", "damaged data", segment));
        assert!(
            !names_file("/a/journal", "damaged data in /a/journal", segment),
            "any damage is damaged data"
        );
        assert!(!names_file("/a/snap/s", "damaged data in /a/snap/s", segment));
    }
}
