//! A simulated machine: tasks, random numbers and a disk.

use crate::sim::coverage::{Coverage, FaultEffect};
use crate::sim::disk::{Disk, Loss, Unsynced};
use crate::sim::random::{DurationRange, rng, stream};
use crate::sim::scheduler::{MachineId, Scheduler};
use crate::sim::table;
use futures::FutureExt;
use futures::future::BoxFuture;
use node::host::fault::Fault;
use node::host::{KvStore, SimulatedMachine, SyncCallback};
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::SmallRng;
use rustix::io::Errno;
use std::future::Future;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// A slow sync takes so many times as long as a usual one.
pub const SLOW_SYNC_FACTOR: u32 = 100;

/// The way in which a node goes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CrashKind {
    /// The process is killed (SIGKILL). Data that it has written stays, even without a sync.
    Kill,
    /// The machine loses its power. Unsynced data may be lost.
    PowerCut,
}

/// The disk with which a node's machine starts.
pub struct DiskSetup<'a> {
    /// Distinguishes a disk from its copies.
    pub id: u64,
    /// The folder with its contents.
    pub root: &'a Path,
    pub faults: DiskFaults,
    /// Receives the machine's number when the power is cut during a write.
    pub power_cuts: mpsc::UnboundedSender<MachineId>,
    pub coverage: Coverage,
}

/// The failed log syncs of a machine.
#[derive(Clone, Copy)]
struct LogFailures {
    first: Instant,
    count: u32,
}

/// The behaviour of a disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct DiskFaults {
    /// The latency of a log sync.
    pub sync_time: DurationRange,
    /// One log sync in this number takes [`SLOW_SYNC_FACTOR`] times as long; 0 for none.
    pub slow_one_in: u32,
    /// The power is cut at one sync of state files in this number; 0 for none.
    pub power_cut_one_in: u32,
}

/// The files of a disk that hang.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskPart {
    /// No sync of the log ends.
    Log,
    /// A task that syncs any other file is blocked from its next await on.
    State,
    /// Both.
    Whole,
    /// A task that reads a file is blocked from its next await on.
    Reads,
}

/// The calls that fail with `EIO` while a disk blinks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Blink {
    /// Reads of checkpoints and snapshots, as if they had a volume of their own.
    StateReads,
    Reads,
    Writes,
    ReadsAndWrites,
    /// As `StateReads`, and a start waits in vain for its state.
    Stall,
}

/// The machine of one node from its start to its crash, or the machine for everything that is not a
/// node (clients, faults, the network).
pub struct Machine {
    /// A restarted node gets a new machine with a new number and the same disk.
    pub number: MachineId,
    scheduler: Arc<Scheduler>,
    this: Weak<Machine>,
    rng: Mutex<SmallRng>,
    disk: Option<Mutex<MachineDisk>>,
}

/// The free space of a disk.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DiskSpace {
    Enough,
    /// Enough for the log. Syncs of other files fail at random.
    Scarce,
    Full,
}

struct MachineDisk {
    /// Distinguishes a disk from its copies.
    id: u64,
    disk: Disk,
    root: PathBuf,
    disk_faults: DiskFaults,
    rng: SmallRng,
    /// The time that each log sync takes in addition.
    log_sync_delay: Duration,
    /// Log syncs run one after another.
    log_free_at: Instant,
    /// A log sync ends only with this lock. It is fair, so the syncs keep their order.
    log_lock: Arc<tokio::sync::Mutex<()>>,
    hung_part: Option<DiskPart>,
    blink: Option<Blink>,
    /// Set once a call has failed in a blink.
    has_blinked: bool,
    /// Looking for bad sectors takes time, so only damaged disks do.
    may_have_bad_sectors: bool,
    /// Set once the disk has hung.
    has_hung: bool,
    space: DiskSpace,
    /// Set after a failed log sync. raft-log stops its sync thread then, so all later syncs fail too.
    log_failed: bool,
    /// Set once any sync has failed.
    was_full: bool,
    log_failures: Option<LogFailures>,
    coverage: Coverage,
    /// The folder for the copy of the disk at a power cut.
    power_cut_folder: PathBuf,
    /// Set when the power was cut during a write.
    power_cut: Option<Loss>,
    /// Receives the machine's number when the power is cut during a write.
    power_cuts: mpsc::UnboundedSender<MachineId>,
}

impl Machine {
    /// The machine for clients, faults and the network. It has no disk.
    pub fn external(scheduler: &Arc<Scheduler>, seed: u64) -> Arc<Machine> {
        Arc::new_cyclic(|this| Machine {
            number: 0,
            scheduler: scheduler.clone(),
            this: this.clone(),
            rng: Mutex::new(rng(seed, stream::machine(0))),
            disk: None,
        })
    }

    /// The machine of a node.
    pub fn with_disk(
        scheduler: &Arc<Scheduler>,
        number: MachineId,
        seed: u64,
        setup: DiskSetup<'_>,
    ) -> io::Result<Arc<Machine>> {
        let machine_disk = MachineDisk {
            id: setup.id,
            disk: Disk::with_durable_contents(setup.root)?,
            root: setup.root.to_path_buf(),
            disk_faults: setup.faults,
            rng: rng(seed, stream::disk(number)),
            log_sync_delay: Duration::ZERO,
            log_free_at: Instant::now(),
            log_lock: Arc::default(),
            hung_part: None,
            blink: None,
            has_blinked: false,
            may_have_bad_sectors: false,
            has_hung: false,
            space: DiskSpace::Enough,
            log_failed: false,
            was_full: false,
            log_failures: None,
            coverage: setup.coverage,
            power_cut_folder: setup.root.with_extension("cut"),
            power_cut: None,
            power_cuts: setup.power_cuts,
        };
        Ok(Arc::new_cyclic(|this| Machine {
            number,
            scheduler: scheduler.clone(),
            this: this.clone(),
            rng: Mutex::new(rng(seed, stream::machine(number))),
            disk: Some(Mutex::new(machine_disk)),
        }))
    }

    /// Starts a task on this machine.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let host = self.this.upgrade().expect("the caller holds the machine");
        self.scheduler.spawn(self.number, host, task.boxed());
    }

    /// Runs a task on this machine. Returns none if the machine crashes first.
    pub async fn run<T: Send + 'static>(&self, task: impl Future<Output = T> + Send + 'static) -> Option<T> {
        let (sender, result) = oneshot::channel();
        self.spawn(async move {
            // The caller may have given up.
            sender.send(task.await).ok();
        });
        result.await.ok()
    }

    /// Drops all tasks, and copies what is left of the disk to a new folder.
    pub async fn crash(&self, to: &Path, kind: CrashKind) -> Loss {
        let loss = self.machine_disk().lock().write_crash_image(to, kind);
        self.scheduler.crash(self.number).await;
        let root = self.machine_disk().lock().root.clone();
        std::fs::remove_dir_all(root).ok();
        loss
    }

    /// Lets reads fail at the [bad sectors](crate::bad_sector) of the disk.
    pub fn expect_bad_sectors(&self) {
        self.machine_disk().lock().may_have_bad_sectors = true;
    }

    /// Fills the disk partly or completely.
    pub fn fill_disk(&self) {
        let mut machine_disk = self.machine_disk().lock();
        machine_disk.space = if machine_disk.rng.random() { DiskSpace::Scarce } else { DiskSpace::Full };
    }

    /// Gives the disk enough space again.
    pub fn free_disk(&self) {
        self.machine_disk().lock().space = DiskSpace::Enough;
    }

    /// Begins or ends a blink of the disk.
    pub fn set_blink(&self, blink: Option<Blink>) {
        self.machine_disk().lock().blink = blink;
    }

    /// Returns true if any call has failed in a blink.
    pub fn has_blinked(&self) -> bool {
        self.machine_disk().lock().has_blinked
    }

    /// Lets each later sync of the log take so much longer.
    pub fn delay_log_syncs(&self, delay: Duration) {
        self.machine_disk().lock().log_sync_delay = delay;
    }

    /// Lets the disk hang while `work` runs. A restarted node has another machine, whose disk works.
    pub async fn hang_during(&self, part: DiskPart, work: impl Future<Output = ()>) {
        let log_lock = self.machine_disk().lock().log_lock.clone();
        let _guard = if matches!(part, DiskPart::State | DiskPart::Reads) {
            None
        } else {
            Some(log_lock.lock().await)
        };
        self.machine_disk().lock().hung_part = Some(part);
        self.machine_disk().lock().has_hung = true;
        work.await;
        self.machine_disk().lock().hung_part = None;
        self.scheduler.unblock(self.number);
    }

    /// Returns true if any sync has failed because the disk was full.
    pub fn was_full(&self) -> bool {
        self.machine_disk().lock().was_full
    }

    /// Returns true if the node goes on although its log syncs have failed for a while. A few
    /// failures are allowed, because a failed purge does no harm. If the disk has hung, the node may
    /// not have seen the failures yet.
    pub fn ignores_sync_errors(&self) -> bool {
        const GRACE_PERIOD: Duration = Duration::from_secs(2);
        const MIN_FAILURES: u32 = 4;
        let machine_disk = self.machine_disk().lock();
        let Some(failures) = machine_disk.log_failures else { return false };
        !machine_disk.has_hung && failures.count >= MIN_FAILURES && failures.first.elapsed() > GRACE_PERIOD
    }

    pub fn set_disk_faults(&self, disk_faults: DiskFaults) {
        self.machine_disk().lock().disk_faults = disk_faults;
    }

    fn machine_disk(&self) -> &Mutex<MachineDisk> {
        self.disk.as_ref().expect("a node's machine has a disk")
    }
}

/// A log sync that has begun.
struct LogSync {
    ends_at: Instant,
    is_slow: bool,
    fails: bool,
}

impl MachineDisk {
    /// Records a failed sync, and returns its error.
    fn fail_sync(&mut self, path: &Path) -> io::Error {
        self.disk.fail_sync(path);
        if self.blinks_at_writes() {
            return self.fail_in_blink(FaultEffect::WriteError);
        }
        self.was_full = true;
        self.coverage.hit(FaultEffect::DiskFull);
        io::Error::from(io::ErrorKind::StorageFull)
    }

    fn blinks_at_writes(&self) -> bool {
        matches!(self.blink, Some(Blink::Writes | Blink::ReadsAndWrites))
    }

    fn blinks_at_read(&self, path: &Path) -> bool {
        let is_of_state = || ["sm", "snap"].iter().any(|folder| path.starts_with(self.root.join(folder)));
        match self.blink {
            Some(Blink::Reads | Blink::ReadsAndWrites) => true,
            Some(Blink::StateReads | Blink::Stall) => is_of_state(),
            Some(Blink::Writes) | None => false,
        }
    }

    fn fail_in_blink(&mut self, effect: FaultEffect) -> io::Error {
        self.has_blinked = true;
        self.coverage.hit(effect);
        Errno::IO.into()
    }

    fn write_crash_image(&mut self, to: &Path, kind: CrashKind) -> Loss {
        if let Some(loss) = self.power_cut.take() {
            // The power was cut earlier, during a write, and the image was taken then.
            std::fs::rename(&self.power_cut_folder, to).expect("the copy is moved");
            return loss;
        }
        let survival = match kind {
            CrashKind::Kill => Unsynced::Kept,
            CrashKind::PowerCut => Unsynced::Random,
        };
        self.disk.crash_image_with(to, survival, &mut self.rng).expect("the disk is copied")
    }

    /// Queues a log sync behind the earlier ones, and decides its latency and its result.
    fn begin_log_sync(&mut self) -> LogSync {
        let DiskFaults { sync_time, slow_one_in, .. } = self.disk_faults;
        let mut latency = sync_time.sample(&mut self.rng);
        let is_slow = slow_one_in > 0 && self.rng.random_ratio(1, slow_one_in);
        if is_slow {
            latency *= SLOW_SYNC_FACTOR;
        }
        self.log_free_at = self.log_free_at.max(Instant::now()) + latency + self.log_sync_delay;

        self.log_failed |= self.space == DiskSpace::Full || self.blinks_at_writes();
        if self.log_failed {
            self.log_failures.get_or_insert(LogFailures { first: Instant::now(), count: 0 }).count += 1;
        }
        let is_slow = is_slow || !self.log_sync_delay.is_zero();
        LogSync { ends_at: self.log_free_at, is_slow, fails: self.log_failed }
    }
}

impl SimulatedMachine for Machine {
    fn spawn(&self, task: BoxFuture<'static, ()>) -> u64 {
        let host = self.this.upgrade().expect("the tasks of a machine hold it");
        self.scheduler.spawn(self.number, host, task)
    }

    fn abort(&self, task: u64) {
        self.scheduler.abort(task);
    }

    fn random(&self) -> u64 {
        self.rng.lock().random()
    }

    fn disk_id(&self) -> u64 {
        self.machine_disk().lock().id
    }

    fn read(&self, path: &Path, bytes: std::ops::Range<u64>) -> io::Result<()> {
        let Some(disk) = &self.disk else { return Ok(()) };
        let mut machine_disk = disk.lock();
        if machine_disk.hung_part == Some(DiskPart::Reads) {
            machine_disk.coverage.hit(FaultEffect::HungRead);
            self.scheduler.block_after_poll(self.number);
        }
        if machine_disk.blinks_at_read(path) {
            return Err(machine_disk.fail_in_blink(FaultEffect::ReadError));
        }
        let is_bad = machine_disk.may_have_bad_sectors && crate::bad_sector::is_among(path, bytes);
        if is_bad { Err(Errno::IO.into()) } else { Ok(()) }
    }

    fn stalls(&self) -> bool {
        let Some(disk) = &self.disk else { return false };
        let mut machine_disk = disk.lock();
        let stalls = machine_disk.blink == Some(Blink::Stall);
        machine_disk.has_blinked |= stalls;
        stalls
    }

    fn sync(&self, path: &Path) -> io::Result<()> {
        // The supervisor has no disk. It drops crashed nodes, whose journals must get no further.
        let Some(disk) = &self.disk else { return Err(io::Error::other("the node has crashed")) };
        let mut machine_disk = disk.lock();
        let machine_disk = &mut *machine_disk;
        let fails = machine_disk.space == DiskSpace::Full
            || machine_disk.blinks_at_writes()
            || (machine_disk.space == DiskSpace::Scarce && machine_disk.rng.random());
        if fails {
            return Err(machine_disk.fail_sync(path));
        }
        if matches!(machine_disk.hung_part, Some(DiskPart::State | DiskPart::Whole)) {
            machine_disk.coverage.hit(FaultEffect::HungState);
            self.scheduler.block_after_poll(self.number);
        }
        let one_in = machine_disk.disk_faults.power_cut_one_in;
        if one_in > 0 && machine_disk.power_cut.is_none() && machine_disk.rng.random_ratio(1, one_in) {
            machine_disk.power_cut = Some(machine_disk.disk.crash_image_with(
                &machine_disk.power_cut_folder,
                Unsynced::Random,
                &mut machine_disk.rng,
            )?);
            // The task runs on until its poll returns, but nobody sees the results.
            self.scheduler.crash_after_poll(self.number);
            machine_disk.power_cuts.send(self.number).ok();
        }
        machine_disk.disk.sync(path)
    }

    fn sync_log(&self, folder: &Path, done: SyncCallback) {
        let LogSync { ends_at, is_slow, fails } = self.machine_disk().lock().begin_log_sync();
        // The sync covers what was written up to now.
        let lengths = Disk::log_lengths(folder);
        let this = self.this.upgrade().expect("the tasks of a machine hold it");
        let folder = folder.to_path_buf();
        let machine = this.clone();
        this.spawn(async move {
            tokio::time::sleep_until(ends_at).await;

            // A disk that hangs holds this lock.
            let log_lock = {
                let machine_disk = machine.machine_disk().lock();
                if matches!(machine_disk.hung_part, Some(DiskPart::Log | DiskPart::Whole)) {
                    machine_disk.coverage.hit(FaultEffect::HungLog);
                }
                machine_disk.log_lock.clone()
            };
            let _guard = log_lock.lock().await;

            let result = {
                let mut machine_disk = machine.machine_disk().lock();
                if is_slow {
                    machine_disk.coverage.hit(FaultEffect::SlowDisk);
                }
                match lengths {
                    Ok(_) if fails => Err(machine_disk.fail_sync(&folder)),
                    Ok(lengths) => machine_disk.disk.log_synced(&folder, &lengths),
                    Err(error) => Err(error),
                }
            };
            done(result);
        });
    }

    fn open_kv_store(&self, folder: &Path) -> Result<Box<dyn KvStore>, Fault> {
        table::open(folder)
    }
}
