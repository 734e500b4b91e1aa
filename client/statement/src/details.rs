//! The details page: one row for each movement of a month. There may be millions, so they are never
//! all in memory.

use crate::columns::DETAIL_COLUMNS;
use crate::data::{LocalTime, Parties, Span, StatementData, Turnover};
use crate::words;
use client::{Reason, explain};
use ledger::decision::Skipped;
use ledger::query::movements::Movement;
use ledger::state::Use;
use ledger::{Fen, Position, Reference};
use spreadsheet::sheet::{Cell, Column, text};
use std::collections::BTreeMap;

/// The columns of the page in the workbook. The printed ones come first.
pub fn workbook_columns() -> Vec<Column> {
    const PRINTED_COLUMN_NAMES: [&str; crate::forms::PRINTED_COLUMN_COUNT] = [
        "day",
        "kind",
        "direction",
        "payer name",
        "payee name",
        "use",
        "amount",
        "institution",
        "bill",
        "row",
    ];
    let mut columns = DETAIL_COLUMNS.to_vec();
    columns.sort_by_key(|column| {
        PRINTED_COLUMN_NAMES.iter().position(|name| *name == column.en).unwrap_or(PRINTED_COLUMN_NAMES.len())
    });
    columns
}

/// The row of a movement. Its id, the transaction plus the movement's number within it, is the same in every
/// province's statement.
pub fn row(data: &StatementData, movement: &Movement) -> Vec<Cell> {
    let LocalTime { day, time } = LocalTime::of(movement.at);
    let id = |position: Option<Position>| position.map_or(Cell::Blank, |position| text(position.to_string()));
    let invoice = movement.invoice.unwrap_or_default();
    let name = |name: Option<Reference>| name.map_or(Cell::Blank, |name| text(name.as_str().to_owned()));
    let money = |amount: Option<Fen>| amount.map_or(Cell::Blank, |amount| Cell::Money(amount.get().into()));
    vec![
        text(data.month_label()),
        text(data.owner.province.to_string()),
        text(format!("{}-{}", movement.position, movement.line)),
        text(movement.position.to_string()),
        text(day),
        text(time),
        text(words::kind(movement.kind)),
        text(data.owner.direction(movement.payer, movement.payee).word()),
        text(movement.payer.to_string()),
        text(words::area(movement.payer)),
        text(movement.payee.to_string()),
        text(words::area(movement.payee)),
        text(words::usage(movement.usage)),
        Cell::Money(i128::from(movement.fen)),
        id(movement.payment.map(|payment| payment.0)),
        id(movement.relation.map(|relation| relation.0)),
        id(movement.case.map(|case| case.0)),
        movement.institution.map_or(Cell::Blank, |code| text(code.as_str().to_owned())),
        name(invoice.reference),
        name(invoice.bill),
        money(invoice.total),
        money(invoice.fund),
        skipped_relations(movement.skipped.as_deref().unwrap_or_default()),
    ]
}

/// The relations that a payment has skipped, with the reasons in Chinese and then in English.
fn skipped_relations(skipped: &[Skipped]) -> Cell {
    if skipped.is_empty() {
        return Cell::Blank;
    }

    let mut chinese = Vec::new();
    let mut english = Vec::new();
    for entry in skipped {
        let reason = explain(Reason::try_from(i32::from(entry.reason.number())).unwrap_or_default());
        chinese.push(format!("{} {}", entry.relation.0, reason.zh));
        english.push(format!("{} {}", entry.relation.0, reason.en));
    }
    text(format!("{} {}", chinese.join("；"), english.join("; ")))
}

/// The totals of the movements.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MovementTotals {
    /// The number of movements.
    pub rows: u64,
    /// The transactions of the first and of the last movement.
    pub range: Option<Span<Position>>,
    /// The sums for each obligation.
    pub obligations: BTreeMap<(Parties, Use), Turnover>,
}

impl MovementTotals {
    pub fn add(&mut self, movement: &Movement) {
        self.rows += 1;
        let first = self.range.map_or(movement.position, |range| range.first);
        self.range = Some(Span { first, last: movement.position });

        let parties = Parties { payer: movement.payer, payee: movement.payee };
        let turnover = self.obligations.entry((parties, movement.usage)).or_default();
        let fen = i128::from(movement.fen);
        if fen < 0 {
            turnover.refunded -= fen;
        } else {
            turnover.charged += fen;
        }
    }
}
