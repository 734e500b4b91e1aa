//! Takes the backups of a ledger, archives its log, and keeps their folder restorable.
//!
//! * `service` is `gongji backup run`, which a timer starts every minute. `schedule` decides what is due.
//! * `save` takes a backup, and `archive` fetches log entries. `nodes` chooses the node for both.
//! * `integrity` finds damaged files, `verify` restores a backup as a test, and `prune` deletes outdated
//!   files.
//! * `tested` is `gongji backup test`, which another timer starts every hour.
//! * `choice` picks the files for a restore. [`node::offline::backup`] explains the folder, and restores from
//!   it.

mod archive;
mod choice;
mod error;
mod folder;
mod inspect;
mod integrity;
mod nodes;
mod prune;
mod replaced;
mod save;
mod schedule;
mod service;
mod tested;
mod verify;

pub(crate) use archive::log as archive_log;
pub use choice::{Choice, archived_indexes, parse_time};
pub use error::Error;
pub use inspect::inspect;
pub(crate) use save::save;
pub(crate) use service::{RunArgs, run};
pub use tested::test;
pub use verify::verify;

use program::CliError;

/// The name prefix of the scratch folders for test restores.
const SCRATCH_DIR_PREFIX: &str = "gongji-verify";

/// Runs blocking file work on another thread.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, CliError> + Send + 'static,
) -> Result<T, Error> {
    Ok(node::host::blocking(work).await.map_err(|ended| Error::Fault(ended.into()))??)
}
