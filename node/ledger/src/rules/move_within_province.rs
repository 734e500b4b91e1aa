//! A person moves within one province. Everything stays, and the new area pays from then on (rule
//! `move-within-province`).

use super::hold::{ensure_no_open_hold, release_expired};
use super::{
    RuleResult, TransactionType, delayed_return, ensure, ensure_no_refusal, insurer, is_agency, is_insurer_of,
};
use crate::command::{Caller, Insurance};
use crate::decision::{Event, Refusal};
use crate::id::{Area, Person};
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Moves an insurance to another area of the same province. The account moves too, if it was in the old area.
/// Relations and quotas stay. The old area sends it, or the new area if it continues a stopped insurance
/// (rule `move-new-job`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveWithinProvince {
    /// The person.
    pub person: Person,
    /// The new area.
    pub to: Area,
}

impl TransactionType for MoveWithinProvince {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        let continues = |person| insurer::enrolment_counts_as_move(state, person, self.to);
        is_insurer_of(state, caller, self.person)
            || *caller == Caller::Agency(self.to) && state.find_person(self.person).is_some_and(continues)
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &MoveWithinProvince { person: id, to } = self;
        ensure(state.areas.get(to).is_some(), Refusal::AreaUnknown)?;
        let person = state.require_person(id)?;
        let record = &state.persons[person];
        let from = state.offices(person).insurance;
        let to = state.resolve_office(person, to);
        ensure_no_refusal(&[record.why_not_insured()])?;
        let expired_holds = ensure_no_open_hold(state, person)?;
        ensure(from != to, Refusal::SameArea)?;
        ensure(from.province() == to.province(), Refusal::OtherProvince)?;

        // From here on the move must succeed.
        let previous_areas = record.areas();
        // A resident's account moves only if the current insurer asks.
        let may_take = record.insurance == Insurance::Employee || is_insurer_of(state, caller, id);
        let takes_account = may_take && state.offices(person).account == from;
        let mut events = release_expired(state, expired_holds);
        delayed_return::return_all_delayed_money(state, person, &mut events);
        let record = &mut state.persons[person];
        record.confirm_enrolment();
        record.area = to;
        if takes_account && let Some(account) = &mut record.account {
            account.area = to;
        }
        state.record_move(person, previous_areas);
        events.push(Event::PersonMoved { person: id, from, to });
        Ok(events)
    }
}
