//! Everything that a node needs from its machine: tasks, threads, random numbers and durable files.
//!
//! In production, these come from tokio and the operating system. In a simulation, they come from a
//! [`SimulatedMachine`]. Then a seed always gives the same run, a node can be stopped at any await,
//! and a crash loses everything that was not synced.
//!
//! A simulated machine has no threads, so blocking work is done at once. The machine is set while one of its
//! tasks is polled: see [`enter`]. Other modules cannot tell on which kind of machine they run.
//!
//! [`clock`] has the time of day. A [`fault`] is an error that stops the node, [`cause`] has the next step for each
//! kind of trouble, and [`fatal`] collects the faults of all tasks.

pub mod cause;
pub mod clock;
pub mod fatal;
pub mod fault;
mod opaque;

pub use opaque::Opaque;

use crate::fault::Fault;
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use rustix::fs::{AtFlags, StatxFlags, statx};
use std::any::Any;
use std::cell::RefCell;
use std::fmt;
use std::fs::File;
use std::future::Future;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, channel, sync_channel};
use std::task::{Context, Poll};
use std::thread;
use std::time::Duration;
use tokio::sync::oneshot;

/// A node's id: province code × 1 000 000 + incarnation.
pub type NodeId = u64;

/// Called when data is durable, or when syncing it has failed.
pub type SyncCallback = Box<dyn FnOnce(io::Result<()>) + Send + Sync>;

/// A change of a [`KvStore`]: a key with its new value, or without one to remove it.
pub type KvChange = (Vec<u8>, Option<Vec<u8>>);

/// Receives a key and its value.
pub type KvVisitor<'a> = &'a mut dyn FnMut(&[u8], &[u8]) -> Result<(), Fault>;

/// Values by key, on disk.
pub trait KvStore: Send + Sync {
    /// Returns a value.
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault>;
    /// Makes changes. They are durable after the next sync.
    fn write_batch(&self, changes: Vec<KvChange>) -> Result<(), Fault>;
    /// Passes on all rows with `from <= key < until`, in the order of their keys.
    fn scan(&self, from: &[u8], until: &[u8], visit: KvVisitor<'_>) -> Result<(), Fault>;
    /// Makes all changes durable.
    fn sync(&self) -> Result<(), Fault>;
}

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
    /// Makes a file or the entries of a folder durable.
    fn sync(&self, path: &Path) -> io::Result<()>;
    /// Makes the current content of the log files in a folder durable after a while.
    fn sync_log(&self, folder: &Path, done: SyncCallback);
    /// Opens or creates the table in a folder.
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

/// A running task. Dropping this does not stop it.
pub struct Task<T>(TaskKind<T>);

enum TaskKind<T> {
    Tokio(tokio::task::JoinHandle<T>),
    Simulated {
        machine: Arc<dyn SimulatedMachine>,
        number: u64,
        receiver: oneshot::Receiver<Result<T, TaskError>>,
    },
}

/// The error of a task that ended without a result.
#[derive(Debug, thiserror::Error)]
#[error("{}", panic.as_deref().unwrap_or("the task was aborted"))]
pub struct TaskError {
    panic: Option<String>,
}

impl TaskError {
    /// True if the task panicked.
    pub fn is_panic(&self) -> bool {
        self.panic.is_some()
    }

    pub fn panicked(panic: &(dyn Any + Send)) -> TaskError {
        let message = panic.downcast_ref::<&str>().copied();
        let message = message.or_else(|| panic.downcast_ref::<String>().map(String::as_str));
        TaskError { panic: Some(format!("it panicked: {}", message.unwrap_or("without words"))) }
    }
}

impl From<tokio::task::JoinError> for TaskError {
    fn from(error: tokio::task::JoinError) -> TaskError {
        TaskError { panic: error.is_panic().then(|| error.to_string()) }
    }
}

impl From<TaskError> for io::Error {
    fn from(error: TaskError) -> io::Error {
        io::Error::other(error)
    }
}

impl From<TaskError> for Fault {
    fn from(error: TaskError) -> Fault {
        Fault::Stopped { reason: error.to_string() }
    }
}

impl<T> Task<T> {
    /// Stops the task at its next await.
    pub fn abort(&self) {
        match &self.0 {
            TaskKind::Tokio(handle) => handle.abort(),
            TaskKind::Simulated { machine, number, .. } => machine.abort(*number),
        }
    }
}

impl<T> Future for Task<T> {
    type Output = Result<T, TaskError>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        match &mut self.0 {
            TaskKind::Tokio(handle) => Pin::new(handle).poll(cx).map_err(TaskError::from),
            TaskKind::Simulated { receiver, .. } => {
                Pin::new(receiver).poll(cx).map(|ended| ended.unwrap_or(Err(TaskError { panic: None })))
            }
        }
    }
}

impl<T> fmt::Debug for Task<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Task")
    }
}

/// Starts a task.
pub fn spawn<T: Send + 'static>(task: impl Future<Output = T> + Send + 'static) -> Task<T> {
    // tokio's code for a task is compiled once for each type. Boxed tasks have few types.
    let task = task.boxed();
    match current() {
        None => Task(TaskKind::Tokio(tokio::spawn(task))),
        Some(machine) => spawn_simulated(machine, task),
    }
}

fn spawn_simulated<T: Send + 'static>(
    machine: Arc<dyn SimulatedMachine>,
    task: BoxFuture<'static, T>,
) -> Task<T> {
    let (sender, receiver) = oneshot::channel();
    let task = AssertUnwindSafe(task).catch_unwind().map(|result| {
        // The result may not be needed.
        sender.send(result.map_err(|panic| TaskError::panicked(&*panic))).ok();
    });
    let number = machine.spawn(task.boxed());
    Task(TaskKind::Simulated { machine, number, receiver })
}

/// Runs blocking work outside of the runtime's threads.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, TaskError> {
    // Boxed for the same reason as tasks.
    let work: Box<dyn FnOnce() -> T + Send> = Box::new(work);
    if current().is_some() {
        return catch_unwind(AssertUnwindSafe(work)).map_err(|panic| TaskError::panicked(&*panic));
    }
    tokio::task::spawn_blocking(work).await.map_err(TaskError::from)
}

/// Starts work in a thread of its own, for a caller that may stop waiting for the result. If the work
/// panics, there is no result.
pub fn start_thread<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<Receiver<T>> {
    let (sender, result) = channel();
    let work = move || {
        // The caller may have stopped waiting.
        sender.send(work()).ok();
    };
    match current() {
        None => drop(thread::Builder::new().name(name.into()).spawn(work)?),
        Some(_) => work(),
    }
    Ok(result)
}

/// Carries out orders one after another, in a thread of its own. On a simulated machine, an order is
/// carried out while it is sent.
pub struct Worker<T>(WorkerKind<T>);

enum WorkerKind<T> {
    Thread(SyncSender<T>),
    /// None after the work has ended.
    Simulated(Mutex<Option<Work<T>>>),
}

/// Carries out an order. Returns false if it was the last one.
type Work<T> = Box<dyn FnMut(T) -> bool + Send>;

impl<T: Send + 'static> Worker<T> {
    /// Starts a worker for which this many orders may wait. It ends when `work` returns false, or
    /// after the last order once this is dropped.
    pub fn start(
        name: &str,
        capacity: usize,
        mut work: impl FnMut(T) -> bool + Send + 'static,
    ) -> io::Result<Worker<T>> {
        if current().is_some() {
            return Ok(Worker(WorkerKind::Simulated(Mutex::new(Some(Box::new(work))))));
        }
        let (sender, queue) = sync_channel(capacity);
        thread::Builder::new().name(name.into()).spawn(move || while queue.recv().is_ok_and(&mut work) {})?;
        Ok(Worker(WorkerKind::Thread(sender)))
    }

    /// Sends an order. Waits while too many others do. Returns false if the worker has ended.
    pub fn send(&self, message: T) -> bool {
        match &self.0 {
            WorkerKind::Thread(queue) => queue.send(message).is_ok(),
            WorkerKind::Simulated(work) => {
                let mut work = work.lock();
                let is_running = work.as_mut().is_some_and(|work| work(message));
                if !is_running {
                    *work = None;
                }
                is_running
            }
        }
    }

    /// Sends an order unless too many others wait. Returns false if the worker has ended.
    pub fn try_send(&self, message: T) -> bool {
        match &self.0 {
            WorkerKind::Thread(queue) => {
                !matches!(queue.try_send(message), Err(TrySendError::Disconnected(_)))
            }
            WorkerKind::Simulated(_) => self.send(message),
        }
    }
}

/// Gives this thread the lowest priority, for work that can wait.
pub fn lower_priority() {
    // Linux sets the priority of a thread, not of the process. Without it, the work is only less polite.
    if current().is_none()
        && let Err(error) = rustix::process::setpriority_process(Some(rustix::thread::gettid()), 19)
    {
        tracing::info!(%error, "a thread keeps its priority");
    }
}

/// Returns a random number that is not used for security.
pub fn random() -> u64 {
    current().map_or_else(|| RandomState::new().hash_one(0u8), |machine| machine.random())
}

pub fn random_id() -> [u8; 16] {
    (u128::from(random()) << 64 | u128::from(random())).to_be_bytes()
}

/// Identifies a file, so that it can be told from a copy. This is its inode number and, if the
/// system keeps it, its creation time.
pub fn file_id(file: &File) -> io::Result<String> {
    if let Some(machine) = current() {
        return Ok(machine.disk_id().to_string());
    }
    let created = creation_time(file).map(|created| format!("-{}", created.as_nanos())).unwrap_or_default();
    Ok(format!("{}{created}", file.metadata()?.ino()))
}

/// The time from 1970 until a file was created. The kernel is asked directly, because the standard library knows this
/// time only with glibc, and the packages of earlier versions have musl.
fn creation_time(file: &File) -> Option<Duration> {
    let metadata = statx(file, "", AtFlags::EMPTY_PATH, StatxFlags::BTIME).ok()?;
    let seconds = u64::try_from(metadata.stx_btime.tv_sec).ok()?;
    (metadata.stx_mask & StatxFlags::BTIME.bits() != 0)
        .then(|| Duration::new(seconds, metadata.stx_btime.tv_nsec))
}

/// True if two ids are for the same file. Creation times count only if both ids have one, because a
/// newer system may report it where an older one did not.
pub fn is_same_file(one: &str, other: &str) -> bool {
    one.split('-').zip(other.split('-')).all(|(one, other)| one == other)
}

/// Makes a file or the entries of a folder durable.
pub fn sync_all(file: &File, path: &Path) -> io::Result<()> {
    current().map_or_else(|| file.sync_all(), |machine| machine.sync(path))
}

/// Makes the content and the length of a file durable.
pub fn sync_data(file: &File, path: &Path) -> io::Result<()> {
    current().map_or_else(|| file.sync_data(), |machine| machine.sync(path))
}

/// Makes log files durable, and then calls `done`.
///
/// The log has a thread that syncs its files and then removes purged ones: `write` passes `done` to
/// it. On a simulated machine, `write` gets nothing to pass on, and only fills the files. After the
/// disk has made them durable, `remove` removes purged files.
pub fn sync_log(
    folder: &Path,
    write: impl FnOnce(Option<SyncCallback>) -> io::Result<()>,
    remove: impl FnOnce() -> io::Result<()> + Send + Sync + 'static,
    done: SyncCallback,
) -> io::Result<()> {
    let Some(machine) = current() else {
        // The log's thread must not hold what `remove` holds.
        drop(remove);
        return write(Some(done));
    };
    write(None)?;
    machine.sync_log(folder, Box::new(move |synced| done(synced.and_then(|()| remove()))));
    Ok(())
}

/// Opens the table in a folder. `open` does so on a real machine.
pub fn open_kv_store(
    folder: &Path,
    open: impl FnOnce() -> Result<Box<dyn KvStore>, Fault>,
) -> Result<Box<dyn KvStore>, Fault> {
    current().map_or_else(open, |machine| machine.open_kv_store(folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_of_a_file_is_the_one_that_earlier_programs_have_stored() {
        let file = tempfile::tempfile().expect("a file");
        let id = file_id(&file).expect("an id");
        let metadata = file.metadata().expect("it is there");
        assert!(is_same_file(&metadata.ino().to_string(), &id), "with musl: {id}");
        if let Ok(created) = metadata.created() {
            let created = created.duration_since(std::time::UNIX_EPOCH).expect("after 1970");
            assert_eq!(id, format!("{}-{}", metadata.ino(), created.as_nanos()), "with glibc");
        }
    }

    #[test]
    fn a_file_is_the_same_whether_or_not_the_system_says_when_it_was_made() {
        assert!(is_same_file("12-34", "12-34") && is_same_file("12", "12-34") && is_same_file("12-34", "12"));
        assert!(!is_same_file("12-34", "12-35") && !is_same_file("12", "13-34") && !is_same_file("12", "1"));
    }
}
