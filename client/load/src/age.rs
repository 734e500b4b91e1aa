//! Keeps an old file from undoing what has happened since. The ledger knows the time of each office's last
//! export of each table (rule `person-export`).

use crate::agency::{Agency, describe_refusal};
use crate::table::Table;
use client::v1::transaction::Call;
use client::v1::{ExportTable, ReportExport};
use client::{Outcome, Reason};
use ledger::level;
use ledger::limits::MAX_EXPORT_AGE_MS;
use program::{CliError, Exit};
use std::time::{Duration, SystemTime};

/// The length of the digest of a file, in hexadecimal digits.
const DIGEST_DIGITS: usize = 32;
/// How far apart the file times of one export's parts may be, without `exported_at`. Parts may be loaded in
/// any order.
const MAX_PARTS_INTERVAL: Duration = Duration::from_hours(1);

/// A file, as an export of one of the tables whose times the ledger keeps.
pub(crate) struct Export<'a> {
    pub file: &'a Table,
    pub table: ExportTable,
    pub agency: &'a Agency,
}

impl Export<'_> {
    /// Fails if the file is older than the agency's last export, or is a daily export of persons that was
    /// loaded before. A file that `only_adds` persons may be late, like a file of conflicts.
    pub async fn check_age(&self, only_adds: bool) -> Result<(), CliError> {
        if !self.is_tracked() {
            return Ok(());
        }
        let refusal = if !only_adds && !self.may_be_late() && self.has_newer_export().await? {
            Some(Reason::EffectiveInPast)
        } else {
            self.refusal_of(self.export_report_call()?).await?
        };
        let path = self.file.path.display();
        match refusal {
            Some(Reason::EffectiveInPast) => {
                let message = tr!("{} is older than your last export; nothing was sent", path);
                Err(CliError::new(Exit::Differs, message)
                    .because(tr!("its rows would undo later changes"))
                    .next(tr!(
                        "export the table again, and load the parts of an export in the order of their times"
                    )))
            }
            // A file that only adds may repeat: it can stay the same for days, while bindings enrol its
            // persons.
            Some(Reason::ExportReplaced) if !only_adds => {
                let message =
                    tr!("a file with the same contents as {} was loaded before; nothing was sent", path);
                Err(CliError::new(Exit::Differs, message)
                    .because(tr!("the ledger has changed since, and this file would undo that"))
                    .next(tr!(
                        "export the persons again. If a new export can equal an old one, give it the column exported_at, \
                         with a time such as 2027-01-05 02:00:00"
                    )))
            }
            _ => Ok(()),
        }
    }

    /// Tells the ledger that the export has arrived, or returns the reason why the file does not count as
    /// one.
    pub async fn report(&self, rejected: u64) -> Result<Option<String>, CliError> {
        let rows = self.file.count();
        let has_statuses = match self.table {
            ExportTable::Persons => ["status", "died_on"].iter().any(|name| self.file.has_values(name)),
            ExportTable::Institutions => {
                ["status", "vali_flag"].iter().any(|name| self.file.has_values(name))
            }
            _ => true,
        };
        if self.is_rejects_or_conflicts() {
            return Ok(None);
        } else if rejected * 2 > rows {
            return Ok(Some(tr!("{rejected} of {rows} rows were rejected", rejected, rows)));
        } else if rows > 0 && !has_statuses {
            return Ok(Some(tr!("no row has a status, so the file can stop nobody")));
        } else if !self.is_tracked() {
            return Ok(None);
        }
        match self.agency.submit(vec![(0, self.export_report_call()?)]).await?.pop() {
            // An outdated file has undone nothing, and the ledger keeps the time of the newer one.
            Some((_, Err(refused)))
                if !matches!(refused.reason, Reason::EffectiveInPast | Reason::ExportReplaced) =>
            {
                Err(CliError::new(Exit::Refused, describe_refusal(&refused)))
            }
            _ => Ok(None),
        }
    }

    fn is_tracked(&self) -> bool {
        self.agency.has_rule_level(if self.table == ExportTable::Persons {
            level::EXPORT_REPORTS
        } else {
            level::EXPORT_TABLES
        })
    }

    /// True for a *remainder*: a file of rejected rows or of conflicts. It holds only some rows of an earlier
    /// export.
    fn is_rejects_or_conflicts(&self) -> bool {
        self.file.header().first_of(&["reject_reason", "accept"]).is_some()
    }

    /// True for a remainder that may be loaded after a newer export: conflicts, which another office passes
    /// on, and rejected rows of a first load, which only add. Corrected rows of a daily export would undo the
    /// newer export.
    fn may_be_late(&self) -> bool {
        let is_daily = matches!(self.table, ExportTable::Persons | ExportTable::Institutions);
        self.file.header().has("accept") || self.is_rejects_or_conflicts() && !is_daily
    }

    /// True if an export newer than all parts of this one has been loaded. The ledger tolerates reports that
    /// are up to `MAX_EXPORT_AGE_MS` late, for remainders, so the query subtracts that tolerance.
    async fn has_newer_export(&self) -> Result<bool, CliError> {
        let spread = if self.file.header().has("exported_at") { Duration::ZERO } else { MAX_PARTS_INTERVAL };
        let earlier = self.file.exported_at() + spread - Duration::from_millis(MAX_EXPORT_AGE_MS);
        Ok(self.refusal_of(self.export_report_call_at(earlier, None)).await? == Some(Reason::EffectiveInPast))
    }

    async fn refusal_of(&self, report: Call) -> Result<Option<Reason>, CliError> {
        Ok(match self.agency.forecast(report).await? {
            Outcome::Refused(refused) => Some(refused.reason),
            _ => None,
        })
    }

    fn export_report_call(&self) -> Result<Call, CliError> {
        // Only non-empty files of persons get a digest. Other tables can return to earlier contents, as when
        // a suspension ends.
        let has_digest = self.table == ExportTable::Persons
            && self.agency.has_rule_level(level::EXPORT_DIGESTS)
            && self.file.count() > 0;
        let digest =
            if has_digest { Some(self.file.hash()?.to_hex()[..DIGEST_DIGITS].to_owned()) } else { None };
        Ok(self.export_report_call_at(self.file.exported_at(), digest))
    }

    fn export_report_call_at(&self, time: SystemTime, digest: Option<String>) -> Call {
        let written_at = Some(time.max(SystemTime::UNIX_EPOCH).into());
        Call::ReportExport(ReportExport { written_at, digest, table: self.table.into(), failed: false })
    }
}
