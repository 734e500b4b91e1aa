//! The records that a node keeps about itself, for operators and monitoring.
//!
//! * `activity` counts the payments of the last minutes, and `durations` times calls and log entries.
//! * `fitness` is the node's health check, and counts the voters that may fail.
//! * `last_backup` has the time of the ledger's last backup, and `last_survey` the last survey of the disk
//!   and the ledger.
//! * [`process`] has the settings of the process, and the last lines of its log.
//! * `scrub_status` has the progress of the scrubber, and [`start_progress`] that of the node's start.
//! * [`audit_log`] records who administered the node, and who read whose records.

pub(crate) mod activity;
pub mod audit_log;
pub(crate) mod durations;
pub(crate) mod fitness;
pub(crate) mod last_backup;
pub(crate) mod last_survey;
pub mod process;
pub(crate) mod scrub_status;
pub mod start_progress;
