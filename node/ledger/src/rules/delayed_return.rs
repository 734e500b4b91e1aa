//! Delayed returns. In some areas, the unused quota of an ended relation returns to the donor at the end of
//! the next month (rule `quota-late-return`). It stays frozen until then, and belongs to no quota.
//!
//! This file defines no transaction type. `release` delays a return, and `Tick` carries it out.
//! `MoveWithinProvince` returns the money early.

use crate::decision::{Event, Events};
use crate::money::Fen;
use crate::stamp::{Month, Stamp};
use crate::state::{PersonNo, RecordNo, State};

/// Delays the return of a donor's frozen money until the end of the next month. Returns that time.
pub(super) fn delay_return(state: &mut State, donor: PersonNo, amount: Fen) -> Stamp {
    let returns = end_of_next_month(state.month);
    let waiting = state.returns.get_or_default((returns, donor));
    *waiting = waiting.checked_add(amount).expect("no part of an account exceeds the sum of its credits");
    returns
}

/// The end of the next month, as the beginning of the month after it.
pub(crate) fn end_of_next_month(month: Month) -> Stamp {
    month.next().next().start()
}

/// Returns delayed money to its donor. Ticks call this when its time has come.
pub(super) fn return_delayed(state: &mut State, returns: Stamp, donor: PersonNo, events: &mut Events) {
    let Some(amount) = state.returns.get((returns, donor)).copied() else { return };
    state.returns.remove((returns, donor));
    state.persons[donor].account_mut().unfreeze(amount);
    events.push(Event::QuotaReturned { donor: state.current_id(donor), amount });
}

/// Returns all delayed money of a donor now, because the insurance ends, moves or changes.
pub(super) fn return_all_delayed_money(state: &mut State, donor: PersonNo, events: &mut Events) {
    // There are two return times, or a few more after ledger time was set back.
    let mut from = Stamp(0);
    loop {
        let next = state.returns.range((from, RecordNo::MIN)..).next().map(|((returns, _), _)| *returns);
        let Some(returns) = next else { return };
        return_delayed(state, returns, donor, events);
        from = returns.plus_ms(1);
    }
}

/// The delayed returns that are due after the end of the next month. They exist only after ledger time was
/// set back.
pub(super) fn returns_to_reschedule(state: &State, now: Stamp) -> impl Iterator<Item = (Stamp, PersonNo)> {
    let latest = end_of_next_month(now.month());
    state.returns.range((latest.plus_ms(1), RecordNo::MIN)..).map(|(key, _)| *key)
}

/// Moves a return forward to the time that it would have if it were delayed now. Ticks call this.
pub(super) fn reschedule_return(state: &mut State, returns: Stamp, donor: PersonNo) {
    let Some(amount) = state.returns.get((returns, donor)).copied() else { return };
    state.returns.remove((returns, donor));
    delay_return(state, donor, amount);
}
