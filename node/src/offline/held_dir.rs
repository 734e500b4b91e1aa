//! The data directory of a running node.

use super::data_dir::DataDir;
use parking_lot::Mutex;
use std::sync::Arc;

/// A data directory that several tasks use, until the node stops and releases its lock.
#[derive(Clone)]
pub(crate) struct SharedDataDir(Arc<Mutex<Option<DataDir>>>);

impl SharedDataDir {
    pub fn new(data_dir: DataDir) -> SharedDataDir {
        SharedDataDir(Arc::new(Mutex::new(Some(data_dir))))
    }

    /// Works with the directory, which is not released meanwhile. None if the node has stopped.
    pub fn with<T>(&self, work: impl FnOnce(&DataDir) -> T) -> Option<T> {
        self.0.lock().as_ref().map(work)
    }

    /// True until a node whose data directory is a copy has caught up.
    pub fn is_copy(&self) -> bool {
        self.with(DataDir::is_copy).unwrap_or(false)
    }

    /// Takes the directory from the tasks. Dropping it releases the lock.
    pub fn release(&self) -> Option<DataDir> {
        self.0.lock().take()
    }
}
