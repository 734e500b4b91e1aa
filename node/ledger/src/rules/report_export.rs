//! An agency reports that it has loaded or compared an export file, or has failed to.

use super::{RuleResult, TransactionType, ensure, is_agency};
use crate::command::{Caller, ExportTable};
use crate::decision::{Events, Refusal};
use crate::id::FileDigest;
use crate::level;
use crate::limits::MAX_EXPORT_AGE_MS;
use crate::stamp::Stamp;
use crate::state::{ExportRecord, State};
use serde::{Deserialize, Serialize};

/// Records the time of an export, so that every node can tell when the next one is overdue, and a loader can
/// tell that its file is outdated. No other rule depends on it (rule `person-export`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportExport {
    /// The time at which the file was written. One in the future counts as now.
    pub written_at: Stamp,
    /// The digest of the file, by which a copy with a new time is recognised.
    #[serde(with = "crate::codec::later")]
    pub digest: Option<FileDigest>,
    /// The table. None stands for the daily export of persons.
    #[serde(with = "crate::codec::later")]
    pub table: Option<ExportTable>,
    /// True if the load or the comparison has failed. Then nothing else is noted.
    #[serde(with = "crate::codec::later")]
    pub failed: Option<bool>,
}

impl TransactionType for ReportExport {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn level(&self) -> u16 {
        if self.table.is_some() || self.failed.is_some() {
            level::EXPORT_TABLES
        } else if self.digest.is_some() {
            level::EXPORT_DIGESTS
        } else {
            level::EXPORT_REPORTS
        }
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        match *caller {
            Caller::Agency(area) => ensure(state.areas.get(area).is_some(), Refusal::AreaUnknown)?,
            Caller::Province(code) => ensure(state.provinces.get(code).is_some(), Refusal::ProvinceUnknown)?,
            _ => {}
        }
        let table = self.table.unwrap_or(ExportTable::Persons);
        if self.failed == Some(true) {
            let record = ExportRecord { failed_at: Some(state.now), ..state.export(*caller, table) };
            state.export_reports.set((*caller, table), record);
            return Ok(Events::new());
        }
        // Ledger time may have been set back since.
        let last = |office| state.export(office, table).written_at.map(|last| state.now.min(last));
        let own = last(*caller);
        let newest = match *caller {
            Caller::Agency(area) => own.max(last(Caller::Province(area.province()))),
            _ => own,
        };
        ensure(Some(self.written_at.plus_ms(MAX_EXPORT_AGE_MS)) >= newest, Refusal::EffectiveInPast)?;
        let file = self.digest.map(|digest| (*caller, table.file_key(digest)));
        let known = file.and_then(|file| state.export_files.get(file));
        // A file with a known digest counts as a new export only on a later day, and only if no other export
        // came in between.
        let is_new = |known: &Stamp| Some(*known) >= newest && self.written_at.day() > known.day();
        ensure(known.is_none_or(is_new), Refusal::ExportReplaced)?;

        // From here on the report must succeed.
        let written_at = self.written_at.min(state.now);
        state.record_export_success(*caller, table, own.map_or(written_at, |own| own.max(written_at)));
        if let Some(file) = file {
            state.export_files.set(file, newest.map_or(written_at, |newest| newest.max(written_at)));
        }
        Ok(Events::new())
    }
}
