//! Undoes a refund (rule `reversal-of-refund`). The money is taken back from the quotas and accounts to which it went,
//! if all of it is still there.
//!
//! This file has no verb. `Reverse` and `TrackCancellation` share it.

use super::refunding::{leg_refunded, link_next_refund};
use super::{RuleResult, ensure, invoice, is_payee_blocked, pay, post, quota, tally, transfer};
use crate::command::Caller;
use crate::decision::{Event, Events, Refusal};
use crate::id::{Area, RefundId};
use crate::level;
use crate::money::Fen;
use crate::state::{
    Destination, Payee, PaymentRecord, PersonNo, RefundNo, RefundPart, RefundRecord, RelationNo, Spent, State,
};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

/// Undoes a refund completely, or refuses. Returns no event if it was undone already, or if the payment
/// itself was reversed.
pub(super) fn undo_refund(state: &mut State, caller: &Caller, undoes: RefundNo) -> RuleResult<Events> {
    let original = &state.refunds[undoes];
    let payment = original.payment;
    let record = &state.payments[payment];
    if original.undone || record.reversed {
        return Ok(Events::new());
    }
    // The caller may be a successor of the payee.
    let is_blocked = matches!(record.payee, Payee::Institution(payee, _) if is_payee_blocked(state, payee))
        || matches!(*caller, Caller::Institution(caller) if is_payee_blocked(state, caller));
    ensure(!is_blocked, Refusal::InstitutionSuspended)?;
    let revives_recovered_bill =
        record.unrefunded().is_zero() && invoice::is_recovered_elsewhere(state, payment);
    ensure(!revives_recovered_bill, Refusal::ReversalImpossible)?;
    ensure(
        !is_paid_again(state, record) && can_take_back(state, record, original),
        Refusal::ReversalImpossible,
    )?;

    // From here on the undoing must succeed.
    let original = original.clone();
    let record = record.clone();
    let mut events = Events::new();
    for relation in unswept_quotas(state, &record, &original) {
        quota::expire(state, relation, &mut events);
    }

    // Take the money back, and correct the obligations between areas.
    let mut legs = Vec::with_capacity(original.legs.len());
    for part in &original.legs {
        legs.push(take_back_leg(state, &record, part));
    }
    let own = original.own.map(|part| {
        let to = take_back(state, &record, record.own.area, record.beneficiary, None, part.amount);
        RefundPart { to, ..part }
    });

    let id = RefundId(state.position);
    events.push(Event::RefundUndone {
        refund: id,
        undoes: state.refunds.key(undoes),
        payment: state.payments.key(payment),
        amount: original.amount,
        cash: original.cash,
        legs: legs.iter().map(|part| leg_refunded(state, &record, part)).collect(),
        own: own.map_or(Fen::ZERO, |part| part.amount),
    });

    let record = reinstate(state, &original);
    if !legs.is_empty() {
        tally::count_undoing(state, &record, &legs);
    }

    state.refunds[undoes].undone = true;
    let previous = link_next_refund(state, payment);
    let undoing = RefundRecord {
        at: state.now,
        own,
        legs,
        undoes: Some(undoes),
        undone: false,
        recovery: None,
        previous,
        ..original
    };
    state.refunds.add(id, undoing);
    Ok(events)
}

/// True if the payment was refunded in full, and another payment or hold has claimed its premium or its bill
/// since.
fn is_paid_again(state: &State, record: &PaymentRecord) -> bool {
    if !record.unrefunded().is_zero() {
        return false;
    }
    match record.payee {
        Payee::Premium(premium, year) => state.premium_paid(record.beneficiary, premium, year).is_some(),
        Payee::Institution(institution, _) => {
            invoice::claims(state, institution, record.invoice.as_deref()).next().is_some()
        }
    }
}

/// Subtracts a refund from the refunded amounts of its payment, which claims its premium or its bill again.
/// Returns a copy of the changed payment.
fn reinstate(state: &mut State, refund: &RefundRecord) -> PaymentRecord {
    let less = |refunded: Fen, amount| refunded.checked_sub(amount).expect("a refund is undone at most once");
    let record = &mut state.payments[refund.payment];
    record.cash_refunded = less(record.cash_refunded, refund.cash);
    for part in &refund.legs {
        let leg = &mut record.legs[usize::from(part.place)];
        leg.refunded = less(leg.refunded, part.amount);
    }
    if let Some(part) = refund.own {
        record.own.refunded = less(record.own.refunded, part.amount);
    }
    record.reinstated = true;

    let record = record.clone();
    match (record.payee, &record.invoice) {
        (Payee::Premium(premium, year), _) => {
            state.premiums.set((record.beneficiary, premium, year), refund.payment);
        }
        (Payee::Institution(institution, _), Some(invoice)) => {
            invoice::claim(state, institution, invoice, Spent::Paid(refund.payment));
        }
        (Payee::Institution(..), None) => {}
    }
    record
}

/// Takes back a donor's part of a refund. Returns the part with the source of the money.
fn take_back_leg(state: &mut State, record: &PaymentRecord, part: &RefundPart) -> RefundPart {
    let leg = &record.legs[usize::from(part.place)];
    let quota = is_in_quota(state, record, part).then_some(leg.relation);
    let donor = state.relations[leg.relation].donor;

    // Direct aid counts against a monthly limit again (rule `direct-month`).
    if state.rule_level() >= level::DIRECT_LIMIT_BY_PAYMENT_MONTH {
        state.relations[leg.relation].recount_direct_use(part.amount, record.authorised.month());
    } else {
        let month = state.month;
        state.relations[leg.relation].count_direct_use(part.amount, month);
    }

    let to = take_back(state, record, leg.area, donor, quota, part.amount);
    RefundPart { to, ..*part }
}

/// True if a donor's part must be taken from the quota. Once the relation has ended or the quota has expired,
/// it is taken from the account instead (rule `reversal-of-refund`).
fn is_in_quota(state: &State, record: &PaymentRecord, part: &RefundPart) -> bool {
    if !matches!(part.to, Destination::Quota(_)) {
        return false;
    }
    if state.rule_level() < level::UNDO_AFTER_QUOTA_ENDED {
        return true;
    }
    state.accepts_refunds(record.legs[usize::from(part.place)].relation)
}

/// The expired quotas that still hold money of a refund, because no tick has released them yet. The undoing
/// releases them first, so that it finds the money in the account.
fn unswept_quotas(state: &State, record: &PaymentRecord, refund: &RefundRecord) -> Vec<RelationNo> {
    if state.rule_level() < level::UNDO_AFTER_QUOTA_ENDED {
        return Vec::new();
    }
    let mut unswept = Vec::new();
    for part in refund.legs.iter().filter(|part| matches!(part.to, Destination::Quota(_))) {
        let relation = record.legs[usize::from(part.place)].relation;
        let quota = &state.relations[relation];
        if quota.is_active() && quota.is_expired(state.now) && !quota.swept {
            unswept.push(relation);
        }
    }
    unswept
}

/// True if every part is still where it went. A quota must still be active and have enough unused
/// money. For an account, the balance must suffice. Money that went into a transfer is in the account
/// once the transfer has ended.
///
/// Refunds of direct aid went to the donor's account. Below [`level::UNCONDITIONAL_DIRECT_UNDO`], its limits
/// and the donor's status must also allow the same payment again (rule `earlier-direct-aid`).
fn can_take_back(state: &State, record: &PaymentRecord, refund: &RefundRecord) -> bool {
    let beneficiary = &state.persons[record.beneficiary];
    let mut needed_by_account: BTreeMap<PersonNo, Fen> = BTreeMap::new();
    needed_by_account.extend(refund.own.iter().map(|part| (state.owner(record.beneficiary), part.amount)));
    for part in &refund.legs {
        let quota = &state.relations[record.legs[usize::from(part.place)].relation];
        let needs_direct_limits =
            quota.direct.is_some() && state.rule_level() < level::UNCONDITIONAL_DIRECT_UNDO;
        if needs_direct_limits || is_in_quota(state, record, part) {
            let is_usable = quota.is_usable(&state.persons[quota.donor], beneficiary);
            let is_barred = needs_direct_limits && pay::why_cannot_pay(state, quota).is_some();
            if !is_usable || is_barred || pay::spendable(state, quota) < part.amount {
                return false;
            }
        } else {
            let sum = needed_by_account.entry(state.owner(quota.donor)).or_default();
            *sum = sum.checked_add(part.amount).expect("no more than the personal share");
        }
    }

    // The unused money of these quotas will be available by then.
    for relation in unswept_quotas(state, record, refund) {
        let quota = &state.relations[relation];
        needed_by_account
            .entry(quota.donor)
            .and_modify(|needed| *needed = needed.checked_sub(quota.unused).unwrap_or_default());
    }

    needed_by_account.into_iter().all(|(person, amount)| {
        let available = state.persons[person].account.map_or(Fen::ZERO, |account| account.available);
        available >= amount && transfer::in_transit(state, person).is_none()
    })
}

/// Takes an amount from the quota if there is one, and otherwise from the account. It reverses the postings
/// of the refund: the `paying_area` owes the payee's area again, and is owed by the area that keeps the
/// account now.
fn take_back(
    state: &mut State,
    record: &PaymentRecord,
    paying_area: Area,
    person: PersonNo,
    quota: Option<RelationNo>,
    amount: Fen,
) -> Destination {
    let person = state.owner(person);
    let keeper = state.account_area(person);
    let account = state.persons[person].account_mut();
    let from = match quota {
        Some(relation) => {
            account.spend_frozen(amount);
            state.relations[relation].spend(amount);
            Destination::Quota(keeper)
        }
        None => {
            account.spend(amount);
            Destination::Account(keeper)
        }
    };
    post::charge(state, paying_area, record.area, record.usage, amount);
    post::refund(state, paying_area, keeper, record.usage, amount);
    from
}
