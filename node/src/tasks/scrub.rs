//! The scrubber: reads all files of the node in a set time, and mends damage before anybody needs the bytes.
//!
//! Files in which a reader has met damage are read at once, and so are those whose damage could not be mended yet.
//! `docs/storage.md` has a table of what is done for each kind of file.

use crate::health::fitness;
use crate::health::scrubbing::Files;
use crate::raft::note_members;
use crate::shared::{Shared, until_stop};
use platform::clock;
use platform::fault::Fault;
use state::{Piece, Scrub, Scrubbed, Want};
use std::collections::BTreeSet;
use std::convert::Infallible;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The pause before the first round, in which the node catches up.
const SETTLING: Duration = Duration::from_secs(60);
/// The bytes that are read in a second: at least, and where damage is suspected.
const RATE: (f64, f64) = (1e6, 100e6);
/// The pause before damage is tried again: at first, and at most.
const RETRY: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(3_600));
/// The bytes of another node's journal that are asked for: at first, and if the damage is longer.
const RECORDS_ASKED: [u32; 2] = [64 << 10, 4 << 20];

/// Runs until the node stops. A round takes this long at most.
pub(crate) async fn run(shared: Arc<Shared>, round: Duration) {
    tokio::select! {
        biased;
        () = until_stop(shared.stopping.clone()) => {}
        never = hurry(&shared) => match never {},
        never = rounds(&shared, round) => match never {},
    }
}

async fn rounds(shared: &Arc<Shared>, round: Duration) -> Infallible {
    sleep(round.min(SETTLING)).await;
    loop {
        let begun = Instant::now();
        let ours = shared.clone();
        let mut all = platform::blocking(move || all_files(&ours)).await.unwrap_or_default();
        // A node that is often restarted still gets to all of them.
        let first = platform::random() as usize % all.len().max(1);
        all.rotate_left(first);
        let total = all.iter().map(|(_, bytes)| bytes).sum::<u64>().max(1);
        let mut done = 0;
        // A tenth of the time is left for the reading itself.
        let rate = RATE.0.max(total as f64 / round.mul_f64(0.9).as_secs_f64());
        for (files, bytes) in all {
            let tell = |read: u64| shared.scrubbing.lock().round = (done + read.min(bytes), total);
            Scrubber { shared, rate, tell: &tell, read: 0, begun: Instant::now() }.scrub(files).await;
            done += bytes;
        }
        shared.scrubbing.lock().round = (total, total);
        shared.scrubbing.lock().finished = Some(clock::now());
        tracing::debug!(took = ?begun.elapsed(), "all files were scrubbed");
        sleep(round.saturating_sub(begun.elapsed())).await;
    }
}

fn all_files(shared: &Shared) -> Vec<(Files, u64)> {
    let state = shared.state.pieces().into_iter().map(|(piece, bytes)| (Files::State(piece), bytes));
    let log = shared.consensus.log_files().into_iter().map(|(path, bytes)| (Files::Log(path), bytes));
    state.chain(log).chain([(Files::Tree, 32 * shared.notary.size()), (Files::Identity, 0)]).collect()
}

/// Scrubs the files in which readers have met damage, and those that still have some. Also notes new members.
async fn hurry(shared: &Arc<Shared>) -> Infallible {
    let mut pause = RETRY.0;
    let mut tried = (BTreeSet::new(), Instant::now());
    let mut doubted = BTreeSet::new();
    let mut membership = None;
    loop {
        sleep(RETRY.0).await;
        let now = shared.consensus.status().membership;
        if std::mem::replace(&mut membership, now) != now {
            doubted.insert(Files::Identity);
        }
        if shared.pool.deliveries.take_doubt() {
            shared.state.doubt_parts();
        }
        doubted.extend(shared.state.take_doubts().into_iter().map(Files::State));
        let damaged: BTreeSet<Files> = shared.scrubbing.lock().damage.keys().cloned().collect();
        let wanted: BTreeSet<Files> = doubted.union(&damaged).cloned().collect();
        if wanted.is_empty() || !wanted.is_subset(&tried.0) {
            pause = RETRY.0;
        } else if tried.1.elapsed() >= pause {
            pause = RETRY.1.min(pause * 2);
        } else {
            continue;
        }
        doubted.clear();
        for files in wanted.clone() {
            Scrubber { shared, rate: RATE.1, tell: &|_| {}, read: 0, begun: Instant::now() }
                .scrub(files)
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
    tell: &'a (dyn Fn(u64) + Sync),
    read: u64,
    begun: Instant,
}

impl Scrubber<'_> {
    async fn scrub(mut self, files: Files) {
        let scrubbed = match &files {
            Files::State(piece) => self.state(piece).await,
            Files::Log(path) => self.log(path).await,
            Files::Tree => self.tree().await,
            Files::Identity => self.identity().await,
        };
        let damage = &mut self.shared.scrubbing.lock().damage;
        match scrubbed.err().map(|fault| fault.without_hint()) {
            Some(text) if damage.insert(files.clone(), text.clone()).is_none() => {
                tracing::error!("{text}: not mended yet");
            }
            Some(_) => {}
            None => drop(damage.remove(&files)),
        }
    }

    /// Waits for the time that these bytes are worth.
    async fn pace(&mut self, bytes: u64) {
        self.read += bytes;
        self.shared.scrubbing.lock().read += bytes;
        (self.tell)(self.read);
        sleep(Duration::from_secs_f64(self.read as f64 / self.rate).saturating_sub(self.begun.elapsed()))
            .await;
    }

    /// Fails with the first damage that stays.
    async fn state(&mut self, piece: &Piece) -> Result<(), Fault> {
        let shared = self.shared;
        let mut stays = Ok(());
        let state = &shared.state;
        let repairs = shared.state.repairs();
        let scrub = Arc::new(parking_lot::Mutex::new(state.scrub(piece.clone())));
        loop {
            match on_disk(&scrub, Scrub::step).await? {
                Scrubbed::Read(bytes) => self.pace(bytes).await,
                Scrubbed::Done => break,
                Scrubbed::Wanted(want, damage) if self.fetch(&scrub, want.clone()).await? => {
                    state.repaired(&damage, "mended from another node");
                }
                Scrubbed::Wanted(_, damage) => {
                    let known = damage.clone();
                    if !on_disk(&scrub, move |scrub| scrub.do_without(&known)).await? {
                        stays = stays.and(Err(damage));
                    }
                }
                Scrubbed::Lost(damage) => {
                    if self.may_leave(piece).await {
                        let state = state.clone();
                        let piece = piece.clone();
                        let damage = damage.clone();
                        platform::blocking(move || state.start_anew(&piece, damage)).await?;
                    }
                    return Err(damage);
                }
            }
        }
        if matches!(piece, Piece::Snapshot(_)) && state.repairs() > repairs {
            // Otherwise, a damaged snapshot would be sent again and again.
            shared.pool.deliveries.give_up();
        }
        stays
    }

    /// Mends damage with the bytes of another node. Returns false if none has them.
    async fn fetch(&self, scrub: &Arc<parking_lot::Mutex<Scrub>>, want: Want) -> Result<bool, Fault> {
        let pool = &self.shared.pool;
        let mut members = self.shared.consensus.status().members;
        members.remove(&pool.node());
        let supply = async |bytes: Option<bytes::Bytes>| match bytes {
            Some(bytes) => on_disk(scrub, move |scrub| scrub.supply(&bytes)).await,
            None => Ok(false),
        };
        let from = match want {
            Want::Part(part) => return supply(pool.spare_part(&members, &part).await).await,
            Want::Records(from) => from,
        };
        for most in RECORDS_ASKED {
            for (node, member) in &members {
                if supply(pool.spare_records(*node, member, from, most).await).await? {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// True if this node may start anew now: the other voters go on without it. A node without others can still build its
    /// keys.
    async fn may_leave(&self, piece: &Piece) -> bool {
        let status = self.shared.consensus.status();
        let verdicts = self.shared.ask_members(|shared, node, member| async move {
            Some(shared.ask_status(node, &member, 0, true).await.ok()?.fitness())
        });
        let fit = verdicts.await.into_iter().filter(|(_, verdict)| fitness::counts(*verdict));
        let fit = fit.filter(|(node, _)| status.voters.contains(node)).count();
        fit * 2 > status.voters.len() || (*piece == Piece::Keys && status.voters.len() < 3)
    }

    async fn log(&mut self, path: &Path) -> Result<(), Fault> {
        let mut at = 0;
        let damage = loop {
            let consensus = self.shared.consensus.clone();
            let file = path.to_path_buf();
            match platform::blocking(move || consensus.check_log(&file, at)).await? {
                Ok(Some(next)) => self.pace(next - std::mem::replace(&mut at, next)).await,
                Ok(None) => return Ok(()),
                Err(damage) => break damage,
            }
        };
        if !self.shared.consensus.purge_file(path).await? {
            return Err(damage);
        }
        self.shared.state.repaired(&damage, "the file was purged behind a snapshot");
        Ok(())
    }

    async fn tree(&mut self) -> Result<(), Fault> {
        let mut at = Some(Default::default());
        while let Some(tile) = at {
            let (bytes, next) = self.shared.notary.scrub(tile).await?;
            self.pace(bytes).await;
            at = next;
        }
        Ok(())
    }

    async fn identity(&mut self) -> Result<(), Fault> {
        let shared = self.shared.clone();
        let check = move || {
            let version = shared.data_dir.lock().as_ref().map(|dir| dir.mend()).transpose()?.flatten();
            for damage in version.into_iter().chain(shared.consensus.mend_vote()?) {
                shared.state.repaired(&damage, "written again");
            }
            // A node that has stopped no longer has its directory.
            let members = shared.consensus.status().members;
            let data_dir = shared.data_dir.lock();
            data_dir.as_ref().map_or(Ok(()), |dir| note_members(&dir.path, &members))
        };
        platform::blocking(check).await?
    }
}

async fn on_disk<T: Send + 'static>(
    scrub: &Arc<parking_lot::Mutex<Scrub>>,
    work: impl FnOnce(&mut Scrub) -> Result<T, Fault> + Send + 'static,
) -> Result<T, Fault> {
    let scrub = scrub.clone();
    platform::blocking(move || work(&mut scrub.lock())).await?
}
