//! Builds snapshots of this node's state, and removes old and damaged ones.

use crate::inner::Inner;
use crate::snapshot::{self, Snapshot};
use crate::store::Store;
use crate::{Applied, State, files};
use host::fault::Fault;

impl State {
    /// The newest snapshot, if there is one.
    pub fn current_snapshot(&self) -> Result<Option<Snapshot>, Fault> {
        self.inner.poison.check()?;
        Ok(self.inner.snapshots.lock().first().cloned())
    }

    /// Takes a snapshot of the present state. Returns when it is durable. Entries are applied meanwhile.
    pub fn build_snapshot(&self) -> Result<Snapshot, Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        let applied = inner.checkpoint(&mut writing, None)?;
        if let Some(newest) = inner.snapshots.lock().first()
            && newest.applied == applied
        {
            return Ok(newest.clone());
        }

        let built = inner.add_snapshot(&writing.store, &applied)?;
        inner.poison.set_on_error(self.remove_obsolete_incoming(applied.index()))?;
        Ok(built)
    }

    /// Removes a damaged snapshot. If it is the newest, another one is taken first.
    pub(crate) fn replace_snapshot(&self, damaged: &Snapshot) -> Result<(), Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        let is_newest = inner.snapshots.lock().first().is_some_and(|newest| newest.id == damaged.id);
        if is_newest {
            let applied = inner.checkpoint(&mut writing, None)?;
            inner.add_snapshot(&writing.store, &applied)?;
        }

        let mut snapshots = inner.snapshots.lock();
        match snapshots.iter().position(|snapshot| snapshot.id == damaged.id) {
            // The new snapshot has the same id and has replaced it, or it is gone already.
            Some(0) | None => Ok(()),
            Some(position) => inner.poison.set_on_error(snapshots.remove(position).remove()),
        }
    }
}

impl Inner {
    /// Takes a snapshot of the last checkpoint in a store, and registers it. A failure poisons the state.
    fn add_snapshot(&self, store: &Store, applied: &Applied) -> Result<Snapshot, Fault> {
        let snapshot = self.poison.run("write snapshot", &self.dir, || self.take_snapshot(store, applied))?;
        self.register_snapshot(snapshot.clone())?;
        Ok(snapshot)
    }

    /// Takes a snapshot of the last checkpoint in a store.
    pub(super) fn take_snapshot(&self, store: &Store, applied: &Applied) -> Result<Snapshot, Fault> {
        let cluster = self.cluster().unwrap_or_default();
        snapshot::take(&self.snapshot_dir(), cluster, applied, &store.parts(), &self.settings.steps)
    }

    /// Makes a snapshot the newest one, and removes those that are no longer kept.
    pub(super) fn register_snapshot(&self, newest: Snapshot) -> Result<(), Fault> {
        let mut snapshots = self.snapshots.lock();
        snapshots.retain(|snapshot| snapshot.id != newest.id);
        snapshots.insert(0, newest);
        while snapshots.len() > self.settings.snapshots_kept.max(1)
            && let Some(oldest) = snapshots.pop()
        {
            self.poison.set_on_error(oldest.remove())?;
        }

        // A snapshot may have been removed while it was written into a single file. Then that file is left
        // over.
        for (name, path) in self.poison.set_on_error(files::list(&self.snapshot_dir()))? {
            let Some(id) = name.strip_suffix(".snap") else { continue };
            let is_kept = snapshots.iter().any(|snapshot| snapshot.id == id || snapshot.path == path);
            if !is_kept {
                self.poison.set_on_error(files::remove(&path))?;
            }
        }
        Ok(())
    }
}
