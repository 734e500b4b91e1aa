//! Undoes a refund: the money is taken again from where it went, if all of it is still there (rule
//! 5b.5).

use super::refunding::{leg_refunded, link_next_refund};
use super::{RuleResult, ensure, invoice, is_payee_blocked, pay, post, quota, tally, transfer};
use crate::command::Caller;
use crate::decision::{Event, Events, Refusal};
use crate::id::{Area, RefundId};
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
    let record = &state.payments[original.payment];
    if original.undone || record.reversed {
        return Ok(Events::new());
    }
    let is_blocked = matches!(record.payee, Payee::Institution(payee, _) if is_payee_blocked(state, payee))
        || matches!(*caller, Caller::Institution(heir) if is_payee_blocked(state, heir));
    ensure(!is_blocked, Refusal::InstitutionSuspended)?;
    // A premium or a bill that was refunded in full can be paid again. The undoing takes its place back.
    let is_paid_again = record.unrefunded().is_zero()
        && match record.payee {
            Payee::Premium(premium, year) => state.premium_paid(record.beneficiary, premium, year).is_some(),
            Payee::Institution(institution, _) => {
                invoice::claims(state, institution, record.invoice.as_deref()).next().is_some()
            }
        };
    ensure(!is_paid_again && can_take_back(state, record, original), Refusal::ReversalImpossible)?;

    // From here on the undoing must succeed.
    let original = original.clone();
    let record = record.clone();
    let mut events = Events::new();
    for relation in unswept_quotas(state, &record, &original) {
        quota::expire(state, relation, &mut events);
    }
    let mut legs = Vec::with_capacity(original.legs.len());
    for part in &original.legs {
        let leg = &record.legs[usize::from(part.place)];
        let quota = is_in_quota(state, &record, part).then_some(leg.relation);
        let donor = state.relations[leg.relation].donor;
        // From level 3 on, the month of the payment counts its use (rule 5e.2).
        match state.rule_level() {
            ..3 => {
                let month = state.month;
                state.relations[leg.relation].count_direct_use(part.amount, month);
            }
            3.. => state.relations[leg.relation].recount_direct_use(part.amount, record.authorised.month()),
        }
        let to = take_back(state, &record, leg.area, donor, quota, part.amount);
        legs.push(RefundPart { to, ..*part });
    }
    let own = original.own.map(|part| {
        let to = take_back(state, &record, record.own.area, record.beneficiary, None, part.amount);
        RefundPart { to, ..part }
    });
    let refund = RefundId(state.position);
    let event = Event::RefundUndone {
        refund,
        undoes: state.refunds.key(undoes),
        payment: state.payments.key(payment),
        amount: original.amount,
        cash: original.cash,
        legs: legs.iter().map(|part| leg_refunded(state, &record, part)).collect(),
        own: own.map_or(Fen::ZERO, |part| part.amount),
    };
    let after = &mut state.payments[payment];
    let less =
        |refunded: Fen, amount| refunded.checked_sub(amount).expect("it was refunded, and undone once");
    after.cash_refunded = less(after.cash_refunded, original.cash);
    for part in &legs {
        let leg = &mut after.legs[usize::from(part.place)];
        leg.refunded = less(leg.refunded, part.amount);
    }
    if let Some(part) = own {
        after.own.refunded = less(after.own.refunded, part.amount);
    }
    after.reinstated = true;
    let after = after.clone();
    match (after.payee, &after.invoice) {
        (Payee::Premium(premium, year), _) => {
            state.premiums.set((after.beneficiary, premium, year), payment);
        }
        (Payee::Institution(institution, _), Some(invoice)) => {
            invoice::claim(state, institution, invoice, Spent::Paid(payment));
        }
        (Payee::Institution(..), None) => {}
    }
    if !legs.is_empty() {
        let legs: Vec<_> = legs.iter().map(|part| (usize::from(part.place), part.amount)).collect();
        tally::count_undoing(state, &after, &legs);
    }
    state.refunds[undoes].undone = true;
    let at = state.now;
    let undoes = Some(undoes);
    let previous = link_next_refund(state, payment);
    let record = RefundRecord { at, own, legs, undoes, undone: false, recovery: None, previous, ..original };
    state.refunds.add(refund, record);
    events.push(event);
    Ok(events)
}

/// True if a donor's part must come from the quota. From level 5 on, it comes from the account once the relation has
/// ended or the quota has expired (rule 5g.15).
fn is_in_quota(state: &State, record: &PaymentRecord, part: &RefundPart) -> bool {
    let quota = &state.relations[record.legs[usize::from(part.place)].relation];
    let is_live =
        || quota.accepts_refunds(&state.persons[quota.donor], &state.persons[record.beneficiary], state.now);
    matches!(part.to, Destination::Quota(_)) && (state.rule_level() < 5 || is_live())
}

/// The expired quotas that still have money of a refund, because no tick has released them. The undoing does that first.
fn unswept_quotas(state: &State, record: &PaymentRecord, refund: &RefundRecord) -> Vec<RelationNo> {
    let parts =
        refund.legs.iter().filter(|part| matches!(part.to, Destination::Quota(_)) && state.rule_level() >= 5);
    let is_unswept = |relation: &RelationNo| {
        let quota = &state.relations[*relation];
        quota.is_active() && quota.is_expired(state.now) && !quota.swept
    };
    parts.map(|part| record.legs[usize::from(part.place)].relation).filter(is_unswept).collect()
}

/// True if every part is still where it went. A quota must still be active and have enough unused
/// money. For an account, the balance must suffice. Money that went into a transfer is in the account
/// once the transfer has ended.
///
/// Refunds of direct aid went to the donor's account. Before level 3, its limits and the donor's status
/// had to allow the same payment again (rule 5e.1).
fn can_take_back(state: &State, record: &PaymentRecord, refund: &RefundRecord) -> bool {
    let beneficiary = &state.persons[record.beneficiary];
    let mut accounts: BTreeMap<PersonNo, Fen> = BTreeMap::new();
    accounts.extend(refund.own.iter().map(|part| (state.owner(record.beneficiary), part.amount)));
    for part in &refund.legs {
        let quota = &state.relations[record.legs[usize::from(part.place)].relation];
        let is_direct = quota.direct.is_some() && state.rule_level() < 3;
        if is_direct || is_in_quota(state, record, part) {
            let is_usable = quota.is_usable(&state.persons[quota.donor], beneficiary);
            let is_barred = is_direct && pay::why_cannot_pay(state, quota).is_some();
            if !is_usable || is_barred || pay::spendable(state, quota) < part.amount {
                return false;
            }
        } else {
            let sum = accounts.entry(state.owner(quota.donor)).or_default();
            *sum = sum.checked_add(part.amount).expect("no more than the personal share");
        }
    }
    for relation in unswept_quotas(state, record, refund) {
        let quota = &state.relations[relation];
        accounts
            .entry(quota.donor)
            .and_modify(|needed| *needed = needed.checked_sub(quota.unused).unwrap_or_default());
    }
    accounts.into_iter().all(|(person, amount)| {
        let available = state.persons[person].account.map_or(Fen::ZERO, |account| account.available);
        available >= amount && transfer::in_transit(state, person).is_none()
    })
}

/// Takes a part from the quota or from the account. The lines of the refund are posted in the
/// opposite direction. The area that had `paid` owes the payee's area again, and is owed by the
/// area that keeps the account now.
fn take_back(
    state: &mut State,
    record: &PaymentRecord,
    paid: Area,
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
    post::charge(state, paid, record.area, record.usage, amount);
    post::refund(state, paid, keeper, record.usage, amount);
    from
}
