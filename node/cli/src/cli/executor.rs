//! The runtime of a command.

use futures::future::LocalBoxFuture;
use tokio::runtime::Builder;

/// The fewest threads of a node's runtime. A disk that hangs blocks the threads that apply entries and write
/// the log, and the node must still be able to report its status.
const MIN_NODE_THREADS: usize = 4;

/// Runs a command on a new runtime with one thread per core. More threads would only add contention and
/// latency.
pub fn block_on<T, E>(command: impl Future<Output = Result<T, E>>) -> anyhow::Result<T>
where
    anyhow::Error: From<E>,
{
    block_on_with_threads(cores(), command)
}

/// Like `block_on`, with at most one thread per concurrent caller, since spare threads only cause useless
/// wake-ups.
pub fn block_on_for_callers<T>(
    callers: usize,
    command: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<T> {
    block_on_with_threads::<T, anyhow::Error>(cores().min(callers), command)
}

/// Runs a node on a new runtime.
pub fn block_on_node<T, E>(node: impl Future<Output = Result<T, E>>) -> anyhow::Result<T>
where
    anyhow::Error: From<E>,
{
    block_on_with_threads(cores().max(MIN_NODE_THREADS), node)
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

fn block_on_with_threads<T, E>(
    threads: usize,
    command: impl Future<Output = Result<T, E>>,
) -> anyhow::Result<T>
where
    anyhow::Error: From<E>,
{
    let mut result = None;
    run_to_end(threads, Box::pin(async { result = Some(command.await) }))?;
    Ok(result.expect("the command has ended")?)
}

/// The future is boxed, so that the runtime is not compiled again for each command.
fn run_to_end(threads: usize, command: LocalBoxFuture<'_, ()>) -> std::io::Result<()> {
    let runtime = Builder::new_multi_thread().worker_threads(threads).enable_all().build()?;
    runtime.block_on(command);
    // Remaining tasks can be dropped, because everything acknowledged is on disk.
    runtime.shutdown_background();
    Ok(())
}

/// Waits for Ctrl-C.
pub async fn interrupted() {
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending::<()>().await;
    }
}
