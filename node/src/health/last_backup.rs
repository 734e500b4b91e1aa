//! The times of the ledger's last backup and archives.
//!
//! A backup service may report to any node. So nodes pass the times on to one another, and each stores them
//! in its data directory.

use ledger::Stamp;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

/// How far a reported time may be in the future. A later one comes from a wrong clock, and would hide all
/// later reports.
const MAX_AHEAD_MS: u64 = 60_000;

/// What backup services have confirmed.
#[derive(Debug)]
pub(crate) struct BackupConfirmations {
    /// A stored and verified backup, whoever made it.
    pub backup: PersistedTime,
    /// A successful run of the national service.
    pub archive: PersistedTime,
    /// A successful run of the service of this node's province.
    pub provincial_archive: PersistedTime,
    /// A run of the national service at which a test restore was overdue.
    pub overdue_test: PersistedTime,
}

impl BackupConfirmations {
    /// Reads the times that the node knew when it stopped.
    pub(crate) fn open(data_dir: &Path) -> BackupConfirmations {
        BackupConfirmations {
            backup: PersistedTime::open(data_dir.join("last-backup")),
            archive: PersistedTime::open(data_dir.join("last-archive")),
            provincial_archive: PersistedTime::open(data_dir.join("last-provincial-archive")),
            overdue_test: PersistedTime::open(data_dir.join("last-overdue-test")),
        }
    }
}

/// A time in milliseconds since 1970, with its file.
#[derive(Debug)]
pub(crate) struct PersistedTime {
    file: PathBuf,
    /// Zero if there is none.
    at_ms: AtomicU64,
}

impl PersistedTime {
    fn open(file: PathBuf) -> PersistedTime {
        // Without the file, the other nodes may still know the time.
        let known = fs::read_to_string(&file).ok().and_then(|text| text.parse().ok());
        PersistedTime { file, at_ms: AtomicU64::new(known.unwrap_or(0)) }
    }

    pub(crate) fn at(&self) -> Option<Stamp> {
        Some(Stamp(self.at_ms())).filter(|at| at.0 > 0)
    }

    pub(crate) fn at_ms(&self) -> u64 {
        self.at_ms.load(Ordering::Relaxed)
    }

    /// Keeps the latest time that is not in the future.
    pub(crate) fn advance_to(&self, Stamp(at): Stamp, now: Stamp) {
        let possible = 1..=now.plus_ms(MAX_AHEAD_MS).0;
        let better =
            |known| (possible.contains(&at) && (at > known || !possible.contains(&known))).then_some(at);
        if self.at_ms.try_update(Ordering::Relaxed, Ordering::Relaxed, better).is_ok()
            && let Err(error) = fs::write(&self.file, at.to_string())
        {
            tracing::warn!(%error, file = %self.file.display(), "the time of the last backup is not written");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_possible_time_counts_and_is_remembered() {
        let dir = tempfile::tempdir().expect("a folder");
        let known = BackupConfirmations::open(dir.path()).backup;
        known.advance_to(Stamp(0), Stamp(100));
        assert_eq!(known.at(), None);
        known.advance_to(Stamp(1 << 40), Stamp(1 << 40));
        for at in [70, 60, 1 << 40] {
            known.advance_to(Stamp(at), Stamp(100));
        }
        assert_eq!(BackupConfirmations::open(dir.path()).backup.at(), Some(Stamp(70)));
    }
}
