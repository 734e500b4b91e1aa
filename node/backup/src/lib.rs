//! Takes the backups of a ledger, archives its log, and keeps their folder restorable.
//!
//! * `service` is `gongji backup run`, which a timer starts every minute. `schedule` decides what is due.
//! * `save` takes a backup, and `archive` fetches log entries. `nodes` chooses the node for both.
//! * `integrity` finds damaged files, `verify` restores a backup as a test, and `prune` deletes outdated files.
//! * `tested` is `gongji backup test`, which another timer starts every hour.
//! * `choice` picks the files for a restore. [`node::offline::backup`] explains the folder, and restores from it.
//!
//! The futures are boxed, because an `async fn` is compiled in the crate that awaits it.

#[macro_use]
extern crate i18n;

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

pub use choice::{Choice, archived_indexes, parse_time};
pub use error::Error;
pub use inspect::inspect;
pub use service::RunArgs;
pub use tested::test;
pub use verify::verify;

use futures::future::LocalBoxFuture;
use operator::connect::Nodes;
use runtime::CliError;
use std::path::Path;

/// The beginning of the names of the folders for test restores.
const SCRATCH_NAME: &str = "gongji-verify";

/// Runs the service once.
pub fn run(args: &RunArgs) -> LocalBoxFuture<'_, Result<(), Error>> {
    Box::pin(service::run(args))
}

/// Takes a backup, or the changes since the newest full one, and tells the cluster.
pub fn save<'a>(nodes: &'a Nodes, out: &'a Path, changes: bool) -> LocalBoxFuture<'a, Result<(), Error>> {
    Box::pin(save::save(nodes, out, changes))
}

/// Archives the log entries that a folder lacks.
pub fn archive_log<'a>(nodes: &'a Nodes, out: &'a Path) -> LocalBoxFuture<'a, Result<(), Error>> {
    Box::pin(archive::log(nodes, out))
}

/// Works on files in another thread.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, CliError> + Send + 'static,
) -> Result<T, Error> {
    Ok(node::host::blocking(work).await.map_err(|ended| Error::Fault(ended.into()))??)
}
