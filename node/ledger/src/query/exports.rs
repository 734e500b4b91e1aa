//! How recent each office's daily exports are (rule `person-export`).

use crate::command::{Caller, ExportTable};
use crate::stamp::Stamp;
use crate::state::{ExportRecord, State};
use alloc::vec::Vec;

/// The kinds of export that are expected every day.
const DAILY_EXPORT_TABLES: [ExportTable; 3] =
    [ExportTable::Persons, ExportTable::Institutions, ExportTable::Book];

/// A daily export that is watched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastExport {
    /// The province or the area.
    pub office: Caller,
    /// The table.
    pub table: ExportTable,
    /// The last success that counts for the office, and its own failure since then.
    pub record: ExportRecord,
    /// The time from which the next export is waited for. None if the office has only failed.
    pub awaited_since: Option<Stamp>,
}

/// The status of the daily exports. Each is monitored from the office's first report about that table.
///
/// A province's export counts for all its areas, and a pooling area's for the areas merged into it. A
/// province shows the newest export by any of its offices, but only its own success clears its failure. If a
/// province with its own book has never exported its persons, that export is awaited from its changeover.
pub fn last_exports(state: &State) -> Vec<LastExport> {
    let mut exports = Vec::new();
    for table in DAILY_EXPORT_TABLES {
        let mut watch = |office, record: ExportRecord, changeover: Option<Stamp>| {
            let awaited_since = record.written_at.or(changeover);
            if awaited_since.is_some() || record.failed_at.is_some() {
                exports.push(LastExport { office, table, record, awaited_since });
            }
        };
        for (province, record) in state.provinces.iter() {
            let whole = state.export(Caller::Province(*province), table);
            let mut newest = whole;
            for (area, _) in state.areas.iter().filter(|(area, _)| area.province() == *province) {
                let own = state.export(Caller::Agency(*area), table);
                if own == ExportRecord::default() {
                    continue;
                }
                let pool = state.export(Caller::Agency(state.effective_area(*area)), table);
                let wider = with_success_of(whole, pool);
                let failed_at = own.failed_at.filter(|failed_at| Some(*failed_at) >= wider.succeeded_at);
                watch(Caller::Agency(*area), ExportRecord { failed_at, ..with_success_of(own, wider) }, None);
                newest = with_success_of(newest, own);
            }
            let keeping = record.keeping.iter().flatten().rfind(|(from, _)| *from <= state.time());
            let changeover = keeping.filter(|(_, keeping)| keeping.outside && table == ExportTable::Persons);
            watch(Caller::Province(*province), newest, changeover.map(|(from, _)| *from));
        }
    }
    exports
}

/// Returns `record` with the success times of `other`, where those are later.
fn with_success_of(record: ExportRecord, other: ExportRecord) -> ExportRecord {
    ExportRecord {
        written_at: record.written_at.max(other.written_at),
        succeeded_at: record.succeeded_at.max(other.succeeded_at),
        failed_at: record.failed_at,
    }
}
