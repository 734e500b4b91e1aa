//! Certificates, and the permissions and signatures of their holders.
//!
//! * [`issue`] makes keys, certificates and revocation lists. `certificate` has the node's own ones.
//! * [`identity`] is the holder of a certificate, and `access` says which methods it may call.
//! * `sender_signature` checks the signatures of senders over their transactions.

pub(crate) mod access;
pub(crate) mod certificate;
pub mod identity;
pub mod issue;
mod revocation_set;
pub(crate) mod revocations;
pub(crate) mod sender_signature;
