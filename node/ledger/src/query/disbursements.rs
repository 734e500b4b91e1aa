//! What an area needs, beside the movements of a closed month, to pay its institutions: their accounts, their
//! disbursements, and the bills that they no longer claim in full (rule `disbursement-amount`).

use crate::id::{Area, Institution, PaymentId, Position, RefundId};
use crate::money::Fen;
use crate::stamp::Month;
use crate::state::{DisbursementRecord, Payee, PayeeAccount, PaymentNo, RefundRecord, Selection, State};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::iter::successors;
use core::ops::Bound::{Excluded, Included};

/// An area with one of its institutions.
pub type PayeeKey = (Area, Institution);

/// The accounts of these areas, which must be in order, after a cursor.
pub fn accounts(
    state: &State,
    areas: &[Area],
    after: Option<PayeeKey>,
) -> impl Iterator<Item = (PayeeKey, PayeeAccount)> {
    areas.iter().filter(move |area| after.is_none_or(|(last, _)| last <= **area)).flat_map(move |&area| {
        let from = after.unwrap_or((area, Institution::MIN)).max((area, Institution::MIN));
        state.payee_accounts.range(area, (Excluded(from), Included((area, Institution::MAX))))
    })
}

/// The key of a disbursement: the area, the month, the payee and the number.
pub type DisbursementKey = (Area, Month, Institution, u32);

/// The disbursements of these areas, which must be in order, for a month and after a cursor.
pub fn of_month(
    state: &State,
    month: Month,
    areas: &[Area],
    after: Option<DisbursementKey>,
) -> impl Iterator<Item = (DisbursementKey, DisbursementRecord)> {
    areas
        .iter()
        .filter_map(move |&area| {
            let (first, last) = ((area, month, Institution::MIN, 0), (area, month, Institution::MAX, 0));
            let from = after.map_or(first, |after| after.max(first));
            (from < last).then(|| state.disbursements.range((area, month), (Excluded(from), Included(last))))
        })
        .flatten()
}

/// A bill that was lowered in a way that the movements of a month do not show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reduction {
    /// Its payment.
    pub payment: PaymentId,
    /// The area that pays for it, as of that month, and the institution.
    pub payee: PayeeKey,
    /// How much less stands for it now than at the end of the month.
    pub reduced: Fen,
    /// How much more stands for it now than at the end of the month.
    pub raised: Fen,
    /// The part of `reduced` that agencies have recovered.
    pub recovered: Fen,
    /// The recovered aid that the institution has stopped claiming within the month, in fen. It is below zero
    /// if the institution claims it again.
    pub waived: i128,
}

/// A page of lowered bills. A bill may be on several pages, and then the last one counts.
#[derive(Clone, Debug)]
pub struct ReductionPage {
    /// The bills. A page may be empty although more follow.
    pub bills: Vec<Reduction>,
    /// The position to continue after, or none at the end.
    pub next: Option<Position>,
}

/// The lowered bills of these areas' institutions. It examines the next `limit` refunds after the cursor.
pub fn reductions(
    state: &State,
    month: Month,
    areas: &[Area],
    after: Option<Position>,
    limit: usize,
) -> ReductionPage {
    let first_of = |month: Month| {
        let first = state.days.range(month.start().day()..).next();
        first.map_or(Position::MAX, |(_, index)| Position::first_of(*index))
    };
    let (begin, end) = (first_of(month), first_of(month.next()));
    let mut rare = RareChanges::default();
    for (_, change) in state.debt_changes.range(end..).filter(|(_, change)| change.at.month() > month) {
        *rare.debts.entry(last_of_bill(state, change.payment)).or_default() +=
            difference(change.to, change.from);
        rare.payments.insert(change.payment);
    }
    for (_, waiver) in state.waivers.range(begin..end).filter(|(_, waiver)| waiver.at.month() == month) {
        *rare.waived.entry(waiver.payment).or_default() += difference(waiver.from, waiver.to);
        rare.payments.insert(waiver.payment);
    }

    let from = after.map_or(end, Position::next);
    let refunds = state.select_refunds(&Selection::Areas(areas.to_vec()), from..Position::MAX, limit);
    let next = refunds.last().filter(|_| refunds.len() == limit).map(|last| state.refunds.key(*last).0);
    let mut payments: BTreeSet<PaymentNo> =
        state.refunds.fetch(refunds.iter().copied()).into_iter().map(|refund| refund.payment).collect();
    if after.is_none() {
        payments.extend(&rare.payments);
    }
    state.payments.fetch(payments.iter().copied());
    let is_wanted = |payment: &PaymentNo| {
        let record = &state.payments[*payment];
        record.at.month() <= month && areas.contains(&record.area)
    };
    let bills =
        payments.into_iter().filter(is_wanted).filter_map(|payment| lowered(state, month, payment, &rare));
    ReductionPage { bills: bills.collect(), next }
}

/// The changes of bills that have no refund.
#[derive(Default)]
struct RareChanges {
    /// The changes of debts for withdrawn recoveries after the month, by the last payments of their bills.
    debts: BTreeMap<PaymentNo, i128>,
    waived: BTreeMap<PaymentNo, i128>,
    payments: BTreeSet<PaymentNo>,
}

fn lowered(state: &State, month: Month, payment: PaymentNo, rare: &RareChanges) -> Option<Reduction> {
    let record = &state.payments[payment];
    let Payee::Institution(institution, _) = record.payee else { return None };
    let later_refunds = state.refunds_of(payment).map(|refund| &state.refunds[refund]);
    let (mut refunded, mut recovered) = (0, 0);
    for refund in later_refunds.take_while(|refund| refund.at.month() > month) {
        let (fen, original) = signed_amount(state, refund);
        refunded += fen;
        recovered += if original.recovery.is_some() { fen } else { 0 };
    }

    // A revision that raises a bill refunds its payment and makes a new one, which is no reduction.
    let last = last_of_bill(state, payment);
    let replacement = &state.payments[last];
    let last_refunded = record.last_refund.map(|refund| state.refunds[refund].at.month());
    // A bill that was cancelled in one month, and is settled again in a later one, is a new bill of that.
    let is_replaced = replacement.at.month() > month
        && last_refunded.is_some_and(|refunded| refunded > month && refunded >= month_settled(state, last))
        && state.effective_area(replacement.area) == state.effective_area(record.area);
    let paid_again = if is_replaced {
        replacement.unrefunded().saturating_sub(replacement.unrefunded_cash())
    } else {
        Fen::ZERO
    };
    // Of a bill's payments, only the one that stood at the end of the month counts its debt.
    let has_debt = last == payment || refunded > 0;
    let debt = rare.debts.get(&last).filter(|_| has_debt).copied().unwrap_or(0);

    let lost = refunded - i128::from(paid_again.get()) - debt;
    let reduced = at_least_zero(lost);
    let waived = rare.waived.get(&payment).copied().unwrap_or(0);
    Some(Reduction {
        payment: state.payments.key(payment),
        payee: (state.effective_area_in(record.area, month), institution),
        reduced,
        raised: at_least_zero(-lost),
        recovered: at_least_zero(recovered - debt.max(0)).min(reduced),
        waived,
    })
}

/// The month of a payment, or of the first one that it has replaced by raising the bill.
fn month_settled(state: &State, payment: PaymentNo) -> Month {
    let replaced = |payment: &PaymentNo| {
        state.refunds.get(RefundId(state.payments.key(*payment).0)).map(|refund| refund.payment)
    };
    state.payments[successors(Some(payment), replaced).last().unwrap_or(payment)].at.month()
}

/// What a refund has taken from the payee, or below zero what an undoing has given back, and the refund.
fn signed_amount<'a>(state: &'a State, refund: &'a RefundRecord) -> (i128, &'a RefundRecord) {
    let fen = i128::from(refund.amount_without_cash().get());
    refund.undoes.map_or((fen, refund), |undone| (-fen, &state.refunds[undone]))
}

fn last_of_bill(state: &State, payment: PaymentNo) -> PaymentNo {
    state.last_of_same_bill(payment).unwrap_or(payment)
}

fn difference(amount: Fen, less: Fen) -> i128 {
    i128::from(amount.get()) - i128::from(less.get())
}

fn at_least_zero(fen: i128) -> Fen {
    Fen::new(u64::try_from(fen).unwrap_or(0)).unwrap_or(Fen::MAX)
}
