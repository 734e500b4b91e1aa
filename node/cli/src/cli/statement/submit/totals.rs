//! Adds up marked lines as the signed sheets do: by direction, and by the other province.

use crate::show;
use comfy_table::Cell;
use ledger::Province;
use program::i18n::half;
use serde_json::{Value, json};
use spreadsheet::text::english_part;
use spreadsheet::yuan;
use statement::data::{ClearingLine, Owner};
use statement::marks::{Mark, MarkedLine, MarkedLines};
use statement::words::{self, Direction};
use std::collections::BTreeMap;

/// The amounts of one marked line or of several, in fen.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sums {
    lines: u64,
    /// For a payment, the amount paid. Otherwise the line's amount.
    pub amount: i128,
    pub to_payee: i128,
    pub to_fund: i128,
}

impl Sums {
    /// `advanced` is what the prepayment fund has advanced to the payee.
    pub fn of(line: &MarkedLine, advanced: i128) -> Sums {
        let to_fund =
            ClearingLine::unreturned_advance(advanced, line.amount - line.outstanding).min(line.paid);
        let amount = if line.mark.is_payment() { line.paid } else { line.amount };
        Sums { lines: 1, amount, to_payee: line.paid - to_fund, to_fund }
    }

    fn add(&mut self, other: &Sums) {
        self.lines += other.lines;
        self.amount += other.amount;
        self.to_payee += other.to_payee;
        self.to_fund += other.to_fund;
    }

    /// The amount, and a payment's parts for payee and fund.
    pub fn cells(&self, mark: Mark) -> [Cell; 3] {
        let part = |fen| if mark.is_payment() { yuan::format_grouped(fen) } else { String::new() };
        [yuan::format_grouped(self.amount), part(self.to_payee), part(self.to_fund)].map(show::number)
    }
}

/// The sums of the lines with one mark and one direction.
struct Total {
    mark: Mark,
    direction: Direction,
    /// The counterparty province. None for the total over all provinces.
    other: Option<Province>,
    sums: Sums,
}

/// For each mark and direction: one total per counterparty province, then the overall total.
fn totals(marked: &MarkedLines, sums: &[Sums]) -> Vec<Total> {
    let owner = Owner::from(marked.province);
    let mut totals = Vec::new();
    for mark in Mark::ALL {
        for direction in Direction::ALL {
            let mut provinces = BTreeMap::<Province, Sums>::new();
            let mut all = Sums::default();
            for (line, sums) in marked.lines.iter().zip(sums) {
                if line.mark == mark && owner.direction(line.payer, line.payee) == direction {
                    provinces.entry(direction.counterparty(line.payer, line.payee)).or_default().add(sums);
                    all.add(sums);
                }
            }

            for (other, sums) in provinces {
                totals.push(Total { mark, direction, other: Some(other), sums });
            }
            if all.lines > 0 {
                totals.push(Total { mark, direction, other: None, sums: all });
            }
        }
    }
    totals
}

pub fn table(marked: &MarkedLines, sums: &[Sums]) -> String {
    let headings =
        ["mark", "direction", "other province", "marked lines", "amount", "to the payee", "to the fund"];
    let mut table = show::table(&headings);
    for Total { mark, direction, other, sums } in totals(marked, sums) {
        let other = other.map_or_else(|| tr!("total of all"), words::full_province_name);
        let names = [mark.word(), half(direction.word()), &other].map(Cell::new);
        table.add_row(names.into_iter().chain([show::number(sums.lines)]).chain(sums.cells(mark)));
    }
    show::render(&table)
}

pub fn json(marked: &MarkedLines, sums: &[Sums]) -> Vec<Value> {
    let total = |Total { mark, direction, other, sums }| {
        json!({
            "mark": mark.word(),
            "direction": english_part(direction.word()),
            "province": other.map(|other| other.to_string()),
            "lines": sums.lines,
            "amount": yuan::text(sums.amount),
            "to_payee": yuan::text(sums.to_payee),
            "to_fund": yuan::text(sums.to_fund),
        })
    };
    totals(marked, sums).into_iter().map(total).collect()
}
