//! Recovery at a start: opens the log and the state, and repairs them with the help of the peers.
//!
//! A damaged log gets its lost entries back (`node/src/raft/log_repair.rs`). A snapshot is the last resort,
//! for a node without an intact state, or whose peers have purged those entries. The node then keeps its
//! vote, and every entry after that snapshot. If the end of its log is damaged, the snapshot comes from the
//! leader, and has all entries that the leader had.

use super::Settings;
use crate::health::start_progress::Phase;
use crate::offline::data_dir::DataDir;
use crate::raft::log::{LogSettings, LogStore};
use crate::raft::log_repair::{LogRepair, RoundOutcome};
use crate::raft::salvage::{self, NewLog, SalvagedLog};
use crate::raft::{Member, NodeId, load_members, members_of};
use crate::service::peer::fetch_parts;
use crate::service::starting::StartingNode;
use host::fault::Fault;
use proto::status;
use proto::v1::Reason;
use state::{Applied, Snapshot, State, StateSettings};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;

/// The interval between two rounds of asking all peers.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// The number of such rounds between two warnings.
const ROUNDS_PER_WARNING: usize = 120;
/// The number of rounds without a snapshot after which the node rechecks its own files, in case its disk has
/// recovered. The number doubles each time, because a check may read the whole state.
const INITIAL_RECHECK_ROUNDS: usize = 10;
const MAX_RECHECK_ROUNDS: usize = 600;
/// The maximum number of repairs in one start. A disk that needs more is corrupting what is written to it.
const MAX_REPAIRS: usize = 6;
/// The repair method in the node's status, if a peer's snapshot was needed.
const SNAPSHOT_REPAIR_LABEL: &str = "mended with the snapshot of another node";

/// The contents of a node's data directory.
pub(super) struct Storage {
    pub data_dir: DataDir,
    pub state: State,
    pub log: LogStore,
}

/// Opens and repairs the files.
#[derive(Clone)]
struct StorageOpener {
    dir: PathBuf,
    node: NodeId,
    state: StateSettings,
    log: LogSettings,
    starting: Arc<StartingNode>,
}

/// Damage that has been repaired.
struct RepairedDamage {
    damage: Fault,
    /// How the damage was repaired, for the node's status.
    method: &'static str,
}

/// The result of one attempt to open the files.
enum OpenOutcome {
    Intact {
        state: State,
        log: LogStore,
    },
    /// The node has repaired something by itself, and must open the files again.
    Repaired(RepairedDamage),
    Damaged(Box<Damage>),
}

/// Damage for which the node may need its peers.
struct Damage {
    fault: Fault,
    log: Arc<SalvagedLog>,
    /// The position of the state, if that is intact.
    applied: Option<Applied>,
    peers: BTreeMap<NodeId, Member>,
}

impl Storage {
    /// Opens the log and the state in a data directory. Waits for other nodes for as long as they are needed.
    pub(super) async fn open(
        data_dir: DataDir,
        settings: &Settings,
        starting: &Arc<StartingNode>,
    ) -> Result<Storage, Fault> {
        let index_percent = starting.progress.index_percent.clone();
        let opener = StorageOpener {
            dir: data_dir.path.clone(),
            node: data_dir.node,
            state: StateSettings { cluster: data_dir.cluster(), index_percent, ..settings.state.clone() },
            log: settings.log,
            starting: starting.clone(),
        };
        let mut repairs = Vec::<RepairedDamage>::new();
        let mut patience = INITIAL_RECHECK_ROUNDS;
        loop {
            let is_exhausted = repairs.len() == MAX_REPAIRS;
            match opener.on_disk(StorageOpener::open).await? {
                OpenOutcome::Intact { state, log } => {
                    for repair in &repairs {
                        state.record_repair(&repair.damage, repair.method);
                    }
                    return Ok(Storage { data_dir, state, log });
                }
                OpenOutcome::Repaired(repair) if is_exhausted => {
                    return Err(unrepairable_fault(repair.damage));
                }
                OpenOutcome::Repaired(repair) => repairs.push(repair),
                OpenOutcome::Damaged(damage) if is_exhausted || data_dir.is_removed() => {
                    return Err(unrepairable_fault(damage.fault));
                }
                OpenOutcome::Damaged(damage) => match opener.repair(&damage, patience).await? {
                    Some(method) => repairs.push(RepairedDamage { damage: damage.fault, method }),
                    None => patience = MAX_RECHECK_ROUNDS.min(patience * 2),
                },
            }
        }
    }
}

/// The fault of a node that no peer can repair.
fn unrepairable_fault(damage: Fault) -> Fault {
    let Fault::Corrupt { place, what, .. } = damage else { return damage };
    let hint = "replace this node by one with a new id; if it is the only one: gongji recover or gongji restore (see docs/operator/restore.md)";
    Fault::corrupt(place, what, hint)
}

impl StorageOpener {
    /// Does some work on a thread that may block.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&StorageOpener) -> Result<T, Fault> + Send + 'static,
    ) -> Result<T, Fault> {
        let opener = self.clone();
        host::blocking(move || work(&opener)).await?
    }

    /// Opens the state, and shares it with the peers.
    fn open_state(&self) -> Result<State, Fault> {
        self.starting.files.share_state(None);
        let state = State::open(&self.dir, self.state.clone());
        self.state.index_percent.send_replace(None);
        self.starting.files.share_state(state.as_ref().ok().cloned());
        state
    }

    /// Opens the files, or makes one repair, or finds out what is damaged.
    fn open(&self) -> Result<OpenOutcome, Fault> {
        self.starting.progress.enter(Phase::Reading);
        let folder = self.dir.join("log");
        let files = &self.starting.files;
        let state = match self.open_state() {
            Err(fault) if !state::salvage::needs_snapshot(&fault, &self.dir) => return Err(fault),
            state => state,
        };
        if let Some(damage) = files.change_log(|| salvage::repair_vote_copy(&folder))? {
            return Ok(OpenOutcome::Repaired(RepairedDamage {
                damage,
                method: "written again from the log",
            }));
        }

        // A log that opens is closed again after this statement, because a repair may replace its files.
        let opened = files.change_log(|| Ok(LogStore::open(&folder, self.node, self.log)))?;
        let (fault, state) = match (state, opened) {
            (state, Err(fault)) => (self.diagnose_log_failure(fault)?, state.ok()),
            (Err(damage), Ok(log)) => {
                if state::salvage::quarantine_damaged_snapshots(&self.dir, log.purged_index())? {
                    return Ok(OpenOutcome::Repaired(RepairedDamage {
                        damage,
                        method: "the snapshot was set aside",
                    }));
                }
                (damage, None)
            }
            (Ok(state), Ok(log)) => match self.check_consistency(&state, &log)? {
                Some(damage) => (damage, Some(state)),
                None => return Ok(OpenOutcome::Intact { state, log }),
            },
        };

        let log = files.log()?;
        if !log.has_vote() {
            return Err(unrepairable_fault(fault));
        }
        let applied = state.map(|state| state.applied());
        let peers = self.known_peers(applied.clone())?;
        Ok(OpenOutcome::Damaged(Box::new(Damage { fault, log, applied, peers })))
    }

    /// Returns the damage that keeps the log from opening. Fails with `refusal` if the cause is not damage.
    fn diagnose_log_failure(&self, refusal: Fault) -> Result<Fault, Fault> {
        let log = self.starting.files.log();
        state::files::damage_of(log.clone())?;
        if !log.is_ok_and(|log| log.is_damaged() && !log.belongs_to_other_node(self.node)) {
            return Err(refusal);
        }
        // raft-log drops the OS error code, so a bad sector is recognized as damage only here.
        let Fault::Io { path, source, .. } = refusal else { return Ok(refusal) };
        Ok(Fault::corrupt(
            path.display(),
            format!("the Raft log: {source}"),
            state::salvage::DAMAGED_SNAPSHOT_HINT,
        ))
    }

    /// Asks the peers until the damage is repaired, and returns the repair method for the node's status.
    /// Returns none if the node should reopen its own files, which is considered every `patience` rounds.
    async fn repair(&self, damage: &Damage, patience: usize) -> Result<Option<&'static str>, Fault> {
        let Damage { fault, log, applied, peers } = damage;
        let StartingNode { pool, progress, .. } = &*self.starting;
        let mut repair = LogRepair::new(log.clone(), applied.as_ref(), peers.clone(), pool, progress);
        tracing::warn!("{}: this node repairs it before it takes part", fault.without_hint());
        let mut rounds = 0;
        loop {
            let round = if log.is_damaged() { repair.round().await? } else { RoundOutcome::NeedsSnapshot };
            match round {
                RoundOutcome::Complete(new) => {
                    let log = log.clone();
                    self.on_disk(move |opener| opener.rewrite(&log, &new)).await?;
                    return Ok(Some("written again entry by entry"));
                }
                RoundOutcome::Alone => return Err(unrepairable_fault(fault.clone())),
                RoundOutcome::NeedsSnapshot => {
                    if let Some(snapshot) =
                        self.fetch_snapshot(fault, log.required_applied_index(), repair.peers()).await?
                    {
                        let log = log.clone();
                        self.on_disk(move |opener| opener.install(&snapshot, &log)).await?;
                        return Ok(Some(SNAPSHOT_REPAIR_LABEL));
                    }
                }
                RoundOutcome::NeedsState { index } => {
                    if let Some(snapshot) = self.fetch_snapshot(fault, Some(index), repair.peers()).await? {
                        self.on_disk(move |_| state::salvage::replace_snapshots_with(&snapshot)).await?;
                        return Ok(Some(SNAPSHOT_REPAIR_LABEL));
                    }
                }
                RoundOutcome::Waiting => {}
            }
            rounds += 1;
            // A damaged log is reopened only if it has become intact, because reopening drops the fetched
            // entries.
            if rounds % patience == 0
                && (!log.is_damaged() || self.on_disk(StorageOpener::is_log_intact).await?)
            {
                return Ok(None);
            }
            if rounds % ROUNDS_PER_WARNING == 4 {
                tracing::error!("this node waits for the others: {}", progress.describe());
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    fn is_log_intact(&self) -> Result<bool, Fault> {
        SalvagedLog::read(&self.dir.join("log")).map(|log| !log.is_damaged())
    }

    fn rewrite(&self, log: &SalvagedLog, new: &NewLog) -> Result<(), Fault> {
        self.starting.progress.enter(Phase::Reading);
        self.starting.files.change_log(|| log.rewrite(self.node, new, self.log))
    }

    /// The other members, from the file `MEMBERS` and from the newest state or snapshot. Older versions did
    /// not write that file.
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
            // The newest snapshot is damaged, or ends before the log begins. A follower that got it would ask
            // for entries that are gone.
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

    /// Asks one peer after the other for a snapshot that reaches `index`. Without an index, the snapshot must
    /// have the leader's whole log. None if no peer sends one now.
    async fn fetch_snapshot(
        &self,
        damage: &Fault,
        index: Option<u64>,
        peers: &BTreeMap<NodeId, Member>,
    ) -> Result<Option<Snapshot>, Fault> {
        if peers.is_empty() {
            return Err(unrepairable_fault(damage.clone()));
        }
        self.starting.progress.enter(Phase::FetchingSnapshot);
        // The snapshot's files arrive in the state's folders, so the state is closed.
        self.on_disk(|opener| {
            opener.starting.files.share_state(None);
            state::salvage::seed_with_intact_parts(&opener.dir)
        })
        .await?;

        for node in peers.keys() {
            match fetch_parts::pull_snapshot(&self.starting.pool, &self.dir, *node, peers, index).await {
                Ok(snapshot) => return Ok(Some(snapshot)),
                Err(error) if status::reason_of(&error) == Some(Reason::NodeRemoved) => {
                    return Err(unrepairable_fault(damage.clone()));
                }
                Err(error) => tracing::debug!(node, why = error.message(), "the node sends no snapshot"),
            }
        }
        Ok(None)
    }

    /// Installs a peer's snapshot. The log is rewritten first. After a crash in between, the node asks for a
    /// snapshot again.
    fn install(&self, snapshot: &Snapshot, log: &SalvagedLog) -> Result<(), Fault> {
        if log.is_damaged() || snapshot.applied.index() > log.committed() {
            self.rewrite(log, &log.after(snapshot.applied.log))?;
        }
        state::salvage::replace_snapshots_with(snapshot)
    }
}
