//! Renders a reconciliation as tables and as JSON, with the field names of the national interface.

use super::compare::{AMOUNT_COLUMNS, ComparisonResult, Parts, RowResult, RowTotals};
use super::{DayTotals, Reconciliation, net, parts_from_proto};
use crate::{json, show};
use comfy_table::Cell;
use program::i18n::half;
use proto::v1;
use serde_json::{Value, json};
use spreadsheet::yuan;
use std::collections::BTreeMap;

impl Reconciliation {
    pub fn render(&self) -> String {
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
            lines.extend(premiums_table(rows));
        }
        if let Some(days) = self.days.as_ref().filter(|days| !days.is_empty()) {
            lines.push(days_table(days));
        }
        if let Some(institutions) = self.institutions.as_ref().filter(|institutions| !institutions.is_empty())
        {
            lines.push(institutions_table(institutions));
        }
        lines.push(totals_table(&self.totals));
        if !self.debts.is_empty() {
            let sum = self.debts.iter().filter_map(|debt| yuan::parse(&debt.amount)).sum();
            lines.push(tr!(
                "besides, the area owes {} yuan for withdrawn recoveries:",
                yuan::format_grouped(sum)
            ));
            lines.push(show::rows(
                &self.debts_json(),
                &["at", "institution", "payment", "bill", "file", "amount"],
            ));
        }
        if let Some(compared) = &self.compared {
            lines.push(render_comparison(compared));
        }
        lines.push(show::origin(self.header.index, self.header.node));
        lines.join("\n\n")
    }

    fn debts_json(&self) -> Vec<Value> {
        self.debts.iter().map(json::to_json_with_defaults).collect()
    }

    pub fn json(&self) -> Value {
        let day = |DayTotals { day, net }: &DayTotals| json!({ "day": day, "count": net.rows.to_string(), "amounts": amounts_json(net.parts) });
        let institution = |(code, net): (&String, &RowTotals)| json!({ "institution": code, "count": net.rows.to_string(), "amounts": amounts_json(net.parts) });
        let span = if self.days.is_some() { "month" } else { "day" };
        json!({
            "who": self.name,
            span: self.period,
            format!("{span}_over"): self.is_over,
            "days": self.days.as_ref().map(|days| days.iter().map(day).collect::<Vec<_>>()),
            "institutions": self.institutions.as_ref().map(|all| all.iter().map(institution).collect::<Vec<_>>()),
            "header": json::to_json_with_defaults(&self.header),
            "totals": self.totals.iter().map(json::to_json_with_defaults).collect::<Vec<_>>(),
            "debts": self.debts_json(),
            "compared": self.compared.as_ref().map(compared_json),
            "rows": self.rows.as_ref().map(|rows| rows.iter().map(json::to_json_with_defaults).collect::<Vec<_>>()),
        })
    }
}

fn days_table(days: &[DayTotals]) -> String {
    let headings = ["day", "count"];
    let mut table = show::table(&[&headings[..], &AMOUNT_COLUMNS].concat());
    for DayTotals { day, net } in days {
        table.add_row([Cell::new(day), show::number(net.rows)].into_iter().chain(amount_cells(net.parts)));
    }
    show::render(&table)
}

fn institutions_table(institutions: &BTreeMap<String, RowTotals>) -> String {
    let headings = ["institution", "count"];
    let mut table = show::table(&[&headings[..], &AMOUNT_COLUMNS].concat());
    for (code, net) in institutions {
        table.add_row([Cell::new(code), show::number(net.rows)].into_iter().chain(amount_cells(net.parts)));
    }
    show::render(&table)
}

/// The totals by insurance, clearing type and refund, and below them their net sum.
fn totals_table(totals: &[v1::ReconcileTotal]) -> String {
    let headings = ["insutype", "clr_type", "", "refd", "count"];
    let mut table = show::table(&[&headings[..], &AMOUNT_COLUMNS].concat());
    for total in totals {
        let parts = total.parts.as_ref().and_then(parts_from_proto).unwrap_or_default();
        let cells = [
            Cell::new(insurance_code(total.insurance())),
            Cell::new(total.clearing_type),
            Cell::new(clearing_type_name(total.clearing_type())),
            Cell::new(u8::from(total.is_refund)),
            show::number(total.count),
        ];
        table.add_row(cells.into_iter().chain(amount_cells(parts)));
    }

    let net = net(totals);
    let cells = [Cell::new(tr!("net")), Cell::new(""), Cell::new(""), Cell::new(""), show::number(net.rows)];
    table.add_row(cells.into_iter().chain(amount_cells(net.parts)));
    show::render(&table)
}

/// The cells of the columns [`AMOUNT_COLUMNS`].
fn amount_cells(parts: Parts) -> [Cell; 4] {
    parts.to_array().map(|fen| show::number(yuan::format_grouped(fen)))
}

/// Says whose premiums were paid and refunded. None if there are none.
fn premiums_table(rows: &[v1::ReconcileRow]) -> Option<String> {
    let mut premiums = rows.iter().filter(|row| !row.beneficiary.is_empty()).peekable();
    premiums.peek()?;
    let mut table = show::table(&[&["setl_id", "person", "premium", "year"][..], &AMOUNT_COLUMNS].concat());
    for row in premiums {
        let names = [
            &row.position,
            &row.beneficiary,
            &clearing_type_name(row.clearing_type()),
            &row.premium_year.to_string(),
        ];
        let parts = row.parts.as_ref().and_then(parts_from_proto).unwrap_or_default();
        table.add_row(names.map(Cell::new).into_iter().chain(amount_cells(parts)));
    }
    Some(show::render(&table))
}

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
        table.add_row(cells.into_iter().chain(amount_cells(parts)).chain(invoice_amounts).chain(names));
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
            table.add_row(cells.into_iter().chain(amount_cells(parts)));
        }
    }
    if !compared.differences.is_empty() {
        lines.push(show::render(&table));
    }
    let unlisted = compared.differing() - compared.differences.len() as u64;
    if unlisted > 0 {
        lines.push(tr!("and {unlisted} more: --most {} lists all", unlisted, compared.differing()));
    }
    let side = |name: String, RowTotals { rows, parts }| {
        let [amount, own, aid, cash] = parts.to_array().map(yuan::format_grouped);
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
    lines.push(side(tr!("centre"), compared.centre));
    lines.push(side(tr!("theirs"), compared.theirs));
    lines.push(if compared.is_balanced() {
        half(RowResult::Balanced.label()).to_owned()
    } else {
        let counted = compared.counts().filter(|(_, rows)| *rows > 0);
        let counted = counted.map(|(result, rows)| format!("{} {rows}", half(result.label())));
        counted.collect::<Vec<_>>().join(&tr!(", "))
    });
    lines.join("\n")
}

fn amounts_json(parts: Parts) -> Value {
    let [amount, own, aid, cash] = parts.to_array().map(yuan::text);
    json!({ "psn_part_amt": amount, "acct_pay": own, "acct_mulaid_pay": aid, "psn_cash_pay": cash })
}

fn compared_json(compared: &ComparisonResult) -> Value {
    let side =
        |RowTotals { rows, parts }| json!({ "rows": rows.to_string(), "amounts": amounts_json(parts) });
    json!({
        "balanced": compared.is_balanced(),
        "centre": side(compared.centre),
        "theirs": side(compared.theirs),
        "counted": compared.counts().map(|(result, rows)| {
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

fn insurance_code(insurance: v1::Insurance) -> &'static str {
    match insurance {
        v1::Insurance::Employee => "310",
        v1::Insurance::Resident => "390",
        v1::Insurance::Unspecified => "",
    }
}

fn clearing_type_name(kind: v1::ClearingType) -> String {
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
    use super::super::compare::{RowIdentity, TheirRows};
    use super::*;
    use crate::golden::assert_golden;

    #[test]
    fn a_day_is_printed_with_its_differences() {
        let file = "setl_id,acct_pay,acct_mulaid_pay,psn_cash_pay,psn_part_amt\n\
                    10-0,0,98.6,0,98.60\n11-0,0,5,0,5\n12-0,0,-8.60,0,-8.60\n99-0,1,2,3,6";
        let theirs =
            crate::golden::with_file(file.as_bytes(), |path| TheirRows::read(path, usize::MAX, false))
                .expect("rows");
        let mut comparison = theirs.compare(10);
        for (id, refund, aid) in
            [("10-0", false, 9_860), ("11-0", false, 500), ("12-0", true, -861), ("13-0", false, 77)]
        {
            let row = RowIdentity {
                id: id.into(),
                is_refund: refund,
                is_undone: id == "13-0",
                ..RowIdentity::default()
            };
            comparison.add_row(row, Parts::from_array([aid, 0, aid, 0]));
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
            header: v1::ReplyHeader { index: 1_311, age_ms: 0, node: 41_000_001, ..Default::default() },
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
