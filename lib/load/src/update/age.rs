//! Keeps an old export from undoing what has happened since. The ledger knows the time and the digest of each export that
//! was loaded (rule `person-export`).

use super::{Update, UpdatePlan, UpdateTally};
use crate::agency::describe_refusal;
use client::v1::transaction::Call;
use client::{Outcome, Reason, v1};
use ledger::level;
use runtime::{CliError, Exit};

/// The length of the digest of a file, in hexadecimal digits.
const DIGEST_DIGITS: usize = 32;

impl UpdatePlan {
    /// Fails if the plan would change persons from a file that is older than the agency's last export, or that was loaded
    /// before.
    pub async fn check_age(&self, update: &Update<'_>) -> Result<(), CliError> {
        if self.tally.changed == 0 || !update.agency.has_level(level::EXPORT_REPORTS) {
            return Ok(());
        }
        let Outcome::Refused(refused) = update.agency.forecast(update.export_report()?).await? else {
            return Ok(());
        };
        let path = update.book.path.display();
        match refused.reason {
            Reason::EffectiveInPast => {
                let message = tr!("{} is older than your last export; nothing was sent", path);
                Err(CliError::new(Exit::Differs, message)
                    .because(tr!(
                        "its rows were exported more than 20 hours earlier, and would undo later changes"
                    ))
                    .next(tr!("export the persons again")))
            }
            // A part of an export may stay the same for days, while bindings enrol some of its persons.
            Reason::ExportReplaced if self.added < self.tally.changed => {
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
}

impl Update<'_> {
    /// Tells the ledger that the export has arrived. A file of which most is rejected, or that has only strangers, does not count.
    pub(super) async fn report_export(&self, tally: &UpdateTally) -> Result<(), CliError> {
        if tally.left_out > 0 && tally.changed + tally.unchanged == 0 {
            self.observer.notice(&tr!(
                "the ledger has none of these persons as yours, so the file does not count as your daily export"
            ));
            return Ok(());
        }
        // Rejected rows and conflicts come from an earlier export, and say nothing of all other persons.
        let is_remainder = self.book.rows()?.first_of(&["reject_reason", "accept"]).is_some();
        if !self.agency.has_level(level::EXPORT_REPORTS) || is_remainder || tally.rejected * 2 > tally.rows()
        {
            return Ok(());
        }
        match self.agency.submit(vec![(0, self.export_report()?)]).await?.pop() {
            // An outdated file has undone nothing, and the ledger keeps the time of the newer one.
            Some((_, Err(refused)))
                if !matches!(refused.reason, Reason::EffectiveInPast | Reason::ExportReplaced) =>
            {
                Err(CliError::new(Exit::Refused, describe_refusal(&refused)))
            }
            _ => Ok(()),
        }
    }

    fn export_report(&self) -> Result<Call, CliError> {
        let written_at = self.checked.exported_at.unwrap_or_else(host::clock::time_of_day);
        // All quiet days have the same file of changes, and each of them counts.
        let has_digest = self.agency.has_level(level::EXPORT_DIGESTS) && self.checked.count > 0;
        let digest =
            if has_digest { Some(self.book.hash()?.to_hex()[..DIGEST_DIGITS].to_owned()) } else { None };
        Ok(Call::ReportExport(v1::ReportExport { written_at: Some(written_at.into()), digest }))
    }
}
