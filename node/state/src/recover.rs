//! Opens a state, whatever a crash, a bad disk or an operator has left.
//!
//! sled can return old data, lose keys or hang. So a thread of its own opens a generation and
//! reports progress. The generation is accepted only if the digests of all parts add up to its
//! manifest. Otherwise it is moved to `quarantine/`, and a new one is built from the newest snapshot.
//! The log then provides the rest.

use crate::disk::Disk;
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
const QUARANTINE_MOST: usize = 4;
/// Time to wait for another process that is closing the database.
const BUSY_WAIT: Duration = Duration::from_secs(10);
/// sled reads its whole file before it shows progress. The time limit grows with this size.
const BYTES_PER_STALL: u64 = 1 << 30;
const REBUILT: &str = "rebuilt from the newest snapshot and the log";

/// A state on disk, and the same state in memory.
pub(crate) struct Stored {
    pub(crate) store: Arc<Store>,
    pub(crate) manifest: Manifest,
    pub(crate) ledger: Box<ledger::State>,
}

impl Stored {
    /// Loads the state from a store, and verifies it.
    fn load(
        store: Arc<Store>,
        manifest: Manifest,
        settings: &StateSettings,
        poison: &Arc<Poison>,
        step: &mut dyn FnMut(),
    ) -> Result<Stored, Fault> {
        let disk = Arc::new(Disk::new(store.clone(), poison.clone()));
        let ledger = match store.keys.load(&manifest)? {
            true => load::lazily(&disk, settings, step)?,
            false => load::with_keys(&disk, &manifest, settings, step)?,
        };
        if ledger.root != manifest.applied.digest {
            let index = manifest.applied.index();
            return Err(store.corrupt(format!("its ledger does not have the digest of index {index}")));
        }
        Ok(Stored { store, manifest, ledger })
    }
}

/// Opens the state in a data directory.
pub(crate) fn open(
    dir: &Path,
    settings: &StateSettings,
    poison: &Arc<Poison>,
    notes: &mut Vec<String>,
) -> Result<(Stored, Vec<Snapshot>), Fault> {
    for folder in ["snap", "sm", "quarantine"] {
        files::make_dir(&dir.join(folder))?;
    }
    let snapshots = snapshot::list(&dir.join("snap"), settings.cluster, notes)?;
    let current = current(dir)?;
    // Without CURRENT, a generation is either unfinished, or the file was lost.
    let is_suspect = matches!(current, Current::None);
    let kept = match current {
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
        Current::Generation(number) => match verify(dir, number, settings, poison) {
            Ok(kept) => Some(kept),
            Err(RecoveryError::Fault(fault)) => return Err(fault),
            Err(RecoveryError::Rebuild(why)) => {
                let place = generation_dir(dir, number);
                notes.push(format!("{} is damaged ({why}): {REBUILT}", place.display()));
                None
            }
        },
    };
    let newest = snapshots.first();
    let stored = match (kept, newest) {
        (Some(older), Some(newest)) if older.manifest.applied.index() < newest.applied.index() => {
            // Either an install was interrupted, or sled returned old data. The log may
            // have been purged up to the snapshot.
            let index = older.manifest.applied.index();
            let newer = newest.applied.index();
            let place = older.store.dir.display();
            let snapshot = newest.path.display();
            notes.push(format!(
                "{place} stands at {index} and {snapshot} at {newer}: rebuilt from the snapshot"
            ));
            drop(older);
            build(dir, Some(newest), settings, poison)?
        }
        (Some(kept), _) => kept,
        (None, newest) => build(dir, newest, settings, poison)?,
    };
    for note in notes.iter() {
        tracing::error!(dir = %dir.display(), "{note}");
    }
    tidy(dir, stored.store.number, is_suspect || !notes.is_empty())?;
    Ok((stored, snapshots))
}

/// The folder of a generation.
pub(crate) fn generation_dir(dir: &Path, number: u64) -> PathBuf {
    dir.join("sm").join(format!("gen-{number}"))
}

/// A number that no generation has ever had, including quarantined ones. sled must not see the same
/// path twice.
pub(crate) fn next_number(dir: &Path) -> Result<u64, Fault> {
    let mut highest = 0;
    for folder in ["sm", "quarantine"] {
        for (name, _) in files::list(&dir.join(folder))? {
            highest = highest.max(number_of(&name).unwrap_or(0));
        }
    }
    Ok(highest + 1)
}

/// Builds a new generation from the parts of a state, or an empty one. It is durable, but not current yet.
/// `older` is the store that it replaces.
pub(crate) fn generation(
    dir: &Path,
    from: Option<(Applied, PartSource)>,
    older: Option<&Arc<Store>>,
    settings: &StateSettings,
    poison: &Arc<Poison>,
) -> Result<Stored, Fault> {
    let number = next_number(dir)?;
    let place = generation_dir(dir, number);
    files::make_dir(&place)?;
    let store = Arc::new(Store::open(&place, number, settings.store_cache_bytes)?);
    let steps = &settings.steps;
    let manifest = match from {
        Some((applied, mut source)) => {
            let adopted = source.parts().map(|parts| store.adopt(parts, &applied, steps)).transpose()?;
            adopted.flatten().map_or_else(|| store.fill(&applied, |take| source.each(take), steps), Ok)?
        }
        None => {
            let mut checkpoint = store.begin(&Manifest::default(), &Applied::default())?;
            checkpoint.parts(ledger::State::new().parts(), None, steps)?;
            checkpoint.end(steps)?
        }
    };
    if let Some(older) = older {
        indexes::take_over(older, &store, &manifest, steps);
    }
    Stored::load(store, manifest, settings, poison, &mut || {})
}

/// Makes a generation the current one. This is the moment at which a rebuild or an install takes effect.
pub(crate) fn make_current(dir: &Path, number: u64) -> Result<(), Fault> {
    let name = format!("gen-{number}");
    let text = format!("{name} {:08x}\n", crc32fast::hash(name.as_bytes()));
    files::replace(&dir.join("sm").join("CURRENT"), text.as_bytes())
}

fn build(
    dir: &Path,
    from: Option<&Snapshot>,
    settings: &StateSettings,
    poison: &Arc<Poison>,
) -> Result<Stored, Fault> {
    // A snapshot may share the damaged file. Linked into a new generation, it would only ask for the next rebuild.
    if let Some(snapshot) = from.filter(|snapshot| snapshot.has_pages()) {
        snapshot::verify(&snapshot.path, settings.cluster)?;
    }
    let from = from.map(|snapshot| snapshot::open(&snapshot.path, settings.cluster)).transpose()?;
    let from = from.map(|(head, source, _)| (head.applied, source));
    let stored = generation(dir, from, None, settings, poison)?;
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

pub(crate) fn current(dir: &Path) -> Result<Current, Fault> {
    let Some(bytes) = files::read(&dir.join("sm").join("CURRENT"))? else {
        return Ok(Current::None);
    };
    let text = String::from_utf8_lossy(&bytes);
    let Some((name, crc)) = text.strip_suffix('\n').and_then(|line| line.split_once(' ')) else {
        return Ok(Current::Damaged("is not one line"));
    };
    let Some(number) = number_of(name).filter(|_| format!("{:08x}", crc32fast::hash(name.as_bytes())) == crc)
    else {
        return Ok(Current::Damaged("has a wrong checksum"));
    };
    if !generation_dir(dir, number).is_dir() {
        return Ok(Current::Damaged("names a generation that is gone"));
    }
    Ok(Current::Generation(number))
}

fn number_of(name: &str) -> Option<u64> {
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
fn verify(
    dir: &Path,
    number: u64,
    settings: &StateSettings,
    poison: &Arc<Poison>,
) -> Result<Stored, RecoveryError> {
    let place = generation_dir(dir, number);
    let progress = Arc::new(AtomicU64::new(0));
    let opened = {
        let place = place.clone();
        let progress = progress.clone();
        let settings = settings.clone();
        let poison = poison.clone();
        platform::start_thread("open-state", move || {
            open_generation(&place, number, &settings, &poison, &progress)
        })
    };
    let opened = opened.map_err(|e| RecoveryError::Fault(Fault::io("start thread", &place, e)))?;
    let limit =
        settings.open_stall * (1 + (files::tree_bytes(&place.join("index")) / BYTES_PER_STALL) as u32);
    let mut seen = 0;
    let mut moved = Instant::now();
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
                    moved = Instant::now();
                } else if moved.elapsed() > limit {
                    return Err(RecoveryError::Rebuild(format!("no progress for {} s", limit.as_secs())));
                }
            }
        }
    }
}

fn open_generation(
    place: &Path,
    number: u64,
    settings: &StateSettings,
    poison: &Arc<Poison>,
    progress: &Arc<AtomicU64>,
) -> Result<Stored, RecoveryError> {
    let rebuild = |fault: Fault| match fault {
        Fault::Outdated { .. } => RecoveryError::Fault(fault),
        damage => RecoveryError::Rebuild(damage.to_string()),
    };
    let mut step = || {
        progress.fetch_add(1, Ordering::Relaxed);
    };
    let started = Instant::now();
    let store = loop {
        match Store::open(place, number, settings.store_cache_bytes) {
            Ok(store) => break store,
            Err(fault) if Store::is_busy(&fault) && started.elapsed() < BUSY_WAIT => {
                step();
                std::thread::sleep(Duration::from_millis(50));
            }
            Err(fault) if Store::is_busy(&fault) => return Err(RecoveryError::Fault(fault)),
            Err(fault) => return Err(rebuild(fault)),
        }
    };
    if store.is_condemned() {
        return Err(RecoveryError::Rebuild("a part could not be read".into()));
    }
    let progress = progress.clone();
    let told = settings.steps.clone();
    let steps = Steps::new(move |step| {
        progress.fetch_add(1, Ordering::Relaxed);
        told.at(step);
    });
    let manifest = store.recover(&steps).map_err(rebuild)?;
    Stored::load(store.into(), manifest, &StateSettings { steps, ..settings.clone() }, poison, &mut step)
        .map_err(rebuild)
}

/// Removes all generations but the current one, and old ones from the quarantine.
fn tidy(dir: &Path, number: u64, is_suspect: bool) -> Result<(), Fault> {
    let keep = format!("gen-{number}");
    let quarantine = dir.join("quarantine");
    for (name, path) in files::list(&dir.join("sm"))? {
        if name == keep || name == "CURRENT" {
            continue;
        }
        match number_of(&name) {
            // A damaged generation is kept as evidence. Remains of an interrupted build
            // or of an install are not.
            Some(_) if is_suspect => files::rename(&path, &quarantine.join(&name))?,
            _ if path.is_dir() => {
                std::fs::remove_dir_all(&path).map_err(|e| Fault::io("remove folder", &path, e))?
            }
            _ => files::remove(&path)?,
        }
    }
    let folder = |(name, path): (String, PathBuf)| Some((number_of(&name).filter(|_| path.is_dir())?, path));
    let mut kept: Vec<(u64, PathBuf)> = files::list(&quarantine)?.into_iter().filter_map(folder).collect();
    kept.sort();
    let surplus = kept.len().saturating_sub(QUARANTINE_MOST);
    for (_, path) in kept.drain(..surplus) {
        tracing::warn!(path = %path.display(), "removing the oldest quarantined generation");
        std::fs::remove_dir_all(&path).map_err(|e| Fault::io("remove folder", &path, e))?;
    }
    Ok(())
}
