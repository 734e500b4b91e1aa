//! Keeps the log's files out of the operating system's page cache.
//!
//! The log has its own cache for recent entries, and older entries are rarely read. Cached log pages would
//! evict the pages of the ledger's records, and each write would have to allocate a cold page.

use rustix::fs::{Advice, fadvise};
use std::fs::File;
use std::io;
use std::num::NonZero;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};

/// The number of bytes written between two evictions from the page cache.
const EVICTION_INTERVAL_BYTES: usize = 4 << 20;
/// The end of the open file stays resident, because the next write would have to read its page again.
const RESIDENT_TAIL_BYTES: u64 = 256 << 10;

/// Evicts the log's pages after every few megabytes written.
#[derive(Debug, Default)]
pub(super) struct PageCacheAdvisor(AtomicUsize);

impl PageCacheAdvisor {
    /// Counts bytes that have become durable in this folder.
    pub(super) fn record_synced(&self, bytes: usize, folder: &Path) {
        if self.0.fetch_add(bytes, Ordering::Relaxed) + bytes >= EVICTION_INTERVAL_BYTES {
            self.0.store(0, Ordering::Relaxed);
            // If this fails, the pages only stay in memory. The entries are durable.
            evict_log_pages(folder).ok();
        }
    }
}

fn evict_log_pages(folder: &Path) -> io::Result<()> {
    for (path, length) in evictable_files(folder)? {
        fadvise(File::open(path)?, 0, Some(length), Advice::DontNeed)?;
    }
    Ok(())
}

/// The last two files, each with the length that no write will touch.
fn evictable_files(folder: &Path) -> io::Result<Vec<(PathBuf, NonZero<u64>)>> {
    let mut paths: Vec<PathBuf> = std::fs::read_dir(folder)?.flatten().map(|file| file.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "wal"));
    paths.sort_unstable();

    let newest_first = paths.into_iter().rev();
    let files = newest_first.zip([RESIDENT_TAIL_BYTES, 0]).filter_map(|(path, resident)| {
        let length = NonZero::new(path.metadata().ok()?.len().saturating_sub(resident))?;
        Some((path, length))
    });
    Ok(files.collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::log::{LogSettings, LogStore};

    #[test]
    fn the_end_of_the_log_stays_in_memory() {
        let folder = tempfile::tempdir().expect("a folder");
        let folder = folder.path().join("log");
        drop(LogStore::open(&folder, 1, LogSettings::default()).expect("a log"));
        let lengths =
            || evictable_files(&folder).expect("a list").into_iter().map(|(_, length)| length.get());
        assert_eq!(lengths().count(), 0, "the only file is short");
        let next = File::create(folder.join("r-00_000_000_000_000_001_000.wal")).expect("a file");
        next.set_len(RESIDENT_TAIL_BYTES + 7).expect("a length");
        let lengths: Vec<u64> = lengths().collect();
        assert!(
            matches!(lengths[..], [7, 1..RESIDENT_TAIL_BYTES]),
            "{lengths:?}: the log's own file is whole"
        );
        evict_log_pages(&folder).expect("advice");
    }
}
