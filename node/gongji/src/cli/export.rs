//! `gongji ledger export`: writes the journal as JSON lines, one for each decided transaction, with
//! a check line at the end.

pub mod file;
pub mod import;
pub mod line;
pub mod verify;

use super::restore::First;
use super::{block_on, interrupted};
use crate::cli_error::{CliError, Exit, told};
use crate::remote::connect::{Nodes, Reached, plain, reach};
use crate::show;
use anyhow::Result;
use client::trust::Purpose;
use client::{Error, Keyring, Watch};
use file::{Export, Target};
use indicatif::ProgressBar;
use line::CheckLine;
use proto::v1;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::timeout;

/// The longest silence of the journal while entries are still missing.
const SILENCE: Duration = Duration::from_secs(30);

/// The commands of `gongji ledger`.
#[derive(Debug, clap::Subcommand)]
pub enum LedgerCommand {
    /// Writes the journal as JSON lines: every transaction with its caller and its outcome
    Export(ExportArgs),
    /// Checks the signatures of the senders in an export, without any network
    Verify {
        /// The file of `gongji ledger export --seals`
        file: PathBuf,
        /// Folder with the authority's certificate, ca.crt. No other file is needed [default: as for every command]
        #[arg(long, value_name = "DIR")]
        certs: Option<PathBuf>,
    },
    /// Creates a new cluster with the ledger of an export
    Import {
        /// The files of `gongji ledger export`, from log index 1 on, in order
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        #[command(flatten)]
        first: First,
    },
}

#[derive(Debug, clap::Args)]
pub struct ExportArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// A new file, or a folder, in which the file is named by its range of log indexes
    #[arg(long, value_name = "DIR|FILE")]
    out: PathBuf,
    /// The first log index. To continue an earlier export, the one after its last index
    #[arg(long, value_name = "INDEX", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    from: u64,
    /// The last log index [default: the last one of the node at the start]
    #[arg(long, value_name = "INDEX")]
    until: Option<u64>,
    /// Adds the signatures of the senders, for `gongji ledger verify`
    #[arg(long)]
    seals: bool,
}

/// The range of an export, as the node reported it at the start.
struct ExportRange {
    cluster: String,
    from: u64,
    until: u64,
    /// The digest of the state at `until`. Empty if the node no longer has it.
    digest: String,
}

pub fn run(command: LedgerCommand) -> Result<Exit> {
    match command {
        LedgerCommand::Export(args) => block_on(export(args)),
        LedgerCommand::Verify { file, certs } => {
            Ok(verify::run(&file, &certs.unwrap_or_else(Keyring::usual_folder))?)
        }
        LedgerCommand::Import { files, first } => Ok(import::run(&files, &first)?),
    }
}

async fn export(args: ExportArgs) -> Result<Exit, CliError> {
    if let Some(until) = args.until.filter(|until| args.from > *until) {
        let what = tr!("--from {} is after --until {until}", args.from, until);
        return Err(CliError::usage(what).next(format!("--from 1 --until {until}")));
    }
    let target = Target::new(&args.out)?;
    let node = reach(&args.nodes, Purpose::Read).await?;
    let plan = plan(&args, &node).await?;
    if plan.from > plan.until {
        eprintln!("{}", tr!("nothing new: {} has decided up to index {}", node.address, plan.until));
        return Ok(Exit::Done);
    }
    let mut export = Export::begin(&target, plan.from, plan.until)?;
    let others = args.nodes.addresses.iter().filter(|other| plain(other) != plain(&node.address));
    let addresses = std::iter::once(&node.address).chain(others).cloned().collect();
    let mut watch =
        Nodes { addresses, certs: args.nodes.certs.clone() }.client()?.watch(plan.from).with_transactions();
    if args.seals {
        watch = watch.with_seals();
    }
    let bar = show::bar("{wide_bar} {percent}%  {msg}  {eta}");
    bar.set_length(plan.until + 1 - plan.from);
    let copied = tokio::select! {
        copied = copy(&mut watch, &plan, &mut export, &bar) => copied,
        () = interrupted() => Err(ExportError::Interrupted(CliError::new(Exit::Interrupted, tr!("the export was interrupted")))),
    };
    bar.finish_and_clear();
    let check = |until: u64, digest: &str| {
        let (cluster, from) = (plan.cluster.clone(), plan.from.to_string());
        CheckLine { cluster, from, until: until.to_string(), digest: digest.into(), ..CheckLine::default() }
    };
    match copied {
        Ok(()) => {
            let lines = export.lines;
            let path = export.finish(check(plan.until, &plan.digest), None)?;
            let (next, again) = (plan.until + 1, target.next_out());
            show::line(tr!(
                "{lines} transactions, indexes {} to {}: {}",
                lines,
                plan.from,
                plan.until,
                path.display()
            ));
            show::line(tr!("next time: gongji ledger export --from {next} --out {again}", next, again));
            Ok(Exit::Done)
        }
        // The unfinished file is deleted. There may be no space even for the check line.
        Err(ExportError::NotWritten(problem)) => Err(problem),
        Err(ExportError::Interrupted(problem)) => {
            // Everything before the next index has been written, so this part of the export is valid.
            let reached = export.reached;
            if reached < plan.from {
                return Err(problem);
            }
            let path = export.finish(check(reached, ""), Some(reached))?;
            let so_far = tr!("indexes {} to {reached} are in {}", plan.from, reached, path.display());
            let (from, until, again) = (reached + 1, plan.until, target.next_out());
            let next = format!("gongji ledger export --from {from} --until {until} --out {again}");
            Err(problem.because(so_far).next(next))
        }
    }
}

/// Asks the node for the range of the export.
async fn plan(args: &ExportArgs, node: &Reached) -> Result<ExportRange, CliError> {
    let asked = v1::StatusRequest { local: true, digest_index: args.until.unwrap_or(0) };
    let reply = node.cluster().status(asked).await.map_err(node.refused("export"))?.into_inner();
    let Some(status) = reply.nodes.first().filter(|_| !reply.cluster.is_empty()) else {
        let what = tr!("the node at {} belongs to no cluster yet", node.address);
        return Err(CliError::new(Exit::WrongCluster, what).next("gongji cluster init"));
    };
    let reached = status.applied_index;
    let until = args.until.unwrap_or(reached);
    if until > reached || args.from > reached + 1 {
        let beyond = until.max(args.from);
        let what = tr!(
            "index {beyond} is not decided yet: the node at {} has up to {reached}",
            beyond,
            node.address,
            reached
        );
        return Err(CliError::usage(what).next(format!("gongji status --addr {}", node.address)));
    }
    if status.version != env!("CARGO_PKG_VERSION") {
        show::warning(tr!(
            "the node has version {}, this program {}: fields that only the node knows are left out",
            status.version,
            env!("CARGO_PKG_VERSION")
        ));
    }
    Ok(ExportRange { cluster: reply.cluster.clone(), from: args.from, until, digest: status.digest.clone() })
}

/// The reason why an export ended early.
enum ExportError {
    /// The file could not be written.
    NotWritten(CliError),
    /// The journal could not be read, or the user stopped the export.
    Interrupted(CliError),
}

async fn copy(
    watch: &mut Watch,
    plan: &ExportRange,
    export: &mut Export<'_>,
    bar: &ProgressBar,
) -> Result<(), ExportError> {
    loop {
        let next = watch.next_index().unwrap_or(plan.from);
        let entry = match timeout(SILENCE, watch.next_until(plan.until)).await {
            Ok(entry) => entry.map_err(|error| ExportError::Interrupted(unreadable(&error)))?,
            Err(_) => return Err(ExportError::Interrupted(silent(next))),
        };
        let Some(entry) = entry else { return Ok(()) };
        let written = line::lines(&entry).map_err(ExportError::Interrupted)?;
        export.write(entry.index, &written).map_err(ExportError::NotWritten)?;
        // The journal may come faster than it is written. Ctrl-C is heard here.
        tokio::task::yield_now().await;
        bar.set_position(entry.index + 1 - plan.from);
        bar.set_message(tr!("{} transactions", export.lines));
    }
}

fn silent(next: u64) -> CliError {
    let what = tr!("no node sends the transactions from index {next} on", next);
    CliError::new(Exit::Unreachable, what)
        .because(tr!("nothing came for {} s", SILENCE.as_secs()))
        .next("gongji status")
}

fn unreadable(error: &Error) -> CliError {
    match error {
        Error::Compacted { wanted, oldest } => {
            let what = tr!("none of these nodes still has the transactions from index {wanted} on", wanted);
            CliError::new(Exit::NotFound, what)
                .because(tr!("the oldest index that they have is {oldest}", oldest))
                .next(tr!("use a node that has been there from the beginning, or --from {oldest}", oldest))
        }
        error => CliError::new(Exit::Unreachable, tr!("the journal cannot be read any further"))
            .because(told(error))
            .next("gongji status"),
    }
}
