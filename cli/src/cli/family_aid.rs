//! A platform's own family aid (家庭共济) shares `acct_mulaid_pay` with the aid of the ledger. A column tells them apart.

use spreadsheet::{TableInput, TableReader};

/// The part of `acct_mulaid_pay` that the platform has paid by itself.
pub const COLUMN: &str = "family_aid_pay";

/// The ledger's part of the aid in the current row, in fen, with the sign of `acct_mulaid_pay`. Without the column, it is all.
pub fn aid_of_ledger(reader: &TableReader<impl TableInput>) -> Result<i128, String> {
    let aid = reader.fen("acct_mulaid_pay")?;
    if !reader.has(COLUMN) || aid == 0 {
        return Ok(aid);
    }
    // A join leaves the cell empty if it has not found the platform's row.
    let rest = aid.abs() - reader.fen(COLUMN)?.abs();
    if rest < 0 || reader.cell(COLUMN)?.trim().is_empty() {
        return Err(reader.invalid_cell_error(COLUMN, &tr!("amount from 0.00 up to acct_mulaid_pay")));
    }
    Ok(aid.signum() * rest)
}
