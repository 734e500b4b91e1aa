//! Creates a new cluster from the data directories of stopped nodes, and changes nothing there.
//!
//! All entries of the newest log count, as they would under a new leader. Entries that are not known to be
//! committed may have been acknowledged. A part or an entry that is damaged in one directory is taken from
//! another. The new journal has every entry that one of the old journals has intact.
//!
//! The exception is an entry whose rule panics. A node that stops there has answered nothing from that entry
//! on, so the new cluster can begin before it.

use super::{Founder, NewCluster, PROGRAM_VERSION, Restore, bootstrap, remove_built_state};
use crate::offline::data_dir::DataDir;
use crate::raft::NodeId;
use crate::raft::salvage::SalvagedLog;
use crate::raft::types::panicked_version;
use crate::trust::revocations::copy_revocation_lists;
use host::fault::Fault;
use ledger::Stamp;
use proto::text;
use state::salvage::SalvagedSnapshot;
use state::{Entry, Gap, LogId, SalvagedEntry, SalvagedJournals, State, StateSettings};
use std::path::{Path, PathBuf};

const RECOVERY_HINT: &str =
    "gongji recover with another node's data directory, or gongji restore with a backup";

/// The contents of the surviving data directories.
#[derive(Clone, Debug)]
pub struct RecoveryReport {
    /// The node with the newest log.
    pub node: NodeId,
    /// The id of its cluster, a UUID.
    pub cluster: String,
    /// The last log entry in it.
    pub last: LogId,
    /// The time of the last entry with transactions. None if all of them are in a snapshot.
    pub time: Option<Stamp>,
    /// The last entry that is known to be committed.
    pub committed: u64,
    /// The nodes whose logs end in damage, or are missing. They may have had later entries.
    pub truncated: Vec<NodeId>,
    /// The entries that no journal has. The state has their effects, but feeds, receipts and exports lack
    /// them.
    pub history_gaps: Vec<Gap>,
}

struct Survivor {
    dir: DataDir,
    log: SalvagedLog,
}

impl Survivor {
    /// True if the log ends in damage, or has nothing at all.
    fn may_lack_entries(&self) -> bool {
        self.log.last().is_none() || self.log.is_damaged() && self.log.required_applied_index().is_none()
    }
}

/// Creates a new cluster from the data directories of stopped nodes, or only inspects them. Fails if
/// something is damaged in all of them, a file cannot be read or written, or a directory is in use.
///
/// `panicked_entry` is left out with all later entries. That fails if a node has applied the entry, or if
/// this program can apply it.
pub fn recover(
    old: &[PathBuf],
    founder: &Founder,
    panicked_entry: Option<u64>,
    dry_run: bool,
) -> Result<(RecoveryReport, Option<NewCluster>), Fault> {
    let mut survivors: Vec<Survivor> = Vec::new();
    for path in old {
        // A missing path matches no survivor here, and is reported when it is opened.
        let real_path = path.canonicalize().ok();
        if survivors.iter().any(|survivor| survivor.dir.path.canonicalize().ok() == real_path) {
            return Err(Fault::config(
                format!("{} is given twice", path.display()),
                "give each directory once",
            ));
        }
        let dir = DataDir::open(path)?;
        if let Some(first) = survivors.first().filter(|first| first.dir.cluster() != dir.cluster()) {
            let what = format!("it belongs to another cluster than {}", first.dir.path.display());
            return Err(Fault::wrong_directory(path, what, "give the directories of one cluster"));
        }
        let log = SalvagedLog::read(&path.join("log"))?;
        survivors.push(Survivor { dir, log });
    }
    if dry_run {
        return recover_into(&survivors, founder, panicked_entry, None);
    }
    let data_dir = DataDir::reserve(&founder.data_dir, founder.node)?;
    recover_into(&survivors, founder, panicked_entry, Some(&data_dir))
        .inspect_err(|_| remove_built_state(&data_dir.path))
}

fn recover_into(
    survivors: &[Survivor],
    founder: &Founder,
    panicked_entry: Option<u64>,
    data_dir: Option<&DataDir>,
) -> Result<(RecoveryReport, Option<NewCluster>), Fault> {
    let no_directory = || Fault::config("no data directory is given", RECOVERY_HINT);
    let newest = survivors.iter().max_by_key(|survivor| survivor.log.last()).ok_or_else(no_directory)?;
    let old = &newest.dir.path;

    // Find the newest snapshot and the last entry.
    let logs: Vec<&SalvagedLog> = survivors.iter().map(|survivor| &survivor.log).collect();
    let dirs: Vec<&Path> = survivors.iter().map(|survivor| &*survivor.dir.path).collect();
    let mut journals = SalvagedJournals::open(&dirs)?;
    // A journal reaches further than a log that has lost its end.
    let covered = journals.covered();
    let snapshot = SalvagedSnapshot::newest(&dirs)?;
    let snapshot_index = snapshot.as_ref().map_or(0, |snapshot| snapshot.applied.index());
    let snapshot_log_id = snapshot.as_ref().and_then(|snapshot| snapshot.applied.log);
    let last = newest.log.last().into_iter().chain(snapshot_log_id);
    let Some(mut last) = last.max_by_key(|log_id| log_id.index) else {
        let hint = "gongji recover with another node's data directory";
        return Err(Fault::wrong_directory(old, "it holds no ledger yet", hint));
    };

    let panicked_entry =
        panicked_entry.map(|index| unapplied_entry(&logs, index, covered.max(snapshot_index)));
    let panicked_entry = panicked_entry.transpose()?;
    if let Some(entry) = &panicked_entry {
        last.index = entry.log.index - 1;
    }

    // Every entry after the snapshot must be in a log or in the journal.
    let lost = |index: u64| {
        let what = format!("neither a whole snapshot nor a log has entry {index}");
        Fault::corrupt(old.display(), what, RECOVERY_HINT)
    };
    let entries = (snapshot_index + 1..=last.index)
        .map(|index| (index, SalvagedLog::most_advanced_entry_at(&logs, index)));
    if let Some((index, _)) = entries.clone().find(|(index, entry)| entry.is_none() && *index > covered) {
        return Err(lost(index));
    }

    let newest_batch = entries.rev().map_while(|(_, entry)| entry).find_map(|entry| entry.batch().ok()?);
    last.index = last.index.max(covered);
    let committed = logs.iter().map(|log| log.committed()).chain([snapshot_index, covered]).max();
    let cluster = newest.dir.cluster().map(wire::cluster_to_proto).unwrap_or_default();
    check_archives(founder, &cluster, last.index)?;
    let truncated = survivors.iter().filter(|survivor| survivor.may_lack_entries());
    let report = RecoveryReport {
        node: newest.dir.node,
        cluster,
        last,
        time: newest_batch.and_then(|batch| batch.content().ok().map(|(stamp, _)| stamp)),
        committed: committed.unwrap_or(0).min(last.index),
        truncated: truncated.map(|survivor| survivor.dir.node).collect(),
        history_gaps: journals.merge(snapshot_index, data_dir.map(|new| new.path.as_path()))?,
    };
    let Some(data_dir) = data_dir else { return Ok((report, None)) };
    let new = &data_dir.path;

    let inherited = snapshot.as_ref().and_then(|snapshot| panicked_version(&snapshot.applied.membership));
    let panicked_version =
        if panicked_entry.is_some() { Some(PROGRAM_VERSION.to_owned()) } else { inherited };
    // A revocation from the time of the outage is in no log.
    dirs.iter().try_for_each(|old| copy_revocation_lists(old, new))?;

    // Load the snapshot, and replay the remaining entries.
    if let Some(snapshot) = snapshot {
        snapshot.load(new)?;
    }
    let mut state = State::open(new, StateSettings::offline())?;
    let mut reached = snapshot_index;
    while reached < last.index {
        reached += 1;
        if let Some(entry) = SalvagedLog::most_advanced_entry_at(&logs, reached) {
            state.apply(Entry { log: entry.id, membership: None, batch: entry.batch()? })?;
            continue;
        }
        match journals.read(reached)? {
            SalvagedEntry::Record(record) => {
                let log = LogId { index: reached, ..last };
                state.apply(Entry { log, membership: None, batch: Some(record.batch) })?;
            }
            SalvagedEntry::BlankUntil(until) => reached = until,
            SalvagedEntry::MissingUntil(_) => return Err(lost(reached)),
        }
    }

    if let Some(entry) = panicked_entry {
        confirm_panic(state, entry)?;
        state = State::open(new, StateSettings::offline())?;
    }

    // The new cluster inherits the longest history of restores.
    let mut earlier = Vec::new();
    for survivor in survivors {
        earlier =
            std::cmp::max_by_key(earlier, Restore::read_earlier_restores(&survivor.dir.path)?, Vec::len);
    }
    earlier.extend(Restore::of(&report.cluster));
    Restore::write_earlier_restores(&earlier, new)?;
    let founded =
        bootstrap(founder, data_dir, state, LogId { index: reached, ..last }, report.time, panicked_version)?;
    Ok((report, Some(founded)))
}

/// Fails if the backups reach further in a cluster's log than the survivors, or have no file of that cluster.
fn check_archives(founder: &Founder, cluster: &str, last: u64) -> Result<(), Fault> {
    match founder.archived.as_ref().map(|archived| archived.get(cluster)) {
        Some(None) => {
            let what = text!("the folder of the backups has no file of cluster {cluster}", cluster);
            Err(Fault::config(what, "--log with the folder of the backup service"))
        }
        Some(Some(archived)) if *archived > last => {
            let what = text!(
                "the backups reach log index {archived}, and the data directories only {last}",
                archived,
                last
            );
            Err(Fault::config(what, "gongji restore, with the folder of the backups in --from"))
        }
        _ => Ok(()),
    }
}

/// Reads an entry that is to be left out. `applied` is the last one that a node is known to have applied.
fn unapplied_entry(logs: &[&SalvagedLog], index: u64, applied: u64) -> Result<Entry, Fault> {
    if index <= applied {
        let what = text!("a node has applied entry {index}, so it may have been acknowledged", index);
        return Err(Fault::config(
            what,
            "check the index; if it is right, start all nodes with the version of that node",
        ));
    }
    let Some(entry) = SalvagedLog::most_advanced_entry_at(logs, index) else {
        let hint = "check the index, and give the directory of a node that has stopped at this entry";
        return Err(Fault::config(text!("no log has entry {index}", index), hint));
    };
    Ok(Entry { log: entry.id, membership: None, batch: entry.batch()? })
}

/// Stores a state, and checks that its next entry panics.
fn confirm_panic(state: State, entry: Entry) -> Result<(), Fault> {
    let index = entry.log.index;
    state.build_snapshot()?;
    let applied = state.apply(entry);
    state.close();
    match applied {
        Err(Fault::Panicked { .. }) => Ok(()),
        Err(fault) => Err(fault),
        Ok(_) => {
            let what = text!("this version can apply entry {index}, so it may have been acknowledged", index);
            Err(Fault::config(what, "check the index; if it is right, start all nodes with this version"))
        }
    }
}
