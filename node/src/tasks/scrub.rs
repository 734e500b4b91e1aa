//! The scrubber: reads all files of the node in a set time, and repairs damage before anybody needs the
//! bytes.
//!
//! Suspect files, in which a reader has met damage, are scrubbed at once. Failed repairs are retried with a
//! backoff. `docs/internals/storage.md` has a table of what is done for each kind of file.

use crate::health::fitness;
use crate::health::scrub_status::{ScrubStatus, ScrubTarget};
use crate::notary::Notary;
use crate::offline::data_dir::DataDir;
use crate::offline::held_dir::SharedDataDir;
use crate::peers::{Peers, StatusDetail};
use crate::raft::transport::ConnectionPool;
use crate::raft::{Consensus, save_members};
use host::clock;
use host::fault::Fault;
use parking_lot::Mutex;
use state::{RepairRequest, ScrubStep, State, StateScrub};
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The time that a disk gets to recover, before its error is reported.
const DISK_RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// The delay before the first round, in which the node catches up.
const STARTUP_DELAY: Duration = Duration::from_secs(60);
/// The lowest rate of a round, in bytes a second.
const MIN_BYTES_PER_SECOND: f64 = 1e6;
/// The rate for suspect files, in bytes a second.
const SUSPECT_BYTES_PER_SECOND: f64 = 100e6;
/// The fraction of a round that the throttle schedules. The rest is slack for the reads themselves.
const PLANNED_FRACTION: f64 = 0.9;
const SUSPECT_POLL_INTERVAL: Duration = Duration::from_millis(500);
const MIN_BACKOFF: Duration = Duration::from_millis(500);
const MAX_BACKOFF: Duration = Duration::from_secs(3_600);
/// The size of the hash of one leaf in the files of the tree.
const LEAF_BYTES: u64 = 32;
/// The amounts of a peer's journal to fetch, tried in this order. The larger amount is for longer damaged
/// ranges.
const JOURNAL_FETCH_BYTES: [u32; 2] = [64 << 10, 4 << 20];

/// The task that scrubs.
pub(crate) struct ScrubTask {
    pub consensus: Consensus,
    pub state: State,
    pub pool: Arc<ConnectionPool>,
    pub peers: Arc<Peers>,
    pub notary: Arc<Notary>,
    pub data_dir: SharedDataDir,
    /// Its progress, and the damage that remains.
    pub status: Mutex<ScrubStatus>,
}

impl ScrubTask {
    /// Scrubs for ever. A round takes this long at most.
    pub async fn run(self: Arc<Self>, round: Duration) {
        tokio::select! {
            biased;
            never = self.scrub_suspects() => match never {},
            never = self.scrub_periodically(round) => match never {},
        }
    }

    async fn scrub_periodically(self: &Arc<Self>, round: Duration) -> Infallible {
        sleep(round.min(STARTUP_DELAY)).await;
        loop {
            let started = Instant::now();
            let task = self.clone();
            let mut targets = host::blocking(move || task.all_targets()).await.unwrap_or_default();
            // The round starts at a random file, so that a node that is often restarted still reaches all
            // files.
            let first = host::random() as usize % targets.len().max(1);
            targets.rotate_left(first);

            let total = targets.iter().map(|(_, bytes)| bytes).sum::<u64>().max(1);
            let rate = MIN_BYTES_PER_SECOND.max(total as f64 / round.mul_f64(PLANNED_FRACTION).as_secs_f64());
            let mut done = 0;
            for (target, bytes) in targets {
                let report_progress =
                    |read: u64| self.status.lock().set_round_progress(done + read.min(bytes), total);
                TargetScrubber::new(self, rate, &report_progress).scrub(target).await;
                done += bytes;
            }

            self.status.lock().set_round_progress(total, total);
            self.status.lock().finished = Some(clock::now());
            tracing::debug!(took = ?started.elapsed(), "all files were scrubbed");
            sleep(round.saturating_sub(started.elapsed())).await;
        }
    }

    /// All files of the node, with their sizes.
    fn all_targets(&self) -> Vec<(ScrubTarget, u64)> {
        let mut targets = Vec::new();
        for (target, bytes) in self.state.scrub_targets() {
            targets.push((ScrubTarget::State(target), bytes));
        }
        for (path, bytes) in self.consensus.log_files() {
            targets.push((ScrubTarget::Log(path), bytes));
        }
        targets.push((ScrubTarget::Tree, LEAF_BYTES * self.notary.size()));
        targets.push((ScrubTarget::Identity, 0));
        targets
    }

    /// Scrubs the files in which readers have met damage, and those that are still damaged. It also keeps the
    /// file `MEMBERS` up to date.
    async fn scrub_suspects(self: &Arc<Self>) -> Infallible {
        let mut backoff = MIN_BACKOFF;
        let mut last_targets = BTreeSet::new();
        let mut last_attempt = Instant::now();
        let mut suspects = BTreeSet::new();
        let mut last_membership = None;
        loop {
            sleep(SUSPECT_POLL_INTERVAL).await;
            let membership = self.consensus.status().membership;
            if membership != last_membership {
                last_membership = membership;
                suspects.insert(ScrubTarget::Identity);
            }
            if self.pool.transfers.take_snapshot_failure() {
                self.state.request_parts_scrub();
            }
            suspects.extend(self.state.take_suspect_targets().into_iter().map(ScrubTarget::State));
            let damaged: BTreeSet<ScrubTarget> = self.status.lock().damage.keys().cloned().collect();
            let targets: BTreeSet<ScrubTarget> = suspects.union(&damaged).cloned().collect();

            // A new target is scrubbed at once. The same ones are retried only after the backoff.
            if targets.is_empty() || !targets.is_subset(&last_targets) {
                backoff = MIN_BACKOFF;
            } else if last_attempt.elapsed() >= backoff {
                backoff = MAX_BACKOFF.min(backoff * 2);
            } else {
                continue;
            }

            suspects.clear();
            for target in &targets {
                TargetScrubber::new(self, SUSPECT_BYTES_PER_SECOND, &|_| {}).scrub(target.clone()).await;
            }
            last_targets = targets;
            last_attempt = Instant::now();
        }
    }

    /// Writes `VERSION`, `VOTE` and `MEMBERS` again if they are damaged or outdated. It may block.
    fn repair_identity_files(&self) -> Result<(), Fault> {
        let version_damage = self.data_dir.with(DataDir::repair).unwrap_or(Ok(None))?;
        let vote_damage = self.consensus.repair_vote_copy()?;
        for damage in [version_damage, vote_damage].into_iter().flatten() {
            self.state.record_repair(&damage, "written again");
        }
        self.save_members()
    }

    /// Brings the file `MEMBERS` up to date. It may block.
    pub fn save_members(&self) -> Result<(), Fault> {
        // A node that has stopped no longer has its directory.
        let members = self.consensus.status().members;
        self.data_dir.with(|dir| save_members(&dir.path, &members)).unwrap_or(Ok(()))
    }
}

/// Scrubs one target at a limited rate.
struct TargetScrubber<'a> {
    task: &'a Arc<ScrubTask>,
    /// The bytes that may be read in a second.
    rate: f64,
    /// Called with the bytes that have been read so far.
    report_progress: &'a (dyn Fn(u64) + Sync),
    bytes_read: u64,
    started: Instant,
}

impl<'a> TargetScrubber<'a> {
    fn new(
        task: &'a Arc<ScrubTask>,
        rate: f64,
        report_progress: &'a (dyn Fn(u64) + Sync),
    ) -> TargetScrubber<'a> {
        TargetScrubber { task, rate, report_progress, bytes_read: 0, started: Instant::now() }
    }

    /// Scrubs the target, and records in the status whether damage remains.
    async fn scrub(mut self, target: ScrubTarget) {
        let mut result = self.scrub_once(&target).await;
        if result.as_ref().is_err_and(Fault::is_transient_io) {
            sleep(DISK_RETRY_INTERVAL).await;
            result = self.scrub_once(&target).await;
        }

        let damage = &mut self.task.status.lock().damage;
        match result {
            Ok(()) => {
                damage.remove(&target);
            }
            Err(fault) => {
                let text = fault.without_hint().to_string();
                let is_new = damage.insert(target, text.clone()).is_none();
                if is_new {
                    tracing::error!("{text}: not mended yet");
                }
            }
        }
    }

    async fn scrub_once(&mut self, target: &ScrubTarget) -> Result<(), Fault> {
        match target {
            ScrubTarget::State(target) => self.scrub_state(target).await,
            ScrubTarget::Log(path) => self.scrub_log(path).await,
            ScrubTarget::Tree => self.scrub_tree().await,
            ScrubTarget::Identity => self.scrub_identity_files().await,
        }
    }

    /// Counts bytes that were read, and waits until the rate allows more.
    async fn throttle(&mut self, bytes: u64) {
        self.bytes_read += bytes;
        self.task.status.lock().bytes_read += bytes;
        (self.report_progress)(self.bytes_read);
        let planned = Duration::from_secs_f64(self.bytes_read as f64 / self.rate);
        sleep(planned.saturating_sub(self.started.elapsed())).await;
    }

    /// Scrubs files of the state. Fails with the first damage that could not be repaired.
    async fn scrub_state(&mut self, target: &state::ScrubTarget) -> Result<(), Fault> {
        let task = self.task;
        let mut result = Ok(());
        let state = &task.state;
        let repairs_before = state.repair_count();
        let scrub = Arc::new(Mutex::new(state.scrub(target.clone())));
        loop {
            match run_blocking_step(&scrub, StateScrub::step).await? {
                ScrubStep::Read(bytes) => self.throttle(bytes).await,
                ScrubStep::Done => break,
                ScrubStep::NeedsPeer(request, damage) => {
                    if self.repair_from_peers(&scrub, request).await? {
                        state.record_repair(&damage, "mended from another node");
                        continue;
                    }
                    let known = damage.clone();
                    let is_repaired =
                        run_blocking_step(&scrub, move |scrub| scrub.repair_locally(&known)).await?;
                    if !is_repaired && result.is_ok() {
                        result = Err(damage);
                    }
                }
                ScrubStep::NeedsRestart(damage) => {
                    if self.may_restart(target).await {
                        let state = state.clone();
                        let target = target.clone();
                        let damage = damage.clone();
                        host::blocking(move || state.stop_for_rebuild(&target, damage)).await?;
                    }
                    return Err(damage);
                }
            }
        }

        if matches!(target, state::ScrubTarget::Snapshot(_)) && state.repair_count() > repairs_before {
            // Otherwise, a damaged snapshot would be sent again and again.
            task.pool.transfers.release_all();
        }
        result
    }

    /// Peer repair: overwrites damage with the bytes of another node. Returns false if none has them.
    async fn repair_from_peers(
        &self,
        scrub: &Arc<Mutex<StateScrub>>,
        request: RepairRequest,
    ) -> Result<bool, Fault> {
        let pool = &self.task.pool;
        let mut members = self.task.consensus.status().members;
        members.remove(&pool.node());
        let repair_with = async |bytes: Option<bytes::Bytes>| match bytes {
            Some(bytes) => run_blocking_step(scrub, move |scrub| scrub.repair_with(&bytes)).await,
            None => Ok(false),
        };

        match request {
            RepairRequest::Part(part) => repair_with(pool.fetch_part(&members, &part).await).await,
            RepairRequest::JournalRecords(from) => {
                for max_bytes in JOURNAL_FETCH_BYTES {
                    for (node, member) in &members {
                        let records = pool.fetch_journal_records(*node, member, from, max_bytes).await;
                        if repair_with(records).await? {
                            return Ok(true);
                        }
                    }
                }
                Ok(false)
            }
        }
    }

    /// True if this node may restart now to repair itself, because the other voters have a quorum without it.
    /// With fewer than three voters they never have, but the node may still restart to rebuild its keys.
    async fn may_restart(&self, target: &state::ScrubTarget) -> bool {
        let status = self.task.consensus.status();
        let statuses = self.task.peers.statuses(StatusDetail::Short).await;
        let is_fit = |voter| statuses.get(voter).is_some_and(|reply| fitness::counts_as_fit(reply.fitness()));
        let fit_voters = status.voters.iter().filter(|voter| is_fit(*voter)).count();
        fit_voters * 2 > status.voters.len()
            || (*target == state::ScrubTarget::Keys && status.voters.len() < 3)
    }

    /// Scrubs a file of the Raft log, and purges it if it is damaged.
    async fn scrub_log(&mut self, path: &Path) -> Result<(), Fault> {
        let mut offset = 0;
        let damage = loop {
            let consensus = self.task.consensus.clone();
            let file = path.to_path_buf();
            match host::blocking(move || consensus.verify_log_file_step(&file, offset)).await? {
                Ok(Some(next)) => {
                    self.throttle(next - offset).await;
                    offset = next;
                }
                Ok(None) => return Ok(()),
                Err(fault) if fault.is_transient_io() => return Err(fault),
                Err(damage) => break damage,
            }
        };

        if !self.task.consensus.purge_file(path).await? {
            return Err(damage);
        }
        self.task.state.record_repair(&damage, "the file was purged behind a snapshot");
        Ok(())
    }

    async fn scrub_tree(&mut self) -> Result<(), Fault> {
        let mut next_tile = Some(Default::default());
        while let Some(tile) = next_tile {
            let step = self.task.notary.scrub(tile).await?;
            self.throttle(step.bytes_read).await;
            next_tile = step.next;
        }
        Ok(())
    }

    async fn scrub_identity_files(&mut self) -> Result<(), Fault> {
        let task = self.task.clone();
        host::blocking(move || task.repair_identity_files()).await?
    }
}

/// Runs a step of a scrub on a thread that may block.
async fn run_blocking_step<T: Send + 'static>(
    scrub: &Arc<Mutex<StateScrub>>,
    work: impl FnOnce(&mut StateScrub) -> Result<T, Fault> + Send + 'static,
) -> Result<T, Fault> {
    let scrub = scrub.clone();
    host::blocking(move || work(&mut scrub.lock())).await?
}
