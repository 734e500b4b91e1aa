//! Chooses the files that a restore reads. It never stops short of what the folder once had, unless it is told to.

use super::describe;
use super::integrity::{NamedFile, known_files};
use crate::cli::export::line::format_stamp;
use crate::cli_error::{CliError, Exit, from_fault};
use crate::show;
use ledger::Stamp;
use node::offline::backup::{BackupFolder, RestorePlan};
use node::state::backup::{self, BackupHead};
use std::path::PathBuf;

/// The state to restore: a backup, and the last archived log entry to apply.
#[derive(Clone, Debug, clap::Args)]
pub struct Choice {
    /// A backup, or a folder with backups. Then the newest one is used, with the log archived since
    #[arg(long, value_name = "FILE|DIR")]
    from: PathBuf,
    /// The folder with the log archives, if --from is a file
    #[arg(long, value_name = "DIR")]
    log: Option<PathBuf>,
    /// The last log index to restore, or a time in Beijing such as 2027-01-01T09:30:00 [default: all that is there]
    #[arg(long, value_name = "INDEX|TIME", value_parser = until)]
    until: Option<Until>,
    /// The id of the cluster, if the folder has backups of several
    #[arg(long, value_name = "ID")]
    cluster: Option<String>,
}

/// The end of a restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Until {
    Index(u64),
    Time(Stamp),
}

/// Reads an index, or a time.
fn until(text: &str) -> Result<Until, String> {
    let index = text.parse().ok().map(Until::Index);
    index
        .or_else(|| parse_time(text).map(Until::Time))
        .ok_or_else(|| tr!("write a log index, or a time such as 2027-01-01T09:30:00"))
}

/// Reads a time. One without a zone is Beijing time.
pub fn parse_time(text: &str) -> Option<Stamp> {
    let (day, time) = text.trim().split_once(['T', ' '])?;
    let seconds = if time.len() == "09:30".len() { ":00" } else { "" };
    let zone = if time.contains(['Z', '+', '-']) { "" } else { "+08:00" };
    node::wire::stamp_from_proto("until", &format!("{day}T{time}{seconds}{zone}").parse().ok()?).ok()
}

impl Choice {
    /// A backup without any log.
    pub(super) fn of_file(from: PathBuf) -> Choice {
        Choice { from, log: None, until: None, cluster: None }
    }

    /// The files for this choice.
    pub fn source(&self) -> Result<RestorePlan, CliError> {
        let mut folder = self.read_folders()?;
        if self.from.is_dir() {
            self.check_newest_cluster(&folder)?;
            self.choose_cluster(&mut folder)?;
        } else {
            folder.backups = vec![(self.from.clone(), backup::backup_head(&self.from).map_err(from_fault)?)];
        }
        folder.damaged.iter().for_each(show::warning);
        let Some(longest) = folder.plan_restore(None) else {
            return Err(CliError::new(
                Exit::NotFound,
                tr!("there is no backup in {place}", self.from.display()),
            )
            .next(tr!("--from with the folder or the file of a backup")));
        };
        self.check_log_folder(&longest.backup.cluster)?;
        let index = match self.until {
            None => return self.check_complete(&folder, &longest).map(|()| longest),
            Some(Until::Index(index)) => index,
            Some(Until::Time(time)) => self.index_at(&folder, time)?,
        };
        folder.plan_restore(Some(index)).ok_or_else(|| self.out_of_range(index))
    }

    /// Fails if `--log` names a folder that has nothing of a cluster. It would pass for one without later entries.
    fn check_log_folder(&self, cluster: &str) -> Result<(), CliError> {
        let Some(log) = &self.log else { return Ok(()) };
        let folder = BackupFolder::list(log).map_err(from_fault)?;
        let has_backup = folder.backups.iter().any(|(_, head)| head.cluster == cluster);
        if has_backup || folder.archives.iter().any(|(_, head)| head.cluster == cluster) {
            return Ok(());
        }
        let message = tr!("there is no log of cluster {cluster} in {place}", cluster, log.display());
        Err(CliError::new(Exit::NotFound, message)
            .next(tr!("--log with the folder of its archives; or leave --log out, and give up everything after the backup")))
    }

    /// The highest log index of any cluster in the files beside the chosen ones.
    ///
    /// If a folder cannot be listed, [`Choice::source`] fails. For that of a single file, [`Choice::warn_of_unused_log`] warns.
    pub fn highest_index(&self) -> u64 {
        let beside = (!self.from.is_dir()).then(|| files::folder_of(&self.from));
        let folders = self.folders().map(PathBuf::as_path).chain(beside);
        folders
            .flat_map(|folder| known_files(folder).unwrap_or_default())
            .map(|file| file.index)
            .max()
            .unwrap_or(0)
    }

    /// The last log index up to a time. Only a later entry proves that none is missing.
    fn index_at(&self, folder: &BackupFolder, time: Stamp) -> Result<u64, CliError> {
        let backup = folder.backups.iter().rfind(|(_, head)| head.ledger_time <= time.0);
        let Some(plan) = backup.and_then(|(path, head)| folder.plan_from_backup(path, head, None)) else {
            return Err(CliError::new(
                Exit::NotFound,
                tr!("there is no backup from before {time}", format_stamp(time)),
            )
            .next(format!("gongji backup inspect {}", self.from.display())));
        };
        let first_later = plan.first_entry_after(time).map_err(from_fault)?;
        if first_later.is_none() {
            self.check_complete(folder, &plan)?;
        }
        first_later.map(|index| index - 1).ok_or_else(|| {
            CliError::new(Exit::NotFound, tr!("the archived log ends before {time}", format_stamp(time)))
                .next(tr!("to restore all of it: --until {index}", plan.until))
        })
    }

    /// Fails if the folder has had later entries than a plan reaches.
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
        for path in self.folders() {
            let mut files = known_files(path)?;
            files.retain(|file| {
                file.cluster == plan.backup.cluster && (file.is_archive() || self.from.is_dir())
            });
            if let Some(file) = files.iter().find(|file| file.index > plan.until) {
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

    /// Fails if an earlier cluster would stand in for one that has lost its backups.
    fn check_newest_cluster(&self, folder: &BackupFolder) -> Result<(), CliError> {
        let Some(newest) = known_files(&self.from)?.into_iter().max_by_key(|file| file.index) else {
            return Ok(());
        };
        let has_backup = folder.backups.iter().any(|(_, head)| head.cluster == newest.cluster);
        if has_backup || self.cluster.is_some() || folder.backups.is_empty() {
            return Ok(());
        }
        let message =
            tr!("the folder has files of cluster {cluster}, but no intact backup of it", newest.cluster);
        Err(CliError::new(Exit::Differs, message)
            .next(tr!("use another copy of the folder; or choose an earlier cluster: --cluster ID")))
    }

    /// Tells of the archives that lie beside a single backup, and are not used. Those in `--log` may be an older copy.
    pub fn warn_of_unused_log(&self, plan: &RestorePlan) {
        if self.from.is_dir() {
            return;
        }
        let beside = files::folder_of(&self.from);
        let Ok(files) = known_files(beside) else {
            return show::warning(tr!(
                "{folder} cannot be listed, so the log archives and later backups in it are left out",
                beside.display()
            ));
        };
        let is_later = |file: &NamedFile| {
            file.cluster == plan.backup.cluster && file.is_archive() && file.index > plan.until
        };
        if self.until.is_none() && files.iter().any(is_later) {
            show::warning(tr!(
                "later log entries lie beside this backup, and are restored only with --log {folder}",
                beside.display()
            ));
        }
    }

    fn folders(&self) -> impl Iterator<Item = &PathBuf> {
        self.log.iter().chain(self.from.is_dir().then_some(&self.from))
    }

    /// Leaves only the backups of one cluster. A rehearsal's cluster looks like the successor of the real one, so no rule can
    /// choose between them.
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

    /// The same choice, with the cluster of the last backup that was written unless it names one.
    pub(super) fn or_last_written(&self) -> Result<Choice, CliError> {
        let folder = self.read_folders()?;
        if self.from.is_dir() {
            self.check_newest_cluster(&folder)?;
        }
        let last = folder.backups.into_iter().max_by_key(|(_, head)| head.written);
        Ok(Choice { cluster: self.cluster.clone().or(last.map(|(_, head)| head.cluster)), ..self.clone() })
    }

    /// The backups and archives in the folders of `--log` and `--from`.
    fn read_folders(&self) -> Result<BackupFolder, CliError> {
        let mut all = BackupFolder::default();
        for path in self.folders() {
            let folder = BackupFolder::read(path).map_err(from_fault)?;
            all.backups.extend(folder.backups);
            all.archives.extend(folder.archives);
            all.damaged.extend(folder.damaged);
        }
        all.backups.sort_by_cached_key(|(_, head)| (head.cluster.clone(), head.index));
        Ok(all)
    }

    /// The error for an `--until` that the chosen backups do not reach.
    fn out_of_range(&self, until: u64) -> CliError {
        let place = self.from.display();
        let next = format!("gongji backup inspect {place}");
        let message = tr!("no backup in {place} can be restored to log index {until}", place, until);
        CliError::new(Exit::NotFound, message).next(next)
    }
}
