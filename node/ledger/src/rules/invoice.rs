//! Finds payments and holds by the references and bill numbers of their institutions, so that a bill is paid
//! once (rules `payment-bill-once` and `payment-reference`).
//!
//! This file defines no transaction type. `AuthoriseSpend`, `ConfirmSpend`, `ReviseBill` and
//! `TrackCancellation` share it, as do the steps `pay` and `undo_refund`.

use super::{RuleResult, ensure};
use crate::command::{Invoice, Spend};
use crate::decision::Refusal;
use crate::id::{Institution, Position, Reference};
use crate::level;
use crate::limits::{MAX_PAYMENTS_PER_REFERENCE, MAX_REFUNDS_EXAMINED};
use crate::state::{Issuer, Payee, PaymentNo, RefundNo, Spent, State};

/// Refuses a bill that is already paid, for which money is held, or which has revisions.
pub(super) fn ensure_unpaid(state: &State, spend: &Spend) -> RuleResult<()> {
    let bill =
        spend.invoice.as_ref().and_then(|invoice| invoice.bill).filter(|_| !state.revisions.is_empty());
    let is_revised = bill
        .is_some_and(|bill| state.revisions.get((Issuer::Institution(spend.institution), bill)).is_some());
    ensure(!is_revised && earlier_claim(state, spend).is_none(), Refusal::BillPaid)
}

/// The payment or hold that claims the same bill, or else the payment of that bill that is cancelled at a
/// platform or was recovered.
pub(super) fn earlier_claim(state: &State, spend: &Spend) -> Option<Position> {
    claiming_or_blocking_payment(state, spend.institution, spend.invoice.as_deref())
}

fn claiming_or_blocking_payment(
    state: &State,
    institution: Institution,
    invoice: Option<&Invoice>,
) -> Option<Position> {
    claims(state, institution, invoice).next().or_else(|| blocking_payment(state, institution, invoice))
}

/// The cancelled or recovered payment of a bill. A late retry must not pay that bill again (rule
/// `reversal-cancellation`).
fn blocking_payment(state: &State, institution: Institution, invoice: Option<&Invoice>) -> Option<Position> {
    let payment = last_payments(state, institution, invoice)
        .find(|payment| state.payments[*payment].is_cancelled() || is_recovered(state, *payment))?;
    Some(state.payments.key(payment).0)
}

/// True if no revision may raise a bill. `own` is its last payment under the issuer's own code.
pub(super) fn bars_revision(
    state: &State,
    institution: Institution,
    invoice: &Invoice,
    own: Option<PaymentNo>,
) -> bool {
    let deducts = |payment| Some(payment) == own && state.rule_level() >= level::RECOVERIES_ARE_DEDUCTED;
    last_payments(state, institution, Some(invoice)).any(|payment| {
        state.payments[payment].is_cancelled()
            || if deducts(payment) {
                has_unexamined_refunds(state, payment)
            } else {
                is_recovered(state, payment)
            }
    })
}

fn has_unexamined_refunds(state: &State, payment: PaymentNo) -> bool {
    state.refunds_of(payment).nth(MAX_REFUNDS_EXAMINED).is_some()
}

/// The last recovery of a payment that was not reversed.
fn last_recovery(state: &State, payment: PaymentNo) -> Option<RefundNo> {
    state.standing_refunds(payment).find(|refund| state.refunds[*refund].recovery.is_some())
}

/// True if a payment has a recovery that refunds must deduct.
pub(super) fn is_recovery_deducted(state: &State, payment: PaymentNo) -> bool {
    state.rule_level() >= level::RECOVERIES_ARE_DEDUCTED && last_recovery(state, payment).is_some()
}

/// Below `level::RECOVERIES_ARE_DEDUCTED`, refuses any change of a recovered payment (rule
/// `earlier-unbounded`).
pub(super) fn ensure_not_recovered(state: &State, payment: PaymentNo) -> RuleResult<()> {
    let is_barred = (level::RECOVERIES_STAND..level::RECOVERIES_ARE_DEDUCTED).contains(&state.rule_level());
    ensure(!is_barred || last_recovery(state, payment).is_none(), Refusal::BillRecovered)
}

/// Refuses to undo a refund from before a recovery, which would be new aid (rule `correction-recovery`).
pub(super) fn ensure_no_later_recovery(state: &State, refund: RefundNo) -> RuleResult<()> {
    let payment = state.refunds[refund].payment;
    ensure_not_recovered(state, payment)?;
    let is_recovered =
        state.rule_level() >= level::RECOVERIES_STAND && last_recovery(state, payment) > Some(refund);
    ensure(!is_recovered, Refusal::BillRecovered)
}

/// True if another payment of the same bill was recovered (rule `correction-recovery`).
pub(super) fn is_other_payment_recovered(state: &State, payment: PaymentNo) -> bool {
    let record = &state.payments[payment];
    let Payee::Institution(institution, _) = record.payee else { return false };
    last_payments(state, institution, record.invoice.as_deref())
        .any(|other| other != payment && is_recovered(state, other))
}

/// The last payment of a bill under each code that shares it. Below `level::BILLS_STAY_TAKEN`, only the
/// institution's own code counts.
fn last_payments(
    state: &State,
    institution: Institution,
    invoice: Option<&Invoice>,
) -> impl Iterator<Item = PaymentNo> {
    let bill = invoice.and_then(|invoice| invoice.bill);
    let keys = bill
        .into_iter()
        .flat_map(move |bill| state.codes_sharing_bills(institution).map(move |code| (code, bill)))
        .filter(move |(code, _)| *code == institution || state.rule_level() >= level::BILLS_STAY_TAKEN);
    keys.filter_map(move |key| {
        let Spent::Paid(payment) = state.invoices.get(key)?.billed? else { return None };
        // Skip entries for the names of a payment's cancellations.
        (state.payments[payment].invoice.as_ref()?.bill == bill).then_some(payment)
    })
}

/// True if a payment, or one that it has replaced, has a recovery that was not reversed. Also true if it has
/// too many refunds to check.
fn is_recovered(state: &State, payment: PaymentNo) -> bool {
    if state.rule_level() < level::BILLS_STAY_TAKEN {
        return false;
    }
    last_recovery(state, payment).is_some()
        || has_unexamined_refunds(state, payment)
        || state.revision_of(payment).is_some_and(|revision| revision.replaced.is_some())
}

/// The claims on a bill: open holds, and payments that are not refunded in full. Each code has one at most.
/// There are several only if codes had the same bill before one succeeded the other (rule
/// `institution-successor`).
pub(crate) fn claims(
    state: &State,
    institution: Institution,
    invoice: Option<&Invoice>,
) -> impl Iterator<Item = Position> {
    let bill = invoice.and_then(|invoice| invoice.bill);
    let keys = bill
        .into_iter()
        .flat_map(move |bill| state.codes_sharing_bills(institution).map(move |code| (code, bill)));
    keys.filter_map(move |key| match state.invoices.get(key)?.billed? {
        Spent::Held(hold) => state.holds[hold].is_open(state.now).then(|| state.holds.key(hold).0),
        Spent::Paid(payment) => {
            let record = &state.payments[payment];
            let is_of_bill = record.invoice.as_ref().is_some_and(|invoice| invoice.bill == bill)
                || state.rule_level() < level::CANCELLATION_CLAIMS_NO_BILL;
            (is_of_bill && !record.unrefunded().is_zero()).then(|| state.payments.key(payment).0)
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
        if payments.len() == MAX_PAYMENTS_PER_REFERENCE {
            payments.remove(0);
        }
        payments.push((payment, request));
    }
    claim(state, institution, invoice, Spent::Paid(payment));
}

/// Indexes a payment under a name of its cancellation, unless that is the number of a bill that is taken.
/// Below `level::BILLS_STAY_TAKEN`, a cancelled bill loses its number.
pub(super) fn record_cancellation(
    state: &mut State,
    institution: Institution,
    name: Reference,
    payment: PaymentNo,
) {
    let invoice = Invoice { bill: Some(name), ..Invoice::default() };
    let is_taken = if state.rule_level() >= level::BILLS_STAY_TAKEN {
        claiming_or_blocking_payment(state, institution, Some(&invoice)).is_some()
    } else {
        claims(state, institution, Some(&invoice)).next().is_some()
    };
    if !is_taken {
        claim(state, institution, &invoice, Spent::Paid(payment));
    }
}

/// Records that this payment or hold claims its bill now.
pub(super) fn claim(state: &mut State, institution: Institution, invoice: &Invoice, spent: Spent) {
    if let Some(bill) = invoice.bill {
        state.invoices.get_or_default((institution, bill)).billed = Some(spent);
        crate::planted_panic::trigger(&bill);
    }
}
