//! Keeps the statistics up to date. Each payment and refund changes a limited number of records (rules
//! `report-count` and `report-scope`).
//!
//! The money of a leg counts in the scope of that leg and in its donor's province. The count (人次) of a whole
//! payment is in one record.
//!
//! Transactions use this module through `pay`, `refunding` and `undo_refund`.

use crate::id::Province;
use crate::money::{Fen, Sum};
use crate::stamp::Month;
use crate::state::{Leg, PaymentRecord, RefundPart, Scope, State, TallyRecord, Use};

/// The month, the donor's province, the beneficiary's province, the scope and the use.
type TallyKey = (Month, Province, Province, Scope, Use);

/// Counts a payment.
pub(super) fn count_payment(state: &mut State, record: &PaymentRecord) {
    let legs = record.legs.iter().map(|leg| (leg, leg.amount));
    add_legs_to_tallies(state, record, legs, |tally| &mut tally.paid, Some(|tally| &mut tally.count));
}

/// Counts the legs of a refund. `record` is the payment after the refund.
pub(super) fn count_refund(state: &mut State, record: &PaymentRecord, legs: &[RefundPart]) {
    // A refund without legs does not change the count.
    let is_fully_refunded = !legs.is_empty() && record.legs.iter().all(|leg| leg.refunded == leg.amount);
    let legs = legs.iter().map(|part| (&record.legs[usize::from(part.place)], part.amount));
    let count: Option<CountField> =
        if is_fully_refunded { Some(|tally| &mut tally.count_back) } else { None };
    add_legs_to_tallies(state, record, legs, |tally| &mut tally.refunded, count);
}

/// Counts the undoing of a refund. `record` is the payment after the undoing. The money counts as paid again
/// in the month of the undoing, so the refunds of a closed month do not change.
pub(super) fn count_undoing(state: &mut State, record: &PaymentRecord, legs: &[RefundPart]) {
    let paid = sum(record.legs.iter().map(|leg| leg.amount));
    let refunded = sum(record.legs.iter().map(|leg| leg.refunded));
    let undone = sum(legs.iter().map(|part| part.amount));
    let was_fully_refunded = refunded.plus_sum(undone) == paid;
    // A payment whose aid was refunded in full counts as a payment again.
    let count: Option<CountField> =
        if !legs.is_empty() && was_fully_refunded { Some(|tally| &mut tally.count) } else { None };
    let legs = legs.iter().map(|part| (&record.legs[usize::from(part.place)], part.amount));
    add_legs_to_tallies(state, record, legs, |tally| &mut tally.paid, count);
}

/// Selects a sum of a tally.
type SumField = fn(&mut TallyRecord) -> &mut Sum;
/// Selects a count of a tally.
type CountField = fn(&mut TallyRecord) -> &mut u64;

/// Adds the money of each leg to its tally. If the payment's count changes, this also adds one to the tally
/// of [`count_key`].
fn add_legs_to_tallies<'r>(
    state: &mut State,
    record: &'r PaymentRecord,
    legs: impl Iterator<Item = (&'r Leg, Fen)>,
    sum_field: SumField,
    count_field: Option<CountField>,
) {
    let month = state.month;
    let mut pending_count = count_field.and_then(|field| Some((count_key(record, month)?, field)));
    for (leg, amount) in legs {
        let scope = Scope::between(leg.area, record.home);
        let key: TallyKey = (month, leg.area.province(), record.home.province(), scope, record.usage);
        let tally = state.tallies.get_or_default(key);
        let sum = sum_field(tally);
        *sum = sum.plus(amount);

        // The count is usually in the same tally as the money, which saves a lookup.
        if let Some((_, field)) = pending_count.take_if(|(count_key, _)| *count_key == key) {
            *field(tally) += 1;
        }
    }
    if let Some((key, field)) = pending_count {
        *field(state.tallies.get_or_default(key)) += 1;
    }
}

/// The key of the tally that counts the payment: the widest scope of its legs, and the province of its
/// largest leg (the first, on a tie). None if it has no legs.
fn count_key(record: &PaymentRecord, month: Month) -> Option<TallyKey> {
    let scope = record.legs.iter().map(|leg| Scope::between(leg.area, record.home)).max()?;
    // `max_by_key` returns the last of equal ones, so the search begins at the end.
    let donor_province = record.legs.iter().rev().max_by_key(|leg| leg.amount)?.area.province();
    Some((month, donor_province, record.home.province(), scope, record.usage))
}

fn sum(amounts: impl Iterator<Item = Fen>) -> Sum {
    amounts.fold(Sum::ZERO, Sum::plus)
}
