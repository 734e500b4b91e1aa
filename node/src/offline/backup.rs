//! Creates a new cluster after a loss, from a backup or from the data directories of surviving nodes.
//!
//! A cluster survives the loss of any minority of its voters. This module is for the rest: a lost
//! majority, or a mistake that must be undone by going back to an earlier state. It works on files
//! only, while no node is running.
//!
//! # From a backup
//!
//! A folder of backups has two kinds of files. A backup is the whole state at one log index, or the changes
//! since an earlier backup. An archive has the log entries from one index to another:
//!
//! ```text
//! backup     ▌100                            ▌500
//! archives    101──────250 251────────480     501────620
//! restore                          ▲ 400: backup 100, then the entries 101 to 400
//! ```
//!
//! [`BackupFolder::plan_restore`] chooses the newest backup that fits, and the archives that continue it.
//! [`rebuild`] loads the backup and applies the archived entries, with the same function as a running node.
//! The head of each archive names the digest that its entries must lead to. So a damaged file cannot go
//! unnoticed, and neither can a program version that decides differently.
//!
//! # From surviving nodes
//!
//! [`recover()`] reads the snapshots and the logs of stopped nodes, and changes nothing there.
//!
//! # The new cluster
//!
//! Both ways end with the data directory of a single voter. Other nodes join it later, as in every
//! cluster. Two things keep it apart from the lost one:
//!
//! * It has a new id, so that no old node joins it by accident. The id names the [`Restore`].
//! * Its log begins at a much higher index. Log indexes are part of the ids of payments and relations. The
//!   lost cluster may have used more of them than we know, and so may another cluster that was restored from
//!   the same backup. The index is ten times the time in milliseconds, which no cluster reaches by writing
//!   entries. After a restore on a clock that was ahead, whole days are added to that time.
//!
//! The cluster's id is stored last. Before that, no node starts in the directory.
//!
//! # Where to read on
//!
//! * [`state::backup`] has the format of the files.
//! * `node/src/service/backup.rs` sends backups and log entries from a running node.
//! * `docs/operator/restore.md` has the commands.

mod recover;
mod restores;

pub use recover::{RecoveryReport, recover};
pub use restores::Restore;

use crate::offline::data_dir::DataDir;
use crate::raft::log::{LogSettings, LogStore};
use crate::raft::types::founding_membership;
use crate::raft::{Member, NodeId};
use crate::trust::revocations::{RECEIVED_LISTS_FOLDER, restore_revocation_lists};
use bytes::Bytes;
use host::clock;
use host::fault::Fault;
use ledger::Stamp;
use ledger::query::catch_up::MAX_ENTRIES_PER_MS;
use state::backup::{
    ArchiveHead, BackupHead, archive_head, backup_head, missing_base_fault, read_archive, restore_backup,
};
use state::batch::Batch;
use state::{Entry, LogId, State, StateSettings, files};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The file extension of backups.
pub const BACKUP_EXTENSION: &str = ".backup";
/// The file extension of the changes since a backup.
pub const CHANGES_EXTENSION: &str = ".changes";
/// The file extension of log archives.
pub const ARCHIVE_EXTENSION: &str = ".log";
const DAY_MS: u64 = 86_400_000;
const PROGRAM_VERSION: &str = env!("CARGO_PKG_VERSION");

/// The first voter of a new cluster.
#[derive(Clone, Debug, Default)]
pub struct Founder {
    /// Its data directory, which must be empty or missing.
    pub data_dir: PathBuf,
    /// Its id.
    pub node: NodeId,
    /// Its addresses. The instance is that of the new directory.
    pub member: Member,
    /// The highest log index that any cluster is known to have used, or 0. The new log begins above it.
    pub used_index: u64,
    /// True if the operator has checked this machine's clock, although the old log is ahead of it.
    pub is_clock_right: bool,
    /// For a recovery: the last log index that the backups have of each cluster. None if there are no
    /// backups.
    pub archived: Option<BTreeMap<String, u64>>,
}

/// A new cluster.
#[derive(Clone, Debug)]
pub struct NewCluster {
    /// Its id, a UUID.
    pub cluster: String,
    /// The last log index of the old cluster that is in its state.
    pub index: u64,
    /// The ledger time of the state.
    pub ledger_time: Stamp,
    /// The time after which decisions are missing, by the old cluster's clocks. Ledger time may have been
    /// ahead of them.
    pub complete_until: Stamp,
    /// The state's digest, in hexadecimal.
    pub digest: String,
    /// The last log index before its first new decision.
    pub begins: u64,
}

/// A backup, and the log archives that continue it.
#[derive(Clone, Debug)]
pub struct RestorePlan {
    /// The backup's file.
    pub path: PathBuf,
    /// The head of the backup.
    pub backup: BackupHead,
    /// The archives in order. Each begins where the one before ends, or earlier.
    pub archives: Vec<(PathBuf, ArchiveHead)>,
    /// The last log index to restore.
    pub until: u64,
}

/// Where a time falls among the archived entries. Their timestamps may go backwards after a wrong clock.
#[derive(Clone, Copy, Debug, Default)]
pub struct TimeInLog {
    /// The index of the first entry after the time.
    pub first_after: Option<u64>,
    /// The index of the last entry up to the time.
    pub last_until: Option<u64>,
}

impl RestorePlan {
    /// Finds a time in the archives. Fails if an archive up to the first later entry cannot be read.
    pub fn find_time(&self, time: Stamp) -> Result<TimeInLog, Fault> {
        let mut found = TimeInLog::default();
        for (path, head) in &self.archives {
            let is_passed = found.first_after.is_some();
            let visit = |index, bytes: &[u8]| {
                match Batch::from_bytes(Bytes::copy_from_slice(bytes)).stamp() {
                    Some(stamp) if stamp <= time => found.last_until = found.last_until.max(Some(index)),
                    Some(_) if index > self.backup.index => _ = found.first_after.get_or_insert(index),
                    _ => {}
                }
                Ok(())
            };
            match read_archive(path, visit) {
                // A restore to an earlier time does not need this archive.
                Err(Fault::Corrupt { .. }) if is_passed => {}
                read => read.map_err(|fault| with_restore_until_hint(fault, head.from - 1))?,
            }
        }
        Ok(found)
    }
}

/// The backups and archives in a folder. Other files are ignored.
#[derive(Clone, Debug, Default)]
pub struct BackupFolder {
    /// Backups, by cluster and index.
    pub backups: Vec<(PathBuf, BackupHead)>,
    /// Archives, by cluster and first index.
    pub archives: Vec<(PathBuf, ArchiveHead)>,
    /// The errors of files that cannot be used.
    pub damaged: Vec<Fault>,
}

/// The file name of an archive.
pub fn archive_name(head: &ArchiveHead) -> String {
    format!("{}-{:012}-{:012}{ARCHIVE_EXTENSION}", head.cluster, head.from, head.until)
}

/// Reads the cluster and the indexes from an archive's file name. The rest of the head stays empty.
pub fn parse_archive_name(path: &Path) -> Option<ArchiveHead> {
    let mut parts = path.file_name()?.to_str()?.strip_suffix(ARCHIVE_EXTENSION)?.rsplitn(3, '-');
    let until = parts.next()?.parse().ok()?;
    let from = parts.next()?.parse().ok()?;
    Some(ArchiveHead { cluster: parts.next()?.into(), from, until, ..ArchiveHead::default() })
}

impl BackupFolder {
    /// Reads the heads of all files in a folder. Fails if the folder cannot be read.
    pub fn read(path: &Path) -> Result<BackupFolder, Fault> {
        BackupFolder::scan(path, archive_head)
    }

    /// Lists the files of a folder without opening the archives. There may be one archive for every minute,
    /// so opening them all takes long. Fails if the folder cannot be read.
    pub fn list(path: &Path) -> Result<BackupFolder, Fault> {
        BackupFolder::scan(path, |path| parse_archive_name(path).map_or_else(|| archive_head(path), Ok))
    }

    fn scan(
        path: &Path,
        archive_head: fn(&Path) -> Result<ArchiveHead, Fault>,
    ) -> Result<BackupFolder, Fault> {
        let mut folder = BackupFolder::default();
        for (name, path) in files::list(path)? {
            let read = if name.ends_with(BACKUP_EXTENSION) || name.ends_with(CHANGES_EXTENSION) {
                backup_head(&path).map(|head| folder.backups.push((path, head)))
            } else if name.ends_with(ARCHIVE_EXTENSION) {
                archive_head(&path).map(|head| folder.archives.push((path, head)))
            } else {
                Ok(())
            };
            folder.damaged.extend(read.err());
        }

        // An incremental backup is useless without its base.
        let all = folder.backups.clone();
        let has_base =
            |head: &BackupHead| head.base.is_none() || all.iter().any(|(_, other)| other.is_base_of(head));
        let orphans = folder.backups.extract_if(.., |(_, head)| !has_base(head));
        folder.damaged.extend(orphans.map(|(path, head)| missing_base_fault(&path, &head)));

        folder.backups.sort_by_cached_key(|(_, head)| (head.cluster.clone(), head.index));
        folder.archives.sort_by_cached_key(|(_, head)| (head.cluster.clone(), head.from, head.until));
        Ok(folder)
    }

    /// The newest backup of each cluster.
    pub fn newest_backups(&self) -> Vec<&BackupHead> {
        let clusters = self.backups.chunk_by(|(_, one), (_, other)| one.cluster == other.cluster);
        clusters.filter_map(<[_]>::last).map(|(_, head)| head).collect()
    }

    /// The full backup from which a restore to this time begins. Neither its writing time nor its ledger time
    /// may be later.
    pub fn full_backup_before(&self, cluster: &str, time: Stamp) -> Option<&(PathBuf, BackupHead)> {
        self.backups.iter().rfind(|(_, head)| {
            head.cluster == cluster && head.base.is_none() && head.written.max(head.ledger_time) <= time.0
        })
    }

    /// The files of a cluster that no restore to this time or a later one needs. Incremental backups are
    /// listed before their bases.
    pub fn outdated(&self, cluster: &str, keep_from: Stamp) -> Vec<&Path> {
        let backups = || self.backups.iter().rev().filter(|(_, head)| head.cluster == cluster);
        let Some((_, oldest)) = self.full_backup_before(cluster, keep_from) else { return Vec::new() };
        let older = backups()
            .filter(|(_, head)| head.base.as_ref().map_or(head.index, |base| base.index) < oldest.index);
        let archives =
            self.archives.iter().filter(|(_, head)| head.cluster == cluster && head.until <= oldest.index);
        older.map(|(path, _)| path).chain(archives.map(|(path, _)| path)).map(PathBuf::as_path).collect()
    }

    /// The newest cluster. It has higher indexes than all clusters before it.
    pub fn cluster(&self) -> Option<&str> {
        let newest = self.backups.iter().max_by_key(|(_, head)| head.index);
        newest.map(|(_, head)| head.cluster.as_str())
    }

    /// Finds the files to restore an index of the newest cluster, or else the last index that can
    /// be restored: the newest suitable backup, and the archives that continue it.
    pub fn plan_restore(&self, until: Option<u64>) -> Option<RestorePlan> {
        let cluster = self.cluster()?;
        let mut candidates = self.backups.iter().rev().filter(|(_, head)| head.cluster == cluster);
        candidates.find_map(|(path, backup)| self.plan_from_backup(path, backup, until))
    }

    /// Finds the files to restore an index from a certain backup. Returns none if the backup is
    /// newer, or if the archives do not reach the index.
    pub fn plan_from_backup(
        &self,
        path: &Path,
        backup: &BackupHead,
        until: Option<u64>,
    ) -> Option<RestorePlan> {
        let mut reached = backup.index;
        let mut archives = Vec::new();
        for (path, head) in self.archives.iter().filter(|(_, head)| head.cluster == backup.cluster) {
            if head.from <= reached + 1 && head.until > reached && until.is_none_or(|until| reached < until) {
                reached = head.until;
                archives.push((path.clone(), head.clone()));
            }
        }
        let until = until.unwrap_or(reached);
        if !(backup.index..=reached).contains(&until) {
            return None;
        }
        Some(RestorePlan { path: path.to_path_buf(), backup: backup.clone(), archives, until })
    }

    /// The first and the last log entry that are missing after the end of a plan, if there are archives of
    /// later ones.
    pub fn gap(&self, plan: &RestorePlan) -> Option<(u64, u64)> {
        let archives = self.archives.iter().filter(|(_, head)| head.cluster == plan.backup.cluster);
        let next_archived =
            archives.map(|(_, head)| head.from).filter(|from| *from > plan.until + 1).min()?;
        Some((plan.until + 1, next_archived - 1))
    }

    /// The last index up to which a cluster can be restored without a gap. None without a backup.
    ///
    /// Usually, this continues the newest backup. If nothing is archived after it yet, an earlier
    /// backup may reach further.
    pub fn archived_until(&self, cluster: &str) -> Option<u64> {
        let mut reached = None;
        for (path, head) in self.backups.iter().rev().filter(|(_, head)| head.cluster == cluster) {
            reached = self.plan_from_backup(path, head, None).map(|plan| plan.until);
            if reached > Some(head.index) {
                break;
            }
        }
        reached
    }
}

/// Rebuilds the state by a plan in an empty folder. Fails if a file is damaged, or cannot be read or written.
pub fn rebuild(plan: &RestorePlan, dir: &Path) -> Result<State, Fault> {
    let BackupHead { term, node, index, .. } = restore_backup(&plan.path, dir)?;
    let state = State::open(dir, StateSettings::offline())?;
    let mut reached = index;
    for (path, head) in &plan.archives {
        state.replay_as(&head.program);
        read_archive(path, |index, bytes| {
            if index <= reached || index > plan.until {
                return Ok(());
            }
            let batch = Some(Batch::from_bytes(Bytes::copy_from_slice(bytes)));
            let applied = state.apply(Entry { log: LogId { term, node, index }, membership: None, batch });
            applied.map(drop).map_err(|fault| explain_mismatch(fault, head, reached))
        })
        .map_err(|fault| with_restore_until_hint(fault, reached))?;
        let digest = hex::encode(state.applied().digest);
        if head.until <= plan.until && !head.digest.is_empty() && head.digest != digest {
            let what = format!("its entries lead to digest {digest}, but its head names {}", head.digest);
            let hint = format!("restore to the index before it: --until {reached}");
            return Err(explain_mismatch(Fault::corrupt(path.display(), what, hint), head, reached));
        }
        reached = head.until;
    }
    Ok(state)
}

/// Adds a hint to the fault of a damaged archive: restore only up to `reached`.
fn with_restore_until_hint(fault: Fault, reached: u64) -> Fault {
    match fault {
        Fault::Corrupt { place, what, .. } => {
            Fault::corrupt(place, what, format!("restore to the index before it: --until {reached}"))
        }
        fault => fault,
    }
}

/// Explains a digest that does not match. If another program version has decided the entries, they
/// are not damaged.
fn explain_mismatch(fault: Fault, head: &ArchiveHead, reached: u64) -> Fault {
    let ArchiveHead { from, until, program, .. } = head;
    match fault {
        Fault::Corrupt { .. } if program != PROGRAM_VERSION => Fault::config(
            format!(
                "log entries {from} to {until} were decided by gongji {program}, and gongji {PROGRAM_VERSION} decides them differently"
            ),
            format!("restore with gongji {program}, or up to the entries before: --until {reached}"),
        ),
        fault => fault,
    }
}

/// Creates a new cluster from a backup and its archives. Fails if a file is damaged or cannot be read or
/// written, or the data directory is in use.
pub fn restore(plan: &RestorePlan, founder: &Founder) -> Result<NewCluster, Fault> {
    // A rebuild takes long, so a wrong clock is refused before it.
    choose_founding_time(founder, plan.until, clock::now())?;
    let data_dir = DataDir::reserve(&founder.data_dir, founder.node)?;
    let last = LogId { term: plan.backup.term, node: plan.backup.node, index: plan.until };
    let founded = rebuild(plan, &data_dir.path).and_then(|state| {
        Restore::write_earlier_restores(Restore::of(&plan.backup.cluster).as_slice(), &data_dir.path)?;
        let written = plan.archives.is_empty().then_some(Stamp(plan.backup.written));
        bootstrap(founder, &data_dir, state, last, written, plan.backup.panicked_version.clone())
    });
    founded.inspect_err(|_| remove_built_state(&data_dir.path))
}

/// Creates a new cluster whose state has the entries that `fill` applies. `fill` returns the last one. Fails
/// if `fill` fails, a file cannot be read or written, or the data directory is in use.
pub fn create<E: From<Fault>>(
    founder: &Founder,
    fill: impl FnOnce(&State) -> Result<LogId, E>,
) -> Result<NewCluster, E> {
    let data_dir = DataDir::reserve(&founder.data_dir, founder.node)?;
    let state = State::open(&data_dir.path, StateSettings::offline())?;
    let founded = fill(&state).and_then(|last| Ok(bootstrap(founder, &data_dir, state, last, None, None)?));
    founded.inspect_err(|_| remove_built_state(&data_dir.path))
}

/// Removes a state that was built in a directory, so that the operator can try again. If a file
/// cannot be removed, the next try reports that the directory is not empty.
fn remove_built_state(dir: &Path) {
    for name in ["snap", "sm", "quarantine", "journal", "log", RECEIVED_LISTS_FOLDER] {
        std::fs::remove_dir_all(dir.join(name)).ok();
    }
    std::fs::remove_file(dir.join("VOTE")).ok();
    std::fs::remove_file(dir.join(restores::RESTORES)).ok();
}

/// Turns a directory with a state into the data directory of a new cluster's first node. `last_clock` is the
/// old cluster's clock at that state, for a state that has applied no entry since it was loaded. `panicked`
/// is the program version whose panic has stopped an earlier cluster.
fn bootstrap(
    founder: &Founder,
    data_dir: &DataDir,
    state: State,
    last: LogId,
    last_clock: Option<Stamp>,
    panicked: Option<String>,
) -> Result<NewCluster, Fault> {
    let time = choose_founding_time(founder, last.index, clock::now())?;
    let node = founder.node;
    let cluster = restores::restored_cluster_id(time, last.index);
    let ledger_time = state.applied().time;
    let complete_until = last_clock.unwrap_or(state.offline_reader()?.stamp).min(ledger_time);
    let log = LogId { term: last.term + 1, node, index: time.0 * MAX_ENTRIES_PER_MS };

    let member = Member { instance: data_dir.instance, ..founder.member.clone() };
    let restrictions = state.offline_reader()?.restrictions.get(()).cloned().unwrap_or_default();
    if restrictions.removed_nodes.contains(&node) {
        let what = format!("node {node} was removed from the old cluster");
        return Err(Fault::config(what, "--node with an id that no node has had"));
    }
    restore_revocation_lists(&restrictions.revocation_lists, &data_dir.path)?;
    let removed = restrictions.removed_nodes.into_iter().collect();
    let membership = Some(founding_membership(log, node, member, removed, panicked));
    state.apply(Entry { log, membership, batch: None })?;
    state.set_cluster(cluster);
    let digest = hex::encode(state.build_snapshot()?.applied.digest);
    state.close();
    drop(state);

    LogStore::create_after(&data_dir.path.join("log"), node, log, LogSettings::default())?;
    // This must be last, because a node can start in the directory from now on.
    data_dir.set_cluster(cluster)?;
    let cluster = wire::cluster_to_proto(cluster);
    Ok(NewCluster { cluster, index: last.index, ledger_time, complete_until, digest, begins: log.index })
}

/// The first index in the log of a cluster that has reached an index. It is 0, except for a restored
/// cluster. That one begins at the time in its id, as in [`choose_founding_time`].
pub(crate) fn first_index(cluster: [u8; 16], reached: u64) -> u64 {
    let begins = founded_at(cluster).0 * MAX_ENTRIES_PER_MS;
    if reached < begins { 0 } else { begins }
}

/// The time at which a cluster was formed or restored, which is in its id.
pub(crate) fn founded_at(cluster: [u8; 16]) -> Stamp {
    let created = uuid::Uuid::from_bytes(cluster).get_timestamp();
    let (seconds, nanos) = created.map_or((0, 0), |created| created.to_unix());
    Stamp(seconds * 1_000 + u64::from(nanos) / 1_000_000)
}

/// Returns the time for the id of a new cluster, from which its first log index is derived. No cluster can
/// have reached that index yet: neither the old one, nor another one that was restored from it.
fn choose_founding_time(founder: &Founder, restored_index: u64, now: Stamp) -> Result<Stamp, Fault> {
    let index = restored_index.max(founder.used_index);
    let Some(lead_ms) = (index / MAX_ENTRIES_PER_MS).checked_sub(now.0) else { return Ok(now) };
    if !founder.is_clock_right {
        let what = format!(
            "this machine's clock is wrong, or that of an earlier restore was ahead: log index {index} cannot have been reached by now"
        );
        return Err(Fault::config(
            what,
            "date; set the clock if it is wrong, and otherwise add --clock-is-right",
        ));
    }
    // Leave at least one whole day's worth of indexes for the lost entries. The time of day distinguishes two
    // restores of one backup.
    Ok(Stamp(now.0 + (lead_ms / DAY_MS + 2) * DAY_MS))
}

#[cfg(test)]
mod tests;
