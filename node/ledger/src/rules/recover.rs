//! The payee's agency takes a payment back (追回).

use super::refunding::{Receiver, RefundWindow, refund_to};
use super::{RuleResult, Verb, ensure, insures_now, is_agency, retention};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, PaymentId};
use crate::level;
use crate::money::Fen;
use crate::state::{Payee, Recovery, State};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};

/// The area that was paid, or its province, refunds a payment of an institution or a premium. The institution
/// may be suspended or closed, and the policy's time limit for refunds does not apply (rules `correction-recovery` and
/// `premium-refund`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recover {
    /// The payment.
    pub payment: PaymentId,
    /// The amount of the personal share. None refunds all that is left.
    pub amount: Option<Fen>,
    /// The case number.
    pub file: FileNumber,
}

impl Verb for Recover {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        state
            .payments
            .get(self.payment)
            .map_or(state.is_in_future(self.payment.0), |paid| insures_now(state, caller, paid.area))
    }

    fn level(&self) -> u16 {
        level::RECOVERIES
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &Recover { payment: id, amount, file } = self;
        ensure(amount != Some(Fen::ZERO), Refusal::AmountZero)?;
        let payment = state.payments.find(id).ok_or(Refusal::PaymentUnknown)?;
        let refund = state.refunds.next_number();
        // From the quota, whoever has misused the money could spend it again.
        let receiver = match state.payments[payment].payee {
            Payee::Institution(..) if state.rule_level() >= level::RECOVERIES_STAND => Receiver::Balance,
            _ => Receiver::Quota,
        };
        let refunded = refund_to(state, payment, amount, RefundWindow::Ignored, receiver)?;
        retention::begin_for_request(state);
        state.refunds[refund].recovery = Some(Box::new(Recovery { by: *caller, file }));
        Ok([refunded, Event::Recovered { payment: id, file }].into_iter().collect())
    }
}
