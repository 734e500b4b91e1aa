//! Decides when the service takes a backup, and of which kind. The decision reads no clock and no file.

use program::CliError;
use serde::{Deserialize, Serialize};
use std::path::Path;

const HOUR_MS: u64 = 3_600_000;
pub(crate) const DAY_MS: u64 = 24 * HOUR_MS;
/// The pause after a backup that has failed. Each attempt reads the whole ledger.
const RETRY_MS: u64 = HOUR_MS / 4;

/// The times at which a cluster's last backups were begun, in milliseconds since 1970.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Schedule {
    pub attempted: u64,
    pub verified: u64,
    pub full_verified: u64,
    /// The log index of the last full backup that the service has taken.
    #[serde(default, rename = "tested_index", skip_serializing_if = "Option::is_none")]
    pub full_index: Option<u64>,
}

/// What a run has found in the folder.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Folder {
    /// The last full backup is gone, or damaged.
    pub is_full_lost: bool,
    /// No node has the entries that continue the archive, or there is no backup to continue.
    pub has_gap: bool,
}

/// What a run does besides archiving the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Nothing,
    /// Waits, because the last backup failed only recently.
    Pause,
    /// Takes the changes since the last full backup.
    Changes,
    FullBackup,
}

impl Schedule {
    /// The step that is due. `full_every` is the number of days between full backups.
    pub fn next_step(&self, now: u64, full_every: u16, folder: Folder) -> Step {
        // A timestamp far in the future comes from a wrong clock, and must not suspend backups until then.
        let is_over = |since: u64, span: u64| now.abs_diff(since) >= span;
        let has_failed = self.attempted != self.verified;
        let is_due = has_failed || folder.is_full_lost || folder.has_gap || is_over(self.verified, DAY_MS);
        if has_failed && !is_over(self.attempted, RETRY_MS) {
            Step::Pause
        } else if !is_due {
            Step::Nothing
        } else if folder.is_full_lost || is_over(self.full_verified, u64::from(full_every) * DAY_MS) {
            Step::FullBackup
        } else {
            Step::Changes
        }
    }

    /// A missing or damaged schedule only causes an early backup.
    pub fn read(path: &Path) -> Schedule {
        std::fs::read(path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
    }

    pub fn write(&self, path: &Path) -> Result<(), CliError> {
        let text = serde_json::to_string(self).expect("it has only numbers");
        program::files::replace(path, &text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 20_000 * DAY_MS;
    const SOUND: Folder = Folder { is_full_lost: false, has_gap: false };

    /// After a full backup at `START`, and a good backup at this time.
    fn verified_at(time: u64) -> Schedule {
        Schedule { attempted: time, verified: time, full_verified: START, full_index: Some(1) }
    }

    #[test]
    fn the_first_backup_is_a_full_one() {
        assert_eq!(Schedule::default().next_step(START, 7, SOUND), Step::FullBackup);
    }

    #[test]
    fn a_backup_is_due_each_day_and_a_full_one_each_week() {
        for day in 1..=7 {
            let schedule = verified_at(START + (day - 1) * DAY_MS);
            let now = START + day * DAY_MS;
            assert_eq!(schedule.next_step(now - 1, 7, SOUND), Step::Nothing);
            assert_eq!(
                schedule.next_step(now, 7, SOUND),
                if day < 7 { Step::Changes } else { Step::FullBackup }
            );
        }
    }

    #[test]
    fn a_folder_that_does_not_restore_to_the_present_gets_a_backup_at_once() {
        let step = |folder| verified_at(START).next_step(START + 1, 7, folder);
        assert_eq!(step(Folder { has_gap: true, ..SOUND }), Step::Changes);
        assert_eq!(step(Folder { is_full_lost: true, ..SOUND }), Step::FullBackup);
    }

    #[test]
    fn a_failed_backup_is_repeated_after_a_pause() {
        let failed = Schedule { attempted: START + HOUR_MS, ..verified_at(START) };
        let end = failed.attempted + RETRY_MS;
        assert_eq!(failed.next_step(end - 1, 7, Folder { has_gap: true, is_full_lost: true }), Step::Pause);
        assert_eq!(failed.next_step(end, 7, SOUND), Step::Changes);
    }

    #[test]
    fn times_of_a_clock_that_was_ahead_do_not_end_the_backups() {
        let now = START - 30 * DAY_MS;
        assert_eq!(verified_at(START).next_step(now, 7, SOUND), Step::FullBackup);
        assert_eq!(
            Schedule { attempted: START + 1, ..verified_at(START) }.next_step(now, 7, SOUND),
            Step::FullBackup
        );
    }
}
