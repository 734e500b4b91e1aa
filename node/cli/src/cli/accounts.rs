//! `gongji accounts`: lists and sums the accounts of a province or an area at one log index, and compares
//! them with its own book.

mod compare;

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::json;
use crate::remote::scope::ScopeArgs;
use crate::show::{self, Output, RowFormat};
use anyhow::Result;
use client::trust::Purpose;
use client::{Client, v1};
use comfy_table::Cell;
use load::Scope;
use serde_json::json;
use spreadsheet::sheet::PlainCsvWriter;
use spreadsheet::yuan;
use std::io::{self, Write};

/// The columns of a list.
const COLUMNS: [&str; 8] =
    ["person", "area", "available", "reserved", "held", "total", "credited", "debited"];

/// The commands of `gongji accounts`.
#[derive(Debug, clap::Subcommand)]
pub enum AccountsCommand {
    /// Prints every account, as of one log index
    List {
        #[command(flatten)]
        target: AccountsArgs,
        /// The format: csv, or json with one object per line
        #[arg(short, long, value_enum, default_value = "csv")]
        output: RowFormat,
    },
    /// Prints the number and the sums of the accounts, as of one log index
    Sum {
        #[command(flatten)]
        target: AccountsArgs,
        /// The format: table for people, json for programs
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
    /// Compares the accounts with your own book, and names every difference
    Compare {
        #[command(flatten)]
        target: AccountsArgs,
        #[command(flatten)]
        args: compare::CompareArgs,
    },
}

#[derive(Debug, clap::Args)]
pub struct AccountsArgs {
    #[command(flatten)]
    scope: ScopeArgs,
    #[command(flatten)]
    nodes: Nodes,
}

impl AccountsArgs {
    async fn connect(&self) -> Result<(Client, Scope), CliError> {
        let scope = self.scope.scope(&self.nodes)?;
        connect(&self.nodes, Purpose::Read).await?;
        Ok((self.nodes.client()?, scope))
    }
}

pub async fn run(command: AccountsCommand) -> Result<Exit> {
    match command {
        AccountsCommand::List { target, output } => list(&target, output).await,
        AccountsCommand::Sum { target, output } => Ok(sum(&target, output).await?),
        AccountsCommand::Compare { target, args } => Ok(compare::run(&target, &args).await?),
    }
}

/// An amount in a node's answer, in fen.
fn fen(amount: &str) -> Result<i128, CliError> {
    yuan::parse(amount).ok_or_else(not_understood)
}

fn not_understood() -> CliError {
    CliError::new(Exit::WrongCluster, tr!("the answer of the node is not understood"))
        .next(tr!("gongji status shows the versions of the nodes; use the same for this program"))
}

/// The money in an account: available, reserved and held.
fn total(row: &v1::AccountRow) -> Result<i128, CliError> {
    Ok(fen(&row.available)? + fen(&row.reserved)? + fen(&row.held)?)
}

async fn list(target: &AccountsArgs, format: RowFormat) -> Result<Exit> {
    let (client, scope) = target.connect().await?;
    let mut accounts = client.accounts(scope.keeper()).await.map_err(CliError::from)?;
    let mut out = ListWriter::new(format)?;

    let mut count = 0_u64;
    let mut sum = 0;
    let incomplete = |error| CliError::from(error).because(tr!("the list is not complete: do not use it"));
    while let Some(rows) = accounts.next().await.map_err(incomplete)? {
        for row in &rows {
            let fen = total(row)?;
            count += 1;
            sum += fen;
            let v1::AccountRow { person, area, available, reserved, held, credited, debited } = row;
            out.write_row(
                [person, area, available, reserved, held, &yuan::text(fen), credited, debited]
                    .map(String::as_str),
            )?;
        }
    }
    out.finish()?;

    let sum = yuan::format_grouped(sum);
    let index = accounts.index();
    eprintln!("{}", tr!("{count} accounts with {sum} yuan, as of index {index}", count, sum, index));
    Ok(Exit::Done)
}

/// Writes rows with the [`COLUMNS`] to stdout.
enum ListWriter {
    Csv(Box<PlainCsvWriter<io::Stdout>>),
    Json(io::BufWriter<io::Stdout>),
}

impl ListWriter {
    fn new(format: RowFormat) -> io::Result<ListWriter> {
        if format == RowFormat::Json {
            return Ok(ListWriter::Json(io::BufWriter::new(io::stdout())));
        }
        let mut csv = PlainCsvWriter::new(io::stdout());
        csv.write_row(&COLUMNS)?;
        Ok(ListWriter::Csv(Box::new(csv)))
    }

    fn write_row(&mut self, cells: [&str; COLUMNS.len()]) -> io::Result<()> {
        match self {
            ListWriter::Csv(csv) => csv.write_row(&cells),
            ListWriter::Json(out) => {
                let fields =
                    COLUMNS.into_iter().zip(cells).map(|(name, cell)| (name.to_owned(), json!(cell)));
                writeln!(out, "{}", serde_json::Value::Object(fields.collect()))
            }
        }
    }

    fn finish(self) -> io::Result<()> {
        match self {
            ListWriter::Csv(csv) => csv.finish().map(drop),
            ListWriter::Json(mut out) => out.flush(),
        }
    }
}

async fn sum(target: &AccountsArgs, output: Output) -> Result<Exit, CliError> {
    let (client, scope) = target.connect().await?;
    let read = client.account_totals(scope.keeper()).await?;
    let v1::AccountTotals { count, available, reserved, held, credited, debited, .. } = &read.value;
    let total = fen(available)? + fen(reserved)? + fen(held)?;
    if output == Output::Json {
        let mut sums = json::to_json_with_defaults(&read.value);
        sums["total"] = json!(yuan::text(total));
        sums["index"] = json!(read.index.to_string());
        show::line(sums);
        return Ok(Exit::Done);
    }
    let mut table = show::bare_table();
    table.add_row([Cell::new(tr!("number of accounts")), show::number(count)]);
    for (name, fen) in [
        (tr!("available"), fen(available)?),
        (tr!("reserved"), fen(reserved)?),
        (tr!("held"), fen(held)?),
        (tr!("in all"), total),
        (tr!("credited"), fen(credited)?),
        (tr!("debited"), fen(debited)?),
    ] {
        table.add_row([Cell::new(name), show::number(yuan::format_grouped(fen))]);
    }
    show::line(format!("{}\n{}", show::render(&table), show::origin(read.index, read.node)));
    Ok(Exit::Done)
}
