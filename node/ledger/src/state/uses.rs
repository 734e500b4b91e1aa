//! The use of a limit in other periods than the present one. Ledger time may be set back into any month that is not
//! closed, and must find it there (rule 5g.15).

use crate::limits::USES_KEPT;
use alloc::vec::Vec;

/// The use in a period: in the last one with any, or in one of the others.
pub(super) fn of<P: Copy + Eq, U: Copy + Default>(period: P, last: (P, U), others: &[(P, U)]) -> U {
    [last].iter().chain(others).find(|(one, _)| *one == period).map(|(_, used)| *used).unwrap_or_default()
}

/// Leaves a period for another one. Only periods that may return are kept.
pub(super) fn turn<P: Copy + Eq, U>(
    others: &mut Vec<(P, U)>,
    left: (P, U),
    to: P,
    may_return: impl Fn(P) -> bool,
) {
    others.push(left);
    others.retain(|(period, _)| *period != to && may_return(*period));
    if others.len() > USES_KEPT {
        others.remove(0);
    }
}
