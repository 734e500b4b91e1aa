//! A party ends a relation.

use super::release::{self, is_party};
use super::{RuleResult, TransactionType, acts_for, acts_for_party, ensure, is_agency};
use crate::command::Caller;
use crate::decision::{Events, Refusal, ReleaseCause};
use crate::id::RelationId;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Either party, or its agency, ends the relation at once. The other party need not agree. The unused quota
/// returns to the donor (rules `quota-return` and `relation-release`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleaseRelation {
    /// The relation.
    pub relation: RelationId,
}

impl TransactionType for ReleaseRelation {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Person(_))
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        acts_for_party(state, self.relation, caller, is_party)
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let relation = state.require_relation(self.relation)?;
        let record = &state.relations[relation];
        let is_usable = record.is_usable(&state.persons[record.donor], &state.persons[record.beneficiary]);
        ensure(is_usable, Refusal::RelationNotActive)?;
        let by_donor = acts_for(state, caller, state.current_id(record.donor));
        let cause = if by_donor { ReleaseCause::Donor } else { ReleaseCause::Beneficiary };

        // From here on the release must succeed.
        let mut events = Events::new();
        state.relations[relation].record_agency(caller, |counter| &mut counter.ended);
        release::end_relation(state, relation, cause, None, &mut events);
        Ok(events)
    }
}
