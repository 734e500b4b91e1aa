//! The runtime of a command.

use tokio::runtime::Builder;

/// The fewest threads of the runtime. A disk that hangs holds those that apply entries and write the log, and a node must
/// still tell its status then.
const THREADS_MIN: usize = 4;

/// Runs a command on a new runtime.
pub fn block_on<T, E>(command: impl Future<Output = Result<T, E>>) -> anyhow::Result<T>
where
    anyhow::Error: From<E>,
{
    let threads = std::thread::available_parallelism().map_or(1, usize::from).max(THREADS_MIN);
    let runtime = Builder::new_multi_thread().worker_threads(threads).enable_all().build()?;
    let result = runtime.block_on(command);
    // Remaining tasks can be dropped, because everything acknowledged is on disk.
    runtime.shutdown_background();
    Ok(result?)
}

/// Waits for Ctrl-C.
pub async fn interrupted() {
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending::<()>().await;
    }
}
