//! Every fault on real processes. One seed determines the order and the details.
//!
//! * [`command`]: the command line.
//! * [`nemesis`]: one pass over all faults.
//! * [`fault`]: the faults, and the table of the phases that they met.
//! * [`net`], [`process`], [`disk`], [`membership`]: the implementation of each fault.
//! * [`liveness`]: payments that must be answered during a fault, and overload.
//! * [`background`]: elections, paused nodes and membership changes during a fault.
//! * [`proxy`], [`dialer`]: the proxy in front of every node.
//! * [`monitor`]: the phase of the cluster. [`readers`]: linearizable reads at every node.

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
