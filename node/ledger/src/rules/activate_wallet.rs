//! A person activates the wallet (医保钱包).

use super::{RuleResult, TransactionType, acts_for, done, ensure, is_agency};
use crate::command::{Caller, InsuranceStatus};
use crate::decision::{Event, Refusal};
use crate::id::Person;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// The person activates the wallet. It stays active until the person closes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActivateWallet {
    /// The owner.
    pub person: Person,
}

impl TransactionType for ActivateWallet {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Person(self.person)
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        acts_for(state, caller, self.person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let person = state.require_person(self.person)?;
        let record = &state.persons[person];
        ensure(record.status != InsuranceStatus::Deceased, Refusal::PersonDeceased)?;
        ensure(!record.wallet_active, Refusal::WalletActive)?;

        // From here on it must succeed.
        state.persons[person].open_wallet();
        done(Event::WalletActivated { person: self.person })
    }
}
