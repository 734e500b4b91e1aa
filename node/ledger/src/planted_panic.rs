//! A bug for the tests of what follows a panic. Only their build has the debug assertions that it needs.

use crate::id::Reference;

/// True if this build has the bug.
pub const IS_PLANTED: bool = cfg!(debug_assertions);

/// The bill whose payment, or the search for it, panics.
pub const BILL: &str = "PLANTED-PANIC";

/// Panics for that bill, if this build has the bug.
pub fn trigger(bill: &Reference) {
    debug_assert!(bill.as_str() != BILL, "a planted bug");
}
