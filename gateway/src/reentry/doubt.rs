//! Finds the bills whose rows do not prove what the ledger has lost.

use super::{TillRow, first_aid};
use crate::error::GatewayError;
use crate::lost_days::{CLOCK_MARGIN, at_platform};
use crate::{clock, ids};
use client::{Client, Reason};

/// The reason why people must look at a bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// Its rows have different amounts, as after a refund in part or in cash, or one row is both valid and void.
    RowsDiffer,
    /// The ledger has a payment of the same message under another number.
    OtherNumber,
    /// Neither the file nor the ledger has the settlement of a cancellation.
    SettlementMissing,
    /// The ledger was not restored, or to a later time, or the row lies in the future.
    NotLost,
    /// The platform may have paid the aid by itself.
    FamilyAid,
    /// A platform keeps it by revisions, or an earlier run has found it void.
    Revised,
    /// The till has reversed its message since the file was written.
    Reversed,
}

impl Doubt {
    /// The doubt in a refusal that is about the row's message, and says nothing of the patient's quotas.
    pub(super) fn of_refusal(reason: Reason) -> Option<Doubt> {
        match reason {
            Reason::RequestReused => Some(Doubt::OtherNumber),
            Reason::ReversedBeforeArrival => Some(Doubt::Reversed),
            _ => None,
        }
    }
}

/// Examines the rows of one bill.
pub(super) async fn about(client: &Client, rows: &[&TillRow]) -> Result<Option<Doubt>, GatewayError> {
    let first = rows[0];
    let contradicts = |row: &&TillRow| {
        rows.iter().any(|other| other.setl_id == row.setl_id && other.is_void != row.is_void)
    };
    if rows.iter().any(|row| row.aid != first.aid || row.is_paid_out || contradicts(row)) {
        return Ok(Some(Doubt::RowsDiffer));
    }
    let aid = first.aid.fen().cast_signed();
    let ledger = first.ledger(client);
    let payment = first.payment(&ledger).await?;
    ledger.check_access().await?;
    let is_void = payment.is_none() && rows.iter().any(|row| row.is_void && row.cancels.is_none());
    if !is_void && client.is_revised(&first.institution, ids::bill(first.bill().1)).await?.value {
        return Ok(Some(Doubt::Revised));
    }
    if let Some(payment) = payment {
        let fits = aid == first_aid(&payment) || aid > first_aid(&payment) && !first.is_aid_of_ledger;
        return Ok((!fits).then_some(Doubt::RowsDiffer));
    }

    let Some(settlement) = rows.iter().find(|row| row.cancels.is_none()) else {
        return Ok(Some(Doubt::SettlementMissing));
    };
    // Some tills count their messages from 1 each day, and at each window.
    let is_known = ledger.find(&ids::reference(&settlement.msgid)).await?.iter().any(|payment| {
        payment.booked_on.as_ref().is_none_or(|day| *day == settlement.day)
            && (payment.beneficiary == settlement.person || first_aid(payment) == aid)
    });
    if is_known {
        return Ok(Some(Doubt::OtherNumber));
    }
    if settlement.is_void {
        return Ok(None);
    }
    let lost_after = client.lost_after(&settlement.institution).await?.value;
    let time = format!("{} {}", settlement.day, settlement.time);
    let may_be_lost = lost_after.is_some_and(|after| {
        let earliest = clock::date_time(at_platform(after));
        time >= earliest || earliest.starts_with(&time)
    });
    let is_future = settlement.day > clock::date_time(std::time::SystemTime::now() + CLOCK_MARGIN);
    Ok(if may_be_lost && !is_future {
        (!settlement.is_aid_of_ledger).then_some(Doubt::FamilyAid)
    } else {
        Some(Doubt::NotLost)
    })
}
