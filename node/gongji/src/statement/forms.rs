//! The sheets of the workbook that people print, sign and mark.
//!
//! The first ten columns of a sheet are printed. The others are for programs.

use super::facts::{ClearingLine, Facts};
use super::summary::{Pair, amounts};
use super::words;
use crate::table::columns::LINES;
use crate::table::sheet::{Cell, Column, ColumnType, Sheet, column, text};
use crate::yuan;
use ledger::Province;
use ledger::state::Use;
use std::collections::BTreeSet;

/// The number of printed columns.
pub const PRINTED: usize = 10;

/// A sheet with its title and totals.
#[derive(Clone, Debug)]
pub struct Form {
    pub title: &'static str,
    /// Headings above those of the columns, and the number of columns below each.
    pub groups: &'static [(&'static str, u16)],
    /// The columns and the rows.
    pub sheet: Sheet,
    pub totals: Vec<Vec<Cell>>,
    /// Lines below the totals, such as the totals in capitals.
    pub notes: Vec<String>,
}

impl Form {
    /// The widths of the columns, in digits. Every amount has room, because a spreadsheet prints `###` in its
    /// place otherwise.
    pub fn widths(&self) -> Vec<u8> {
        let rows = || self.sheet.rows.iter().chain(&self.totals);
        let needed = |place: usize| {
            let amounts = rows().filter_map(|row| match row.get(place) {
                Some(Cell::Money(fen)) => Some(yuan::grouped(*fen).len()),
                _ => None,
            });
            amounts.max().map_or(0, |digits| digits + MARGINS)
        };
        let widths = self.sheet.columns.iter().enumerate();
        widths.map(|(place, column)| needed(place).max(usize::from(column.width)) as u8).collect() // some dozens
    }
}

/// The digits for which a column needs room beside an amount: a margin at each side, and bold letters.
const MARGINS: usize = 3;

/// The columns of the first sheet. [`GROUPS`] stand above them.
const COVER: &[Column] = &[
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
const GROUPS: &[(&str, u16)] = &[("对方省份", 1), ("应付", 4), ("应收", 4), ("净额", 1)];

/// Builds the first sheet, which has a row for each other province and is signed.
pub fn cover(facts: &Facts, pairs: &[Pair]) -> Form {
    let row = |name: String, inside: bool, of: &dyn Fn(Province) -> bool| {
        let pairs: Vec<&Pair> = pairs.iter().filter(|pair| of(pair.theirs.province())).collect();
        let [payable, receivable, net, ours @ .., a, b, c] =
            &amounts(&pairs, inside, facts.closed.is_some())[..]
        else {
            unreachable!("it has nine cells")
        };
        let mut row = vec![text(name), payable.clone()];
        row.extend_from_slice(ours);
        row.extend([receivable, a, b, c, net].map(Clone::clone));
        row
    };
    let mut others: BTreeSet<Province> = pairs.iter().map(|pair| pair.theirs.province()).collect();
    let inside = others.remove(&facts.province);
    let other_row =
        |other: &Province| row(words::full_province(*other), false, &|province| province == *other);
    let rows = others.iter().map(other_row).collect();
    let mut totals = vec![row("合计".into(), false, &|province| province != facts.province)];
    if inside {
        totals.push(row("另：省内各地区".into(), true, &|province| province == facts.province));
    }
    let sum = |side: fn(&Pair) -> i128| {
        yuan::capitals(pairs.iter().filter(|pair| !pair.is_inside()).map(side).sum())
    };
    let notes = vec![
        format!("应付合计（大写）：{}", sum(|pair| pair.payable.amount)),
        format!("应收合计（大写）：{}", sum(|pair| pair.receivable.amount)),
    ];
    let sheet = Sheet { name: "对账单", columns: COVER, rows };
    Form { title: "跨省共济清算对账单", groups: GROUPS, sheet, totals, notes }
}

/// The columns of the sheet of pairs.
const PAIRS: &[Column] = &[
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
pub fn pairs(facts: &Facts, pairs: &[Pair]) -> Form {
    let sums = |pairs: &[&Pair]| -> Vec<Cell> {
        let sum = |amount: &dyn Fn(&Pair) -> i128| Cell::Money(pairs.iter().map(|pair| amount(pair)).sum());
        let mut sums =
            vec![sum(&|pair| pair.payable.amount), sum(&|pair| pair.receivable.amount), sum(&Pair::net)];
        sums.extend((0..Use::ALL.len()).map(|place| sum(&move |pair| pair.by_use[place])));
        sums
    };
    let row = |pair: &Pair| {
        let mut row = [pair.ours, pair.theirs].map(|area| text(words::place(area, facts.province))).to_vec();
        row.extend(sums(&[pair]));
        row.extend(identity(facts));
        row.extend([pair.ours, pair.theirs].map(|area| text(area.to_string())));
        row
    };
    let total = |(name, inside): (&'static str, bool)| {
        let pairs: Vec<&Pair> = pairs.iter().filter(|pair| pair.is_inside() == inside).collect();
        let mut row = vec![text(name), Cell::Blank];
        row.extend(sums(&pairs));
        (!inside || !pairs.is_empty()).then_some(row)
    };
    let totals = [("跨省合计", false), ("省内合计", true)].into_iter().filter_map(total).collect();
    let sheet = Sheet { name: "汇总", columns: PAIRS, rows: pairs.iter().map(row).collect() };
    Form { title: "跨省共济清算分地区汇总表", groups: &[], sheet, totals, notes: Vec::new() }
}

/// Builds the sheet of clearing lines, where people mark what they have done with each.
pub fn lines(facts: &Facts, pairs: &[Pair]) -> Form {
    let of = |inside: bool, side: fn(&Pair) -> Option<ClearingLine>| -> Vec<ClearingLine> {
        pairs.iter().filter(|pair| pair.is_inside() == inside).filter_map(side).collect()
    };
    let (payable, receivable) = (|pair: &Pair| pair.payable.line, |pair: &Pair| pair.receivable.line);
    let inside = [of(true, payable), of(true, receivable)].concat();
    let groups =
        [("应付合计", of(false, payable)), ("应收合计", of(false, receivable)), ("省内合计", inside)];
    let amounts = |lines: &[ClearingLine]| {
        let sum = |amount: fn(&ClearingLine) -> i128| Cell::Money(lines.iter().map(amount).sum());
        [sum(|line| line.amount), sum(|line| line.paid), sum(|line| line.amount - line.paid)]
    };
    let row = |line: &ClearingLine| {
        let confirmed = match (line.payer_confirmed, line.payee_confirmed) {
            (true, true) => "双方已确认",
            (true, false) => "付方已确认",
            (false, true) => "收方已确认",
            (false, false) => "未确认",
        };
        let mut row = vec![text(words::direction(line.payer, line.payee, facts.province))];
        row.extend([line.payer, line.payee].map(|area| text(words::place(area, facts.province))));
        row.extend(amounts(std::slice::from_ref(line)));
        let disputes = if line.disputes == 0 { Cell::Blank } else { Cell::Count(line.disputes) };
        row.extend([text(confirmed), disputes, Cell::Blank, Cell::Blank]);
        row.extend(identity(facts));
        row.extend([line.payer, line.payee].map(|area| text(area.to_string())));
        row
    };
    let total = |(name, lines): &(&'static str, Vec<ClearingLine>)| {
        let mut row = vec![text(*name), Cell::Blank, Cell::Blank];
        row.extend(amounts(lines));
        (!lines.is_empty()).then_some(row)
    };
    let totals = groups.iter().filter_map(total).collect();
    let rows = groups.iter().flat_map(|(_, lines)| lines).map(row).collect();
    let sheet = Sheet { name: "清算", columns: LINES, rows };
    Form { title: "跨省共济清算办理表", groups: &[], sheet, totals, notes: Vec::new() }
}

/// Builds the sheet of checks from their page.
pub fn check(page: Sheet) -> Form {
    let sheet = Sheet { name: "核对", ..page };
    Form { title: "跨省共济清算核对表", groups: &[], sheet, totals: Vec::new(), notes: Vec::new() }
}

/// The month and the province, which every row has for programs.
fn identity(facts: &Facts) -> [Cell; 2] {
    [text(facts.mark()), text(facts.province.to_string())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_amount_of_the_ledger_has_room() {
        let largest = i128::from(u64::MAX) * 1_000;
        for fen in [0, 1_234_567_890, -12_345_678_901, yuan::NUMBER_MAX, -largest] {
            let rows = vec![vec![text("河南省"), Cell::Money(1), Cell::Money(fen)]];
            let totals = vec![vec![text("合计"), Cell::Money(fen), Cell::Money(1)]];
            let sheet = Sheet { name: "", columns: COVER, rows };
            let form = Form { title: "", groups: GROUPS, sheet, totals, notes: Vec::new() };
            let room = yuan::grouped(fen).len() + 2;
            let widths = form.widths();
            assert!(widths[1..3].iter().all(|width| usize::from(*width) >= room), "{fen}: {widths:?}");
            assert_eq!(widths[3], COVER[3].width, "other columns stay as they are");
        }
    }
}
