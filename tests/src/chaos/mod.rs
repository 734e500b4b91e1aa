//! The chaos test: a Jepsen-style nemesis injects every fault into real processes under a workload.
//! One seed determines the order of the faults and their details.
//!
//! * [`command`] is the command line, and [`nemesis`] runs one pass over all faults.
//! * [`fault`] lists the faults, and counts the phases of the cluster that they met.
//! * [`net`], [`process`], [`disk`] and [`membership`] inject them. [`strace`] tampers with syncs.
//! * [`liveness`] makes the payments that must be answered during a fault, and causes overload.
//! * [`autopilot`] has a dead voter replaced, and runs some passes with the autopilot on.
//! * [`background`] adds elections, paused nodes and membership changes during a fault.
//! * [`proxy`] stands in front of every node, and [`dialer`] tells it which node has connected.
//! * [`monitor`] watches the phase of the cluster. [`readers`] make linearizable reads at every node.

pub mod autopilot;
pub mod background;
pub mod command;
pub mod dialer;
pub mod disk;
pub mod fault;
pub mod liveness;
pub mod membership;
pub mod monitor;
pub mod nemesis;
pub mod net;
pub mod process;
pub mod proxy;
pub mod readers;
pub mod strace;
