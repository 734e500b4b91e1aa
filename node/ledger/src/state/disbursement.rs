//! What areas have paid their institutions (拨付, rules `disbursement-order` and `disbursement-result`).
//!
//! A *payment run* pays the institutions of an area for a closed month. Each of its rows is a *disbursement*.
//! The ledger keeps an account for each payee, to which a run adds the month's due, and from which it pays:
//!
//! ```text
//!                                          due      paid   unpaid
//! December's run, after a recovery     4505.50    125.50  4380.00
//! January's run, which has booked it  -4380.00      0.00     0.00
//! ```
//!
//! A month without a run never enters the account, and so counts as paid.

use super::{PaymentNo, State};
use crate::id::{Area, FileNumber, Position};
use crate::level;
use crate::money::Fen;
use crate::stamp::{Month, Stamp};
use core::iter::once;
use serde::{Deserialize, Serialize};

/// The latest month for which an area has had a payment run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunProgress {
    /// The month.
    pub month: Month,
    /// The institutions that have payments or refunds in it.
    pub payees: u32,
    /// Those of them whose accounts have the month.
    pub recorded: u32,
}

/// The account of an institution with an area. Amounts are in fen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayeeAccount {
    /// The dues of its months less what it was paid. Below zero, the institution owes money.
    pub unpaid: i128,
    /// The latest month that it has.
    pub month: Month,
    /// The due of that month.
    pub due: i128,
    /// The number of its disbursements.
    pub disbursements: u32,
    /// The case number of its last adjustment.
    pub adjusted: Option<FileNumber>,
}

/// A row of a payment run, or an adjustment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DisbursementRecord {
    /// The decision that has made it.
    pub position: Position,
    /// Ledger time of that decision.
    pub at: Stamp,
    /// The due that it has added to the account, in fen.
    pub due: i128,
    /// The amount.
    pub amount: Fen,
    /// What has become of it.
    pub state: DisbursementState,
    /// The case number of an adjustment.
    pub file: Option<FileNumber>,
}

/// The state of a disbursement.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DisbursementState {
    /// The bank has not answered. It counts as paid meanwhile.
    Ordered,
    /// The institution has the money.
    Paid,
    /// The transfer has failed, so the amount is unpaid again.
    Failed,
    /// The institution has paid the amount to the area.
    Repaid,
    /// It pays nothing, and only adds the month to the account.
    Empty,
}

impl DisbursementRecord {
    /// Its effect on [`PayeeAccount::unpaid`].
    pub(crate) fn change_of_unpaid(&self) -> i128 {
        let amount = i128::from(self.amount.get());
        match self.state {
            DisbursementState::Ordered | DisbursementState::Paid => self.due - amount,
            DisbursementState::Failed | DisbursementState::Empty => self.due,
            DisbursementState::Repaid => self.due + amount,
        }
    }
}

/// A revision that has changed how much recovered aid its bill still claims. It moves no money, but changes
/// the institution's monthly claim (rule `disbursement-claim`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waiver {
    /// The bill's last payment.
    pub payment: PaymentNo,
    /// Ledger time.
    pub at: Stamp,
    /// The recovered aid that the bill claimed before.
    pub from: Fen,
    /// The same afterwards.
    pub to: Fen,
}

/// Whether an area can have a payment run for a month.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunState {
    /// It can.
    Possible,
    /// The month is not closed.
    MonthOpen,
    /// The month was closed before the ledger had payment runs, so it may have been paid without a record.
    BeforeRuns,
    /// A later month has had a run.
    Superseded,
    /// The run of an earlier month lacks some of its payees, which would count as paid.
    EarlierIncomplete,
}

impl State {
    /// The areas that count as this one in a month, itself first.
    pub(crate) fn members_of(&self, pool: Area, month: Month) -> impl Iterator<Item = Area> {
        let merged = self.mergers.iter().map(|(area, _)| *area);
        once(pool)
            .chain(merged.filter(move |area| *area != pool && self.effective_area_in(*area, month) == pool))
    }

    /// The latest payment run that has covered an area: its own, or one of the pool that it has joined.
    pub fn last_run(&self, area: Area) -> Option<RunProgress> {
        let covering = |pool| {
            let progress = self.areas.get(pool)?.payment_run?;
            (self.effective_area_in(area, progress.month) == pool).then_some(progress)
        };
        self.pools_of(area).filter_map(covering).max_by_key(|progress| progress.month)
    }

    /// Whether an area can have a payment run for a month (rule `disbursement-months`).
    pub fn run_state(&self, area: Area, month: Month) -> RunState {
        let Some(period) = self.periods.get(month).filter(|period| period.closed.is_some()) else {
            return RunState::MonthOpen;
        };
        let activation = self.activation_of(level::PAYMENT_RUNS);
        let is_incomplete = |run: RunProgress| run.month < month && run.recorded < run.payees;
        if self.rule_level() < level::PAYMENT_RUNS
            || activation.is_some_and(|at| period.begun.index < at.index)
        {
            RunState::BeforeRuns
        } else if self.last_run(area).is_some_and(|run| run.month > month) {
            RunState::Superseded
        } else if self.members_of(area, month).filter_map(|area| self.last_run(area)).any(is_incomplete) {
            RunState::EarlierIncomplete
        } else {
            RunState::Possible
        }
    }
}
