//! `gongji audit`: checks all sums of the ledger, in a running or a stopped node.

use super::block_on;
use crate::audit_report::{audit_running, render};
use crate::cli_error::{CliError, Exit, from_fault};
use crate::connect::Nodes;
use crate::show::{self, Output};
use anyhow::Result;
use indicatif::ProgressBar;
use node::host::fault::Fault;
use node::offline::audit::{AuditError, AuditProgress};
use program::files::other_owner;
use proto::v1;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The interval for showing the progress of an audit of a stopped node.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Debug, clap::Args)]
pub struct AuditArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// Audit the files of a stopped node instead of a running one. Run the command as the node's user
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

pub fn run(args: AuditArgs) -> Result<Exit> {
    let bar = show::progress_bar("{spinner} {pos} {msg}  {elapsed}").with_message(tr!("records read"));
    let report = match &args.data_dir {
        Some(dir) => audit_stopped(dir, &bar),
        None => block_on(async { Ok::<_, CliError>(audit_running(&args.nodes, &bar).await) })?,
    };
    bar.finish_and_clear();
    let report = report?;
    if report.index == 0 {
        let message = tr!("{} has no ledger to audit", proto::provinces::node_label(report.node));
        let next = tr!("the same command for a member of the cluster");
        return Err(CliError::new(Exit::WrongCluster, message).next(next).into());
    }
    args.output.print(&report, || show::line(render(&report)));
    Ok(if report.findings.is_empty() { Exit::Done } else { Exit::Differs })
}

fn audit_stopped(dir: &Path, bar: &ProgressBar) -> Result<v1::AuditReport, CliError> {
    check_owner(dir)?;
    let progress = AuditProgress::default();
    let result = std::thread::scope(|scope| {
        let work = scope.spawn(|| node::offline::audit::audit_stopped(dir, &progress));
        while !work.is_finished() {
            bar.set_position(progress.records_read());
            std::thread::sleep(PROGRESS_INTERVAL);
        }
        work.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    });
    result.map_err(|error| match error {
        AuditError::Fault(fault @ Fault::InUse { .. }) => CliError {
            next: tr!("gongji audit --addr 127.0.0.1:7701 for the node that runs there, or stop it first"),
            ..from_fault(fault)
        },
        AuditError::Fault(fault) => from_fault(fault),
        // Nothing can stop this audit.
        AuditError::Stopped => CliError::new(Exit::Bug, error.to_string()),
    })
}

/// Refuses a data directory that another user owns. Opening the state creates files, which the node's user
/// could then not open.
fn check_owner(dir: &Path) -> Result<(), CliError> {
    let Some(owner) = other_owner(&dir.join("VERSION")) else { return Ok(()) };
    let place = dir.display();
    Err(CliError::new(Exit::NotAllowed, tr!("{place} belongs to another user, with number {}", place, owner))
        .because(tr!("the node could not open the files that this user creates while reading the state"))
        .next(format!("sudo -u '#{owner}' gongji audit --data-dir {place}")))
}
