//! A deterministic scheduler. It runs the tasks of all simulated nodes in one thread, in an order
//! that depends only on the seed.
//!
//! tokio's own scheduler is not deterministic (`watch` wakes its receivers in random order). Here the seed
//! shuffles the ready tasks in each round. Time is tokio's paused clock, which jumps to the next timer when
//! no task is ready. A crash drops all tasks of a machine between two polls. Tasks may wake each other for
//! several rounds within one instant. A fault waits for a later round with [`yield_round`].

use futures::future::BoxFuture;
use node::host::{self, SimulatedMachine};
use parking_lot::Mutex;
use rand::SeedableRng;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use tokio::sync::oneshot;
use tokio::time::Instant;

/// The machine that a task runs on.
pub type MachineId = u64;

/// A number that no task has. Waking it only wakes the executor.
const NO_TASK: u64 = 0;
/// More rounds within one instant mean that tasks wake each other for ever (a livelock).
const MAX_ROUNDS_PER_INSTANT: u64 = 20_000;

/// The queues of the scheduler.
#[derive(Default)]
pub struct Scheduler {
    inner: Mutex<SchedulerState>,
}

#[derive(Default)]
struct SchedulerState {
    /// The number of the newest task. Numbers begin at 1.
    last_task: u64,
    /// New tasks that the executor has not taken yet.
    spawned: Vec<(u64, Job)>,
    /// Tasks that were woken, and are polled in the next round.
    ready: BTreeSet<u64>,
    aborted: Vec<u64>,
    crashed: Vec<Crash>,
    /// Wakes the executor.
    root: Option<Waker>,
    polls: u64,
    /// The task that is being polled.
    current: Option<u64>,
    /// Tasks that are not polled, as if their threads were blocked, with their machines.
    blocked: BTreeMap<u64, MachineId>,
}

/// A request to drop all tasks of a machine.
struct Crash {
    owner: MachineId,
    /// Receives a message when the tasks are gone.
    done: Option<oneshot::Sender<()>>,
}

struct Job {
    owner: MachineId,
    host: Arc<dyn SimulatedMachine>,
    task: BoxFuture<'static, ()>,
}

struct TaskWaker {
    task: u64,
    scheduler: Arc<Scheduler>,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.scheduler.wake(self.task);
    }
}

impl Scheduler {
    fn wake(&self, task: u64) {
        let mut inner = self.inner.lock();
        inner.ready.insert(task);
        let root = inner.root.clone();
        drop(inner);
        if let Some(root) = root {
            root.wake();
        }
    }

    /// Adds a task of a machine. Returns its number.
    pub fn spawn(
        &self,
        owner: MachineId,
        host: Arc<dyn SimulatedMachine>,
        task: BoxFuture<'static, ()>,
    ) -> u64 {
        let number = {
            let mut inner = self.inner.lock();
            inner.last_task += 1;
            let number = inner.last_task;
            inner.spawned.push((number, Job { owner, host, task }));
            number
        };
        self.wake(number);
        number
    }

    /// Drops a task before its next poll.
    pub fn abort(&self, task: u64) {
        self.inner.lock().aborted.push(task);
        self.wake(NO_TASK);
    }

    /// Drops all tasks of a machine, and waits until they are gone.
    pub async fn crash(&self, owner: MachineId) {
        let (done, gone) = oneshot::channel();
        self.inner.lock().crashed.push(Crash { owner, done: Some(done) });
        self.wake(NO_TASK);
        // Fails only when the scheduler itself ends.
        gone.await.ok();
    }

    /// Drops all tasks of a machine as soon as the current poll returns.
    pub fn crash_after_poll(&self, owner: MachineId) {
        self.inner.lock().crashed.push(Crash { owner, done: None });
        self.wake(NO_TASK);
    }

    /// Blocks the current task after this poll, until [`Scheduler::unblock`] is called for its machine.
    pub fn block_after_poll(&self, owner: MachineId) {
        let mut inner = self.inner.lock();
        if let Some(task) = inner.current {
            inner.blocked.insert(task, owner);
        }
    }

    /// Wakes the blocked tasks of a machine.
    pub fn unblock(&self, owner: MachineId) {
        let mut inner = self.inner.lock();
        let blocked = std::mem::take(&mut inner.blocked);
        let (unblocked, others): (BTreeMap<_, _>, _) =
            blocked.into_iter().partition(|(_, machine)| *machine == owner);
        inner.blocked = others;
        drop(inner);

        for task in unblocked.into_keys() {
            self.wake(task);
        }
    }

    /// The number of polls so far.
    pub fn polls(&self) -> u64 {
        self.inner.lock().polls
    }
}

/// Waits until all other ready tasks were polled once.
pub async fn yield_round() {
    let mut waited = false;
    let wait = std::future::poll_fn(|cx| {
        if std::mem::replace(&mut waited, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    });
    wait.await;
}

/// Runs a task, and all tasks that it starts, until it ends.
pub fn run<T: Send + 'static>(
    scheduler: &Arc<Scheduler>,
    seed: u64,
    host: Arc<dyn SimulatedMachine>,
    main: impl Future<Output = T> + Send + 'static,
) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    let runtime = runtime.expect("a runtime");
    let entered = runtime.enter();
    let entered_host = host::enter(host.clone());
    let mut main = host::spawn(main);
    drop(entered_host);
    let mut executor = Executor {
        scheduler: scheduler.clone(),
        jobs: BTreeMap::new(),
        rng: SmallRng::seed_from_u64(seed),
        order: Vec::new(),
        instant: Instant::now(),
        rounds: 0,
    };
    let result = runtime.block_on(std::future::poll_fn(|cx| {
        executor.step(cx);
        std::pin::Pin::new(&mut main).poll(cx)
    }));
    executor.clear();
    drop(entered);
    result.unwrap_or_else(|error| panic!("{error}"))
}

/// Owns the tasks and polls them.
struct Executor {
    scheduler: Arc<Scheduler>,
    jobs: BTreeMap<u64, (Job, Waker)>,
    rng: SmallRng,
    /// Tasks of this round that were not polled yet.
    order: Vec<u64>,
    instant: Instant,
    rounds: u64,
}

impl Executor {
    /// Polls one ready task, and asks to be called again if there are more. So each task has
    /// tokio's whole budget, and a task that wakes itself does not block others.
    fn step(&mut self, cx: &mut Context<'_>) {
        self.scheduler.inner.lock().root = Some(cx.waker().clone());
        self.update_jobs();
        if self.order.is_empty() {
            let ready = std::mem::take(&mut self.scheduler.inner.lock().ready);
            self.order.extend(ready.into_iter().filter(|task| self.jobs.contains_key(task)));
            self.order.shuffle(&mut self.rng);
            if Instant::now() > self.instant {
                self.instant = Instant::now();
                self.rounds = 0;
            }
            self.rounds += 1;
            assert!(
                self.rounds < MAX_ROUNDS_PER_INSTANT,
                "tasks wake each other for ever, and no time passes"
            );
        }
        if let Some(task) = self.order.pop() {
            self.poll(task);
            self.update_jobs();
        }
        if !self.order.is_empty() || !self.scheduler.inner.lock().ready.is_empty() {
            cx.waker().wake_by_ref();
        }
    }

    fn poll(&mut self, task: u64) {
        let Some((job, waker)) = self.jobs.get_mut(&task) else { return };
        {
            let mut inner = self.scheduler.inner.lock();
            if inner.blocked.contains_key(&task) {
                return;
            }
            inner.polls += 1;
            inner.current = Some(task);
        }
        let entered_host = host::enter(job.host.clone());
        let polled = job.task.as_mut().poll(&mut Context::from_waker(waker));
        self.scheduler.inner.lock().current = None;
        if polled == Poll::Ready(()) {
            // Dropped while its host is entered, because destructors may use the host.
            drop(self.jobs.remove(&task));
        }
        drop(entered_host);
    }

    /// Adds new tasks, and drops those that were aborted or whose machine crashed.
    fn update_jobs(&mut self) {
        loop {
            let mut inner = self.scheduler.inner.lock();
            let spawned = std::mem::take(&mut inner.spawned);
            let aborted = std::mem::take(&mut inner.aborted);
            let crashed = std::mem::take(&mut inner.crashed);
            drop(inner);
            if spawned.is_empty() && aborted.is_empty() && crashed.is_empty() {
                return;
            }
            for (number, job) in spawned {
                let waker =
                    Waker::from(Arc::new(TaskWaker { task: number, scheduler: self.scheduler.clone() }));
                self.jobs.insert(number, (job, waker));
            }
            for task in aborted {
                self.drop_job(task);
            }
            for Crash { owner, done } in crashed {
                let tasks: Vec<u64> = self
                    .jobs
                    .iter()
                    .filter(|(_, (job, _))| job.owner == owner)
                    .map(|(task, _)| *task)
                    .collect();
                for task in tasks {
                    self.drop_job(task);
                }
                if let Some(done) = done {
                    done.send(()).ok();
                }
            }
        }
    }

    fn drop_job(&mut self, task: u64) {
        if let Some((job, _)) = self.jobs.remove(&task) {
            let entered_host = host::enter(job.host.clone());
            drop(job);
            drop(entered_host);
        }
    }

    fn clear(&mut self) {
        while let Some(task) = self.jobs.keys().next().copied() {
            self.drop_job(task);
            self.update_jobs();
        }
    }
}
