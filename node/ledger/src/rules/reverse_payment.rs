//! A payment is reversed by its reference (冲正), also after its request has been forgotten.

use super::refunding::RefundWindow;
use super::reverse::reverse_payment;
use super::{RuleResult, TransactionType, ensure};
use crate::command::Caller;
use crate::decision::{Event, Original, Refusal};
use crate::id::{Reference, RequestId};
use crate::limits::MAX_PAYMENTS_PER_REFERENCE;
use crate::state::{PaymentNo, State};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};

/// Refunds what is left of the institution's payment with this reference. If nothing is left, the answer
/// says so, and no money moves (rule `reversal-by-reference`).
///
/// It is refused if it might reach the wrong payment. So a repeated reversal does not reverse a later
/// payment with the same reference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReversePayment {
    /// The reference of the payment.
    pub reference: Reference,
}

impl TransactionType for ReversePayment {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Institution(_))
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let Caller::Institution(institution) = *caller else { return Err(Refusal::NotPermitted) };
        let payments = state.invoices.get((institution, self.reference));
        let payments: &[(PaymentNo, RequestId)] = payments.map_or(&[], |record| &record.payments);
        let last = *payments.last().ok_or(Refusal::ReferenceUnknown)?;

        // The reference must lead to one payment. A second unrefunded one is ambiguous. So is an unrefunded
        // one beside a reversed one, because this request may be a repetition of that reversal.
        let mut unrefunded =
            payments.iter().copied().filter(|(payment, _)| !state.payments[*payment].unrefunded().is_zero());
        let first = unrefunded.next();
        let second = unrefunded.next();
        let was_reversed = payments.iter().any(|(payment, _)| state.payments[*payment].reversed);
        let is_unambiguous = second.is_none() && !(first.is_some() && was_reversed);
        // A full list may lack older payments.
        ensure(is_unambiguous && payments.len() < MAX_PAYMENTS_PER_REFERENCE, Refusal::ReferenceAmbiguous)?;

        let (payment, request) = first.unwrap_or(last);
        let undone = reverse_payment(state, payment, RefundWindow::Enforced)?;
        let payment = state.payments.key(payment);

        // Mark the payment's request as reversed, so that a retry of it is told so. The position is compared
        // because that request may have been forgotten and its id reused.
        let first = state.requests.get((request, *caller)).filter(|first| first.position == payment.0);
        if let Some(mut first) = first.cloned() {
            first.reversed_by.get_or_insert_with(|| Box::new(state.position));
            state.requests.set((request, *caller), first);
        }
        let found = if undone.is_some() { Original::Undone } else { Original::NoEffect };
        Ok(undone.into_iter().chain([Event::PaymentReversed { payment, found }]).collect())
    }
}
