//! Finds payments and holds by the references and bill numbers of their institutions, so that a bill is paid
//! once (rules `payment-bill-once` and `payment-reference`).
//!
//! This file has no verb. `AuthoriseSpend`, `ConfirmSpend` and `TrackCancellation` share it, as do the
//! steps `pay` and `undo_refund`.

use super::{RuleResult, ensure};
use crate::command::{Invoice, Spend};
use crate::decision::Refusal;
use crate::id::{Institution, Position};
use crate::level;
use crate::limits::MAX_REFERENCES;
use crate::state::{PaymentNo, Spent, State};

/// Refuses a bill that is already paid, or for which money is held.
pub(super) fn ensure_unpaid(state: &State, spend: &Spend) -> RuleResult<()> {
    ensure(earlier_claim(state, spend).is_none(), Refusal::BillPaid)
}

/// The payment or hold that claims the same bill, or else the payment of that bill that is cancelled at a
/// platform.
pub(super) fn earlier_claim(state: &State, spend: &Spend) -> Option<Position> {
    claims(state, spend.institution, spend.invoice.as_deref())
        .next()
        .or_else(|| cancelled_payment(state, spend))
}

/// The last payment of the same bill, if one of its cancellations is in force. A late retry of the settlement
/// must not pay the bill again (rule `reversal-cancellation`).
fn cancelled_payment(state: &State, spend: &Spend) -> Option<Position> {
    if state.rule_level() < level::CANCELLATIONS {
        return None;
    }
    let bill = spend.invoice.as_ref()?.bill?;
    let Spent::Paid(payment) = state.invoices.get((spend.institution, bill))?.billed? else { return None };
    let record = &state.payments[payment];
    if !record.is_cancelled() || record.invoice.as_ref()?.bill != Some(bill) {
        return None;
    }
    Some(state.payments.key(payment).0)
}

/// The claims on a bill: open holds, and payments that are not refunded in full. Each code has one at most.
/// There are several only if codes had the same bill before one succeeded the other (rule `institution-successor`).
pub(crate) fn claims(
    state: &State,
    institution: Institution,
    invoice: Option<&Invoice>,
) -> impl Iterator<Item = Position> {
    let bill = invoice.and_then(|invoice| invoice.bill);
    let keys = bill
        .into_iter()
        .flat_map(move |bill| state.codes_sharing_bills(institution).map(move |code| (code, bill)));
    keys.filter_map(|key| match state.invoices.get(key)?.billed? {
        Spent::Held(hold) => state.holds[hold].is_open(state.now).then(|| state.holds.key(hold).0),
        Spent::Paid(payment) => {
            (!state.payments[payment].unrefunded().is_zero()).then(|| state.payments.key(payment).0)
        }
    })
}

/// Indexes a payment by its reference, and lets it claim its bill.
pub(super) fn record_payment(
    state: &mut State,
    institution: Institution,
    invoice: &Invoice,
    payment: PaymentNo,
) {
    let request = state.request;
    if let Some(reference) = invoice.reference {
        let payments = &mut state.invoices.get_or_default((institution, reference)).payments;
        if payments.len() == MAX_REFERENCES {
            payments.remove(0);
        }
        payments.push((payment, request));
    }
    claim(state, institution, invoice, Spent::Paid(payment));
}

/// Records that this payment or hold claims its bill now.
pub(super) fn claim(state: &mut State, institution: Institution, invoice: &Invoice, spent: Spent) {
    if let Some(bill) = invoice.bill {
        state.invoices.get_or_default((institution, bill)).billed = Some(spent);
    }
}
