//! The national platform's interface for hospitals and pharmacies, with mutual aid from the ledger.
//!
//! A hospital's program sends the whole fee. The platform works out the part of the insurance fund, and the
//! ledger pays the personal share. The gateway stands in front of a platform (`front`), or plays one for
//! vendors (`sandbox`). A platform that knows the personal share needs no gateway: it calls the ledger.
//!
//! * `server` accepts connections and requests over HTTP and TLS, and refuses them at overload.
//! * `handler` answers a request, once `members` has checked its signature. `message` and `fields` parse and
//!   write messages.
//! * `ledger` pays and undoes payments, with the request ids of `ids`. `upstream` forwards requests to the
//!   platform.
//! * `answer` reads and edits the platform's answers. `content` decodes bodies, and `redirect` keeps
//!   redirects at the gateway.
//! * `person` finds the ids of the patients whom the platform names, with a key that `key_status` compares
//!   with the ledger's.
//! * [`check`] examines settings before they are used.
//! * `test_ledger` keeps a sandbox away from a real ledger.
//! * `archive` reads and writes files, and `budget` limits the memory of all that are in progress.
//! * `patient_locks` serializes the messages about one patient.
//! * `monitor`, `trace` and `incidents` have the metrics and the log lines.
//! * [`reentry`] enters what a restored ledger has lost, and `lost_days` tells the days of that loss.
//!
//! Only the gateway sees names and identity numbers. They never reach a node, a log or an error.
#![deny(missing_docs)]

mod answer;
mod archive;
mod book;
mod budget;
pub mod check;
mod clock;
mod content;
mod error;
mod fields;
mod front;
#[cfg(test)]
mod fuzz_messages;
mod handler;
pub mod ids;
mod incidents;
mod ledger;
mod lost_days;
mod members;
mod message;
mod monitor;
mod patient_locks;
mod payment;
mod person;
mod redirect;
pub mod reentry;
mod refusal;
mod sandbox;
mod server;
mod settings;
pub mod signature;
mod test_ledger;
mod trace;
mod upstream;

pub use handler::{Gateway, example};
pub use identity::{DocumentFault, IdentityDocument, OddNumbers, PersonKey, half_width};
pub use ids::{bill as bill_in_ledger, position as sandbox_position};
pub use settings::Settings;
pub use test_ledger::has_scheme_started;
