//! Recovery: opens a state, whatever a crash, a bad disk or an operator has left.
//!
//! A *generation* is a folder `sm/gen-N/` with a store, and the file `sm/CURRENT` names the valid one. A
//! rebuild and the install of a snapshot each build a new generation, and then switch to it atomically.
//!
//! sled can return old data, lose keys or hang. A generation is therefore opened under a [`watchdog`], and is
//! accepted only if the digests of all parts add up to its manifest. Otherwise it is moved to `quarantine/`,
//! and a new one is built from the newest snapshot. Raft then replays the log from there.

mod index_build;
mod indexes;
pub(crate) mod load;
pub mod salvage;
mod watchdog;

use crate::poison::Poison;
use crate::snapshot::source::PartSource;
use crate::snapshot::{self, Snapshot};
use crate::store::Store;
use crate::store::manifest::Manifest;
use crate::store::reader::CheckpointReader;
use crate::{Applied, StateSettings, files};
use host::fault::Fault;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use watchdog::RecoveryError;

/// The number of quarantined generations that are kept.
const MAX_QUARANTINED_GENERATIONS: usize = 4;
/// The end of the recovery note for a rebuild.
const REBUILT_NOTE: &str = "rebuilt from the newest snapshot and the log";

/// A state on disk, and the same state in memory.
pub(crate) struct Generation {
    pub(crate) store: Arc<Store>,
    pub(crate) manifest: Manifest,
    pub(crate) ledger: Box<ledger::State>,
}

impl Generation {
    /// Loads the state from a store, and verifies it. It has no keys yet.
    fn load(
        store: Arc<Store>,
        manifest: Manifest,
        settings: &StateSettings,
        poison: &Arc<Poison>,
        on_progress: &mut dyn FnMut(),
    ) -> Result<Generation, Fault> {
        let disk = Arc::new(CheckpointReader::latest(store.clone(), poison.clone()).with_cache(settings));
        let ledger = load::load_lazily(&disk, settings, on_progress)?;
        if ledger.digest != manifest.applied.digest {
            let index = manifest.applied.index();
            return Err(store.corrupt(format!("its ledger does not have the digest of index {index}")));
        }
        Ok(Generation { store, manifest, ledger })
    }

    /// Opens the keys of the indexes, or builds them.
    pub(crate) fn open_or_build_keys(self, settings: &StateSettings) -> Result<Generation, Fault> {
        if !self.store.keys.load(&self.manifest)? {
            index_build::build(&self.store, &self.manifest, settings)?;
        }
        Ok(self)
    }
}

/// Creates the folders of a state in a data directory, unless they exist.
pub(crate) fn create_folders(dir: &Path) -> Result<(), Fault> {
    for folder in ["snap", "sm", "quarantine"] {
        files::make_dir(&dir.join(folder))?;
    }
    Ok(())
}

/// Opens or rebuilds the current generation in a data directory. Returns it with all snapshots, the newest
/// first. Each repair is added to `notes`.
pub(crate) fn open(
    dir: &Path,
    settings: &StateSettings,
    poison: &Arc<Poison>,
    notes: &mut Vec<String>,
) -> Result<(Generation, Vec<Snapshot>), Fault> {
    create_folders(dir)?;
    let (snapshots, damaged) = snapshot::list(&dir.join("snap"), settings.cluster)?;
    let current = read_current_file(dir)?;
    // Without CURRENT, a generation may be unfinished. But the file may also be lost, so the generation is
    // quarantined.
    let is_suspect = matches!(current, CurrentFile::None);
    let verified = match current {
        CurrentFile::None => {
            if !snapshots.is_empty() {
                let sm = dir.join("sm");
                notes.push(format!("{}/ is gone: {REBUILT_NOTE}", sm.display()));
            }
            None
        }
        CurrentFile::Damaged(what) => {
            notes.push(format!("{} {what}: {REBUILT_NOTE}", dir.join("sm").join("CURRENT").display()));
            None
        }
        CurrentFile::Generation(number) => match watchdog::open(dir, number, settings, poison) {
            Ok(verified) => Some(verified),
            Err(RecoveryError::Fault(fault)) => return Err(fault),
            Err(RecoveryError::Rebuild(reason)) => {
                // A failed lazy read reports its fault only by poisoning the state.
                if let Some(fault) = poison.check().err().filter(Fault::is_transient_io) {
                    return Err(fault);
                }
                let folder = generation_dir(dir, number);
                notes.push(format!("{} is damaged ({reason}): {REBUILT_NOTE}", folder.display()));
                None
            }
        },
    };

    let newest = snapshots.first();
    // The log may have been purged up to a damaged snapshot. An older state could then not be brought up to
    // date, so fail.
    let indexes =
        [verified.as_ref().map(|found| &found.manifest.applied), newest.map(|found| &found.applied)];
    let intact_index = indexes.into_iter().flatten().map(Applied::index).max().unwrap_or(0);
    if let Some(needed) = damaged.iter().find(|snapshot| snapshot.index() > intact_index) {
        return Err(needed.fault.clone());
    }
    let generation = match (verified, newest) {
        (Some(older), Some(newest)) if older.manifest.applied.index() < newest.applied.index() => {
            // Either an install was interrupted, or sled returned old data. The log may
            // have been purged up to the snapshot.
            let index = older.manifest.applied.index();
            let newer = newest.applied.index();
            let folder = older.store.dir.display();
            let snapshot = newest.path.display();
            notes.push(format!(
                "{folder} stands at {index} and {snapshot} at {newer}: rebuilt from the snapshot"
            ));
            drop(older);
            rebuild(dir, Some(newest), settings, poison)?
        }
        (Some(verified), _) => verified,
        (None, newest) => rebuild(dir, newest, settings, poison)?,
    };

    snapshot::set_aside(dir, &damaged)?;
    notes.extend(
        damaged
            .iter()
            .map(|snapshot| format!("{}: the snapshot was set aside", snapshot.fault.without_hint())),
    );
    for note in notes.iter() {
        tracing::error!(dir = %dir.display(), "{note}");
    }
    remove_old_generations(dir, generation.store.number, is_suspect || !notes.is_empty())?;
    Ok((generation, snapshots))
}

/// The folder of a generation.
pub(crate) fn generation_dir(dir: &Path, number: u64) -> PathBuf {
    dir.join("sm").join(format!("gen-{number}"))
}

/// A number that no generation has ever had, including quarantined ones. sled must not see the same
/// path twice.
pub(crate) fn next_generation_number(dir: &Path) -> Result<u64, Fault> {
    let mut highest = 0;
    for folder in ["sm", "quarantine"] {
        for (name, _) in files::list(&dir.join(folder))? {
            highest = highest.max(generation_number(&name).unwrap_or(0));
        }
    }
    Ok(highest + 1)
}

/// Builds a new generation from the parts of a state, or an empty one. It is durable, but not current yet.
/// `older` is the store that it replaces. [`Generation::open_or_build_keys`] must follow.
pub(crate) fn build_generation(
    dir: &Path,
    from: Option<(Applied, PartSource)>,
    older: Option<&Arc<Store>>,
    settings: &StateSettings,
    poison: &Arc<Poison>,
) -> Result<Generation, Fault> {
    let number = next_generation_number(dir)?;
    let folder = generation_dir(dir, number);
    files::make_dir(&folder)?;
    let store = Arc::new(Store::open(&folder, number, settings.store_cache_bytes)?);
    let steps = &settings.steps;
    let manifest = match from {
        // Hard links are much faster than a copy, but a single file has none.
        Some((applied, mut source)) => match source.parts() {
            Some(parts) => store.adopt(parts, &applied, steps)?,
            None => store.fill(&applied, |visit| source.for_each(visit), settings)?,
        },
        None => {
            let mut checkpoint = store.begin_checkpoint(&Manifest::default(), &Applied::default())?;
            checkpoint.write_parts(ledger::State::new().parts(), None, steps)?;
            checkpoint.finish(steps)?
        }
    };
    if let Some(older) = older {
        indexes::reuse_keys(older, &store, &manifest, steps);
    }
    Generation::load(store, manifest, settings, poison, &mut || {})
}

/// Makes a generation the current one. This is the moment at which a rebuild or an install takes effect.
pub(crate) fn make_current(dir: &Path, number: u64) -> Result<(), Fault> {
    let name = format!("gen-{number}");
    let text = format!("{name} {:08x}\n", crc32fast::hash(name.as_bytes()));
    files::replace(&dir.join("sm").join("CURRENT"), text.as_bytes())
}

/// Builds a new generation from a snapshot, or an empty one, and makes it current.
fn rebuild(
    dir: &Path,
    from: Option<&Snapshot>,
    settings: &StateSettings,
    poison: &Arc<Poison>,
) -> Result<Generation, Fault> {
    let mut content = None;
    if let Some(snapshot) = from {
        // The snapshot may share the damaged file. A generation with a hard link to it would need the next
        // rebuild at once.
        if snapshot.is_paged() {
            snapshot::verify(&snapshot.path, settings.cluster)?;
        }
        let opened = snapshot::open(&snapshot.path, settings.cluster)?;
        content = Some((opened.head.applied, opened.source));
    }
    let generation = build_generation(dir, content, None, settings, poison)?.open_or_build_keys(settings)?;
    settings.steps.at("generation built");
    make_current(dir, generation.store.number)?;
    settings.steps.at("generation current");
    Ok(generation)
}

/// The content of the file `CURRENT`.
pub(crate) enum CurrentFile {
    /// The file does not exist.
    None,
    /// The file is damaged in this way.
    Damaged(&'static str),
    /// The file names this generation.
    Generation(u64),
}

pub(crate) fn read_current_file(dir: &Path) -> Result<CurrentFile, Fault> {
    let Some(bytes) = files::read(&dir.join("sm").join("CURRENT"))? else {
        return Ok(CurrentFile::None);
    };
    let text = String::from_utf8_lossy(&bytes);
    let Some((name, crc)) = text.strip_suffix('\n').and_then(|line| line.split_once(' ')) else {
        return Ok(CurrentFile::Damaged("is not one line"));
    };
    let has_checksum = format!("{:08x}", crc32fast::hash(name.as_bytes())) == crc;
    let number = match generation_number(name) {
        Some(number) if has_checksum => number,
        _ => return Ok(CurrentFile::Damaged("has a wrong checksum")),
    };
    if !generation_dir(dir, number).is_dir() {
        return Ok(CurrentFile::Damaged("names a generation that is gone"));
    }
    Ok(CurrentFile::Generation(number))
}

fn generation_number(name: &str) -> Option<u64> {
    name.strip_prefix("gen-")?.split('.').next()?.parse().ok()
}

/// Removes all generations but the current one, and old ones from the quarantine.
fn remove_old_generations(dir: &Path, number: u64, is_suspect: bool) -> Result<(), Fault> {
    let current_name = format!("gen-{number}");
    let quarantine = dir.join("quarantine");
    for (name, path) in files::list(&dir.join("sm"))? {
        if name == current_name || name == "CURRENT" {
            continue;
        }
        match generation_number(&name) {
            // A damaged generation is kept as evidence. Remains of an interrupted build
            // or of an install are not.
            Some(_) if is_suspect => files::rename(&path, &quarantine.join(&name))?,
            _ if path.is_dir() => {
                std::fs::remove_dir_all(&path).map_err(|e| Fault::io("remove folder", &path, e))?
            }
            _ => files::remove(&path)?,
        }
    }

    let mut quarantined = Vec::new();
    for (name, path) in files::list(&quarantine)? {
        if let Some(number) = generation_number(&name)
            && path.is_dir()
        {
            quarantined.push((number, path));
        }
    }
    quarantined.sort();
    let surplus = quarantined.len().saturating_sub(MAX_QUARANTINED_GENERATIONS);
    for (_, path) in quarantined.drain(..surplus) {
        tracing::warn!(path = %path.display(), "removing the oldest quarantined generation");
        std::fs::remove_dir_all(&path).map_err(|e| Fault::io("remove folder", &path, e))?;
    }
    Ok(())
}
