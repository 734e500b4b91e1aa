//! `gongji backup`: takes backups of the ledger, and checks them.

use super::block_on;
use crate::backup::{Choice, RunArgs};
use crate::cli_error::{CliError, Exit};
use crate::connect::Nodes;
use crate::show::Output;
use anyhow::Result;
use futures::TryFutureExt;
use program::require_own_disk;
use std::path::PathBuf;

/// The commands of `gongji backup`.
#[derive(Debug, clap::Subcommand)]
pub enum BackupCommand {
    /// Archives the log, and takes and prunes backups when they are due. Run it every minute
    Run(RunArgs),
    /// Restores and audits the service's last full backup, unless it has passed before. Run it every hour
    Test {
        /// The folder of the backups
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
        /// The folder for temporary files, with as much free space as a data directory takes [default:
        /// beside the backup]
        #[arg(long, value_name = "DIR")]
        scratch: Option<PathBuf>,
    },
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
    /// Restores a backup into a temporary folder, and audits its ledger. Of a folder, it checks the newest
    /// backup of each cluster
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
    if let BackupCommand::Run(RunArgs { out, .. })
    | BackupCommand::Test { out, .. }
    | BackupCommand::Save { out, .. }
    | BackupCommand::Log { out, .. } = &command
    {
        require_own_disk(out)?;
    }
    match command {
        BackupCommand::Run(args) => block_on(crate::backup::run(&args).map_err(CliError::from))?,
        BackupCommand::Save { nodes, out, changes } => {
            block_on(crate::backup::save(&nodes, &out, changes).map_err(CliError::from))?
        }
        BackupCommand::Log { nodes, out } => {
            block_on(crate::backup::archive_log(&nodes, &out).map_err(CliError::from))?
        }
        BackupCommand::Test { out, scratch } => crate::backup::test(&out, scratch.as_deref())?,
        BackupCommand::Inspect { from, output } => crate::backup::inspect(&from, output)?,
        BackupCommand::Verify { choice, scratch } => crate::backup::verify(&choice, scratch.as_deref())?,
    }
    Ok(Exit::Done)
}
