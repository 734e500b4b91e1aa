//! Brings the ledger's records of persons in line with a province's export.
//!
//! [`Update::compare`] sorts the rows by person, looks each person up, and plans the changes. The plan is
//! stored on disk. It is then either shown or sent, so nothing is sent that was not counted before.
//!
//! An update keeps no progress file, and its request ids are new each time. Its changes follow from the
//! difference between the file and the ledger, so a repeated run sends only what is still missing.

mod change;
mod compare;
pub mod conflicts;
mod former;
mod look_up;
mod order;
mod plan;
mod row;
mod send;
mod waiting;

pub use change::{Change, ChangeKind, ChangedPerson};
pub use row::ExportRow;
pub(crate) use row::{InsuranceFacts, read_area};

use crate::age::Export;
use crate::agency::Agency;
use crate::observer::Observer;
use crate::output::{file_exists_error, write_rejects};
use crate::sorter::ExternalSorter;
use crate::stops::StopLimitCheck;
use crate::table::Table;
use client::v1::ExportTable;
use program::CliError;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// By default, a file may end the insurance of one in so many of the agency's persons in the ledger.
const PERSONS_PER_ALLOWED_ENDING: u64 = 100;
/// The same for stopped insurances. It is looser, because a stop ends no relation, and many jobs end with the
/// month.
const PERSONS_PER_ALLOWED_STOP: u64 = 10;

/// The treatment of persons whom no agency has enrolled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnknownPersonPolicy {
    Enrol,
    LeaveOut,
}

/// The rows of a file by their verdicts, and the persons by their changes.
#[derive(Clone, Debug, Default)]
pub struct UpdateTally {
    pub changed: u64,
    /// The rows that already match the ledger.
    pub unchanged: u64,
    /// The rows of persons who are not insured with the agency in the ledger, and are not to be enrolled.
    pub left_out: u64,
    /// The rows about an insurance that the ledger does not record: a former, lower-priority or supplementary
    /// one.
    pub passed_over: u64,
    pub rejected: u64,
    /// The number of rejected rows of which some changes were made.
    pub partly: u64,
    /// How many of the left-out or passed-over rows wait for an employee's gap between two jobs to end.
    pub waiting: u64,
    pub changes: BTreeMap<ChangeKind, u64>,
}

impl UpdateTally {
    pub fn rows(&self) -> u64 {
        self.changed + self.unchanged + self.left_out + self.passed_over + self.rejected
    }

    /// Counts the changes of one person, each kind once.
    fn count_changes(&mut self, changes: &[Change]) {
        for (position, change) in changes.iter().enumerate() {
            if changes[..position].iter().all(|earlier| earlier.kind() != change.kind()) {
                *self.changes.entry(change.kind()).or_default() += 1;
            }
        }
    }
}

/// The result of an update or of its dry run.
#[derive(Clone, Debug)]
pub struct UpdateReport {
    pub tally: UpdateTally,
    /// The file with the rejected rows, if there are any.
    pub rejects: Option<PathBuf>,
    /// The file with the rejected rows that a higher office must decide.
    pub conflicts: Option<PathBuf>,
    /// The file that lists the deferred rows.
    pub waiting: Option<PathBuf>,
    /// The reason why the file does not count as an export.
    pub not_counted: Option<String>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
struct RejectedLine {
    line: u64,
    reason: String,
}

/// The differences between a file and the ledger.
pub struct UpdatePlan {
    pub tally: UpdateTally,
    /// The number of persons who would lose their relations.
    ended: u64,
    /// The number of persons who would be stopped, frozen or in arrears.
    stopped: u64,
    /// The number of persons whose changes only add facts that no agency has reported yet.
    added: u64,
    changed: ExternalSorter<ChangedPerson>,
    rejected: ExternalSorter<RejectedLine>,
    conflicts: ExternalSorter<conflicts::Conflict>,
    waiting: Vec<waiting::WaitingRow>,
}

impl UpdatePlan {
    /// Fails if the plan would change persons from an outdated file, or would end or stop more insurances
    /// than `max_ended` or, without it, the default limit. A corrected file would not restore the relations
    /// that end with them.
    pub async fn check(&self, update: &Update<'_>, max_ended: Option<u64>) -> Result<(), CliError> {
        let UpdatePlan { ended, stopped, .. } = *self;
        if self.tally.changed > 0 {
            update.export().check_age(self.added == self.tally.changed).await?;
        }
        let endings =
            StopLimitCheck { count: ended, one_in: PERSONS_PER_ALLOWED_ENDING, confirmed: max_ended };
        let explain = |limit| {
            tr!(
                "{ended} persons would lose their relations by a death, a termination, a move or another kind of \
                 insurance, and the limit is {limit}; --dry-run lists them",
                ended,
                limit
            )
        };
        endings.check(update.table, update.agency.count_insured(), explain).await?;
        let stops = StopLimitCheck {
            count: stopped,
            one_in: PERSONS_PER_ALLOWED_STOP,
            confirmed: max_ended.filter(|most| *most >= stopped),
        };
        let explain = |limit| {
            tr!(
                "{stopped} persons would be stopped, frozen or in arrears, and the limit is {limit}; --dry-run lists them",
                stopped,
                limit
            )
        };
        stops.check(update.table, update.agency.count_insured(), explain).await
    }
}

/// An update from a file that was checked.
pub struct Update<'a> {
    pub table: &'a Table,
    pub agency: &'a Agency,
    pub unknown: UnknownPersonPolicy,
    /// A new file for the rejected rows. Without one, they are written beside the table.
    pub rejects: Option<&'a Path>,
    pub observer: &'a dyn Observer,
}

impl Update<'_> {
    /// Compares the whole file with the ledger, and sends nothing.
    pub async fn compare(&self) -> Result<UpdatePlan, CliError> {
        if let Some(rejects) = self.rejects
            && rejects.exists()
        {
            return Err(file_exists_error(rejects));
        }
        compare::compare(self).await
    }

    /// Passes the changed persons to `show` in the order of the file, and writes the rejected rows.
    pub fn dry_run(
        &self,
        plan: UpdatePlan,
        mut show: impl FnMut(ChangedPerson) -> Result<(), CliError>,
    ) -> Result<UpdateReport, CliError> {
        plan.changed.into_sorted()?.try_for_each(|person| show(person?))?;
        self.report(plan.tally, plan.rejected, plan.conflicts, plan.waiting)
    }

    /// Sends the changes, and writes the rejected rows.
    ///
    /// # Errors
    /// Some changes may be made. Another update from the same file makes the others.
    pub async fn send(&self, plan: UpdatePlan) -> Result<UpdateReport, CliError> {
        let UpdatePlan { mut tally, changed, mut rejected, conflicts, waiting, .. } = plan;
        send::send_all(self, changed, &mut tally, &mut rejected).await.map_err(|error| {
            error.because(tr!("some changes may be made: the same command makes the others, and none twice"))
        })?;
        let mut report = self.report(tally, rejected, conflicts, waiting)?;
        if report.tally.left_out > 0 && report.tally.changed + report.tally.unchanged == 0 {
            self.observer.notice(&tr!(
                "the ledger has none of these persons as yours, so the file does not count as your daily export"
            ));
        } else {
            report.not_counted = self.export().report(report.tally.rejected).await?;
        }
        Ok(report)
    }

    fn export(&self) -> Export<'_> {
        Export { file: self.table, table: ExportTable::Persons, agency: self.agency }
    }

    fn report(
        &self,
        tally: UpdateTally,
        rejected: ExternalSorter<RejectedLine>,
        conflicts: ExternalSorter<conflicts::Conflict>,
        waiting: Vec<waiting::WaitingRow>,
    ) -> Result<UpdateReport, CliError> {
        let waiting = waiting::write(self.table, waiting)?;
        if tally.rejected == 0 {
            return Ok(UpdateReport { tally, rejects: None, conflicts: None, waiting, not_counted: None });
        }
        let mut rejected = rejected.into_sorted()?;
        let rejects = write_rejects(self.table, self.rejects, self.observer, |rows| {
            Ok(rejected.next_if(|next| next.line == rows.line())?.map(|next| next.reason))
        })?;
        Ok(UpdateReport {
            tally,
            rejects,
            waiting,
            conflicts: conflicts::write(self.table, conflicts)?,
            not_counted: None,
        })
    }
}

/// Stores an enum of the API by its number.
mod by_number {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub fn serialize<T: Copy + Into<i32>, S: Serializer>(value: &T, out: S) -> Result<S::Ok, S::Error> {
        (*value).into().cast_unsigned().serialize(out)
    }

    pub fn deserialize<'de, T: TryFrom<i32>, D: Deserializer<'de>>(input: D) -> Result<T, D::Error> {
        T::try_from(u32::deserialize(input)?.cast_signed()).map_err(|_| D::Error::custom("unknown number"))
    }
}
