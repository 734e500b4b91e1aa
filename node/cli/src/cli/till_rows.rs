//! Parses the columns of a hospital's till export that both `reenter` and `reconcile` read.

use spreadsheet::{TableReader, yuan};

/// The part of `acct_mulaid_pay` that the platform has paid by itself, as its own family aid (家庭共济).
pub const FAMILY_AID_COLUMN: &str = "family_aid_pay";

/// An amount in fen. It is below zero in most refunds.
pub fn fen(row: &TableReader, name: &str) -> Result<i128, String> {
    let fen = Some(row.fen(name)?).filter(|fen| fen.abs() <= yuan::MAX_NUMERIC_FEN);
    fen.ok_or_else(|| row.invalid_cell_error(name, &tr!("an amount in yuan, such as 1234.50")))
}

/// The ledger's share of `acct_mulaid_pay`, in signed fen. Without [`FAMILY_AID_COLUMN`], the whole amount.
pub fn ledger_aid_fen(row: &TableReader) -> Result<i128, String> {
    let aid = fen(row, "acct_mulaid_pay")?;
    if !row.has(FAMILY_AID_COLUMN) || aid == 0 {
        return Ok(aid);
    }
    // An empty cell is an error, not zero: the export's SQL join may have missed the platform's row.
    let rest = aid.abs() - fen(row, FAMILY_AID_COLUMN)?.abs();
    if rest < 0 || row.text(FAMILY_AID_COLUMN).is_empty() {
        return Err(
            row.invalid_cell_error(FAMILY_AID_COLUMN, &tr!("an amount from 0.00 up to acct_mulaid_pay"))
        );
    }
    Ok(aid.signum() * rest)
}

/// True if the row is flagged as a refund. Platforms also set this flag on the cancelled settlement.
pub fn has_refund_flag(row: &TableReader) -> Result<bool, String> {
    row.flag("refd_setl_flag")
}
