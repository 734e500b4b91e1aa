//! `gongji load`: brings the persons, balances and bindings of a province's book into the ledger.
//!
//! [`check`] reads the whole file before anything is sent. [`send`] then loads it a batch at a time, and [`progress`]
//! notes each finished batch. Last, the rejected rows are copied to a file of their own.
//!
//! No row depends on a request id to be done once: the ledger itself refuses a second enrolment, a second use of a
//! reference, and a second relation. So a row may be sent again at any time, from any file.

mod agency;
mod balances;
mod bindings;
mod check;
mod output;
mod persons;
mod progress;
mod row;
mod send;

use super::interrupted;
use crate::book::{Book, KeyArgs};
use crate::cli_error::{CliError, Exit};
use crate::remote::connect::Nodes;
use crate::remote::scope::ScopeArgs;
use crate::show::{self, Output};
use crate::yuan;
use agency::Agency;
use check::CheckedFile;
use progress::{LoadHeader, LoadProgress};
use row::{LoadRow, LoadTally, Verdict};
use std::path::PathBuf;
use std::time::Duration;

/// The commands of `gongji load`.
#[derive(Debug, clap::Subcommand)]
pub enum LoadCommand {
    /// Enrols persons, and sets their status
    #[command(after_help = PERSONS_HELP)]
    Persons {
        #[command(flatten)]
        args: LoadArgs,
        /// Also write a new csv file with the certificate and the id of each person, for your own database
        #[arg(long, value_name = "FILE")]
        ids_out: Option<PathBuf>,
    },
    /// Books the opening balances of accounts that the ledger keeps
    #[command(after_help = BALANCES_HELP)]
    Balances {
        #[command(flatten)]
        args: LoadArgs,
        /// The control total of the balances, in yuan
        #[arg(long, value_name = "YUAN", value_parser = amount, allow_negative_numbers = true)]
        sum: Option<i128>,
        /// Also book balances to accounts that have had other credits, such as this month's contribution
        #[arg(long)]
        allow_credited: bool,
    },
    /// Imports the relations that exist in your book, with their quotas
    #[command(after_help = BINDINGS_HELP)]
    Bindings {
        #[command(flatten)]
        args: LoadArgs,
        /// The control total of the quotas, in yuan
        #[arg(long, value_name = "YUAN", value_parser = amount, allow_negative_numbers = true)]
        sum: Option<i128>,
    },
}

const PERSONS_HELP: &str = "\
The file has these columns, in any order, with these names or the usual Chinese ones. docs/load.md has them all.
  certno     the number of the certificate; or, in its place, person with the id in the ledger
  cert_type  the type of the certificate; 01 without this column
  insurance  310 or 390
  area       the pooling area, by its six digits
  status     normal, stopped, arrears or frozen; normal without this column
  retired    yes or no; no without this column

If anything goes wrong, run the same command again. The exit code is 3 if rows were rejected.";

const BALANCES_HELP: &str = "\
The file has these columns, in any order, with these names or the usual Chinese ones. docs/load.md has them all.
  certno     the number of the certificate; or, in its place, person with the id in the ledger
  cert_type  the type of the certificate; 01 without this column
  balance    the balance in yuan, with the money that is frozen for quotas

If anything goes wrong, run the same command again: no balance is booked twice. The exit code is 3 if rows were rejected.";

const BINDINGS_HELP: &str = "\
The file has these columns, in any order, with these names or the usual Chinese ones. docs/load.md has them all.
  donor_certno        the number of the donor's certificate; or, in its place, donor with the id
  beneficiary_certno  the same for the beneficiary; or beneficiary with the id
  kinship             the beneficiary is the donor's spouse, parent, child, sibling, …
  since               the day on which the relation began
  quota               the unused quota in yuan, if there is one
  freeze              the reference of the quota's freeze, if the province keeps its accounts itself

If anything goes wrong, run the same command again. The exit code is 3 if rows were rejected.";

#[derive(Debug, clap::Args)]
pub struct LoadArgs {
    /// The table: a csv file or a workbook
    file: PathBuf,
    #[command(flatten)]
    key: KeyArgs,
    /// The control total of the rows
    #[arg(long, value_name = "N")]
    count: Option<u64>,
    /// Only read the file, compare the control totals, and write the rows that cannot be read; needs no node
    #[arg(long)]
    check: bool,
    /// A new file for the rejected rows [default: beside the table, with .rejects in its name]
    #[arg(long, value_name = "FILE")]
    rejects: Option<PathBuf>,
    /// Forget earlier loads of this file, and begin at its first row
    #[arg(long)]
    restart: bool,
    #[command(flatten)]
    scope: ScopeArgs,
    #[command(flatten)]
    nodes: Nodes,
    /// The longest time for each batch. After that, its outcome is unknown
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = crate::config::value::duration)]
    deadline: Duration,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

fn amount(text: &str) -> Result<i128, String> {
    yuan::parse_lenient(text).ok_or_else(|| tr!("write {}", tr!("an amount in yuan, such as 1234.50")))
}

/// The options that only some kinds of rows have.
#[derive(Default)]
struct Options {
    sum: Option<i128>,
    ids_out: Option<PathBuf>,
    allow_credited: bool,
}

pub async fn run(command: LoadCommand) -> Result<Exit, CliError> {
    match command {
        LoadCommand::Persons { args, ids_out } => {
            load::<persons::PersonRow>(&args, Options { ids_out, ..Options::default() }).await
        }
        LoadCommand::Balances { args, sum, allow_credited } => {
            load::<balances::BalanceRow>(&args, Options { sum, allow_credited, ids_out: None }).await
        }
        LoadCommand::Bindings { args, sum } => {
            load::<bindings::BindingRow>(&args, Options { sum, ..Options::default() }).await
        }
    }
}

async fn load<R: LoadRow>(args: &LoadArgs, options: Options) -> Result<Exit, CliError> {
    let mut book = Book::open(&args.file, args.key.read()?, R::LAYOUTS)?;
    book.lock()?;
    // A missing node is reported before the long work on the file.
    let connect = async || Agency::connect(&args.nodes, args.scope.scope(&args.nodes)?, args.deadline).await;
    let agency = if args.check { None } else { Some(connect().await?) };
    let checked = CheckedFile::read::<R>(&mut book)?;
    checked.check_control_totals(&book, args.count, options.sum)?;
    if let Some(path) = &options.ids_out {
        output::write_ids::<R>(&book, &checked, path)?;
    }
    let Some(mut agency) = agency else { return check_only::<R>(args, &book, &checked) };
    agency.allow_credited = options.allow_credited;
    R::prepare(&mut agency, checked.count).await?;

    let file = book.fingerprint()?;
    let cluster = agency.cluster.clone();
    let scope = agency.scope.0.clone();
    let beginning = LoadHeader::new(file, cluster, scope, agency.last_index());
    let name_conflict = args.rejects.as_deref().filter(|path| path.exists()).map(output::name_taken);
    let mut progress = LoadProgress::open(&args.file, R::NAME, beginning, args.restart, name_conflict)?;
    let result = tokio::select! {
        result = send::send_all::<R>(&book, &checked, &agency, &mut progress) => result,
        () = interrupted() => Err(CliError::new(Exit::Interrupted, tr!("the load was interrupted"))),
    };
    result.map_err(|error| {
        let done = progress.tally.rows();
        let count = checked.count;
        let error = error.because(tr!(
            "{done} of {count} rows are finished, and some of the next ones may be done",
            done,
            count
        ));
        match error.next.is_empty() {
            true => error.next(tr!("the same command goes on there, and does nothing twice")),
            false => error.because(tr!("the same command goes on there, and does nothing twice")),
        }
    })?;

    let mut rejects = None;
    if progress.tally.rejected.rows > 0 {
        let mut reasons = progress.reasons()?;
        rejects = output::write_rejects(&book, &checked, args.rejects.as_deref(), |rows| {
            reasons.take(rows.line())
        })?;
    }
    progress.finish()?;
    Ok(output::report::<R>(&progress.tally, rejects.as_deref(), false, args.output))
}

/// Counts the rows that can be read, and writes the others.
fn check_only<R: LoadRow>(args: &LoadArgs, book: &Book, checked: &CheckedFile) -> Result<Exit, CliError> {
    let mut tally = LoadTally::default();
    let rejects = output::write_rejects(book, checked, args.rejects.as_deref(), |rows| {
        let reason = checked.row::<R>(rows).err();
        let verdict = reason.clone().map_or(Verdict::Loaded, Verdict::Rejected);
        tally.count(&verdict, row::row_amount::<R>(rows).unwrap_or_default());
        Ok(reason)
    })?;
    if args.output == Output::Table {
        show::line(tr!("{} was only checked: nothing was sent", args.file.display()));
    }
    Ok(output::report::<R>(&tally, rejects.as_deref(), true, args.output))
}
