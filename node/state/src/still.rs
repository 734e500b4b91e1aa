//! A view of the ledger that stays at one index, for long queries. The node goes on meanwhile.

use crate::disk::Disk;
use crate::{Applied, State, StateSettings, load};
use platform::fault::Fault;
use std::sync::Arc;

/// The memory for the records of a view. They are read in order, and each only once.
const STILL_BYTES: usize = 32 << 20;

/// The ledger as one checkpoint has it. Its records are read when they are needed, and the files of the checkpoint
/// stay on the disk until it is dropped.
pub struct Still {
    /// Its position.
    pub applied: Applied,
    ledger: Box<ledger::State>,
    settings: StateSettings,
}

impl Still {
    /// Reads some records, and then lets them leave memory. Panics if the disk is damaged, which ends the state.
    pub fn read<T>(&mut self, read: impl FnOnce(&ledger::State) -> T) -> T {
        let found = read(&self.ledger);
        self.settings.make_room(&mut self.ledger);
        self.ledger.settle();
        found
    }
}

impl State {
    /// Writes a checkpoint, and returns a view of it. Entries are applied meanwhile. Fails if the disk cannot be read or
    /// written, or its content is damaged.
    pub fn still(&self) -> Result<Still, Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        if writing.closed {
            return Err(Fault::Stopped { reason: "the state has been closed".into() });
        }
        let applied = inner.checkpoint(&mut writing, None)?;
        let disk = Arc::new(Disk::as_now(writing.store.clone(), inner.poison.clone()));
        drop(writing);
        let settings = StateSettings { memory_bytes: Some(STILL_BYTES), ..inner.settings.clone() };
        let load = || disk.store.noting_damage(load::lazily(&disk, &settings, &mut || {}));
        let ledger = inner.poison.attempt("read state", &inner.dir, load)?;
        Ok(Still { applied, ledger, settings })
    }
}
