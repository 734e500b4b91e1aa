//! Runs work at the lowest priority, until a caller waits for it.

use futures::FutureExt;
use host::{TaskError, Worker};
use std::io;
use std::sync::Arc;
use tokio::sync::oneshot;

type Job = Box<dyn FnOnce() + Send>;

/// A thread with the lowest scheduling priority.
pub(super) struct LowPriorityThread(Worker<Job>);

impl LowPriorityThread {
    pub(super) fn start() -> io::Result<LowPriorityThread> {
        let mut is_lowered = false;
        let work = move |job: Job| {
            if !is_lowered {
                host::lower_priority();
                is_lowered = true;
            }
            job();
            true
        };
        Worker::start("notary", 1, work).map(LowPriorityThread)
    }

    /// Runs work that has no side effects. A busy machine may starve the background thread. So once `urgent`
    /// completes, an ordinary thread does the work again.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        work: impl Fn() -> T + Send + Sync + 'static,
        urgent: impl Future<Output = ()>,
    ) -> Result<T, TaskError> {
        let work = Arc::new(work);
        let mut urgent = std::pin::pin!(urgent);
        if urgent.as_mut().now_or_never().is_none() {
            // A weak reference, so that a queued job does not keep a stopping node's state alive.
            let weak = Arc::downgrade(&work);
            let (reply, done) = oneshot::channel();
            self.0.try_send(Box::new(move || {
                if let Some(work) = weak.upgrade() {
                    let result = work();
                    drop(work);
                    // The caller may have stopped waiting.
                    reply.send(result).ok();
                }
            }));
            tokio::select! {
                biased;
                // There is no result if the thread is still busy with earlier work, or has ended.
                done = done => if let Ok(done) = done { return Ok(done) },
                () = urgent => {}
            }
        }
        host::blocking(move || work()).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::{pending, ready};
    use std::sync::Barrier;

    fn is_background_thread() -> bool {
        std::thread::current().name() == Some("notary")
    }

    #[tokio::test]
    async fn only_work_that_nobody_waits_for_gives_way() {
        let background = LowPriorityThread::start().expect("a thread");
        assert!(background.run(is_background_thread, pending()).await.expect("a result"));
        assert!(!background.run(is_background_thread, ready(())).await.expect("a result"));
    }

    #[tokio::test]
    async fn wanted_work_does_not_wait_for_a_thread_that_gets_no_time() {
        let background = LowPriorityThread::start().expect("a thread");
        let end = Arc::new(Barrier::new(2));
        let (begins, mut begun) = tokio::sync::mpsc::unbounded_channel();
        let stuck = end.clone();
        let work = move || {
            if is_background_thread() {
                begins.send(()).expect("the test waits");
                stuck.wait();
            }
            is_background_thread()
        };
        assert!(!background.run(work, begun.recv().map(drop)).await.expect("a result"));

        // The next job fills the thread's queue, and is given up. It holds nothing there.
        let state = Arc::new(());
        let held = state.clone();
        assert!(background.run(move || Arc::strong_count(&held), pending()).now_or_never().is_none());
        assert_eq!(Arc::strong_count(&state), 1);
        assert!(
            !background
                .run(is_background_thread, pending())
                .await
                .expect("a result without room in the queue")
        );
        end.wait();
    }
}
