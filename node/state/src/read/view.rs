//! Read views: the ledger pinned at one checkpoint, for long queries. Entries are applied meanwhile.

use crate::recovery::load;
use crate::store::reader::CheckpointReader;
use crate::{Applied, State, StateSettings};
use host::fault::Fault;
use std::sync::Arc;

/// The memory for the records of a view. They are read in order, and each only once.
const READ_VIEW_MEMORY_BYTES: usize = 32 << 20;

/// The ledger as one checkpoint has it. Its records are read when they are needed, and the files of the
/// checkpoint stay on the disk until it is dropped.
pub struct ReadView {
    /// Its position.
    pub applied: Applied,
    ledger: Box<ledger::State>,
    settings: StateSettings,
}

impl ReadView {
    /// Reads some records, and then evicts them. If the disk is damaged, it poisons the state and panics.
    pub fn read<T>(&mut self, read: impl FnOnce(&ledger::State) -> T) -> T {
        let found = read(&self.ledger);
        self.settings.evict_until_fit(|evict| evict(&mut self.ledger));
        self.ledger.trim_fetched();
        found
    }
}

impl State {
    /// Writes a checkpoint, and returns a view of it without the stored answers to requests. Entries are
    /// applied meanwhile. Fails if the disk cannot be read or written, or its content is damaged.
    pub fn read_view(&self) -> Result<ReadView, Fault> {
        let inner = &self.inner;
        let mut writing = inner.writing.lock();
        if writing.is_closed {
            return Err(Fault::Stopped { reason: "the state has been closed".into() });
        }
        let applied = inner.checkpoint(&mut writing, None)?;
        let disk =
            Arc::new(CheckpointReader::pinned(writing.store.clone(), inner.poison.clone(), &inner.settings));
        drop(writing);

        // Only the tails of the tables are loaded now.
        let settings = StateSettings { memory_bytes: Some(READ_VIEW_MEMORY_BYTES), ..inner.settings.clone() };
        let load = || disk.store.mark_on_corruption(load::load_without_requests(&disk, &settings));
        let ledger = inner.poison.run("read state", &inner.dir, load)?;
        Ok(ReadView { applied, ledger, settings })
    }
}
