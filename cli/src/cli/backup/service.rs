//! `gongji backup run`: one run of the backup service, which a timer starts every minute.
//!
//! It archives the log. Once a day, it also takes a backup, verifies it, confirms it to the cluster, and only then deletes old
//! files. The log is archived meanwhile, because that can take hours.

use super::{Choice, archive, save, verify};
use crate::cli_error::{CliError, Exit, from_fault};
use crate::remote::connect::{Nodes, connect};
use crate::show;
use client::trust::Purpose;
use files::{PartialFile, io_error};
use ledger::Stamp;
use node::host::clock;
use node::offline::backup::BackupFolder;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::Duration;

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// The pause after a backup that has failed. Each attempt reads the whole ledger.
const RETRY_MS: u64 = HOUR_MS / 4;
const ARCHIVE_INTERVAL: Duration = Duration::from_secs(60);
/// The time before the end of its certificate from which the service says so.
const EXPIRY_WARNING_DAYS: u64 = 30;

#[derive(Debug, clap::Args)]
pub struct RunArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// The folder of the backups
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// The days between two full backups. Those in between are differential
    #[arg(long, value_name = "DAYS", default_value_t = 7, value_parser = clap::value_parser!(u16).range(1..))]
    full_every: u16,
    /// The days for which the ledger stays restorable to any moment
    #[arg(long, value_name = "DAYS", default_value_t = 35)]
    keep: u16,
}

/// The times at which a cluster's last backups were begun, in milliseconds since 1970.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Schedule {
    attempted: u64,
    verified: u64,
    full_verified: u64,
}

impl Schedule {
    /// A lost or damaged file only causes an early backup.
    fn read(path: &Path) -> Schedule {
        std::fs::read(path).ok().and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
    }

    fn write(&self, path: &Path) -> Result<(), CliError> {
        let text = serde_json::to_string(self).expect("it has only numbers");
        std::fs::write(path, text).map_err(|error| io_error("write", path, &error))
    }
}

pub(super) async fn run(args: &RunArgs) -> Result<Exit, CliError> {
    let RunArgs { nodes, out, .. } = args;
    let _lock = PartialFile::create(out.join("run.lock"))?;
    let node = connect(nodes, Purpose::Operate).await?;
    let cluster = node.server_info("backup").await?.cluster;
    if let Some(keys) = node.keyring.as_ref().map(client::Keyring::keys)
        && let Ok(holder) = keys.authorities().own(keys.pair(&Purpose::Operate))
        && let days @ ..EXPIRY_WARNING_DAYS = holder.left().as_millis() as u64 / DAY_MS
    {
        show::warning(tr!("the certificate is valid for {days} more days", days));
    }

    let has_backup = BackupFolder::list(out).map_err(from_fault)?.archived_until(&cluster).is_some();
    let archived = if has_backup { archive::log(nodes, out).await } else { Ok(Exit::Done) };
    // If no node has the next entries any more, only a new backup lets the archive go on.
    let is_urgent = !has_backup || archived.as_ref().is_err_and(|error| error.exit == Exit::NotFound.code());

    let path = out.join(format!("{cluster}.schedule"));
    let mut schedule = Schedule::read(&path);
    let Stamp(now) = clock::now();
    // A time far in the future comes from a wrong clock, and must not end the backups.
    let is_over = |since: u64, span: u64| now.abs_diff(since) >= span;
    let has_failed = schedule.attempted != schedule.verified;
    if has_failed && !is_over(schedule.attempted, RETRY_MS) {
        let message = tr!("the last backup has failed, and is repeated after 15 minutes");
        return Err(CliError::new(Exit::InputOutput, message).next("journalctl -u gongji-backup"));
    }
    if !has_failed && !is_urgent && !is_over(schedule.verified, DAY_MS) {
        return archived;
    }

    schedule.attempted = now;
    schedule.write(&path)?;
    let needs_full = is_over(schedule.full_verified, u64::from(args.full_every) * DAY_MS);
    let is_full = tokio::select! {
        saved = back_up(nodes, out, needs_full) => saved?,
        never = keep_archiving(nodes, out) => match never {},
    };
    schedule.verified = now;
    if is_full {
        schedule.full_verified = now;
    }
    schedule.write(&path)?;
    prune(out, &cluster, Stamp(now.saturating_sub(u64::from(args.keep) * DAY_MS)))?;
    archive::log(nodes, out).await
}

/// Takes a backup, and confirms it. A full one is restored and audited first. Returns true if it is a full one.
async fn back_up(nodes: &Nodes, out: &Path, needs_full: bool) -> Result<bool, CliError> {
    let save::SavedBackup { path, head, .. } = save::store(nodes, out, !needs_full).await?;
    let is_full = head.base.is_none();
    if is_full {
        let choice = Choice { from: path, log: None, until: None, cluster: None };
        let rehearsal = node::host::blocking(move || verify(&choice, None)).await;
        if rehearsal.map_err(|error| from_fault(error.into()))?? != Exit::Done {
            return Err(CliError::new(Exit::Differs, tr!("the audit of the backup has findings"))
                .next("gongji audit"));
        }
    }
    save::confirm(nodes, &head).await?;
    Ok(is_full)
}

async fn keep_archiving(nodes: &Nodes, out: &Path) -> std::convert::Infallible {
    loop {
        tokio::time::sleep(ARCHIVE_INTERVAL).await;
        if let Err(error) = archive::log(nodes, out).await {
            show::warning(&error.what);
        }
    }
}

fn prune(out: &Path, cluster: &str, keep_from: Stamp) -> Result<(), CliError> {
    for path in BackupFolder::list(out).map_err(from_fault)?.outdated(cluster, keep_from) {
        std::fs::remove_file(path).map_err(|error| io_error("write", path, &error))?;
    }
    Ok(())
}
