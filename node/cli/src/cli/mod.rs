//! The command line: one file for each command.
//!
//! [`run`] parses the arguments with clap and calls the function `run` of a command. The help texts are the
//! doc comments of the arguments. [`crate::remote`] finds a node that answers, [`crate::show`] prints tables,
//! and [`crate::json`] prints and reads JSON. Tables, statements and loading are the crates `spreadsheet`,
//! `statement` and `load`. Every error is a [`crate::cli_error::CliError`] with an exit code.

pub mod accounts;
pub mod audit;
mod audit_log;
pub mod backup;
mod catch_up;
pub mod cert;
pub mod cluster;
pub mod completion;
pub mod config;
pub mod console;
pub mod debug;
pub mod desk;
mod executor;
pub mod export;
pub mod feed;
pub mod gateway;
mod help;
pub mod load;
pub mod person;
pub mod proof;
pub mod query;
pub mod reconcile;
pub mod reenter;
mod rejoin;
pub mod restore;
pub mod risks;
pub mod send;
mod service;
pub mod start;
pub mod statement;
pub mod statistics;
pub mod status;
pub mod submit;
pub mod till_rows;
pub mod upgrade;

pub(crate) use executor::{block_on, interrupted};

use crate::cli_error::Exit;
use crate::connect::Nodes;
use crate::{bench, demo, platform, scheme};
use clap::{CommandFactory, Parser, Subcommand};
use clap_complete::Shell;
use program::i18n::Language;
use std::path::PathBuf;

/// Gongji (共济): a replicated ledger of mutual aid between personal medical-insurance accounts,
/// across provinces.
#[derive(Debug, Parser)]
#[command(name = "gongji", version = crate::version::TEXT.as_str(), max_term_width = program::help::MAX_WIDTH, after_help = AFTER_HELP)]
struct Cli {
    #[command(subcommand)]
    command: Command,
    /// The language of help, tables and errors [default: that of the locale] [env: GONGJI_LANG]
    #[arg(long, value_enum, global = true)]
    lang: Option<Language>,
}

const AFTER_HELP: &str = "\
`gongji demo` shows everything on this machine. `gongji COMMAND --help` has examples.

Exit codes:
  0    done
  1    a bug in the program
  2    wrong command, setting or line of input
  3    refused by a rule of the ledger, or by the cluster
  4    not found
  5    no node answers, or there is no leader: safe to try again
  6    outcome unknown: send again with the same request id
  7    not allowed, or no certificate that can be used
  8    a check failed
  9    wrong data directory, node or cluster
  10   the operating system refused a step
  130  stopped by Ctrl-C
  141  nobody read the output to its end";

#[derive(Debug, Subcommand)]
enum Command {
    /// Shows everything on this machine: five provinces, a family's story, many payments, and a
    /// leader that is killed
    Demo(demo::DemoArgs),
    /// Runs a node until SIGTERM or Ctrl-C
    Start(start::StartArgs),
    /// Checks and shows settings
    #[command(subcommand)]
    Config(config::ConfigCommand),
    /// Makes, issues, revokes and shows certificates
    #[command(subcommand)]
    Cert(cert::CertCommand),
    /// Forms a cluster and changes its members
    #[command(subcommand)]
    Cluster(cluster::ClusterCommand),
    /// Shows the nodes: the leader, the number that may fail, and if all have the same state
    Status(status::StatusArgs),
    /// Finishes an upgrade of all nodes
    #[command(subcommand)]
    Upgrade(upgrade::UpgradeCommand),
    /// Prints a link to a node's console, for a browser
    Console {
        #[command(flatten)]
        nodes: Nodes,
    },
    /// Reads the ledger
    Query(query::QueryArgs),
    #[command(flatten)]
    Proof(proof::ProofCommand),
    /// Exports the journal of decided transactions
    #[command(subcommand)]
    Ledger(export::LedgerCommand),
    /// Recalculates every sum of the ledger from a node's records, and reports wrong ones
    Audit(audit::AuditArgs),
    /// Prints the audit log of a node, and checks that nobody has changed it
    Trail(audit_log::AuditLogArgs),
    /// Gathers the facts about an incident
    #[command(subcommand)]
    Debug(debug::DebugCommand),
    /// Checks that a province's platform sends its bills right
    #[command(subcommand)]
    Platform(platform::PlatformCommand),
    /// Speaks the national platform's interface with hospitals and pharmacies, or plays the platform for
    /// vendors
    Gateway(gateway::GatewayArgs),
    /// Serves the pages in which clerks work: the counter, the month's end, and approvals
    Desk(desk::DeskArgs),
    /// Takes backups of a running cluster, and checks them
    #[command(subcommand)]
    Backup(backup::BackupCommand),
    /// Creates a new cluster from a backup
    Restore(restore::RestoreArgs),
    /// Creates a new cluster from surviving data directories, when the majority of the voters is
    /// lost for good
    Recover(restore::Recover),
    /// Lets a stopped node join the restored cluster, with the id and the certificate that it has
    Rejoin(rejoin::RejoinArgs),
    /// Shows what a province must still do after a restore, compares its book, and reports when all is right
    CatchUp(catch_up::CatchUpArgs),
    /// Sends one transaction, such as a payment, with its fields as flags
    Send(send::SendArgs),
    /// Submits transactions: one JSON object per line
    Submit(submit::SubmitArgs),
    /// Loads the persons, balances, bindings and institutions of a province's book, from csv or a workbook
    #[command(subcommand)]
    Load(load::LoadCommand),
    /// Makes the pseudonymisation key, and turns identity numbers into ids
    #[command(subcommand)]
    Person(person::PersonCommand),
    /// Lists and sums the accounts of a province or an area, and compares them with its book
    #[command(subcommand)]
    Accounts(accounts::AccountsCommand),
    /// Prints every event about your persons, institutions and money, whoever has caused it
    Feed(feed::FeedArgs),
    /// Writes the monthly statement of a province or an area, and compares two statements
    #[command(subcommand)]
    Statement(statement::StatementCommand),
    /// Compares a day or a month of an institution or an area with its own records (对账)
    Reconcile(reconcile::ReconcileArgs),
    /// Enters the payments and cancellations of hospitals again that a restore has lost
    Reenter(reenter::ReenterArgs),
    /// Ranks a month's aid by institution, patient, donor and clerk, to find abuse
    Risks(risks::RisksArgs),
    /// Prints the official statistical report, from January to a month
    Statistics(statistics::StatisticsArgs),
    /// Starts the scheme, or prints its areas, openings, rules and terms as transactions for `submit`
    #[command(subcommand)]
    Scheme(scheme::SchemeCommand),
    /// Measures transactions per second, latency and CPU
    Bench(bench::BenchArgs),
    /// Prints the completions of a shell
    Completion {
        /// The shell
        shell: Shell,
    },
    /// Writes a manual page for each command to a folder
    #[command(hide = true)]
    Man {
        /// The folder, which must exist
        folder: PathBuf,
    },
}

/// Runs the command in the arguments of the process.
///
/// # Errors
/// A [`crate::cli_error::CliError`] with its exit code, or a bug.
pub fn run() -> anyhow::Result<Exit> {
    program::i18n::choose();
    match help::parse::<Cli>().command {
        Command::Demo(args) => block_on(demo::run(args)),
        Command::Start(args) => start::run(args),
        Command::Config(command) => config::run(command),
        Command::Cert(command) => Ok(cert::run(command)?),
        Command::Cluster(command) => block_on(cluster::run(command)),
        Command::Status(args) => block_on(status::run(args)),
        Command::Upgrade(command) => block_on(upgrade::run(command)),
        Command::Console { nodes } => block_on(console::run(&nodes)),
        Command::Query(args) => block_on(query::run(args)),
        Command::Proof(command) => block_on(proof::run(command)),
        Command::Ledger(command) => export::run(command),
        Command::Audit(args) => audit::run(args),
        Command::Trail(args) => Ok(audit_log::run(&args)?),
        Command::Debug(command) => block_on(debug::run(command)),
        Command::Platform(command) => block_on(platform::run(command)),
        Command::Gateway(args) => block_on(gateway::run(args)),
        Command::Desk(args) => block_on(desk::run(args)),
        Command::Backup(command) => backup::run(command),
        Command::Restore(args) => Ok(restore::run(&args)?),
        Command::Recover(args) => Ok(restore::recover(&args)?),
        Command::Rejoin(args) => block_on(rejoin::run(args)),
        Command::CatchUp(args) => block_on(catch_up::run(args)),
        Command::Send(args) => block_on(send::run(args)),
        Command::Submit(args) => block_on(submit::run(args)),
        Command::Load(command) => block_on(load::run(command)),
        Command::Person(command) => person::run(command),
        Command::Accounts(command) => block_on(accounts::run(command)),
        Command::Feed(args) => block_on(feed::run(args)),
        Command::Statement(command) => block_on(statement::run(command)),
        Command::Reconcile(args) => block_on(reconcile::run(args)),
        Command::Reenter(args) => block_on(reenter::run(args)),
        Command::Risks(args) => block_on(risks::run(args)),
        Command::Statistics(args) => block_on(statistics::run(args)),
        Command::Scheme(command) => scheme::run(command),
        Command::Bench(args) => executor::block_on_for_callers(args.callers(), bench::run(args)),
        Command::Completion { shell } => completion::completion(shell, Cli::command()),
        Command::Man { folder } => Ok(completion::write_man_pages(&folder, Cli::command())?),
    }
}

/// The program as it was called, for commands that the user is to copy.
pub fn program_name() -> String {
    std::env::args().next().filter(|name| !name.is_empty()).unwrap_or_else(|| "gongji".into())
}

/// The command line, for tests of its texts.
#[cfg(test)]
pub fn command() -> clap::Command {
    Cli::command()
}
