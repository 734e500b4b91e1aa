//! The bridge between the ledger and a province's own book of personal accounts. `docs/province/bridge.md` is
//! its manual.
//!
//! The bridge keeps one promise (rule `outside-changeover`): the ledger never holds more of a person's money
//! than the book has frozen. So it freezes first and funds second, and it debits first and unfreezes second.
//!
//! * [`http`] reaches the book through four HTTP calls, and `procedures` through stored procedures. Only the
//!   latter needs the feature `databases`.
//! * [`call`] has the four calls of a book, and [`request`] the requests to the ledger.
//! * [`ledger`] is the connection to the nodes. [`monitor`] serves the metrics and the health checks.
//! * [`arguments`] lists all commands. [`examination`] has what `check` does for either kind of book.

pub mod arguments;
pub mod call;
pub mod error;
pub mod examination;
pub mod http;
pub mod keeping;
pub mod ledger;
pub mod monitor;
#[cfg(feature = "databases")]
pub mod procedures;
pub mod request;
pub mod service;
pub mod settings;
