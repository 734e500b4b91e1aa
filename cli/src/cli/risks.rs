//! `gongji risks`: prints the monthly risk report.

use super::statement::month;
use crate::cli_error::{CliError, Exit};
use crate::remote::connect::{Nodes, connect};
use crate::show::{self, Output};
use client::trust::Purpose;
use ledger::Month;
use proto::v1::{self as pb, RiskKind};
use statement::risks::RiskReport;

#[derive(Debug, clap::Args)]
pub struct RisksArgs {
    /// The month, which need not be over
    #[arg(value_name = "YYYY-MM", value_parser = month)]
    month: Month,
    /// The most rows
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u16).range(1..=10_000))]
    rows: u16,
    #[command(flatten)]
    nodes: Nodes,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

pub async fn run(args: RisksArgs) -> Result<Exit, CliError> {
    connect(&args.nodes, Purpose::Read).await?;
    let month = node::wire::format_month(args.month);
    let report = RiskReport::read(&args.nodes.client()?, &month, args.rows.into()).await?;
    if args.output == Output::Json {
        show::line(report.to_json());
        return Ok(Exit::Done);
    }
    report.risks.iter().for_each(print);
    for cluster in &report.clusters {
        show::line(tr!("{name} is involved in {count} grave cases", cluster.name, cluster.cases));
    }
    show::line(tr!(
        "{shown} of {total} cases. They are reasons to look, and prove nothing",
        report.risks.len(),
        report.total
    ));
    if !report.risks.is_empty() {
        show::next_step("gongji send suspend --help; gongji send recover --help");
    }
    Ok(Exit::Done)
}

fn print(risk: &pb::Risk) {
    let patterns = risk.patterns.iter().map(describe).collect::<Vec<_>>().join(&tr!(", "));
    show::line(tr!(
        "{person}: score {points}, {amount} yuan, {patterns}",
        risk.person,
        risk.points,
        risk.amount,
        patterns
    ));
    for pb::RiskRelation { relation, staff } in &risk.relations {
        let Some(pb::Relation { relation, donor, beneficiary, .. }) = relation else { continue };
        let line = tr!("  relation {relation} from {donor} to {beneficiary}", relation, donor, beneficiary);
        show::line(format!("{line}  {staff}").trim_end());
    }
    for pb::RiskPayment { payment, institution, amount, .. } in &risk.payments {
        show::line(format!("  {}  {amount}  {institution}", tr!("payment {id}", payment)));
    }
    show::line("");
}

fn describe(pattern: &pb::RiskPattern) -> String {
    let count = pattern.count;
    match pattern.kind() {
        RiskKind::Spouses => tr!("{count} spouses", count),
        RiskKind::Parents => tr!("{count} parents", count),
        RiskKind::Grandparents => tr!("{count} grandparents", count),
        RiskKind::Donors => tr!("{count} donors", count),
        RiskKind::CashOut => tr!("quotas granted, spent and unbound within a week: {count}", count),
        RiskKind::Unspecified => pattern.kind.to_string(),
    }
}
