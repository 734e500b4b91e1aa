//! Writes the records that queries return.
//!
//! A record of the ledger is made for the rules: it has numbers of other records, and sums that the rules
//! need. A client gets ids instead of numbers, and only the fields that matter to it. Each file has the
//! records of one subject.

mod accounts;
mod bills;
mod clearing;
mod disbursements;
mod persons;
mod registers;
mod sources;
mod spending;
mod statistics;

pub use accounts::*;
pub use bills::*;
pub use clearing::*;
pub use disbursements::*;
pub use persons::*;
pub use registers::*;
pub use sources::*;
pub use spending::*;
pub use statistics::*;
