//! Tells the ledger what the job's commands do not report themselves (rule `person-export`).

use crate::cli_error::{CliError, Exit};
use crate::person_key::{self, KeyArgs};
use client::trust::Purpose;
use client::v1::{ExportTable, ReportExport};
use client::{Client, Outcome};
use ledger::level;
use load::Scope;
use node::host::clock::time_of_day;
use operator::connect::{Nodes, RESPONSE_TIMEOUT, connect};

pub struct Reporter {
    client: Client,
    /// False below the rule level that has these reports.
    is_heard: bool,
}

impl Reporter {
    pub async fn connect(nodes: &Nodes, scope: &Scope) -> Result<Reporter, CliError> {
        let node = connect(nodes, Purpose::Caller(scope.caller())).await?;
        let info = node.ledger_info("load", nodes, RESPONSE_TIMEOUT).await?;
        Ok(Reporter {
            client: nodes.client()?.acting_as(scope.caller()).within(RESPONSE_TIMEOUT),
            is_heard: info.rule_level >= level::EXPORT_TABLES.into(),
        })
    }

    /// Fails for a wrong key, which each load would take for a fault of its file.
    pub async fn check_key(&self, key: &KeyArgs) -> Result<(), CliError> {
        let Some(key) = key.read()? else { return Ok(()) };
        person_key::check(&key, &self.client).await
    }

    pub async fn report_failure(&self, table: ExportTable) -> Result<(), CliError> {
        self.report(table, true).await
    }

    pub async fn report_agreement(&self) -> Result<(), CliError> {
        self.report(ExportTable::Book, false).await
    }

    async fn report(&self, table: ExportTable, failed: bool) -> Result<(), CliError> {
        if !self.is_heard {
            return Ok(());
        }
        let written_at = Some(time_of_day().into());
        let report = ReportExport { written_at, digest: None, table: table.into(), failed };
        match self.client.call(report).send().await? {
            Outcome::Done(_) | Outcome::Reversed { .. } => Ok(()),
            Outcome::Refused(refused) => Err(CliError::new(Exit::Differs, i18n::reason(refused.reason))),
            Outcome::Unknown(_) => Err(CliError::new(Exit::Unknown, tr!("the outcome is unknown"))),
        }
    }
}
