//! A balance is paid out to a bank account. Money becomes cash in no other way (rule `account-payout`).

use super::{RuleResult, TransactionType, done, ensure, ensure_money_may_leave, is_agency, keeps_account_of};
use crate::command::{Caller, Insurance, InsuranceStatus, PayoutReason, Termination};
use crate::decision::{Event, Refusal};
use crate::id::Person;
use crate::money::Fen;
use crate::state::{PersonRecord, State};
use serde::{Deserialize, Serialize};

/// Pays out from the available balance. An estate is paid out in full, and again if more money arrives.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payout {
    /// The account's owner.
    pub person: Person,
    /// The reason.
    pub reason: PayoutReason,
    /// The amount. None pays out all that is available, and an estate requires that.
    pub amount: Option<Fen>,
}

impl TransactionType for Payout {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        keeps_account_of(state, caller, self.person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &Payout { person: id, reason, amount } = self;
        ensure(amount.is_none_or(|amount| !amount.is_zero()), Refusal::AmountZero)?;
        let person = state.require_person(id)?;
        let record = &state.persons[person];
        ensure(record.transfer.is_none(), Refusal::CaseOpen)?;
        let is_estate = reason == PayoutReason::Estate;
        ensure(is_estate || record.status != InsuranceStatus::Frozen, Refusal::AccountFrozen)?;
        ensure(record.account.is_some(), Refusal::AccountMissing)?;
        let available = record.removable_balance(state.now);
        ensure(!state.is_externally_held(person), Refusal::AccountOutside)?;
        ensure(is_allowed(record, reason), Refusal::PayoutNotAllowed)?;
        let amount = amount.unwrap_or(available);
        let fits = if is_estate { amount == available } else { amount <= available };
        ensure(fits && !amount.is_zero(), Refusal::PayoutExceedsBalance)?;
        ensure_money_may_leave(state, person)?;

        // From here on the payout must succeed.
        state.persons[person].account_mut().pay_out(amount);
        done(Event::PaidOut { person: id, reason, amount })
    }
}

/// True if the person's insurance allows a payout for this reason.
fn is_allowed(person: &PersonRecord, reason: PayoutReason) -> bool {
    match reason {
        PayoutReason::Estate => person.status == InsuranceStatus::Deceased,
        // The reason of a termination is kept from `level::TERMINATION_REASONS` on (rule `account-payout`).
        PayoutReason::Emigration => {
            person.status == InsuranceStatus::Terminated
                && person.life().termination != Some(Termination::Other)
        }
        PayoutReason::Resettled => {
            person.retired
                && person.insurance == Insurance::Employee
                && matches!(person.status, InsuranceStatus::Normal | InsuranceStatus::Stopped)
        }
        PayoutReason::TransferImpossible => {
            person.failed_transfer.is_some() && person.status != InsuranceStatus::Deceased
        }
    }
}
