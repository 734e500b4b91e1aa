//! Consensus: the same log on every node.
//!
//! The nodes agree on one sequence of log entries by the Raft protocol. One node, the leader,
//! appends new entries and sends them to the others, the followers. An entry is *committed* once a
//! majority of the voters has it on disk. Then every node applies it, in the order of the log.
//! Because all nodes apply the same entries in the same order, they all hold the same ledger.
//!
//! ```text
//! leader     1 2 3 4 5 6 7
//! follower   1 2 3 4 5 6
//! follower   1 2 3 4
//!                      ▲ committed: two of three voters have entry 6
//! ```
//!
//! A follower campaigns for election if the leader is silent for too long. A voter never takes a
//! vote back, and votes only for a node whose log is at least as up to date as its own. So a new
//! leader always has all committed entries. Nodes that keep the ledger but do not vote are *learners*.
//!
//! The library openraft implements the protocol. It decides what to send and to store, and this
//! folder does it. No other part of the node knows openraft. `docs/internals/consensus.md` explains the
//! design.
//!
//! | module | job |
//! |---|---|
//! | [`consensus`] | Start here: elections, leases, read index, step-down, membership, compaction, clocks. |
//! | [`log`] | The Raft log and the hard state (whom this node has voted for) on disk, also if it is damaged. |
//! | [`network`] | Replication with flow control, requests for votes, and snapshot transfer. |
//! | `pacing` | Sends entries in batches to the followers that no commit waits for. |
//! | [`transport`] | The connections to the peers. |
//! | [`state_machine`] | Applies committed entries to the ledger. |
//! | `log_repair` | Decides what a damaged log must contain, and fetches the lost entries from peers. |
//! | `memberships` | Decides whom a node must ask after it has lost entries. |
//! | `peer_repair` | Fetches intact copies of damaged data from peers. |
//! | `promises` | Detects a voter that has lost its vote or acknowledged entries. |
//! | `snapshot_progress` | The progress of an incoming snapshot, for the node's status. |
//! | [`types`], `entry_format`, `message` | The types that openraft works with, and their encodings. |
//! | `runtime` | The tasks and timers of openraft. |
//! | `cluster_events`, `log_filter` | The lines about consensus in the log of the process. |

mod cluster_events;
pub mod consensus;
mod entry_format;
#[cfg(test)]
mod fuzz;
pub mod log;
mod log_filter;
pub(crate) mod log_repair;
mod memberships;
mod message;
pub mod network;
mod pacing;
mod peer_repair;
mod prefetch;
pub(crate) mod promises;
mod runtime;
mod snapshot_progress;
pub mod state_machine;
pub mod transport;
pub mod types;

pub use consensus::{Consensus, NotLeader, RaftStatus, clocks, removed_nodes};
pub(crate) use log::salvage;
pub use log_filter::with_quiet_libraries;
pub(crate) use message::VoteKind;
pub(crate) use peer_repair::{load_members, members_of, save_members};
pub(crate) use snapshot_progress::SnapshotProgress;
pub use types::{AutopilotEligibility, DataDirId, Member, NodeId};
