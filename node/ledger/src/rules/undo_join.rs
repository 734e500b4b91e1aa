//! Two records that were joined by mistake become two persons again.

use super::replace_id::may_change_id;
use super::{RuleResult, TransactionType, ensure, insures_area_or_pool, is_agency};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, Person, Position};
use crate::level;
use crate::money::Fen;
use crate::state::{Booked, LostId, PersonNo, State, UndoneJoin};
use alloc::vec::Vec;
use core::iter::{once, successors};
use serde::{Deserialize, Serialize};

/// Undoes a person's last join. The absorbed record gets back its ids, its insurance, its history and an
/// empty account. All money, and everything created since the join, stay with the surviving record (rule
/// `correction-wrong-join`).
///
/// The caller must insure both, or be the national agency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndoJoin {
    /// The joined person, by any id.
    pub person: Person,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for UndoJoin {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller) || *caller == Caller::National
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        let join = || last_join(state, state.find_person(self.person)?);
        let may_return =
            |join: UndoneJoin| insures_area_or_pool(state, caller, state.persons[join.absorbed].area);
        may_change_id(state, caller, self.person)
            && (*caller == Caller::National || join().is_none_or(may_return))
    }

    fn level(&self) -> u16 {
        level::ID_CORRECTIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let survivor = state.require_person(self.person)?;
        let join = last_join(state, survivor).ok_or(Refusal::StatusUnchanged)?;
        let former = state.current_id(survivor);
        let other = state.own_id_before(join.absorbed, Position::MAX);
        // The survivor keeps its current id, unless that leaves with the other record.
        let returning: Vec<PersonNo> = state.records_of(join.absorbed).collect();
        let is_leaving =
            former == other || state.holder(former).is_some_and(|holder| returning.contains(&holder));
        let person = if is_leaving { state.own_id_before(survivor, join.joined) } else { former };
        let is_at_hand = |id| state.find_person(id).is_none_or(|holder| holder == survivor);
        ensure(is_at_hand(person) && is_at_hand(other), Refusal::PersonEnrolled)?;
        // Undoing a cancellation later might look for its money in the wrong account.
        let is_waiting = state.persons[survivor].retentions(state.now).any(|retention| retention.unanswered);
        ensure(!is_waiting, Refusal::MoneyRetained)?;

        // From here on the separation must succeed.
        separate(state, join);
        restore_account_totals(state, join);
        restore_id(state, survivor, person);
        restore_id(state, join.absorbed, other);

        let position = state.position;
        let other_former_ids: Vec<Person> = state.former_ids(join.absorbed).into_iter().collect();
        let lost =
            once(&other).chain(&other_former_ids).map(|&id| LostId { position, id, join_undone: true });
        state.persons[survivor].change_id_history(|history| history.lost.extend(lost));
        let mut other_spent = state.book_totals_by_province(join.absorbed);
        other_spent.retain(|spent| spent.fen() != 0);
        let file = self.file;
        let replaced =
            (person != former).then_some(Event::IdReplaced { person, former, joined: false, file });
        let undone = Event::JoinUndone { person, other, other_former_ids, other_spent, file };
        Ok(replaced.into_iter().chain([undone]).collect())
    }
}

/// The last join in which this record was the survivor, as the `UndoneJoin` to store if this transaction
/// undoes it.
fn last_join(state: &State, survivor: PersonNo) -> Option<UndoneJoin> {
    state.persons[survivor].life().joined.iter().rev().find_map(|&absorbed| {
        let (joined, _) = state.persons[absorbed].life().joined_to.filter(|(_, to)| *to == survivor)?;
        Some(UndoneJoin { absorbed, survivor, joined, undone: state.position })
    })
}

fn separate(state: &mut State, join: UndoneJoin) {
    let returning: Vec<PersonNo> = state.records_of(join.absorbed).collect();
    state.persons[join.survivor]
        .change_optional_details(|life| life.joined.retain(|record| !returning.contains(record)));
    state.persons[join.absorbed].change_optional_details(|life| life.joined_to = None);
    for record in [join.survivor, join.absorbed] {
        state.persons[record].change_id_history(|history| history.separations.push(join));
    }
}

/// Gives the separated account the totals that match its history: its debits, and credits equal to those
/// debits plus what it has spent. So later refunds of its payments cannot exceed its credits.
fn restore_account_totals(state: &mut State, join: UndoneJoin) {
    if state.persons[join.absorbed].account.is_none() {
        return;
    }
    let add = |total: Fen, amount| total.checked_add(amount).expect("no more than both were credited");
    let mut debited = Fen::ZERO;
    let mut spent = Fen::ZERO;
    for record in state.records_of(join.absorbed) {
        let bookings = state.bookings_of(record).map(|booking| &state.bookings[booking]);
        let debits = bookings.filter(|booking| matches!(booking.booked, Booked::Debit(_)));
        debited = debits.map(|booking| booking.amount).fold(debited, add);
        spent = unrefunded_parts(state, record).fold(spent, add);
    }
    let totals = state.persons[join.survivor].account_mut().split_totals(add(debited, spent), debited);
    state.persons[join.absorbed].account_mut().merge_totals(&totals);
}

/// The unrefunded amounts that one record has paid, for itself and as a donor.
fn unrefunded_parts(state: &State, record: PersonNo) -> impl Iterator<Item = Fen> {
    let last = state.persons[record].last;
    let treated = successors(last.payment, |payment| state.payments[*payment].previous);
    let own = treated.map(|payment| state.payments[payment].own).map(|own| (own.amount, own.refunded));

    let leg_in = move |payment| {
        state.payments[payment].legs.iter().find(move |leg| state.relations[leg.relation].donor == record)
    };
    let legs = successors(last.aid.and_then(leg_in), move |leg| leg.previous.and_then(leg_in));
    own.chain(legs.map(|leg| (leg.amount, leg.refunded)))
        .map(|(amount, refunded)| amount.checked_sub(refunded).expect("no more given back than was paid"))
}

/// Makes `id` the current id of a record after the separation.
fn restore_id(state: &mut State, person: PersonNo, id: Person) {
    if state.find_person(id) != Some(person) {
        state.unassign_id(id);
        state.assign_id(id, person);
    }
    if state.current_id(person) != id {
        let position = state.position;
        state.persons[person].change_optional_details(|life| life.ids.push((position, id)));
    }
}
