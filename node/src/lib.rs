//! A node of the ledger. Each province runs one, with the program in `node/cli/`.
//!
//! A payment passes these modules in order:
//!
//! 1. [`service`] receives it and checks the sender's certificate. [`wire`] converts it to a transaction.
//! 2. [`propose`] gathers waiting transactions into one log entry, which the leader stamps with the
//!    time. A node that does not lead forwards them to the leader. All modules share the entry and
//!    its answers: see [`state::batch`].
//! 3. [`raft`] stores the entry on a majority of the voters. Then each node applies it with `ledger::apply`.
//! 4. [`state`] keeps the changed ledger, the answers and a digest.
//! 5. [`propose`] returns the answers to their callers, and [`wire`] converts them to replies.
//! 6. [`service::ledger`] sends committed entries to watchers.
//!
//! The modules lie in layers. Each imports only those that follow it in this list:
//!
//! * [`server`] starts and stops a node.
//! * [`console`] serves a page for browsers at a port of its own, and metrics.
//! * [`service`] has the gRPC services, and the same by HTTP.
//! * `tasks` are the background tasks.
//! * `peers` calls the other members.
//! * [`autopilot`] decides when a voter is replaced, and when the lead moves to a preferred node.
//! * `notary` keeps a tree of hashes over all decisions, and signs its root. So a decision can be
//!   proved without trusting a node.
//! * [`offline`] opens, audits and restores data directories.
//! * [`listener`] accepts connections, checks certificates and limits what each client may use.
//! * [`propose`] makes log entries under admission control, and [`read`] makes queries linearizable.
//! * `pipeline` limits the entries and the requests for a read index that are in flight.
//! * [`raft`] is the consensus. `docs/internals/consensus.md` explains it.
//! * [`trust`] has certificates and rights, and [`health`] the node's records about itself.
//!
//! The crates [`state`], [`wire`] and [`host`] lie below all of them.

pub mod autopilot;
pub mod console;
pub mod health;
pub mod listener;
mod notary;
pub mod offline;
mod peers;
mod pipeline;
pub mod propose;
pub mod raft;
pub mod read;
pub mod server;
pub mod service;
mod tasks;
pub mod trust;

pub use {host, state, wire};

pub use server::{Node, Settings};
