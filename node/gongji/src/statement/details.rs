//! The details page: one row for each movement of a month. There may be millions, so they are never
//! all in memory.

use super::data::{StatementData, day_and_time};
use super::words;
use crate::table::columns::DETAILS;
use crate::table::sheet::{Cell, Column, text};
use client::{Reason, explain};
use ledger::decision::Skipped;
use ledger::query::movements::Movement;
use ledger::state::Use;
use ledger::{Area, Fen, Position, Reference};
use std::collections::BTreeMap;

/// The columns of the page in the workbook. The printed ones come first.
pub fn printed_first() -> Vec<Column> {
    const PRINTED: [&str; super::forms::PRINTED_COLUMNS] = [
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
    let mut columns = DETAILS.to_vec();
    columns.sort_by_key(|column| PRINTED.iter().position(|name| *name == column.en).unwrap_or(PRINTED.len()));
    columns
}

/// The row of a movement. Its name is the transaction and the position within it, which is the same
/// in every province's statement.
pub fn row(data: &StatementData, movement: &Movement) -> Vec<Cell> {
    let (day, time) = day_and_time(movement.at);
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

/// The relations that a payment has passed over, with the reasons in both languages.
fn skipped_relations(skipped: &[Skipped]) -> Cell {
    let reasons = |word: fn(Reason) -> &'static str, separator: &str| {
        let one = |one: &Skipped| {
            let reason = Reason::try_from(i32::from(one.reason.number())).unwrap_or_default();
            format!("{} {}", one.relation.0, word(reason))
        };
        skipped.iter().map(one).collect::<Vec<_>>().join(separator)
    };
    match skipped {
        [] => Cell::Blank,
        _ => text(
            reasons(|reason| explain(reason).zh, "；") + " " + &reasons(|reason| explain(reason).en, "; "),
        ),
    }
}

/// The totals of the movements.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MovementTotals {
    /// The number of movements.
    pub rows: u64,
    /// The transactions of the first and of the last movement.
    pub range: Option<(Position, Position)>,
    /// The charged and refunded amounts in fen, by payer, payee and use.
    pub lines: BTreeMap<(Area, Area, Use), (i128, i128)>,
}

impl MovementTotals {
    pub fn add(&mut self, movement: &Movement) {
        self.rows += 1;
        let first = self.range.map_or(movement.position, |(first, _)| first);
        self.range = Some((first, movement.position));
        let (charged, refunded) =
            self.lines.entry((movement.payer, movement.payee, movement.usage)).or_default();
        let side = if movement.fen < 0 { refunded } else { charged };
        *side += i128::from(movement.fen).abs();
    }
}
