//! Opens a state, whatever a crash, a bad disk or an operator has left.
//!
//! sled can return old data, lose keys or hang. So a thread of its own opens a generation and
//! reports progress. The generation is accepted only if the digests of all parts add up to its
//! manifest. Otherwise it is moved to `quarantine/`, and a new one is built from the newest snapshot.
//! The log then provides the rest.

use crate::disk::CheckpointReader;
use crate::manifest::Manifest;
use crate::poison::Poison;
use crate::snapshot::{self, Snapshot};
use crate::source::PartSource;
use crate::store::Store;
use crate::{Applied, StateSettings, Steps, files, indexes, load};
use platform::fault::Fault;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

/// The number of quarantined generations that are kept.
const MAX_QUARANTINED: usize = 4;
/// Time to wait for another process that is closing the database.
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);
/// sled reads its whole file before it shows progress. The time limit grows with this size.
const BYTES_PER_OPEN_TIMEOUT: u64 = 1 << 30;
const REBUILT: &str = "rebuilt from the newest snapshot and the log";

/// A state on disk, and the same state in memory.
pub(crate) struct Generation {
    pub(crate) store: Arc<Store>,
    pub(crate) manifest: Manifest,
    pub(crate) ledger: Box<ledger::State>,
}

impl Generation {
    /// Loads the state from a store, and verifies it.
    fn load(
        store: Arc<Store>,
        manifest: Manifest,
        settings: &StateSettings,
        poison: &Arc<Poison>,
        on_progress: &mut dyn FnMut(),
    ) -> Result<Generation, Fault> {
        let disk = Arc::new(CheckpointReader::latest(store.clone(), poison.clone()));
        let ledger = match store.keys.load(&manifest)? {
            true => load::lazily(&disk, settings, on_progress)?,
            false => load::with_keys(&disk, &manifest, settings, on_progress)?,
        };
        if ledger.digest != manifest.applied.digest {
            let index = manifest.applied.index();
            return Err(store.corrupt(format!("its ledger does not have the digest of index {index}")));
        }
        Ok(Generation { store, manifest, ledger })
    }
}

/// Opens the state in a data directory.
pub(crate) fn open(
    dir: &Path,
    settings: &StateSettings,
    poison: &Arc<Poison>,
    notes: &mut Vec<String>,
) -> Result<(Generation, Vec<Snapshot>), Fault> {
    for folder in ["snap", "sm", "quarantine"] {
        files::make_dir(&dir.join(folder))?;
    }
    let snapshots = snapshot::list(&dir.join("snap"), settings.cluster, notes)?;
    let current = read_current(dir)?;
    // Without CURRENT, a generation is either unfinished, or the file was lost.
    let is_suspect = matches!(current, Current::None);
    let verified = match current {
        Current::None => {
            if !snapshots.is_empty() {
                let sm = dir.join("sm");
                notes.push(format!("{}/ is gone: {REBUILT}", sm.display()));
            }
            None
        }
        Current::Damaged(what) => {
            notes.push(format!("{} {what}: {REBUILT}", dir.join("sm").join("CURRENT").display()));
            None
        }
        Current::Generation(number) => match open_with_watchdog(dir, number, settings, poison) {
            Ok(verified) => Some(verified),
            Err(RecoveryError::Fault(fault)) => return Err(fault),
            Err(RecoveryError::Rebuild(reason)) => {
                let folder = generation_dir(dir, number);
                notes.push(format!("{} is damaged ({reason}): {REBUILT}", folder.display()));
                None
            }
        },
    };
    let newest = snapshots.first();
    let stored = match (verified, newest) {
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
    for note in notes.iter() {
        tracing::error!(dir = %dir.display(), "{note}");
    }
    remove_old_generations(dir, stored.store.number, is_suspect || !notes.is_empty())?;
    Ok((stored, snapshots))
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
/// `older` is the store that it replaces.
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
        Some((applied, mut source)) => {
            let adopted = source.parts().map(|parts| store.adopt(parts, &applied, steps)).transpose()?;
            adopted.flatten().map_or_else(|| store.fill(&applied, |take| source.for_each(take), steps), Ok)?
        }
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

fn rebuild(
    dir: &Path,
    from: Option<&Snapshot>,
    settings: &StateSettings,
    poison: &Arc<Poison>,
) -> Result<Generation, Fault> {
    // A snapshot may share the damaged file. Linked into a new generation, it would only ask for the next rebuild.
    if let Some(snapshot) = from.filter(|snapshot| snapshot.has_pages()) {
        snapshot::verify(&snapshot.path, settings.cluster)?;
    }
    let from = from.map(|snapshot| snapshot::open(&snapshot.path, settings.cluster)).transpose()?;
    let from = from.map(|(head, source, _)| (head.applied, source));
    let stored = build_generation(dir, from, None, settings, poison)?;
    settings.steps.at("generation built");
    make_current(dir, stored.store.number)?;
    settings.steps.at("generation current");
    Ok(stored)
}

pub(crate) enum Current {
    None,
    Damaged(&'static str),
    Generation(u64),
}

pub(crate) fn read_current(dir: &Path) -> Result<Current, Fault> {
    let Some(bytes) = files::read(&dir.join("sm").join("CURRENT"))? else {
        return Ok(Current::None);
    };
    let text = String::from_utf8_lossy(&bytes);
    let Some((name, crc)) = text.strip_suffix('\n').and_then(|line| line.split_once(' ')) else {
        return Ok(Current::Damaged("is not one line"));
    };
    let Some(number) =
        generation_number(name).filter(|_| format!("{:08x}", crc32fast::hash(name.as_bytes())) == crc)
    else {
        return Ok(Current::Damaged("has a wrong checksum"));
    };
    if !generation_dir(dir, number).is_dir() {
        return Ok(Current::Damaged("names a generation that is gone"));
    }
    Ok(Current::Generation(number))
}

fn generation_number(name: &str) -> Option<u64> {
    name.strip_prefix("gen-")?.split('.').next()?.parse().ok()
}

/// The reason for which a generation is not used.
enum RecoveryError {
    /// The data may be fine, but the node cannot continue.
    Fault(Fault),
    Rebuild(String),
}

/// Opens a generation in a thread of its own, and verifies its digests. Gives up if the thread
/// makes no progress.
fn open_with_watchdog(
    dir: &Path,
    number: u64,
    settings: &StateSettings,
    poison: &Arc<Poison>,
) -> Result<Generation, RecoveryError> {
    let folder = generation_dir(dir, number);
    let progress = Arc::new(AtomicU64::new(0));
    let opened = {
        let folder = folder.clone();
        let progress = progress.clone();
        let settings = settings.clone();
        let poison = poison.clone();
        platform::start_thread("open-state", move || {
            open_generation(&folder, number, &settings, &poison, &progress)
        })
    };
    let opened = opened.map_err(|e| RecoveryError::Fault(Fault::io("start thread", &folder, e)))?;
    let timeout = settings.open_timeout
        * (1 + (files::tree_bytes(&folder.join("index")) / BYTES_PER_OPEN_TIMEOUT) as u32);
    let mut seen = 0;
    let mut last_progress = Instant::now();
    loop {
        match opened.recv_timeout(Duration::from_millis(200)) {
            Ok(result) => return result,
            Err(RecvTimeoutError::Disconnected) => {
                return Err(RecoveryError::Rebuild("sled panicked".into()));
            }
            Err(RecvTimeoutError::Timeout) => {
                let now = progress.load(Ordering::Relaxed);
                if now != seen {
                    seen = now;
                    last_progress = Instant::now();
                } else if last_progress.elapsed() > timeout {
                    return Err(RecoveryError::Rebuild(format!("no progress for {} s", timeout.as_secs())));
                }
            }
        }
    }
}

fn open_generation(
    folder: &Path,
    number: u64,
    settings: &StateSettings,
    poison: &Arc<Poison>,
    progress: &Arc<AtomicU64>,
) -> Result<Generation, RecoveryError> {
    let classify = |fault: Fault| match fault {
        Fault::Outdated { .. } => RecoveryError::Fault(fault),
        damage => RecoveryError::Rebuild(damage.to_string()),
    };
    let mut on_progress = || {
        progress.fetch_add(1, Ordering::Relaxed);
    };
    let started = Instant::now();
    let store = loop {
        match Store::open(folder, number, settings.store_cache_bytes) {
            Ok(store) => break store,
            Err(fault) if Store::is_busy(&fault) && started.elapsed() < BUSY_TIMEOUT => {
                on_progress();
                std::thread::sleep(Duration::from_millis(50));
            }
            Err(fault) if Store::is_busy(&fault) => return Err(RecoveryError::Fault(fault)),
            Err(fault) => return Err(classify(fault)),
        }
    };
    if store.is_marked_damaged() {
        return Err(RecoveryError::Rebuild("a part could not be read".into()));
    }
    let progress = progress.clone();
    let outer_steps = settings.steps.clone();
    let steps = Steps::new(move |step| {
        progress.fetch_add(1, Ordering::Relaxed);
        outer_steps.at(step);
    });
    let manifest = store.recover(&steps).map_err(classify)?;
    Generation::load(
        store.into(),
        manifest,
        &StateSettings { steps, ..settings.clone() },
        poison,
        &mut on_progress,
    )
    .map_err(classify)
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
    let folder =
        |(name, path): (String, PathBuf)| Some((generation_number(&name).filter(|_| path.is_dir())?, path));
    let mut quarantined: Vec<(u64, PathBuf)> =
        files::list(&quarantine)?.into_iter().filter_map(folder).collect();
    quarantined.sort();
    let surplus = quarantined.len().saturating_sub(MAX_QUARANTINED);
    for (_, path) in quarantined.drain(..surplus) {
        tracing::warn!(path = %path.display(), "removing the oldest quarantined generation");
        std::fs::remove_dir_all(&path).map_err(|e| Fault::io("remove folder", &path, e))?;
    }
    Ok(())
}
