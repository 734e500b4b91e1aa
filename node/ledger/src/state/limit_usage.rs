//! The use of a limit in other periods than the present one. Ledger time may be set back into any month that is not
//! closed, and must find it there (rule 5g.15).

use crate::limits::USAGE_PERIODS_MAX;
use alloc::vec::Vec;

/// The use in a period: in the last one with any, or in one of the others.
pub(super) fn usage_in<P: Copy + Eq, U: Copy + Default>(period: P, last: (P, U), others: &[(P, U)]) -> U {
    [last].iter().chain(others).find(|(other, _)| *other == period).map(|(_, used)| *used).unwrap_or_default()
}

/// Leaves a period for another one. Only periods that may return are kept.
pub(super) fn switch_period<P: Copy + Eq, U>(
    others: &mut Vec<(P, U)>,
    previous: (P, U),
    to: P,
    can_recur: impl Fn(P) -> bool,
) {
    others.push(previous);
    others.retain(|(period, _)| *period != to && can_recur(*period));
    if others.len() > USAGE_PERIODS_MAX {
        others.remove(0);
    }
}
