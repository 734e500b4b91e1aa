//! Asynchronous tasks and blocking work, on tokio or on a simulated machine.

use crate::fault::Fault;
use crate::{SimulatedMachine, current};
use futures::FutureExt;
use futures::future::BoxFuture;
use std::any::Any;
use std::fmt;
use std::future::Future;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::sync::oneshot;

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

    /// Creates the error from the payload of a panic.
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

impl Fault {
    /// True for a panic that was caught. It may be a bug, or a library's answer to a disk that fails.
    pub fn is_panic(&self) -> bool {
        matches!(self, Fault::Io { source, .. } if source.get_ref().is_some_and(|inner| inner.is::<TaskError>()))
    }
}
