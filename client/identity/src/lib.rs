//! Parses identity documents, and turns them into the opaque ids by which the ledger knows persons.

mod document;
mod key;

pub use document::{DocumentFault, IdentityDocument, OddNumbers, half_width};
pub use key::{PersonKey, hmac_sm3};
