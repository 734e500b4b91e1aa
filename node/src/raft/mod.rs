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
//! A follower stands for election if the leader is silent for too long. A voter votes once in
//! each *term*, and only for a node whose log has everything that its own log has. So a new leader
//! always has all committed entries. Nodes that keep the ledger but do not vote are *learners*.
//!
//! The library openraft implements the protocol. It decides what to send and to store, and this
//! folder does it. No other part of the node knows openraft.
//!
//! * [`consensus`]: the interface for the rest of the node. Start here.
//! * [`log`]: stores the log and the vote. An entry is acknowledged only after it is synced to the
//!   disk. `vote_copy` has a second copy of the vote. `log_records` has their bytes, and `log_progress` counts the syncs.
//! * [`state_machine`]: applies committed entries to the ledger.
//! * [`network`]: sends openraft's messages to other nodes, over the connections of [`transport`].
//!   `connection_health` tells when a connection must be replaced. `message` encodes the messages, and
//!   `entry_stream` sends log entries. `response` checks the answers, and `open_calls` tells if any are missing.
//! * `peer_requests`: answers the messages of other nodes.
//! * `read_index`: confirms that this node still leads, for linearizable reads.
//! * `membership`: adds, removes and promotes members, and hands over leadership.
//! * [`clocks`]: compares the clocks of the voters, and refuses entries with wrong timestamps.
//! * `consensus/succession.rs` starts an election as soon as the leader is gone. `consensus/usefulness.rs` makes a leader
//!   go that sends heartbeats, but gets nothing done.
//! * `promises`: detects a voter that has forgotten its vote or its log. `consensus/copy.rs` lets a node whose disk came
//!   back from a copy vote only after it has caught up.
//! * `flow_control` fits messages to the speed of a line. `transfers` knows what other nodes are receiving, and
//!   `consensus/upkeep.rs` keeps the log for them.
//! * `salvage` reads what is left of a damaged log, and `consensus/scrub.rs` finds damage while the node runs. `peer_repair`
//!   asks other nodes for whole parts and records. `recovery` creates the log of a new cluster.
//! * `cluster_events` and `log_filter`: what is written into the log of the process.
//! * [`types`]: the types that openraft works with, and their encoding. `runtime`: the tasks and
//!   timers of openraft.

mod cluster_events;
mod connection_health;
pub mod consensus;
mod entry_stream;
mod flow_control;
#[cfg(test)]
mod fuzz;
pub mod log;
mod log_filter;
mod log_pages;
mod log_progress;
mod log_records;
mod membership;
mod message;
pub mod network;
mod open_calls;
mod peer_repair;
mod peer_requests;
pub(crate) mod promises;
mod read_index;
mod recovery;
mod response;
mod runtime;
pub(crate) mod salvage;
mod snapshot_progress;
pub mod state_machine;
mod transfers;
pub mod transport;
pub mod types;
mod vote_copy;

pub use consensus::{Consensus, NotLeader, RaftStatus, clocks};
pub use log_filter::with_quiet_libraries;
pub use membership::removed_nodes;
pub(crate) use peer_repair::{load_members, members_of, save_members};
pub(crate) use snapshot_progress::SnapshotProgress;
pub use types::{Instance, Member, NodeId};
