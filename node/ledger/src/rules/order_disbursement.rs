//! An area orders one row of a payment run (rules `disbursement-order` and `disbursement-months`).

use super::{RuleResult, TransactionType, ensure, insures, is_payee_blocked};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::{Area, Institution};
use crate::level;
use crate::money::Fen;
use crate::stamp::Month;
use crate::state::{DisbursementRecord, DisbursementState, RunProgress, RunState, State};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Adds a closed month to an institution's account, unless that has it, and pays an amount from the account.
///
/// The sender takes the month's sums from its statement. The ledger would have to read every payment of the
/// month for them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderDisbursement {
    /// The payee.
    pub institution: Institution,
    /// The area that pays.
    pub area: Area,
    /// The month.
    pub month: Month,
    /// The next number among the area's disbursements to this institution, from 1.
    pub ordinal: u32,
    /// The sum of the month's payments to the institution.
    pub charged: Fen,
    /// The sum of the month's refunds and recoveries.
    pub refunded: Fen,
    /// The amount to pay. It may be zero.
    pub amount: Fen,
    /// The number of the area's institutions that have payments or refunds in the month.
    pub payees: u32,
}

impl TransactionType for OrderDisbursement {
    fn permits(&self, caller: &Caller) -> bool {
        insures(caller, self.area)
    }

    fn level(&self) -> u16 {
        level::PAYMENT_RUNS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &OrderDisbursement { institution, area, month, ordinal, charged, refunded, amount, payees } =
            self;
        let progress = state.areas.get(area).ok_or(Refusal::AreaUnknown)?.payment_run;
        ensure(state.effective_area_in(area, month) == area, Refusal::AreaMerged)?;
        ensure(institution.province() == Some(area.province()), Refusal::InstitutionDiffers)?;
        ensure(state.institutions.get(institution).is_some(), Refusal::InstitutionUnknown)?;
        match state.run_state(area, month) {
            RunState::Possible => {}
            RunState::MonthOpen => return Err(Refusal::PeriodOpen),
            _ => return Err(Refusal::RunOutOfOrder),
        }
        let mut account = state.payee_accounts.get((area, institution)).unwrap_or_default();
        ensure(account.disbursements.checked_add(1) == Some(ordinal), Refusal::DisbursementOutdated)?;

        let has_month = account.disbursements > 0 && account.month == month;
        let due = i128::from(charged.get()) - i128::from(refunded.get());
        let added = if has_month { due - account.due } else { due };
        // A pool takes over the accounts of the areas that have joined it.
        let joined = state.members_of(area, month).skip(1);
        let joined: Vec<_> = joined
            .filter_map(|area| Some((area, state.payee_accounts.get((area, institution))?.unpaid)))
            .collect();
        let unpaid = account.unpaid + added + joined.iter().map(|(_, unpaid)| unpaid).sum::<i128>();
        ensure(i128::from(amount.get()) <= unpaid.max(0), Refusal::DisbursementExceeded)?;
        ensure(amount.is_zero() || !is_payee_blocked(state, institution), Refusal::InstitutionSuspended)?;

        // From here on the order must succeed.
        for (joined, _) in joined {
            state.payee_accounts.get_or_default((joined, institution)).unpaid = 0;
        }
        account.unpaid = unpaid - i128::from(amount.get());
        account.month = month;
        account.due = due;
        account.disbursements = ordinal;
        state.payee_accounts.set((area, institution), account);

        let record = DisbursementRecord {
            position: state.position,
            at: state.now,
            due: added,
            amount,
            state: if amount.is_zero() { DisbursementState::Empty } else { DisbursementState::Ordered },
            file: None,
        };
        state.disbursements.set((area, month, institution, ordinal), record);

        let before =
            progress.filter(|progress| progress.month == month).map_or(0, |progress| progress.recorded);
        let is_new_payee = !has_month && !(charged.is_zero() && refunded.is_zero());
        let progress = RunProgress { month, payees, recorded: before + u32::from(is_new_payee) };
        state.areas.get_mut(area).expect("the area is registered").payment_run = Some(progress);
        Ok(Events::new())
    }
}
