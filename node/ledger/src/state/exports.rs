//! What each office has reported of its exports (rule `person-export`).

use super::State;
use crate::command::{Caller, ExportTable};
use crate::id::FileDigest;
use crate::level;
use crate::stamp::Stamp;
use serde::{Deserialize, Serialize};

/// The reports of one office about one table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportRecord {
    /// The time at which the newest export was written.
    pub written_at: Option<Stamp>,
    /// The ledger time of the last success.
    pub succeeded_at: Option<Stamp>,
    /// The ledger time of the last failure since then.
    pub failed_at: Option<Stamp>,
}

impl ExportTable {
    /// The key of a file in [`State::export_files`], which all tables share. The same file may be loaded as
    /// two tables, so the table's number goes into the first byte. The files of persons keep their digests.
    pub fn file_key(self, digest: FileDigest) -> FileDigest {
        FileDigest(digest.0 ^ (u128::from(self as u8) << (u128::BITS - u8::BITS)))
    }
}

impl State {
    /// What an office has reported about a table. A report from below [`level::EXPORT_TABLES`] has only the
    /// time of the export, which is also used as `succeeded_at`.
    pub fn export(&self, office: Caller, table: ExportTable) -> ExportRecord {
        self.export_reports.get((office, table)).copied().unwrap_or_else(|| {
            let written_at = self.exports.get(office).copied().filter(|_| table == ExportTable::Persons);
            ExportRecord { written_at, succeeded_at: written_at, failed_at: None }
        })
    }

    /// Records a successful export, and clears any earlier failure.
    pub(crate) fn record_export_success(&mut self, office: Caller, table: ExportTable, written_at: Stamp) {
        if self.rule_level() >= level::EXPORT_TABLES {
            let record =
                ExportRecord { written_at: Some(written_at), succeeded_at: Some(self.now), failed_at: None };
            self.export_reports.set((office, table), record);
        } else {
            self.exports.set(office, written_at);
        }
    }
}
