//! What each area has to pay its institutions for a month, and the premiums that it has collected.
//!
//! [`MonthTotals`] has the month's movements, and [`Standing`] what has happened since. [`Payees`] joins
//! them. The sheet, the desk's page and a payment run all take their amounts from it.

pub mod run;
mod sheet;
mod standing;
mod totals;

pub use standing::{Account, AreaRuns, Balance, Standing, payee_key};
pub use totals::{MonthTotals, Payee, Total};

use ledger::{Area, Month};
use proto::v1;
use std::collections::{BTreeMap, BTreeSet};

/// The payees of a month.
#[derive(Clone, Debug, Default)]
pub struct Payees {
    pub month: Month,
    pub rows: Vec<Row>,
    pub standing: Standing,
}

/// A payee with its figures.
#[derive(Clone, Debug)]
pub struct Row {
    pub payee: Payee,
    pub total: Total,
    pub account: Account,
    /// None for a premium, and in an area that can have no run for the month.
    pub balance: Option<Balance>,
}

impl Row {
    /// What earlier months have left unpaid, or below zero as a debt.
    pub fn carried(&self) -> Option<i128> {
        self.balance.map(|_| self.account.unpaid + self.account.paid)
    }
}

impl Payees {
    /// Lists the payees that have movements in the month, or anything else to show.
    pub fn new(month: Month, totals: MonthTotals, mut standing: Standing) -> Payees {
        let MonthTotals(mut totals) = totals;
        for (&(area, institution), account) in &standing.accounts {
            let has_balance =
                standing.balance((area, institution), 0).is_some_and(|it| it != Balance::default());
            if has_balance || account.paid != 0 || account.waived != 0 {
                totals.entry(Payee { area, premium: None, institution: Some(institution) }).or_default();
            }
        }
        let row = |(payee, total): (Payee, Total)| {
            let key = payee.institution.map(|institution| (payee.area, institution));
            Row {
                payee,
                account: key.map(|key| standing.account(key)).unwrap_or_default(),
                balance: key.and_then(|key| standing.balance(key, total.due())),
                total,
            }
        };
        let rows: Vec<Row> = totals.into_iter().map(row).collect();
        let paying: BTreeSet<Area> =
            rows.iter().filter(|row| row.payee.institution.is_some()).map(|row| row.payee.area).collect();
        standing.areas.retain(|area, _| paying.contains(area));
        Payees { month, rows, standing }
    }

    /// False if the month has institutions, and none of them can be in a payment run.
    pub fn allows_runs(&self) -> bool {
        let areas = &self.standing.areas;
        areas.is_empty() || areas.values().any(|runs| runs.state == v1::RunState::Possible)
    }

    /// The rows of institutions.
    pub fn institutions(&self) -> impl Iterator<Item = &Row> + Clone {
        self.rows.iter().filter(|row| row.payee.institution.is_some())
    }

    /// The sums of all balances. One institution's debt never lowers what another one gets.
    pub fn balance(&self) -> Balance {
        let add = |sum: Balance, one: Balance| Balance {
            to_pay: sum.to_pay + one.to_pay,
            held: sum.held + one.held,
            debt: sum.debt + one.debt,
        };
        self.rows.iter().filter_map(|row| row.balance).fold(Balance::default(), add)
    }

    /// The rows of the next payment run: the institutions that have something to get, and those whose
    /// accounts lack the month.
    pub fn orders(&self) -> Vec<v1::OrderDisbursement> {
        let mut payees: BTreeMap<Area, u32> = BTreeMap::new();
        for row in self.institutions().filter(|row| row.total.rows > 0) {
            *payees.entry(row.payee.area).or_default() += 1;
        }
        let order = |row: &Row| {
            let to_pay = row.balance?.to_pay;
            (to_pay > 0 || row.total.rows > 0 && !row.account.has_month).then_some(v1::OrderDisbursement {
                institution: row.payee.institution?.as_str().to_owned(),
                area: row.payee.area.to_string(),
                month: wire::format_month(self.month),
                ordinal: row.account.ordinal + 1,
                charged: wire::format_signed_yuan(row.total.charged),
                refunded: wire::format_signed_yuan(row.total.refunded),
                amount: wire::format_signed_yuan(to_pay),
                payees: payees.get(&row.payee.area).copied().unwrap_or(0),
            })
        };
        self.rows.iter().filter_map(order).collect()
    }
}
