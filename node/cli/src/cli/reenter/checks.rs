//! Checks that refuse a whole till file before anything is entered.

use crate::cli_error::{CliError, Exit};
use crate::show::format_stamp;
use client::v1::Restore;
use client::{Client, KeyStatus};
use gateway::reentry::{Doubt, Report, TillRow};
use gateway::{PersonKey, check, ids};
use ledger::Stamp;
use std::collections::BTreeMap;

pub(super) fn never_restored() -> CliError {
    CliError::new(Exit::Differs, tr!("this ledger was never restored; nothing was entered"))
        .because(tr!("these nodes may belong to the old cluster"))
        .next(tr!("give --addr the address of a node of the restored cluster"))
}

/// Refuses a file whose `vali_flag`s seem inverted: void rows are rare, and voiding cannot be undone.
///
/// `awaited` maps each hospital that is catching up to its listed lost bills. Voiding those is expected, as a
/// step in the manual.
pub(super) fn check_validity_flags(
    awaited: &BTreeMap<&str, Vec<String>>,
    rows: &[TillRow],
) -> Result<(), CliError> {
    let is_unexpected = |row: &TillRow| {
        let bill = ids::bill(row.cancels.as_ref().unwrap_or(&row.setl_id));
        awaited.get(row.institution.as_str()).is_some_and(|listed| !listed.contains(&bill))
    };
    if rows.len() < 2 || rows.iter().any(|row| !row.is_void) || !rows.iter().any(is_unexpected) {
        return Ok(());
    }
    Err(CliError::new(Exit::Differs, tr!("every row has vali_flag 0; nothing was entered"))
        .next(tr!("give valid rows the flag 1. If the till has reversed them all, enter them one at a time")))
}

/// Refuses a file older than the restore or a withdrawn catch-up report. Until then, tills could cancel lost
/// bills; afterwards, gateways hold such cancellations.
pub(super) fn check_export_time(restore: &Restore, exported_at: Stamp) -> Result<(), CliError> {
    let [restored_at, withdrawn_at] = [restore.restored_at, restore.withdrawn_at]
        .map(|time| time.map(|time| Stamp(time.seconds.unsigned_abs() * 1_000)));
    // Ignore a restore time in the future, which comes from a wrong clock.
    let held_from = restored_at.filter(|time| *time <= node::host::clock::now()).max(withdrawn_at);
    let Some(held_from) = held_from.filter(|held_from| exported_at < *held_from) else { return Ok(()) };
    let message = tr!(
        "the file is older than the restore, or the withdrawn report, of {time}; nothing was entered",
        format_stamp(held_from)
    );
    Err(CliError::new(Exit::Differs, message)
        .because(tr!("it may lack cancellations, and would charge the donors for cancelled bills"))
        .next(tr!("ask the hospital for a new file")))
}

pub(super) fn reported_too_early(province: &str) -> CliError {
    CliError::new(
        Exit::Differs,
        tr!("province {province} has reported too early that it has caught up; nothing was entered", province),
    )
    .because(tr!("since then, tills may have cancelled lost bills in cash"))
    .next(tr!(
        "with the province's certificate: gongji send report-caught-up --province {province} --withdrawn; then ask the hospitals for new files",
        province
    ))
}

/// Refuses the file if the bills that survived in the ledger reveal a systematic error, which could not be
/// detected in the lost bills.
pub(super) fn check_surviving_bills(comparison: &Report, no_family_aid: bool) -> Result<(), CliError> {
    let would_enter = comparison.differences.iter().any(|bill| bill.doubt.is_none());
    for bill in &comparison.differences {
        let setl_id = &bill.setl_id;
        let has_lost_zeros =
            |(_, paid): &(String, String)| paid != setl_id && paid.trim_start_matches('0') == setl_id;
        if bill.paid_as.as_ref().is_some_and(has_lost_zeros) {
            let message =
                tr!("the number {setl_id} has lost its leading zeros; nothing was entered", setl_id);
            return Err(CliError::new(Exit::Differs, message)
                .next(tr!("export the file again, with setl_id as text")));
        }
        if no_family_aid && bill.doubt == Some(Doubt::RowsDiffer) && (1..bill.till).contains(&bill.ledger) {
            let message = tr!(
                "the till has more aid on {setl_id} than the ledger has paid; nothing was entered",
                setl_id
            );
            return Err(CliError::new(Exit::Differs, message)
                .next(tr!("add the column family_aid_pay, and leave out --no-family-aid")));
        }
        let has_wrong_amount = bill.doubt == Some(Doubt::RowsDiffer) && (1..bill.till).contains(&bill.ledger);
        let has_wrong_number = bill.doubt == Some(Doubt::OtherNumber) && bill.paid_as.is_some();
        if would_enter && (has_wrong_amount || has_wrong_number) {
            let message =
                tr!("the ledger has {setl_id} with another amount or number; nothing was entered", setl_id);
            return Err(CliError::new(Exit::Differs, message)
                .because(tr!("the other rows may have the same fault"))
                .next(tr!("export the file again, with amounts in yuan, and setl_id as text")));
        }
    }
    Ok(())
}

/// Checks the pseudonymisation key. With a wrong key, every patient would be unknown, and would be charged
/// for the lost bills.
pub(super) async fn check_key(client: &Client, key: &PersonKey) -> Result<KeyStatus, CliError> {
    match client.key_status(&key.fingerprint()).await? {
        status @ (KeyStatus::Recorded | KeyStatus::NotRequired) => Ok(status),
        KeyStatus::Foreign => Err(check::unknown_person_key_error()),
        KeyStatus::NoneRecorded => {
            Err(CliError::new(Exit::Differs, tr!("the ledger has no fingerprint to check this key with"))
                .next(tr!("the national agency runs: gongji scheme key FILE")))
        }
    }
}
