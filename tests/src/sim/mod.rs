//! Deterministic simulation of whole clusters in one thread, from one seed. The proposer, Raft, the
//! state machine, snapshots and recovery are real. The network, clocks and disks are simulated.
//!
//! Begin with [`run`], which has a simulation from start to end.
//!
//! * [`config`] has the settings that a seed determines, and [`random`] its random streams.
//! * [`scheduler`], [`machine`], [`disk`] and [`table`] are the simulated machines.
//! * [`net`] is the simulated network.
//! * [`nodes`] starts, crashes and restarts nodes.
//! * [`faults`] is the nemesis, which injects the [`actions`]. [`coverage`] counts their effects.
//! * [`clients`] send the [`workload`]. [`trace`] records their history and everything else that happens.
//! * [`checker`] has the invariants that only a simulation can check.
//! * [`shrink`] finds the smallest [`reduction`] of a failing seed.
//! * [`command`] is the command line.
//!
//! A seed replays exactly only while the order of random draws, spawned tasks and awaits stays the same.

pub mod actions;
pub mod checker;
pub mod clients;
pub mod command;
pub mod config;
pub mod coverage;
pub mod disk;
pub mod faults;
pub mod machine;
pub mod net;
pub mod nodes;
pub mod random;
pub mod reduction;
pub mod run;
pub mod scheduler;
pub mod shrink;
pub mod table;
pub mod trace;
pub mod workload;
