//! Money that was paid out comes back, for example from the bank.

use super::{RuleResult, TransactionType, done, ensure, is_agency, keeps_account_of};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, Person};
use crate::level;
use crate::money::Fen;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Puts money that was paid out into the account again, whatever the status of the insurance (rule
/// `correction-payout`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReturnPayout {
    /// The account's owner.
    pub person: Person,
    /// The amount, which cannot exceed what was paid out.
    pub amount: Fen,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for ReturnPayout {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        keeps_account_of(state, caller, self.person)
    }

    fn level(&self) -> u16 {
        level::CORRECTIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &ReturnPayout { person: id, amount, file } = self;
        ensure(!amount.is_zero(), Refusal::AmountZero)?;
        let person = state.require_person(id)?;
        ensure(state.persons[person].transfer.is_none(), Refusal::CaseOpen)?;
        let paid_out = state.persons[person].account.ok_or(Refusal::AccountMissing)?.paid_out;
        ensure(!state.is_externally_held(person), Refusal::AccountOutside)?;
        ensure(amount <= paid_out, Refusal::CorrectionTooLarge)?;

        // From here on it must succeed.
        let account = state.persons[person].account_mut();
        account.return_payout(amount);
        done(Event::PayoutReturned { person: id, amount, available: account.available, file })
    }
}
