//! `gongji backup test`: the test restore of each full backup. It can take more than a day, so it runs as a
//! separate job, and passes its result to the backup service in a file.

use crate::backup::folder::check_exists;
use crate::backup::integrity::verify_or_quarantine;
use crate::backup::replaced::schedule_path;
use crate::backup::schedule::{DAY_MS, Schedule};
use crate::backup::verify::test_restore;
use crate::fault::from_fault;
use crate::show;
use node::offline::backup::{BackupFolder, RestorePlan};
use node::state::backup::BackupHead;
use program::files::PartialFile;
use program::{CliError, Exit};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// The longest time for which a full backup may wait for a test restore that passes.
const MAX_UNTESTED_MS: u64 = 3 * DAY_MS;

/// The results of a cluster's test restores.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct TestRestoreStatus {
    /// The log index of the last full backup that has passed.
    pub passed: Option<u64>,
    /// True if a test has failed since.
    has_failed: bool,
}

impl TestRestoreStatus {
    fn path(out: &Path, cluster: &str) -> PathBuf {
        out.join(format!("{cluster}.tested"))
    }

    /// Reads the results. A missing or damaged file causes another test, and nothing is pruned until that
    /// test has passed.
    pub fn read(out: &Path, cluster: &str) -> TestRestoreStatus {
        let bytes = std::fs::read(TestRestoreStatus::path(out, cluster)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }

    /// True if the last test has failed, or one of these full backups has waited too long.
    pub fn is_overdue<'a>(self, mut backups: impl Iterator<Item = &'a BackupHead>, now: u64) -> bool {
        self.has_failed
            || backups.any(|head| Some(head.index) > self.passed && now > head.written + MAX_UNTESTED_MS)
    }
}

/// Tests the last full backup that the service has taken, unless it has passed already.
pub fn test(out: &Path, scratch: Option<&Path>) -> Result<(), CliError> {
    check_exists(out)?;
    let _lock = PartialFile::create(out.join("test.lock"))?;
    let schedule = |head: &BackupHead| Schedule::read(&schedule_path(out, &head.cluster));
    let backups = BackupFolder::list(out).map_err(from_fault)?.backups.into_iter();
    let last_ones =
        backups.filter(|(_, head)| head.base.is_none() && schedule(head).full_index == Some(head.index));
    let Some((path, head)) = last_ones.max_by_key(|(_, head)| head.written) else {
        return Err(CliError::new(
            Exit::NotFound,
            tr!("the service has taken no full backup in {}", out.display()),
        )
        .next(format!("gongji backup run --out {}", out.display())));
    };
    let tested = TestRestoreStatus::read(out, &head.cluster);
    if tested.passed == Some(head.index) {
        show::line(tr!("{} has passed its test restore before", path.display()));
        return Ok(());
    }

    let file = TestRestoreStatus::path(out, &head.cluster);
    let plan = RestorePlan { path, until: head.index, backup: head, archives: Vec::new() };
    let result = test_restore(&plan, scratch);
    let tested = match result {
        Ok(()) => TestRestoreStatus { passed: Some(plan.until), has_failed: false },
        Err(_) => TestRestoreStatus { has_failed: true, ..tested },
    };
    let written =
        program::files::replace(&file, &serde_json::to_string(&tested).expect("it has only numbers"));
    // Quarantine a damaged backup here, so that the service replaces it. The service does not reread a file
    // whose size and time are unchanged.
    let checked = if result.is_err() { verify_or_quarantine(&plan.path).map(drop) } else { Ok(()) };
    result.and(written).and(checked)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_is_overdue_after_a_failure_or_three_days_after_the_first_backup_that_lacks_one() {
        let backups = [(10, 0), (20, 7), (30, 9)].map(|(index, day)| BackupHead {
            index,
            written: day * DAY_MS,
            ..Default::default()
        });
        let is_overdue = |passed, has_failed, day: u64| {
            TestRestoreStatus { passed, has_failed }.is_overdue(backups.iter(), day * DAY_MS)
        };
        assert_eq!([is_overdue(None, false, 3), is_overdue(None, false, 4)], [false, true]);
        assert_eq!([is_overdue(Some(10), false, 10), is_overdue(Some(10), false, 11)], [false, true]);
        assert_eq!([is_overdue(Some(30), false, 99), is_overdue(Some(20), true, 9)], [false, true]);
    }
}
