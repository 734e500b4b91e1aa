//! Resolves holds. A confirmation pays the first parts of a hold and releases the rest. A void or a timeout
//! releases all of it.
//!
//! This file defines no transaction type. `ConfirmSpend`, `VoidSpend`, `Reverse` and `Tick` resolve holds
//! with it. `ApplyTransfer`, `EnrolPerson`, `MoveWithinProvince` and `ReplaceId` use it to check that none is
//! open.

use super::{RuleResult, ensure, pay};
use crate::decision::{Event, Events, LegPaid, LegRefunded, Legs, Refusal};
use crate::id::{Area, HoldId};
use crate::level;
use crate::limits::HOLDS_PER_TICK;
use crate::money::Fen;
use crate::state::{HeldLeg, HoldNo, HoldRecord, HoldState, Leg, PersonNo, RecordNo, State};
use alloc::vec::Vec;

/// The number of a hold that can still be confirmed or voided.
pub(super) fn require_open(state: &State, hold: HoldId) -> RuleResult<HoldNo> {
    let hold = state.holds.find(hold).ok_or(Refusal::HoldUnknown)?;
    ensure(state.holds[hold].is_open(state.now), Refusal::HoldNotOpen)?;
    Ok(hold)
}

/// Refuses if the person is party to an open hold. Returns the person's expired holds that no tick has
/// released yet. The rule must pass them to [`release_expired`] before it changes anything else (rule
/// `hold-blocks-moves`).
pub(super) fn ensure_no_open_hold(state: &State, person: PersonNo) -> RuleResult<Vec<HoldNo>> {
    let mut open_count = state.persons[person].holds;
    let mut expired_holds = Vec::new();
    if open_count > 0 && state.rule_level() >= level::EXPIRED_HOLDS_RELEASED_FIRST {
        let expired = state.holds_by_expiry.range(..(state.now.plus_ms(1), RecordNo::MIN));
        for (_, hold) in expired {
            let record = &state.holds[hold];
            let donors = record.legs.iter().map(|leg| state.relations[leg.relation].donor);
            let parts = donors.chain([record.beneficiary]).filter(|party| *party == person).count();
            if parts > 0 {
                open_count -= parts as u32;
                expired_holds.push(hold);
            }
            // Ticks release the rest soon.
            if open_count == 0 || expired_holds.len() >= HOLDS_PER_TICK {
                break;
            }
        }
    }
    ensure(open_count == 0, Refusal::HoldOpen)?;
    Ok(expired_holds)
}

/// Releases expired holds.
pub(super) fn release_expired(state: &mut State, expired_holds: Vec<HoldNo>) -> Events {
    expired_holds
        .into_iter()
        .filter_map(|hold| resolve(state, hold, Fen::ZERO, HoldState::TimedOut).released)
        .collect()
}

/// The parts of a hold that has ended.
pub(super) struct ResolvedHold {
    /// The part that the own account paid.
    pub own: Fen,
    /// The parts that donors paid.
    pub legs: Vec<Leg>,
    /// The part that is left for cash.
    pub cash: Fen,
    /// The donors' parts, for the event.
    pub paid: Legs<LegPaid>,
    /// The event for the parts that were released, if there are any.
    pub released: Option<Event>,
}

/// Pays `amount` from the first parts of a hold, in the order of deduction, and releases the rest. Released
/// money returns to the quota if it can take it, and otherwise to the donor's account (rule `hold-release`).
pub(super) fn resolve(state: &mut State, hold: HoldNo, amount: Fen, final_state: HoldState) -> ResolvedHold {
    let record = state.holds[hold].clone();
    let mut remaining = amount;
    let mut own = Fen::ZERO;
    if record.own_first {
        own = pay::take(&mut remaining, record.own);
    }

    // The donors' parts.
    let mut legs = Vec::new();
    let mut paid = Legs::new();
    let mut released_legs = Legs::new();
    for leg in &record.legs {
        let amount = pay::take(&mut remaining, leg.amount);
        let ResolvedLeg { area, unused, freed, to_quota } = resolve_leg(state, &record, leg, amount);
        let relation = state.relations.key(leg.relation);
        if !amount.is_zero() {
            legs.push(Leg::new(leg.relation, area, amount));
            paid.push(LegPaid { relation, amount, unused });
        }
        if !freed.is_zero() {
            released_legs.push(LegRefunded { relation, amount: freed, to_quota });
        }
    }

    // The part of the own account.
    if !record.own_first {
        own = pay::take(&mut remaining, record.own);
    }
    let own_freed = subtract_part(record.own, own);
    let beneficiary = &mut state.persons[record.beneficiary];
    beneficiary.decrement_open_holds();
    if !record.own.is_zero() {
        let account = beneficiary.account_mut();
        account.spend_held(own);
        account.release_held(own_freed);
    }

    let freed = subtract_part(record.amount, amount);
    let id = state.holds.key(hold);
    let released = if freed.is_zero() {
        None
    } else {
        Some(Event::HoldReleased { hold: id, amount: freed, own: own_freed, legs: released_legs })
    };
    state.holds_by_expiry.remove((record.expires, hold));
    state.holds[hold].state = final_state;
    ResolvedHold { own, legs, cash: remaining, paid, released }
}

/// A leg of a hold that has ended.
struct ResolvedLeg {
    /// The area that keeps the donor's account.
    area: Area,
    /// The unused quota afterwards.
    unused: Fen,
    /// The amount that was released.
    freed: Fen,
    /// True if that amount has returned to the quota, and false if to the donor's account.
    to_quota: bool,
}

/// Pays `amount` of a held leg, and releases the rest of it.
fn resolve_leg(state: &mut State, hold: &HoldRecord, leg: &HeldLeg, amount: Fen) -> ResolvedLeg {
    let freed = subtract_part(leg.amount, amount);
    let donor = state.relations[leg.relation].donor;
    let to_quota = state.accepts_refunds(leg.relation);

    let quota = &mut state.relations[leg.relation];
    quota.spend_held(amount);
    if to_quota {
        quota.release_held(freed);
    } else {
        quota.drop_held(freed);
        quota.uncount_direct_use(freed, hold.at.month());
    }
    let unused = quota.unused;
    if !to_quota {
        state.add_reclaimable(leg.relation, freed);
    }

    let area = state.account_area(donor);
    let donor = &mut state.persons[donor];
    donor.decrement_open_holds();
    let account = donor.account_mut();
    account.spend_frozen(amount);
    if !to_quota {
        account.unfreeze(freed);
    }
    ResolvedLeg { area, unused, freed, to_quota }
}

fn subtract_part(total: Fen, part: Fen) -> Fen {
    total.checked_sub(part).expect("a part never exceeds its total")
}
