//! Chooses the files that a restore reads. Without `--until`, it refuses to restore less than the folder is
//! known to have held.

use crate::backup::inspect::describe;
use crate::backup::integrity::{check_readable, known_files};
use crate::fault::from_fault;
use crate::show::{self, format_stamp};
use ledger::Stamp;
use node::offline::backup::{BackupFolder, RestorePlan, TimeInLog};
use node::state::backup::{self, BackupHead};
use program::{CliError, Exit};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The state to restore: a backup, and the last archived log entry to apply.
#[derive(Clone, Debug, clap::Args)]
pub struct Choice {
    /// A backup, or a folder whose newest backup is used. The log archives in the same folder continue it
    #[arg(long, value_name = "FILE|DIR")]
    pub(crate) from: PathBuf,
    /// Another folder with log archives
    #[arg(long, value_name = "DIR")]
    log: Option<PathBuf>,
    /// The last log index to restore, or a time in Beijing such as 2027-01-01T09:30:00 [default: all that is
    /// there]
    #[arg(long, value_name = "INDEX|TIME", value_parser = until)]
    pub(crate) until: Option<RestorePoint>,
    /// The id of the cluster, if the folder has backups of several
    #[arg(long, value_name = "ID")]
    pub(crate) cluster: Option<String>,
}

/// The end of a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestorePoint {
    Index(u64),
    Time(Stamp),
}

/// Reads an index, or a time.
fn until(text: &str) -> Result<RestorePoint, String> {
    let index = text.parse().ok().map(RestorePoint::Index);
    index
        .or_else(|| parse_time(text).map(RestorePoint::Time))
        .ok_or_else(|| tr!("write a log index, or a time such as 2027-01-01T09:30:00"))
}

/// Reads a time. One without a zone is Beijing time.
pub fn parse_time(text: &str) -> Option<Stamp> {
    let time = std::time::SystemTime::try_from(spreadsheet::text::parse_time(text)?).ok()?;
    node::wire::stamp_from_proto("until", &time.into()).ok()
}

impl Choice {
    /// A copy of this choice, restricted to one cluster.
    pub(crate) fn of_cluster(&self, cluster: &str) -> Choice {
        Choice { cluster: Some(cluster.into()), ..self.clone() }
    }

    /// Plans which files to restore.
    pub fn source(&self) -> Result<RestorePlan, CliError> {
        let all = self.read_folders()?;
        let mut folder = all.clone();
        if self.from.is_dir() {
            self.check_newest_cluster(&folder)?;
            self.choose_cluster(&mut folder)?;
            folder.damaged.iter().for_each(show::warning);
        } else {
            folder.backups = vec![(self.from.clone(), backup::backup_head(&self.from).map_err(from_fault)?)];
        }
        let Some(longest) = folder.plan_restore(None) else {
            return Err(CliError::new(
                Exit::NotFound,
                tr!("there is no backup in {place}", self.from.display()),
            )
            .next(tr!("--from with the folder or the file of a backup")));
        };
        self.check_log_folder(&longest.backup.cluster)?;
        let index = match self.until {
            None => return self.check_complete(&all, &longest).map(|()| longest),
            Some(RestorePoint::Index(index)) => index,
            Some(RestorePoint::Time(time)) => self.index_at(&folder, time)?,
        };
        folder.plan_restore(Some(index)).ok_or_else(|| self.out_of_range_error(index))
    }

    /// Fails if the plan would discard a successor cluster's work, unless `--until` is given.
    pub fn check_not_replaced(&self, plan: &RestorePlan) -> Result<(), CliError> {
        for folder in self.folders().filter(|_| self.until.is_none()) {
            if let Some(successor) =
                crate::backup::replaced::successor(folder, &plan.backup.cluster, plan.until)?
            {
                let message = tr!(
                    "a restore has replaced this cluster by {successor}, which has worked since",
                    successor
                );
                let next = tr!("restore that cluster; or give up all its work: --until {}", plan.until);
                return Err(CliError::new(Exit::Differs, message).next(next));
            }
        }
        Ok(())
    }

    /// Fails if the `--log` folder has no file of the cluster. A wrong folder would otherwise look as if
    /// there were no later entries.
    fn check_log_folder(&self, cluster: &str) -> Result<(), CliError> {
        let Some(log) = &self.log else { return Ok(()) };
        let folder = BackupFolder::list(log).map_err(from_fault)?;
        let has_backup = folder.backups.iter().any(|(_, head)| head.cluster == cluster);
        if has_backup || folder.archives.iter().any(|(_, head)| head.cluster == cluster) {
            return Ok(());
        }
        let message = tr!("there is no log of cluster {cluster} in {place}", cluster, log.display());
        Err(CliError::new(Exit::NotFound, message).next(tr!("--log with the folder of its archives")))
    }

    /// The highest log index of any cluster in the folders of `--from` and `--log`.
    pub fn highest_index(&self) -> Result<u64, CliError> {
        let mut highest = 0;
        for folder in self.folders() {
            highest = archived_indexes(folder)?.into_values().fold(highest, u64::max);
        }
        Ok(highest)
    }

    /// The last log index up to `time`. A later entry must exist, to prove completeness.
    fn index_at(&self, folder: &BackupFolder, time: Stamp) -> Result<u64, CliError> {
        let backup = folder.backups.iter().rfind(|(_, head)| head.ledger_time <= time.0);
        let Some(plan) = backup.and_then(|(path, head)| folder.plan_from_backup(path, head, None)) else {
            return Err(CliError::new(
                Exit::NotFound,
                tr!("there is no backup from before {time}", format_stamp(time)),
            )
            .next(format!("gongji backup inspect {}", self.from.display())));
        };
        let TimeInLog { first_after, last_until } = plan.find_time(time).map_err(from_fault)?;
        let Some(index) = first_after.map(|index| index - 1) else {
            self.check_complete(folder, &plan)?;
            return Err(CliError::new(
                Exit::NotFound,
                tr!("the archived log ends before {time}", format_stamp(time)),
            )
            .next(tr!("to restore all of it: --until {index}", plan.until)));
        };
        match last_until.filter(|last| *last > index) {
            None => Ok(index),
            Some(last) => Err(CliError::usage(tr!(
                "the log passes {time} more than once, because a clock was wrong",
                format_stamp(time)
            ))
            .because(tr!(
                "it does so first after log index {first}, and is before that time again at {last}",
                index,
                last
            ))
            .next(tr!(
                "if a clock was ahead, and was set back: --until {last}; if one was behind: --until {first}",
                last,
                index
            ))),
        }
    }

    /// Fails if the folder has, or once had, log entries beyond the end of the plan.
    fn check_complete(&self, folder: &BackupFolder, plan: &RestorePlan) -> Result<(), CliError> {
        let place = self.from.display();
        let next = tr!(
            "copy their archive from another copy of the folder; or give up everything after them: --until {}",
            plan.until
        );
        if let Some((from, until)) = folder.gap(plan) {
            let message = tr!(
                "log entries {from} to {until} are missing in {place}, and later ones are there",
                from,
                until,
                place
            );
            return Err(CliError::new(Exit::Differs, message).next(next));
        }
        let is_later = |cluster: &str, index: u64| cluster == plan.backup.cluster && index > plan.until;
        if let Some((path, _)) = folder.backups.iter().rfind(|(_, head)| is_later(&head.cluster, head.index))
        {
            let message =
                tr!("{file} is a later backup, with log entries after {index}", path.display(), plan.until);
            let next = tr!("--from with that file; or give up these entries: --until {}", plan.until);
            return Err(CliError::new(Exit::Differs, message).next(next));
        }
        for path in self.folders() {
            let files = known_files(path)?;
            if let Some(file) = files.iter().find(|file| is_later(&file.cluster, file.index)) {
                let message = tr!(
                    "{file} is damaged or missing, and had log entries after {index}",
                    file.path.display(),
                    plan.until
                );
                return Err(CliError::new(Exit::Differs, message).next(next));
            }
        }
        Ok(())
    }

    /// Fails if the newest cluster has no intact backup, so that an older cluster is not restored by
    /// accident.
    pub(crate) fn check_newest_cluster(&self, folder: &BackupFolder) -> Result<(), CliError> {
        let Some(newest) = known_files(&self.from)?.into_iter().max_by_key(|file| file.index) else {
            return Ok(());
        };
        let has_backup = folder.backups.iter().any(|(_, head)| head.cluster == newest.cluster);
        if has_backup || self.cluster.is_some() || folder.backups.is_empty() {
            return Ok(());
        }
        Err(no_intact_backup(&newest.cluster))
    }

    /// The folder of `--from`, and that of `--log`.
    fn folders(&self) -> impl Iterator<Item = &Path> {
        let own = if self.from.is_dir() { &self.from } else { program::files::folder_of(&self.from) };
        self.log.as_deref().into_iter().chain([own])
    }

    /// Keeps only the backups of one cluster. The user must choose among several, because a restore rehearsal
    /// looks like the real cluster's successor.
    fn choose_cluster(&self, folder: &mut BackupFolder) -> Result<(), CliError> {
        let newest = folder.newest_backups();
        let is_chosen =
            |head: &BackupHead| self.cluster.as_ref().is_none_or(|cluster| *cluster == head.cluster);
        if newest.is_empty() || newest.iter().filter(|head| is_chosen(head)).count() == 1 {
            folder.backups.retain(|(_, head)| is_chosen(head));
            return Ok(());
        }
        let error =
            CliError::usage(tr!("choose one of the clusters whose backups are in {}", self.from.display()));
        let error = newest.into_iter().fold(error, |error, head| error.because(describe(head).trim_start()));
        Err(error.next("--cluster ID"))
    }

    /// The backups and archives in the folders of `--log` and `--from`.
    pub(crate) fn read_folders(&self) -> Result<BackupFolder, CliError> {
        let mut all = BackupFolder::default();
        for path in self.folders() {
            let folder = BackupFolder::read(path).map_err(from_fault)?;
            check_readable(path, &folder)?;
            all.backups.extend(folder.backups);
            all.archives.extend(folder.archives);
            all.damaged.extend(folder.damaged);
        }
        all.backups.sort_by_cached_key(|(_, head)| (head.cluster.clone(), head.index));
        all.archives.sort_by_cached_key(|(_, head)| (head.cluster.clone(), head.from, head.until));
        Ok(all)
    }

    /// The error for an `--until` that the chosen backups do not reach.
    fn out_of_range_error(&self, until: u64) -> CliError {
        let place = self.from.display();
        let next = format!("gongji backup inspect {place}");
        let message = tr!("no backup in {place} can be restored to log index {until}", place, until);
        CliError::new(Exit::NotFound, message).next(next)
    }
}

/// The error for a cluster of which a folder has only archives or damaged backups.
pub(crate) fn no_intact_backup(cluster: &str) -> CliError {
    let message = tr!("the folder has files of cluster {cluster}, but no intact backup of it", cluster);
    CliError::new(Exit::Differs, message)
        .next(tr!("use another copy of the folder; or choose an earlier cluster: --cluster ID"))
}

/// The last log index of each cluster that a folder has, or has had, by the names of its files.
pub fn archived_indexes(folder: &Path) -> Result<BTreeMap<String, u64>, CliError> {
    let mut files = known_files(folder)?;
    files.sort_by_key(|file| file.index);
    Ok(files.into_iter().map(|file| (file.cluster, file.index)).collect())
}
