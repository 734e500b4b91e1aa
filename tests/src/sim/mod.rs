//! Simulation of whole clusters in one thread, from one seed. The proposer, Raft, state machine,
//! snapshots and recovery are real. The network, clocks and disks are simulated.
//!
//! * [`scheduler`], [`machine`], [`disk`], [`table`]: the simulated machines.
//! * [`net`]: the simulated network.
//! * [`nodes`]: starts, crashes and damages nodes.
//! * [`config`]: the settings that a seed determines.
//! * [`faults`]: the fault injector, with its [`actions`]. [`coverage`]: the faults that took effect.
//! * [`workload`], [`clients`]: the clients' calls. [`trace`]: their replies, and the trace.
//! * [`checker`]: the checks.
//! * [`run`]: a simulation from start to end. [`command`]: the command line.
//! * [`shrink`]: reduces a failing seed by a [`reduction`].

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
pub mod reduction;
pub mod run;
pub mod scheduler;
pub mod shrink;
pub mod table;
pub mod trace;
pub mod workload;
