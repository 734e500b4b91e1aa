//! Books the entries of an account that are recorded one by one: debits, fundings, and credits with a
//! reference (rule `account-reference`).
//!
//! This file defines no transaction type. `BookCredit`, `CreditAccount`, `DebitAccount`, `FundApplication`
//! and `FundQuota` share it. `EnrolPerson` and `SendTransfer` use it to return money to a province's book.

use crate::command::DebitReason;
use crate::decision::{Event, Refusal};
use crate::id::{Area, Position, Reference};
use crate::limits::MAX_MOVES_FOLLOWED;
use crate::money::Fen;
use crate::state::{Booked, BookingKey, BookingRecord, PersonNo, State};
use core::cmp::Reverse;

/// The position of the booking that has used this reference, if there is one.
///
/// A reference is unique in the area that keeps the account. The person's own bookings in other areas of the
/// same province count, too: the account may have moved, the areas may have merged, or the person may have
/// had another id there. Otherwise an entry that a province sends again after such a change would be booked
/// twice.
pub(super) fn find_by_reference(state: &State, person: PersonNo, reference: Reference) -> Option<Position> {
    let person = state.owner(person);
    let account_area = state.account_area(person);
    let booking_in = |area| state.bookings.get((area, BookingKey::Reference(reference)));
    if let Some(booking) = booking_in(account_area) {
        return Some(booking.position);
    }

    let in_province =
        known_account_areas(state, person).filter(|area| area.province() == account_area.province());
    for area in in_province.flat_map(|area| state.pools_of(area)) {
        if area != account_area
            && let Some(booking) = booking_in(area)
            && state.owner(booking.person) == person
        {
            return Some(booking.position);
        }
    }
    None
}

/// The areas that keep or have recently kept an account of the person, under any id.
fn known_account_areas(state: &State, person: PersonNo) -> impl Iterator<Item = Area> {
    state.records_of(person).flat_map(move |record| {
        let moves = state.moves_of(record).take(MAX_MOVES_FOLLOWED);
        let previous_areas = moves.map(move |change| state.moves[change].of(record).left.account);
        core::iter::once(state.persons[record].paying_area()).chain(previous_areas)
    })
}

/// The refusal if the reference was used.
pub(super) fn why_reference_used(state: &State, person: PersonNo, reference: Reference) -> Option<Refusal> {
    find_by_reference(state, person, reference).map(|_| Refusal::ReferenceUsed)
}

/// The reason for which a province cannot fund this amount for a donor.
pub(super) fn why_not_fundable(
    state: &State,
    donor: PersonNo,
    amount: Fen,
    reference: Reference,
) -> Option<Refusal> {
    let inside = (!state.is_externally_held(donor)).then_some(Refusal::AccountInside);
    let credited = state.persons[donor].account.map_or(Fen::ZERO, |account| account.credited);
    let overflow = credited.checked_add(amount).is_none().then_some(Refusal::AmountOverflow);
    why_reference_used(state, donor, reference).or(inside).or(overflow)
}

/// Stores a booking. Its reference is used from now on.
pub(super) fn store(
    state: &mut State,
    person: PersonNo,
    booked: Booked,
    amount: Fen,
    reference: Option<Reference>,
) {
    let position = state.position;
    let at = state.now;
    let area = state.account_area(person);
    let name = match reference {
        Some(reference) => BookingKey::Reference(reference),
        None if state.bookings.find((area, BookingKey::Position(position))).is_some() => {
            BookingKey::Second(position)
        }
        None => BookingKey::Position(position),
    };
    let key = (area, name);
    let booking = state.bookings.add(key, BookingRecord { person, booked, amount, position, at });
    state.bookings_by_person.add((person, Reverse(booking)));
}

/// Credits money that the province has frozen in its book. The calling rule must reserve it in the same
/// transaction.
pub(super) fn fund(state: &mut State, donor: PersonNo, amount: Fen, reference: Reference) {
    let account = state.persons[donor].account_mut();
    account.credited = account
        .credited
        .checked_add(amount)
        .expect("`why_not_fundable` has checked that the credit does not overflow");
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
    state.persons[person].account_mut().debit(amount);
    // Bridges debit until this is zero, so it leaves out what is retained.
    let available = state.persons[person].removable_balance(state.now);
    let area = state.account_area(person);
    Event::AccountDebited { person: state.current_id(person), area, amount, reason, reference, available }
}

/// Returns the available money of an externally held account to the province's book, before the account
/// leaves its area. That book still has the money frozen, so it must not reach another book (rule
/// `outside-leaving`).
pub(super) fn return_to_province(state: &mut State, person: PersonNo) -> Option<Event> {
    let available = state.persons[person].account?.available;
    let must_return = state.is_externally_held(person) && !available.is_zero();
    if !must_return {
        return None;
    }
    Some(debit(state, person, available, DebitReason::Returned, None))
}
