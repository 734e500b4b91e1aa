//! Lays the payees out as a csv page, and as the sheet that finance signs.

use super::{AreaRuns, Balance, Payees, Row};
use crate::forms::Form;
use crate::words;
use ledger::Area;
use proto::v1::RunState;
use spreadsheet::sheet::{Cell, Column, ColumnType, Sheet, column, text};
use spreadsheet::yuan;

const MONTH: Column = column("月份", "month", ColumnType::Id, 9);
const AREA: Column = column("统筹区", "area", ColumnType::Id, 9);
const AREA_NAME: Column = column("统筹区名称", "area name", ColumnType::Words, 12);
const INSTITUTION: Column = column("机构编码", "institution", ColumnType::Id, 15);
const NAME: Column = column("机构名称", "name", ColumnType::Typed, 32);
const PREMIUM: Column = column("保费", "premium", ColumnType::Words, 14);
const ROWS: Column = column("笔数", "rows", ColumnType::Count, 9);
const DUE: Column = money("应拨付", "due");
const AID: Column = money("其中：共济支付", "aid");
const OWN: Column = money("其中：本人账户", "own");
const WITHDRAWN: Column = money("其中：撤回追回", "debt");
const CLEARED: Column = money("来源：清算", "cleared");
const LOCAL: Column = money("来源：本地账户", "local");
const RECOVERED: Column = money("已扣追回", "recovered");
const CASES: Column = column("追回文号", "cases", ColumnType::Id, 20);
const WAIVED: Column = money("追回后不再申报", "no longer claimed");
const CARRIED: Column = money("上期结转", "carried");
const REDUCED: Column = money("此后核减", "reduced since");
const RECOVERED_SINCE: Column = money("此后追回", "recovered since");
const PAID: Column = money("已拨付", "paid");
const TO_PAY: Column = money("本次应付", "to pay");
const HELD: Column = money("暂缓支付", "held");
const OWES: Column = money("机构欠款", "owes");
const SUSPENDED: Column = column("暂停结算文号", "suspended", ColumnType::Id, 20);

const fn money(zh: &'static str, en: &'static str) -> Column {
    column(zh, en, ColumnType::Money, 15)
}

/// The columns of the csv page. Programs may find them by their position, so new ones come last.
#[rustfmt::skip]
const COLUMNS: &[Column] = &[
    MONTH, AREA, INSTITUTION, PREMIUM, ROWS, DUE, AID, OWN, CLEARED, LOCAL, RECOVERED, CASES, RECOVERED_SINCE,
    SUSPENDED, WITHDRAWN, WAIVED, CARRIED, REDUCED, PAID, TO_PAY, HELD, OWES, AREA_NAME, NAME,
];

/// The columns of the form. The first line is printed, and reads as a calculation.
#[rustfmt::skip]
const FORM_COLUMNS: &[Column] = &[
    AREA_NAME, NAME, INSTITUTION, Column { zh: "本月发生额", ..DUE }, CARRIED, REDUCED, PAID, TO_PAY, HELD, OWES,
    MONTH, AREA, PREMIUM, ROWS, AID, OWN, WITHDRAWN, CLEARED, LOCAL, RECOVERED, WAIVED, CASES, RECOVERED_SINCE,
    SUSPENDED,
];

/// The most case numbers that one cell lists.
const MAX_CASES: usize = 100;

impl Row {
    /// Its amount in a column of money.
    fn amount(&self, column: &Column) -> Option<i128> {
        let Row { total, account, balance, .. } = self;
        match column.en {
            "due" => Some(total.due()),
            "aid" => Some(total.aid),
            "own" => Some(total.own),
            "debt" => Some(total.withdrawn),
            "cleared" => Some(total.cleared),
            "local" => Some(total.local),
            "recovered" => Some(total.recovered),
            "no longer claimed" => Some(account.waived),
            "carried" => self.carried(),
            "reduced since" => Some(account.reduced),
            "recovered since" => Some(account.recovered_since),
            "paid" => Some(account.paid),
            "to pay" => balance.map(|balance| balance.to_pay),
            "held" => balance.map(|balance| balance.held),
            "owes" => balance.map(|balance| balance.debt),
            _ => None,
        }
    }

    fn case_numbers(&self) -> Option<String> {
        let cases = &self.total.cases;
        let more = (cases.len() > MAX_CASES).then_some("…");
        let listed: Vec<&str> = cases.iter().map(String::as_str).take(MAX_CASES).chain(more).collect();
        (!listed.is_empty()).then(|| listed.join("；"))
    }
}

/// The row of totals for some rows.
fn total_row<'a>(label: &'static str, rows: impl Iterator<Item = &'a Row> + Clone) -> Vec<Cell> {
    let sum = |column: &Column| match column.kind {
        ColumnType::Count => Cell::Count(rows.clone().map(|row| row.total.rows).sum()),
        _ => rows
            .clone()
            .filter_map(|row| row.amount(column))
            .reduce(|a, b| a + b)
            .map_or(Cell::Blank, Cell::Money),
    };
    [text(label)].into_iter().chain(FORM_COLUMNS[1..].iter().map(sum)).collect()
}

impl Payees {
    fn cell(&self, row: &Row, column: &Column) -> Cell {
        let payee = row.payee;
        let premium = payee.premium.map(words::usage);
        let words = match column.en {
            "rows" => return Cell::Count(row.total.rows),
            "month" => Some(wire::format_month(self.month)),
            "area" => Some(payee.area.to_string()),
            "area name" => Some(words::full_area_name(payee.area)),
            "institution" => payee.institution.map(wire::format_institution),
            "name" => match payee.institution {
                Some(code) => {
                    Some(self.standing.name(code.as_str()).to_owned()).filter(|name| !name.is_empty())
                }
                None => premium.map(|premium| words::chinese_part(premium).to_owned()),
            },
            "premium" => premium.map(str::to_owned),
            "cases" => row.case_numbers(),
            "suspended" => {
                payee.institution.and_then(|code| self.standing.suspension(code)).map(str::to_owned)
            }
            _ => return row.amount(column).map_or(Cell::Blank, Cell::Money),
        };
        words.map_or(Cell::Blank, text)
    }

    fn table(&self, name: &'static str, columns: &'static [Column]) -> Sheet {
        let cells = |row| columns.iter().map(|column| self.cell(row, column)).collect();
        Sheet { name, columns, rows: self.rows.iter().map(cells).collect() }
    }

    /// Builds the csv page.
    pub(crate) fn sheet(&self) -> Sheet {
        self.table("payees", COLUMNS)
    }

    /// Builds the sheet that people sign.
    pub(crate) fn form(&self) -> Form {
        let premiums = self.rows.iter().filter(|row| row.payee.premium.is_some());
        let mut notes = Vec::new();
        if self.allows_runs() {
            notes.extend(self.notes_for_a_run());
        }
        notes.extend(
            self.standing.areas.iter().filter_map(|(area, runs)| self.note_without_run(*area, *runs)),
        );
        notes.push("医保平台直接调用账本的，共济支付已含在机构的月度申报中，不得重复支付。".to_owned());
        Form {
            totals: vec![total_row("机构合计", self.institutions()), total_row("保费合计", premiums)],
            notes,
            ..Form::new("定点机构拨付表", self.table("拨付", FORM_COLUMNS))
        }
    }

    fn notes_for_a_run(&self) -> [String; 3] {
        let Balance { to_pay, held, debt } = self.balance();
        let mut sum = format!("本次应付合计（大写）：{}", yuan::format_in_words(to_pay));
        for (what, fen) in [("暂缓支付", held), ("机构欠款", debt)].into_iter().filter(|(_, fen)| *fen > 0)
        {
            sum += &format!("；另有{what} {} 元", yuan::format_grouped(fen));
        }
        [
            sum,
            "本次应付＝本月发生额＋上期结转－此后核减－已拨付。暂停结算的机构暂缓支付。结果为负的，先以此后调增和撤回追回的金额抵销，其余为欠款，从以后的应付中扣回。".to_owned(),
            "“本次应付”须在经办台发起拨付，按复核通过的拨付清单支付。首次发起拨付之前的月份，视为已按“本月发生额”结清。".to_owned(),
        ]
    }

    /// Says why the institutions of an area have no amount to pay.
    fn note_without_run(&self, area: Area, runs: AreaRuns) -> Option<String> {
        let dues = self.institutions().filter(|row| row.payee.area == area).map(|row| row.total.due());
        let other = runs.other_month.map(wire::format_month).unwrap_or_default();
        let why = match runs.state {
            RunState::BeforeRuns => {
                let to_pay = yuan::format_in_words(dues.map(|due| due.max(0)).sum());
                format!("本月不登记拨付，按“本月发生额”支付，合计（大写）：{to_pay}；负数应向该机构扣回")
            }
            RunState::Superseded => format!("已发起 {other} 的拨付，本表仅供核对，不得据以支付"),
            RunState::EarlierIncomplete => format!("须先完成 {other} 的拨付，本表不得据以支付"),
            RunState::Possible | RunState::MonthOpen | RunState::Unspecified => return None,
        };
        Some(format!("{}：{why}。", words::full_area_name(area)))
    }
}
