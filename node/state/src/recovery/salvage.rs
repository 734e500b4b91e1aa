//! Salvages a state that cannot be opened: assembles an intact snapshot from its remaining parts and those of
//! other nodes.

use crate::snapshot::incoming::{INCOMING_FOLDER, RECEIVE_AGAIN_HINT};
use crate::snapshot::source::PartSource;
use crate::snapshot::{self, Snapshot};
use crate::store::parts::Parts;
use crate::{Applied, Steps, backup, files};
use host::fault::Fault;
use std::path::{Path, PathBuf};

pub use crate::snapshot::DAMAGED_SNAPSHOT_HINT;

/// True if a state did not open because of damage that another node's snapshot can repair.
pub fn needs_snapshot(fault: &Fault, dir: &Path) -> bool {
    let is_in = |place: &str, folder| Path::new(place).starts_with(dir.join(folder));
    matches!(fault, Fault::Corrupt { place, .. } if is_in(place, "sm") || is_in(place, "snap"))
}

/// Quarantines the snapshots with a damaged head, if an intact snapshot and the log after `purged` can
/// rebuild the state. Returns true if any were moved.
pub fn quarantine_damaged_snapshots(dir: &Path, purged: u64) -> Result<bool, Fault> {
    let (intact, damaged) = snapshot::list(&dir.join("snap"), None)?;
    if damaged.is_empty() || intact.first().map_or(0, |newest| newest.applied.index()) < purged {
        return Ok(false);
    }
    snapshot::set_aside(dir, &damaged).map(|()| true)
}

/// The snapshots in some data directories whose heads can be read, the newest first. Nothing is changed.
pub fn find_snapshots(dirs: &[&Path]) -> Result<Vec<Snapshot>, Fault> {
    let mut found = Vec::new();
    for dir in dirs {
        for (name, path) in files::list(&dir.join("snap"))? {
            if (name == INCOMING_FOLDER || snapshot::is_snapshot_name(&name))
                && let Ok(snapshot) = snapshot::describe(&path, None)
            {
                found.push(snapshot);
            }
        }
    }
    found.sort_by_key(|snapshot| std::cmp::Reverse(snapshot.applied.index()));
    Ok(found)
}

/// Fills `snap/incoming/` with the intact parts of the newest local snapshot, so that only the damaged ones
/// must be received. Does nothing if some parts have arrived already.
pub fn seed_with_intact_parts(dir: &Path) -> Result<(), Fault> {
    let folder = dir.join("snap").join(INCOMING_FOLDER);
    if snapshot::open_folder(&folder, RECEIVE_AGAIN_HINT).is_ok() {
        return Ok(());
    }
    snapshot::remove_folder(&folder)?;
    let newest = find_snapshots(&[dir])?
        .into_iter()
        .find_map(|found| snapshot::open_folder(&found.path, RECEIVE_AGAIN_HINT).ok());
    let Some((head, parts)) = newest else { return Ok(()) };
    files::make_dir(&folder)?;
    let intact = parts.link_intact_into(&folder, RECEIVE_AGAIN_HINT)?;
    snapshot::write_list(&folder, &head, &intact, &Steps::default())
}

/// Replaces all snapshots with the one assembled from salvaged parts. The next start rebuilds the state from
/// it.
pub fn replace_snapshots_with(collected: &Snapshot) -> Result<(), Fault> {
    let snap = collected.path.with_file_name("");
    let name = snap.join(format!("{}.pages", collected.id));
    snapshot::remove_folder(&name)?;
    files::rename(&collected.path, &name)?;
    for (_, path) in files::list(&snap)?.into_iter().filter(|(_, path)| *path != name) {
        if path.is_dir() {
            snapshot::remove_folder(&path)?;
        } else {
            files::remove(&path)?;
        }
    }
    files::sync_dir(&snap)
}

/// A snapshot in the directory of a stopped node. Its damaged parts are taken from other snapshots.
pub struct SalvagedSnapshot {
    /// The position of the snapshot.
    pub applied: Applied,
    path: PathBuf,
    fallbacks: Vec<Parts>,
}

impl SalvagedSnapshot {
    /// Finds the newest snapshot in some data directories for which every part is intact in at least one of
    /// them. Nothing is changed.
    pub fn newest(dirs: &[&Path]) -> Result<Option<SalvagedSnapshot>, Fault> {
        let snapshots = find_snapshots(dirs)?;
        let mut all_parts = Vec::new();
        for found in &snapshots {
            if let Ok((_, parts)) = snapshot::open_folder(&found.path, DAMAGED_SNAPSHOT_HINT) {
                all_parts.push(parts);
            }
        }

        for Snapshot { applied, path, .. } in snapshots {
            // A snapshot that was being received may lack parts, so it serves only as a fallback.
            if path.ends_with(INCOMING_FOLDER) {
                continue;
            }
            // Try it alone first, because then it can be restored with hard links.
            for fallbacks in [Vec::new(), all_parts.clone()] {
                let candidate = SalvagedSnapshot { applied: applied.clone(), path: path.clone(), fallbacks };
                match candidate.source().and_then(|mut source| source.verify()) {
                    Ok(()) => return Ok(Some(candidate)),
                    Err(fault) if fault.is_transient_io() => return Err(fault),
                    Err(fault) => tracing::warn!(%fault, "a snapshot is not whole"),
                }
            }
        }
        Ok(None)
    }

    fn source(&self) -> Result<PartSource, Fault> {
        Ok(match snapshot::open(&self.path, None)?.source {
            PartSource::Pages(parts) if !self.fallbacks.is_empty() => {
                PartSource::Patched { parts, fallbacks: self.fallbacks.clone() }
            }
            source => source,
        })
    }

    /// Creates a state from it in a new data directory. It has no membership yet.
    pub fn load(&self, dir: &Path) -> Result<(), Fault> {
        backup::create_state(dir, Applied { membership: Vec::new(), ..self.applied.clone() }, self.source()?)
    }
}
