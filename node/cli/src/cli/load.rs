//! `gongji load`: brings the persons, balances, bindings and institutions of a province's book into the
//! ledger. The crate `load` does the work.

mod conflicts;
mod daily;
mod report;
mod update;

use super::interrupted;
use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::person_key::{self, InvalidNumberArgs, KeyArgs};
use crate::progress::TerminalObserver;
use crate::remote::scope::ScopeArgs;
use crate::show::Output;
use client::trust::Purpose;
use gateway::PersonKey;
use load::{Agency, BalanceRow, BindingRow, InstitutionRow, PersonRow};
use load::{LoadOptions, LoadRow, ReadRow, Table, TableOptions, kinds};
use spreadsheet::{read_error, yuan};
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};
use std::time::Duration;
use update::UpdateArgs;

/// The commands of `gongji load`.
#[derive(Debug, clap::Subcommand)]
pub enum LoadCommand {
    /// Enrols persons, and sets their status. With --update, keeps them current from a daily export
    #[command(after_help = PERSONS_HELP)]
    Persons {
        #[command(flatten)]
        args: LoadArgs,
        /// Also write a new csv file with the document and the id of each person, for your own database
        #[arg(long, value_name = "FILE")]
        ids_out: Option<PathBuf>,
        #[command(flatten)]
        update: UpdateArgs,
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
    /// Registers a province's hospitals and pharmacies, and keeps them current from a daily export
    #[command(after_help = INSTITUTIONS_HELP)]
    Institutions {
        #[command(flatten)]
        args: LoadArgs,
        /// The most institutions that the file may stop [default: 1 % of those that take payments, and at
        /// least 10]
        #[arg(long, value_name = "N")]
        max_ended: Option<u64>,
    },
    /// Loads the daily exports that are put into a folder, and then compares the book. Run it every few
    /// minutes
    Daily(daily::DailyArgs),
    /// Decides the conflicts and disputed deaths that an update has listed, as the national agency
    Conflicts(conflicts::ConflictsArgs),
}

const PERSONS_HELP: &str = "\
The file has these columns, in any order, with these names or the usual Chinese ones. docs/province/load.md has them all.
  certno     the number of the certificate; or, in its place, person with the id in the ledger
  cert_type  the type of the certificate; 01 without this column
  insurance  310 or 390
  area       the pooling area, by its six digits
  status     normal, stopped, arrears or frozen; normal without this column
  retired    yes or no; no without this column

With --update, the status may also be terminated or deceased, and died_on has the day of a death. A missing column or an
empty cell then changes nothing.

If anything goes wrong, run the same command again. The exit code is 3 if rows were rejected.";

const BALANCES_HELP: &str = "\
The file has these columns, in any order, with these names or the usual Chinese ones. docs/alternatives/ledger-accounts.md has them all.
  certno     the number of the certificate; or, in its place, person with the id in the ledger
  cert_type  the type of the certificate; 01 without this column
  balance    the balance in yuan, with the money that is frozen for quotas

If anything goes wrong, run the same command again: no balance is booked twice. The exit code is 3 if rows were rejected.";

const BINDINGS_HELP: &str = "\
The file has these columns, in any order, with these names or the usual Chinese ones. docs/province/first-load.md has them all.
  donor_certno        the number of the donor's certificate; or, in its place, donor with the id
  beneficiary_certno  the same for the beneficiary; or beneficiary with the id
  kinship             the beneficiary is the donor's spouse, parent, child, sibling, …
  since               the day on which the relation began
  quota               the unused quota in yuan, if there is one
  freeze              the reference of the quota's freeze, if your book has frozen it already

If anything goes wrong, run the same command again. The exit code is 3 if rows were rejected.";

const INSTITUTIONS_HELP: &str = "\
The file has these columns, in any order, with these names or the usual Chinese ones. docs/province/institutions.md has them all.
  institution  the national code: H or P, and eleven digits
  area         the pooling area, or a district of it, by its six digits
  status       normal, or stopped if it takes no more payments; without this column, new ones are normal

If anything goes wrong, run the same command again. The exit code is 3 if rows were rejected.";

#[derive(Debug, clap::Args)]
pub struct LoadArgs {
    /// The table: a csv file or a workbook
    file: PathBuf,
    #[command(flatten)]
    key: KeyArgs,
    #[command(flatten)]
    odd_numbers: InvalidNumberArgs,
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

/// A table that is ready to be loaded.
struct PreparedTable {
    table: Table,
    /// None if the table is only checked.
    agency: Option<Agency>,
    /// A lock that prevents concurrent loads of the file.
    _lock: File,
}

impl LoadArgs {
    /// Connects to the ledger, checks the whole table, and writes its ids.
    async fn prepare<R: ReadRow>(&self, options: &Options) -> Result<PreparedTable, CliError> {
        let key = self.key.read()?;
        let _lock = lock(&self.file)?;
        // A missing node is reported before the long work on the file.
        let agency = if self.check { None } else { Some(connect_agency(self, key.as_ref()).await?) };

        let more_columns = options.ids_out.iter().map(|_| kinds::PERSON_NUMBER_COLUMN).collect();
        let reading = TableOptions { key, odd_numbers: self.odd_numbers.choice(), more_columns };
        let table = Table::open(&self.file, R::KIND, reading, &TerminalObserver)?;
        // Only a file of daily changes may be empty.
        if table.count() == 0 && !R::KIND.has_several_rows {
            return Err(table.read_error(tr!("it has the headings, but no row below them")));
        }
        table.check_control_totals(self.count, options.sum)?;
        table.check_not_truncated()?;
        if let Some(path) = &options.ids_out {
            load::write_ids::<R>(&table, path, &TerminalObserver)?;
        }
        Ok(PreparedTable { table, agency, _lock })
    }
}

fn lock(path: &Path) -> Result<File, CliError> {
    let failed = |error: std::io::Error| read_error(path, error.to_string());
    // The progress and the rejected rows are written next to the file.
    if !path.metadata().map_err(failed)?.is_file() {
        return Err(read_error(path, tr!("it is a folder or a pipe, not a file")));
    }
    let file = File::open(path).map_err(failed)?;
    // Some network file systems have no locks. Even without a lock, nothing is booked twice.
    if matches!(file.try_lock(), Err(TryLockError::WouldBlock)) {
        let place = path.display();
        return Err(CliError::usage(tr!("{place} is being loaded by another gongji load", place))
            .next(tr!("wait for it: fuser -v {place}", place)));
    }
    Ok(file)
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
    max_ended: Option<u64>,
}

pub async fn run(command: LoadCommand) -> Result<Exit, CliError> {
    match command {
        LoadCommand::Persons { args, ids_out, update } if update.update => {
            update::run(&args, &update, ids_out).await
        }
        LoadCommand::Persons { args, ids_out, .. } => {
            load::<PersonRow>(&args, Options { ids_out, ..Options::default() }).await
        }
        // Always restart from the first row, because the ledger may have changed since this file was last
        // loaded.
        LoadCommand::Institutions { args, max_ended } => {
            load::<InstitutionRow>(
                &LoadArgs { restart: true, ..args },
                Options { max_ended, ..Options::default() },
            )
            .await
        }
        LoadCommand::Daily(args) => daily::run(&args).await,
        LoadCommand::Conflicts(args) => conflicts::run(&args).await,
        LoadCommand::Balances { args, sum, allow_credited } => {
            load::<BalanceRow>(&args, Options { sum, allow_credited, ..Options::default() }).await
        }
        LoadCommand::Bindings { args, sum } => {
            load::<BindingRow>(&args, Options { sum, ..Options::default() }).await
        }
    }
}

async fn load<R: LoadRow>(args: &LoadArgs, options: Options) -> Result<Exit, CliError> {
    let PreparedTable { table, agency, _lock } = args.prepare::<R>(&options).await?;
    let report = match agency {
        Some(agency) => {
            let options = LoadOptions {
                rejects: args.rejects.clone(),
                restart: args.restart,
                allow_credited: options.allow_credited,
                max_ended: options.max_ended,
            };
            load::run::<R>(&table, agency, &options, &TerminalObserver, interrupted()).await?
        }
        None => load::dry_run::<R>(&table, args.rejects.as_deref(), &TerminalObserver)?,
    };
    Ok(report::show_load(args, &table, &report))
}

/// Connects as the agency, and refuses a key that the ledger does not have.
async fn connect_agency(args: &LoadArgs, key: Option<&PersonKey>) -> Result<Agency, CliError> {
    let scope = args.scope.scope(&args.nodes)?;
    let node = connect(&args.nodes, Purpose::Caller(scope.caller())).await?;
    let info = node.ledger_info("load", &args.nodes, args.deadline).await?;
    let client = args.nodes.client()?;
    if let Some(key) = key {
        person_key::check(key, &client.acting_as(scope.caller()).within(args.deadline)).await?;
    }
    Agency::new(&client, scope, &info, args.deadline).await
}
