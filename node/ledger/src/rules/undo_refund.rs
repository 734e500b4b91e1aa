//! Undoes a refund (rule `reversal-of-refund`). The money is taken back from the quotas and accounts to which
//! it went, if all of it is still there.
//!
//! `Reverse`, `ReviseBill` and `TrackCancellation` share this module.

use super::refunding::{leg_refunded_for_event, link_next_refund};
use super::{
    RuleResult, ensure, invoice, is_payee_blocked, pay, post, quota, retention, tally, transfer, undo_limits,
};
use crate::command::Caller;
use crate::decision::{Event, Events, Refusal};
use crate::id::{Area, RefundId};
use crate::level;
use crate::money::{Fen, Sum};
use crate::state::{
    CaseNo, Destination, Payee, PaymentNo, PaymentRecord, PersonNo, RefundNo, RefundPart, RefundRecord,
    RelationNo, Retention, Spent, State,
};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

/// The reason for an undoing.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum UndoReason {
    /// A request is reversed, or a cancellation is no longer in force.
    Reversal,
    Revision,
    /// The agency withdraws its recovery.
    Withdrawal,
}

/// Undoes a refund completely, or refuses. Returns no event if it was undone already, or if the payment
/// itself was reversed.
pub(super) fn undo_refund(
    state: &mut State,
    caller: &Caller,
    undoes: RefundNo,
    why: UndoReason,
) -> RuleResult<Events> {
    let original = &state.refunds[undoes];
    let payment = original.payment;
    let record = &state.payments[payment];
    if original.undone || record.reversed {
        return Ok(Events::new());
    }
    // The caller may be a successor of the payee.
    let is_blocked = matches!(record.payee, Payee::Institution(payee, _) if is_payee_blocked(state, payee))
        || matches!(*caller, Caller::Institution(caller) if is_payee_blocked(state, caller));
    // Undoing a cancellation that never took effect gives the payee no new money (rule
    // `retention-unanswered`).
    let is_cancellation_void = state.rule_level() >= level::RETENTION && record.awaits_platform();
    ensure(
        !is_blocked || is_cancellation_void || why == UndoReason::Withdrawal,
        Refusal::InstitutionSuspended,
    )?;
    let revives_recovered_bill =
        record.unrefunded().is_zero() && invoice::is_other_payment_recovered(state, payment);
    ensure(!revives_recovered_bill, Refusal::ReversalImpossible)?;
    ensure(
        !is_paid_again(state, payment) && can_take_back(state, record, undoes),
        Refusal::ReversalImpossible,
    )?;
    if state.rule_level() >= level::QUOTA_BOUNDS_UNDOING {
        let is_allowed = is_within_quotas(state, record, undoes)
            && undo_limits::is_recent_or_payable_anew(state, caller, undoes)
            && (why == UndoReason::Revision || undo_limits::revision_allows_undo(state, caller, undoes));
        ensure(is_allowed, Refusal::ReversalImpossible)?;
    }

    // From here on the undoing must succeed.
    let original = original.clone();
    let record = record.clone();
    let mut events = Events::new();
    for relation in expired_unreleased_quotas(state, &record, &original) {
        quota::expire(state, relation, &mut events);
    }

    let sources: Vec<TakeBackSource> =
        original.legs.iter().map(|part| source_of_leg(state, undoes, &record, part)).collect();
    for (part, source) in original.legs.iter().zip(&sources) {
        if let TakeBackSource::AccountAndQuota(relation, rest) = *source {
            events.push(release_remainder_to_account(state, relation, rest));
        }
        if !matches!(source, TakeBackSource::Quota(_)) {
            state.reclaim(record.legs[usize::from(part.place)].relation, part.amount);
        }
    }
    retention::end_for_undone_refund(state, undoes);

    // Take the money back, and correct the obligations between areas.
    let mut legs = Vec::with_capacity(original.legs.len());
    for (part, source) in original.legs.iter().zip(sources) {
        let leg = &record.legs[usize::from(part.place)];
        let donor = state.relations[leg.relation].donor;
        recount_direct_use(state, &record, leg.relation, part.amount);
        let to = take_back(state, &record, leg.area, donor, source, part.amount);
        legs.push(RefundPart { to, ..*part });
    }
    let own = original.own.map(|part| {
        let source = source_in_account(state, record.beneficiary, &part);
        let to = take_back(state, &record, record.own.area, record.beneficiary, source, part.amount);
        RefundPart { to, ..part }
    });

    let id = RefundId(state.position);
    events.push(Event::RefundUndone {
        refund: id,
        undoes: state.refunds.key(undoes),
        payment: state.payments.key(payment),
        amount: original.amount,
        cash: original.cash,
        legs: legs.iter().map(|part| leg_refunded_for_event(state, &record, part)).collect(),
        own: own.map_or(Fen::ZERO, |part| part.amount),
    });

    let record = reinstate_payment(state, &original);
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
        whole: None,
        ..original
    };
    state.add_refund(undoing);
    Ok(events)
}

/// True if the payment was refunded in full, and another payment or hold has claimed its premium or its bill
/// since. Also true if another payment of a partly refunded premium may have covered the refunded part.
fn is_paid_again(state: &State, payment: PaymentNo) -> bool {
    let record = &state.payments[payment];
    let is_refunded = record.unrefunded().is_zero();
    match record.payee {
        Payee::Premium(premium, year) if is_refunded || state.rule_level() >= level::TARIFFS_BIND => {
            state.unrefunded_premiums(record.beneficiary, premium, year).any(|other| other != payment)
        }
        Payee::Institution(institution, _) if is_refunded => {
            invoice::claims(state, institution, record.invoice.as_deref()).next().is_some()
        }
        Payee::Premium(..) | Payee::Institution(..) => false,
    }
}

/// Subtracts a refund from the refunded amounts of its payment, which claims its premium or its bill again.
/// Returns a copy of the changed payment.
fn reinstate_payment(state: &mut State, refund: &RefundRecord) -> PaymentRecord {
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
            state.add_premium((record.beneficiary, premium, year), refund.payment);
        }
        (Payee::Institution(institution, _), Some(invoice)) => {
            invoice::claim(state, institution, invoice, Spent::Paid(refund.payment));
        }
        (Payee::Institution(..), None) => {}
    }
    record
}

/// The place from which one part of a refund is taken back.
#[derive(Clone, Copy)]
enum TakeBackSource {
    Quota(RelationNo),
    /// The available balance.
    Account,
    /// The available balance, because the donor has reduced the quota since. The given amount is still in the
    /// quota, and is released first.
    AccountAndQuota(RelationNo, Fen),
    /// The balance of a transfer, to which the refund was added.
    Transit(CaseNo),
}

/// The source of a donor's part. Once the relation has ended or the quota has expired, it is the account
/// (rule `reversal-of-refund`).
fn source_of_leg(
    state: &State,
    refund: RefundNo,
    record: &PaymentRecord,
    part: &RefundPart,
) -> TakeBackSource {
    let relation = record.legs[usize::from(part.place)].relation;
    let quota = &state.relations[relation];
    if !matches!(part.to, Destination::Quota(_)) {
        return source_in_account(state, quota.donor, part);
    }
    if state.rule_level() < level::UNDO_AFTER_QUOTA_ENDED {
        return TakeBackSource::Quota(relation);
    }

    let donor = &state.persons[quota.donor];
    let is_open = state.accepts_refunds(relation);
    let is_this_part =
        |retention: &&Retention| retention.refund == refund && retention.relation == Some(relation);
    match donor.retentions(state.now).find(is_this_part) {
        None if is_open => TakeBackSource::Quota(relation),
        Some(retention) if is_open && retention.in_account.is_zero() => TakeBackSource::Quota(relation),
        Some(retention)
            if quota.is_active() && !quota.is_expired(state.now) && !retention.in_quota.is_zero() =>
        {
            TakeBackSource::AccountAndQuota(relation, retention.in_quota)
        }
        None | Some(_) => TakeBackSource::Account,
    }
}

/// The source of a part that did not go to a quota.
fn source_in_account(state: &State, person: PersonNo, part: &RefundPart) -> TakeBackSource {
    match transfer::case_in_transit(state, state.owner(person)) {
        Some(case)
            if part.to == Destination::Transit(case) && state.rule_level() >= level::UNDO_IN_TRANSIT =>
        {
            TakeBackSource::Transit(case)
        }
        _ => TakeBackSource::Account,
    }
}

/// Counts direct aid against a monthly limit again (rule `direct-month`).
fn recount_direct_use(state: &mut State, record: &PaymentRecord, relation: RelationNo, amount: Fen) {
    if state.rule_level() >= level::DIRECT_LIMIT_BY_PAYMENT_MONTH {
        state.relations[relation].recount_direct_use(amount, record.authorised.month());
    } else {
        let month = state.month;
        state.relations[relation].count_direct_use(amount, month);
    }
}

/// The expired quotas that still hold money of a refund, because no tick has released them yet. The undoing
/// releases them first, so that it finds the money in the account.
fn expired_unreleased_quotas(
    state: &State,
    record: &PaymentRecord,
    refund: &RefundRecord,
) -> Vec<RelationNo> {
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
/// once the transfer has ended. The money of other cancellations that wait for an answer does not count.
///
/// Refunds of direct aid went to the donor's account. Below [`level::UNCONDITIONAL_DIRECT_UNDO`], its limits
/// and the donor's status must also allow the same payment again (rule `earlier-direct-aid`).
fn can_take_back(state: &State, record: &PaymentRecord, number: RefundNo) -> bool {
    let refund = &state.refunds[number];
    let beneficiary = &state.persons[record.beneficiary];
    let mut needed_by_account: BTreeMap<PersonNo, Fen> = BTreeMap::new();
    let mut need = |person, amount| {
        let sum = needed_by_account.entry(state.owner(person)).or_default();
        *sum = sum.checked_add(amount).expect("no more than the personal share");
    };
    if let Some(part) = &refund.own
        && matches!(source_in_account(state, record.beneficiary, part), TakeBackSource::Account)
    {
        need(record.beneficiary, part.amount);
    }
    for part in &refund.legs {
        let relation = record.legs[usize::from(part.place)].relation;
        let quota = &state.relations[relation];
        let is_usable = quota.is_usable(&state.persons[quota.donor], beneficiary);
        if quota.direct.is_some() && state.rule_level() < level::UNCONDITIONAL_DIRECT_UNDO {
            let is_barred = pay::why_cannot_pay(state, quota).is_some();
            if !is_usable || is_barred || pay::spendable(state, relation) < part.amount {
                return false;
            }
            continue;
        }
        let unused = state.unclaimed_quota(relation, Some(number));
        match source_of_leg(state, number, record, part) {
            TakeBackSource::Quota(_) if !is_usable || quota.is_expired(state.now) || unused < part.amount => {
                return false;
            }
            TakeBackSource::AccountAndQuota(_, rest) if unused < rest => return false,
            TakeBackSource::AccountAndQuota(_, rest) => {
                need(quota.donor, part.amount.checked_sub(rest).expect("the rest is a share of the part"));
            }
            TakeBackSource::Account => need(quota.donor, part.amount),
            TakeBackSource::Quota(_) | TakeBackSource::Transit(_) => {}
        }
    }

    // The unused money of these quotas will be available by then.
    for relation in expired_unreleased_quotas(state, record, refund) {
        let unused = state.unclaimed_quota(relation, Some(number));
        needed_by_account
            .entry(state.relations[relation].donor)
            .and_modify(|needed| *needed = needed.checked_sub(unused).unwrap_or_default());
    }

    needed_by_account.into_iter().all(|(person, amount)| {
        let available = state.persons[person].unclaimed_balance(Some(number), state.now);
        available >= amount && transfer::case_in_transit(state, person).is_none()
    })
}

/// True if undoing the refund makes no relation pay more than it was granted, or more than its monthly limit
/// (rules `reversal-within-quota` and `direct-month`). Money that other unanswered cancellations need is not
/// available.
fn is_within_quotas(state: &State, record: &PaymentRecord, number: RefundNo) -> bool {
    let refund = &state.refunds[number];
    let unswept = expired_unreleased_quotas(state, record, refund);
    refund.legs.iter().all(|part| {
        let relation = record.legs[usize::from(part.place)].relation;
        if let Some(direct) = &state.relations[relation].direct {
            let month = record.authorised.month();
            let promised = state.direct_aid_awaiting_platform(relation, month, Some(number));
            return Sum::from(part.amount).plus(promised) <= Sum::from(direct.undo_headroom_in(month));
        }
        let from_quota = match source_of_leg(state, number, record, part) {
            TakeBackSource::Quota(_) => return true,
            TakeBackSource::AccountAndQuota(_, rest) => rest,
            _ if unswept.contains(&relation) => state.unclaimed_quota(relation, Some(number)),
            TakeBackSource::Account | TakeBackSource::Transit(_) => Fen::ZERO,
        };
        let donor = &state.persons[state.owner(state.relations[relation].donor)];
        let promised = donor
            .unanswered_retentions(Some(number), state.now)
            .filter(|other| other.relation == Some(relation));
        let needed = promised.fold(Sum::from(part.amount), |sum, other| sum.plus(other.in_account));
        needed <= state.reclaimable(relation).plus(from_quota)
    })
}

/// Releases what is left of a refund part from the quota to the account, so that the whole part can be taken
/// from the account.
fn release_remainder_to_account(state: &mut State, relation: RelationNo, amount: Fen) -> Event {
    state.add_reclaimable(relation, amount);
    let quota = &mut state.relations[relation];
    quota.release(amount);
    let unused = quota.unused;
    let donor = quota.donor;
    let account = state.persons[donor].account_mut();
    account.unfreeze(amount);
    let available = account.available;
    Event::QuotaReduced { relation: state.relations.key(relation), amount, unused, available }
}

/// Takes an amount from its source. It reverses the postings of the refund: the `paying_area` owes the
/// payee's area again, and is owed by the area that keeps the account now.
fn take_back(
    state: &mut State,
    record: &PaymentRecord,
    paying_area: Area,
    person: PersonNo,
    source: TakeBackSource,
    amount: Fen,
) -> Destination {
    let person = state.owner(person);
    let keeper = state.account_area(person);
    post::charge(state, paying_area, record.area, record.usage, amount);
    let from = match source {
        TakeBackSource::Quota(relation) => {
            state.persons[person].account_mut().spend_frozen(amount);
            state.relations[relation].spend(amount);
            Destination::Quota(keeper)
        }
        TakeBackSource::Account | TakeBackSource::AccountAndQuota(..) => {
            state.persons[person].account_mut().spend(amount);
            Destination::Account(keeper)
        }
        TakeBackSource::Transit(case) => {
            transfer::remove_from_transit(state, case, amount, (paying_area, record.usage));
            return Destination::Transit(case);
        }
    };
    post::refund(state, paying_area, keeper, record.usage, amount);
    from
}
