//! A proposed relation is declined or withdrawn.

use super::release::{self, is_party};
use super::{RuleResult, TransactionType, acts_for_party, done, ensure, is_agency};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::RelationId;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// The other party declines a proposal, or the proposer withdraws it. An active relation ends with
/// [`ReleaseRelation`](super::ReleaseRelation) instead.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeclineRelation {
    /// The proposal.
    pub relation: RelationId,
}

impl TransactionType for DeclineRelation {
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
        ensure(state.relations[relation].is_pending(state.now), Refusal::RelationNotPending)?;

        // From here on the decline must succeed.
        state.relations[relation].record_agency(caller, |counter| &mut counter.ended);
        release::close_proposal(state, relation);
        done(Event::RelationDeclined { relation: self.relation })
    }
}
