//! The page of payees: what each area owes its institutions for a month, and the premiums that it has
//! collected.

use crate::data::{Span, StatementData};
use crate::forms::Form;
use crate::words;
use ledger::query::movements::{Movement, MovementKind};
use ledger::state::Use;
use ledger::{Area, Institution, PaymentId, Position};
use spreadsheet::sheet::{Cell, Column, ColumnType, Sheet, column, text};
use spreadsheet::yuan;
use std::collections::{BTreeMap, BTreeSet};

const COLUMNS: [Column; 15] = [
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
    column("此后追回", "recovered since", ColumnType::Money, 14),
    column("暂停结算文号", "suspended", ColumnType::Id, 20),
    column("其中：撤回追回", "debt", ColumnType::Money, 16),
];

/// The columns of the printed form, from which institutions are paid.
const FORM_COLUMNS: [Column; 15] = {
    let mut columns = COLUMNS;
    reorder_for_form(&mut columns);
    columns
};

/// Moves the last three cells of a row, which are warnings, next to the amount due.
const fn reorder_for_form<T>(row: &mut [T]) {
    row.split_at_mut(6).1.rotate_right(3);
}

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
#[derive(Clone, Debug, Default)]
struct Total {
    /// The number of payments and refunds. Each may have several movements.
    rows: u64,
    /// The latest transaction, and its payments that `rows` has already counted.
    last: Option<(Position, BTreeSet<Option<PaymentId>>)>,
    aid: i128,
    /// The part from patients' own accounts that the ledger keeps.
    own: i128,
    /// The change of the area's debt for withdrawn recoveries. No account pays it.
    debt: i128,
    cleared: i128,
    local: i128,
    /// The recoveries among the refunds, and their case numbers.
    recovered: i128,
    cases: BTreeSet<String>,
    /// The amount of this month's payments that was recovered in later months, and is deducted there.
    recovered_since: i128,
    /// The case number of the institution's suspension.
    suspension: Option<String>,
}

impl Total {
    fn due(&self) -> i128 {
        self.aid + self.own + self.debt
    }
}

impl Payee {
    fn of(&Movement { payee: area, institution, usage, .. }: &Movement) -> Payee {
        Payee { area, premium: institution.is_none().then_some(usage), institution }
    }
}

/// The totals of a month's movements for each payee.
#[derive(Clone, Debug, Default)]
pub struct Payees {
    totals: BTreeMap<Payee, Total>,
    /// The first and the last payment of the month.
    payments: Option<Span<Position>>,
}

/// An institution to review before paying it, because it is suspended or has later recoveries. Amounts are in
/// fen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    pub institution: Institution,
    pub due: i128,
    pub recovered_since: i128,
    /// The case number of its suspension.
    pub suspension: Option<String>,
}

/// What areas must pay to and collect from their institutions, in fen. Different institutions are not netted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dues {
    pub to_pay: i128,
    /// The debts of the institutions that have refunded more than they were paid.
    pub to_collect: i128,
}

/// The columns from `rows` to `recovered`, summed over `totals`.
fn amount_cells<'a>(totals: impl Iterator<Item = &'a Total> + Clone) -> [Cell; 7] {
    let sum = |part: fn(&Total) -> i128| Cell::Money(totals.clone().map(part).sum());
    [
        Cell::Count(totals.clone().map(|total| total.rows).sum()),
        sum(Total::due),
        sum(|total| total.aid),
        sum(|total| total.own),
        sum(|total| total.cleared),
        sum(|total| total.local),
        sum(|total| total.recovered),
    ]
}

fn case_numbers_cell(total: &Total) -> Cell {
    let more = (total.cases.len() > MAX_CASES).then_some("…");
    let listed: Vec<&str> = total.cases.iter().map(String::as_str).take(MAX_CASES).chain(more).collect();
    if listed.is_empty() { Cell::Blank } else { text(listed.join("；")) }
}

impl Payees {
    /// Adds a movement to one of the owner's areas. Balances that move with a person's insurance have no
    /// payee, and are skipped.
    pub fn add(&mut self, movement: &Movement) {
        let &Movement { kind, position, .. } = movement;
        if kind == MovementKind::Portability {
            return;
        }
        if kind == MovementKind::Payment {
            self.payments = Some(self.payments.unwrap_or(Span::of(position)).including(position));
        }
        let total = self.totals.entry(Payee::of(movement)).or_default();
        total.last.take_if(|(last, _)| *last != position);
        let (_, payments) = total.last.get_or_insert((position, BTreeSet::new()));
        total.rows += u64::from(payments.insert(movement.payment));

        let fen = i128::from(movement.fen);
        if kind == MovementKind::Debt {
            total.debt += fen;
            total.cases.extend(movement.file.map(|file| file.as_str().to_owned()));
            return;
        }
        let kind_of_money = if movement.relation.is_some() { &mut total.aid } else { &mut total.own };
        *kind_of_money += fen;
        let source = if movement.is_local() { &mut total.local } else { &mut total.cleared };
        *source += fen;
        if let Some(file) = movement.file {
            total.recovered -= fen;
            total.cases.insert(file.as_str().to_owned());
        }
    }

    /// Adds a later month's movement if it recovers a payment of this month, or reverses or withdraws such a
    /// recovery.
    pub(crate) fn add_later_recovery(&mut self, movement: &Movement) {
        let (Some(span), Some(PaymentId(payment))) = (self.payments, movement.payment) else { return };
        if movement.file.is_none() || span.including(payment) != span {
            return;
        }
        // If areas have merged since, the later movement names a different area.
        let named = Payee::of(movement);
        let is_same =
            |payee: &&Payee| (payee.institution, payee.premium) == (named.institution, named.premium);
        let known = self.totals.get_key_value(&named).map(|(payee, _)| payee);
        if let Some(&payee) = known.or_else(|| self.totals.keys().find(is_same)) {
            self.totals.entry(payee).or_default().recovered_since -= i128::from(movement.fen);
        }
    }

    /// Records the case number of each suspension. The map's keys are institution codes.
    pub(crate) fn record_suspensions(&mut self, suspensions: &BTreeMap<String, String>) {
        for (payee, total) in &mut self.totals {
            total.suspension = payee.institution.and_then(|code| suspensions.get(code.as_str()).cloned());
        }
    }

    /// The institutions that are suspended, or whose payments of the month were recovered since.
    pub fn warnings(&self) -> Vec<Warning> {
        let warned =
            self.totals.iter().filter(|(_, total)| total.recovered_since != 0 || total.suspension.is_some());
        let warning = |(payee, total): (&Payee, &Total)| {
            Some(Warning {
                institution: payee.institution?,
                due: total.due(),
                recovered_since: total.recovered_since,
                suspension: total.suspension.clone(),
            })
        };
        warned.filter_map(warning).collect()
    }

    /// The totals of the institutions, without premiums.
    pub fn dues(&self) -> Dues {
        let totals = self.totals.iter().filter(|(payee, _)| payee.premium.is_none());
        let dues = totals.map(|(_, total)| total.due());
        Dues {
            to_pay: dues.clone().map(|fen| fen.max(0)).sum(),
            to_collect: dues.map(|fen| (-fen).max(0)).sum(),
        }
    }

    /// Builds the page. None if the nodes are too old for it.
    pub(crate) fn sheet(&self, data: &StatementData) -> Option<Sheet> {
        let rows = self.totals.iter().map(|(payee, total)| {
            let mut row = vec![
                text(data.month_label()),
                text(payee.area.to_string()),
                payee.institution.map_or(Cell::Blank, |code| text(code.as_str().to_owned())),
                payee.premium.map_or(Cell::Blank, |premium| text(words::usage(premium))),
            ];
            row.extend(amount_cells([total].into_iter()));
            row.extend([case_numbers_cell(total), Cell::Money(total.recovered_since)]);
            row.extend([total.suspension.clone().map_or(Cell::Blank, text), Cell::Money(total.debt)]);
            row
        });
        data.has_local_movements.then(|| Sheet { name: "payees", columns: &COLUMNS, rows: rows.collect() })
    }

    /// Builds the sheet that people sign, and by which they pay the institutions.
    pub(crate) fn form(&self, data: &StatementData) -> Option<Form> {
        let of_kind = |is_premium: bool| {
            self.totals
                .iter()
                .filter(move |(payee, _)| payee.premium.is_some() == is_premium)
                .map(|(_, total)| total)
        };
        let total = |label: &'static str, is_premium: bool| {
            let mut row = vec![text(label), Cell::Blank, Cell::Blank, Cell::Blank];
            row.extend(amount_cells(of_kind(is_premium)));
            let recovered_since = of_kind(is_premium).map(|total| total.recovered_since).sum();
            let debt = of_kind(is_premium).map(|total| total.debt).sum();
            row.extend([Cell::Blank, Cell::Money(recovered_since), Cell::Blank, Cell::Money(debt)]);
            reorder_for_form(&mut row);
            row
        };
        let Dues { to_pay, to_collect } = self.dues();
        let mut sum = format!("机构合计（大写）：{}", yuan::format_in_words(to_pay - to_collect));
        if to_collect > 0 {
            let [to_pay, to_collect] = [to_pay, to_collect].map(yuan::format_grouped);
            sum += &format!("；其中应拨付 {to_pay} 元，应向其他机构扣回 {to_collect} 元");
        }
        let mut rows = self.sheet(data)?.rows;
        rows.iter_mut().for_each(|row| reorder_for_form(row));
        Some(Form {
            printed: 13,
            totals: vec![total("机构合计", false), total("保费合计", true)],
            notes: vec![
                sum,
                "医保平台直接调用账本的，共济支付已含在机构的月度申报中，本表仅供核对和扣除追回，不得再次拨付。".to_owned(),
                "金额为负的，退费多于结算，应从该机构的其他款项中扣回。".to_owned(),
                "“此后追回”是本月结算在以后月份被追回的金额，仍含在应拨付中，由以后月份扣回；暂不拨付的，届时相抵。".to_owned(),
                "“撤回追回”是追回被撤回、而款项已无法从个人账户重新扣取的部分，由统筹区支付，不在机构的月度申报中。".to_owned(),
                "有“暂停结算文号”的机构现已被暂停联网结算，拨付前请先核实。".to_owned(),
            ],
            ..Form::new("定点机构拨付表", Sheet { name: "拨付", columns: &FORM_COLUMNS, rows })
        })
    }
}
