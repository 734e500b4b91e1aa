//! The statement, the payment order and the payees of a closed month.

use crate::download::{Downloads, unwritten};
use crate::error::{Error, Result};
use axum::http::StatusCode;
use client::Client;
use ledger::Month;
use parking_lot::Mutex;
use program::i18n::{half, in_english};
use program::tr;
use statement::Report;
use statement::check::CheckItem;
use statement::data::Owner;
use statement::error::BuildError;
use statement::payees::MonthTotals;
use statement::read::{self, OpenMonthPolicy};
use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::path::Path;
use tokio::runtime::Handle;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

const MAX_KEPT_MONTHS: usize = 100;

/// A cache of the payees' totals for closed months, because reading them takes a scan. The period is part of
/// the key, because a month may be closed again after a restore.
#[derive(Default)]
pub struct MonthTotalsCache(Mutex<VecDeque<(Owner, proto::v1::Period, MonthTotals)>>);

/// The files that can be downloaded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Workbook,
    Order,
    Payees,
    /// The workbook and the csv files.
    Archive,
}

/// A request for a file of a statement.
pub struct Job {
    /// A client that acts on behalf of the requesting person.
    pub client: Client,
    pub month: Month,
    pub owner: Owner,
    pub kind: Kind,
}

impl MonthTotalsCache {
    /// The totals of a closed month.
    pub async fn read(
        &self,
        client: &Client,
        month: Month,
        owner: Owner,
        turns: &Downloads,
    ) -> Result<MonthTotals> {
        let period = client.period(wire::format_month(month)).await?.value;
        if period.closed_at.is_none() {
            return Err(refusal(month, BuildError::Closing));
        }
        if let Some((.., totals)) = self.0.lock().iter().find(|known| known.0 == owner && known.1 == period) {
            return Ok(totals.clone());
        }
        let _turn = turns.turn().await?;
        let totals = read::month_totals(client, month, owner).await.map_err(|error| refusal(month, error))?;
        let mut kept = self.0.lock();
        kept.push_front((owner, period, totals.clone()));
        kept.truncate(MAX_KEPT_MONTHS);
        Ok(totals)
    }
}

impl Kind {
    /// The kind that the last part of an address names.
    pub fn of(file: &str) -> Option<Kind> {
        match file {
            "statement.xlsx" => Some(Kind::Workbook),
            "order.xlsx" => Some(Kind::Order),
            "payees.xlsx" => Some(Kind::Payees),
            "files.zip" => Some(Kind::Archive),
            _ => None,
        }
    }
}

impl Job {
    /// Blocks until the file is written, and returns its name. The whole statement is checked also for the
    /// payment order, which moves money.
    pub fn write(&self, dir: &Path) -> Result<String> {
        let building = read::build(&self.client, self.month, self.owner, OpenMonthPolicy::Refuse, dir);
        let (data, report) =
            Handle::current().block_on(building).map_err(|error| refusal(self.month, error))?;
        require_matching_sums(&report)?;
        let stem = data.file_stem();
        Ok(match self.kind {
            Kind::Workbook => format!("{stem}.xlsx"),
            Kind::Order => {
                statement::write_payment_order(&data, dir).map_err(|error| unwritten(error.summary()))?
            }
            Kind::Payees => statement::write_payees(&data, &report.payees, dir)
                .map_err(|error| unwritten(error.summary()))?,
            Kind::Archive => write_archive(dir, &stem, &report).map_err(unwritten)?,
        })
    }
}

fn write_archive(dir: &Path, stem: &str, report: &Report) -> io::Result<String> {
    let name = format!("{stem}.zip");
    let mut archive = ZipWriter::new(File::create(dir.join(&name))?);
    for file in &report.files {
        let options = SimpleFileOptions::default().large_file(file.bytes >= u64::from(u32::MAX));
        archive.start_file(&file.name, options)?;
        io::copy(&mut File::open(dir.join(&file.name))?, &mut archive)?;
    }
    archive.finish()?;
    Ok(name)
}

/// Refuses a statement whose sums do not agree, and names them. Nobody may sign it, or pay by it.
fn require_matching_sums(report: &Report) -> Result<()> {
    if report.agrees() {
        return Ok(());
    }
    tracing::error!(why = in_english(|| differences(report)), "the sums of a statement do not agree");
    Err(Error::new(StatusCode::CONFLICT, "STATEMENT_DIFFERS", || {
        tr!(
            "sums of the statement do not agree ({causes}). Do not confirm or pay, and tell the operators of the system",
            differences(report)
        )
    }))
}

fn differences(report: &Report) -> String {
    let describe = |item: &CheckItem| {
        let should = item.expected.as_deref().unwrap_or_default();
        tr!("{}: {}, should be {should}", half(item.name), item.found, should)
    };
    let differing = report.items.iter().filter(|item| item.agrees() == Some(false));
    differing.map(describe).collect::<Vec<_>>().join(&tr!("; "))
}

pub fn refusal(month: Month, error: BuildError) -> Error {
    let month = wire::format_month(month);
    match error {
        BuildError::Open => {
            Error::new(StatusCode::CONFLICT, "MONTH_OPEN", || tr!("{month} is not closed", month))
        }
        BuildError::Closing => {
            Error::new(StatusCode::CONFLICT, "MONTH_CLOSING", || tr!("{month} is being closed", month))
        }
        BuildError::Node(error) => error.into(),
        BuildError::Invalid(cause) => {
            tracing::error!(why = cause, "the answer of a node is not understood");
            Error::new(StatusCode::BAD_GATEWAY, "ANSWER_INVALID", || {
                tr!("the answer of the node is not understood")
            })
        }
        BuildError::File(error) => unwritten(error.summary()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_whose_sums_differ_is_refused_with_the_cause() {
        let report = |found: &str| Report {
            items: vec![CheckItem {
                name: "应付合计 payable",
                found: found.into(),
                expected: Some("650.00".into()),
            }],
            files: Vec::new(),
            moved_aside: Vec::new(),
            across: Default::default(),
            inside: 0,
            counterparties: 0,
            totals: Default::default(),
            payees: Default::default(),
        };
        assert!(require_matching_sums(&report("650.00")).is_ok());
        let error = require_matching_sums(&report("649.00")).expect_err("the sums differ");
        assert!(format!("{error:?}").contains("(payable: 649.00, should be 650.00)"), "{error:?}");
    }
}
