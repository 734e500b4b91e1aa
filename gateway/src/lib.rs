//! The national platform's interface for hospitals and pharmacies, with mutual aid from the ledger.
//!
//! A hospital's program sends the whole fee. The platform works out the part of the insurance fund, and the
//! ledger pays the personal share. The gateway stands in front of a platform (`front`), or plays one for
//! vendors (`sandbox`). A platform that knows the personal share needs no gateway: it calls the ledger.
//!
//! `server` takes requests over HTTP and `tls`, and `handler` answers them once `members` has checked their signatures.
//! `message` and `fields` read and write them. `monitor` and `readiness` tell operators how it goes.
//! `ledger` pays and undoes payments, with the request ids of `ids`. `patient_locks` puts messages about a patient in order.
//!
//! Only the gateway sees names and certificate numbers. They never reach a node, a log or an error.
#![deny(missing_docs)]

mod archive;
mod book;
mod clock;
mod error;
mod fields;
mod front;
#[cfg(test)]
mod fuzz_messages;
mod handler;
mod ids;
mod incidents;
mod ledger;
mod members;
mod message;
mod monitor;
mod patient_locks;
mod person;
mod readiness;
mod refusal;
mod sandbox;
mod server;
mod settings;
pub mod signature;
mod tls;
mod upstream;

pub use handler::{Gateway, example};
pub use ids::position as sandbox_position;
pub use incidents::counts as incident_counts;
pub use person::PersonKey;
pub use settings::{MonitorSettings, Settings};
