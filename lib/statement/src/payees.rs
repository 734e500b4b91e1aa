//! The page of payees: what each area owes its institutions for a month, and the premiums that it has collected.

use crate::data::{Payee, PayeeTotal, StatementData};
use crate::details::MovementTotals;
use crate::forms::Form;
use crate::words;
use spreadsheet::sheet::{Cell, Column, ColumnType, Sheet, column, text};
use spreadsheet::yuan;

const COLUMNS: &[Column] = &[
    column("月份", "month", ColumnType::Id, 9),
    column("统筹区", "area", ColumnType::Id, 9),
    column("机构编码", "institution", ColumnType::Id, 15),
    column("保费", "premium", ColumnType::Words, 14),
    column("笔数", "rows", ColumnType::Count, 9),
    column("应拨付", "due", ColumnType::Money, 16),
    column("其中：共济支付", "aid", ColumnType::Money, 16),
    column("其中：本人账户", "own", ColumnType::Money, 16),
    column("来源：清算", "cleared", ColumnType::Money, 16),
    column("来源：本地账户", "local", ColumnType::Money, 16),
];

/// The cells from `rows` on, for some payees together.
fn amounts<'a>(
    payees: impl Iterator<Item = (&'a Payee, &'a PayeeTotal)>,
    movements: &MovementTotals,
) -> [Cell; 6] {
    let mut sum = PayeeTotal::default();
    let mut cleared = 0;
    for (payee, total) in payees {
        sum.add(*total);
        cleared += movements.payees.get(payee).unwrap_or(&0);
    }
    [
        Cell::Count(sum.rows),
        Cell::Money(sum.due()),
        Cell::Money(sum.aid),
        Cell::Money(sum.own),
        Cell::Money(cleared),
        Cell::Money(sum.due() - cleared),
    ]
}

/// Builds the page. None if the nodes are too old for it.
pub fn sheet(data: &StatementData, movements: &MovementTotals) -> Option<Sheet> {
    let rows = data.payees.as_ref()?.iter().map(|(payee, total)| {
        let mut row = vec![
            text(data.month_label()),
            text(payee.area.to_string()),
            payee.institution.map_or(Cell::Blank, |code| text(code.as_str().to_owned())),
            payee.premium.map_or(Cell::Blank, |premium| text(words::usage(premium))),
        ];
        row.extend(amounts([(payee, total)].into_iter(), movements));
        row
    });
    Some(Sheet { name: "payees", columns: COLUMNS, rows: rows.collect() })
}

/// Builds the sheet that people sign, and by which they pay the institutions.
pub fn form(data: &StatementData, movements: &MovementTotals) -> Option<Form> {
    let payees = data.payees.as_ref()?;
    let of_kind =
        |is_premium: bool| payees.iter().filter(move |(payee, _)| payee.premium.is_some() == is_premium);
    let total = |label: &'static str, is_premium: bool| {
        let mut row = vec![text(label), Cell::Blank, Cell::Blank, Cell::Blank];
        row.extend(amounts(of_kind(is_premium), movements));
        row
    };
    let due = of_kind(false).map(|(_, total)| total.due()).sum();
    Some(Form {
        totals: vec![total("机构合计", false), total("保费合计", true)],
        notes: vec![
            format!("机构合计（大写）：{}", yuan::format_capitals(due)),
            "医保平台直接调用账本的，共济支付已含在机构的月度申报中，本表仅供核对，不得再次拨付。".to_owned(),
            "金额为负的，退费多于结算，应从该机构的其他款项中扣回。".to_owned(),
        ],
        ..Form::new("定点机构拨付表", Sheet { name: "拨付", ..sheet(data, movements)? })
    })
}
