//! Gets a whole snapshot for a state that cannot be opened, from the files that are left and from elsewhere.

use crate::incoming::{INCOMING_FOLDER, RECEIVE_AGAIN_HINT};
use crate::parts::Parts;
use crate::snapshot::{self, Snapshot};
use crate::source::PartSource;
use crate::{Applied, Steps, backup, files};
use platform::fault::Fault;
use std::path::{Path, PathBuf};

pub use crate::snapshot::DAMAGED_SNAPSHOT_HINT;

/// True if a state did not open because of damage that another node's snapshot can mend.
pub fn needs_snapshot(fault: &Fault, dir: &Path) -> bool {
    let is_in = |place: &str, folder| Path::new(place).starts_with(dir.join(folder));
    matches!(fault, Fault::Corrupt { place, .. } if is_in(place, "sm") || is_in(place, "snap"))
}

/// The snapshots in some data directories whose heads can be read, the newest first. Nothing is changed.
pub fn find_snapshots(dirs: &[&Path]) -> Result<Vec<Snapshot>, Fault> {
    let mut found = Vec::new();
    for dir in dirs {
        let listed = files::list(&dir.join("snap"))?.into_iter();
        let listed = listed.filter(|(name, _)| name == INCOMING_FOLDER || snapshot::is_snapshot_name(name));
        found.extend(listed.filter_map(|(_, path)| snapshot::describe(&path, None).ok()));
    }
    found.sort_by_key(|snapshot| std::cmp::Reverse(snapshot.applied.index()));
    Ok(found)
}

/// Begins to collect a snapshot with the undamaged parts of the newest one here, unless some parts have arrived already.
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
    snapshot::write_list(
        &folder,
        &head,
        &parts.link_intact_into(&folder, RECEIVE_AGAIN_HINT)?,
        &Steps::default(),
    )
}

/// Makes a collected snapshot the only one. The next start rebuilds the state from it.
pub fn replace_snapshots_with(collected: &Snapshot) -> Result<(), Fault> {
    let snap = collected.path.with_file_name("");
    for (_, path) in files::list(&snap)?.into_iter().filter(|(_, path)| *path != collected.path) {
        if path.is_dir() { snapshot::remove_folder(&path) } else { files::remove(&path) }?;
    }
    files::sync_dir(&snap)?;
    files::rename(&collected.path, &snap.join(format!("{}.pages", collected.id)))
}

/// A snapshot in the directory of a stopped node. Other snapshots have those of its parts that are damaged.
pub struct SalvagedSnapshot {
    /// The position of the snapshot.
    pub applied: Applied,
    path: PathBuf,
    fallbacks: Vec<Parts>,
}

impl SalvagedSnapshot {
    /// The newest snapshot in some data directories of which each part is whole in one of them. Nothing is changed.
    pub fn newest(dirs: &[&Path]) -> Result<Option<SalvagedSnapshot>, Fault> {
        let all = find_snapshots(dirs)?;
        let fallbacks: Vec<Parts> = all
            .iter()
            .filter_map(|found| Some(snapshot::open_folder(&found.path, DAMAGED_SNAPSHOT_HINT).ok()?.1))
            .collect();
        // A snapshot that was arriving may lack parts.
        for Snapshot { applied, path, .. } in
            all.into_iter().filter(|found| !found.path.ends_with(INCOMING_FOLDER))
        {
            for fallbacks in [Vec::new(), fallbacks.clone()] {
                let remnant = SalvagedSnapshot { applied: applied.clone(), path: path.clone(), fallbacks };
                match remnant.source().and_then(|mut source| source.for_each(&mut |_, _| Ok(()))) {
                    Ok(()) => return Ok(Some(remnant)),
                    Err(fault) => tracing::warn!(%fault, "a snapshot is not whole"),
                }
            }
        }
        Ok(None)
    }

    fn source(&self) -> Result<PartSource, Fault> {
        Ok(match snapshot::open(&self.path, None)?.1 {
            PartSource::Pages(parts) if !self.fallbacks.is_empty() => {
                PartSource::Patched(parts, self.fallbacks.clone())
            }
            source => source,
        })
    }

    /// Creates a state from it in a new data directory. It has no membership yet.
    pub fn load(&self, dir: &Path) -> Result<(), Fault> {
        backup::create_state(dir, Applied { membership: Vec::new(), ..self.applied.clone() }, self.source()?)
    }
}
