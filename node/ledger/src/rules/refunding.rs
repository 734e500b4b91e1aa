//! Decides and books the refund of a payment, in part or in full.
//!
//! Cash is refunded first, and then the part that was deducted last (rule `refund-order`). So a smaller
//! payment remains, with the same order of deduction.
//!
//! `Refund`, `Reverse`, `ReversePayment`, `Recover`, `ReviseBill` and `TrackCancellation` share this module.

use super::{RuleResult, ensure, post, tally, transfer};
use crate::decision::{Event, LegRefunded, Refusal};
use crate::id::{Area, RefundId};
use crate::level;
use crate::money::Fen;
use crate::stamp::DAY_MS;
use crate::state::{
    Destination, Leg, Payee, PaymentNo, PaymentRecord, PersonNo, RefundNo, RefundPart, RefundRecord,
    RelationNo, State, Use,
};
use alloc::vec::Vec;
use smallvec::SmallVec;

/// The policy's time limit for refunds. It does not apply to reversals of requests (rule `reversal-request`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RefundWindow {
    Enforced,
    Ignored,
}

/// Refunds this amount of the personal share. None refunds all that is left.
pub(super) fn refund_payment(
    state: &mut State,
    payment: PaymentNo,
    amount: Option<Fen>,
    window: RefundWindow,
) -> RuleResult<Event> {
    refund_with_kind(state, payment, amount, window, RefundKind::Ordinary)
}

/// Which parts of a payment a refund takes, and where a donor's part goes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RefundKind {
    /// Cash first. A donor's part goes to the quota, if that can take it.
    Ordinary,
    /// Takes no cash. The money returns to account balances, not to quotas (rule `correction-recovery`).
    Recovery,
    /// Like `Recovery`, but takes cash first. Used below `level::RECOVERIES_ARE_DEDUCTED`.
    RecoveryWithCash,
}

impl RefundKind {
    /// The cash of a payment that such a refund can take.
    fn refundable_cash(self, record: &PaymentRecord) -> Fen {
        if self == RefundKind::Recovery { Fen::ZERO } else { record.unrefunded_cash() }
    }

    /// The most that such a refund can take.
    pub(super) fn refundable(self, record: &PaymentRecord) -> Fen {
        let of_accounts = record.unrefunded().checked_sub(record.unrefunded_cash());
        of_accounts
            .and_then(|money| money.checked_add(self.refundable_cash(record)))
            .expect("cash is a part of the share")
    }
}

/// Like [`refund_payment`], for any kind of refund.
pub(super) fn refund_with_kind(
    state: &mut State,
    payment: PaymentNo,
    amount: Option<Fen>,
    window: RefundWindow,
    kind: RefundKind,
) -> RuleResult<Event> {
    let record = &state.payments[payment];
    let days = u64::from(state.policy.refund_days);
    let is_too_late = days > 0 && state.now > record.at.plus_ms(days * DAY_MS);
    ensure(window == RefundWindow::Ignored || !is_too_late, Refusal::RefundTooLate)?;
    let unrefunded = kind.refundable(record);
    let amount = amount.unwrap_or(unrefunded);
    ensure(!amount.is_zero() && amount <= unrefunded, Refusal::RefundExceedsPayment)?;
    let late = state.now >= record.at.plus_years(1);

    // From here on the refund must succeed.
    let split = split(record, amount, kind);
    let record = record.clone();

    // Return the money, and correct the obligations between areas.
    let mut legs = Vec::with_capacity(split.legs.len());
    for &LegRefundAmount { index, amount } in &split.legs {
        let leg = &record.legs[index];
        let to = refund_leg(state, &record, leg, amount, kind);
        post_refund(state, &record, leg.area, amount, to);
        legs.push(RefundPart { place: index as u16, amount, to }); // a payment has at most 256 legs
    }
    let mut own = None;
    if !split.own.is_zero() {
        let to = refund_to_account(state, record.usage, record.own.area, record.beneficiary, split.own);
        post_refund(state, &record, record.own.area, split.own, to);
        own = Some(RefundPart { place: 0, amount: split.own, to });
    }

    let id = RefundId(state.position);
    let event = Event::Refunded {
        refund: id,
        payment: state.payments.key(payment),
        amount,
        cash: split.cash,
        legs: legs.iter().map(|part| leg_refunded_for_event(state, &record, part)).collect(),
        own: split.own,
        late,
    };

    let record = mark_refunded(state, payment, &split);
    if let Payee::Premium(premium, year) = record.payee
        && record.unrefunded().is_zero()
    {
        // The premium can be paid again (rule `premium-once`).
        state.remove_premium((record.beneficiary, premium, year), payment);
    }
    if !legs.is_empty() {
        tally::count_refund(state, &record, &legs);
    }

    let previous = link_next_refund(state, payment);
    let refund = RefundRecord {
        payment,
        at: state.now,
        amount,
        cash: split.cash,
        own,
        legs,
        undoes: None,
        undone: false,
        recovery: None,
        previous,
        whole: None,
    };
    state.add_refund(refund);
    Ok(event)
}

/// Records a refund of zero, which is never undone. It gives the cancellation of a fully recovered payment a
/// record on that day, so that the hospital's daily totals include it (rule `reversal-cancellation`).
pub(super) fn add_empty_refund(state: &mut State, payment: PaymentNo) {
    let refund = RefundRecord {
        payment,
        at: state.now,
        amount: Fen::ZERO,
        cash: Fen::ZERO,
        own: None,
        legs: Vec::new(),
        undoes: None,
        undone: false,
        recovery: None,
        previous: link_next_refund(state, payment),
        whole: None,
    };
    state.add_refund(refund);
}

/// Adds a refund to the refunded amounts of its payment. Returns a copy of the changed payment.
fn mark_refunded(state: &mut State, payment: PaymentNo, split: &Split) -> PaymentRecord {
    let record = &mut state.payments[payment];
    record.cash_refunded =
        record.cash_refunded.checked_add(split.cash).expect("refunds never exceed the cash that was paid");
    record.own.refunded =
        record.own.refunded.checked_add(split.own).expect("refunds never exceed what the own account paid");
    for &LegRefundAmount { index, amount } in &split.legs {
        let leg = &mut record.legs[index];
        leg.refunded = leg.refunded.checked_add(amount).expect("refunds never exceed what the leg paid");
    }
    record.clone()
}

/// Makes the refund that is about to be added the head of its payment's list of refunds. Returns the previous
/// head.
pub(super) fn link_next_refund(state: &mut State, payment: PaymentNo) -> Option<RefundNo> {
    if state.rule_level() < level::REFUND_HISTORY {
        return None;
    }
    let next = state.refunds.next_number();
    state.payments[payment].last_refund.replace(next)
}

/// A donor's part of a refund, for the event.
pub(super) fn leg_refunded_for_event(
    state: &State,
    record: &PaymentRecord,
    part: &RefundPart,
) -> LegRefunded {
    let leg = &record.legs[usize::from(part.place)];
    let to_quota = matches!(part.to, Destination::Quota(_));
    LegRefunded { relation: state.relations.key(leg.relation), amount: part.amount, to_quota }
}

/// The division of a refund among the parts of its payment.
struct Split {
    cash: Fen,
    /// The leg that was deducted last comes first.
    legs: SmallVec<LegRefundAmount, 2>,
    own: Fen,
}

/// The share of one leg in a refund.
struct LegRefundAmount {
    /// The index of the leg in the payment.
    index: usize,
    amount: Fen,
}

/// Divides a refund among the parts of a payment, in the reverse order of deduction.
fn split(record: &PaymentRecord, amount: Fen, kind: RefundKind) -> Split {
    let mut remaining = amount;
    let mut take_from = |paid: Fen, refunded: Fen| {
        let part = remaining.min(paid.checked_sub(refunded).expect("no more given back than was paid"));
        remaining = remaining.checked_sub(part).expect("a part never exceeds the remaining amount");
        part
    };

    let cash = take_from(kind.refundable_cash(record), Fen::ZERO);
    let mut own = Fen::ZERO;
    if !record.own_first {
        own = take_from(record.own.amount, record.own.refunded);
    }
    let mut legs = SmallVec::new();
    for (index, leg) in record.legs.iter().enumerate().rev() {
        let part = take_from(leg.amount, leg.refunded);
        if !part.is_zero() {
            legs.push(LegRefundAmount { index, amount: part });
        }
    }
    if record.own_first {
        own = take_from(record.own.amount, record.own.refunded);
    }
    Split { cash, legs, own }
}

/// True if a refund of this amount can return to the relation's quota. The used quota may be too small,
/// because it does not include money that was taken from the account to undo a refund (rule
/// `reversal-of-refund`).
fn can_refund_to_quota(state: &State, relation: RelationNo, amount: Fen) -> bool {
    state.accepts_refunds(relation) && state.relations[relation].used >= amount
}

/// What the refund of a whole payment would return to a quota.
pub(super) fn refundable_to_quota(state: &State, payment: PaymentNo, relation: RelationNo) -> Fen {
    let leg = state.payments[payment].legs.iter().find(|leg| leg.relation == relation);
    leg.map(Leg::unrefunded)
        .filter(|amount| can_refund_to_quota(state, relation, *amount))
        .unwrap_or_default()
}

/// Returns money to the quota if it can take it, and otherwise to the donor's account. In that
/// case, the relation's figures stay as they were (rule `refund-destination`).
fn refund_leg(
    state: &mut State,
    record: &PaymentRecord,
    leg: &Leg,
    amount: Fen,
    kind: RefundKind,
) -> Destination {
    let donor = state.relations[leg.relation].donor;
    if kind != RefundKind::Ordinary || !can_refund_to_quota(state, leg.relation, amount) {
        state.add_reclaimable(leg.relation, amount);
        state.relations[leg.relation].uncount_direct_use(amount, record.authorised.month());
        return refund_to_account(state, record.usage, leg.area, donor, amount);
    }
    state.relations[leg.relation].restore(amount);
    state.persons[donor].account_mut().restore_frozen(amount);
    Destination::Quota(state.account_area(donor))
}

/// Returns money to an account, whatever the status of its owner. If the account is in transit to another
/// province, the money is added to the balance of that transfer, and the end of the transfer posts the debt
/// of the `paying_area` (rules `refund-during-transfer` and `death-estate`).
fn refund_to_account(
    state: &mut State,
    usage: Use,
    paying_area: Area,
    person: PersonNo,
    amount: Fen,
) -> Destination {
    let person = state.owner(person);
    if let Some(case) = transfer::case_in_transit(state, person) {
        transfer::add_to_transit(state, case, amount, Some((paying_area, usage)));
        return Destination::Transit(case);
    }
    state.persons[person].account_mut().restore(amount);
    Destination::Account(state.account_area(person))
}

/// Corrects the obligations between areas. The payee's area owes the money to the area that had paid. If
/// another area keeps the account now, the area that had paid owes it to that one (rule `refund-after-move`).
fn post_refund(state: &mut State, record: &PaymentRecord, paying_area: Area, amount: Fen, to: Destination) {
    post::refund(state, paying_area, record.area, record.usage, amount);
    match to {
        Destination::Quota(keeper) | Destination::Account(keeper) => {
            post::charge(state, paying_area, keeper, record.usage, amount);
        }
        Destination::Transit(_) => {}
    }
}
