//! Opens the log and the state of a node, and mends them if they are damaged.
//!
//! A node that lacks a whole state gets a snapshot from another one before it takes part in consensus. It keeps its vote,
//! and every entry behind that snapshot (`raft/salvage.rs`). If the end of its log is damaged, it does not know what it has
//! acknowledged. Then the snapshot comes from the leader, and has all entries that the leader had.

use crate::offline::data_dir::DataDir;
use crate::raft::log::{LogSettings, LogStore};
use crate::raft::salvage::{self, Salvage};
use crate::raft::transport::ConnectionPool;
use crate::raft::{Member, NodeId, members_of, noted_members};
use crate::service::peer::collect;
use platform::fault::Fault;
use proto::status;
use proto::v1::Reason;
use state::{Applied, Snapshot, State, StateSettings, renewal};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::sleep;

/// The pause after no other node could help.
const RETRY: Duration = Duration::from_millis(500);
/// The number of such pauses between two warnings.
const WARNING_EVERY: usize = 120;
/// The most repairs of one start. A disk that needs more damages what is written.
const REPAIRS_MAX: usize = 4;

/// The contents of a node's data directory.
pub(super) struct Stored {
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

enum Opened {
    Whole(State, LogStore),
    /// This damage was mended in this way.
    Mended(Fault, &'static str),
    /// Only one of these other nodes can mend this damage.
    Lacking(Fault, Box<Salvage>, BTreeMap<NodeId, Member>),
}

impl Stored {
    /// Opens the log and the state in a data directory. Waits for other nodes for as long as they are needed.
    pub(super) async fn open(
        data_dir: DataDir,
        state: &StateSettings,
        log: LogSettings,
        pool: &ConnectionPool,
    ) -> Result<Stored, Fault> {
        let state = StateSettings { cluster: data_dir.cluster(), ..state.clone() };
        let opener = Opener { dir: data_dir.path.clone(), node: data_dir.node, state, log };
        let mut repairs = Vec::<(Fault, &str)>::new();
        loop {
            let ours = opener.clone();
            match platform::blocking(move || ours.open()).await?? {
                Opened::Whole(state, log) => {
                    repairs.iter().for_each(|(damage, how)| state.repaired(damage, how));
                    return Ok(Stored { data_dir, state, log });
                }
                Opened::Mended(damage, _) | Opened::Lacking(damage, ..) if repairs.len() == REPAIRS_MAX => {
                    return Err(alone(damage));
                }
                Opened::Mended(damage, how) => repairs.push((damage, how)),
                Opened::Lacking(damage, ..) if data_dir.is_removed() => return Err(alone(damage)),
                Opened::Lacking(damage, log, members) => {
                    let collected = opener.collect(&damage, log.needs(), &members, pool).await?;
                    let ours = opener.clone();
                    platform::blocking(move || ours.install(&collected, &log)).await??;
                    repairs.push((damage, "mended with the snapshot of another node"));
                }
            }
        }
    }
}

/// The fault of a node that no other one can mend.
fn alone(damage: Fault) -> Fault {
    let Fault::Corrupt { place, what, .. } = damage else { return damage };
    let hint = "replace this node by one with a new id; if it is the only one: gongji recover or gongji restore (see docs/backup.md)";
    Fault::corrupt(place, what, hint)
}

impl Opener {
    fn open(&self) -> Result<Opened, Fault> {
        let folder = self.dir.join("log");
        salvage::finish(&folder)?;
        let state = match State::open(&self.dir, self.state.clone()) {
            Err(fault) if !renewal::needs_snapshot(&fault, &self.dir) => return Err(fault),
            state => state,
        };
        if let Some(damage) = salvage::mend_vote(&folder)? {
            return Ok(Opened::Mended(damage, "written again from the log"));
        }
        let (damage, state, opens) = match (state, LogStore::open(&folder, self.node, self.log)) {
            (state, Err(damage @ Fault::Corrupt { .. })) => (damage, state.ok(), false),
            (_, Err(fault)) => return Err(fault),
            (Err(damage), Ok(_)) => (damage, None, true),
            (Ok(state), Ok(log)) => match self.compare(&state, &log)? {
                Some(damage) => (damage, Some(state), true),
                None => return Ok(Opened::Whole(state, log)),
            },
        };
        let applied = state.map(|state| state.applied());
        let log = Salvage::read(&folder)?;
        if !(opens || log.is_damaged()) {
            return Err(damage);
        }
        if !log.has_vote() {
            return Err(alone(damage));
        }
        if let Some(applied) = &applied
            && !opens
            && log.needs().is_some_and(|needs| needs <= applied.index())
        {
            return log
                .rewrite(self.node, applied.log, self.log)
                .map(|()| Opened::Mended(damage, "written again behind the state"));
        }
        // An older program has not noted them.
        let newest = applied
            .into_iter()
            .chain(renewal::snapshots(&[&self.dir])?.into_iter().map(|found| found.applied));
        let newest = newest.max_by_key(Applied::index).map(|applied| members_of(&applied.membership));
        let mut members: BTreeMap<_, _> =
            newest.into_iter().chain(noted_members(&self.dir)).flatten().collect();
        members.remove(&self.node);
        if members.is_empty() { Err(alone(damage)) } else { Ok(Opened::Lacking(damage, log.into(), members)) }
    }

    /// Checks that the log and the state belong together. Returns damage that a snapshot can mend.
    fn compare(&self, state: &State, log: &LogStore) -> Result<Option<Fault>, Fault> {
        let purged = log.purged();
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
            return Ok(Some(Fault::corrupt(self.dir.join("snap").display(), what, renewal::REPLACE)));
        }
        // A log that has lost its end is purged up to the state.
        let begins = if log.last() < applied { applied } else { purged };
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
    async fn collect(
        &self,
        damage: &Fault,
        index: Option<u64>,
        members: &BTreeMap<NodeId, Member>,
        pool: &ConnectionPool,
    ) -> Result<Snapshot, Fault> {
        let dir = self.dir.clone();
        tracing::warn!("{}: this node waits for the snapshot of another one", damage.without_hint());
        platform::blocking(move || renewal::keep_sound_parts(&dir)).await??;
        let mut round = 0;
        loop {
            let mut answers = BTreeMap::new();
            for node in members.keys() {
                match collect::pull(pool, &self.dir, *node, members, index).await {
                    Ok(collected) => return Ok(collected),
                    Err(why) if status::reason_of(&why) == Some(Reason::NodeRemoved) => {
                        return Err(alone(damage.clone()));
                    }
                    Err(why) => answers.insert(node, why.message().to_owned()),
                };
            }
            round += 1;
            if round % WARNING_EVERY == 2 {
                tracing::error!(
                    ?answers,
                    "no node sends its snapshot yet: start the others; next: {}",
                    damage.hint()
                );
            }
            sleep(RETRY).await;
        }
    }

    /// The log comes first. After a crash in between, the node asks for a snapshot again.
    fn install(&self, collected: &Snapshot, log: &Salvage) -> Result<(), Fault> {
        if log.is_damaged() || collected.applied.index() > log.committed() {
            log.rewrite(self.node, collected.applied.log, self.log)?;
        }
        renewal::keep_only(collected)
    }
}
