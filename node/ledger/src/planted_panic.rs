//! A deliberate panic, for tests of how nodes recover from one. It exists only in builds with debug
//! assertions.

use crate::id::Reference;

/// True if this build has the bug.
pub const IS_PLANTED: bool = cfg!(debug_assertions);

/// The bill number that triggers the panic when it is paid or looked up.
pub const BILL: &str = "PLANTED-PANIC";

/// Panics for that bill, if this build has the bug.
pub fn trigger(bill: &Reference) {
    debug_assert!(bill.as_str() != BILL, "a planted bug");
}
