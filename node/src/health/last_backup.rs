//! The time of the ledger's last backup.
//!
//! Any node may be asked for a backup. So nodes tell one another, and each of them remembers the time in
//! a file of its data directory.

use ledger::Stamp;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// The file with the time in milliseconds since 1970.
const FILE: &str = "last-backup";

/// The time of the ledger's last backup.
#[derive(Debug)]
pub(crate) struct LastBackup {
    file: PathBuf,
    /// Zero if there was no backup.
    at_ms: AtomicU64,
}

impl LastBackup {
    /// Reads the time that the node knew when it stopped.
    pub(crate) fn open(data_dir: &Path) -> LastBackup {
        let file = data_dir.join(FILE);
        // Without the file, the other nodes may still know the time.
        let known = fs::read_to_string(&file).ok().and_then(|text| text.parse().ok());
        LastBackup { file, at_ms: AtomicU64::new(known.unwrap_or(0)) }
    }

    /// The time of the last backup. None if there was none.
    pub(crate) fn at(&self) -> Option<Stamp> {
        Some(Stamp(self.at_ms.load(Ordering::Relaxed))).filter(|at| at.0 > 0)
    }

    /// Learns of a backup. Older ones are ignored.
    pub(crate) fn learn(&self, at: Stamp) {
        if self.at_ms.fetch_max(at.0, Ordering::Relaxed) >= at.0 {
            return;
        }
        if let Err(error) = fs::write(&self.file, at.0.to_string()) {
            tracing::warn!(%error, file = %self.file.display(), "the time of the last backup is not written");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_time_counts_and_is_remembered() {
        let dir = tempfile::tempdir().expect("a folder");
        let known = LastBackup::open(dir.path());
        known.learn(Stamp(0));
        assert_eq!(known.at(), None);
        known.learn(Stamp(70));
        known.learn(Stamp(60));
        assert_eq!(LastBackup::open(dir.path()).at(), Some(Stamp(70)));
    }
}
