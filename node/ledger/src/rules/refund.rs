//! A payment is refunded, in part or in full (退费). `refunding` divides and books the refund.

use super::refunding::{RefundWindow, refund_payment};
use super::{RuleResult, TransactionType, debt, ensure, owns_hold_or_payment, retention};
use crate::command::{Caller, InsuranceStatus};
use crate::decision::{Event, Events, Refusal};
use crate::id::PaymentId;
use crate::level;
use crate::money::Fen;
use crate::state::{Payee, PaymentNo, State};
use serde::{Deserialize, Serialize};

/// Refunds a payment. The institution that was paid does this, or its successor, or the beneficiary for a
/// premium. From `level::PREMIUM_YEARS` on, the beneficiary may do so only before the year of the premium
/// begins (rule `premium-refund`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refund {
    /// The payment.
    pub payment: PaymentId,
    /// The amount of the personal share. None refunds all that is left.
    pub amount: Option<Fen>,
}

impl TransactionType for Refund {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Institution(_) | Caller::Person(_))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        owns_hold_or_payment(state, caller, self.payment.0)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        ensure(self.amount != Some(Fen::ZERO), Refusal::AmountZero)?;
        let payment = state.payments.find(self.payment).ok_or(Refusal::PaymentUnknown)?;
        if state.rule_level() >= level::PREMIUM_YEARS {
            ensure_insured_may_refund(state, payment)?;
        }

        // A refund first takes the cash, then lowers the area's debt for withdrawn recoveries, and only then
        // returns money to accounts.
        let record = &state.payments[payment];
        let beyond_cash =
            self.amount.map_or(Fen::MAX, |amount| amount.saturating_sub(record.unrefunded_cash()));
        let of_debt = state.debt_of(payment).min(beyond_cash);
        let rest = self.amount.map(|amount| amount.saturating_sub(of_debt));
        let mut events = Events::new();
        if of_debt.is_zero() || !rest.unwrap_or(record.unrefunded()).is_zero() {
            let refund = state.refunds.next_number();
            events.push(refund_payment(state, payment, rest, RefundWindow::Enforced)?);
            if self.amount.is_none()
                && state.rule_level() >= level::WITHDRAWALS
                && is_recovered(state, payment)
            {
                state.refunds[refund].whole = Some(());
            }
            retention::begin_for_request(state);
        }
        if !of_debt.is_zero() {
            events
                .push(Event::DebtSet { payment: self.payment, debt: debt::refund(state, payment, of_debt) });
        }
        Ok(events)
    }
}

fn is_recovered(state: &State, payment: PaymentNo) -> bool {
    state.standing_refunds(payment).any(|refund| state.refunds[refund].recovery.is_some())
}

/// Refuses to refund a premium if its year has begun or the insured person has died (rule `premium-refund`).
pub(super) fn ensure_insured_may_refund(state: &State, payment: PaymentNo) -> RuleResult<()> {
    let record = &state.payments[payment];
    let Payee::Premium(_, year) = record.payee else { return Ok(()) };
    let status = state.persons[state.owner(record.beneficiary)].status;
    ensure(status != InsuranceStatus::Deceased, Refusal::PersonDeceased)?;
    ensure(state.month.year < year, Refusal::RefundTooLate)
}
