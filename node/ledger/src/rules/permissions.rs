//! Permission checks that transaction types share: whether a person, an area or a record belongs to the
//! caller (rule `rights-table`).
//!
//! A missing record gives the same answer as a record of somebody else, so that callers cannot find out which
//! records exist. The exception is an id that the log has not reached. It reveals nothing, so it passes these
//! checks, and the rule answers that it is unknown.
//!
//! Transaction types call these checks from `permits` and `belongs_to`.

use crate::command::Caller;
use crate::id::{Area, HoldId, PaymentId, Person, Position, RelationId};
use crate::state::{Payee, PersonNo, RelationRecord, State};

/// True for any agency or province. `belongs_to` checks whether it is the right one.
pub(super) fn is_agency(caller: &Caller) -> bool {
    caller.agency().is_some()
}

/// True if the caller insures people in this area. An agency acts for its area, and a province for
/// all of its areas.
pub(super) fn insures(caller: &Caller, area: Area) -> bool {
    *caller == Caller::Agency(area) || *caller == Caller::Province(area.province())
}

/// True if the caller insures people in this area, or in the pool into which it was merged (rule
/// `area-merger`).
pub(super) fn insures_area_or_pool(state: &State, caller: &Caller, area: Area) -> bool {
    state.agencies_of(area).into_iter().any(|area| insures(caller, area))
}

/// True if the caller is this person, under any id.
pub(super) fn caller_is_person(state: &State, caller: &Caller, person: Person) -> bool {
    matches!(*caller, Caller::Person(id) if state.is_same_person(id, person))
}

/// True if the person is insured with the caller.
pub(super) fn is_insurer_of(state: &State, caller: &Caller, person: Person) -> bool {
    state
        .find_person(person)
        .is_some_and(|person| insures_area_or_pool(state, caller, state.persons[person].area))
}

/// True if the caller keeps the person's account. A resident's account may be in another area than
/// the insurance.
pub(super) fn keeps_account_of(state: &State, caller: &Caller, person: Person) -> bool {
    state.find_person(person).is_some_and(|person| keeps_account(state, caller, person))
}

/// Like `keeps_account_of`, but takes a record number.
pub(super) fn keeps_account(state: &State, caller: &Caller, person: PersonNo) -> bool {
    insures_area_or_pool(state, caller, state.persons[person].paying_area())
}

/// True if the caller is this person, or the agency that insures the person.
pub(super) fn acts_for(state: &State, caller: &Caller, person: Person) -> bool {
    caller_is_person(state, caller, person) || is_agency(caller) && is_insurer_of(state, caller, person)
}

/// True if the caller keeps the account of the relation's donor.
pub(super) fn keeps_donor_account(state: &State, caller: &Caller, relation: RelationId) -> bool {
    let keeps = |record: &RelationRecord| keeps_account(state, caller, state.owner(record.donor));
    state.relations.get(relation).map_or(state.is_in_future(relation.0), keeps)
}

/// True if the caller acts for the donor or the beneficiary of a relation, and `is_entitled` accepts that
/// party.
pub(super) fn acts_for_party(
    state: &State,
    relation: RelationId,
    caller: &Caller,
    is_entitled: impl Fn(&RelationRecord, PersonNo) -> bool,
) -> bool {
    let Some(relation) = state.relations.find(relation) else { return state.is_in_future(relation.0) };
    let record = &state.relations[relation];
    let acts =
        |party: PersonNo| is_entitled(record, party) && acts_for(state, caller, state.current_id(party));
    acts(record.donor) || acts(record.beneficiary)
}

/// True if the hold at this position belongs to the caller, or if the caller may refund the payment there.
/// Ids of holds and payments look alike, so both count: a caller who confuses two of its own ids is told that
/// the id is unknown, and not that it lacks the permission.
pub(super) fn owns_hold_or_payment(state: &State, caller: &Caller, position: Position) -> bool {
    if let Some(hold) = state.holds.get(HoldId(position)) {
        return *caller == Caller::Institution(hold.institution);
    }
    match state.payments.get(PaymentId(position)) {
        Some(payment) => match payment.payee {
            Payee::Institution(institution, _) => {
                state.succession(institution).any(|heir| *caller == Caller::Institution(heir))
            }
            // A premium that an insurer has billed can be changed only by that insurer (rule `premium-bill`).
            Payee::Premium(..) if is_premium_billed_by_insurer(state, PaymentId(position)) => false,
            Payee::Premium(..) => caller_is_person(state, caller, state.current_id(payment.beneficiary)),
        },
        None => state.is_in_future(position),
    }
}

fn is_premium_billed_by_insurer(state: &State, premium: PaymentId) -> bool {
    state.payments.find(premium).is_some_and(|payment| state.last_of_same_bill(payment) == Some(payment))
}
