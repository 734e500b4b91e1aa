//! Threads and workers. A simulated machine has no threads, so there the caller does their work at once.

use crate::current;
use parking_lot::Mutex;
use std::io;
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, channel, sync_channel};
use std::thread;

/// The nice value of the lowest priority.
const LOWEST_PRIORITY: i32 = 19;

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
        Some(machine) if machine.stalls() => drop(work),
        Some(_) => work(),
    }
    Ok(result)
}

/// Handles messages one after another, in a thread of its own. On a simulated machine, a message is
/// handled while it is sent.
pub struct Worker<T>(WorkerKind<T>);

enum WorkerKind<T> {
    Thread(SyncSender<T>),
    /// None after the work has ended.
    Simulated(Mutex<Option<Work<T>>>),
}

/// Handles a message. Returns false to end the worker.
type Work<T> = Box<dyn FnMut(T) -> bool + Send>;

impl<T: Send + 'static> Worker<T> {
    /// Starts a worker with a bounded queue. It ends when `work` returns false, or
    /// after the last message once this is dropped.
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

    /// Sends a message, and blocks while the queue is full. Returns false if the worker has ended.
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

    /// Sends a message, or drops it if the queue is full. Returns false if the worker has ended.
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
    // Linux sets the priority of a thread, not of the process. A failure is harmless: the work only competes
    // with other threads.
    if current().is_none()
        && let Err(error) =
            rustix::process::setpriority_process(Some(rustix::thread::gettid()), LOWEST_PRIORITY)
    {
        tracing::info!(%error, "a thread keeps its priority");
    }
}
