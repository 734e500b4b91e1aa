//! `gongji reconcile`: reconciles a day or a month of an institution or an area (对账).
//!
//! It prints the totals, like interface 3201. With the institution's own records, it also compares
//! them row by row, like interface 3202.

mod compare;
mod render;

use crate::cli_error::{CliError, Exit};
use crate::connect::{Connection, Nodes, connect};
use crate::show::{self, Output};
use client::trust::Purpose;
use compare::{Comparison, ComparisonResult, Parts, RowIdentity, RowTotals, TheirRows};
use ledger::{Institution, Month};
use node::wire::format_month;
use proto::v1;
use proto::v1::query_client::QueryClient;
use spreadsheet::text;
use spreadsheet::yuan;
use statement::read::days_of;
use std::collections::BTreeMap;
use std::path::PathBuf;
use tonic::Status;
use tonic::transport::Channel;

/// The step name used in error messages.
const STEP_NAME: &str = "reconcile";

#[derive(Debug, clap::Args)]
#[command(after_long_help = COLUMNS_HELP)]
pub struct ReconcileArgs {
    /// Reconcile the payments to this institution
    #[arg(long, value_name = "CODE", required_unless_present = "area", conflicts_with = "area")]
    institution: Option<String>,
    /// Reconcile the payments to this area's institutions, and the premiums paid to the area
    #[arg(long, value_name = "AREA")]
    area: Option<String>,
    /// The day (+08:00)
    #[arg(long, value_name = "YYYY-MM-DD", value_parser = day, required_unless_present = "month")]
    day: Option<String>,
    /// All days of this month, up to today
    #[arg(long, value_name = "YYYY-MM", value_parser = super::statement::month, conflicts_with = "day")]
    month: Option<Month>,
    /// The other side's records, as csv or a workbook, to be compared row by row (see --help)
    #[arg(long, value_name = "FILE")]
    theirs: Option<PathBuf>,
    /// The most rows of --theirs. They are held in memory, where each takes about 100 bytes
    #[arg(long, value_name = "N", default_value_t = 4_000_000)]
    max_rows: usize,
    /// Compare only the aid: for a platform that pays from the patient's own account outside the ledger
    #[arg(long, requires = "theirs")]
    aid_only: bool,
    /// List all payments and refunds
    #[arg(long, conflicts_with = "theirs")]
    rows: bool,
    /// List only the payments with this reference or bill number, and their refunds
    #[arg(long, value_name = "REFERENCE", conflicts_with = "theirs")]
    reference: Option<String>,
    /// The most differences that are listed; all are counted
    #[arg(long, value_name = "N", default_value_t = 1_000)]
    most: usize,
    #[command(flatten)]
    nodes: Nodes,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

const COLUMNS_HELP: &str = "\
The file for --theirs is csv or a workbook. It has these columns, in any order, with these names or the usual Chinese \
ones. Amounts are in yuan, and below zero for a refund.
  setl_id          the id in the ledger, or that of the platform; or, in its place, msgid or bill
  psn_part_amt     the personal share
  acct_pay         the part from the person's own account
  acct_mulaid_pay  the part from mutual aid
  psn_cash_pay     the part in cash
  family_aid_pay   the platform's own family aid in acct_mulaid_pay, if it pays any
  fixmedins_code   the institution; without it, --area does not compare who was paid

The exit code is 8 if anything differs.";

fn day(text: &str) -> Result<String, String> {
    text::parse_day(text).ok_or_else(|| tr!("write a day such as 2026-10-03, or a month behind --month"))
}

pub async fn run(args: ReconcileArgs) -> Result<Exit, CliError> {
    use v1::reconcile_request::Who;
    let theirs =
        args.theirs.as_deref().map(|path| TheirRows::read(path, args.max_rows, args.aid_only)).transpose()?;
    let (who, name) = match (args.institution, args.area.unwrap_or_default()) {
        (Some(code), _) => (Who::Institution(code.clone()), code),
        (None, code) => (Who::Area(code.clone()), code),
    };
    let node = connect(&args.nodes, Purpose::Read).await?;
    let lists_rows = args.rows || args.reference.is_some();
    let is_area = matches!(who, Who::Area(_));
    let request = v1::ReconcileRequest {
        who: Some(who),
        day: String::new(),
        totals_only: theirs.is_none() && !lists_rows && !is_area,
        consistency: None,
    };
    let mut reconciliation = Reconciliation {
        name,
        period: args.month.map(format_month).or(args.day).unwrap_or_default(),
        days: args.month.map(|_| Vec::new()),
        reference: args.reference,
        rows: lists_rows.then(Vec::new),
        institutions: is_area.then(BTreeMap::new),
        ..Reconciliation::default()
    };
    let mut comparison = theirs
        .map(|theirs| if args.aid_only { theirs.compare_aid(args.most) } else { theirs.compare(args.most) });
    for date in args.month.map_or_else(|| vec![reconciliation.period.clone()], days_of) {
        reconciliation
            .fetch_day(&node, v1::ReconcileRequest { day: date, ..request.clone() }, &mut comparison)
            .await?;
        if !reconciliation.is_over {
            break;
        }
    }
    reconciliation.compared = comparison.map(Comparison::finish);
    match args.output {
        Output::Json => show::line(reconciliation.json()),
        Output::Table => show::line(reconciliation.render()),
    }
    let balanced = reconciliation.compared.as_ref().is_none_or(ComparisonResult::is_balanced);
    Ok(if balanced { Exit::Done } else { Exit::Differs })
}

/// The reconciliation of a day or of a month, while it is read.
#[derive(Default)]
struct Reconciliation {
    name: String,
    /// The day, or the month.
    period: String,
    /// The days of a month that have rows. None for a single day.
    days: Option<Vec<DayTotals>>,
    header: v1::ReplyHeader,
    is_over: bool,
    totals: Vec<v1::ReconcileTotal>,
    /// The net totals of an area by the codes of its institutions. None for an institution.
    institutions: Option<BTreeMap<String, RowTotals>>,
    /// The changes of the area's debts for withdrawn recoveries.
    debts: Vec<v1::Movement>,
    compared: Option<ComparisonResult>,
    /// The rows to list. None if there are only totals.
    rows: Option<Vec<v1::ReconcileRow>>,
    /// The reference or bill number of these rows. None for all.
    reference: Option<String>,
}

/// The net totals of one day of a month.
struct DayTotals {
    day: String,
    net: RowTotals,
}

impl Reconciliation {
    async fn fetch_day(
        &mut self,
        node: &Connection,
        request: v1::ReconcileRequest,
        comparison: &mut Option<Comparison>,
    ) -> Result<(), CliError> {
        let call_error = node.call_error(STEP_NAME);
        let day = request.day.clone();
        let mut client = node.bulk_query_client();
        let mut stream = client.reconcile(request).await.map_err(&call_error)?.into_inner();
        while let Some(page) = stream.message().await.map_err(&call_error)? {
            self.header = page.header.unwrap_or_default();
            for row in page.rows {
                if let Some(institutions) = self.institutions.as_mut().filter(|_| !row.institution.is_empty())
                {
                    institutions.entry(row.institution.clone()).or_default().add(1, parts_of(node, &row)?);
                }
                if let Some(rows) = &mut self.rows {
                    if self
                        .reference
                        .as_ref()
                        .is_none_or(|wanted| row.reference == *wanted || row.bill == *wanted)
                    {
                        rows.push(row);
                    }
                } else if let Some(comparison) = comparison {
                    compare_row(node, &mut client, comparison, row, self.institutions.is_some()).await?;
                }
            }
            if page.last {
                self.is_over = page.day_over;
                self.debts.extend(page.debts);
                self.add_totals(day, page.totals);
                return Ok(());
            }
        }
        Err(call_error(Status::unavailable("the day ended without its totals")))
    }

    fn add_totals(&mut self, day: String, totals: Vec<v1::ReconcileTotal>) {
        let day_net = net(&totals);
        if let Some(days) = &mut self.days
            && day_net.rows > 0
        {
            days.push(DayTotals { day, net: day_net });
        }

        let group = |total: &v1::ReconcileTotal| (total.insurance, total.clearing_type, total.is_refund);
        for total in totals {
            match self.totals.iter_mut().find(|known| group(known) == group(&total)) {
                Some(known) => {
                    let sum = net(&[known.clone(), total]);
                    let [amount, own, aid, cash] = sum.parts.to_array().map(yuan::text);
                    known.count = sum.rows;
                    known.parts = Some(v1::ReconcileParts { amount, own, aid, cash });
                }
                None => self.totals.push(total),
            }
        }
        if self.days.is_some() {
            self.totals.sort_by_key(group);
        }
    }
}

async fn compare_row(
    node: &Connection,
    client: &mut QueryClient<Channel>,
    comparison: &mut Comparison,
    row: v1::ReconcileRow,
    is_of_area: bool,
) -> Result<(), CliError> {
    let parts = parts_of(node, &row)?;
    let is_premium = row.institution.is_empty();
    let mut row = RowIdentity {
        id: row.position,
        payment: row.payment,
        institution: Institution::new(&row.institution).filter(|_| is_of_area),
        own_ids: [row.reference, row.bill],
        cancellations: Vec::new(),
        is_refund: row.is_refund,
        is_undone: !row.is_refund && !row.refund.is_empty(),
    };

    // The other side may identify a refund by the platform's cancellation number, which is stored only on the
    // payment.
    if row.is_refund && !is_premium && comparison.find(&row, parts).is_none() {
        let request = v1::GetPaymentRequest { payment: row.payment.clone(), ..Default::default() };
        let response = client.get_payment(request).await.map_err(node.call_error(STEP_NAME))?;
        let cancellations = response.into_inner().payment.unwrap_or_default().cancellations;
        row.cancellations = cancellations.into_iter().map(|cancellation| cancellation.number).collect();
    }
    comparison.add_row(row, parts);
    Ok(())
}

/// Adds up totals of payments and of refunds.
fn net(totals: &[v1::ReconcileTotal]) -> RowTotals {
    let mut sum = RowTotals::default();
    for total in totals {
        sum.add(total.count, total.parts.as_ref().and_then(parts_from_proto).unwrap_or_default());
    }
    sum
}

fn parts_of(node: &Connection, row: &v1::ReconcileRow) -> Result<Parts, CliError> {
    let parts = row.parts.as_ref().and_then(parts_from_proto);
    parts.ok_or_else(|| node.invalid_response(tr!("a row without its amounts")))
}

fn parts_from_proto(parts: &v1::ReconcileParts) -> Option<Parts> {
    Some(Parts {
        amount: yuan::parse(&parts.amount)?,
        own: yuan::parse(&parts.own)?,
        aid: yuan::parse(&parts.aid)?,
        cash: yuan::parse(&parts.cash)?,
    })
}
