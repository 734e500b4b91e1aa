//! Power cuts of a real node. Its data lies on an ext4 file system in an image file. A power cut
//! copies that file while the node is stopped.
//!
//! Data that the node did not sync is in the page cache of the inner file system, and so not in the
//! copy. kill -9 cannot test that, because the page cache survives it. The cluster has one voter,
//! so that everything acknowledged is on this disk. The test needs root, loop devices and
//! `mkfs.ext4`, and is skipped without them.

use crate::cluster::{Cluster, Options};
use crate::corruption::memory_folder;
use crate::harness::{assert_clean, rng, seed, within};
use crate::program::{self, tool};
use crate::scenario::Scenario;
use crate::traffic::LoadConfig;
use clap::Args;
use futures::FutureExt;
use rand::RngExt;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

/// The exit code of a skipped run.
const EXIT_SKIPPED: u8 = 77;
/// The exit code after Ctrl-C.
const EXIT_INTERRUPTED: u8 = 130;
/// The time limit of a run without its cuts.
const RUN_TIMEOUT: Duration = Duration::from_secs(300);
/// The time limit of each cut.
const CUT_TIMEOUT: Duration = Duration::from_secs(120);
/// The minimum number of transactions of a valid run.
const MIN_TRANSACTIONS: usize = 100;
const DISK_MIB: u64 = 192;

/// Cuts the power of a node under load, and checks what is left
#[derive(Args, Clone, Debug)]
pub struct Power {
    /// Seed of an earlier run; repeats it as far as the timing of processes allows
    #[arg(long)]
    seed: Option<u64>,
    /// Number of power cuts
    #[arg(long, default_value_t = 5)]
    cuts: u32,
    /// Let syncs succeed without being made (strace); the run must then find lost data
    #[arg(long)]
    lie: bool,
}

/// The folder with the disk image. Deleted when dropped, but kept after a panic.
struct DiskFolder(Option<tempfile::TempDir>);

impl DiskFolder {
    fn path(&self) -> &Path {
        self.0.as_ref().expect("it is taken only when the folder is dropped").path()
    }
}

impl Drop for DiskFolder {
    fn drop(&mut self) {
        if std::thread::panicking()
            && let Some(folder) = self.0.take()
        {
            eprintln!("the disk is kept in {} (mount it with -o loop)", folder.keep().display());
        }
    }
}

/// A mounted disk image. Dropping it unmounts it and frees its loop device.
struct Mounted {
    mount_point: PathBuf,
}

impl Mounted {
    fn at(mount_point: &Path, image: &Path) -> Result<Mounted, String> {
        tool("mount", &["-o", "loop", as_text(image), as_text(mount_point)])?;
        Ok(Mounted { mount_point: mount_point.to_path_buf() })
    }
}

impl Drop for Mounted {
    fn drop(&mut self) {
        // A process that was just killed may still hold it. Then the unmount is deferred.
        let mount_point = as_text(&self.mount_point);
        if tool("umount", &[mount_point]).is_err()
            && let Err(error) = tool("umount", &["-l", mount_point])
        {
            eprintln!("{mount_point} stays mounted: {error}");
        }
    }
}

fn as_text(path: &Path) -> &str {
    path.to_str().expect("temporary folders have plain names")
}

/// Copies the disk as it is at one moment. The file system of a stopped node may still be writing back.
fn copy_disk(image: &Path, to: &Path) -> Result<(), String> {
    for _ in 0..20 {
        tool("cp", &["--sparse=always", as_text(image), as_text(to)])?;
        // The copy equals the image, so nothing changed during copying.
        if tool("cmp", &["-s", as_text(image), as_text(to)]).is_ok() {
            return Ok(());
        }
    }
    Err("the disk never stops changing".into())
}

impl Power {
    pub fn run(self) -> ExitCode {
        let seed = self.seed.unwrap_or_else(seed);
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
        let runtime = runtime.expect("a runtime needs two threads");
        let lie = if self.lie { " --lie" } else { "" };
        let replay = format!("seed {seed}; replay: scripts/power.sh {seed} {}{lie}", self.cuts);
        println!("{replay}");
        let limit = RUN_TIMEOUT + CUT_TIMEOUT * self.cuts;
        let run = AssertUnwindSafe(within(limit, "the run", self.run_cuts(seed))).catch_unwind();
        runtime.block_on(async {
            // Ctrl-C drops everything in good order.
            tokio::select! {
                // The panic has printed the reason and the folder.
                result = run => result.unwrap_or_else(|_| {
                    println!("FAILED; {replay}");
                    ExitCode::FAILURE
                }),
                _ = tokio::signal::ctrl_c() => ExitCode::from(EXIT_INTERRUPTED),
            }
        })
    }

    /// Creates the disk and cuts the power. Every failure panics, so that the files are kept.
    async fn run_cuts(&self, seed: u64) -> ExitCode {
        let folder = DiskFolder(Some(memory_folder()));
        let mount_point = folder.path().join("disk");
        std::fs::create_dir(&mount_point).expect("a folder to mount at");
        let mut image = folder.path().join("image-0");
        let made = std::fs::File::create(&image).and_then(|file| file.set_len(DISK_MIB << 20));
        made.expect("a file for the disk");
        let mounted = tool("mkfs.ext4", &["-q", "-F", as_text(&image)])
            .and_then(|()| Mounted::at(&mount_point, &image));
        let mut disk = match mounted {
            Ok(disk) => Some(disk),
            Err(error) => {
                println!("skipped: cannot mount a disk: {error}");
                return ExitCode::from(EXIT_SKIPPED);
            }
        };

        let started = Instant::now();
        // Declared after the disk, so that the processes end before it is unmounted.
        let options = Options { voters: 1, snapshot_entries: 150, keep_entries: 30, ..Options::default() };
        let mut cluster = Cluster::create(options);
        cluster.nodes[0].data = mount_point.join("node");
        let mut scenario = Scenario::with_cluster(seed, cluster.started().await).await;
        if self.lie {
            scenario.cluster.nodes[0].runner = program::without_syncs();
            scenario.cluster.terminate(0).await;
            scenario.cluster.start_node(0).await;
        }

        let mut random = rng(seed, 77);
        let load = scenario.load(0, &LoadConfig::default());
        let mut start_failure = None;
        for cut in 1..=self.cuts {
            scenario.wait_for_calls(random.random_range(60..300)).await;
            scenario.cluster.pause(0);
            let copy = folder.path().join(format!("image-{cut}"));
            let copied = copy_disk(&image, &copy);
            scenario.cluster.kill(0);
            copied.expect("the disk is copied");
            drop(disk.take());
            std::fs::remove_file(&image).expect("the old disk is deleted");
            image = copy;
            disk = Some(Mounted::at(&mount_point, &image).expect("what is left of the disk is mounted"));
            if let Err(exit) = scenario.cluster.try_start_node(0).await {
                let last_line = exit.stderr.lines().last().unwrap_or_default();
                start_failure = Some(format!("cut {cut}: the node ends with {:?}: {last_line}", exit.code));
                break;
            }
            println!("cut {cut} after {} calls", scenario.history.sent());
        }

        if start_failure.is_none() {
            scenario.wait_for_calls(100).await;
        }
        let violations = match start_failure.or_else(|| scenario.watcher.failure()) {
            Some(violation) => vec![violation],
            None => {
                scenario.stop(load, MIN_TRANSACTIONS).await;
                let report = scenario.check(MIN_TRANSACTIONS).await;
                println!("{} transactions up to index {}", report.transactions, report.index);
                report.violations
            }
        };

        let cuts = self.cuts;
        let seconds = started.elapsed().as_secs_f64();
        if self.lie {
            assert!(!violations.is_empty(), "{cuts} cuts without syncs, and no data is missing");
            violations.iter().take(8).for_each(|violation| println!("{violation}"));
            println!("{cuts} cuts without syncs, {} violations, {seconds:.0} s", violations.len());
        } else {
            assert_clean(&violations);
            println!("{cuts} cuts, nothing lost, {seconds:.0} s");
        }
        ExitCode::SUCCESS
    }
}
