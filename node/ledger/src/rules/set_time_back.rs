//! Sets ledger time back, after a wrong clock has moved it ahead.
//!
//! Decisions that were made meanwhile stay, with their times. No request is done twice, because ids
//! that may have been forgotten stay expired.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::stamp::{Day, Stamp};
use crate::state::State;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Sets ledger time back to the leader's clock. This has no effect if ledger time is not ahead.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetTimeBack;

impl TransactionType for SetTimeBack {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let from = state.now;
        let to = state.stamp.min(state.now);
        let month = to.month();
        let is_open = state.periods.get(month).is_none() && state.ledger_mut().clearing <= month;
        ensure(is_open, Refusal::PeriodClosed)?;

        // From here on it must succeed.
        if to < from {
            let since = forget_days_after(state, to.day());

            let past = &mut state.past;
            past.since = if past.latest == Stamp(0) { since } else { past.since.min(since) };
            past.latest = past.latest.max(from);
            let cutoff = past.forgotten_until_ms;

            let ledger = state.ledger_mut();
            ledger.begun = ledger.begun.min(to);
            ledger.day = to.day();
            ledger.forgotten_before_ms = cutoff;
            state.now = to;
            state.month = month;
            state.refresh_policy();
        }
        let requests_from = Stamp(state.ledger_mut().forgotten_before_ms);
        done(Event::TimeSetBack { from, requests_from })
    }
}

/// Merges the later days into this one in the table of days. Returns the index of their first log entry.
fn forget_days_after(state: &mut State, day: Day) -> u64 {
    let later: Vec<(Day, u64)> = state.days.range(day.next()..).map(|(day, index)| (*day, *index)).collect();
    let index = later.first().map_or(state.position.index, |(_, index)| *index);
    for (later, _) in later {
        state.days.remove(later);
    }
    if state.days.get(day).is_none() {
        state.days.set(day, index);
    }
    index
}
