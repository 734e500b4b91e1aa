//! Flips bits in the files of a closed storage. Each must be reported with its file, repaired with
//! a report, or harmless.

use crate::corruption;
use crate::storage::check::{CheckError, check};
use crate::storage::crash_host::Promised;
use crate::storage::script::Script;
use rand::RngExt;
use rand::rngs::SmallRng;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The results of flips in one kind of file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlipCounts {
    /// Reported with the damaged file.
    pub told: u64,
    /// Repaired, and reported.
    pub repaired: u64,
    /// Nothing was wrong, and nothing was reported.
    pub harmless: u64,
}

/// The kind of a file, even while it has a temporary name: its folder, or a certain file of a
/// folder.
pub fn kind(relative: &Path) -> String {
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
fn names(place: &str, said: &str, flipped: &Path) -> bool {
    let Ok(chunk) = flipped.strip_prefix("log") else { return place.contains(&*flipped.to_string_lossy()) };
    let chunk = chunk.to_string_lossy();
    let chunk = chunk.trim_start_matches("r-").trim_end_matches(".wal");
    place.ends_with("/log")
        && (said.contains(&format!("ChunkId({chunk})")) || said.contains("the end of the log is lost"))
}

/// Flips one bit in each of `count` copies of a folder, and counts the results by the kind of file.
///
/// # Errors
/// Damage that was served silently, or reported with a wrong place.
pub fn flip_bits(
    script: &Script,
    whole: &Path,
    image_folder: &Path,
    promised: &Promised,
    count: u64,
    rng: &mut SmallRng,
) -> Result<BTreeMap<String, FlipCounts>, String> {
    let files: Vec<(PathBuf, u64)> = corruption::files(whole);
    let mut counts: BTreeMap<String, FlipCounts> = BTreeMap::new();
    for number in 0..count {
        let (path, length) = corruption::pick_file(&files, rng);
        // A flip at the end of a file can look like a file that was cut short.
        let from = if rng.random() { 0 } else { length.saturating_sub(80) };
        let at = rng.random_range(from..*length);
        let bit = rng.random_range(0..8);
        let damaged = image_folder.join(format!("damaged-{number}"));
        corruption::copy_folder(whole, &damaged);
        let relative = path.strip_prefix(whole).expect("a file of the folder");
        let mut bytes = std::fs::read(path).expect("a file");
        bytes[at as usize] ^= 1 << bit;
        std::fs::write(damaged.join(relative), bytes).expect("written");
        let what = format!("bit {bit} of byte {at} in {}", relative.display());
        let counts = counts.entry(kind(relative)).or_default();
        match check(script, &damaged, promised, false) {
            Ok(found) if found.notes.is_empty() => counts.harmless += 1,
            Ok(_) => counts.repaired += 1,
            Err(CheckError::Reported { place, said }) => {
                if !names(&place, &said, relative) {
                    return Err(format!("{what}: the named place is {place:?}: {said}"));
                }
                counts.told += 1;
            }
            Err(CheckError::Silent(served)) => return Err(format!("{what}: {served}")),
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
        let kinds = kinds.map(|path| kind(Path::new(path)));
        assert_eq!(kinds, ["VOTE", "log", "snap", "snap/part", "sm/parts", "sm/CURRENT"]);
        let kinds = ["", "sm/gen-1", "sm/gen-1/index/pages"].map(|path| kind(Path::new(path)));
        assert_eq!(kinds, [".", "sm", "sm/index"]);
    }

    #[test]
    fn only_the_damaged_file_is_accepted() {
        let chunk = Path::new("log/r-00_000_000_000_000_000_000.wal");
        let said =
            "damaged data in /a/log: the Raft log: no; when:(iterate ChunkId(00_000_000_000_000_000_000))";
        assert!(names("/a/log", said, chunk));
        assert!(!names("/a/log", "damaged data in /a/log: the Raft log: no", chunk), "which of its files?");
        assert!(!names("/a/log", said, Path::new("log/r-00_000_000_000_000_008_192.wal")), "another file");
        assert!(!names("/a/journal", said, chunk), "another folder");
        assert!(names("/a/log", "the vote in the Raft log is older: the end of the log is lost", chunk));
        let segment = Path::new("journal/0000000000000001.seg");
        assert!(names("/a/journal/0000000000000001.seg at byte 7", "damaged data", segment));
        assert!(!names("/a/journal", "damaged data in /a/journal", segment), "any damage is damaged data");
        assert!(!names("/a/snap/s", "damaged data in /a/snap/s", segment));
    }
}
