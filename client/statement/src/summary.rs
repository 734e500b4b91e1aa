//! The summary of a statement: payables and receivables by pairs of areas, and by province.

use crate::columns::SUMMARY_COLUMNS;
use crate::data::{ClearingLine, Parties, StatementData, Turnover};
use crate::words::{self, Direction};
use ledger::state::Use;
use ledger::{Area, Province};
use spreadsheet::sheet::{Cell, Column, ColumnType, Sheet, column, text};
use std::collections::{BTreeMap, BTreeSet};

/// An area of the province and an area with which it has anything to settle.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AreaPair {
    /// The province's own area. If both areas belong to the province, the one with the smaller code.
    pub ours: Area,
    /// The other area.
    pub theirs: Area,
    /// True if both areas belong to the statement's owner.
    inside: bool,
    /// The amount that our area owes.
    pub payable: Side,
    /// The amount that our area is owed.
    pub receivable: Side,
    /// The net amount of each use. They add up to the total net amount.
    pub by_use: [i128; USE_COUNT],
}

/// One direction of a pair, in fen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Side {
    /// The amount according to the obligations.
    pub amount: i128,
    /// The clearing line of the closed month. None if nothing is owed.
    pub line: Option<ClearingLine>,
}

const USE_COUNT: usize = Use::ALL.len();

impl AreaPair {
    /// True if both areas belong to the province whose statement it is. The statement of an area has no such
    /// pair.
    pub fn is_inside(&self) -> bool {
        self.inside
    }

    /// The receivable minus the payable.
    pub fn net(&self) -> i128 {
        self.receivable.amount - self.payable.amount
    }
}

impl Side {
    pub fn paid(&self) -> i128 {
        self.line.map_or(0, |line| line.paid)
    }

    pub fn advanced(&self) -> i128 {
        self.line.map_or(0, |line| line.advanced)
    }

    pub fn outstanding(&self) -> i128 {
        self.amount - self.paid()
    }

    pub fn due_to_fund(&self) -> i128 {
        self.line.map_or(0, |line| line.due_to_fund())
    }

    pub fn due_to_payee(&self) -> i128 {
        self.outstanding() - self.due_to_fund()
    }

    /// The amount that the payee has received directly from the payer, excluding the fund's advance.
    pub fn received(&self) -> i128 {
        self.amount - self.advanced() - self.due_to_payee()
    }
}

/// The sort key of a pair. Pairs with an area outside the owner come first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PairKey {
    inside: bool,
    ours: Area,
    theirs: Area,
}

/// All pairs with anything to settle. Those with other provinces come first, ordered by our area and theirs.
pub fn pairs(data: &StatementData) -> Vec<AreaPair> {
    let mut nets: BTreeMap<Parties, [i128; USE_COUNT]> = BTreeMap::new();
    for obligation in &data.obligations {
        let net = nets.entry(Parties { payer: obligation.payer, payee: obligation.payee }).or_default();
        net[use_index(obligation.usage)] += Turnover::of(obligation).net();
    }
    let lines = data.closed.iter().flat_map(|closed| &closed.lines);
    let lines: BTreeMap<Parties, ClearingLine> = lines.map(|line| (line.parties(), *line)).collect();

    let mut keys = BTreeSet::new();
    for &Parties { payer, payee } in nets.keys().chain(lines.keys()) {
        let inside = data.owner.contains(payer) && data.owner.contains(payee);
        let payer_is_ours = if inside { payer < payee } else { data.owner.contains(payer) };
        keys.insert(if payer_is_ours {
            PairKey { inside, ours: payer, theirs: payee }
        } else {
            PairKey { inside, ours: payee, theirs: payer }
        });
    }

    let mut pairs = Vec::new();
    for PairKey { inside, ours, theirs } in keys {
        let we_pay = Parties { payer: ours, payee: theirs };
        let they_pay = we_pay.reversed();
        let outgoing = nets.get(&we_pay).copied().unwrap_or_default();
        let incoming = nets.get(&they_pay).copied().unwrap_or_default();
        let outgoing_sum: i128 = outgoing.iter().sum();
        let incoming_sum: i128 = incoming.iter().sum();

        // If refunds exceed payments over all uses, the amount is owed in the opposite direction, as in the
        // ledger's close.
        let payable = outgoing_sum.max(0) + (-incoming_sum).max(0);
        let receivable = incoming_sum.max(0) + (-outgoing_sum).max(0);
        pairs.push(AreaPair {
            ours,
            theirs,
            inside,
            payable: Side { amount: payable, line: lines.get(&we_pay).copied() },
            receivable: Side { amount: receivable, line: lines.get(&they_pay).copied() },
            by_use: std::array::from_fn(|index| incoming[index] - outgoing[index]),
        });
    }
    pairs
}

fn use_index(usage: Use) -> usize {
    Use::ALL.iter().position(|known| *known == usage).expect("Use::ALL lists every use")
}

/// Builds the page of pairs.
pub fn summary(data: &StatementData, pairs: &[AreaPair]) -> Sheet {
    let row = |pair: &AreaPair| {
        let scope =
            if pair.ours.province() == pair.theirs.province() { "省内 inside" } else { "跨省 across" };
        let mut row = vec![
            text(data.month_label()),
            text(data.owner.province.to_string()),
            text(scope),
            text(pair.ours.to_string()),
            text(words::area(pair.ours)),
            text(pair.theirs.to_string()),
            text(words::area(pair.theirs)),
            text(words::province(pair.theirs.province())),
            Cell::Money(pair.payable.amount),
            Cell::Money(pair.receivable.amount),
            Cell::Money(pair.net()),
        ];
        row.extend(pair.by_use.map(Cell::Money));
        row.extend(status_cells(&pair.payable, data.closed.is_some()));
        row.extend(status_cells(&pair.receivable, data.closed.is_some()));
        let lines = [pair.payable.line, pair.receivable.line].into_iter().flatten();
        row.push(Cell::Count(lines.clone().map(|line| line.disputes).sum()));
        row.extend(due_cells(&[pair], Counting::OwnDirection, data.closed.is_some()));
        let disputes: Vec<&str> = lines.filter_map(|line| data.disputes(&line)).collect();
        row.push(text(disputes.join("；")));
        row
    };
    Sheet { name: "summary", columns: SUMMARY_COLUMNS, rows: pairs.iter().map(row).collect() }
}

/// The status of a clearing line. Empty for an open month, and if nothing is owed.
fn status_cells(side: &Side, closed: bool) -> [Cell; 5] {
    match side.line {
        Some(line) if closed => [
            text(words::yes_or_no(line.payer_confirmed)),
            text(words::yes_or_no(line.payee_confirmed)),
            Cell::Money(side.advanced()),
            Cell::Money(side.paid()),
            Cell::Money(side.outstanding()),
        ],
        Some(_) | None => [const { Cell::Blank }; 5],
    }
}

/// The headings of the page of provinces.
pub const PROVINCES: &[Column] = &[
    column("月份", "month", ColumnType::Id, 10),
    column("省份", "province", ColumnType::Id, 6),
    column("对方省份", "their province", ColumnType::Id, 8),
    column("对方名称", "their name", ColumnType::Words, 22),
    column("应付", "payable", ColumnType::Money, 18),
    column("应收", "receivable", ColumnType::Money, 18),
    column("净额", "net", ColumnType::Money, 18),
    column("应付：预付金垫付", "payable advanced", ColumnType::Money, 18),
    column("应付：已付", "payable paid", ColumnType::Money, 18),
    column("应付：未付", "payable outstanding", ColumnType::Money, 18),
    column("应收：预付金垫付", "receivable advanced", ColumnType::Money, 18),
    column("应收：已收", "receivable paid", ColumnType::Money, 18),
    column("应收：未收", "receivable outstanding", ColumnType::Money, 18),
    column("应付：尚需付给收方", "payable to the payee", ColumnType::Money, 16),
    column("应付：尚需归还预付金", "payable to the fund", ColumnType::Money, 16),
    column("应收：尚待到账", "receivable to the payee", ColumnType::Money, 16),
    column("应收：对方尚需归还预付金", "receivable to the fund", ColumnType::Money, 16),
];

/// Builds the page of provinces. Amounts between areas of the province itself have a row of their
/// own, once as payable and once as receivable.
pub fn provinces(data: &StatementData, pairs: &[AreaPair]) -> Sheet {
    let mut by_province: BTreeMap<Province, Vec<&AreaPair>> = BTreeMap::new();
    for pair in pairs {
        by_province.entry(pair.theirs.province()).or_default().push(pair);
    }
    let closed = data.closed.is_some();
    let row = |(province, pairs): (&Province, &Vec<&AreaPair>)| {
        let inside = pairs.iter().any(|pair| pair.is_inside());
        let name = words::province(*province);
        let name = if inside { format!("{name}（省内 inside）") } else { name.to_owned() };
        let mut row = vec![
            text(data.month_label()),
            text(data.owner.province.to_string()),
            text(province.to_string()),
            text(name),
        ];
        let counting = if inside { Counting::BothDirections } else { Counting::OwnDirection };
        row.extend(amount_cells(pairs, counting, closed));
        row.extend(due_cells(pairs, counting, closed));
        row
    };
    Sheet { name: "provinces", columns: PROVINCES, rows: by_province.iter().map(row).collect() }
}

/// How the two sides of a pair count in a total.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counting {
    /// Each side counts in its own direction, as seen from our area.
    OwnDirection,
    /// Each side is both a payable and a receivable. This is for pairs inside a province.
    BothDirections,
}

/// Adds up an amount of the sides that go in one direction.
pub fn total(
    pairs: &[&AreaPair],
    counting: Counting,
    direction: Direction,
    amount: fn(&Side) -> i128,
) -> i128 {
    let mut sum = 0;
    for pair in pairs {
        if counting == Counting::BothDirections || direction == Direction::Payable {
            sum += amount(&pair.payable);
        }
        if counting == Counting::BothDirections || direction == Direction::Receivable {
            sum += amount(&pair.receivable);
        }
    }
    sum
}

/// The cell of an amount that only a closed month has.
pub fn amount_if_closed(closed: bool, fen: i128) -> Cell {
    if closed { Cell::Money(fen) } else { Cell::Blank }
}

/// The outstanding payables and receivables, each divided between the payee and the fund.
fn due_cells(pairs: &[&AreaPair], counting: Counting, closed: bool) -> Vec<Cell> {
    let mut cells = Vec::new();
    for direction in [Direction::Payable, Direction::Receivable] {
        for amount in [Side::due_to_payee, Side::due_to_fund] {
            cells.push(amount_if_closed(closed, total(pairs, counting, direction, amount)));
        }
    }
    cells
}

/// The payable, the receivable and the net amount, and then how much of each direction is advanced, paid and
/// outstanding.
fn amount_cells(pairs: &[&AreaPair], counting: Counting, closed: bool) -> Vec<Cell> {
    let payable = total(pairs, counting, Direction::Payable, |side| side.amount);
    let receivable = total(pairs, counting, Direction::Receivable, |side| side.amount);
    let mut cells = vec![Cell::Money(payable), Cell::Money(receivable), Cell::Money(receivable - payable)];
    for direction in [Direction::Payable, Direction::Receivable] {
        for amount in [Side::advanced, Side::paid, Side::outstanding] {
            cells.push(amount_if_closed(closed, total(pairs, counting, direction, amount)));
        }
    }
    cells
}
