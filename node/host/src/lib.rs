//! Everything that a node needs from its machine: tasks, threads, random numbers and durable files.
//!
//! In production, these come from tokio and the operating system. In a simulation, they come from a
//! [`SimulatedMachine`]. Then a seed always gives the same run, a node can be stopped at any await,
//! and a crash loses everything that was not synced.
//!
//! A simulated machine has no threads, so blocking work is done at once. The machine is set while one of its
//! tasks is polled: see [`enter`]. Other modules cannot tell on which kind of machine they run.
//!
//! [`clock`] has the time of day. A [`fault`] is an error that stops the node, [`cause`] has the operator's
//! hint for each kind of error, and [`fatal`] collects the faults of all tasks.

pub mod cause;
pub mod clock;
mod disk;
pub mod fatal;
pub mod fault;
mod read;
mod stall;
mod task;
mod thread;

pub use disk::{
    KvChange, KvStore, KvVisitor, SyncCallback, discard_if_unreadable, file_id, is_same_file, open_kv_store,
    probe_files, sync_all, sync_data, sync_log,
};
pub use read::{
    FileReader, SECTOR_BYTES, has_unreadable_file, is_disk_error, is_unreadable, read, read_exact_at,
    read_file,
};
pub use stall::{DiskLock, run_blocking_in_place, wait_for_free_threads};
pub use task::{Task, TaskError, blocking, spawn};
pub use thread::{Worker, lower_priority, start_thread};

use crate::fault::Fault;
use futures::future::BoxFuture;
use std::cell::RefCell;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

/// A node's id: province code × 1 000 000 + incarnation.
pub type NodeId = u64;

/// A simulated machine.
pub trait SimulatedMachine: Send + Sync {
    /// Runs a task until it ends, is aborted, or the machine crashes. Returns its number.
    fn spawn(&self, task: BoxFuture<'static, ()>) -> u64;
    /// Drops a task.
    fn abort(&self, task: u64);
    /// Returns a random number.
    fn random(&self) -> u64;
    /// Identifies the disk. A copy of it has another id.
    fn disk_id(&self) -> u64;
    /// Fails if some of these bytes of a file cannot be read.
    fn read(&self, _path: &Path, _bytes: Range<u64>) -> io::Result<()> {
        Ok(())
    }
    /// True while the disk stalls for so long that every wait for a thread times out.
    fn stalls(&self) -> bool {
        false
    }
    /// Makes a file or the entries of a folder durable.
    fn sync(&self, path: &Path) -> io::Result<()>;
    /// Makes the current content of the log files in a folder durable after a while.
    fn sync_log(&self, folder: &Path, done: SyncCallback);
    /// Opens or creates the key-value store in a folder.
    fn open_kv_store(&self, folder: &Path) -> Result<Box<dyn KvStore>, Fault>;
}

thread_local! {
    static MACHINE: RefCell<Option<Arc<dyn SimulatedMachine>>> = const { RefCell::new(None) };
}

/// Sets the simulated machine of this thread until it is dropped.
pub struct MachineGuard {
    previous: Option<Arc<dyn SimulatedMachine>>,
}

/// Sets the simulated machine of this thread.
pub fn enter(machine: Arc<dyn SimulatedMachine>) -> MachineGuard {
    MachineGuard { previous: MACHINE.replace(Some(machine)) }
}

impl Drop for MachineGuard {
    fn drop(&mut self) {
        MACHINE.set(self.previous.take());
    }
}

/// The simulated machine of this thread. None in production.
fn current() -> Option<Arc<dyn SimulatedMachine>> {
    MACHINE.with_borrow(Clone::clone)
}

/// True on a simulated machine.
pub fn is_simulated() -> bool {
    current().is_some()
}

/// Returns a random number that is not used for security.
pub fn random() -> u64 {
    match current() {
        None => RandomState::new().hash_one(0u8),
        Some(machine) => machine.random(),
    }
}

/// Returns a random id that is not used for security.
pub fn random_id() -> [u8; 16] {
    (u128::from(random()) << 64 | u128::from(random())).to_be_bytes()
}
