//! A simulated machine: tasks, random numbers and a disk.

use crate::sim::coverage::{Coverage, FaultEffect};
use crate::sim::disk::{Disk, Loss};
use crate::sim::scheduler::{MachineId, Scheduler, rng};
use crate::sim::table;
use futures::FutureExt;
use futures::future::BoxFuture;
use node::platform::fault::Fault;
use node::platform::{KvStore, SimulatedMachine, SyncCallback};
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::SmallRng;
use std::future::Future;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// The behaviour of a disk.
#[derive(Clone, Copy, Debug, Default)]
pub struct DiskFaults {
    /// The shortest and the longest time of a log sync.
    pub sync_time: (Duration, Duration),
    /// One sync in this number takes a hundred times as long; 0 for none.
    pub slow_one_in: u32,
    /// The power is cut at one sync of state files in this number; 0 for none.
    pub power_cut_one_in: u32,
}

/// The files of a disk that hang.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskPart {
    /// No sync of the log ends.
    Log,
    /// A task that syncs any other file stands still from its next await on.
    State,
    /// Both.
    Whole,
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
    /// Log syncs run one after another.
    log_free_at: Instant,
    /// A log sync ends only with this lock. It is fair, so the syncs keep their order.
    log_lock: Arc<tokio::sync::Mutex<()>>,
    hung_part: Option<DiskPart>,
    /// Set once the disk has hung.
    has_hung: bool,
    space: DiskSpace,
    /// Set after a failed log sync. raft-log stops its sync thread then, so all later syncs fail
    /// too.
    log_failed: bool,
    /// Set once any sync has failed.
    was_full: bool,
    /// The time of the first failed log sync, and the number of failures.
    log_failures: Option<(Instant, u32)>,
    coverage: Coverage,
    /// The folder for the copy of the disk at a power cut.
    power_cut_folder: PathBuf,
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
            rng: Mutex::new(rng(seed, 1)),
            disk: None,
        })
    }

    /// A machine whose disk holds the contents of a folder. Its other arguments are the disk's
    /// behaviour, the receiver of power cuts during writes, and the counter of fault effects.
    pub fn with_disk(
        scheduler: &Arc<Scheduler>,
        number: MachineId,
        seed: u64,
        disk_id: u64,
        (root, disk_faults, power_cuts, coverage): (
            &Path,
            DiskFaults,
            mpsc::UnboundedSender<MachineId>,
            Coverage,
        ),
    ) -> io::Result<Arc<Machine>> {
        let machine_disk = MachineDisk {
            id: disk_id,
            disk: Disk::with_durable_contents(root)?,
            root: root.to_path_buf(),
            disk_faults,
            rng: rng(seed, number << 8 | 2),
            log_free_at: Instant::now(),
            log_lock: Arc::default(),
            hung_part: None,
            has_hung: false,
            space: DiskSpace::Enough,
            log_failed: false,
            was_full: false,
            log_failures: None,
            coverage,
            power_cut_folder: root.with_extension("cut"),
            power_cut: None,
            power_cuts,
        };
        Ok(Arc::new_cyclic(|this| Machine {
            number,
            scheduler: scheduler.clone(),
            this: this.clone(),
            rng: Mutex::new(rng(seed, number << 8 | 1)),
            disk: Some(Mutex::new(machine_disk)),
        }))
    }

    /// Starts a task on this machine.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let host = self.this.upgrade().expect("whoever calls holds it");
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

    /// Cuts the power, or kills the process if `gentle`. Drops all tasks, and copies the disk to a
    /// new folder.
    pub async fn crash(&self, to: &Path, process_only: bool) -> Loss {
        let loss = {
            let mut machine_disk = self.machine_disk().lock();
            let machine_disk = &mut *machine_disk;
            match machine_disk.power_cut.take() {
                // The power was cut earlier, during a write.
                Some(loss) => {
                    std::fs::rename(&machine_disk.power_cut_folder, to).expect("the copy is moved");
                    loss
                }
                None => machine_disk
                    .disk
                    .crash_image(to, process_only, &mut machine_disk.rng)
                    .expect("the disk is copied"),
            }
        };
        self.scheduler.crash(self.number).await;
        let root = self.machine_disk().lock().root.clone();
        std::fs::remove_dir_all(root).ok();
        loss
    }

    /// Fills the disk partly or completely, or frees its space.
    pub fn set_full(&self, full: bool) {
        let mut machine_disk = self.machine_disk().lock();
        machine_disk.space = match full {
            true if machine_disk.rng.random() => DiskSpace::Scarce,
            true => DiskSpace::Full,
            false => DiskSpace::Enough,
        };
    }

    /// Lets the disk hang while `work` runs. A restarted node has another machine, whose disk works.
    pub async fn hang_during(&self, part: DiskPart, work: impl Future<Output = ()>) {
        let log_lock = self.machine_disk().lock().log_lock.clone();
        let _guard = if part == DiskPart::State { None } else { Some(log_lock.lock().await) };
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
    /// failures are allowed, because a failed purge does no harm. A disk that hangs may keep them from the node.
    pub fn ignores_sync_errors(&self) -> bool {
        const GRACE_PERIOD: Duration = Duration::from_secs(2);
        const MIN_FAILURES: u32 = 4;
        let machine_disk = self.machine_disk().lock();
        !machine_disk.has_hung
            && machine_disk
                .log_failures
                .is_some_and(|(since, times)| times >= MIN_FAILURES && since.elapsed() > GRACE_PERIOD)
    }

    pub fn set_disk_faults(&self, disk_faults: DiskFaults) {
        self.machine_disk().lock().disk_faults = disk_faults;
    }

    fn machine_disk(&self) -> &Mutex<MachineDisk> {
        self.disk.as_ref().expect("a node's machine has a disk")
    }
}

impl MachineDisk {
    /// Records a failed sync.
    fn fail_sync(&mut self, path: &Path) -> io::Error {
        self.was_full = true;
        self.coverage.hit(FaultEffect::DiskFull);
        self.disk.fail_sync(path);
        io::Error::from(io::ErrorKind::StorageFull)
    }
}

impl SimulatedMachine for Machine {
    fn spawn(&self, task: BoxFuture<'static, ()>) -> u64 {
        let host = self.this.upgrade().expect("its tasks hold it");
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

    fn sync(&self, path: &Path) -> io::Result<()> {
        let mut machine_disk = self.machine_disk().lock();
        let machine_disk = &mut *machine_disk;
        let fails = machine_disk.space == DiskSpace::Full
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
            machine_disk.power_cut = Some(machine_disk.disk.crash_image(
                &machine_disk.power_cut_folder,
                false,
                &mut machine_disk.rng,
            )?);
            // The task runs on until its poll returns, but nobody sees the results.
            self.scheduler.crash_after_poll(self.number);
            machine_disk.power_cuts.send(self.number).ok();
        }
        machine_disk.disk.sync(path)
    }

    fn sync_log(&self, folder: &Path, done: SyncCallback) {
        let (due, slow, fails) = {
            let mut machine_disk = self.machine_disk().lock();
            let machine_disk = &mut *machine_disk;
            let (min, max) = machine_disk.disk_faults.sync_time;
            let mut latency = machine_disk.rng.random_range(min..=max);
            let slow = machine_disk.disk_faults.slow_one_in > 0
                && machine_disk.rng.random_ratio(1, machine_disk.disk_faults.slow_one_in);
            if slow {
                latency *= 100;
            }
            machine_disk.log_free_at = machine_disk.log_free_at.max(Instant::now()) + latency;
            machine_disk.log_failed |= machine_disk.space == DiskSpace::Full;
            if machine_disk.log_failed {
                let (_, times) = machine_disk.log_failures.get_or_insert((Instant::now(), 0));
                *times += 1;
            }
            (machine_disk.log_free_at, slow, machine_disk.log_failed)
        };
        let lengths = Disk::log_lengths(folder);
        let this = self.this.upgrade().expect("its tasks hold it");
        let folder = folder.to_path_buf();
        let machine = this.clone();
        this.spawn(async move {
            tokio::time::sleep_until(due).await;
            let log_lock = {
                let machine_disk = machine.machine_disk().lock();
                if matches!(machine_disk.hung_part, Some(DiskPart::Log | DiskPart::Whole)) {
                    machine_disk.coverage.hit(FaultEffect::HungLog);
                }
                machine_disk.log_lock.clone()
            };
            let _guard = log_lock.lock().await;
            let synced = {
                let mut machine_disk = machine.machine_disk().lock();
                if slow {
                    machine_disk.coverage.hit(FaultEffect::SlowDisk);
                }
                match (lengths, fails) {
                    (Ok(_), true) => Err(machine_disk.fail_sync(&folder)),
                    (Ok(lengths), false) => machine_disk.disk.log_synced(&folder, &lengths),
                    (Err(error), _) => Err(error),
                }
            };
            done(synced);
        });
    }

    fn open_kv_store(&self, folder: &Path) -> Result<Box<dyn KvStore>, Fault> {
        table::open(folder)
    }
}
