//! Orders the exports of a ledger, and checks that they have no gap, also across restores.

use super::line::{CheckLine, verify_export_by_caller};
use crate::cli_error::{CliError, Exit};
use node::offline::backup::Restore;
use std::path::{Path, PathBuf};

/// An export, and the part of it that the ledger still has.
#[derive(Debug)]
pub struct ChainedExport<'a> {
    pub file: &'a Path,
    pub check: CheckLine,
    /// The restore that has created its cluster.
    pub restore: Option<Restore>,
    from: u64,
    pub until: u64,
    /// The last valid index. It is below `until` if a restore has rolled back the rest.
    pub valid_until: u64,
}

impl ChainedExport<'_> {
    fn new(file: &Path, check: CheckLine) -> Result<ChainedExport<'_>, CliError> {
        let (Ok(from), Ok(until)) = (check.from.parse(), check.until.parse()) else {
            let message = tr!("{path} was changed or cut off: its last line does not fit", file.display());
            return Err(CliError::new(Exit::Differs, message).next("gongji ledger export"));
        };
        Ok(ChainedExport {
            file,
            restore: Restore::of(&check.cluster),
            check,
            from,
            until,
            valid_until: until,
        })
    }
}

/// Checks that no line of the files is missing or changed. Returns them in the order of the ledger.
pub fn check(files: &[PathBuf]) -> Result<Vec<ChainedExport<'_>>, CliError> {
    let exports = files.iter().map(|file| ChainedExport::new(file, verify_export_by_caller(file)?));
    let mut exports = exports.collect::<Result<Vec<_>, _>>()?;
    // Sort by restore, not by file name: exports of rolled-back entries would otherwise follow the first
    // export of the restored cluster.
    exports.sort_by_key(|export| export.restore.map(|restore| restore.begins));
    let mut limit = u64::MAX;
    for index in (1..exports.len()).rev() {
        let previous = &exports[index - 1];
        let export = &exports[index];
        if previous.check.cluster != export.check.cluster {
            let begins = previous.restore.map_or(0, |restore| restore.begins);
            limit = export
                .restore
                .filter(|restore| begins <= restore.to)
                .ok_or_else(|| foreign_cluster_error(previous, export))?
                .to;
        }
        exports[index - 1].valid_until = exports[index - 1].until.min(limit);
    }
    let mut last_index = 0;
    for export in exports.iter().filter(|export| export.from <= export.valid_until) {
        let begins = last_index + 1;
        // A restore skips log indexes, so a gap within the skipped range loses no entries.
        let jumps = |restore: Restore| {
            restore.to <= last_index && (begins..=restore.begins + 1).contains(&export.from)
        };
        if export.from != begins && !export.restore.is_some_and(jumps) {
            let message =
                tr!("{} begins at log index {}, not at {begins}", export.file.display(), export.from, begins);
            return Err(CliError::usage(message).next(tr!("give all exports of the ledger, in order")));
        }
        last_index = export.valid_until;
    }
    Ok(exports)
}

fn foreign_cluster_error(previous: &ChainedExport<'_>, export: &ChainedExport<'_>) -> CliError {
    let message = tr!(
        "{} is from cluster {}, which is not known to continue cluster {} of {}",
        export.file.display(),
        export.check.cluster,
        previous.check.cluster,
        previous.file.display()
    );
    CliError::usage(message).next(tr!("give all exports of the ledger, in order"))
}
