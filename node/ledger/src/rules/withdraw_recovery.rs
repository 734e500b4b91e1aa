//! The payee's agency withdraws a recovery, as after an appeal (rule `correction-withdrawal`).

use super::undo_refund::{UndoReason, undo_refund};
use super::{RuleResult, TransactionType, debt, ensure, insures_area_or_pool, is_agency};
use crate::command::Caller;
use crate::decision::{Event, Events, Refusal};
use crate::id::{FileNumber, PaymentId, RefundId};
use crate::level;
use crate::state::{Payee, State};
use serde::{Deserialize, Serialize};

/// The area that was paid, or its province, withdraws a recovery of any age. That reverses it if the money
/// can still be taken. Otherwise the donors keep the money, and the area owes it to the institution. A
/// premium is billed anew instead.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WithdrawRecovery {
    /// The refund that the recovery has made.
    pub recovery: RefundId,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for WithdrawRecovery {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        // An area that sends its payment's id by mistake is told that it is no recovery.
        let paid = state.refunds.get(self.recovery).map(|refund| &state.payments[refund.payment]);
        let paid = paid.or_else(|| state.payments.get(PaymentId(self.recovery.0)));
        paid.map_or(state.is_in_future(self.recovery.0), |paid| {
            insures_area_or_pool(state, caller, paid.area)
        })
    }

    fn level(&self) -> u16 {
        level::WITHDRAWALS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let number = state.refunds.find(self.recovery).ok_or(Refusal::RecoveryUnknown)?;
        let refund = &state.refunds[number];
        let recovery = *refund.recovery.as_deref().ok_or(Refusal::RecoveryUnknown)?;
        ensure(!refund.undone && recovery.withdrawn.is_none(), Refusal::StatusUnchanged)?;
        let payment = refund.payment;
        let last = state.latest_replacement(payment);

        // `undo_refund` changes nothing if it refuses.
        let undone = match state.is_taken_back(payment) {
            true => Err(Refusal::ReversalImpossible),
            false => undo_refund(state, caller, number, UndoReason::Withdrawal),
        };
        let mut events = match (undone, state.payments[payment].payee) {
            (Ok(events), _) => events,
            (Err(refusal), Payee::Premium(..)) => return Err(refusal),
            (Err(_), Payee::Institution(..)) => {
                debt::add(state, last, number, self.file);
                Events::new()
            }
        };

        if let Some(recovery) = &mut state.refunds[number].recovery {
            recovery.withdrawn = Some(self.file);
        }
        events.push(Event::DebtSet { payment: state.payments.key(last), debt: debt::update(state, last) });
        Ok(events)
    }
}
