//! Resident insurances that are deferred, because an employee keeps her relations between jobs (rule
//! `person-between-jobs`).

use super::change::Change;
use super::plan::Plan;
use super::row::InsuranceFacts;
use crate::table::Table;
use client::{Insurance, InsuranceStatus as Status};
use ledger::Stamp;
use ledger::rules::insurer::CurrentInsurance;
use ledger::stamp::DAY_MS;
use program::CliError;
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use uuid::Uuid;

/// A deferred row, which a later export must contain again.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct WaitingRow {
    pub line: u64,
    pub person: Uuid,
    /// The end of the gap. Below rule level 9 it has none.
    pub until: Option<SystemTime>,
}

pub(super) fn is_resident(row: &InsuranceFacts) -> bool {
    (row.insurance, row.status) == (Insurance::Resident, Status::Normal)
}

/// True if a person is between two jobs once a plan is carried out.
pub(super) fn is_between_jobs(present: CurrentInsurance, plan: &Plan) -> bool {
    let Plan::Changes { changes, .. } = plan else { return present.is_between_jobs() };
    let in_gap = changes.iter().try_fold(present.is_in_job_gap(), |in_gap, change| match change {
        Change::SetStatus(status) => Some(matches!(status, Status::Stopped | Status::Arrears)),
        Change::Enrol { .. } | Change::Terminate | Change::RegisterDeath => None,
        _ => Some(in_gap),
    });
    present.bridges_gap && present.insurance == ledger::command::Insurance::Employee && in_gap == Some(true)
}

/// The first day on which a gap is over, in Beijing.
fn day(end: SystemTime) -> String {
    let since_epoch = (end + Duration::from_millis(DAY_MS)).duration_since(UNIX_EPOCH).unwrap_or_default();
    wire::format_day(Stamp(since_epoch.as_millis() as u64).day())
}

/// Lists the rows beside the table, in place of the list of an earlier run. Returns the path, if there are
/// any.
pub(super) fn write(table: &Table, mut rows: Vec<WaitingRow>) -> Result<Option<PathBuf>, CliError> {
    let path = table.path.with_extension("waiting.csv");
    if rows.is_empty() && !path.exists() {
        return Ok(None);
    }
    rows.sort();
    let line = |WaitingRow { line, person, until }: &WaitingRow| {
        format!("{line},{person},{}\n", until.map(day).unwrap_or_default())
    };
    program::files::replace(
        &path,
        &format!("line,person,until\n{}", rows.iter().map(line).collect::<String>()),
    )?;
    Ok((!rows.is_empty()).then_some(path))
}
