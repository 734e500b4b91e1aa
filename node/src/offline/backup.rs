//! Creates a new cluster after a loss, from a backup or from the data directories of surviving nodes.
//!
//! A cluster survives the loss of any minority of its voters. This module is for the rest: a lost
//! majority, or a mistake that must be undone by going back to an earlier state. It works on files
//! only, while no node is running.
//!
//! # From a backup
//!
//! A folder of backups has two kinds of files. A backup is the whole state at one log index, or the changes since such a one. An archive
//! has the log entries from one index to another:
//!
//! ```text
//! backup     ▌100                            ▌500
//! archives    101──────250 251────────480     501────620
//! restore                          ▲ 400: backup 100, then the entries 101 to 400
//! ```
//!
//! [`Folder::source`] chooses the newest backup that fits, and the archives that continue it. [`rebuild`]
//! loads the backup and applies the archived entries, with the same function as a running node. The head
//! of each archive names the digest that its entries must lead to. So a damaged file cannot go
//! unnoticed, and neither can a program version that decides differently.
//!
//! # From surviving nodes
//!
//! [`recover`] reads the snapshots and the logs of stopped nodes, and changes nothing there.
//!
//! # The new cluster
//!
//! Both ways end with the data directory of a single voter. Other nodes join it later, as in every
//! cluster. Two things keep it apart from the lost one:
//!
//! * It has a new id, so that no old node joins it by accident. The id names the [`Restore`].
//! * Its log begins at a much higher index. Log indexes are part of the ids of payments and relations.
//!   The lost cluster may have used more of them than we know, and so may another cluster that was
//!   restored from the same backup. The index is ten times the time in milliseconds, which no cluster
//!   reaches by writing entries.
//!
//! The cluster's id is stored last. Before that, no node starts in the directory.
//!
//! # Where to read on
//!
//! * [`state::backup`] has the format of the files.
//! * `node/src/service/backup.rs` sends backups and log entries from a running node.
//! * `docs/backup.md` has the commands.

mod recover;
mod restores;

pub use recover::{Remains, recover};
pub use restores::Restore;

use crate::offline::data_dir::DataDir;
use crate::raft::log::{LogSettings, LogStore};
use crate::raft::types::founding;
use crate::raft::{Member, NodeId};
use bytes::Bytes;
use ledger::Stamp;
use platform::clock;
use platform::fault::{Fault, hex};
use state::backup::{ArchiveHead, BackupHead, archive_head, backup_head, entries, load, without_base};
use state::batch::Batch;
use state::{Entry, LogId, State, StateSettings, files};
use std::path::{Path, PathBuf};

/// The file extension of backups.
pub const BACKUP: &str = ".backup";
/// The file extension of the changes since a backup.
pub const CHANGES: &str = ".changes";
/// The file extension of log archives.
pub const ARCHIVE: &str = ".log";
/// The most log entries of a cluster per millisecond. Each entry takes a sync, so no cluster writes more.
const RATE_MAX: u64 = 10;
const PROGRAM: &str = env!("CARGO_PKG_VERSION");
/// The number of journal bytes that are read at a time.
const PAGE_BYTES: usize = 1 << 20;

/// The first voter of a new cluster.
#[derive(Clone, Debug)]
pub struct Founder {
    /// Its data directory, which must be empty or missing.
    pub data_dir: PathBuf,
    /// Its id.
    pub node: NodeId,
    /// Its addresses. The instance is that of the new directory.
    pub member: Member,
}

/// A new cluster.
#[derive(Clone, Debug)]
pub struct Founded {
    /// Its id, a UUID.
    pub cluster: String,
    /// The last log index of the old cluster that is in its state.
    pub index: u64,
    /// The ledger time of the state.
    pub ledger_time: Stamp,
    /// The state's digest, in hexadecimal.
    pub digest: String,
    /// The last log index before its first new decision.
    pub begins: u64,
}

/// A backup, and the log archives that continue it.
#[derive(Clone, Debug)]
pub struct Source {
    /// The backup's file.
    pub path: PathBuf,
    /// The head of the backup.
    pub backup: BackupHead,
    /// The archives in order. Each begins where the one before ends, or earlier.
    pub archives: Vec<(PathBuf, ArchiveHead)>,
    /// The last log index to restore.
    pub until: u64,
}

/// The backups and archives in a folder. Other files are ignored.
#[derive(Clone, Debug, Default)]
pub struct Folder {
    /// Backups, by cluster and index.
    pub backups: Vec<(PathBuf, BackupHead)>,
    /// Archives, by cluster and first index.
    pub archives: Vec<(PathBuf, ArchiveHead)>,
    /// The problems of files that cannot be used.
    pub damaged: Vec<Fault>,
}

/// The file name of an archive.
pub fn archive_name(head: &ArchiveHead) -> String {
    format!("{}-{:012}-{:012}{ARCHIVE}", head.cluster, head.from, head.until)
}

/// Reads the cluster and the indexes from an archive's file name. The rest of the head stays empty.
fn named(path: &Path) -> Option<ArchiveHead> {
    let mut parts = path.file_name()?.to_str()?.strip_suffix(ARCHIVE)?.rsplitn(3, '-');
    let until = parts.next()?.parse().ok()?;
    let from = parts.next()?.parse().ok()?;
    Some(ArchiveHead { cluster: parts.next()?.into(), from, until, ..ArchiveHead::default() })
}

impl Folder {
    /// Reads the heads of all files in a folder. Fails if the folder cannot be read.
    pub fn read(path: &Path) -> Result<Folder, Fault> {
        Folder::gather(path, archive_head)
    }

    /// Lists the files of a folder without opening the archives. There may be one archive for every minute,
    /// so opening them all takes long. Fails if the folder cannot be read.
    pub fn list(path: &Path) -> Result<Folder, Fault> {
        Folder::gather(path, |path| named(path).map_or_else(|| archive_head(path), Ok))
    }

    fn gather(path: &Path, archive_head: fn(&Path) -> Result<ArchiveHead, Fault>) -> Result<Folder, Fault> {
        let mut folder = Folder::default();
        for (name, path) in files::list(path)? {
            let read = if name.ends_with(BACKUP) || name.ends_with(CHANGES) {
                backup_head(&path).map(|head| folder.backups.push((path, head)))
            } else if name.ends_with(ARCHIVE) {
                archive_head(&path).map(|head| folder.archives.push((path, head)))
            } else {
                Ok(())
            };
            folder.damaged.extend(read.err());
        }
        let all = folder.backups.clone();
        let has_base =
            |head: &BackupHead| head.base.is_none() || all.iter().any(|(_, other)| other.is_base_of(head));
        let alone = folder.backups.extract_if(.., |(_, head)| !has_base(head));
        folder.damaged.extend(alone.map(|(path, head)| without_base(&path, &head)));
        folder.backups.sort_by_cached_key(|(_, head)| (head.cluster.clone(), head.index));
        folder.archives.sort_by_cached_key(|(_, head)| (head.cluster.clone(), head.from, head.until));
        Ok(folder)
    }

    /// The newest cluster. It has higher indexes than all clusters before it.
    pub fn cluster(&self) -> Option<&str> {
        let newest = self.backups.iter().max_by_key(|(_, head)| head.index);
        newest.map(|(_, head)| head.cluster.as_str())
    }

    /// Finds the files to restore an index of the newest cluster, or else the last index that can
    /// be restored: the newest suitable backup, and the archives that continue it.
    pub fn source(&self, until: Option<u64>) -> Option<Source> {
        let cluster = self.cluster()?;
        let mut fit = self.backups.iter().rev().filter(|(_, head)| head.cluster == cluster);
        fit.find_map(|(path, backup)| self.behind(path, backup, until))
    }

    /// Finds the files to restore an index from a certain backup. Returns none if the backup is
    /// newer, or if the archives do not reach the index.
    pub fn behind(&self, path: &Path, backup: &BackupHead, until: Option<u64>) -> Option<Source> {
        let mut reached = backup.index;
        let mut archives = Vec::new();
        for (path, head) in self.archives.iter().filter(|(_, head)| head.cluster == backup.cluster) {
            if head.from <= reached + 1 && head.until > reached && until.is_none_or(|until| reached < until) {
                reached = head.until;
                archives.push((path.clone(), head.clone()));
            }
        }
        let until = until.unwrap_or(reached);
        let source = Source { path: path.to_path_buf(), backup: backup.clone(), archives, until };
        (backup.index..=reached).contains(&until).then_some(source)
    }

    /// The first and the last log entry that are missing after a source, if there are archives of later ones.
    pub fn hole(&self, source: &Source) -> Option<(u64, u64)> {
        let archives = self.archives.iter().filter(|(_, head)| head.cluster == source.backup.cluster);
        let behind = archives.map(|(_, head)| head.from).filter(|from| *from > source.until + 1).min()?;
        Some((source.until + 1, behind - 1))
    }

    /// The last index up to which a cluster can be restored without a gap. None without a backup.
    ///
    /// Usually, this continues the newest backup. If nothing is archived behind it yet, an earlier
    /// backup may reach further.
    pub fn archived(&self, cluster: &str) -> Option<u64> {
        let mut reached = None;
        for (path, head) in self.backups.iter().rev().filter(|(_, head)| head.cluster == cluster) {
            reached = self.behind(path, head, None).map(|source| source.until);
            if reached > Some(head.index) {
                break;
            }
        }
        reached
    }
}

/// Rebuilds the state from a source in an empty folder. Fails if a file is damaged, or cannot be read or
/// written.
pub fn rebuild(source: &Source, dir: &Path) -> Result<State, Fault> {
    let BackupHead { term, node, index, .. } = load(&source.path, dir)?;
    let state = State::open(dir, StateSettings::offline())?;
    let mut reached = index;
    for (path, head) in &source.archives {
        entries(path, |index, bytes| {
            if index <= reached || index > source.until {
                return Ok(());
            }
            let batch = Some(Batch::from_bytes(Bytes::copy_from_slice(bytes)));
            let applied = state.apply(Entry { log: LogId { term, node, index }, membership: None, batch });
            applied.map(drop).map_err(|fault| blamed(fault, head, reached))
        })?;
        let digest = hex(&state.applied().digest);
        if head.until <= source.until && !head.digest.is_empty() && head.digest != digest {
            let what = format!("its entries lead to digest {digest}, but its head names {}", head.digest);
            let hint = format!("restore to the index before it: --until {reached}");
            return Err(blamed(Fault::corrupt(path.display(), what, hint), head, reached));
        }
        reached = head.until;
    }
    Ok(state)
}

/// Explains a digest that does not match. If another program version has decided the entries, they
/// are not damaged.
fn blamed(fault: Fault, head: &ArchiveHead, reached: u64) -> Fault {
    let ArchiveHead { from, until, program, .. } = head;
    match fault {
        Fault::Corrupt { .. } if program != PROGRAM => Fault::Config {
            what: format!(
                "log entries {from} to {until} were decided by gongji {program}, and gongji {PROGRAM} decides them differently"
            ),
            hint: format!("restore with gongji {program}, or up to the entries before: --until {reached}"),
        },
        fault => fault,
    }
}

/// Creates a new cluster from a backup and its archives. Fails if a file is damaged or cannot be read or
/// written, or the data directory is in use.
pub fn restore(source: &Source, founder: &Founder) -> Result<Founded, Fault> {
    let data_dir = DataDir::reserve(&founder.data_dir, founder.node)?;
    let last = LogId { term: source.backup.term, node: source.backup.node, index: source.until };
    let founded = rebuild(source, &data_dir.path).and_then(|state| {
        Restore::keep(Restore::of(&source.backup.cluster).as_slice(), &data_dir.path)?;
        found(founder, &data_dir, state, last)
    });
    founded.inspect_err(|_| clear(&data_dir.path))
}

/// Creates a new cluster whose state has the entries that `fill` applies. `fill` returns the last one. Fails
/// if `fill` fails, a file cannot be read or written, or the data directory is in use.
pub fn create<E: From<Fault>>(
    founder: &Founder,
    fill: impl FnOnce(&State) -> Result<LogId, E>,
) -> Result<Founded, E> {
    let data_dir = DataDir::reserve(&founder.data_dir, founder.node)?;
    let state = State::open(&data_dir.path, StateSettings::offline())?;
    let founded = fill(&state).and_then(|last| Ok(found(founder, &data_dir, state, last)?));
    founded.inspect_err(|_| clear(&data_dir.path))
}

/// Removes a state that was built in a directory, so that the operator can try again. If a file
/// cannot be removed, the next try reports that the directory is not empty.
fn clear(dir: &Path) {
    for name in ["snap", "sm", "quarantine", "journal", "log"] {
        std::fs::remove_dir_all(dir.join(name)).ok();
    }
    std::fs::remove_file(dir.join("VOTE")).ok();
    std::fs::remove_file(dir.join(restores::RESTORES)).ok();
}

/// Turns a directory with a state into the data directory of a new cluster's first node.
fn found(founder: &Founder, data_dir: &DataDir, state: State, last: LogId) -> Result<Founded, Fault> {
    let now = clock::now();
    let node = founder.node;
    let cluster = restores::cluster_of(now, last.index);
    let ledger_time = state.applied().time;
    let index = beginning(last.index, now)?;
    let log = LogId { term: last.term + 1, node, index };
    let member = Member { instance: data_dir.instance, ..founder.member.clone() };
    let membership = Some(founding(log, node, member));
    state.apply(Entry { log, membership, batch: None })?;
    state.set_cluster(cluster);
    let digest = hex(&state.build_snapshot()?.applied.digest);
    state.close();
    drop(state);
    LogStore::create_behind(&data_dir.path.join("log"), node, log, LogSettings::default())?;
    // This must be last, because a node can start in the directory from now on.
    data_dir.set_cluster(cluster)?;
    let cluster = wire::cluster_to_proto(cluster);
    Ok(Founded { cluster, index: last.index, ledger_time, digest, begins: log.index })
}

/// The first index in the log of a cluster that has reached an index. It is 0, except for a restored
/// cluster. That one begins at the time in its id, as in [`beginning`].
pub(crate) fn first_index(cluster: [u8; 16], reached: u64) -> u64 {
    let time = uuid::Uuid::from_bytes(cluster).get_timestamp().map_or((0, 0), |time| time.to_unix());
    let begins = (time.0 * 1_000 + u64::from(time.1) / 1_000_000) * RATE_MAX;
    if reached < begins { 0 } else { begins }
}

/// Returns an index that no cluster can have reached yet: neither the old one, nor another one that
/// was restored from it.
fn beginning(index: u64, now: Stamp) -> Result<u64, Fault> {
    let begins = now.0 * RATE_MAX;
    if begins <= index {
        let what =
            format!("this machine's clock is wrong: log index {index} cannot have been reached by then");
        return Err(Fault::config(what, "date; set the clock, and repeat the command"));
    }
    Ok(begins)
}

#[cfg(test)]
mod tests;
