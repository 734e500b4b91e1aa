//! Retains the money of a refund while the refund may still be undone (rules `retention-time` and
//! `retention-unanswered`). Otherwise a province would debit it within moments, and undoing the refund would
//! fail.
//!
//! `Refund`, `Recover`, `ReviseBill` and `TrackCancellation` begin retentions. `Tick` and `undo_refund` end
//! them. All code that returns unused quota to its donor calls [`move_retained_to_account`].

use super::{RuleResult, ensure};
use crate::decision::{Event, Events, Refusal, Retained};
use crate::id::RefundId;
use crate::level;
use crate::limits::{MAX_RETENTION_MS, MAX_RETENTIONS, RETENTIONS_PER_TICK};
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::{
    Destination, PaymentNo, PersonNo, RecordNo, RefundNo, RefundPart, RelationNo, Retention, State,
    exceeds_max_duration,
};
use alloc::boxed::Box;
use alloc::vec::Vec;

/// Retains the refund of this transaction for as long as its request can be reversed. This applies only to
/// externally held accounts, because only a province's book debits money automatically.
pub(super) fn begin_for_request(state: &mut State) {
    let remembered =
        state.now.max(Stamp(state.request.time_ms())).plus_ms(state.policy.request_window_ms + 1);
    let until = remembered.min(state.now.plus_ms(MAX_RETENTION_MS));
    begin(state, until, State::is_externally_held);
}

/// Retains the refund that a cancellation or a revision has made in this transaction.
pub(super) fn begin_for_cancellation(state: &mut State) {
    begin(state, state.now.plus_ms(MAX_RETENTION_MS), |_, _| true);
}

fn begin(state: &mut State, until: Stamp, applies_to: fn(&State, PersonNo) -> bool) {
    if state.rule_level() < level::RETENTION {
        return;
    }
    let refund = state.refunds.find(RefundId(state.position)).expect("the transaction has made a refund");
    for RefundedPart { owner, relation, part } in parts(state, refund) {
        if applies_to(state, owner) && state.persons[owner].retentions(state.now).count() < MAX_RETENTIONS {
            let (in_quota, in_account) = match part.to {
                Destination::Quota(_) => (part.amount, Fen::ZERO),
                Destination::Account(_) | Destination::Transit(_) => (Fen::ZERO, part.amount),
            };
            let retention = Retention { refund, relation, in_quota, in_account, until, unanswered: false };
            state.change_retentions(owner, |retentions| retentions.push(retention));
        }
    }
}

/// A part of a refund, with the person who has its money.
struct RefundedPart {
    owner: PersonNo,
    relation: Option<RelationNo>,
    part: RefundPart,
}

fn parts(state: &State, refund: RefundNo) -> Vec<RefundedPart> {
    let record = &state.refunds[refund];
    let payment = &state.payments[record.payment];
    let legs = record.legs.iter().map(|&part| {
        let relation = payment.legs[usize::from(part.place)].relation;
        RefundedPart { owner: state.owner(state.relations[relation].donor), relation: Some(relation), part }
    });
    let own =
        record.own.map(|part| RefundedPart { owner: state.owner(payment.beneficiary), relation: None, part });
    legs.chain(own).collect()
}

/// The persons whose accounts currently retain a part of a refund. The list may have duplicates.
fn retaining_persons(state: &State, refund: RefundNo) -> Vec<PersonNo> {
    let retains = |owner: &PersonNo| {
        state.persons[*owner].retentions(state.now).any(|retention| retention.refund == refund)
    };
    parts(state, refund).into_iter().map(|part| part.owner).filter(retains).collect()
}

/// Updates the `unanswered` flag of a payment's retentions, after a cancellation step or a reversal.
pub(super) fn update_unanswered_flags(state: &mut State, payment: PaymentNo) {
    let record = &state.payments[payment];
    let Some(refund) = record.cancellations.as_ref().and_then(|cancellations| cancellations.refund) else {
        return;
    };
    let unanswered = record.awaits_platform();
    let now = state.now;
    for owner in retaining_persons(state, refund) {
        let is_part = |retention: &Retention| retention.refund == refund && retention.is_in_force(now);
        let mut parts = state.persons[owner].retentions(now).filter(|retention| is_part(retention));
        // The money may have been spent while the cancellation was confirmed. It must not claim another
        // cancellation's money instead.
        let may_claim = state.rule_level() < level::CANCELLATION_SKIPS_SPENT_MONEY
            || parts.all(|part| part.unanswered || is_money_still_present(state, owner, part));
        drop(parts);
        state.change_retentions(owner, |retentions| {
            let parts = retentions.iter_mut().filter(|retention| is_part(retention));
            parts.for_each(|retention| retention.unanswered = unanswered && may_claim);
        });
    }
}

/// True if the account and the quota still have all of a retention's money, on top of what unanswered
/// cancellations claim.
fn is_money_still_present(state: &State, owner: PersonNo, retention: &Retention) -> bool {
    retention.in_account <= state.persons[owner].unclaimed_balance(None, state.now)
        && retention
            .relation
            .is_none_or(|relation| retention.in_quota <= state.unclaimed_quota(relation, None))
}

/// Moves retentions from a quota to the donor's account, after the amount `released` has left the quota.
/// Retained money leaves last. Returns the retained amount that has moved.
pub(super) fn move_retained_to_account(state: &mut State, relation: RelationNo, released: Fen) -> Fen {
    let now = state.now;
    let quota = &state.relations[relation];
    let donor = quota.donor;
    let is_in_quota =
        |retention: &Retention| retention.relation == Some(relation) && retention.is_in_force(now);
    let retained = state.persons[donor].retentions(now).filter(|retention| is_in_quota(retention));
    let retained: u128 = retained.map(|retention| u128::from(retention.in_quota.get())).sum();
    let lacking = retained.saturating_sub(quota.unused.get().into()).min(released.get().into());
    let moved = Fen::new(lacking as u64).expect("no more than was released");
    if moved.is_zero() {
        return moved;
    }

    let mut remaining = moved;
    state.change_retentions(donor, |retentions| {
        // The money of unanswered cancellations is certainly there. That of the others may have been spent
        // again.
        for unanswered in [true, false] {
            let in_turn =
                |retention: &&mut Retention| retention.unanswered == unanswered && is_in_quota(retention);
            for retention in retentions.iter_mut().filter(in_turn) {
                let part = super::pay::take(&mut remaining, retention.in_quota);
                retention.in_quota = retention.in_quota.checked_sub(part).expect("no more than it has");
                retention.in_account = retention.in_account.checked_add(part).expect("no more than the part");
            }
        }
    });
    moved
}

/// The part of a released quota that a province's book must keep frozen, given the `amount` that is retained.
pub(super) fn retained_part_of_release(
    state: &State,
    relation: RelationNo,
    amount: Fen,
) -> Option<Box<Retained>> {
    let donor = state.relations[relation].donor;
    if state.rule_level() < level::RELEASE_NAMES_RETAINED
        || amount.is_zero()
        || !state.is_externally_held(donor)
    {
        return None;
    }
    let retentions = state.persons[donor].retentions(state.now);
    let own = retentions
        .filter(|retention| retention.relation == Some(relation) && !retention.in_account.is_zero());
    Some(Box::new(Retained { amount, until: own.map(|retention| retention.until).max()? }))
}

/// Refuses to take back quota that an unanswered cancellation may need again (rule `retention-unanswered`).
pub(super) fn ensure_may_reduce_quota(state: &State, relation: RelationNo, amount: Fen) -> RuleResult<()> {
    let is_free =
        state.rule_level() < level::QUOTA_BOUNDS_UNDOING || amount <= state.unclaimed_quota(relation, None);
    ensure(is_free, Refusal::MoneyRetained)
}

/// Keeps reduced quota retained, but only at earlier rule levels. At later ones, no undoing can take it.
pub(super) fn update_after_reduction(state: &mut State, relation: RelationNo, amount: Fen) {
    if state.rule_level() < level::QUOTA_BOUNDS_UNDOING {
        move_retained_to_account(state, relation, amount);
    }
}

/// Ends the retentions of a refund, because its undoing takes the money.
pub(super) fn end_for_undone_refund(state: &mut State, refund: RefundNo) {
    let now = state.now;
    for owner in retaining_persons(state, refund) {
        state.change_retentions(owner, |retentions| {
            retentions.retain(|retention| retention.refund != refund || !retention.is_in_force(now));
        });
    }
}

/// Refuses if an account has money and a retention in force. Called before the whole balance leaves its
/// province.
pub(super) fn ensure_none_retained(state: &State, person: PersonNo) -> RuleResult<()> {
    let has_money = state.persons[person].account.is_some_and(|account| !account.is_empty());
    ensure(!has_money || retained_until(state, person).is_none(), Refusal::MoneyRetained)
}

/// The moment from which a person's account retains nothing.
pub(super) fn retained_until(state: &State, person: PersonNo) -> Option<Stamp> {
    state.persons[person].retentions(state.now).map(|retention| retention.until).max()
}

/// The persons who have an expired retention, possibly with duplicates.
pub(super) fn due(state: &State, now: Stamp) -> impl Iterator<Item = PersonNo> {
    let schedule = &state.retentions_by_end;
    let over = schedule.range(..(now.plus_ms(1), RecordNo::MIN));
    let latest = schedule.range((now.plus_ms(MAX_RETENTION_MS), RecordNo::MIN)..);
    over.chain(latest.filter(move |(until, _)| exceeds_max_duration(*until, now))).map(|(_, person)| person)
}

/// Removes retentions that are over, and tells provinces what they can debit now. Ticks call this.
pub(super) fn end_expired_retentions(state: &mut State, events: &mut Events) {
    let now = state.now;
    for _ in 0..RETENTIONS_PER_TICK {
        let Some(person) = due(state, now).next() else { return };
        state.change_retentions(person, |retentions| {
            retentions.retain(|retention| retention.is_in_force(now))
        });
        let amount = state.persons[person].removable_balance(now);
        if !amount.is_zero() && state.is_externally_held(person) {
            events.push(Event::RetentionEnded { person: state.current_id(person), amount });
        }
    }
}
