//! The history of a person, the newest first: money given to relatives (共济记录), and payments
//! (消费记录). Ended relations, bookings and applications come from indexes.
//!
//! Payments and grants form linked lists, in which each record names the previous one. So a page takes the
//! same time for a person with ten payments and with ten thousand, unless the person was joined from several
//! records. Their histories are merged.

use crate::id::{PaymentId, Position};
use crate::state::{
    ApplicationNo, BookingNo, ByPerson, GrantNo, Last, PaymentNo, PersonNo, RecordNo, RefundNo, RelationNo,
    State,
};
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::iter::{from_fn, successors};
use core::ops::Bound::{Excluded, Included};

/// The payments for a person, after the one named `after` if there is one.
pub fn payments(
    state: &State,
    person: PersonNo,
    after: Option<PaymentId>,
) -> impl Iterator<Item = PaymentNo> + '_ {
    let predecessor = |person, payment: PaymentNo| {
        let record = &state.payments[payment];
        (record.beneficiary == person).then_some(record.previous)
    };
    let after = after.and_then(|after| state.payments.find(after));
    merged_history(state, person, after, |last| last.payment, predecessor)
}

/// The payments of others with a donor's money, after the one named `after` if there is one.
pub fn aid(state: &State, donor: PersonNo, after: Option<PaymentId>) -> impl Iterator<Item = PaymentNo> + '_ {
    let predecessor = |donor, payment: PaymentNo| {
        let mut legs = state.payments[payment].legs.iter();
        legs.find(|leg| state.relations[leg.relation].donor == donor).map(|leg| leg.previous)
    };
    let after = after.and_then(|after| state.payments.find(after));
    merged_history(state, donor, after, |last| last.aid, predecessor)
}

/// The money that a donor added to quotas, after the grant at `after` if there is one.
pub fn grants(state: &State, donor: PersonNo, after: Option<Position>) -> impl Iterator<Item = GrantNo> + '_ {
    let predecessor = |donor, grant: GrantNo| {
        let record = &state.grants[grant];
        (state.relations[record.relation].donor == donor).then_some(record.previous)
    };
    let after = after.and_then(|after| state.grants.find(after));
    merged_history(state, donor, after, |last| last.grant, predecessor)
}

/// The refunds of a payment and their undoings, the newest first. Only those from `level::REFUND_HISTORY` on
/// are linked.
pub fn refunds(state: &State, payment: PaymentNo) -> impl Iterator<Item = RefundNo> + '_ {
    successors(state.payments[payment].last_refund, |refund| state.refunds[*refund].previous)
}

/// Up to `limit` of a donor's relations and proposals that have ended, after the one named `after`.
pub fn ended_as_donor(
    state: &State,
    donor: PersonNo,
    after: Option<RelationNo>,
    limit: usize,
) -> Vec<RelationNo> {
    page_of_index(state, &state.ended_by_donor, donor, after, limit)
}

/// Up to `limit` of a beneficiary's relations and proposals that have ended, after the one named `after`.
pub fn ended_as_beneficiary(
    state: &State,
    beneficiary: PersonNo,
    after: Option<RelationNo>,
    limit: usize,
) -> Vec<RelationNo> {
    page_of_index(state, &state.ended_by_beneficiary, beneficiary, after, limit)
}

/// Up to `limit` bookings of a person's account, after the one named `after`.
pub fn bookings(state: &State, person: PersonNo, after: Option<BookingNo>, limit: usize) -> Vec<BookingNo> {
    page_of_index(state, &state.bookings_by_person, person, after, limit)
}

/// Up to `limit` applications of a donor, after the one named `after`.
pub fn applications(
    state: &State,
    donor: PersonNo,
    after: Option<ApplicationNo>,
    limit: usize,
) -> Vec<ApplicationNo> {
    page_of_index(state, &state.applications_by_donor, donor, after, limit)
}

/// The entries of an index for all records of a person.
fn page_of_index<R>(
    state: &State,
    index: &ByPerson<R>,
    person: PersonNo,
    after: Option<RecordNo<R>>,
    limit: usize,
) -> Vec<RecordNo<R>> {
    let after = Reverse(after.unwrap_or(RecordNo::MAX));
    let oldest = Reverse(RecordNo::MIN);
    let entries_of =
        |record| index.range((Excluded((record, after)), Included((record, oldest)))).take(limit);
    let mut found: Vec<_> = state.records_of(person).flat_map(entries_of).map(|(_, item)| item).collect();
    found.sort_unstable();
    found.into_iter().take(limit).map(|Reverse(item)| item).collect()
}

/// Merges the histories of all records of a person, the newest item first.
///
/// `predecessor` looks an item up in the history of one record. It returns `None` if the item is not in that
/// history, and `Some(None)` if it is the oldest one there.
fn merged_history<R>(
    state: &State,
    person: PersonNo,
    after: Option<RecordNo<R>>,
    newest: fn(&Last) -> Option<RecordNo<R>>,
    predecessor: impl Fn(PersonNo, RecordNo<R>) -> Option<Option<RecordNo<R>>>,
) -> impl Iterator<Item = RecordNo<R>> {
    // A cursor from another person's history is ignored.
    let after =
        after.filter(|after| state.records_of(person).any(|record| predecessor(record, *after).is_some()));

    // Each history begins after the cursor: at its predecessor, or else at the first older item.
    let first = |record: PersonNo| {
        let newest = newest(&state.persons[record].last);
        let Some(after) = after else { return newest };
        let search =
            || successors(newest, |item| predecessor(record, *item).flatten()).find(|item| *item < after);
        predecessor(record, after).unwrap_or_else(search)
    };

    let mut heads: Vec<_> = state.records_of(person).map(|record| (record, first(record))).collect();
    from_fn(move || {
        let item = heads.iter().filter_map(|(_, head)| *head).max()?;
        for (record, head) in heads.iter_mut().filter(|(_, head)| *head == Some(item)) {
            *head = predecessor(*record, item).flatten();
        }
        Some(item)
    })
}
