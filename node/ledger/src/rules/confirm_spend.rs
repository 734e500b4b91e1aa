//! Money that was held is paid.

use super::hold::{ResolvedHold, require_open, resolve};
use super::{RuleResult, TransactionType, ensure, invoice, is_payee_blocked, owns_hold_or_payment, pay};
use crate::command::Caller;
use crate::decision::Refusal;
use crate::id::HoldId;
use crate::money::Fen;
use crate::state::{HoldState, OwnPart, Payee, PaymentRecord, State};
use serde::{Deserialize, Serialize};

/// Pays money that was held. If the amount is smaller, the first parts in the order of deduction
/// pay it, and the rest is released.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmSpend {
    /// The hold.
    pub hold: HoldId,
    /// The final personal share, which cannot exceed the authorised amount. None pays all of it.
    pub amount: Option<Fen>,
}

impl TransactionType for ConfirmSpend {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Institution(_))
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        owns_hold_or_payment(state, caller, self.hold.0)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        ensure(self.amount.is_none_or(|amount| !amount.is_zero()), Refusal::AmountZero)?;
        let is_blocked =
            state.holds.get(self.hold).is_some_and(|hold| is_payee_blocked(state, hold.institution));
        ensure(!is_blocked, Refusal::InstitutionSuspended)?;
        let hold = require_open(state, self.hold)?;
        let record = &state.holds[hold];
        // After ledger time was set back, a hold can be open again although its bill was paid meanwhile.
        let is_only_claim = invoice::claims(state, record.institution, record.invoice.as_deref())
            .all(|claim| claim == self.hold.0);
        ensure(is_only_claim, Refusal::BillPaid)?;
        let amount = self.amount.unwrap_or(record.amount);
        ensure(amount <= record.amount, Refusal::HoldExceeded)?;

        // From here on the confirmation must succeed.
        let insurance = state.persons[record.beneficiary].insurance;
        let home = state.home_area(record.beneficiary);
        let own_area = state.account_area(record.beneficiary);
        let final_state = HoldState::Confirmed(state.payments.next_number());
        let ResolvedHold { own, legs, cash, paid, released } = resolve(state, hold, amount, final_state);

        // A skipped source is named only if the final amount would have needed it.
        let record = &state.holds[hold];
        let leaves_cash = !cash.is_zero();
        let skipped = if leaves_cash { record.skipped.clone() } else { None };
        let own_skipped = if record.own_first || leaves_cash { record.own_skipped } else { None };
        let skipped_in_event = skipped.as_deref().unwrap_or_default().to_vec();

        let payment = PaymentRecord {
            beneficiary: record.beneficiary,
            insurance,
            home,
            payee: Payee::Institution(record.institution, record.med_type),
            area: state.effective_area(record.area),
            at: state.now,
            authorised: record.at,
            usage: record.usage,
            amount,
            own: OwnPart { area: own_area, amount: own, refunded: Fen::ZERO },
            legs: legs.into(),
            cash,
            cash_refunded: Fen::ZERO,
            own_first: record.own_first,
            reinstated: false,
            reversed: false,
            invoice: record.invoice.clone(),
            previous: None,
            skipped,
            own_skipped,
            cancellations: None,
            last_refund: None,
        };
        let settled = pay::book(state, payment, Some(self.hold), paid, skipped_in_event);
        Ok(released.into_iter().chain([settled]).collect())
    }
}
