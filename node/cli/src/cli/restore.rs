//! `gongji restore` and `gongji recover`: create a new cluster, from a backup or from the data of
//! surviving nodes.

use super::cluster::member;
use crate::backup::{Choice, archived_indexes};
use crate::cli_error::{CliError, Exit, from_fault};
use crate::show;
use crate::show::format_stamp;
use node::host::clock;
use node::offline::backup::{Founder, NewCluster, RecoveryReport, restore};
use node::raft::Member;
use program::require_own_disk;
use proto::provinces::NODE_IDS_PER_PROVINCE;
use proto::v1;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

const SPINNER_INTERVAL: Duration = Duration::from_millis(200);
/// A warning is printed if ledger time is ahead by more than this.
const MAX_CLOCK_ERROR_MS: u64 = 60_000;

#[derive(Debug, clap::Args)]
pub struct RestoreArgs {
    #[command(flatten)]
    choice: Choice,
    #[command(flatten)]
    first: FirstNode,
}

#[derive(Debug, clap::Args)]
pub struct Recover {
    /// The data directory of a surviving node; repeat it for each. Stop the nodes first; the directories are
    /// not changed
    #[arg(long, value_name = "DIR", required = true)]
    from: Vec<PathBuf>,
    /// The folder of the backups, or a folder with its newest file. The command refuses if the archived log
    /// goes further
    #[arg(long, value_name = "DIR")]
    log: Option<PathBuf>,
    /// Go on without --log, because no backup is left that could be restored
    #[arg(long, conflicts_with = "log")]
    no_backups: bool,
    #[command(flatten)]
    first: FirstNode,
    /// Create the new cluster, and give up everything that only the lost nodes had. Without this
    /// flag, nothing is changed, and the command reports what may be missing
    #[arg(long)]
    accept_loss: bool,
    /// The log entry at which all nodes have stopped because of a bug. The new cluster begins before it, and
    /// refuses transactions that meet such a bug
    #[arg(long, value_name = "INDEX")]
    before_entry: Option<u64>,
}

/// The first node of the new cluster.
#[derive(Debug, clap::Args)]
pub struct FirstNode {
    /// The new node's data directory, which must be empty or missing. Run the command as the node's user
    #[arg(long, value_name = "DIR")]
    pub data_dir: PathBuf,
    /// The first node of the new cluster: 32000001=10.0.0.1:7700,10.0.0.1:7701 (address for peers,
    /// address for clients)
    #[arg(long, value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = member)]
    node: v1::Member,
    /// Go on although the old log is ahead of this machine's clock, because an earlier restore has run on a
    /// wrong one
    #[arg(long)]
    clock_is_right: bool,
}

pub fn run(args: &RestoreArgs) -> Result<Exit, CliError> {
    require_own_disk(&args.first.data_dir)?;
    let source = args.choice.source()?;
    args.choice.check_not_replaced(&source)?;
    let founder = Founder { used_index: args.choice.highest_index()?, ..args.first.founder() };
    let bar = show::progress_bar("{spinner} {elapsed}  {msg}");
    bar.set_message(tr!("restoring {}", source.path.display()));
    bar.enable_steady_tick(SPINNER_INTERVAL);
    let new_cluster = restore(&source, &founder);
    bar.finish_and_clear();
    let new_cluster = new_cluster.map_err(from_fault)?;
    show::line(tr!(
        "restored the ledger of cluster {} up to log index {}",
        source.backup.cluster,
        new_cluster.index
    ));
    args.first.print(&new_cluster);
    Ok(Exit::Done)
}

pub fn recover(args: &Recover) -> Result<Exit, CliError> {
    require_own_disk(&args.first.data_dir)?;
    // `--before-entry` needs no `--log`: no archive passes an entry that panics.
    let is_log_needed = args.log.is_none() && !args.no_backups && args.before_entry.is_none();
    if is_log_needed && args.accept_loss {
        return Err(CliError::usage(tr!(
            "nothing was done: the archived log may go further than these nodes"
        ))
        .next(tr!("add --log with the folder of the backups; if none is left: --no-backups")));
    }
    let archived = args.log.as_deref().map(archived_indexes).transpose()?;
    let used_index = archived.iter().flat_map(BTreeMap::values).copied().max().unwrap_or(0);
    let founder = Founder { archived, used_index, ..args.first.founder() };
    let (remains, new_cluster) =
        node::offline::backup::recover(&args.from, &founder, args.before_entry, !args.accept_loss)
            .map_err(from_fault)?;
    show::line(describe_recovery(&remains, args));
    let Some(new_cluster) = new_cluster else {
        let message = tr!("nothing was done: the loss was not accepted");
        let better = match args.before_entry {
            Some(_) => {
                tr!("if any version can apply that entry, start all nodes with it: then nothing is lost")
            }
            None => tr!("if a majority of the voters can be started again, start them: then nothing is lost"),
        };
        let next = if is_log_needed {
            tr!("the same command with --accept-loss, and --log with the folder of the backups")
        } else {
            tr!("the same command with --accept-loss")
        };
        return Err(CliError::usage(message)
            .because(better)
            .because(tr!("give all data directories that are left: the newest log counts, and each repairs the damage of the others"))
            .next(next));
    };
    show::line(tr!("recovered the ledger up to log index {}", new_cluster.index));
    args.first.print(&new_cluster);
    Ok(Exit::Done)
}

/// Describes the surviving data, and what may be missing.
fn describe_recovery(remains: &RecoveryReport, args: &Recover) -> String {
    let RecoveryReport { node, cluster, last, time, committed, truncated, history_gaps } = remains;
    let time = time.map(|time| tr!(", of {}", format_stamp(time))).unwrap_or_default();
    let index = last.index;
    let term = last.term;
    let end = match args.before_entry {
        Some(_) => {
            tr!("node {node} of cluster {cluster}: its log is used up to index {index}", node, cluster, index)
        }
        None => tr!(
            "node {node} of cluster {cluster}: its log ends at index {index}, term {term}",
            node,
            cluster,
            index,
            term
        ),
    };
    let mut lines = vec![end + &time, tr!("entries up to {committed} are known to be decided", committed)];
    if *committed < index {
        let first = committed + 1;
        lines.push(tr!("entries {first} to {index} are not known to be decided. They count as decided: payments in them may have been acknowledged", first, index));
        lines.push(tr!("callers without an answer get it when they send the same request id again"));
    }
    for node in truncated {
        lines.push(tr!(
            "the log of node {node} ends in damage, or is missing: it may have had later entries",
            node
        ));
    }
    for gap in history_gaps {
        lines.push(tr!("MISSING FROM THE HISTORY: no journal has entries {first} to {last}. The balances include them, but feeds, receipts and exports do not", gap.first, gap.last));
    }
    lines.push(match args.before_entry {
        // Only the replay of the log shows whether the entry panics.
        Some(first) if !args.accept_loss => tr!("NOT CHECKED YET: whether entry {first} meets a bug. If it does, --accept-loss leaves out the entries from there on. Otherwise it refuses, because they may have been acknowledged", first),
        Some(first) => tr!("LEFT OUT: the entries from {first} on. None of them was acknowledged, unless a node with another version has applied it", first),
        None => tr!("MAY BE MISSING: everything that the other nodes decided and this one never received"),
    });
    lines.join("\n  ")
}

impl FirstNode {
    pub fn founder(&self) -> Founder {
        let v1::Member { node, peer_address, api_address } = self.node.clone();
        let member = Member { peer: peer_address, api: api_address, ..Member::default() };
        Founder {
            data_dir: self.data_dir.clone(),
            node,
            member,
            is_clock_right: self.clock_is_right,
            ..Founder::default()
        }
    }

    /// Describes the new cluster, and the next steps.
    pub fn print(&self, new_cluster: &NewCluster) {
        let NewCluster { cluster, ledger_time, complete_until, digest, begins, .. } = new_cluster;
        show::line(tr!("  MISSING: everything that was decided after {}", format_stamp(*complete_until)));
        if *ledger_time > clock::now().min(*complete_until).plus_ms(MAX_CLOCK_ERROR_MS) {
            show::warning(tr!(
                "ledger time is ahead, at {}. If the clocks of the old nodes were still ahead at the end, the loss begins that much earlier than MISSING says. Give its time to gongji reenter as --lost-after",
                format_stamp(*ledger_time)
            ));
        }
        show::line(tr!(
            "  digest {}…; new ids begin at {begins}",
            digest.get(..8).unwrap_or_default(),
            begins
        ));
        show::line(tr!(
            "  they follow from this machine's clock, which shows {}",
            format_stamp(clock::now())
        ));
        show::line(tr!("new cluster {cluster} with one voter, {}", cluster, self.node.node));
        show::line(tr!("  its autopilot is off, and its audit log is empty"));
        self.print_next_steps(&format_stamp(*complete_until));
    }

    /// The steps of `docs/operator/restore.md`, with the values of this cluster.
    fn print_next_steps(&self, lost_after: &str) {
        let v1::Member { node, api_address: address, peer_address } = &self.node;
        let data_dir = std::path::absolute(&self.data_dir).unwrap_or_else(|_| self.data_dir.clone());
        let step = |number: u8, text: String, lines: &[String]| {
            show::line(format!("{number}. {text}"));
            lines.iter().for_each(|line| show::line(format!("     {line}")));
        };
        show::next_step(tr!("the steps of docs/operator/restore.md"));
        step(
            1,
            tr!("check these settings in /etc/gongji/node.toml, and start this node:"),
            &[
                format!("province = {}", node / NODE_IDS_PER_PROVINCE),
                format!("incarnation = {}", node % NODE_IDS_PER_PROVINCE),
                format!("data_dir = {data_dir:?}"),
                "systemctl enable --now gongji".into(),
            ],
        );
        step(
            2,
            tr!("tell every province:"),
            &[
                tr!(
                    "The ledger was restored, and lacks what was decided after {time}. It runs at {address}.",
                    lost_after,
                    address
                ),
                tr!(
                    "Follow docs/province/catch-up.md: gongji rejoin for your node, and then gongji catch-up."
                ),
            ],
        );
        step(
            3,
            tr!("name all members, and repeat this until they are in:"),
            &[format!(
                "gongji cluster init --addr {address} --voter {node}={peer_address},{address} --voter NODE=PEER_ADDR,API_ADDR --learner …"
            )],
        );
        step(
            4,
            tr!("audit the ledger, and see which provinces are still catching up:"),
            &[format!("gongji audit --addr {address}"), format!("gongji status --addr {address}")],
        );
    }
}
