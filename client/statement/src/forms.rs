//! The sheets of the workbook that people print, sign and mark.
//!
//! Usually the first ten columns of a sheet are printed, and the others are for programs.

use crate::columns::{LINES, PAYMENT_ORDER_COLUMNS};
use crate::data::{ClearingLine, LocalTime, StatementData};
use crate::marks::{LINES_SHEET, Mark, ORDER_SHEET};
use crate::summary::{AreaPair, Counting, Side, amount_if_closed, total};
use crate::words::{self, Direction};
use ledger::Province;
use ledger::state::Use;
use spreadsheet::sheet::{Cell, Column, ColumnType, Sheet, column, text};
use spreadsheet::yuan;
use std::collections::BTreeMap;

/// The usual number of printed columns.
pub const PRINTED_COLUMN_COUNT: usize = 10;

/// A sheet with its title and totals.
#[derive(Clone, Debug)]
pub struct Form {
    pub title: &'static str,
    /// Headings above those of the columns.
    pub groups: &'static [ColumnGroup],
    /// The columns and the rows.
    pub sheet: Sheet,
    pub totals: Vec<Vec<Cell>>,
    /// Lines below the totals, such as the totals in words. A sheet with notes also gets signature lines
    /// below them.
    pub notes: Vec<String>,
    /// A sentence above the headings.
    pub hint: &'static str,
    /// The number of columns that are printed, unless they are hidden.
    pub printed: usize,
    /// The English names of the hidden columns.
    pub hidden: &'static [&'static str],
    /// The marks that people may choose.
    pub marks: &'static [Mark],
}

/// A heading above several columns. A group of one column takes the place of that column's heading.
#[derive(Clone, Copy, Debug)]
pub struct ColumnGroup {
    pub heading: &'static str,
    pub columns: u16,
}

impl Form {
    /// A form without totals, notes or marks.
    pub fn new(title: &'static str, sheet: Sheet) -> Form {
        Form {
            title,
            groups: &[],
            sheet,
            totals: Vec::new(),
            notes: Vec::new(),
            hint: "",
            printed: PRINTED_COLUMN_COUNT,
            hidden: &[],
            marks: &[],
        }
    }

    /// The widths of the columns, in digits. Every amount must fit, because a spreadsheet prints `###`
    /// otherwise.
    pub fn widths(&self) -> Vec<u8> {
        let mut widths: Vec<u8> = self.sheet.columns.iter().map(|column| column.width).collect();
        for row in self.sheet.rows.iter().chain(&self.totals) {
            for (width, cell) in widths.iter_mut().zip(row) {
                if let Cell::Money(fen) = cell {
                    let needed = yuan::format_grouped(*fen).len() + MARGIN_DIGITS;
                    *width = (*width).max(needed as u8); // some dozens
                }
            }
        }
        widths
    }
}

/// The width that a column needs beyond its amount, in digits: for a margin at each side, and for bold type.
const MARGIN_DIGITS: usize = 3;

/// The columns of the cover sheet. [`COVER_COLUMN_GROUPS`] has the headings above them.
const COVER_COLUMNS: &[Column] = &[
    column("对方省份", "their province", ColumnType::Words, 22),
    column("金额", "payable", ColumnType::Money, 15),
    column("预付金垫付", "payable advanced", ColumnType::Money, 13),
    column("已付", "payable paid", ColumnType::Money, 15),
    column("未付", "payable outstanding", ColumnType::Money, 15),
    column("金额", "receivable", ColumnType::Money, 15),
    column("预付金垫付", "receivable advanced", ColumnType::Money, 13),
    column("已收", "receivable paid", ColumnType::Money, 15),
    column("未收", "receivable outstanding", ColumnType::Money, 15),
    column("净额", "net", ColumnType::Money, 15),
];
const COVER_COLUMN_GROUPS: &[ColumnGroup] = &[
    ColumnGroup { heading: "对方省份", columns: 1 },
    ColumnGroup { heading: "应付", columns: 4 },
    ColumnGroup { heading: "应收", columns: 4 },
    ColumnGroup { heading: "净额", columns: 1 },
];

/// Builds the first sheet, which has a row for each other province and is signed.
pub fn cover_form(data: &StatementData, pairs: &[AreaPair]) -> Form {
    let (inside, across): (Vec<&AreaPair>, Vec<&AreaPair>) = pairs.iter().partition(|pair| pair.is_inside());

    let mut by_province: BTreeMap<Province, Vec<&AreaPair>> = BTreeMap::new();
    for pair in &across {
        by_province.entry(pair.theirs.province()).or_default().push(pair);
    }
    let rows = by_province
        .iter()
        .map(|(other, pairs)| {
            cover_row(data, words::full_province_name(*other), pairs, Counting::OwnDirection)
        })
        .collect();

    let mut totals = vec![cover_row(data, "合计".into(), &across, Counting::OwnDirection)];
    if !inside.is_empty() {
        totals.push(cover_row(data, "另：省内各地区".into(), &inside, Counting::BothDirections));
    }

    let sheet = Sheet { name: "对账单", columns: COVER_COLUMNS, rows };
    Form {
        groups: COVER_COLUMN_GROUPS,
        totals,
        notes: cover_notes(data, &across),
        ..Form::new("跨省共济清算对账单", sheet)
    }
}

/// A row of the first sheet, with the sums of some pairs.
fn cover_row(data: &StatementData, name: String, pairs: &[&AreaPair], counting: Counting) -> Vec<Cell> {
    let status = |direction, amount| {
        amount_if_closed(data.closed.is_some(), total(pairs, counting, direction, amount))
    };
    let payable = total(pairs, counting, Direction::Payable, |side| side.amount);
    let receivable = total(pairs, counting, Direction::Receivable, |side| side.amount);
    vec![
        text(name),
        Cell::Money(payable),
        status(Direction::Payable, Side::advanced),
        status(Direction::Payable, Side::paid),
        status(Direction::Payable, Side::outstanding),
        Cell::Money(receivable),
        status(Direction::Receivable, Side::advanced),
        status(Direction::Receivable, Side::received),
        status(Direction::Receivable, Side::due_to_payee),
        Cell::Money(receivable - payable),
    ]
}

/// The notes below the cover sheet: the totals in words, and for a closed month whom to pay.
fn cover_notes(data: &StatementData, across: &[&AreaPair]) -> Vec<String> {
    let payable = total(across, Counting::OwnDirection, Direction::Payable, |side| side.amount);
    let receivable = total(across, Counting::OwnDirection, Direction::Receivable, |side| side.amount);
    let mut notes = vec![
        format!("应付合计（大写）：{}", yuan::format_in_words(payable)),
        format!("应收合计（大写）：{}", yuan::format_in_words(receivable)),
    ];

    if let Some(closed) = &data.closed {
        let payee = yuan::format_grouped(total(
            across,
            Counting::OwnDirection,
            Direction::Payable,
            Side::due_to_payee,
        ));
        let fund = yuan::format_grouped(total(
            across,
            Counting::OwnDirection,
            Direction::Payable,
            Side::due_to_fund,
        ));
        notes.push(format!(
            "未付合计中，尚需付给收方 {payee} 元，尚需归还预付金 {fund} 元。请按“{ORDER_SHEET}”付款。"
        ));
        let day = LocalTime::of(closed.at).day;
        notes.push(format!("应收金额为预付金垫付、已收、未收之和。净额为应收减应付。关账日期：{day}。"));
        notes.extend(recall_note(&closed.lines));
    }
    notes
}

/// The note on payment recalls that the payee has not confirmed, if any. The statement still counts them as
/// paid.
fn recall_note(lines: &[ClearingLine]) -> Option<String> {
    let fen: i128 = lines.iter().map(|line| line.recall).sum();
    let amount = yuan::format_grouped(fen);
    (fen != 0).then(|| {
        format!("付方已申请撤回付款 {amount} 元，收方确认前仍计为已付，详见对账单的“{LINES_SHEET}”表。")
    })
}

const AREA_PAIR_COLUMNS: &[Column] = &[
    column("本方地区", "our place", ColumnType::Words, 14),
    column("对方地区", "their place", ColumnType::Words, 20),
    column("应付", "payable", ColumnType::Money, 16),
    column("应收", "receivable", ColumnType::Money, 16),
    column("净额", "net", ColumnType::Money, 16),
    column("其中：医疗机构", "net institutions", ColumnType::Money, 16),
    column("其中：零售药店", "net pharmacies", ColumnType::Money, 16),
    column("其中：居民医保费", "net resident premiums", ColumnType::Money, 16),
    column("其中：长护险费", "net care premiums", ColumnType::Money, 14),
    column("其中：其他", "net other", ColumnType::Money, 14),
    column("月份", "month", ColumnType::Id, 9),
    column("省份", "province", ColumnType::Id, 6),
    column("本方统筹区", "our area", ColumnType::Id, 9),
    column("对方统筹区", "their area", ColumnType::Id, 9),
];

/// Builds the sheet of pairs of areas, with the net amount of each use.
pub fn pairs(data: &StatementData, pairs: &[AreaPair]) -> Form {
    let mut rows = Vec::new();
    for pair in pairs {
        let areas = [pair.ours, pair.theirs];
        let mut row = areas.map(|area| text(words::area_seen_from(area, data.owner.province))).to_vec();
        row.extend(pair_sums(&[pair]));
        row.extend(statement_id_cells(data));
        row.extend(areas.map(|area| text(area.to_string())));
        rows.push(row);
    }

    let (inside, across): (Vec<&AreaPair>, Vec<&AreaPair>) = pairs.iter().partition(|pair| pair.is_inside());
    let total_row = |label: &'static str, pairs: &[&AreaPair]| {
        [vec![text(label), Cell::Blank], pair_sums(pairs)].concat()
    };
    let across_label = if data.owner.area.is_some() { "合计" } else { "跨省合计" };
    let mut totals = vec![total_row(across_label, &across)];
    if !inside.is_empty() {
        totals.push(total_row("省内合计", &inside));
    }

    let sheet = Sheet { name: "汇总", columns: AREA_PAIR_COLUMNS, rows };
    Form { totals, ..Form::new("跨省共济清算分地区汇总表", sheet) }
}

/// The payable, the receivable and the net amount of some pairs, and then the net amount of each use.
fn pair_sums(pairs: &[&AreaPair]) -> Vec<Cell> {
    let sum = |amount: &dyn Fn(&AreaPair) -> i128| Cell::Money(pairs.iter().map(|pair| amount(pair)).sum());
    let mut cells =
        vec![sum(&|pair| pair.payable.amount), sum(&|pair| pair.receivable.amount), sum(&AreaPair::net)];
    for index in 0..Use::ALL.len() {
        cells.push(sum(&|pair| pair.by_use[index]));
    }
    cells
}

/// The clearing lines, grouped by direction.
fn lines_by_direction(data: &StatementData, pairs: &[AreaPair]) -> BTreeMap<Direction, Vec<ClearingLine>> {
    let mut groups: BTreeMap<Direction, Vec<ClearingLine>> = BTreeMap::new();
    for line in pairs.iter().flat_map(|pair| [pair.payable.line, pair.receivable.line]).flatten() {
        groups.entry(data.owner.direction(line.payer, line.payee)).or_default().push(line);
    }
    groups
}

fn sum(lines: &[ClearingLine], amount: impl Fn(&ClearingLine) -> i128) -> Cell {
    Cell::Money(lines.iter().map(amount).sum())
}

fn total_label(direction: Direction) -> Cell {
    text(format!("{}合计", words::chinese_part(direction.word())))
}

/// Builds the sheet of clearing lines, where users mark each line as confirmed, disputed or paid.
pub fn lines(data: &StatementData, pairs: &[AreaPair]) -> Form {
    let groups = lines_by_direction(data, pairs);
    let amounts = |lines: &[ClearingLine]| {
        [sum(lines, |line| line.amount), sum(lines, |line| line.paid), sum(lines, ClearingLine::outstanding)]
    };
    let parts = |lines: &[ClearingLine]| {
        [
            sum(lines, ClearingLine::due_to_payee),
            sum(lines, ClearingLine::due_to_fund),
            sum(lines, |line| line.advanced),
        ]
    };
    let row = |line: &ClearingLine| {
        let confirmed = match (line.payer_confirmed, line.payee_confirmed) {
            (true, true) => words::CONFIRMED_LABEL,
            (true, false) => "付方已确认",
            (false, true) => "收方已确认",
            (false, false) => "未确认",
        };
        let mut row = vec![text(data.owner.direction(line.payer, line.payee).word())];
        row.extend(
            [line.payer, line.payee].map(|area| text(words::area_seen_from(area, data.owner.province))),
        );
        row.extend(amounts(std::slice::from_ref(line)));
        let disputes = if line.disputes == 0 { Cell::Blank } else { Cell::Count(line.disputes) };
        row.extend([text(confirmed), disputes, Cell::Blank, Cell::Blank]);
        row.extend(statement_id_cells(data));
        row.extend([text(line.payer.to_string()), text(line.payee.to_string()), Cell::Blank]);
        row.extend(parts(std::slice::from_ref(line)));
        row.push(data.disputes(line).map_or(Cell::Blank, |description| text(description.to_owned())));
        row.push(Cell::Money(line.recall));
        row
    };
    let total = |(direction, lines): (&Direction, &Vec<ClearingLine>)| {
        let mut row = vec![total_label(*direction), Cell::Blank, Cell::Blank];
        row.extend(amounts(lines));
        row.resize(LINES.iter().take_while(|column| column.en != "left to the payee").count(), Cell::Blank);
        row.extend(parts(lines));
        row.extend([Cell::Blank, sum(lines, |line| line.recall)]);
        row
    };
    let sheet =
        Sheet { name: LINES_SHEET, columns: LINES, rows: groups.values().flatten().map(row).collect() };
    Form {
        totals: groups.iter().map(total).collect(),
        hint: "未付金额中，预付金垫付的部分归还预付金，其余付给收方。部分付款先归还预付金。",
        printed: LINES.len(),
        hidden: &["disputes", "month", "province", "payer", "payee"],
        marks: &Mark::ALL,
        ..Form::new("跨省共济清算办理表", sheet)
    }
}

/// Builds the payment order: the amounts that both sides have confirmed, with one row and one mark per
/// province and direction.
pub fn order(data: &StatementData, pairs: &[AreaPair]) -> Form {
    let groups = lines_by_direction(data, pairs);
    let due = |lines: &[ClearingLine], amount: fn(&ClearingLine) -> i128| -> i128 {
        lines.iter().filter(|line| line.is_confirmed()).map(amount).sum()
    };
    let amounts = |direction: Direction, lines: &[ClearingLine]| {
        let mut cells = vec![
            Cell::Count(lines.len() as u64),
            sum(lines, |line| line.amount),
            sum(lines, |line| line.paid),
        ];
        cells.push(sum(lines, |line| if line.is_confirmed() { 0 } else { line.outstanding() }));
        // Leave these cells blank for receivables, so that nobody pays one by mistake.
        let pays = direction != Direction::Receivable;
        let parts = [ClearingLine::due_to_payee, ClearingLine::due_to_fund].map(|amount| due(lines, amount));
        cells.extend(parts.map(|fen| if pays { Cell::Money(fen) } else { Cell::Blank }));
        cells
    };
    let mut rows = Vec::new();
    let mut totals = Vec::new();
    for (direction, lines) in &groups {
        let mut by_province: BTreeMap<Province, Vec<ClearingLine>> = BTreeMap::new();
        for line in lines {
            by_province.entry(direction.counterparty(line.payer, line.payee)).or_default().push(*line);
        }
        for (other, lines) in by_province {
            let mut row = vec![text(direction.word()), text(words::full_province_name(other))];
            row.extend(amounts(*direction, &lines));
            row.extend([Cell::Blank, Cell::Blank]);
            row.extend(statement_id_cells(data));
            row.push(text(other.to_string()));
            rows.push(row);
        }
        totals.push([vec![total_label(*direction), Cell::Blank], amounts(*direction, lines)].concat());
    }
    let payable = groups.get(&Direction::Payable).map_or(&[][..], Vec::as_slice);
    let mut notes = vec![
        format!(
            "应付合计中付给收方（大写）：{}",
            yuan::format_in_words(due(payable, ClearingLine::due_to_payee))
        ),
        format!(
            "应付合计中归还预付金（大写）：{}",
            yuan::format_in_words(due(payable, ClearingLine::due_to_fund))
        ),
        "付给收方、归还预付金两栏只含双方已确认的清算项。“已付款”表示这两栏都已付清。".to_owned(),
        format!("“确认”适用于该行的全部清算项，但不含有异议的和已在“{LINES_SHEET}”表中另行标记的。"),
    ];
    notes.extend(data.closed.as_ref().and_then(|closed| recall_note(&closed.lines)));
    let sheet = Sheet { name: ORDER_SHEET, columns: PAYMENT_ORDER_COLUMNS, rows };
    Form {
        totals, notes, marks: &[Mark::Confirm, Mark::Pay], ..Form::new("跨省共济清算付款单", sheet)
    }
}

/// Turns the check page into a printable form.
pub fn check(page: Sheet) -> Form {
    Form::new("跨省共济清算核对表", Sheet { name: "核对", ..page })
}

/// The month and province cells, by which programs identify a row's statement.
fn statement_id_cells(data: &StatementData) -> [Cell; 2] {
    [text(data.month_label()), text(data.owner.province.to_string())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_amount_of_the_ledger_has_room() {
        let largest = i128::from(u64::MAX) * 1_000;
        for fen in [0, 1_234_567_890, -12_345_678_901, yuan::MAX_NUMERIC_FEN, -largest] {
            let rows = vec![vec![text("河南省"), Cell::Money(1), Cell::Money(fen)]];
            let totals = vec![vec![text("合计"), Cell::Money(fen), Cell::Money(1)]];
            let sheet = Sheet { name: "", columns: COVER_COLUMNS, rows };
            let form = Form { totals, ..Form::new("", sheet) };
            let min_width = yuan::format_grouped(fen).len() + 2;
            let widths = form.widths();
            assert!(widths[1..3].iter().all(|width| usize::from(*width) >= min_width), "{fen}: {widths:?}");
            assert_eq!(widths[3], COVER_COLUMNS[3].width, "other columns stay as they are");
        }
    }
}
