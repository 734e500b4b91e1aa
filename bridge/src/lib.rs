//! The bridge between the ledger and a province's own book of personal accounts. `docs/bridge.md` is its manual.
//!
//! The bridge keeps one promise (rule `outside-changeover`): the ledger never holds more of a person's money than the
//! book has frozen. So it freezes first and funds second, and it debits first and unfreezes second.
//!
//! * [`follow`] reads the feed. For each batch of events, [`plan`] decides what the book must do, and [`store`] does it
//!   in one transaction, with the rows and the cursor. Only the feed changes the book. An answer of the ledger never
//!   does, so it does not matter if one is lost.
//! * [`outbox`] sends what a committed transaction asks of the ledger. Sending it twice does no harm.
//! * [`changeover`] takes the accounts over and hands them back, and [`inspect`] has the commands that change nothing.
//!   [`arguments`] lists all commands.
//! * [`database`] and [`ledger`] are the two connections. [`monitor`] serves the metrics and the health checks.

pub mod arguments;
pub mod changeover;
pub mod database;
pub mod error;
pub mod follow;
pub mod inspect;
pub mod ledger;
pub mod monitor;
pub mod outbox;
pub mod plan;
pub mod settings;
pub mod store;
