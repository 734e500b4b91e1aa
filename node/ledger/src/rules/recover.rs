//! The payee's agency takes a payment back (追回).

use super::refunding::{RefundKind, RefundWindow, refund_with_kind};
use super::{RuleResult, TransactionType, ensure, insures_area_or_pool, is_agency, retention};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, PaymentId};
use crate::level;
use crate::money::Fen;
use crate::state::{Payee, PaymentRecord, Recovery, State};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};

/// The area that was paid, or its province, refunds a payment of an institution or a premium. The institution
/// may be suspended or closed, and the policy's time limit for refunds does not apply (rules
/// `correction-recovery` and `premium-refund`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recover {
    /// The payment.
    pub payment: PaymentId,
    /// The amount. None takes all that is left.
    pub amount: Option<Fen>,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for Recover {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        state
            .payments
            .get(self.payment)
            .map_or(state.is_in_future(self.payment.0), |paid| insures_area_or_pool(state, caller, paid.area))
    }

    fn level(&self) -> u16 {
        level::RECOVERIES
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &Recover { payment: id, amount, file } = self;
        ensure(amount != Some(Fen::ZERO), Refusal::AmountZero)?;
        let payment = state.payments.find(id).ok_or(Refusal::PaymentUnknown)?;
        let refund = state.refunds.next_number();
        let kind = kind(state, &state.payments[payment]);
        let refunded = refund_with_kind(state, payment, amount, RefundWindow::Ignored, kind)?;
        retention::begin_for_request(state);
        state.refunds[refund].recovery = Some(Box::new(Recovery { by: *caller, file, withdrawn: None }));
        Ok([refunded, Event::Recovered { payment: id, file }].into_iter().collect())
    }
}

/// Recovered money does not return to the quota, where whoever has misused it could spend it again. A premium
/// is refunded as usual.
pub(super) fn kind(state: &State, record: &PaymentRecord) -> RefundKind {
    match (record.payee, state.rule_level()) {
        (Payee::Institution(..), level::RECOVERIES_ARE_DEDUCTED..) => RefundKind::Recovery,
        (Payee::Institution(..), level::RECOVERIES_STAND..) => RefundKind::RecoveryWithCash,
        _ => RefundKind::Ordinary,
    }
}
