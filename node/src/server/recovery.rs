//! Recovery at a start: opens the log and the state, and repairs them, with a peer's snapshot if necessary.
//!
//! A node without an intact state fetches a snapshot from a peer before it takes part in consensus. It keeps its vote,
//! and every entry after that snapshot (`node/src/raft/log/salvage.rs`). If the end of its log is damaged, it does not
//! know what it has acknowledged. Then the snapshot comes from the leader, and has all entries that the leader had.

use crate::offline::data_dir::DataDir;
use crate::raft::log::{LogSettings, LogStore};
use crate::raft::salvage::{self, Salvage};
use crate::raft::transport::ConnectionPool;
use crate::raft::{Member, NodeId, load_members, members_of};
use crate::service::peer::fetch_parts;
use platform::fault::Fault;
use proto::status;
use proto::v1::Reason;
use state::{Applied, Snapshot, State, StateSettings};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::sleep;

/// The interval between two rounds of asking all peers for a snapshot.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// The number of such rounds between two warnings.
const ROUNDS_PER_WARNING: usize = 120;
/// The maximum number of repairs in one start. A disk that needs more is corrupting what is written to it.
const MAX_REPAIRS: usize = 4;

/// The contents of a node's data directory.
pub(super) struct Storage {
    pub data_dir: DataDir,
    pub state: State,
    pub log: LogStore,
}

/// The files to be opened.
#[derive(Clone)]
struct Opener {
    dir: PathBuf,
    node: NodeId,
    state: StateSettings,
    log: LogSettings,
}

/// Damage that has been repaired.
struct Repair {
    damage: Fault,
    /// The words for the node's status that say how.
    method: &'static str,
}

/// The result of one attempt to open the files.
enum OpenOutcome {
    Intact {
        state: State,
        log: LogStore,
    },
    /// The node has repaired something by itself, and must open the files again.
    Repaired(Repair),
    /// Only the snapshot of one of these peers can repair the damage.
    NeedsSnapshot {
        damage: Fault,
        log: Box<Salvage>,
        peers: BTreeMap<NodeId, Member>,
    },
}

impl Storage {
    /// Opens the log and the state in a data directory. Waits for other nodes for as long as they are needed.
    pub(super) async fn open(
        data_dir: DataDir,
        state: &StateSettings,
        log: LogSettings,
        pool: &ConnectionPool,
    ) -> Result<Storage, Fault> {
        let state = StateSettings { cluster: data_dir.cluster(), ..state.clone() };
        let opener = Opener { dir: data_dir.path.clone(), node: data_dir.node, state, log };
        let mut repairs = Vec::<Repair>::new();
        loop {
            let cloned = opener.clone();
            let outcome = platform::blocking(move || cloned.open()).await??;
            let is_exhausted = repairs.len() == MAX_REPAIRS;
            match outcome {
                OpenOutcome::Intact { state, log } => {
                    for repair in &repairs {
                        state.record_repair(&repair.damage, repair.method);
                    }
                    return Ok(Storage { data_dir, state, log });
                }
                OpenOutcome::Repaired(repair) => {
                    if is_exhausted {
                        return Err(unrepairable(repair.damage));
                    }
                    repairs.push(repair);
                }
                OpenOutcome::NeedsSnapshot { damage, log, peers } => {
                    if is_exhausted || data_dir.is_removed() {
                        return Err(unrepairable(damage));
                    }
                    let snapshot = opener.fetch_snapshot(&damage, log.required_index(), &peers, pool).await?;
                    let cloned = opener.clone();
                    platform::blocking(move || cloned.install(&snapshot, &log)).await??;
                    repairs.push(Repair { damage, method: "mended with the snapshot of another node" });
                }
            }
        }
    }
}

/// The fault of a node that no peer can repair.
fn unrepairable(damage: Fault) -> Fault {
    let Fault::Corrupt { place, what, .. } = damage else { return damage };
    let hint = "replace this node by one with a new id; if it is the only one: gongji recover or gongji restore (see docs/backup.md)";
    Fault::corrupt(place, what, hint)
}

impl Opener {
    /// Opens the files, or makes one repair, or finds out which peers can help.
    fn open(&self) -> Result<OpenOutcome, Fault> {
        let folder = self.dir.join("log");
        salvage::finish_rewrite(&folder)?;
        let state = match State::open(&self.dir, self.state.clone()) {
            Err(fault) if !state::salvage::needs_snapshot(&fault, &self.dir) => return Err(fault),
            state => state,
        };
        if let Some(damage) = salvage::repair_vote_copy(&folder)? {
            return Ok(OpenOutcome::Repaired(Repair { damage, method: "written again from the log" }));
        }

        // A log that opens is closed again after this statement, because a repair may replace its files.
        let (damage, state, log_opens) = match (state, LogStore::open(&folder, self.node, self.log)) {
            (state, Err(damage @ Fault::Corrupt { .. })) => (damage, state.ok(), false),
            (_, Err(fault)) => return Err(fault),
            (Err(damage), Ok(_)) => (damage, None, true),
            (Ok(state), Ok(log)) => match self.check_consistency(&state, &log)? {
                Some(damage) => (damage, Some(state), true),
                None => return Ok(OpenOutcome::Intact { state, log }),
            },
        };
        let applied = state.map(|state| state.applied());

        let log = Salvage::read(&folder)?;
        if !log_opens && !log.is_damaged() {
            // The log is refused for another reason than a damaged record.
            return Err(damage);
        }
        if !log.has_vote() {
            return Err(unrepairable(damage));
        }

        // If the state covers all lost entries, the node needs no peer.
        if let Some(applied) = &applied
            && !log_opens
            && log.required_index().is_some_and(|required| required <= applied.index())
        {
            log.rewrite(self.node, applied.log, self.log)?;
            return Ok(OpenOutcome::Repaired(Repair { damage, method: "written again behind the state" }));
        }

        let peers = self.known_peers(applied)?;
        if peers.is_empty() {
            return Err(unrepairable(damage));
        }
        Ok(OpenOutcome::NeedsSnapshot { damage, log: Box::new(log), peers })
    }

    /// The other members, by the file `MEMBERS` and by the newest state or snapshot. An older program has not
    /// written that file.
    fn known_peers(&self, applied: Option<Applied>) -> Result<BTreeMap<NodeId, Member>, Fault> {
        let snapshots = state::salvage::find_snapshots(&[&self.dir])?;
        let positions = applied.into_iter().chain(snapshots.into_iter().map(|snapshot| snapshot.applied));
        let mut peers = match positions.max_by_key(Applied::index) {
            Some(newest) => members_of(&newest.membership),
            None => BTreeMap::new(),
        };
        peers.extend(load_members(&self.dir).unwrap_or_default());
        peers.remove(&self.node);
        Ok(peers)
    }

    /// Checks that the log and the state belong together. Returns damage that a snapshot can repair.
    fn check_consistency(&self, state: &State, log: &LogStore) -> Result<Option<Fault>, Fault> {
        let purged = log.purged_index();
        let applied = state.applied().index();
        if applied > 0 && !log.has_voted() {
            let what = format!(
                "the state is at entry {applied}, but the log has no vote: it is not the log of this state"
            );
            let hint = "mount or restore the log; if it is lost, replace this node under a new node id: it may have voted";
            return Err(Fault::corrupt(self.dir.join("log").display(), what, hint));
        }
        if applied < purged {
            let what = format!(
                "the log begins after entry {purged}, the state is at {applied}, and no snapshot leads from one to the other"
            );
            let hint = state::salvage::DAMAGED_SNAPSHOT_HINT;
            return Ok(Some(Fault::corrupt(self.dir.join("snap").display(), what, hint)));
        }

        // A log that has lost its end is purged up to the state.
        let begins = if log.last_index() < applied { applied } else { purged };
        let snapshot = state.current_snapshot()?.map_or(0, |newest| newest.applied.index());
        if snapshot < begins {
            // The newest snapshot is damaged, or older than the log's loss. A follower that got
            // it would ask for entries that are gone.
            let built = state.build_snapshot()?.applied.index();
            tracing::warn!(
                snapshot,
                begins,
                built,
                "no snapshot reaches the beginning of the log: a new one is written"
            );
        }
        Ok(None)
    }

    /// Asks one peer after the other for a snapshot that reaches `index`, until one sends it. Without an index, the
    /// snapshot must have the leader's whole log.
    async fn fetch_snapshot(
        &self,
        damage: &Fault,
        index: Option<u64>,
        members: &BTreeMap<NodeId, Member>,
        pool: &ConnectionPool,
    ) -> Result<Snapshot, Fault> {
        let dir = self.dir.clone();
        tracing::warn!("{}: this node waits for the snapshot of another one", damage.without_hint());
        platform::blocking(move || state::salvage::seed_with_intact_parts(&dir)).await??;

        let mut round = 0;
        loop {
            let mut answers = BTreeMap::new();
            for node in members.keys() {
                match fetch_parts::pull_snapshot(pool, &self.dir, *node, members, index).await {
                    Ok(snapshot) => return Ok(snapshot),
                    Err(error) if status::reason_of(&error) == Some(Reason::NodeRemoved) => {
                        return Err(unrepairable(damage.clone()));
                    }
                    Err(error) => answers.insert(node, error.message().to_owned()),
                };
            }
            round += 1;
            if round % ROUNDS_PER_WARNING == 2 {
                tracing::error!(
                    ?answers,
                    "no node sends its snapshot yet: start the others; next: {}",
                    damage.hint()
                );
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Installs a peer's snapshot. The log is rewritten first. After a crash in between, the node asks for a
    /// snapshot again.
    fn install(&self, snapshot: &Snapshot, log: &Salvage) -> Result<(), Fault> {
        if log.is_damaged() || snapshot.applied.index() > log.committed() {
            log.rewrite(self.node, snapshot.applied.log, self.log)?;
        }
        state::salvage::replace_snapshots_with(snapshot)
    }
}
