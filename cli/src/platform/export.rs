//! Reads the platform's export of its bills.

use super::cases::Case;
use crate::cli_error::CliError;
use spreadsheet::{TableReader, read_file};
use std::collections::BTreeMap;
use std::path::Path;

const COLUMNS: &[&str] = &["setl_id", "certno", "share", "aid", "unsent"];

/// A bill of a test patient, as the platform has it.
#[derive(Clone, Debug)]
pub struct Bill {
    pub case: Case,
    /// Its number in the ledger.
    pub number: String,
    /// The amounts, in fen.
    pub share: i128,
    pub aid: i128,
    pub is_unsent: bool,
}

/// Returns the bills of the test patients, and leaves out the others.
pub fn read(path: &Path) -> Result<Vec<Bill>, CliError> {
    let cases: BTreeMap<String, Case> = Case::ALL.into_iter().map(|case| (case.certno(), case)).collect();
    read_file(path, |file| {
        let mut table = TableReader::open_export(file, &[COLUMNS])?;
        let mut bills = Vec::new();
        while table.advance_past_totals("setl_id")? {
            let Some(&case) = cases.get(&table.id("certno")?.to_uppercase()) else { continue };
            let is_unsent = match table.cell("unsent")?.to_lowercase().as_str() {
                "yes" | "y" | "true" | "t" | "1" | "是" => true,
                "no" | "n" | "false" | "f" | "0" | "否" | "" | "null" | "\\n" => false,
                _ => return Err(table.invalid_cell_error("unsent", &tr!("yes or no"))),
            };
            let number = gateway::bill_in_ledger(&table.id("setl_id")?);
            if bills.iter().any(|bill: &Bill| bill.case == case && bill.number == number) {
                return Err(tr!("line {} has a bill for the second time", table.line()));
            }
            bills.push(Bill { case, number, share: table.fen("share")?, aid: table.fen("aid")?, is_unsent });
        }
        Ok(bills)
    })
}
