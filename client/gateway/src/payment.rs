//! What a payment of the ledger means for a settlement: its parts, and whether it still stands.

use client::v1::{Payment, RefundRecord, Settled};
use client::{Reason, Yuan};

/// The parts of a payment, in fen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Parts {
    /// `acct_pay`.
    pub own: i64,
    /// `acct_mulaid_pay`.
    pub aid: i64,
    /// `psn_cash_pay`.
    pub cash: i64,
    /// The reason for which the first relative was skipped. Unspecified if nobody was.
    pub skip_reason: Reason,
}

impl Parts {
    /// Explains to the patient why a relative has not paid, if cash is left to pay.
    pub fn notice(&self) -> Option<String> {
        let reason = self.skip_reason;
        if reason == Reason::Unspecified || self.cash <= 0 {
            return None;
        }
        Some(format!("有亲属未代付：{}[{}]", client::explain(reason).zh, reason as i32))
    }
}

impl From<&Settled> for Parts {
    fn from(settled: &Settled) -> Parts {
        let aid = settled.legs.iter().map(|leg| fen(&leg.amount)).sum();
        let skip_reason = settled.skipped.first().map(|skipped| skipped.reason()).unwrap_or_default();
        Parts { own: fen(&settled.own), aid, cash: fen(&settled.cash), skip_reason }
    }
}

impl From<&Payment> for Parts {
    fn from(payment: &Payment) -> Parts {
        let aid = payment.legs.iter().map(|leg| fen(&leg.amount)).sum();
        let own = payment.own.as_ref().map_or(0, |own| fen(&own.amount));
        let skip_reason = payment.skipped.first().map(|skipped| skipped.reason()).unwrap_or_default();
        Parts { own, aid, cash: fen(&payment.cash), skip_reason }
    }
}

/// An amount of the ledger in fen.
pub fn fen(amount: &str) -> i64 {
    amount.parse::<Yuan>().map_or(0, |amount| amount.fen().cast_signed())
}

/// True if a payment is not wholly refunded.
pub fn is_outstanding(payment: &Payment) -> bool {
    fen(&payment.refunded) < fen(&payment.amount)
}

/// True if the agency has taken back any part of a payment.
pub fn is_recovered(payment: &Payment) -> bool {
    payment.refunds.iter().any(|refund| refund.file.is_some() && !refund.undone)
}

/// True if the institution has refunded all that it could. A payment that only recoveries have emptied does
/// not count, because the till still has it.
pub fn is_returned_by_institution(payment: &Payment) -> bool {
    let is_own_refund = |refund: &RefundRecord| {
        refund.file.is_none() && !refund.undone && refund.undoes.is_empty() && fen(&refund.amount) > 0
    };
    !is_outstanding(payment)
        && (!is_recovered(payment)
            || payment.reversed
            || is_cancelled(payment)
            || payment.refunds.iter().any(is_own_refund))
}

/// True if a platform has confirmed a cancellation of a payment, which is not reversed.
pub fn has_confirmed_cancellation(payment: &Payment) -> bool {
    payment.cancellations.iter().any(|cancellation| cancellation.confirmed)
}

/// True if a platform has cancelled the settlement of a payment, or may have.
pub fn is_cancelled(payment: &Payment) -> bool {
    !payment.reversed
        && payment
            .cancellations
            .iter()
            .any(|cancellation| cancellation.confirmed || cancellation.unanswered > 0)
}
