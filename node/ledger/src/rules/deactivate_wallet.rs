//! A person closes the wallet (注销医保钱包).

use super::{RuleResult, TransactionType, acts_for, done, ensure, is_agency};
use crate::command::{Caller, InsuranceStatus};
use crate::decision::{Event, Refusal};
use crate::id::Person;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// The person closes the wallet. Until it is active again, the person can agree to nothing new, and
/// neither freeze nor spend money. The person's quotas cannot be spent either. Everything that
/// exists stays: relations, quotas, offers and holds. Money can still return.
/// Only the owner opens the wallet again, and not a relative who binds alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeactivateWallet {
    /// The owner.
    pub person: Person,
}

impl TransactionType for DeactivateWallet {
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
        ensure(record.wallet_active, Refusal::WalletInactive)?;

        // From here on it must succeed.
        let record = &mut state.persons[person];
        record.wallet_active = false;
        record.wallet_closed = true;
        done(Event::WalletDeactivated { person: self.person })
    }
}
