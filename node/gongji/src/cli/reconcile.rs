//! `gongji reconcile`: reconciles a day or a month of an institution or an area (对账).
//!
//! It prints the totals, like interface 3201. With the institution's own records, it also compares
//! them row by row, like interface 3202.

mod compare;

use crate::cli_error::{CliError, Exit};
use crate::json;
use crate::language::half;
use crate::remote::connect::{Connection, Nodes, connect};
use crate::show::{self, Output};
use crate::table::read_file;
use crate::text;
use crate::yuan;
use client::trust::Purpose;
use comfy_table::Cell;
use compare::{AMOUNT_COLUMNS, Comparison, ComparisonResult, DayRow, Parts, RowResult, TheirRows};
use ledger::Month;
use node::wire::{format_day, format_month};
use proto::v1;
use proto::v1::query_client::QueryClient;
use serde_json::{Value, json};
use std::path::PathBuf;
use tonic::Status;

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

The exit code is 8 if anything differs.";

fn day(text: &str) -> Result<String, String> {
    text::parse_day(text).ok_or_else(|| tr!("write a day such as 2026-10-03, or a month behind --month"))
}

/// The days of a month, such as `2026-10-03`.
fn days_of(month: Month) -> Vec<String> {
    let days = std::iter::successors(Some(month.start().day()), |day| Some(day.next()));
    days.take_while(|day| day.month() == month).map(format_day).collect()
}

pub async fn run(args: ReconcileArgs) -> Result<Exit, CliError> {
    use v1::reconcile_request::Who;
    let theirs = args.theirs.as_deref().map(|path| read_file(path, TheirRows::from_reader)).transpose()?;
    let (who, name) = match (args.institution, args.area.unwrap_or_default()) {
        (Some(code), _) => (Who::Institution(code.clone()), code),
        (None, code) => (Who::Area(code.clone()), code),
    };
    let node = connect(&args.nodes, Purpose::Read).await?;
    let lists_rows = args.rows || args.reference.is_some();
    let request = v1::ReconcileRequest {
        who: Some(who),
        day: String::new(),
        totals_only: theirs.is_none() && !lists_rows,
        consistency: None,
    };
    let mut reconciliation = Reconciliation {
        name,
        period: args.month.map(format_month).or(args.day).unwrap_or_default(),
        days: args.month.map(|_| Vec::new()),
        reference: args.reference,
        rows: lists_rows.then(Vec::new),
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
    /// The days of a month that have rows, with their number and their net amounts. None for a single day.
    days: Option<Vec<(String, u64, Parts)>>,
    header: v1::ReplyHeader,
    is_over: bool,
    totals: Vec<v1::ReconcileTotal>,
    compared: Option<ComparisonResult>,
    /// The rows to list. None if there are only totals.
    rows: Option<Vec<v1::ReconcileRow>>,
    /// The reference or bill number of these rows. None for all.
    reference: Option<String>,
}

impl Reconciliation {
    /// Adds a day.
    async fn fetch_day(
        &mut self,
        node: &Connection,
        request: v1::ReconcileRequest,
        comparison: &mut Option<Comparison>,
    ) -> Result<(), CliError> {
        let call_error = node.call_error("reconcile");
        let day = request.day.clone();
        let mut client = QueryClient::new(node.channel.clone()).max_decoding_message_size(64 << 20);
        let mut stream = client.reconcile(request).await.map_err(&call_error)?.into_inner();
        while let Some(part) = stream.message().await.map_err(&call_error)? {
            self.header = part.header.unwrap_or_default();
            for row in part.rows {
                if let Some(rows) = &mut self.rows {
                    if self.reference.as_ref().is_none_or(|name| [&row.reference, &row.bill].contains(&name))
                    {
                        rows.push(row);
                    }
                    continue;
                }
                let Some(comparison) = comparison.as_mut() else { continue };
                let parts = row.parts.as_ref().and_then(parts_from_proto);
                let parts = parts.ok_or_else(|| node.invalid_response(tr!("a row without its amounts")))?;
                let undone = !row.is_refund && !row.refund.is_empty();
                let id = row.position;
                let payment = row.payment;
                let own_ids = [row.reference, row.bill];
                let mut row = DayRow {
                    id,
                    payment,
                    own_ids,
                    cancellations: Vec::new(),
                    is_refund: row.is_refund,
                    is_undone: undone,
                };
                if row.is_refund && comparison.find(&row, parts).is_none() {
                    let request =
                        v1::GetPaymentRequest { payment: row.payment.clone(), ..Default::default() };
                    let paid = client.get_payment(request).await.map_err(&call_error)?.into_inner().payment;
                    let all = paid.unwrap_or_default().cancellations.into_iter();
                    row.cancellations = all.map(|cancellation| cancellation.number).collect();
                }
                comparison.add_row(row, parts);
            }
            if part.last {
                self.is_over = part.day_over;
                self.add_totals(day, part.totals);
                return Ok(());
            }
        }
        Err(call_error(Status::unavailable("the day ended without its totals")))
    }

    /// Adds the totals of a day.
    fn add_totals(&mut self, day: String, totals: Vec<v1::ReconcileTotal>) {
        let (count, sum) = net(&totals);
        self.days.iter_mut().filter(|_| count > 0).for_each(|days| days.push((day.clone(), count, sum)));
        let group = |total: &v1::ReconcileTotal| (total.insurance, total.clearing_type, total.is_refund);
        for total in totals {
            match self.totals.iter_mut().find(|known| group(known) == group(&total)) {
                Some(known) => {
                    let (count, sum) = net(&[known.clone(), total]);
                    let [amount, own, aid, cash] = sum.0.map(yuan::text);
                    known.count = count;
                    known.parts = Some(v1::ReconcileParts { amount, own, aid, cash });
                }
                None => self.totals.push(total),
            }
        }
        if self.days.is_some() {
            self.totals.sort_by_key(group);
        }
    }

    fn render(&self) -> String {
        let suffix = match (self.is_over, &self.days) {
            (true, _) => String::new(),
            (false, None) => tr!(", the day is not over: more may follow"),
            (false, Some(_)) => tr!(", the month is not over: more may follow"),
        };
        let mut lines = vec![format!("{} {} (+08:00){suffix}", self.name, self.period)];
        if let Some(reference) = &self.reference {
            lines.push(tr!("payments with the reference or bill number {reference}", reference));
        }
        if let Some(rows) = &self.rows {
            lines.push(if rows.is_empty() { tr!("none") } else { rows_table(rows) });
        }
        if let Some(days) = self.days.as_ref().filter(|days| !days.is_empty()) {
            let headings = ["day", "count"];
            let mut table = show::table(&[&headings[..], &AMOUNT_COLUMNS].concat());
            for (day, count, parts) in days {
                table.add_row([Cell::new(day), show::number(count)].into_iter().chain(amounts(*parts)));
            }
            lines.push(show::render(&table));
        }
        let headings = ["insutype", "clr_type", "", "refd", "count"];
        let mut table = show::table(&[&headings[..], &AMOUNT_COLUMNS].concat());
        let (count, sum) = net(&self.totals);
        for total in &self.totals {
            let parts = total.parts.as_ref().and_then(parts_from_proto).unwrap_or_default();
            let cells = [
                Cell::new(insurance(total.insurance())),
                Cell::new(total.clearing_type),
                Cell::new(clearing(total.clearing_type())),
                Cell::new(u8::from(total.is_refund)),
                show::number(total.count),
            ];
            table.add_row(cells.into_iter().chain(amounts(parts)));
        }
        let net = [tr!("net"), String::new(), String::new(), String::new()].map(Cell::new);
        table.add_row(net.into_iter().chain([show::number(count)]).chain(amounts(sum)));
        lines.push(show::render(&table));
        if let Some(compared) = &self.compared {
            lines.push(render_comparison(compared));
        }
        lines.push(show::origin(self.header.index, self.header.node));
        lines.join("\n\n")
    }

    fn json(&self) -> Value {
        let day = |(day, count, parts): &(String, u64, Parts)| json!({ "day": day, "count": count.to_string(), "amounts": amounts_json(*parts) });
        let span = if self.days.is_some() { "month" } else { "day" };
        json!({
            "who": self.name,
            span: self.period,
            format!("{span}_over"): self.is_over,
            "days": self.days.as_ref().map(|days| days.iter().map(day).collect::<Vec<_>>()),
            "header": json::with_defaults(&self.header),
            "totals": self.totals.iter().map(json::with_defaults).collect::<Vec<_>>(),
            "compared": self.compared.as_ref().map(compared_json),
            "rows": self.rows.as_ref().map(|rows| rows.iter().map(json::with_defaults).collect::<Vec<_>>()),
        })
    }
}

/// The number of rows behind totals, and their sums.
fn net(totals: &[v1::ReconcileTotal]) -> (u64, Parts) {
    let sums = totals.iter().map(|total| total.parts.as_ref().and_then(parts_from_proto).unwrap_or_default());
    (totals.iter().map(|total| total.count).sum(), sums.fold(Parts::default(), Parts::plus))
}

/// The cells of the columns [`AMOUNT_COLUMNS`].
fn amounts(parts: Parts) -> [Cell; 4] {
    parts.0.map(|fen| show::number(yuan::format_grouped(fen)))
}

/// Formats payments and refunds, row by row.
fn rows_table(rows: &[v1::ReconcileRow]) -> String {
    let headings = ["setl_id", "settlement", "refd"];
    let last_headings = ["medfee_sumamt", "fund_pay_sumamt", "reference", "bill"];
    let mut table = show::table(&[&headings[..], &AMOUNT_COLUMNS, &last_headings].concat());
    for row in rows {
        let cells = [Cell::new(&row.position), Cell::new(&row.payment), Cell::new(u8::from(row.is_refund))];
        let invoice_amounts = [&row.total, &row.fund].map(|amount| amount.as_deref().and_then(yuan::parse));
        let invoice_amounts =
            invoice_amounts.map(|fen| show::number(fen.map(yuan::format_grouped).unwrap_or_default()));
        let parts = row.parts.as_ref().and_then(parts_from_proto).unwrap_or_default();
        let names = [&row.reference, &row.bill].map(Cell::new);
        table.add_row(cells.into_iter().chain(amounts(parts)).chain(invoice_amounts).chain(names));
    }
    show::render(&table)
}

fn render_comparison(compared: &ComparisonResult) -> String {
    let mut lines = Vec::new();
    let headings = ["setl_id", "stmt_rslt", "", ""];
    let mut table = show::table(&[&headings[..], &AMOUNT_COLUMNS].concat());
    for difference in &compared.differences {
        for (side, parts) in [(tr!("centre"), difference.centre), (tr!("theirs"), difference.theirs)] {
            let Some(parts) = parts else { continue };
            let result = difference.result();
            let cells = [
                Cell::new(format!("{}{}", difference.row.id, difference.row.kind())),
                Cell::new(result.code()),
                Cell::new(half(result.label())),
                Cell::new(side),
            ];
            table.add_row(cells.into_iter().chain(amounts(parts)));
        }
    }
    if !compared.differences.is_empty() {
        lines.push(show::render(&table));
    }
    let unlisted = compared.differing() - compared.differences.len() as u64;
    if unlisted > 0 {
        lines.push(tr!("and {unlisted} more: --most {} lists all", unlisted, compared.differing()));
    }
    let side = |name: String, rows: u64, parts: Parts| {
        let [amount, own, aid, cash] = parts.0.map(yuan::format_grouped);
        format!(
            "{name}: {}",
            tr!(
                "{rows} rows: {amount} yuan = own {own} + aid {aid} + cash {cash}",
                rows,
                amount,
                own,
                aid,
                cash
            )
        )
    };
    lines.push(side(tr!("centre"), compared.centre.0, compared.centre.1));
    lines.push(side(tr!("theirs"), compared.theirs.0, compared.theirs.1));
    lines.push(match compared.is_balanced() {
        true => half(RowResult::Balanced.label()).to_owned(),
        false => {
            let counted = compared.counts.iter().filter(|(_, rows)| *rows > 0);
            let counted = counted.map(|(result, rows)| format!("{} {rows}", half(result.label())));
            counted.collect::<Vec<_>>().join(&tr!(", "))
        }
    });
    lines.join("\n")
}

fn amounts_json(parts: Parts) -> Value {
    let [amount, own, aid, cash] = parts.0.map(yuan::text);
    json!({ "psn_part_amt": amount, "acct_pay": own, "acct_mulaid_pay": aid, "psn_cash_pay": cash })
}

fn compared_json(compared: &ComparisonResult) -> Value {
    let side =
        |(rows, parts): (u64, Parts)| json!({ "rows": rows.to_string(), "amounts": amounts_json(parts) });
    json!({
        "balanced": compared.is_balanced(),
        "centre": side(compared.centre),
        "theirs": side(compared.theirs),
        "counted": compared.counts.iter().map(|(result, rows)| {
            json!({ "stmt_rslt": result.code().to_string(), "words": result.label(), "rows": rows.to_string() })
        }).collect::<Vec<_>>(),
        "differences": compared.differences.iter().map(|difference| json!({
            "setl_id": difference.row.id,
            "refd_setl_flag": u8::from(difference.row.is_refund).to_string(),
            "stmt_rslt": difference.result().code().to_string(),
            "words": difference.result().label(),
            "centre": difference.centre.map(amounts_json),
            "theirs": difference.theirs.map(amounts_json),
        })).collect::<Vec<_>>(),
    })
}

fn parts_from_proto(parts_from_proto: &v1::ReconcileParts) -> Option<Parts> {
    let [amount, own, aid, cash] =
        [&parts_from_proto.amount, &parts_from_proto.own, &parts_from_proto.aid, &parts_from_proto.cash]
            .map(|fen| yuan::parse(fen));
    Some(Parts([amount?, own?, aid?, cash?]))
}

fn insurance(insurance: v1::Insurance) -> &'static str {
    match insurance {
        v1::Insurance::Employee => "310",
        v1::Insurance::Resident => "390",
        v1::Insurance::Unspecified => "",
    }
}

fn clearing(kind: v1::ClearingType) -> String {
    match kind {
        v1::ClearingType::Outpatient => tr!("outpatient"),
        v1::ClearingType::Inpatient => tr!("inpatient"),
        v1::ClearingType::Pharmacy => tr!("pharmacy"),
        v1::ClearingType::Deferred => tr!("deferred"),
        v1::ClearingType::ResidentPremium => tr!("resident premium"),
        v1::ClearingType::CarePremium => tr!("care premium"),
        v1::ClearingType::Unspecified => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::golden::assert_golden;

    #[test]
    fn a_day_is_printed_with_its_differences() {
        let file = "setl_id,acct_pay,acct_mulaid_pay,psn_cash_pay,psn_part_amt\n\
                    10-0,0,98.6,0,98.60\n11-0,0,5,0,5\n12-0,0,-8.60,0,-8.60\n99-0,1,2,3,6";
        let theirs = TheirRows::from_reader(file.as_bytes()).expect("rows");
        let mut comparison = theirs.compare(10);
        for (id, refund, aid) in
            [("10-0", false, 9_860), ("11-0", false, 500), ("12-0", true, -861), ("13-0", false, 77)]
        {
            let row =
                DayRow { id: id.into(), is_refund: refund, is_undone: id == "13-0", ..DayRow::default() };
            comparison.add_row(row, Parts([aid, 0, aid, 0]));
        }
        let total = |is_refund, count, aid: &str| {
            let [own, cash] = ["0.00", "0.00"].map(str::to_owned);
            v1::ReconcileTotal {
                insurance: v1::Insurance::Resident.into(),
                clearing_type: v1::ClearingType::Outpatient.into(),
                is_refund,
                count,
                parts: Some(v1::ReconcileParts { amount: aid.into(), own, aid: aid.into(), cash }),
            }
        };
        let reconciliation = Reconciliation {
            name: "H41010000001".into(),
            period: "2026-10-03".into(),
            header: v1::ReplyHeader { index: 1_311, age_ms: 0, node: 41_000_001, ledger_time: None },
            is_over: true,
            totals: vec![total(false, 3, "104.37"), total(true, 1, "-8.61")],
            compared: Some(comparison.finish()),
            ..Reconciliation::default()
        };
        assert_golden("cli/golden/reconcile.txt", &reconciliation.render());
        let json = reconciliation.json();
        assert_eq!(json["compared"]["balanced"], false);
        assert_eq!(json["compared"]["differences"][0]["setl_id"], "12-0");
        assert_eq!(json["totals"][1]["is_refund"], true);
    }
}
