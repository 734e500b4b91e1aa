//! The donor reduces a quota.

use super::{RuleResult, TransactionType, acts_for_party, done, ensure, is_agency, retention};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::RelationId;
use crate::money::Fen;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// The donor takes back unused quota. This also works for an expired quota, until a tick releases it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReduceQuota {
    /// The relation.
    pub relation: RelationId,
    /// The amount to take back.
    pub amount: Fen,
}

impl TransactionType for ReduceQuota {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Person(_))
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        acts_for_party(state, self.relation, caller, |record, person| record.donor == person)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let amount = self.amount;
        ensure(!amount.is_zero(), Refusal::AmountZero)?;
        let relation = state.require_relation(self.relation)?;
        let record = &state.relations[relation];
        let donor = record.donor;
        let is_usable = record.is_usable(&state.persons[donor], &state.persons[record.beneficiary]);
        ensure(is_usable, Refusal::RelationNotActive)?;
        ensure(!state.policy.quotas_are_final, Refusal::QuotaFinal)?;
        ensure(amount <= record.unused, Refusal::QuotaExceeded)?;
        retention::ensure_may_reduce_quota(state, relation, amount)?;

        // From here on the reduction must succeed.
        let record = &mut state.relations[relation];
        record.release(amount);
        let unused = record.unused;
        let account = state.persons[donor].account_mut();
        account.unfreeze(amount);
        let available = account.available;
        retention::update_after_reduction(state, relation, amount);
        done(Event::QuotaReduced { relation: self.relation, amount, unused, available })
    }
}
