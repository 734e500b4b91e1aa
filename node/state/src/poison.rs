//! Poisons a state with its first fault, turns panics into faults, and detects a checkpoint that has stalled.

use host::TaskError;
use host::fault::Fault;
use parking_lot::Mutex;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::OnceLock;
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// The first fault of a state. Every later call returns it.
#[derive(Default)]
pub(crate) struct Poison {
    first: OnceLock<Fault>,
    watchers: watch::Sender<Option<Fault>>,
}

impl Poison {
    /// Fails with the first fault, if the state is poisoned.
    pub(crate) fn check(&self) -> Result<(), Fault> {
        match self.first.get() {
            Some(fault) => Err(fault.clone()),
            None => Ok(()),
        }
    }

    /// Stores the fault if it is the first, and notifies the watchers.
    pub(crate) fn set(&self, fault: Fault) {
        if self.first.set(fault.clone()).is_ok() {
            self.watchers.send_replace(Some(fault.clone()));
            tracing::error!(%fault, "the state accepts no more changes");
        }
    }

    /// Poisons the state if the result is an error, and passes the result on.
    pub(crate) fn set_on_error<T>(&self, result: Result<T, Fault>) -> Result<T, Fault> {
        if let Err(fault) = &result {
            self.set(fault.clone());
        }
        result
    }

    /// Runs some work, and poisons the state if it fails or panics. The error is then the state's first
    /// fault, which may be an earlier one.
    pub(crate) fn run<T>(
        &self,
        step: &'static str,
        path: &Path,
        work: impl FnOnce() -> Result<T, Fault>,
    ) -> Result<T, Fault> {
        self.set_on_error(catch_panic(step, path, work))
            .map_err(|fault| self.first.get().cloned().unwrap_or(fault))
    }

    /// Watches for the fault. The watch reports an existing one at once.
    pub(crate) fn watch(&self) -> watch::Receiver<Option<Fault>> {
        let mut receiver = self.watchers.subscribe();
        if receiver.borrow().is_some() {
            receiver.mark_changed();
        }
        receiver
    }
}

/// Does some work, and turns a panic into a fault. The data that the work has changed must not be
/// used afterwards.
pub(crate) fn catch_panic<T>(
    step: &'static str,
    path: &Path,
    work: impl FnOnce() -> Result<T, Fault>,
) -> Result<T, Fault> {
    catch_unwind(AssertUnwindSafe(work))
        .unwrap_or_else(|panic| Err(Fault::io(step, path, TaskError::panicked(&*panic).into())))
}

/// The progress of the thread that writes to disk.
#[derive(Default)]
pub(crate) struct WriteProgress(Mutex<LastStep>);

#[derive(Clone, Copy, Default)]
struct LastStep {
    /// The number of steps so far.
    count: u64,
    /// Empty before the first step.
    name: &'static str,
}

impl WriteProgress {
    pub(crate) fn record(&self, step: &'static str) {
        let mut last = self.0.lock();
        last.count += 1;
        last.name = step;
    }

    fn last_step(&self) -> LastStep {
        *self.0.lock()
    }
}

/// Detects that a write makes no progress.
pub(crate) struct StallDetector {
    seen_steps: u64,
    since: Instant,
    timeout: Duration,
}

impl StallDetector {
    pub(crate) fn new(progress: &WriteProgress, timeout: Duration, now: Instant) -> StallDetector {
        StallDetector { seen_steps: progress.last_step().count, since: now, timeout }
    }

    /// Fails if there was no progress for too long.
    pub(crate) fn check(&mut self, progress: &WriteProgress, dir: &Path, now: Instant) -> Result<(), Fault> {
        let LastStep { count, name: step } = progress.last_step();
        if count != self.seen_steps {
            self.seen_steps = count;
            self.since = now;
        }
        if now - self.since <= self.timeout {
            return Ok(());
        }
        let step = if step.is_empty() { "before the first step" } else { step };
        let what = format!("no progress for {} s, last step: {step}", self.timeout.as_secs_f32());
        Err(Fault::io("write checkpoint", dir, io::Error::new(io::ErrorKind::TimedOut, what)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_write_is_not_taken_for_one_that_hangs() {
        let progress = WriteProgress::default();
        let started = Instant::now();
        let timeout = Duration::from_secs(10);
        let mut stall = StallDetector::new(&progress, timeout, started);
        let mut check =
            |seconds| stall.check(&progress, Path::new("/d"), started + Duration::from_secs(seconds));
        for seconds in (0..100).step_by(9) {
            progress.record("part written");
            check(seconds).expect("it moves");
        }
        check(109).expect("the last step was ten seconds ago");
        let text = check(110).expect_err("it hangs").to_string();
        assert!(text.contains("no progress for 10 s, last step: part written"), "{text}");
    }
}
