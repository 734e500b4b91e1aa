//! Reads the platform's export of its bills.

use super::cases::Case;
use crate::cli_error::CliError;
use crate::progress::TerminalObserver;
use gateway::OddNumbers;
use load::kinds::{self, PERSON};
use load::{Table, TableOptions};
use std::collections::BTreeMap;
use std::path::Path;

/// A bill of a test patient, as the platform has it.
#[derive(Clone, Debug)]
pub struct ExportedBill {
    pub case: Case,
    /// Its number in the ledger.
    pub number: String,
    /// The amounts, in fen.
    pub share: i128,
    pub aid: i128,
    pub is_unsent: bool,
}

/// Returns the bills of the test patients, and leaves out the others.
pub fn read(path: &Path) -> Result<Vec<ExportedBill>, CliError> {
    let cases: BTreeMap<String, Case> = Case::ALL.iter().map(|case| (case.certno(), *case)).collect();
    let mut bills = Vec::new();
    Table::open(path, &kinds::PLATFORM_BILLS, TableOptions::for_lookups(None), &TerminalObserver)?.for_each(
        |row| {
            let document = row.if_filled(PERSON.number, |_| row.document(PERSON, OddNumbers::Admit))?;
            if let Some(&case) = document.and_then(|document| cases.get(document.number())) {
                let number = gateway::bill_in_ledger(&row.id(row.filled("setl_id")?)?);
                bills.push(ExportedBill {
                    case,
                    number,
                    share: row.fen("share")?,
                    aid: row.fen("aid")?,
                    is_unsent: row.flag("unsent")?,
                });
            }
            Ok(())
        },
    )?;
    Ok(bills)
}
