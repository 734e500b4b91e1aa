//! `gongji load conflicts`: the national agency reviews and decides what exports could not load.

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::progress::TerminalObserver;
use crate::show::{self, Output};
use client::Caller;
use client::trust::Purpose;
use load::update::conflicts::{ConflictResolver, Decision, Review};
use load::{ClusterClock, Table, TableOptions, kinds};
use serde_json::json;
use std::path::PathBuf;
use std::time::Duration;

const DEADLINE: Duration = Duration::from_secs(60);

#[derive(Debug, clap::Args)]
pub struct ConflictsArgs {
    /// A province's file of conflicts, with yes in the column accept where the row is right
    file: PathBuf,
    /// Only show each row beside what the ledger has
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    nodes: Nodes,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

pub async fn run(args: &ConflictsArgs) -> Result<Exit, CliError> {
    let table =
        Table::open(&args.file, &kinds::CONFLICTS, TableOptions::for_lookups(None), &TerminalObserver)?;
    let node = connect(&args.nodes, Purpose::Caller(Caller::National)).await?;
    let info = node.ledger_info("load", &args.nodes, DEADLINE).await?;
    let client = args.nodes.client()?.acting_as(Caller::National).within(DEADLINE);
    let arbiter = ConflictResolver { client, clock: ClusterClock::of(&info), is_dry_run: args.dry_run };

    let mut exit = Exit::Done;
    let show = |Review { line, person, claim, ledger, decision }| {
        let (result, text) = match decision {
            Decision::Open => ("open", tr!("not accepted")),
            Decision::Settled => ("already", tr!("already in the ledger")),
            Decision::Accepted if args.dry_run => ("accepted", tr!("would be loaded")),
            Decision::Accepted => ("loaded", tr!("loaded")),
            Decision::Rejected(reason) => {
                exit = Exit::Refused;
                ("rejected", reason)
            }
        };
        let id = person.to_string();
        match args.output {
            Output::Json => {
                show::line(
                    json!({"line": line, "person": id, "claim": claim, "ledger": ledger, "result": result, "text": text}),
                );
            }
            Output::Table => show::line(tr!(
                "line {line}, person {id}: {claim} against {ledger} in the ledger: {text}",
                line,
                id,
                claim,
                ledger,
                text
            )),
        }
    };
    arbiter.load(&table, show).await?;
    Ok(exit)
}
