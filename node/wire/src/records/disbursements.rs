//! Writes payment runs, the accounts of institutions, disbursements and lowered bills.

use crate::convert::Write;
use crate::text::{format_position, format_signed_yuan};
use ledger::query::disbursements::{DisbursementKey, PayeeKey, Reduction};
use ledger::state::{DisbursementRecord, PayeeAccount};
use ledger::{Area, Month, State};
use proto::v1 as pb;

/// Whether an area can have a payment run for a month.
pub fn payment_run_to_proto(state: &State, area: Area, month: Month) -> pb::PaymentRun {
    pb::PaymentRun {
        area: area.write(),
        state: state.run_state(area, month).write(),
        last_month: state.last_run(area).map(|run| run.month).write(),
    }
}

/// The account of an institution, with the area that pays it for a month.
pub fn payee_account_to_proto(
    state: &State,
    month: Month,
    (area, institution): PayeeKey,
    account: &PayeeAccount,
) -> pb::PayeeAccount {
    pb::PayeeAccount {
        area: area.write(),
        paying_area: state.effective_area_in(area, month).write(),
        institution: institution.write(),
        unpaid: format_signed_yuan(account.unpaid),
        month: account.month.write(),
        month_due: format_signed_yuan(account.due),
        ordinal: account.disbursements,
    }
}

/// A row of a payment run, or an adjustment.
pub fn disbursement_to_proto(key: DisbursementKey, record: &DisbursementRecord) -> pb::Disbursement {
    let (area, month, institution, ordinal) = key;
    pb::Disbursement {
        area: area.write(),
        month: month.write(),
        institution: institution.write(),
        ordinal,
        amount: record.amount.write(),
        state: record.state.write(),
        decision: format_position(record.position),
        at: record.at.write(),
        file: record.file.write(),
    }
}

/// A bill that was lowered.
pub fn reduction_to_proto(bill: &Reduction) -> pb::Reduction {
    let (area, institution) = bill.payee;
    pb::Reduction {
        payment: bill.payment.write(),
        area: area.write(),
        institution: institution.write(),
        reduced: bill.reduced.write(),
        recovered: bill.recovered.write(),
        waived: format_signed_yuan(bill.waived),
        raised: bill.raised.write(),
    }
}
