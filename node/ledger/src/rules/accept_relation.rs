//! A proposed relation is accepted.

use super::candidate::CandidateParty;
use super::propose_relation::{activate, check_parties, ensure_donor_capacity};
use super::release::{self, is_party};
use super::{RuleResult, TransactionType, acts_for_party, done, ensure, is_agency};
use crate::command::Caller;
use crate::decision::Refusal;
use crate::id::RelationId;
use crate::state::{RelationState, State};
use serde::{Deserialize, Serialize};

/// The other party accepts a proposal. All conditions are checked again (rule `relation-proposal`). The new
/// donor comes last in the order of deduction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcceptRelation {
    /// The proposal.
    pub relation: RelationId,
}

impl TransactionType for AcceptRelation {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Person(_))
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    /// Proposers cannot accept their own proposals. Once a proposal is answered, both parties may learn that.
    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        acts_for_party(state, self.relation, caller, |record, person| {
            let is_proposer = match record.state {
                RelationState::Proposed { by_donor: true, .. } => record.donor == person,
                RelationState::Proposed { by_donor: false, .. } => record.beneficiary == person,
                _ => false,
            };
            is_party(record, person) && !is_proposer
        })
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let relation = state.require_relation(self.relation)?;
        let record = &state.relations[relation];
        // Old proposals still name a record that was joined to another one.
        let donor = state.owner(record.donor);
        let beneficiary = state.owner(record.beneficiary);
        let binds_alone = false;
        let candidate = |person| CandidateParty::from_enrolled(state, person);
        check_parties(state, &candidate(donor), &candidate(beneficiary), record.kinship, binds_alone)?;
        let other =
            release::find_relation_between(state, donor, beneficiary).filter(|other| *other != relation);
        let exists = other.is_some_and(|other| state.relations[other].is_live(state.now));
        ensure(!exists, Refusal::RelationExists)?;
        ensure(
            record.direct.is_none()
                || state.allows_direct_aid(&state.persons[donor], &state.persons[beneficiary]),
            Refusal::DirectNotAllowed,
        )?;
        ensure(record.is_pending(state.now), Refusal::RelationNotPending)?;
        ensure_donor_capacity(state, &state.persons[beneficiary], None)?;

        // From here on the acceptance must succeed.
        state.relations[relation].record_agency(caller, |counter| &mut counter.accepted);
        done(activate(state, relation))
    }
}
