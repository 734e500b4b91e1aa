//! Opens a generation, and distinguishes corrupt files from a stalled disk.
//!
//! sled may hang or panic on damaged files, but also on a failed sync or a stalled read. So a hang or panic
//! alone does not prove damage: the node exits, and tries again. A generation counts as corrupt only if
//! opening it gets stuck twice in a row, each time while its files can be read and synced.

use super::{Generation, generation_dir};
use crate::poison::Poison;
use crate::store::Store;
use crate::{StateSettings, Steps, files};
use host::fault::Fault;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

/// The longest wait for another process that is closing sled.
const BUSY_TIMEOUT: Duration = Duration::from_secs(10);
const BUSY_RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// The interval at which the watchdog looks for progress.
const WATCHDOG_INTERVAL: Duration = Duration::from_millis(200);
/// sled reads all its files before it shows progress. So the watchdog adds one timeout for every this many
/// bytes.
const BYTES_PER_OPEN_TIMEOUT: u64 = 1 << 30;
/// The time within which a healthy disk must read and sync all files of a generation.
const DISK_PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// A marker file in a generation: the last attempt to open it got stuck although the disk worked.
const STUCK: &str = "STUCK";

/// The reason for which a generation is not used.
pub(super) enum RecoveryError {
    /// The data may be fine, but the node cannot continue.
    Fault(Fault),
    /// The generation is damaged for this reason, and must be rebuilt.
    Rebuild(String),
}

impl From<Fault> for RecoveryError {
    fn from(fault: Fault) -> RecoveryError {
        if fault.is_transient_io() || fault.is_panic() || matches!(fault, Fault::Outdated { .. }) {
            RecoveryError::Fault(fault)
        } else {
            RecoveryError::Rebuild(fault.to_string())
        }
    }
}

type OpenResult = Result<Generation, RecoveryError>;

/// Opens a generation, verifies its digests, and builds its indexes if it lacks them. Building them has no
/// timeout.
pub(super) fn open(dir: &Path, number: u64, settings: &StateSettings, poison: &Arc<Poison>) -> OpenResult {
    let folder = generation_dir(dir, number);
    let mark = folder.join(STUCK);
    let generation = loop {
        let attempt = OpenAttempt::start(&folder, number, settings, poison)?;
        let stuck = match attempt.wait(&folder, settings) {
            Ok(opened) => break opened?,
            Err(stuck) => stuck,
        };
        // A record that cannot be read unwinds the thread, too.
        poison.check()?;
        let steps = attempt.progress.load(Ordering::Relaxed);
        let disk_works = is_disk_responsive(&folder);
        if let Ok(late) = attempt.result.recv_timeout(WATCHDOG_INTERVAL) {
            break late?;
        }
        let what = match stuck {
            RecvTimeoutError::Timeout => "it makes no progress",
            RecvTimeoutError::Disconnected => "its thread has ended without a result",
        };
        let try_again = Fault::io("open state", &folder, io::Error::new(io::ErrorKind::TimedOut, what));
        if !disk_works || attempt.progress.load(Ordering::Relaxed) != steps {
            return Err(RecoveryError::Fault(try_again));
        }
        if mark.exists() {
            return Err(RecoveryError::Rebuild(format!("{what}, for the second time")));
        }
        files::replace(&mark, b"").map_err(RecoveryError::Fault)?;
        // A thread that hangs keeps sled's lock until the process ends.
        if stuck == RecvTimeoutError::Timeout {
            return Err(RecoveryError::Fault(try_again));
        }
    };
    if mark.exists() {
        files::remove(&mark).map_err(RecoveryError::Fault)?;
    }
    Ok(generation.open_or_build_keys(settings)?)
}

/// True if the files of a generation can be read and synced within `DISK_PROBE_TIMEOUT`.
fn is_disk_responsive(folder: &Path) -> bool {
    let folder = folder.to_owned();
    let probe = host::start_thread("probe-disk", move || host::probe_files(&folder));
    probe.is_ok_and(|probe| matches!(probe.recv_timeout(DISK_PROBE_TIMEOUT), Ok(Ok(()))))
}

/// A thread that opens a generation.
struct OpenAttempt {
    result: Receiver<OpenResult>,
    /// The number of its steps so far.
    progress: Arc<AtomicU64>,
}

impl OpenAttempt {
    fn start(
        folder: &Path,
        number: u64,
        settings: &StateSettings,
        poison: &Arc<Poison>,
    ) -> Result<OpenAttempt, RecoveryError> {
        let progress = Arc::new(AtomicU64::new(0));
        let work = {
            let folder = folder.to_owned();
            let progress = progress.clone();
            let settings = settings.clone();
            let poison = poison.clone();
            move || open_generation(&folder, number, &settings, &poison, &progress)
        };
        let result = host::start_thread("open-state", work)
            .map_err(|error| RecoveryError::Fault(Fault::io("start thread", folder, error)))?;
        Ok(OpenAttempt { result, progress })
    }

    /// Waits for the result, as long as the thread lives and makes progress.
    fn wait(&self, folder: &Path, settings: &StateSettings) -> Result<OpenResult, RecvTimeoutError> {
        let sled_bytes = files::dir_size(&folder.join("index"));
        let timeout = settings.open_timeout * (1 + (sled_bytes / BYTES_PER_OPEN_TIMEOUT) as u32);
        let mut seen_steps = 0;
        let mut last_progress = Instant::now();
        loop {
            let received = self.result.recv_timeout(WATCHDOG_INTERVAL);
            let steps = self.progress.load(Ordering::Relaxed);
            if steps != seen_steps {
                seen_steps = steps;
                last_progress = Instant::now();
            }
            if !matches!(received, Err(RecvTimeoutError::Timeout)) || last_progress.elapsed() > timeout {
                return received;
            }
        }
    }
}

/// Opens a generation without its keys, and counts each step in `progress`.
fn open_generation(
    folder: &Path,
    number: u64,
    settings: &StateSettings,
    poison: &Arc<Poison>,
    progress: &Arc<AtomicU64>,
) -> OpenResult {
    let mut on_progress = || {
        progress.fetch_add(1, Ordering::Relaxed);
    };
    let started = Instant::now();
    let store = loop {
        match Store::open(folder, number, settings.store_cache_bytes) {
            Ok(store) => break store,
            Err(fault) if Store::is_busy(&fault) && started.elapsed() < BUSY_TIMEOUT => {
                on_progress();
                std::thread::sleep(BUSY_RETRY_INTERVAL);
            }
            Err(fault) if Store::is_busy(&fault) => return Err(RecoveryError::Fault(fault)),
            Err(fault) => return Err(fault.into()),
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
    let manifest = store.recover(&steps)?;
    let settings = StateSettings { steps, ..settings.clone() };
    Ok(Generation::load(store.into(), manifest, &settings, poison, &mut on_progress)?)
}
