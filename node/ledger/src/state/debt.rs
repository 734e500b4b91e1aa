//! What areas owe institutions for recoveries that they have withdrawn, and could not reverse (rule
//! `correction-withdrawal`).

use super::{PaymentNo, State};
use crate::id::FileNumber;
use crate::money::Fen;
use crate::stamp::Stamp;
use serde::{Deserialize, Serialize};

/// The debt for one bill. It is kept with the bill's last payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DebtRecord {
    /// The amount of the withdrawn recoveries, without cash.
    pub withdrawn: Fen,
    /// The part of `withdrawn` that the institution has waived, by its last revision and later refunds.
    pub waived: Fen,
    /// The debt: `withdrawn` less `waived`, or zero if the institution has taken the payment back.
    pub owed: Fen,
    /// The donors' part of `withdrawn`. The rest came from the patient's own account, which revisions do not
    /// cover.
    pub aid: Fen,
    /// The case number of the last withdrawal.
    pub file: FileNumber,
}

impl DebtRecord {
    /// What the institution asks for.
    pub(crate) fn claim(&self) -> Fen {
        self.withdrawn.saturating_sub(self.waived)
    }
}

/// A change of a debt, which counts in its month.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DebtChange {
    /// The bill's last payment.
    pub payment: PaymentNo,
    /// Ledger time.
    pub at: Stamp,
    /// The debt before.
    pub from: Fen,
    /// The debt afterwards.
    pub to: Fen,
    /// The case number of the last withdrawal.
    pub file: FileNumber,
}

impl State {
    /// The debt for the bill whose last payment this is.
    pub fn debt_of(&self, payment: PaymentNo) -> Fen {
        self.debts.get(payment).map_or(Fen::ZERO, |debt| debt.owed)
    }

    /// True if the institution has cancelled, reversed or wholly refunded a payment, and so claims nothing
    /// for it, whatever was recovered. Such a refund does not count if the bill has a revision.
    pub(crate) fn is_taken_back(&self, payment: PaymentNo) -> bool {
        let record = &self.payments[payment];
        let is_refunded = record.unrefunded().is_zero()
            && self.standing_refunds(payment).any(|refund| self.refunds[refund].whole.is_some())
            && self.revision_of(payment).is_none();
        record.is_cancelled() || record.reversed || is_refunded
    }
}
