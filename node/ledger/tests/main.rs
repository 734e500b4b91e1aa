//! The integration tests of the ledger, in one program. A filter chooses a module:
//! `cargo test --workspace --test ledger scripts::`.

// Tests.
mod audit;
mod bounds;
mod clearing;
mod corrections;
mod digest;
mod disbursements;
mod exports;
mod fuzz;
mod golden;
mod keepers;
mod laws;
mod movements;
mod reconcile;
mod releases;
mod report;
mod revisions;
mod rules;
mod scripts;
mod senders;
mod signatures;
mod stamp;
mod statistics;
mod ticks;

// Their tools. Tests of other crates include `random`, `fields`, `model` and `stage` by their paths.
mod catch_up;
mod checker;
mod model;
mod random;
mod stage;
#[path = "fields/variants.rs"]
mod variants;

use stage::fields;
