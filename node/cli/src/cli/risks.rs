//! `gongji risks`: prints the monthly risk report.

use super::statement::month;
use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::show::{self, Output};
use client::Client;
use client::trust::Purpose;
use comfy_table::Cell;
use ledger::Month;
use spreadsheet::yuan;
use statement::rankings::{RankingKind, Rankings, read_aid};

#[derive(Debug, clap::Args)]
pub struct RisksArgs {
    /// The month, which need not be over
    #[arg(value_name = "YYYY-MM", value_parser = month)]
    month: Month,
    /// The most rows
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(1..=10_000))]
    rows: u16,
    /// Lists the payments of one row: an institution, a person or a clerk
    #[arg(long, value_name = "NAME")]
    case: Option<String>,
    #[command(flatten)]
    nodes: Nodes,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

pub async fn run(args: RisksArgs) -> Result<Exit, CliError> {
    connect(&args.nodes, Purpose::Read).await?;
    let client = args.nodes.client()?;
    if let Some(name) = &args.case {
        return list_case(&client, &args, name).await;
    }
    let month = node::wire::format_month(args.month);
    let report = Rankings::read(&client, args.month, args.rows.into()).await?;
    if args.output == Output::Json {
        let mut json = serde_json::json!({"aid": report.to_json()});
        // Put a message in these unsupported fields, so a script fails instead of seeing no findings.
        for field in ["risks", "clusters", "total"] {
            json[field] = program::i18n::in_english(|| program::removed::step(&format!(".{field}"))).into();
        }
        show::line(json);
        return Ok(Exit::Done);
    }

    for (ranking, rows) in report.rows.iter().filter(|(_, rows)| !rows.is_empty()) {
        let headings = [
            title(*ranking),
            tr!("this month"),
            tr!("the month before"),
            tr!("bills"),
            tr!("institutions"),
            tr!("patients"),
            tr!("paying donors"),
        ];
        let mut table = show::table(&headings.each_ref().map(String::as_str));
        for row in rows {
            let amounts =
                [row.amounts.fen, row.amounts.previous_fen].map(|fen| show::number(yuan::text(fen)));
            table.add_row(
                [Cell::new(&row.name)].into_iter().chain(amounts).chain(row.counts().map(show::number)),
            );
        }
        show::line(show::render(&table) + "\n");
    }
    show::line(tr!(
        "{amount} yuan of aid for outpatients and at pharmacies, after {previous} in the month before. A rank proves nothing",
        yuan::text(report.total.fen),
        yuan::text(report.total.previous_fen)
    ));
    show::next_step(format!("gongji risks {month} --case NAME"));
    Ok(Exit::Done)
}

fn title(ranking: RankingKind) -> String {
    match ranking {
        RankingKind::Growth => tr!("growing institutions"),
        RankingKind::Institution => tr!("institutions"),
        RankingKind::Beneficiary => tr!("patients"),
        RankingKind::Donor => tr!("paying donors"),
        RankingKind::Clerk => tr!("clerks"),
        RankingKind::Deceased => tr!("bills after a death"),
    }
}

async fn list_case(client: &Client, args: &RisksArgs, name: &str) -> Result<Exit, CliError> {
    let mut is_found = false;
    let print = |part: &proto::v1::AidPart, _| {
        if RankingKind::ALL.iter().any(|ranking| ranking.row_of(part) == Some(name)) {
            is_found = true;
            args.output.print(part, || {
                show::line(show::record(&crate::json::to_json_without_defaults(part)) + "\n")
            });
        }
    };
    read_aid(client, args.month, print).await?;
    if !is_found {
        let next = format!("gongji risks {}", node::wire::format_month(args.month));
        return Err(CliError::new(Exit::NotFound, tr!("the report has no row with this name")).next(next));
    }
    Ok(Exit::Done)
}
