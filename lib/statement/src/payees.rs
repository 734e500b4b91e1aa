//! The page of payees: what each area owes its institutions for a month, and the premiums that it has collected.

use crate::data::StatementData;
use crate::forms::Form;
use crate::words;
use ledger::query::movements::{Movement, MovementKind};
use ledger::state::Use;
use ledger::{Area, Institution, PaymentId, Position};
use spreadsheet::sheet::{Cell, Column, ColumnType, Sheet, column, text};
use spreadsheet::yuan;
use std::collections::{BTreeMap, BTreeSet};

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
    column("已扣追回", "recovered", ColumnType::Money, 14),
    column("追回文号", "cases", ColumnType::Id, 20),
];

/// The most case numbers that one cell lists.
const MAX_CASES: usize = 100;

/// An institution, or a kind of premium, in the area that was paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Payee {
    area: Area,
    premium: Option<Use>,
    institution: Option<Institution>,
}

/// Payments less refunds, in fen.
#[derive(Debug, Default)]
struct Total {
    /// The number of payments and refunds. Each may have several movements.
    rows: u64,
    /// The last transaction, and those of its payments that are counted.
    last: Option<(Position, BTreeSet<Option<PaymentId>>)>,
    aid: i128,
    /// The part from patients' own accounts that the ledger keeps.
    own: i128,
    cleared: i128,
    local: i128,
    /// The recoveries among the refunds, and their case numbers.
    recovered: i128,
    cases: BTreeSet<String>,
}

/// The totals of a month's movements for each payee.
#[derive(Debug, Default)]
pub struct Payees(BTreeMap<Payee, Total>);

/// The money to move between areas and their institutions, in fen. One institution's debt lowers no other's claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dues {
    pub to_pay: i128,
    /// The debts of the institutions that have refunded more than they were paid.
    pub to_collect: i128,
}

/// The cells from `rows` to `recovered`, for some payees together.
fn amounts<'a>(totals: impl Iterator<Item = &'a Total> + Clone) -> [Cell; 7] {
    let sum = |part: fn(&Total) -> i128| Cell::Money(totals.clone().map(part).sum());
    [
        Cell::Count(totals.clone().map(|total| total.rows).sum()),
        sum(|total| total.aid + total.own),
        sum(|total| total.aid),
        sum(|total| total.own),
        sum(|total| total.cleared),
        sum(|total| total.local),
        sum(|total| total.recovered),
    ]
}

fn cases(total: &Total) -> Cell {
    let more = (total.cases.len() > MAX_CASES).then_some("…");
    let listed: Vec<&str> = total.cases.iter().map(String::as_str).take(MAX_CASES).chain(more).collect();
    if listed.is_empty() { Cell::Blank } else { text(listed.join("；")) }
}

impl Payees {
    /// Counts a movement to one of the owner's areas. Money that only follows an account has no payee.
    pub fn add(&mut self, movement: &Movement) {
        let &Movement { kind, position, payee: area, institution, usage, .. } = movement;
        if kind == MovementKind::Portability {
            return;
        }
        let total = self
            .0
            .entry(Payee { area, premium: institution.is_none().then_some(usage), institution })
            .or_default();
        total.last.take_if(|(last, _)| *last != position);
        let (_, payments) = total.last.get_or_insert((position, BTreeSet::new()));
        total.rows += u64::from(payments.insert(movement.payment));

        let fen = i128::from(movement.fen);
        let kind_of_money = if movement.relation.is_some() { &mut total.aid } else { &mut total.own };
        *kind_of_money += fen;
        let source = if movement.is_local() { &mut total.local } else { &mut total.cleared };
        *source += fen;
        if let Some(file) = movement.file {
            total.recovered -= fen;
            total.cases.insert(file.as_str().to_owned());
        }
    }

    /// The totals of the institutions, without premiums.
    pub fn dues(&self) -> Dues {
        let totals = self.0.iter().filter(|(payee, _)| payee.premium.is_none());
        let dues = totals.map(|(_, total)| total.aid + total.own);
        Dues {
            to_pay: dues.clone().map(|fen| fen.max(0)).sum(),
            to_collect: dues.map(|fen| (-fen).max(0)).sum(),
        }
    }

    /// Builds the page. None if the nodes are too old for it.
    pub fn sheet(&self, data: &StatementData) -> Option<Sheet> {
        let rows = self.0.iter().map(|(payee, total)| {
            let mut row = vec![
                text(data.month_label()),
                text(payee.area.to_string()),
                payee.institution.map_or(Cell::Blank, |code| text(code.as_str().to_owned())),
                payee.premium.map_or(Cell::Blank, |premium| text(words::usage(premium))),
            ];
            row.extend(amounts([total].into_iter()));
            row.push(cases(total));
            row
        });
        data.has_local_movements.then(|| Sheet { name: "payees", columns: COLUMNS, rows: rows.collect() })
    }

    /// Builds the sheet that people sign, and by which they pay the institutions.
    pub fn form(&self, data: &StatementData) -> Option<Form> {
        let of_kind = |is_premium: bool| {
            self.0
                .iter()
                .filter(move |(payee, _)| payee.premium.is_some() == is_premium)
                .map(|(_, total)| total)
        };
        let total = |label: &'static str, is_premium: bool| {
            let mut row = vec![text(label), Cell::Blank, Cell::Blank, Cell::Blank];
            row.extend(amounts(of_kind(is_premium)));
            row.push(Cell::Blank);
            row
        };
        let Dues { to_pay, to_collect } = self.dues();
        let mut sum = format!("机构合计（大写）：{}", yuan::format_capitals(to_pay - to_collect));
        if to_collect > 0 {
            let [to_pay, to_collect] = [to_pay, to_collect].map(yuan::format_grouped);
            sum += &format!("；其中应拨付 {to_pay} 元，应向其他机构扣回 {to_collect} 元");
        }
        Some(Form {
            totals: vec![total("机构合计", false), total("保费合计", true)],
            notes: vec![
                sum,
                "医保平台直接调用账本的，共济支付已含在机构的月度申报中，本表仅供核对和扣除追回，不得再次拨付。".to_owned(),
                "金额为负的，退费多于结算，应从该机构的其他款项中扣回。".to_owned(),
            ],
            ..Form::new("定点机构拨付表", Sheet { name: "拨付", ..self.sheet(data)? })
        })
    }
}
