//! Crash-consistency tests of a node's storage, without a node. The real log and state run through a
//! script, and their files are checked after crashes and flipped bits.
//!
//! * [`script`] has the log entries, and their results in a reference ledger.
//! * [`driver`] votes, appends, writes checkpoints and snapshots, purges and restarts.
//! * [`crash_host`] takes crash images at every sync, and [`operations`] records the file operations
//!   between two syncs.
//! * [`check`] checks the files that a crash has left. [`flips`] flips bits.

pub mod check;
pub mod crash_host;
pub mod driver;
pub mod flips;
pub mod operations;
pub mod script;
