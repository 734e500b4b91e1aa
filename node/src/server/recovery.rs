//! Opens the log and the state of a node, and mends them if they are damaged.
//!
//! A node that lacks a whole state gets a snapshot from another one before it takes part in consensus. It keeps its vote,
//! and every entry behind that snapshot (`raft/salvage.rs`). If the end of its log is damaged, it does not know what it has
//! acknowledged. Then the snapshot comes from the leader, and has all entries that the leader had.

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

/// The pause after no other node could help.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// The number of such pauses between two warnings.
const ROUNDS_PER_WARNING: usize = 120;
/// The most repairs of one start. A disk that needs more damages what is written.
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

enum OpenOutcome {
    Intact(State, LogStore),
    /// This damage was mended in this way.
    Repaired(Fault, &'static str),
    /// Only one of these other nodes can mend this damage.
    NeedsSnapshot(Fault, Box<Salvage>, BTreeMap<NodeId, Member>),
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
        let mut repairs = Vec::<(Fault, &str)>::new();
        loop {
            let cloned = opener.clone();
            match platform::blocking(move || cloned.open()).await?? {
                OpenOutcome::Intact(state, log) => {
                    repairs.iter().for_each(|(damage, how)| state.record_repair(damage, how));
                    return Ok(Storage { data_dir, state, log });
                }
                OpenOutcome::Repaired(damage, _) | OpenOutcome::NeedsSnapshot(damage, ..)
                    if repairs.len() == MAX_REPAIRS =>
                {
                    return Err(unrepairable(damage));
                }
                OpenOutcome::Repaired(damage, how) => repairs.push((damage, how)),
                OpenOutcome::NeedsSnapshot(damage, ..) if data_dir.is_removed() => {
                    return Err(unrepairable(damage));
                }
                OpenOutcome::NeedsSnapshot(damage, log, members) => {
                    let snapshot =
                        opener.fetch_snapshot(&damage, log.required_index(), &members, pool).await?;
                    let cloned = opener.clone();
                    platform::blocking(move || cloned.install(&snapshot, &log)).await??;
                    repairs.push((damage, "mended with the snapshot of another node"));
                }
            }
        }
    }
}

/// The fault of a node that no other one can mend.
fn unrepairable(damage: Fault) -> Fault {
    let Fault::Corrupt { place, what, .. } = damage else { return damage };
    let hint = "replace this node by one with a new id; if it is the only one: gongji recover or gongji restore (see docs/backup.md)";
    Fault::corrupt(place, what, hint)
}

impl Opener {
    fn open(&self) -> Result<OpenOutcome, Fault> {
        let folder = self.dir.join("log");
        salvage::finish_rewrite(&folder)?;
        let state = match State::open(&self.dir, self.state.clone()) {
            Err(fault) if !state::salvage::needs_snapshot(&fault, &self.dir) => return Err(fault),
            state => state,
        };
        if let Some(damage) = salvage::repair_vote_copy(&folder)? {
            return Ok(OpenOutcome::Repaired(damage, "written again from the log"));
        }
        let (damage, state, log_opens) = match (state, LogStore::open(&folder, self.node, self.log)) {
            (state, Err(damage @ Fault::Corrupt { .. })) => (damage, state.ok(), false),
            (_, Err(fault)) => return Err(fault),
            (Err(damage), Ok(_)) => (damage, None, true),
            (Ok(state), Ok(log)) => match self.check_consistency(&state, &log)? {
                Some(damage) => (damage, Some(state), true),
                None => return Ok(OpenOutcome::Intact(state, log)),
            },
        };
        let applied = state.map(|state| state.applied());
        let log = Salvage::read(&folder)?;
        if !(log_opens || log.is_damaged()) {
            return Err(damage);
        }
        if !log.has_vote() {
            return Err(unrepairable(damage));
        }
        if let Some(applied) = &applied
            && !log_opens
            && log.required_index().is_some_and(|needs| needs <= applied.index())
        {
            return log
                .rewrite(self.node, applied.log, self.log)
                .map(|()| OpenOutcome::Repaired(damage, "written again behind the state"));
        }
        // An older program has not noted them.
        let newest = applied
            .into_iter()
            .chain(state::salvage::find_snapshots(&[&self.dir])?.into_iter().map(|found| found.applied));
        let newest = newest.max_by_key(Applied::index).map(|applied| members_of(&applied.membership));
        let mut members: BTreeMap<_, _> =
            newest.into_iter().chain(load_members(&self.dir)).flatten().collect();
        members.remove(&self.node);
        if members.is_empty() {
            Err(unrepairable(damage))
        } else {
            Ok(OpenOutcome::NeedsSnapshot(damage, log.into(), members))
        }
    }

    /// Checks that the log and the state belong together. Returns damage that a snapshot can mend.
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
            return Ok(Some(Fault::corrupt(
                self.dir.join("snap").display(),
                what,
                state::salvage::DAMAGED_SNAPSHOT_HINT,
            )));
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

    /// Asks one member after the other for a snapshot from which the log goes on.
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

    /// The log comes first. After a crash in between, the node asks for a snapshot again.
    fn install(&self, snapshot: &Snapshot, log: &Salvage) -> Result<(), Fault> {
        if log.is_damaged() || snapshot.applied.index() > log.committed() {
            log.rewrite(self.node, snapshot.applied.log, self.log)?;
        }
        state::salvage::replace_snapshots_with(snapshot)
    }
}
