//! The scrubber: reads all files of the node in a set time, and mends damage before anybody needs the bytes.
//!
//! Files in which a reader has met damage are read at once, and so are those whose damage could not be mended yet.
//! `docs/storage.md` has a table of what is done for each kind of file.

use crate::health::fitness;
use crate::health::scrub_status::ScrubTarget;
use crate::raft::save_members;
use crate::shared::{Shared, until_stop};
use platform::clock;
use platform::fault::Fault;
use state::{RepairRequest, ScrubStep, StateScrub};
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The pause before the first round, in which the node catches up.
const STARTUP_DELAY: Duration = Duration::from_secs(60);
/// The bytes that are read in a second: at least, and where damage is suspected.
const RATE: (f64, f64) = (1e6, 100e6);
/// The pause before damage is tried again: at first, and at most.
const RETRY: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(3_600));
/// The bytes of another node's journal that are asked for: at first, and if the damage is longer.
const JOURNAL_FETCH_BYTES: [u32; 2] = [64 << 10, 4 << 20];

/// Runs until the node stops. A round takes this long at most.
pub(crate) async fn run(shared: Arc<Shared>, round: Duration) {
    tokio::select! {
        biased;
        () = until_stop(shared.stopping.clone()) => {}
        never = scrub_suspects(&shared) => match never {},
        never = scrub_periodically(&shared, round) => match never {},
    }
}

async fn scrub_periodically(shared: &Arc<Shared>, round: Duration) -> Infallible {
    sleep(round.min(STARTUP_DELAY)).await;
    loop {
        let started = Instant::now();
        let cloned = shared.clone();
        let mut targets = platform::blocking(move || all_targets(&cloned)).await.unwrap_or_default();
        // A node that is often restarted still gets to all of them.
        let first = platform::random() as usize % targets.len().max(1);
        targets.rotate_left(first);
        let total = targets.iter().map(|(_, bytes)| bytes).sum::<u64>().max(1);
        let mut done = 0;
        // A tenth of the time is left for the reading itself.
        let rate = RATE.0.max(total as f64 / round.mul_f64(0.9).as_secs_f64());
        for (target, bytes) in targets {
            let report_progress =
                |read: u64| shared.scrub_status.lock().round = (done + read.min(bytes), total);
            Scrubber {
                shared,
                rate,
                report_progress: &report_progress,
                bytes_read: 0,
                started: Instant::now(),
            }
            .scrub(target)
            .await;
            done += bytes;
        }
        shared.scrub_status.lock().round = (total, total);
        shared.scrub_status.lock().finished = Some(clock::now());
        tracing::debug!(took = ?started.elapsed(), "all files were scrubbed");
        sleep(round.saturating_sub(started.elapsed())).await;
    }
}

fn all_targets(shared: &Shared) -> Vec<(ScrubTarget, u64)> {
    let state =
        shared.state.scrub_targets().into_iter().map(|(piece, bytes)| (ScrubTarget::State(piece), bytes));
    let log = shared.consensus.log_files().into_iter().map(|(path, bytes)| (ScrubTarget::Log(path), bytes));
    state
        .chain(log)
        .chain([(ScrubTarget::Tree, 32 * shared.notary.size()), (ScrubTarget::Identity, 0)])
        .collect()
}

/// Scrubs the files in which readers have met damage, and those that still have some. Also notes new members.
async fn scrub_suspects(shared: &Arc<Shared>) -> Infallible {
    let mut backoff = RETRY.0;
    let mut tried = (BTreeSet::new(), Instant::now());
    let mut suspects = BTreeSet::new();
    let mut membership = None;
    loop {
        sleep(RETRY.0).await;
        let now = shared.consensus.status().membership;
        if std::mem::replace(&mut membership, now) != now {
            suspects.insert(ScrubTarget::Identity);
        }
        if shared.pool.transfers.take_suspect() {
            shared.state.suspect_parts();
        }
        suspects.extend(shared.state.take_suspects().into_iter().map(ScrubTarget::State));
        let damaged: BTreeSet<ScrubTarget> = shared.scrub_status.lock().damage.keys().cloned().collect();
        let wanted: BTreeSet<ScrubTarget> = suspects.union(&damaged).cloned().collect();
        if wanted.is_empty() || !wanted.is_subset(&tried.0) {
            backoff = RETRY.0;
        } else if tried.1.elapsed() >= backoff {
            backoff = RETRY.1.min(backoff * 2);
        } else {
            continue;
        }
        suspects.clear();
        for target in wanted.clone() {
            Scrubber {
                shared,
                rate: RATE.1,
                report_progress: &|_| {},
                bytes_read: 0,
                started: Instant::now(),
            }
            .scrub(target)
            .await;
        }
        tried = (wanted, Instant::now());
    }
}

/// The scrubbing of some files.
struct Scrubber<'a> {
    shared: &'a Arc<Shared>,
    /// The bytes that may be read in a second.
    rate: f64,
    /// Hears of the bytes that were read so far.
    report_progress: &'a (dyn Fn(u64) + Sync),
    bytes_read: u64,
    started: Instant,
}

impl Scrubber<'_> {
    async fn scrub(mut self, target: ScrubTarget) {
        let scrubbed = match &target {
            ScrubTarget::State(piece) => self.scrub_state(piece).await,
            ScrubTarget::Log(path) => self.scrub_log(path).await,
            ScrubTarget::Tree => self.scrub_tree().await,
            ScrubTarget::Identity => self.scrub_identity().await,
        };
        let damage = &mut self.shared.scrub_status.lock().damage;
        match scrubbed.err().map(|fault| fault.without_hint()) {
            Some(text) if damage.insert(target.clone(), text.clone()).is_none() => {
                tracing::error!("{text}: not mended yet");
            }
            Some(_) => {}
            None => drop(damage.remove(&target)),
        }
    }

    /// Waits for the time that these bytes are worth.
    async fn throttle(&mut self, bytes: u64) {
        self.bytes_read += bytes;
        self.shared.scrub_status.lock().bytes_read += bytes;
        (self.report_progress)(self.bytes_read);
        sleep(
            Duration::from_secs_f64(self.bytes_read as f64 / self.rate)
                .saturating_sub(self.started.elapsed()),
        )
        .await;
    }

    /// Fails with the first damage that stays.
    async fn scrub_state(&mut self, piece: &state::ScrubTarget) -> Result<(), Fault> {
        let shared = self.shared;
        let mut result = Ok(());
        let state = &shared.state;
        let repairs = shared.state.repair_count();
        let scrub = Arc::new(parking_lot::Mutex::new(state.scrub(piece.clone())));
        loop {
            match on_disk(&scrub, StateScrub::step).await? {
                ScrubStep::Read(bytes) => self.throttle(bytes).await,
                ScrubStep::Done => break,
                ScrubStep::NeedsPeer(want, damage)
                    if self.repair_from_peers(&scrub, want.clone()).await? =>
                {
                    state.record_repair(&damage, "mended from another node");
                }
                ScrubStep::NeedsPeer(_, damage) => {
                    let known = damage.clone();
                    if !on_disk(&scrub, move |scrub| scrub.repair_locally(&known)).await? {
                        result = result.and(Err(damage));
                    }
                }
                ScrubStep::NeedsRestart(damage) => {
                    if self.may_restart(piece).await {
                        let state = state.clone();
                        let piece = piece.clone();
                        let damage = damage.clone();
                        platform::blocking(move || state.stop_for_rebuild(&piece, damage)).await?;
                    }
                    return Err(damage);
                }
            }
        }
        if matches!(piece, state::ScrubTarget::Snapshot(_)) && state.repair_count() > repairs {
            // Otherwise, a damaged snapshot would be sent again and again.
            shared.pool.transfers.release_all();
        }
        result
    }

    /// Mends damage with the bytes of another node. Returns false if none has them.
    async fn repair_from_peers(
        &self,
        scrub: &Arc<parking_lot::Mutex<StateScrub>>,
        want: RepairRequest,
    ) -> Result<bool, Fault> {
        let pool = &self.shared.pool;
        let mut members = self.shared.consensus.status().members;
        members.remove(&pool.node());
        let supply = async |bytes: Option<bytes::Bytes>| match bytes {
            Some(bytes) => on_disk(scrub, move |scrub| scrub.repair_with(&bytes)).await,
            None => Ok(false),
        };
        let from = match want {
            RepairRequest::Part(part) => return supply(pool.fetch_part(&members, &part).await).await,
            RepairRequest::JournalRecords(from) => from,
        };
        for max_bytes in JOURNAL_FETCH_BYTES {
            for (node, member) in &members {
                if supply(pool.fetch_journal_records(*node, member, from, max_bytes).await).await? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// True if this node may start anew now: the other voters go on without it. A node without others can still build its
    /// keys.
    async fn may_restart(&self, piece: &state::ScrubTarget) -> bool {
        let status = self.shared.consensus.status();
        let verdicts = self.shared.call_members(|shared, node, member| async move {
            Some(shared.fetch_status(node, &member, 0, true).await.ok()?.fitness())
        });
        let fit = verdicts.await.into_iter().filter(|(_, verdict)| fitness::counts_as_fit(*verdict));
        let fit = fit.filter(|(node, _)| status.voters.contains(node)).count();
        fit * 2 > status.voters.len() || (*piece == state::ScrubTarget::Keys && status.voters.len() < 3)
    }

    async fn scrub_log(&mut self, path: &Path) -> Result<(), Fault> {
        let mut at = 0;
        let damage = loop {
            let consensus = self.shared.consensus.clone();
            let file = path.to_path_buf();
            match platform::blocking(move || consensus.check_log(&file, at)).await? {
                Ok(Some(next)) => self.throttle(next - std::mem::replace(&mut at, next)).await,
                Ok(None) => return Ok(()),
                Err(damage) => break damage,
            }
        };
        if !self.shared.consensus.purge_file(path).await? {
            return Err(damage);
        }
        self.shared.state.record_repair(&damage, "the file was purged behind a snapshot");
        Ok(())
    }

    async fn scrub_tree(&mut self) -> Result<(), Fault> {
        let mut at = Some(Default::default());
        while let Some(tile) = at {
            let (bytes, next) = self.shared.notary.scrub(tile).await?;
            self.throttle(bytes).await;
            at = next;
        }
        Ok(())
    }

    async fn scrub_identity(&mut self) -> Result<(), Fault> {
        let shared = self.shared.clone();
        let check = move || {
            let version = shared.data_dir.lock().as_ref().map(|dir| dir.repair()).transpose()?.flatten();
            for damage in version.into_iter().chain(shared.consensus.repair_vote_copy()?) {
                shared.state.record_repair(&damage, "written again");
            }
            // A node that has stopped no longer has its directory.
            let members = shared.consensus.status().members;
            let data_dir = shared.data_dir.lock();
            data_dir.as_ref().map_or(Ok(()), |dir| save_members(&dir.path, &members))
        };
        platform::blocking(check).await?
    }
}

async fn on_disk<T: Send + 'static>(
    scrub: &Arc<parking_lot::Mutex<StateScrub>>,
    work: impl FnOnce(&mut StateScrub) -> Result<T, Fault> + Send + 'static,
) -> Result<T, Fault> {
    let scrub = scrub.clone();
    platform::blocking(move || work(&mut scrub.lock())).await?
}
