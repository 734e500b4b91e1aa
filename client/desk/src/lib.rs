//! The service through which clerks work in a browser. It holds the certificate for the ledger and the key
//! for persons, so that clerks need neither.
//!
//! * `server` accepts connections, `sign_in` finds the member of `staff` behind a request, and `routes`
//!   answers it.
//! * `identity_number` turns a card's number into an id, and keeps such numbers out of everything else.
//!   `key_check` makes sure that the key for this is the ledger's.
//! * An `item` is one piece of work. `transaction_types` says who may do what, and `draft` makes an item of
//!   what a clerk has typed.
//! * `workflow` takes an item through its states. `basis` notices when the records behind it have changed.
//!   `particulars` keeps the details for its slip, and `funding` learns whether a province's book has agreed
//!   to a quota.
//! * `catalogue` describes the transaction types of the generic form, and `gifts` finds the gifts that need a
//!   second person, in the `history` of their parties.
//! * `store` keeps items on disk, and `delivery` sends each one to the ledger until its outcome is known.
//! * `workflow::repetition` resends the items that a restore of the ledger has undone, and `loss` finds them.
//! * `statement` and `export` write files, which `download` sends.
//! * `monitor` has the metrics and the health checks.
//!
//! Identity numbers never reach a node, the store, the log or an error. Items keep the masks that `cards`
//! makes of them.
#![deny(missing_docs)]

mod basis;
mod cards;
mod catalogue;
mod delivery;
mod desk;
mod download;
mod draft;
mod error;
#[cfg(test)]
mod examples;
mod export;
mod funding;
mod gifts;
mod history;
mod identity_number;
mod item;
pub mod key_check;
mod loss;
#[cfg(test)]
mod manual;
mod monitor;
mod particulars;
mod restored;
mod results;
mod routes;
mod server;
mod settings;
mod sign_in;
mod staff;
mod statement;
mod store;
mod subject_locks;
mod transaction_types;
pub mod versions;
mod workflow;

pub use desk::Desk;
pub use settings::Settings;
