//! Puts the exports of a ledger in a row, also across restores.

use super::line::{CheckLine, check_by_caller};
use crate::cli_error::{CliError, Exit};
use node::offline::backup::Restore;
use std::path::{Path, PathBuf};

/// An export, and the part of it that the ledger still has.
#[derive(Debug)]
pub struct Link<'a> {
    pub file: &'a Path,
    pub check: CheckLine,
    /// The restore that has created its cluster.
    pub restore: Option<Restore>,
    from: u64,
    pub until: u64,
    /// The last index that counts. It is before `until` if a restore has taken back the rest.
    pub kept: u64,
}

impl Link<'_> {
    fn new(file: &Path, check: CheckLine) -> Result<Link<'_>, CliError> {
        let (Ok(from), Ok(until)) = (check.from.parse(), check.until.parse()) else {
            let what = tr!("{path} was changed or cut off: its last line does not fit", file.display());
            return Err(CliError::new(Exit::Differs, what).next("gongji ledger export"));
        };
        Ok(Link { file, restore: Restore::of(&check.cluster), check, from, until, kept: until })
    }
}

/// Checks that no line of the files is missing or changed. Returns them in the order of the ledger.
pub fn check(files: &[PathBuf]) -> Result<Vec<Link<'_>>, CliError> {
    let links = files.iter().map(|file| Link::new(file, check_by_caller(file)?));
    let mut links = links.collect::<Result<Vec<_>, _>>()?;
    // By their names, the exports of lost entries come after the first one of the restored cluster.
    links.sort_by_key(|link| link.restore.map(|restore| restore.begins));
    let mut limit = u64::MAX;
    for place in (1..links.len()).rev() {
        let before = &links[place - 1];
        let link = &links[place];
        if before.check.cluster != link.check.cluster {
            let begins = before.restore.map_or(0, |restore| restore.begins);
            limit =
                link.restore.filter(|restore| begins <= restore.to).ok_or_else(|| foreign(before, link))?.to;
        }
        links[place - 1].kept = links[place - 1].until.min(limit);
    }
    let mut reached = 0;
    for link in links.iter().filter(|link| link.from <= link.kept) {
        let begins = reached + 1;
        // No entries lie between the two ends of a restore.
        let jumps =
            |restore: Restore| restore.to <= reached && (begins..=restore.begins + 1).contains(&link.from);
        if link.from != begins && !link.restore.is_some_and(jumps) {
            let what =
                tr!("{} begins at log index {}, not at {begins}", link.file.display(), link.from, begins);
            return Err(CliError::usage(what).next(tr!("give all exports of the ledger, in order")));
        }
        reached = link.kept;
    }
    Ok(links)
}

fn foreign(before: &Link<'_>, link: &Link<'_>) -> CliError {
    let what = tr!(
        "{} is from cluster {}, which is not known to continue cluster {} of {}",
        link.file.display(),
        link.check.cluster,
        before.check.cluster,
        before.file.display()
    );
    CliError::usage(what).next(tr!("give all exports of the ledger, in order"))
}
