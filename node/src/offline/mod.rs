//! The work on a node's files that needs no running cluster.
//!
//! * [`data_dir`] opens and locks a data directory, and checks that it belongs to the node.
//! * [`audit`] checks every sum of the state.
//! * [`backup`] creates a new cluster after a loss, and [`rejoin`] brings the other nodes into it.

pub mod audit;
pub mod backup;
pub mod data_dir;
pub(crate) mod held_dir;
pub(crate) mod own_restore;
pub mod rejoin;
