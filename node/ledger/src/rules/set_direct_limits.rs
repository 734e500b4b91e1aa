//! The donor sets the limits of direct aid.

use super::{
    RuleResult, TransactionType, acts_for_party, done, ensure, ensure_no_refusal, is_agency, why_suspended,
};
use crate::command::{Caller, DirectLimits};
use crate::decision::{Event, Refusal};
use crate::id::RelationId;
use crate::level;
use crate::money::Fen;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Sets how much a beneficiary may draw on the donor's account. Payments of this month count against a new
/// limit. From `level::DONOR_STATUS_CHECKS` on, a donor who could not set a quota can only lower the limits
/// (rule `direct-limits`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetDirectLimits {
    /// The relation.
    pub relation: RelationId,
    /// The new limits.
    pub limits: DirectLimits,
}

impl TransactionType for SetDirectLimits {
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
        let relation = state.require_relation(self.relation)?;
        let record = &state.relations[relation];
        let raises_limit = record.direct.as_ref().is_some_and(|direct| self.raises_limit(direct.limits));
        if raises_limit && state.rule_level() >= level::DONOR_STATUS_CHECKS {
            let cannot_give = state.persons[record.donor].why_cannot_give(&state.policy);
            ensure_no_refusal(&[cannot_give, why_suspended(state, record.donor)])?;
        }
        let is_usable = record.is_usable(&state.persons[record.donor], &state.persons[record.beneficiary]);
        ensure(is_usable, Refusal::RelationNotActive)?;
        ensure(record.direct.is_some(), Refusal::RelationKindDiffers)?;

        // From here on the setting must succeed.
        state.record_direct_limit(relation);
        if let Some(direct) = &mut state.relations[relation].direct {
            direct.limits = self.limits;
        }
        state.record_direct_limit(relation);
        done(Event::DirectLimitsSet { relation: self.relation })
    }
}

impl SetDirectLimits {
    /// True if one of these limits is raised or removed.
    fn raises_limit(&self, before: DirectLimits) -> bool {
        let rises =
            |old: Option<Fen>, new: Option<Fen>| old.is_some_and(|old| new.is_none_or(|new| new > old));
        rises(before.payment_max, self.limits.payment_max) || rises(before.month_max, self.limits.month_max)
    }
}
