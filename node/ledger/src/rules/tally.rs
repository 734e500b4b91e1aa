//! Keeps the statistics up to date. Each payment and refund changes a limited number of records
//! (rule 5b.15).
//!
//! The money of a leg counts in the scope of that leg and in its donor's province. The count (人次)
//! of a whole payment is in one record.

use crate::id::Province;
use crate::money::{Fen, Sum};
use crate::stamp::Month;
use crate::state::{Leg, PaymentRecord, Scope, State, TallyRecord, Use};

type TallyKey = (Month, Province, Province, Scope, Use);

/// Counts a payment.
pub(super) fn count_payment(state: &mut State, record: &PaymentRecord) {
    let legs = record.legs.iter().map(|leg| (leg, leg.amount));
    post(state, record, legs, |tally| &mut tally.paid, Some(|tally| &mut tally.count));
}

/// Counts a refund of legs, given by their places. The payment is as it is after the refund.
pub(super) fn count_refund(state: &mut State, record: &PaymentRecord, legs: &[(usize, Fen)]) {
    // A refund without legs does not change the count.
    let is_fully_refunded = !legs.is_empty() && record.legs.iter().all(|leg| leg.refunded == leg.amount);
    let legs = legs.iter().map(|(index, amount)| (&record.legs[*index], *amount));
    let count: Option<CountField> =
        if is_fully_refunded { Some(|tally| &mut tally.count_back) } else { None };
    post(state, record, legs, |tally| &mut tally.refunded, count);
}

/// Counts the undoing of a refund. The payment is as it is afterwards. The money counts as paid
/// again in the month of the undoing, so the refunds of a closed month do not change.
pub(super) fn count_undoing(state: &mut State, record: &PaymentRecord, legs: &[(usize, Fen)]) {
    let paid = sum(record.legs.iter().map(|leg| leg.amount));
    let refunded = sum(record.legs.iter().map(|leg| leg.refunded));
    let was_fully_refunded = refunded.get() + sum(legs.iter().map(|(_, amount)| *amount)).get() == paid.get();
    // Before, everything was refunded. Now it is not.
    let count: Option<CountField> =
        if !legs.is_empty() && was_fully_refunded { Some(|tally| &mut tally.count) } else { None };
    let legs = legs.iter().map(|(index, amount)| (&record.legs[*index], *amount));
    post(state, record, legs, |tally| &mut tally.paid, count);
}

/// Selects a sum of a record.
type SumField = fn(&mut TallyRecord) -> &mut Sum;
type CountField = fn(&mut TallyRecord) -> &mut u64;

/// Adds the money of each leg to its record. If the payment's count changes, adds one to the record
/// for it.
fn post<'r>(
    state: &mut State,
    record: &'r PaymentRecord,
    legs: impl Iterator<Item = (&'r Leg, Fen)>,
    money: SumField,
    count: Option<CountField>,
) {
    let month = state.month;
    let key = |leg: &Leg| -> TallyKey {
        let scope = Scope::between(leg.area, record.home);
        (month, leg.area.province(), record.home.province(), scope, record.usage)
    };
    let mut counted = count.and_then(|count| Some((count_key(record, month)?, count)));
    for (leg, amount) in legs {
        let key = key(leg);
        let tally = state.tallies.get_or_default(key);
        let sum = money(tally);
        *sum = sum.plus(amount);
        // The count is usually in the same record as the money.
        if let Some((_, count)) = counted.take_if(|(counted, _)| *counted == key) {
            *count(tally) += 1;
        }
    }
    if let Some((key, count)) = counted {
        *count(state.tallies.get_or_default(key)) += 1;
    }
}

/// The record for the payment's count. It has the widest scope of the legs, and the province of the
/// largest leg or of the first of equal ones. There is none without legs.
fn count_key(record: &PaymentRecord, month: Month) -> Option<TallyKey> {
    let scope = record.legs.iter().map(|leg| Scope::between(leg.area, record.home)).max()?;
    // `max_by_key` returns the last of equal ones, so the search begins at the end.
    let donor_province = record.legs.iter().rev().max_by_key(|leg| leg.amount)?.area.province();
    Some((month, donor_province, record.home.province(), scope, record.usage))
}

fn sum(amounts: impl Iterator<Item = Fen>) -> Sum {
    amounts.fold(Sum::ZERO, Sum::plus)
}
