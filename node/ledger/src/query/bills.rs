//! The current state of a person's bills: one row per bill, however many transactions have paid and changed
//! it.

use super::history;
use super::sources::{self, Obstacle, Reason};
use crate::decision::Refusal;
use crate::money::Fen;
use crate::state::{Payee, PaymentNo, PersonNo, RefundNo, RefundRecord, RelationNo, RevisionRecord, State};
use alloc::vec::Vec;

const MAX_PAYMENTS_EXAMINED: usize = 1_000;
const MAX_LATER_BILLS: usize = 20;

/// A bill as it stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Row {
    /// Its last payment.
    pub payment: PaymentNo,
    /// Its highest revision, or 0.
    pub revision: u32,
    /// The amount of that revision, or else the personal share less refunds. Zero if the bill is cancelled.
    pub amount: Fen,
    /// The aid before recoveries.
    pub aid: Fen,
    /// The part of the aid that was recovered.
    pub recovered: Fen,
    /// What the own account is paying.
    pub own: Fen,
    /// What the area owes the institution for withdrawn recoveries.
    pub debt: Fen,
    /// The aid at its last recovery. No revision goes above it.
    pub ceiling: Option<Fen>,
}

/// The part of one relation in a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Part {
    /// The relation.
    pub relation: RelationNo,
    /// Its aid, less refunds.
    pub paying: Fen,
    /// What the agency has recovered for it.
    pub recovered: Fen,
}

/// The last payment of the bill that a payment belongs to. A bill number that was reused for another patient
/// counts as a different bill, as does a premium from the app with the same number as an insurer's bill.
pub fn last_payment(state: &State, payment: PaymentNo) -> PaymentNo {
    let patient = |payment: PaymentNo| state.owner(state.payments[payment].beneficiary);
    let is_refunded = state.payments[payment].unrefunded().is_zero();
    state
        .last_of_same_bill(payment)
        .filter(|last| is_refunded && patient(*last) == patient(payment))
        .unwrap_or(payment)
}

/// True if this payment represents its bill in the donor's list: it is the newest of the bill's payments that
/// use the donor's money.
pub fn is_donors_last_payment(state: &State, payment: PaymentNo, donor: PersonNo) -> bool {
    let has_donor = |other: PaymentNo| {
        state.payments[other].legs.iter().any(|leg| state.owner(state.relations[leg.relation].donor) == donor)
    };
    let last = last_payment(state, payment);
    if has_donor(last) {
        return last == payment;
    }
    let patient = state.owner(state.payments[payment].beneficiary);
    let mut later = history::payments(state, patient, None)
        .take(MAX_PAYMENTS_EXAMINED)
        .take_while(|later| *later > payment);
    !later.any(|later| last_payment(state, later) == last && has_donor(later))
}

/// The bill whose last payment this is.
pub fn row(state: &State, payment: PaymentNo) -> Row {
    let record = &state.payments[payment];
    let revision = revision_of(state, payment);
    let standing = state.aid_of(Some(payment), revision);
    let amount = match revision {
        _ if state.is_taken_back(payment) => Fen::ZERO,
        Some(revision) => revision.amount,
        None => {
            let share = recoveries(state, payment)
                .try_fold(record.unrefunded(), |sum, refund| sum.checked_add(refund.amount));
            let of_debt = state.debts.get(payment).map_or(Fen::ZERO, |debt| debt.waived);
            share.expect("no more than the personal share").saturating_sub(of_debt)
        }
    };
    // The undoing of an old refund may have left more aid than the last revision has asked for.
    let amount = amount.max(standing.net);
    let aid = standing.stated.min(amount);
    Row {
        payment,
        revision: revision.map_or(0, |revision| revision.revision),
        amount,
        aid,
        recovered: aid.saturating_sub(standing.net),
        own: record.own.amount.saturating_sub(record.own.refunded),
        debt: state.debt_of(payment),
        ceiling: standing.recoveries.map(|recoveries| recoveries.ceiling),
    }
}

/// The highest revision of a payment's bill, unless another payment has followed that one.
fn revision_of(state: &State, payment: PaymentNo) -> Option<&RevisionRecord> {
    state.revision_of(payment).filter(|revision| revision.payment == Some(payment))
}

fn recoveries(state: &State, payment: PaymentNo) -> impl Iterator<Item = &RefundRecord> {
    state
        .standing_refunds(payment)
        .map(|refund| &state.refunds[refund])
        .filter(|refund| refund.recovery.is_some())
}

/// The part of each relation in a payment, in the order of deduction.
pub fn parts(state: &State, payment: PaymentNo) -> Vec<Part> {
    let legs = state.payments[payment].legs.iter();
    let mut parts: Vec<_> = legs
        .map(|leg| Part { relation: leg.relation, paying: leg.unrefunded(), recovered: Fen::ZERO })
        .collect();
    for refunded in recoveries(state, payment).flat_map(|refund| &refund.legs) {
        let part = &mut parts[usize::from(refunded.place)];
        part.recovered = part.recovered.checked_add(refunded.amount).expect("no more than its leg");
    }
    parts
}

/// The reasons why the accounts do not pay the whole bill, as of its last revision (rule `payment-reasons`).
pub fn obstacles(state: &State, row: &Row) -> Vec<Reason> {
    if row.amount.saturating_sub(row.aid) <= row.own {
        return Vec::new();
    }
    if row.revision > 0 && row.ceiling == Some(row.aid) && row.amount > state.payments[row.payment].amount {
        return alloc::vec![(None, Obstacle::Rule(Refusal::BillRecovered))];
    }
    let shortfall = state.bill_of(row.payment).and_then(|bill| state.shortfalls.get(bill));
    match shortfall.filter(|shortfall| shortfall.revision == row.revision) {
        Some(shortfall) => sources::obstacles_of_revision(state, &shortfall),
        None => sources::obstacles(state, row.payment),
    }
}

/// The bill of a recovery that is still in force, if the institution has since lowered or cancelled the bill.
pub fn lowered(state: &State, recovery: RefundNo) -> Option<Row> {
    let refund = &state.refunds[recovery];
    let stands = refund.stands() && refund.recovery.as_ref()?.withdrawn.is_none();
    let is_share = matches!(state.payments[refund.payment].payee, Payee::Institution(..));
    let row = (stands && is_share).then(|| row(state, state.latest_replacement(refund.payment)))?;
    (row.aid < row.ceiling?).then_some(row)
}

/// The last payments of a patient's other bills at the same institution after a payment, the oldest first.
pub fn later(state: &State, payment: PaymentNo) -> Vec<PaymentNo> {
    let institution = |payment: PaymentNo| match state.payments[payment].payee {
        Payee::Institution(institution, _) => Some(institution),
        Payee::Premium(..) => None,
    };
    let all = history::payments(state, state.owner(state.payments[payment].beneficiary), None);
    let since = all.take(MAX_PAYMENTS_EXAMINED).take_while(|other| *other > payment);
    let bills = since
        .filter(|other| institution(*other) == institution(payment) && last_payment(state, *other) == *other);
    let bills: Vec<_> = bills.filter(|other| *other != state.latest_replacement(payment)).collect();
    bills.into_iter().rev().take(MAX_LATER_BILLS).collect()
}
