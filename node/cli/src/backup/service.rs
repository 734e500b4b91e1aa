//! `gongji backup run`: one run of the backup service, which a timer starts every minute.
//!
//! It deletes outdated files, checks the others, and archives the log. Once a day, it also takes a backup and
//! verifies it. That can take hours, so archiving continues meanwhile. A run succeeds only if the folder can
//! restore the ledger as of the run's start, and then reports this to the cluster.

use crate::backup::folder::check_exists;
use crate::backup::nodes::try_each_node;
use crate::backup::prune::{RetentionPolicy, prune, remove_leftovers, report_retention};
use crate::backup::replaced::{schedule_path, successor};
use crate::backup::save;
use crate::backup::schedule::{DAY_MS, Folder, Schedule, Step};
use crate::backup::tested::TestRestoreStatus;
use crate::backup::{Error, archive, blocking, integrity};
use crate::connect::{Connection, Nodes, connect};
use crate::show;
use client::trust::Purpose;
use futures::{FutureExt, TryFutureExt};
use ledger::Stamp;
use node::host::clock;
use node::offline::backup::BackupFolder;
use program::files::PartialFile;
use program::{CliError, Exit};
use proto::v1;
use std::path::{Path, PathBuf};
use std::time::Duration;

const ARCHIVE_INTERVAL: Duration = Duration::from_secs(60);
/// The service warns if its certificate expires within this many days.
const EXPIRY_WARNING_DAYS: u64 = 30;

/// The settings of the service.
#[derive(Debug, clap::Args)]
pub struct RunArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// The folder of the backups
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// The days between two full backups. Those in between are differential
    #[arg(long, value_name = "DAYS", default_value_t = 7, value_parser = clap::value_parser!(u16).range(1..))]
    full_every: u16,
    /// The days for which the ledger stays restorable to any moment
    #[arg(long, value_name = "DAYS", default_value_t = 35)]
    keep: u16,
}

/// One run of the backup service.
struct Service<'a> {
    args: &'a RunArgs,
    cluster: String,
    ledger: String,
    /// The start of the run, by the voters' clocks.
    now: u64,
}

pub(crate) async fn run(args: &RunArgs) -> Result<(), Error> {
    let RunArgs { nodes, out, .. } = args;
    check_exists(out)?;
    remove_leftovers(out);
    let _lock = PartialFile::create(out.join("run.lock"))?;
    let node = connect(nodes, Purpose::Operate).await?;
    warn_of_expiry(&node);
    let v1::ServerInfoResponse { cluster, ledger, time, applied_index, .. } =
        node.server_info("backup").await.map_err(Error::Node)?;
    check_not_replaced(out, &cluster, applied_index)?;
    let time = time.and_then(|time| node::wire::stamp_from_proto("time", &time).ok());
    let Stamp(now) = time.ok_or_else(|| node.invalid_response("time"))?;
    Service { args, cluster, ledger, now }.run().await
}

fn check_not_replaced(out: &Path, cluster: &str, index: u64) -> Result<(), CliError> {
    let Some(successor) = successor(out, cluster, index)? else { return Ok(()) };
    let message = tr!("the nodes belong to a cluster that a restore has replaced by {}", successor);
    Err(CliError::new(Exit::WrongCluster, message).next(tr!(
        "stop these nodes; if that restore was a rehearsal, delete {file}",
        schedule_path(out, &successor).display()
    )))
}

fn warn_of_expiry(node: &Connection) {
    if let Some(keys) = node.keyring.as_ref().map(client::Keyring::keys)
        && let Ok(holder) = keys.authorities().own(keys.pair(&Purpose::Operate))
        && let days @ ..EXPIRY_WARNING_DAYS = holder.left().as_millis() as u64 / DAY_MS
    {
        show::warning(tr!("the certificate is valid for {days} more days", days));
    }
}

impl Service<'_> {
    async fn run(&self) -> Result<(), Error> {
        let RunArgs { nodes, out, full_every, .. } = self.args;
        let path = schedule_path(out, &self.cluster);
        let mut schedule = Schedule::read(&path);
        // Neither failure keeps the other steps from running.
        let pruned = self.prune().await;
        let archived = self.archive(Vec::new()).await;
        if matches!(archived, Err(Error::OtherHistory(_))) {
            return archived;
        }

        let is_full_lost = match schedule.full_index {
            Some(index) => self.find_full_backup(index)?.is_none(),
            None => false,
        };
        let has_gap = matches!(archived, Err(Error::LogCompacted(_) | Error::NoBackup(_)));
        let changes = match schedule.next_step(self.now, *full_every, Folder { is_full_lost, has_gap }) {
            Step::Nothing => {
                archived.and(pruned)?;
                return self.confirm().await;
            }
            Step::Pause => {
                let message = tr!("the last backup has failed, and is repeated after 15 minutes");
                return Err(CliError::new(Exit::InputOutput, message)
                    .next("journalctl -u gongji-backup")
                    .into());
            }
            Step::Changes => true,
            Step::FullBackup => false,
        };

        schedule.attempted = self.now;
        schedule.write(&path)?;
        let saved = self.while_archiving(save::store(nodes, out, changes)).await?;
        save::confirm(nodes, &saved.head).await?;
        schedule.verified = self.now;
        let mut just_read = vec![saved.path];
        if let Some(base) = &saved.head.base {
            just_read.extend(self.find_full_backup(base.index)?);
        } else {
            schedule.full_verified = self.now;
            schedule.full_index = Some(saved.head.index);
        }
        schedule.write(&path)?;
        self.archive(just_read).await?;
        self.prune().await?;
        if saved.head.base.is_none() {
            self.check_older_files(saved.head.index).await?;
        }
        archive::fill_gaps(nodes, out, &self.cluster).await?;
        self.confirm().await
    }

    fn find_full_backup(&self, index: u64) -> Result<Option<PathBuf>, Error> {
        let mut backups = BackupFolder::list(&self.args.out)?.backups.into_iter();
        let found = backups
            .find(|(_, head)| head.cluster == self.cluster && head.index == index && head.base.is_none());
        Ok(found.map(|(path, _)| path))
    }

    /// Deletes outdated files. Their age is judged by the earlier of this machine's clock and the cluster's.
    async fn prune(&self) -> Result<(), Error> {
        let now = self.now.min(clock::now().0);
        let retention = RetentionPolicy {
            cluster: self.cluster.clone(),
            ledger: self.ledger.clone(),
            keep_from: Stamp(now.saturating_sub(u64::from(self.args.keep) * DAY_MS)),
            tested: TestRestoreStatus::read(&self.args.out, &self.cluster).passed,
        };
        let out = self.args.out.clone();
        self.while_archiving(blocking(move || {
            prune(&out, &retention).and_then(|()| report_retention(&out, &retention))
        }))
        .await
    }

    /// Archives the log, and verifies the folder.
    async fn archive(&self, just_read: Vec<PathBuf>) -> Result<(), Error> {
        let RunArgs { nodes, out, .. } = self.args;
        let checked = self.check(just_read).await;
        if matches!(checked, Ok(None)) {
            return Err(Error::NoBackup(out.clone()));
        }
        let until = archive::fetch(nodes, out, Some(&self.cluster)).await?;
        if self.check(Vec::new()).await? < Some(until) {
            let message =
                tr!("no backup in {place} can be restored to log index {until}", out.display(), until);
            return Err(CliError::new(Exit::Differs, message).next("dmesg").into());
        }
        Ok(())
    }

    async fn check(&self, just_read: Vec<PathBuf>) -> Result<Option<u64>, Error> {
        let out = self.args.out.clone();
        let cluster = self.cluster.clone();
        blocking(move || integrity::verify_latest_files(&out, &cluster, &just_read)).await
    }

    async fn check_older_files(&self, before: u64) -> Result<(), Error> {
        let out = self.args.out.clone();
        let cluster = self.cluster.clone();
        self.while_archiving(blocking(move || integrity::verify_older_files(&out, &cluster, before))).await
    }

    async fn confirm(&self) -> Result<(), Error> {
        let backups = BackupFolder::list(&self.args.out)?.backups;
        let full = backups
            .iter()
            .map(|(_, head)| head)
            .filter(|head| head.cluster == self.cluster && head.base.is_none());
        let is_test_overdue =
            TestRestoreStatus::read(&self.args.out, &self.cluster).is_overdue(full, self.now);
        if is_test_overdue {
            show::warning(tr!(
                "the last full backup has not passed a test restore: journalctl -u gongji-backup-test"
            ));
        }
        let tell = async |node: &Connection| {
            let request = v1::ConfirmArchiveRequest { cluster: self.cluster.clone(), is_test_overdue };
            node.cluster().confirm_archive(request).await.map_err(|status| Error::from_status(&status, node))
        };
        try_each_node(&self.args.nodes, tell).await?.freshness.map(drop)
    }

    async fn while_archiving<T>(&self, work: impl Future<Output = T>) -> T {
        let done = tokio::sync::Notify::new();
        let archiving = async {
            while tokio::time::timeout(ARCHIVE_INTERVAL, done.notified()).await.is_err() {
                if let Err(error) = self.archive(Vec::new()).and_then(|()| self.confirm()).await {
                    show::warning(error.summary());
                }
            }
        };
        tokio::join!(work.inspect(|_| done.notify_one()), archiving).0
    }
}
