//! `gongji backup`: takes backups of the ledger, and checks them.

mod archive;
mod choice;
mod folder;
mod integrity;
mod nodes;
mod prune;
mod replaced;
mod save;
mod service;
mod verify;

pub use choice::{Choice, archived_indexes, parse_time};

use super::block_on;
use super::export::line::format_stamp;
use crate::cli_error::{CliError, Exit, from_fault};
use crate::remote::connect::{Connection, Nodes, status_error};
use crate::show::{self, Output};
use anyhow::Result;
use futures::{Stream, TryStreamExt};
use ledger::Stamp;
use node::offline::backup::BackupFolder;
use node::state::backup::{self, BackupHead};
use proto::v1::Reason;
use runtime::require_owner;
use serde_json::json;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::timeout;
use tonic::Status;

/// The longest wait for a message during a backup. While a node writes a snapshot, it sends one every second.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The beginning of the names of the folders for test restores.
const SCRATCH_NAME: &str = "gongji-verify";

/// The commands of `gongji backup`.
#[derive(Debug, clap::Subcommand)]
pub enum BackupCommand {
    /// Archives the log, and takes, verifies and prunes backups when they are due. Run it every minute
    Run(service::RunArgs),
    /// Takes a backup of the whole ledger from a running node, if possible from a learner
    Save {
        #[command(flatten)]
        nodes: Nodes,
        /// An existing folder, where the file is named by cluster and log index, or a new file: NAME.backup
        #[arg(long, value_name = "DIR|FILE")]
        out: PathBuf,
        /// Saves only what has changed since the newest full backup in the folder
        #[arg(long)]
        changes: bool,
    },
    /// Archives the log entries since the folder's oldest backup that are not archived yet
    Log {
        #[command(flatten)]
        nodes: Nodes,
        /// The folder of the backups
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Describes a backup, or all backups in a folder and the log indexes that can be restored from each
    Inspect {
        /// A backup, or a folder of backups and archives
        #[arg(value_name = "FILE|DIR")]
        from: PathBuf,
        /// The format: table for people, json for programs
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
    /// Restores a backup into a temporary folder, and audits its ledger. Of a folder, it checks the newest backup of each cluster
    Verify {
        #[command(flatten)]
        choice: Choice,
        /// The folder for temporary files, with as much free space as a data directory takes [default:
        /// beside the backup]
        #[arg(long, value_name = "DIR")]
        scratch: Option<PathBuf>,
    },
}

pub fn run(command: BackupCommand) -> Result<Exit> {
    if let BackupCommand::Run(service::RunArgs { out, .. })
    | BackupCommand::Save { out, .. }
    | BackupCommand::Log { out, .. } = &command
    {
        require_owner(out)?;
    }
    match command {
        BackupCommand::Run(args) => block_on(service::run(&args)),
        BackupCommand::Save { nodes, out, changes } => block_on(save::save(&nodes, &out, changes)),
        BackupCommand::Log { nodes, out } => block_on(archive::log(&nodes, &out)),
        BackupCommand::Inspect { from, output } => Ok(inspect(&from, output)?),
        BackupCommand::Verify { choice, scratch } => Ok(verify::run(&choice, scratch.as_deref())?),
    }
}

fn inspect(from: &Path, output: Output) -> Result<Exit, CliError> {
    if !from.is_dir() {
        let head = backup::backup_head(from).map_err(from_fault)?;
        match output {
            Output::Json => show::line(json!(head)),
            Output::Table => {
                show::line(describe(&head));
                show::next_step(format!("gongji backup verify --from {}", from.display()));
            }
        }
        return Ok(Exit::Done);
    }
    let folder = BackupFolder::read(from).map_err(from_fault)?;
    integrity::check_readable(from, &folder)?;
    folder.damaged.iter().for_each(show::warning);
    for (path, head) in &folder.backups {
        let last_index = folder.plan_from_backup(path, head, None).map_or(head.index, |source| source.until);
        match output {
            Output::Json => {
                let mut line = json!(head);
                line["file"] = path.display().to_string().into();
                line["until"] = last_index.into();
                show::line(line);
            }
            Output::Table => {
                show::line(format!("{}\n{}", path.display(), describe(head)));
                show::line(tr!(
                    "  if intact, it can be restored to any log index from {} to {reach}",
                    head.index,
                    last_index
                ));
            }
        }
    }
    let Some(newest) = folder.plan_restore(None) else {
        return Err(CliError::new(Exit::NotFound, tr!("there is no backup in {place}", from.display()))
            .next(format!("ls -l {}", from.display())));
    };
    if let Some((first, last)) = folder.gap(&newest) {
        let message = tr!(
            "log entries {from} to {until} are missing in {place}, and later ones are there",
            first,
            last,
            from.display()
        );
        return Err(
            CliError::new(Exit::Differs, message).next(format!("gongji backup run --out {}", from.display()))
        );
    }
    integrity::check_heads(from, &folder, None)?;
    if output == Output::Table {
        show::next_step(tr!(
            "gongji backup verify --from {}, because only the heads of the files were read",
            from.display()
        ));
    }
    Ok(Exit::Done)
}

/// Describes a backup.
fn describe(head: &BackupHead) -> String {
    let BackupHead { cluster, index, digest, ledger_time, node, written, base, .. } = head;
    let description = tr!(
        "  cluster {cluster}, log index {index}, ledger time {}\n  digest {}…, written {} by {}",
        cluster,
        index,
        format_stamp(Stamp(*ledger_time)),
        digest.get(..8).unwrap_or_default(),
        format_stamp(Stamp(*written)),
        provinces::node_label(*node)
    );
    match base {
        Some(base) => {
            description + "\n" + &tr!("  only the changes since the backup of log index {}", base.index)
        }
        None => description,
    }
}

/// Works on files in another thread.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, CliError> + Send + 'static,
) -> Result<T, CliError> {
    node::host::blocking(work).await.map_err(|error| from_fault(error.into()))?
}

async fn next_message<T>(
    stream: &mut (impl Stream<Item = Result<T, Status>> + Unpin),
    node: &Connection,
) -> Result<Option<T>, CliError> {
    let next = timeout(IDLE_TIMEOUT, stream.try_next()).await.map_err(|_| no_answer(node))?;
    next.map_err(|status| backup_error(&status, node))
}

fn backup_error(status: &Status, node: &Connection) -> CliError {
    let error = status_error(status, &node.address, "backup");
    match proto::status::reason_of(status) {
        // Another node may keep more entries.
        Some(Reason::IndexCompacted) => CliError { exit: Exit::NotFound.code(), ..error }
            .next(tr!("gongji backup save into the same folder: the archive goes on behind that backup")),
        _ => error,
    }
}

fn no_answer(node: &Connection) -> CliError {
    let address = &node.address;
    CliError::new(Exit::Unreachable, tr!("backup at {address}: the node no longer answers", address))
        .next(format!("gongji status --addr {address}"))
}
