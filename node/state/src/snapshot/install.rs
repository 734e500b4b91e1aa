//! Installs a snapshot that another node has sent, and manages the files `snap/<id>.part` in which one
//! arrives.
//!
//! The snapshot becomes a new generation of the store. The install takes effect at the moment when `CURRENT`
//! names that generation.

use crate::inner::{CheckpointState, Inner, MemoryState};
use crate::recovery::{self, Generation};
use crate::snapshot::{self, Snapshot};
use crate::{State, files};
use host::fault::Fault;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;

/// The longest id of a snapshot that is used as the name of a file.
const MAX_ID_LEN: usize = 100;

impl State {
    /// Replaces the state by a received snapshot, and removes the received files.
    ///
    /// A single file is verified first. The parts in a folder were verified when they arrived. Nothing
    /// changes if the snapshot is damaged, belongs to another cluster, or is older than the state.
    pub fn install_snapshot(&self, path: &Path) -> Result<Snapshot, Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        let _applying = inner.applying.lock();
        inner.poison.check()?;

        let received = if path.is_dir() {
            snapshot::describe(path, inner.cluster())?
        } else {
            snapshot::verify(path, inner.cluster())?
        };
        inner.check_not_older(&received)?;
        inner.poison.run("install snapshot", &inner.dir, || inner.install_verified(path, &mut writing))
    }

    /// The file for a snapshot that is being received. It is always inside the snapshot folder, whatever the
    /// id.
    pub fn receive_path(&self, id: &str) -> PathBuf {
        let is_safe = (1..=MAX_ID_LEN).contains(&id.len())
            && id.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '-');
        let name = if is_safe { id.to_string() } else { blake3::hash(id.as_bytes()).to_hex().to_string() };
        self.inner.snapshot_dir().join(format!("{name}.part"))
    }

    /// Verifies a received snapshot, and returns its description. Nothing changes.
    pub fn verify_received(&self, path: &Path) -> Result<Snapshot, Fault> {
        snapshot::verify(path, self.inner.cluster())
    }

    /// Removes a received snapshot that is incomplete or damaged, so that it is sent again from
    /// the start. Only files of [`State::receive_path`] are removed.
    pub fn discard_received(&self, path: &Path) {
        if path.parent() != Some(&*self.inner.snapshot_dir()) || !is_received_file(path) {
            tracing::error!(path = %path.display(), "not a received snapshot: it is left alone");
            return;
        }
        // A failure poisons the state, because the transfer would resume with the bad file again and again.
        let _ = self.inner.poison.set_on_error(files::remove(path));
    }

    /// Removes all partly received snapshots except these.
    pub fn discard_received_except(&self, active: &[PathBuf]) {
        let Ok(entries) = std::fs::read_dir(self.inner.snapshot_dir()) else { return };
        for entry in entries.flatten() {
            let path = entry.path();
            if is_received_file(&path) && !active.contains(&path) {
                self.discard_received(&path);
            }
        }
    }
}

fn is_received_file(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "part")
}

impl Inner {
    /// Refuses a snapshot that is older than the state. At the same index, the digests must be the same.
    fn check_not_older(&self, snapshot: &Snapshot) -> Result<(), Fault> {
        let ours = self.memory.read().applied.clone();
        let index = snapshot.applied.index();
        let theirs = snapshot.applied.digest;
        if index < ours.index() {
            let what = format!("a snapshot at {index}, but entries up to {} are applied here", ours.index());
            let hint = "report this: a snapshot must be newer than the state that it replaces";
            return Err(Fault::corrupt(snapshot.path.display(), what, hint));
        }
        if index == ours.index() && theirs != ours.digest {
            return Err(Fault::Diverged { index, ours: ours.digest, theirs });
        }
        Ok(())
    }

    /// Installs a snapshot. The caller holds `writing` and `applying`.
    fn install_verified(&self, path: &Path, writing: &mut CheckpointState) -> Result<Snapshot, Fault> {
        let steps = &self.settings.steps;

        // Build a new generation beside the current one.
        let received = snapshot::open(path, self.cluster())?;
        let from = Some((received.head.applied, received.source));
        let generation =
            recovery::build_generation(&self.dir, from, Some(&writing.store), &self.settings, &self.poison)?;
        let applied = generation.manifest.applied.clone();
        steps.at("install loaded");

        // Keep a snapshot of it, from which a damaged generation can be rebuilt.
        let existing = self.snapshots.lock().iter().find(|snapshot| snapshot.applied == applied).cloned();
        let installed = match existing {
            Some(snapshot) => snapshot,
            None => self.take_snapshot(&generation.store, &applied)?,
        };
        steps.at("install snapshot kept");

        // If the node stops here, its next start finds that snapshot and resumes building the index keys.
        let Generation { store, manifest, ledger } = generation.open_or_build_keys(&self.settings)?;
        store.enable_peer_repair(&self.repairs);

        // Switch to the new generation, first on disk and then in memory.
        recovery::make_current(&self.dir, store.number)?;
        steps.at("install current");
        self.journal.mark_missing(applied.index())?;
        let mut memory = self.memory.write();
        *memory = MemoryState { ledger, applied: applied.clone() };
        self.rule_level.store(memory.ledger.rule_level(), Ordering::Release);
        self.applied.lock().clone_from(&applied);
        drop(memory);
        *self.store.write() = store.clone();
        let old_store = std::mem::replace(&mut writing.store, store);
        writing.manifest = manifest;

        // Remove the old generation. If this fails, the next start removes it.
        let old_dir = old_store.dir.clone();
        drop(old_store);
        if let Err(error) = std::fs::remove_dir_all(&old_dir) {
            tracing::warn!(path = %old_dir.display(), %error, "an old generation is not removed yet");
        }

        self.pending_transactions.store(0, Ordering::Relaxed);
        self.checkpoint_index.store(applied.index(), Ordering::Relaxed);
        self.remember_digest(applied.index(), applied.digest);
        self.register_snapshot(installed.clone())?;

        // Remove the received files.
        for (name, file) in files::list(&self.snapshot_dir())? {
            if name.ends_with(".part") {
                files::remove(&file)?;
            }
        }
        if path.is_dir() && path != installed.path {
            snapshot::remove_folder(path)?;
        }
        Ok(installed)
    }
}
