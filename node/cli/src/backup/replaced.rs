//! Tells from a folder of backups whether a restore has replaced a cluster.

use crate::backup::integrity::{NamedFile, named_files};
use node::offline::backup::Restore;
use program::CliError;
use std::path::{Path, PathBuf};

pub(crate) fn schedule_path(out: &Path, cluster: &str) -> PathBuf {
    out.join(format!("{cluster}.schedule"))
}

/// The cluster that a restore has created to replace `cluster`. Only one with a schedule file counts, because
/// the backup service never runs for a rehearsal.
pub(crate) fn successor(out: &Path, cluster: &str, index: u64) -> Result<Option<String>, CliError> {
    let is_successor = |other: &&NamedFile| {
        other.cluster != cluster
            && Restore::of(&other.cluster).is_some_and(|restore| restore.begins > index)
            && schedule_path(out, &other.cluster).exists()
    };
    Ok(named_files(out)?.iter().find(is_successor).map(|file| file.cluster.clone()))
}
