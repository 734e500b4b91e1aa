//! The beneficiary sets the order in which donors pay.

use super::{RuleResult, TransactionType, acts_for, done, ensure, is_agency};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{Person, RelationId};
use crate::state::{RelationNo, State};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

/// Sets the order of a beneficiary's donors. Donors that are left out follow in the order in which
/// they were accepted, and so do later ones. An empty list restores the default order. Relations
/// that are being released cannot be listed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPriority {
    /// The beneficiary.
    pub beneficiary: Person,
    /// The beneficiary's active relations, without duplicates. The first one pays first.
    pub order: Vec<RelationId>,
}

impl TransactionType for SetPriority {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Person(self.beneficiary)
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        acts_for(state, caller, self.beneficiary)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let number = state.require_person(self.beneficiary)?;
        let beneficiary = &state.persons[number];
        ensure(self.order.len() <= beneficiary.donors.len(), Refusal::OrderInvalid)?;
        let mut unlisted: BTreeSet<RelationNo> = beneficiary.donors.iter().copied().collect();
        let mut donors = SmallVec::with_capacity(beneficiary.donors.len());
        for relation in &self.order {
            let relation = state.relations.find(*relation).ok_or(Refusal::OrderInvalid)?;
            ensure(unlisted.remove(&relation), Refusal::OrderInvalid)?;
            let record = &state.relations[relation];
            ensure(record.is_usable(&state.persons[record.donor], beneficiary), Refusal::OrderInvalid)?;
            donors.push(relation);
        }
        let mut tail: Vec<RelationNo> = unlisted.into_iter().collect();
        tail.sort_by_key(|relation| state.relations[*relation].sequence);

        // From here on the setting must succeed.
        donors.extend(tail);
        state.persons[number].donors = donors;
        done(Event::PrioritySet { beneficiary: self.beneficiary })
    }
}
