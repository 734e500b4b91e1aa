//! Tells the ledger what the job's commands do not report themselves (rule `person-export`).

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, RESPONSE_TIMEOUT, connect};
use crate::person_key::{self, KeyArgs};
use client::trust::Purpose;
use client::v1::{ExportTable, Loss, ProgramReport, ReportExport, ReportRepeated, Restore};
use client::{Client, Outcome, Read, TransactionType};
use ledger::level;
use ledger::query::catch_up::MAX_WAIT_FOR_BILLS;
use load::Scope;
use node::host::clock::time_of_day;
use std::time::SystemTime;

/// The job's name on its province's checklist.
const PROGRAM_NAME: &str = "daily-job";

pub struct Reporter {
    client: Client,
    scope: Scope,
    /// False if the rule level is too low for these reports.
    is_heard: bool,
}

impl Reporter {
    pub async fn connect(nodes: &Nodes, scope: &Scope) -> Result<Reporter, CliError> {
        let node = connect(nodes, Purpose::Caller(scope.caller())).await?;
        let info = node.ledger_info("load", nodes, RESPONSE_TIMEOUT).await?;
        Ok(Reporter {
            client: nodes.client()?.acting_as(scope.caller()).within(RESPONSE_TIMEOUT),
            scope: scope.clone(),
            is_heard: info.rule_level >= level::EXPORT_TABLES.into(),
        })
    }

    /// Fails for a wrong pseudonymisation key. Otherwise, every load would fail and blame its file.
    pub async fn check_key(&self, key: &KeyArgs) -> Result<(), CliError> {
        let Some(key) = key.read()? else { return Ok(()) };
        person_key::check(&key, &self.client).await
    }

    /// The last restore, with the checklist of the province, and the ledger's present index.
    pub async fn restore(&self) -> Result<Read<Option<Restore>>, CliError> {
        Ok(self.client.restore_in(self.scope.province()).await?)
    }

    fn checklist_entry<'a>(&self, restore: &'a Restore) -> Option<&'a ProgramReport> {
        let mut programs = restore.checklist.iter().flat_map(|list| &list.programs);
        programs.find(|own| own.office == self.scope.code && own.program == PROGRAM_NAME)
    }

    /// The latest restore loss, and earlier ones that the job has not reported.
    pub fn unreported_losses<'a>(&self, restore: &'a Restore) -> &'a [Loss] {
        let settled = self.checklist_entry(restore).map_or(0, |own| own.settled_losses as usize);
        &restore.losses[settled.min(restore.losses.len().saturating_sub(1))..]
    }

    /// True while lost exports must wait for the lost bills, because a reloaded death or insurance stop could
    /// block their payment.
    pub async fn awaits_bills(&self, restore: &Restore) -> Result<bool, CliError> {
        let restored_at = restore.restored_at.and_then(|time| SystemTime::try_from(time).ok());
        let age = restored_at.and_then(|time| time_of_day().duration_since(time).ok());
        Ok(age.unwrap_or_default() < MAX_WAIT_FOR_BILLS
            && !self.client.provinces_without_bills().await?.is_empty())
    }

    /// Reports that nothing is left to reload, unless already reported. The first report also puts the job on
    /// the province's checklist for later restores.
    pub async fn report_repeated(&self, restore: Option<&Restore>) -> Result<(), CliError> {
        if restore.and_then(|restore| self.checklist_entry(restore)).is_some_and(|own| own.has_repeated) {
            return Ok(());
        }
        self.send(ReportRepeated {
            program: PROGRAM_NAME.into(),
            restored_at: restore.and_then(|last| last.restored_at),
        })
        .await
    }

    pub async fn report_failure(&self, table: ExportTable) -> Result<(), CliError> {
        self.report(table, true).await
    }

    pub async fn report_book_matches(&self) -> Result<(), CliError> {
        self.report(ExportTable::Book, false).await
    }

    async fn report(&self, table: ExportTable, failed: bool) -> Result<(), CliError> {
        let written_at = Some(time_of_day().into());
        self.send(ReportExport { written_at, digest: None, table: table.into(), failed }).await
    }

    async fn send(&self, report: impl TransactionType) -> Result<(), CliError> {
        if !self.is_heard {
            return Ok(());
        }
        match self.client.call(report).send().await? {
            Outcome::Done(_) | Outcome::Reversed { .. } => Ok(()),
            Outcome::Refused(refused) => {
                Err(CliError::new(Exit::Differs, program::i18n::reason(refused.reason)))
            }
            Outcome::Unknown(_) => Err(CliError::new(Exit::Unknown, tr!("the outcome is unknown"))),
        }
    }
}
