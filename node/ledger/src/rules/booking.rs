//! Entries of an account that have a name: debits, fundings, and credits with a reference (rule 5g.1).

use crate::command::DebitReason;
use crate::decision::{Event, Refusal};
use crate::id::{Position, Reference};
use crate::limits::MOVES_FOLLOWED_MAX;
use crate::money::Fen;
use crate::state::{Booked, BookingName, BookingRecord, PersonNo, State};
use core::cmp::Reverse;

/// The position of the booking that has this reference in the area of the person's account. The person's own
/// bookings in areas of the same province count, too, if the account has left them, they were merged, or the person had
/// another id there. Otherwise a province that sends an entry again after such a change would have it booked twice.
pub(super) fn find_by_reference(state: &State, person: PersonNo, reference: Reference) -> Option<Position> {
    let person = state.owner(person);
    let account_area = state.account_area(person);
    let booked_in = |area| state.bookings.get((area, BookingName::Reference(reference)));
    let own_elsewhere = || {
        let areas = state.records_of(person).flat_map(|record| {
            let left = state
                .moves_of(record)
                .take(MOVES_FOLLOWED_MAX)
                .map(|change| state.moves[change].left.account);
            core::iter::once(state.persons[record].paying_area()).chain(left)
        });
        let in_province = areas
            .filter(|area| area.province() == account_area.province())
            .flat_map(|area| state.pools_of(area));
        in_province
            .filter(|area| *area != account_area)
            .filter_map(booked_in)
            .find(|record| state.owner(record.person) == person)
    };
    booked_in(account_area).or_else(own_elsewhere).map(|record| record.position)
}

/// The refusal if the reference was used.
pub(super) fn why_reference_used(state: &State, person: PersonNo, reference: Reference) -> Option<Refusal> {
    find_by_reference(state, person, reference).map(|_| Refusal::ReferenceUsed)
}

/// The reason for which a province cannot fund so much for a donor.
pub(super) fn why_not_fundable(
    state: &State,
    donor: PersonNo,
    amount: Fen,
    reference: Reference,
) -> Option<Refusal> {
    let inside = (!state.is_outside(donor)).then_some(Refusal::AccountInside);
    let credited = state.persons[donor].account.map_or(Fen::ZERO, |account| account.credited);
    let overflow = credited.checked_add(amount).is_none().then_some(Refusal::AmountOverflow);
    why_reference_used(state, donor, reference).or(inside).or(overflow)
}

/// Keeps a booking. Its reference is used from now on.
pub(super) fn store(
    state: &mut State,
    person: PersonNo,
    booked: Booked,
    amount: Fen,
    reference: Option<Reference>,
) {
    let position = state.position;
    let at = state.now;
    let name = reference.map_or(BookingName::Position(position), BookingName::Reference);
    let key = (state.account_area(person), name);
    let booking = state.bookings.add(key, BookingRecord { person, booked, amount, position, at });
    state.bookings_by_person.add((person, Reverse(booking)));
}

/// Credits money that the province has frozen. The caller must freeze it in the same transaction.
pub(super) fn fund(state: &mut State, donor: PersonNo, amount: Fen, reference: Reference) {
    let account = state.persons[donor].account_mut();
    account.credited = account.credited.checked_add(amount).expect("checked to be fundable");
    account.restore(amount);
    store(state, donor, Booked::Funding, amount, Some(reference));
}

/// Takes available money out of an account.
pub(super) fn debit(
    state: &mut State,
    person: PersonNo,
    amount: Fen,
    reason: DebitReason,
    reference: Option<Reference>,
) -> Event {
    store(state, person, Booked::Debit(reason), amount, reference);
    let account = state.persons[person].account_mut();
    account.debit(amount);
    let available = account.available;
    let area = state.account_area(person);
    Event::AccountDebited { person: state.persons.key(person), area, amount, reason, reference, available }
}

/// Returns what is available to the province's book, before the account leaves an area that keeps it outside. The money
/// is frozen in that book, so no other may get it (rules 5g.4 and 5g.5).
pub(super) fn return_to_province(state: &mut State, person: PersonNo) -> Option<Event> {
    let available = state.persons[person].account?.available;
    let must_return = state.is_outside(person) && !available.is_zero();
    must_return.then(|| debit(state, person, available, DebitReason::Returned, None))
}
