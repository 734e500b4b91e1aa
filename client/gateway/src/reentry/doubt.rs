//! Finds the bills whose till rows do not prove what a restore has lost.

use super::{TillRow, original_aid};
use crate::error::GatewayError;
use crate::ledger::LedgerClient;
use crate::lost_days::{CLOCK_MARGIN, earliest_platform_time};
use crate::message::{CANCELLATIONS, SETTLEMENTS};
use crate::{clock, ids};
use client::v1::{Cancellation, Payment};
use client::{Client, Reason};
use std::collections::{HashMap, HashSet};
use std::time::SystemTime;

/// The reason why people must look at a bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// Its rows have different amounts, as after a refund in part, or two copies of one row differ.
    RowsDiffer,
    /// The till has cancelled it by a row without aid, and so has paid the aid out in cash.
    PaidOut,
    /// The till's row is void, but the ledger has paid the bill since the restore, and no gateway has seen a
    /// reversal.
    PaidSince,
    /// The ledger has a payment for the same message under another bill number.
    OtherNumber,
    /// Its message has the code of another institution, or the ledger has paid the bill to another one.
    OtherInstitution,
    /// The ledger has paid the bill for another patient, or other rows of the file disagree on who the
    /// patient is.
    OtherPatient,
    /// Neither the file nor the ledger has the settlement of a cancellation. A valid one makes the bill void.
    SettlementMissing,
    /// The ledger was never restored, or was restored to after the row, or the row is in the future.
    NotLost,
    /// The bill has revisions: a platform sends it that way, or an earlier run has found it void or
    /// cancelled.
    Revised,
    /// The till has reversed or cancelled it since the file was written.
    Reversed,
}

impl Doubt {
    /// The doubt that a refusal implies, if it concerns the row's message and not the patient's quotas.
    pub(super) fn of_refusal(reason: Reason) -> Option<Doubt> {
        match reason {
            Reason::RequestReused => Some(Doubt::OtherNumber),
            Reason::ReversedBeforeArrival => Some(Doubt::Reversed),
            _ => None,
        }
    }
}

/// Facts about the whole file and the restore.
pub(super) struct Evidence<'a> {
    /// The persons whom the file does not name consistently.
    unclear_persons: HashSet<&'a str>,
    /// The time after which payments were lost. None if the ledger was never restored.
    lost_after: Option<SystemTime>,
    /// The time of the last payment that the last restore has kept.
    kept_until: Option<SystemTime>,
}

impl<'a> Evidence<'a> {
    /// Each `psn_no` must have one person, each person one `psn_no`, and each bill one person.
    pub(super) fn new(
        rows: &'a [TillRow],
        kept_until: Option<SystemTime>,
        earlier_loss: Option<SystemTime>,
    ) -> Evidence<'a> {
        let named = || rows.iter().filter(|row| !row.person.is_empty());
        let keys: [fn(&TillRow) -> [&str; 2]; 3] =
            [|row| [&row.psn_no, ""], |row| [&row.person, ""], |row| [&row.institution, &row.setl_id]];
        let mut unclear_persons = HashSet::new();
        for key in keys {
            let mut first_rows = HashMap::new();
            for row in named() {
                let first = *first_rows.entry(key(row)).or_insert(row);
                if first.person != row.person || first.psn_no != row.psn_no {
                    unclear_persons.extend([first.person.as_str(), row.person.as_str()]);
                }
            }
        }
        let lost_after = kept_until.map(|last| earlier_loss.map_or(last, |earlier| earlier.min(last)));
        Evidence { unclear_persons, lost_after, kept_until }
    }
}

/// True if a payment shows a reversal or a cancellation that is newer than the rows of its bill.
pub(super) fn is_undone_after_rows(payment: &Payment, rows: &[&TillRow]) -> bool {
    let is_newer =
        |known: &Cancellation| match rows.iter().find(|row| ids::bill(&row.setl_id) == known.number) {
            Some(row) => !row.is_void && !known.confirmed,
            None => known.confirmed,
        };
    payment.reversed || payment.cancellations.iter().any(is_newer)
}

/// True unless a row names another patient than its payment. An id that was replaced since still leads to the
/// payment.
async fn is_same_patient(
    ledger: &LedgerClient,
    row: &TillRow,
    payment: &Payment,
) -> Result<bool, GatewayError> {
    if row.person.is_empty() || row.person == payment.beneficiary {
        return Ok(true);
    }
    Ok(ledger
        .payments_of_bill(&row.person, &payment.bill)
        .await?
        .iter()
        .any(|own| own.payment == payment.payment))
}

/// True if a settlement that the ledger lacks under its code belongs to another institution.
async fn has_other_institution(ledger: &LedgerClient, settlement: &TillRow) -> Result<bool, GatewayError> {
    if let Some(code) = ids::institution(&settlement.msgid).filter(|code| *code != settlement.institution)
        && !ledger.codes().await?.iter().any(|own| own == code)
    {
        return Ok(true);
    }
    let TillRow { person, setl_id, .. } = settlement;
    Ok(!person.is_empty() && !ledger.payments_of_bill(person, &ids::bill(setl_id)).await?.is_empty())
}

/// The payment for a settlement's message, under any bill number.
async fn payment_of_message(
    ledger: &LedgerClient,
    settlement: &TillRow,
) -> Result<Option<Payment>, GatewayError> {
    // A `msgid` alone is ambiguous: some tills number their messages from 1 each day, and at each counter.
    Ok(ledger.find(&ids::reference(&settlement.msgid)).await?.into_iter().find(|payment| {
        payment.booked_on.as_ref().is_none_or(|day| *day == settlement.day)
            && (payment.beneficiary == settlement.person
                || original_aid(payment) == settlement.aid.fen().cast_signed())
    }))
}

/// Finds a bill's payment that the ledger has under a different bill number or institution from the rows.
pub(super) async fn misnamed_payment(
    client: &Client,
    rows: &[&TillRow],
) -> Result<Option<Payment>, GatewayError> {
    let Some(settlement) = rows.iter().find(|row| row.cancels.is_none()) else { return Ok(None) };
    let ledger = settlement.ledger(client);
    for code in
        [Some(settlement.institution.as_str()), ids::institution(&settlement.msgid)].into_iter().flatten()
    {
        if let Some(payment) = payment_of_message(&ledger.under_code(code), settlement).await? {
            return Ok(Some(payment));
        }
    }
    if settlement.person.is_empty() {
        return Ok(None);
    }
    Ok(ledger.payments_of_bill(&settlement.person, &ids::bill(&settlement.setl_id)).await?.into_iter().next())
}

/// True if a row that is valid in the file, but missing from the ledger, has been reversed through a gateway
/// since the restore.
async fn has_reversed_row(
    client: &Client,
    rows: &[&TillRow],
    payment: Option<&Payment>,
) -> Result<bool, GatewayError> {
    for row in rows.iter().filter(|row| !row.is_void) {
        let is_kept = payment.is_some_and(|payment| {
            let number = ids::bill(&row.setl_id);
            row.cancels.is_none() || payment.cancellations.iter().any(|known| known.number == number)
        });
        let infnos = if row.cancels.is_some() { CANCELLATIONS } else { SETTLEMENTS };
        let ledger = row.ledger(client);
        if !is_kept
            && (ledger.is_reversed_in_advance(&infnos, &row.msgid).await?
                || ledger.has_kept_reversal(&row.msgid).await?)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Why a bill needs manual review, if it does.
pub(super) async fn about(
    client: &Client,
    rows: &[&TillRow],
    evidence: &Evidence<'_>,
) -> Result<Option<Doubt>, GatewayError> {
    let first = rows[0];
    let contradicts = |row: &&TillRow| {
        rows.iter().any(|other| {
            other.setl_id == row.setl_id
                && (other.is_void != row.is_void || other.institution != row.institution)
        })
    };
    if rows.iter().any(|row| row.aid != first.aid || contradicts(row)) {
        return Ok(Some(Doubt::RowsDiffer));
    }
    if rows.iter().any(|row| row.is_paid_out) {
        return Ok(Some(Doubt::PaidOut));
    }
    let aid = first.aid.fen().cast_signed();
    let ledger = first.ledger(client);
    let payment = first.payment(&ledger).await?;
    ledger.check_access().await?;
    // Such rows void the bill, so a second run finds its own revision.
    let is_void = payment.is_none() && !rows.iter().any(|row| row.cancels.is_none() && !row.is_void);
    if !is_void && ledger.bill(&ids::bill(first.bill().1)).await?.is_revised {
        return Ok(Some(Doubt::Revised));
    }
    if has_reversed_row(client, rows, payment.as_ref()).await? {
        return Ok(Some(Doubt::Reversed));
    }
    if let Some(payment) = payment {
        for row in rows {
            if !is_same_patient(&ledger, row, &payment).await? {
                return Ok(Some(Doubt::OtherPatient));
            }
        }
        let paid_at = payment.at.and_then(|time| SystemTime::try_from(time).ok());
        let is_new =
            paid_at.zip(evidence.kept_until).is_some_and(|(paid_at, kept_until)| paid_at > kept_until);
        if is_new && !payment.reversed && rows.iter().any(|row| row.cancels.is_none() && row.is_void) {
            return Ok(Some(Doubt::PaidSince));
        }
        let fits = aid == original_aid(&payment);
        return Ok((!fits).then_some(Doubt::RowsDiffer));
    }

    let Some(settlement) = rows.iter().find(|row| row.cancels.is_none()) else {
        return Ok(Some(Doubt::SettlementMissing));
    };
    let is_known = payment_of_message(&ledger, settlement).await?.is_some();
    if is_known {
        return Ok(Some(Doubt::OtherNumber));
    }
    if has_other_institution(&settlement.ledger(client), settlement).await? {
        return Ok(Some(Doubt::OtherInstitution));
    }
    if settlement.is_void {
        return Ok(None);
    }
    if evidence.unclear_persons.contains(settlement.person.as_str()) {
        return Ok(Some(Doubt::OtherPatient));
    }
    let time = format!("{} {}", settlement.day, settlement.time);
    let may_be_lost = evidence.lost_after.is_some_and(|after| {
        let earliest = clock::date_time(earliest_platform_time(after));
        time >= earliest || earliest.starts_with(&time)
    });
    let is_future = settlement.day > clock::date_time(SystemTime::now() + CLOCK_MARGIN);
    Ok((!may_be_lost || is_future).then_some(Doubt::NotLost))
}
