//! Keeps an old export from undoing what has happened since. The ledger knows the time and the digest of each export that
//! was loaded (rule `person-export`).

use super::{Update, UpdatePlan, UpdateTally};
use crate::agency::describe_refusal;
use crate::book::exported;
use client::v1::transaction::Call;
use client::{Outcome, Reason, v1};
use ledger::level;
use ledger::limits::MAX_EXPORT_AGE_MS;
use runtime::{CliError, Exit};
use std::time::{Duration, SystemTime};

/// The length of the digest of a file, in hexadecimal digits.
const DIGEST_DIGITS: usize = 32;
/// The time within which the parts of one export are written, if only their files tell it. They may be loaded in any order.
const PARTS_SPREAD: Duration = Duration::from_secs(60 * 60);
/// The time by which an export may be ahead of this machine. A later one would pass for the newest, however old its rows are.
const MAX_AHEAD: Duration = Duration::from_secs(60 * 60);

impl UpdatePlan {
    /// Fails if the plan would change persons from a file that is older than the agency's last export, or that was loaded
    /// before.
    pub async fn check_age(&self, update: &Update<'_>) -> Result<(), CliError> {
        if update.written_at() > host::clock::time_of_day() + MAX_AHEAD {
            let message =
                tr!("the time of {} lies in the future; nothing was sent", update.book.path.display());
            return Err(CliError::new(Exit::Differs, message).next(tr!("correct exported_at, or the clock")));
        }
        if self.tally.changed == 0 || !update.agency.has_level(level::EXPORT_REPORTS) {
            return Ok(());
        }
        let changes_known_persons = self.added < self.tally.changed;
        let refusal = if changes_known_persons && !update.is_remainder()? && update.is_overtaken().await? {
            Some(Reason::EffectiveInPast)
        } else {
            update.refusal_of(update.export_report()?).await?
        };
        let path = update.book.path.display();
        match refusal {
            Some(Reason::EffectiveInPast) => {
                let message = tr!("{} is older than your last export; nothing was sent", path);
                Err(CliError::new(Exit::Differs, message)
                    .because(tr!("its rows would undo later changes"))
                    .next(tr!("export the persons again, and load the parts of an export in the order of their times")))
            }
            // A part of an export may stay the same for days, while bindings enrol some of its persons.
            Some(Reason::ExportReplaced) if changes_known_persons => {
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
        if !self.agency.has_level(level::EXPORT_REPORTS)
            || self.is_remainder()?
            || tally.rejected * 2 > tally.rows()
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

    /// True for rejected rows and conflicts. They come from an earlier export, and say nothing of all other persons.
    fn is_remainder(&self) -> Result<bool, CliError> {
        Ok(self.book.rows()?.first_of(&["reject_reason", "accept"]).is_some())
    }

    /// True if an export that is later than any part of this one was loaded. The ledger itself allows for a remainder, so it is
    /// asked about a time that is earlier by the difference.
    async fn is_overtaken(&self) -> Result<bool, CliError> {
        let spread = if self.book.rows()?.has(exported::COLUMN) { Duration::ZERO } else { PARTS_SPREAD };
        let earlier = self.written_at() + spread - Duration::from_millis(MAX_EXPORT_AGE_MS);
        let written_at = Some(earlier.max(SystemTime::UNIX_EPOCH).into());
        let report = Call::ReportExport(v1::ReportExport { written_at, ..Default::default() });
        Ok(self.refusal_of(report).await? == Some(Reason::EffectiveInPast))
    }

    async fn refusal_of(&self, report: Call) -> Result<Option<Reason>, CliError> {
        Ok(match self.agency.forecast(report).await? {
            Outcome::Refused(refused) => Some(refused.reason),
            _ => None,
        })
    }

    fn written_at(&self) -> SystemTime {
        self.checked.exported_at.unwrap_or_else(host::clock::time_of_day)
    }

    fn export_report(&self) -> Result<Call, CliError> {
        // All quiet days have the same file of changes, and each of them counts.
        let has_digest = self.agency.has_level(level::EXPORT_DIGESTS) && self.checked.count > 0;
        let digest =
            if has_digest { Some(self.book.hash()?.to_hex()[..DIGEST_DIGITS].to_owned()) } else { None };
        Ok(Call::ReportExport(v1::ReportExport {
            written_at: Some(self.written_at().into()),
            digest,
            ..Default::default()
        }))
    }
}
