//! `gongji ledger export`: writes the journal as JSON lines, one for each decided transaction, with
//! a check line at the end.

mod chain;
pub mod file;
pub mod import;
pub mod line;
pub mod verify;

use super::restore::FirstNode;
use super::{block_on, interrupted};
use crate::cli_error::{CliError, Exit};
use crate::connect::{Connection, Nodes, connect, host_and_port};
use crate::remote::events::{JOURNAL_IDLE_TIMEOUT, journal_error, journal_timeout_error};
use crate::show;
use anyhow::Result;
use client::trust::Purpose;
use client::{Keyring, Watch};
use file::ExportWriter;
use indicatif::ProgressBar;
use line::{CheckLine, Selection};
use program::files::Target;
use proto::v1;
use proto::v1::query_client::QueryClient;
use std::path::PathBuf;
use tokio::time::timeout;

/// The commands of `gongji ledger`.
#[derive(Debug, clap::Subcommand)]
pub enum LedgerCommand {
    /// Writes the journal as JSON lines: every transaction with its caller and its outcome
    Export(ExportArgs),
    /// Checks the signatures of the senders in an export, without any network
    Verify {
        /// The file of `gongji ledger export --seals`
        file: PathBuf,
        /// Folder with the authority's certificate, ca.crt. No other file is needed [default: as for every
        /// command]
        #[arg(long, value_name = "DIR")]
        certs: Option<PathBuf>,
    },
    /// Creates a new cluster with the ledger of an export
    Import {
        /// The files of `gongji ledger export`, from log index 1 on, in order
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        #[command(flatten)]
        first: FirstNode,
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
    /// The transactions: those of your own callers, or also those of others about your persons, institutions
    /// and money
    #[arg(long, value_enum, default_value = "caller")]
    by: Selection,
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
        let message = tr!("--from {} is after --until {until}", args.from, until);
        return Err(CliError::usage(message).next(format!("--from 1 --until {until}")));
    }
    let by_party = args.by == Selection::Party;
    if by_party && args.seals {
        let message = tr!("an export by party has no signatures of other senders");
        return Err(CliError::usage(message).next("gongji ledger export --seals --by caller"));
    }
    let target = Target::new(&args.out)?;
    let (node, plan) = connect_and_plan(&args).await?;
    if plan.from > plan.until {
        eprintln!("{}", tr!("nothing new: {} has decided up to index {}", node.address, plan.until));
        return Ok(Exit::Done);
    }
    let mut export = ExportWriter::create(&target, args.by, plan.from, plan.until)?;
    let mut watch = start_watch(&args, &node, plan.from)?;
    let next_arguments = format!("{}{}", target.suggested_out(), if by_party { " --by party" } else { "" });
    let bar = show::progress_bar("{wide_bar} {percent}%  {msg}  {eta}");
    bar.set_length(plan.until + 1 - plan.from);
    let copied = tokio::select! {
        copied = write_journal_entries(&mut watch, &plan, args.by, &mut export, &bar) => copied,
        () = interrupted() => Err(ExportError::Interrupted(CliError::new(Exit::Interrupted, tr!("the export was interrupted")))),
    };
    bar.finish_and_clear();
    let check = |until: u64, digest: &str| CheckLine {
        cluster: plan.cluster.clone(),
        from: plan.from.to_string(),
        until: until.to_string(),
        digest: digest.into(),
        by: args.by,
        ..CheckLine::default()
    };
    match copied {
        Ok(()) => {
            let lines = export.lines;
            let path = export.finish(check(plan.until, &plan.digest), None)?;
            let next = plan.until + 1;
            show::line(tr!(
                "{lines} transactions, indexes {} to {}: {}",
                lines,
                plan.from,
                plan.until,
                path.display()
            ));
            show::line(tr!(
                "next time: gongji ledger export --from {next} --out {again}",
                next,
                next_arguments
            ));
            Ok(Exit::Done)
        }
        // The unfinished file is deleted. There may be no space even for the check line.
        Err(ExportError::NotWritten(error)) => Err(error),
        Err(ExportError::Interrupted(error)) => {
            // Everything before the next index has been written, so this part of the export is valid.
            let last_index = export.last_index;
            if last_index < plan.from {
                return Err(error);
            }
            let path = export.finish(check(last_index, ""), Some(last_index))?;
            let so_far = tr!("indexes {} to {reached} are in {}", plan.from, last_index, path.display());
            let from = last_index + 1;
            let until = plan.until;
            let next = format!("gongji ledger export --from {from} --until {until} --out {next_arguments}");
            Err(error.because(so_far).next(next))
        }
    }
}

/// Watches the journal from index `from`. The node that reported the export's range is tried first.
fn start_watch(args: &ExportArgs, node: &Connection, from: u64) -> Result<Watch, CliError> {
    let others =
        args.nodes.addresses.iter().filter(|other| host_and_port(other) != host_and_port(&node.address));
    let addresses = std::iter::once(&node.address).chain(others).cloned().collect();
    let client = Nodes { addresses, certs: args.nodes.certs.clone() }.client()?;

    let mut watch = client.watch(from).with_transactions();
    if args.seals {
        watch = watch.with_seals();
    }
    if args.by == Selection::Party {
        watch = watch.by_party();
    }
    Ok(watch)
}

/// Connects to the first node that can determine the export's range.
async fn connect_and_plan(args: &ExportArgs) -> Result<(Connection, ExportRange), CliError> {
    let mut nodes = args.nodes.clone();
    let mut cut_off = None::<CliError>;
    loop {
        let node = match (connect(&nodes, Purpose::Read).await, &cut_off) {
            (Err(_), Some(cut_off)) => return Err(cut_off.clone()),
            (node, _) => node?,
        };
        match plan(args, &node).await {
            Err(error) if error.exit == Exit::Unreachable.code() => cut_off = cut_off.or(Some(error)),
            plan => return Ok((node, plan?)),
        }
        // The next round tries the addresses after this one.
        let is_this_node = |address: &String| host_and_port(address) == host_and_port(&node.address);
        let tried =
            nodes.addresses.iter().position(is_this_node).map_or(nodes.addresses.len(), |index| index + 1);
        nodes.addresses.drain(..tried);
    }
}

/// Asks a node for the range of the export. Only a leader knows the last index, so a node without a leader
/// may lag far behind.
async fn plan(args: &ExportArgs, node: &Connection) -> Result<ExportRange, CliError> {
    let reply = status(args, node).await?;
    let applied = reply.nodes.first().map_or(0, |status| status.applied_index);
    if reply.cluster.is_empty() || args.until.is_some_and(|until| until <= applied) {
        return range(args, node, &reply);
    }
    // Any query waits until the node has everything that the leader has committed.
    let response = QueryClient::new(node.channel.clone()).get_policy(v1::GetPolicyRequest::default()).await;
    match response.map_err(node.call_error("export")) {
        Err(error) if [Exit::Unreachable.code(), Exit::Unknown.code()].contains(&error.exit) => {
            let message = tr!("the node at {} reaches no leader, so its journal may be old", node.address);
            let next =
                tr!("--addr with other nodes; or --until {applied}, to export what this one has", applied);
            Err(CliError::new(Exit::Unreachable, message).because(error.what).next(next))
        }
        _ => range(args, node, &status(args, node).await?),
    }
}

/// The node's status. Areas and institutions may not call `Status`, so they get the same facts from
/// `ServerInfo`, without the digest.
async fn status(args: &ExportArgs, node: &Connection) -> Result<v1::StatusResponse, CliError> {
    let request = v1::StatusRequest { local: true, digest_index: args.until.unwrap_or(0) };
    match node.cluster().status(request).await {
        Err(status) if proto::status::reason_of(&status) == Some(v1::Reason::MethodNotYours) => {}
        reply => return Ok(reply.map_err(node.call_error("export"))?.into_inner()),
    }
    let info = node.cluster().server_info(v1::ServerInfoRequest::default()).await;
    let v1::ServerInfoResponse { cluster, version, applied_index, .. } =
        info.map_err(node.call_error("export"))?.into_inner();
    let nodes = vec![v1::NodeStatus { version, applied_index, ..Default::default() }];
    Ok(v1::StatusResponse { cluster, nodes, ..Default::default() })
}

/// The range of the export, by the status of a node.
fn range(args: &ExportArgs, node: &Connection, reply: &v1::StatusResponse) -> Result<ExportRange, CliError> {
    let Some(status) = reply.nodes.first().filter(|_| !reply.cluster.is_empty()) else {
        let message = tr!("the node at {} belongs to no cluster yet", node.address);
        return Err(CliError::new(Exit::WrongCluster, message).next("gongji cluster init"));
    };
    let last_index = status.applied_index;
    let until = args.until.unwrap_or(last_index);
    if until > last_index || args.from > last_index + 1 {
        let beyond = until.max(args.from);
        let message = tr!(
            "index {beyond} is not decided yet: the node at {} has up to {reached}",
            beyond,
            node.address,
            last_index
        );
        return Err(CliError::usage(message).next(format!("gongji status --addr {}", node.address)));
    }
    check_version(&status.version)?;
    Ok(ExportRange { cluster: reply.cluster.clone(), from: args.from, until, digest: status.digest.clone() })
}

/// Refuses a node of a later version. The export would lack the fields that only the node knows.
fn check_version(node: &str) -> Result<(), CliError> {
    let numbers =
        |version: &str| version.split('.').map_while(|part| part.parse().ok()).collect::<Vec<u64>>();
    let own = env!("CARGO_PKG_VERSION");
    if numbers(node) <= numbers(own) {
        return Ok(());
    }
    let message = tr!(
        "the node has version {}, this program {}: fields that only the node knows would be left out",
        node,
        own
    );
    Err(CliError::new(Exit::WrongCluster, message)
        .next(tr!("install gongji {version} on this machine", node)))
}

enum ExportError {
    /// The file could not be written.
    NotWritten(CliError),
    /// The journal could not be read, or the user stopped the export.
    Interrupted(CliError),
}

async fn write_journal_entries(
    watch: &mut Watch,
    plan: &ExportRange,
    by: Selection,
    export: &mut ExportWriter<'_>,
    bar: &ProgressBar,
) -> Result<(), ExportError> {
    loop {
        let next = watch.next_index().unwrap_or(plan.from);
        let entry = match timeout(JOURNAL_IDLE_TIMEOUT, watch.next_until(plan.until)).await {
            Ok(entry) => {
                entry.map_err(|error| ExportError::Interrupted(journal_error(&error, watch.lost())))?
            }
            Err(_) => return Err(ExportError::Interrupted(journal_timeout_error(next))),
        };
        let Some(entry) = entry else { return Ok(()) };
        let written =
            line::lines(&entry, by, |place| watch.sender(place)).map_err(ExportError::Interrupted)?;
        export.write(entry.index, &written).map_err(ExportError::NotWritten)?;
        // The journal may come faster than it is written. Yielding lets Ctrl-C through.
        tokio::task::yield_now().await;
        bar.set_position(entry.index + 1 - plan.from);
        bar.set_message(tr!("{} transactions", export.lines));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_node_of_a_later_version_is_refused() {
        let is_taken =
            ["0.1.0", env!("CARGO_PKG_VERSION"), "99.0.0"].map(|version| check_version(version).is_ok());
        assert_eq!(is_taken, [true, true, false]);
    }
}
