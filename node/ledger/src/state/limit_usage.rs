//! Keeps the usage of a daily or monthly limit for other periods than the latest one.
//!
//! Ledger time may be set back into any month that is not closed. The limit must then count what was already
//! used in that period (rule `time-set-back`).

use crate::limits::MAX_USAGE_PERIODS;
use alloc::vec::Vec;

/// The usage in a period. `last` is the period that was used last, and `others` are the ones before it, each
/// with its usage.
pub(super) fn usage_in<P: Copy + Eq, U: Copy + Default>(period: P, last: (P, U), others: &[(P, U)]) -> U {
    [last].iter().chain(others).find(|(other, _)| *other == period).map(|(_, used)| *used).unwrap_or_default()
}

/// Stores the usage of the `previous` period when another one begins. It keeps only periods that can recur,
/// and drops the oldest one if there are too many.
pub(super) fn switch_period<P: Copy + Eq, U>(
    others: &mut Vec<(P, U)>,
    previous: (P, U),
    to: P,
    can_recur: impl Fn(P) -> bool,
) {
    others.push(previous);
    others.retain(|(period, _)| *period != to && can_recur(*period));
    if others.len() > MAX_USAGE_PERIODS {
        others.remove(0);
    }
}
