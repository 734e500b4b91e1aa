//! A party to a relation that is about to begin. The request may enrol the party, or move the party to the
//! insurance that it names (rule `relation-enrolment`). All checks run before that, so they use a preview of
//! the resulting record.
//!
//! This file defines no transaction type. `ProposeRelation`, `AcceptRelation` and `ImportRelation` share it.

use super::insurer::{has_relation, may_replace};
use super::{EnrolPerson, RuleResult, ensure, release};
use crate::command::{Caller, Enrolment};
use crate::decision::{Event, Events, Refusal};
use crate::id::Person;
use crate::level;
use crate::stamp::Stamp;
use crate::state::{PersonNo, PersonRecord, State};
use alloc::borrow::Cow;

pub(super) struct CandidateParty<'a> {
    pub id: Person,
    /// None for a person whom the request enrols or moves, and who therefore will have no other relation.
    pub number: Option<PersonNo>,
    pub record: Cow<'a, PersonRecord>,
    /// The provisional enrolment that must precede the relation.
    pub enrolment: Option<EnrolPerson>,
}

impl<'a> CandidateParty<'a> {
    /// A person who is enrolled.
    pub(super) fn from_enrolled(state: &'a State, person: PersonNo) -> CandidateParty<'a> {
        let record = Cow::Borrowed(&state.persons[person]);
        CandidateParty { id: state.current_id(person), number: Some(person), record, enrolment: None }
    }

    /// A person who is enrolled, or can be with the insurance that the caller names.
    pub(super) fn find(
        state: &'a State,
        caller: &Caller,
        id: Person,
        named: Option<Enrolment>,
    ) -> RuleResult<CandidateParty<'a>> {
        let known = state.find_person(id);
        // Only the app may move a person: its data is from the national register, not typed.
        let moves = |person: PersonNo| {
            state.rule_level() >= level::INSURER_TABLE
                && matches!(caller, Caller::Person(_))
                && named.is_some_and(|named| may_replace(state, caller, person, named))
                && (state.rule_level() < level::BINDINGS_KEEP_RELATIONS || !has_relation(state, person))
                && release::relations_fit_one_batch(state, person)
        };
        if let Some(person) = known.filter(|person| !moves(*person)) {
            return Ok(CandidateParty::from_enrolled(state, person));
        }

        let Enrolment { insurance, area } = named.ok_or(Refusal::PersonUnknown)?;
        ensure(state.areas.get(area).is_some(), Refusal::AreaUnknown)?;
        let enrolment = EnrolPerson { person: id, insurance, area: state.office(area), retired: false };
        // Nobody can activate a wallet before being enrolled, so the proposal does not ask for that.
        let mut record = PersonRecord { wallet_active: true, ..PersonRecord::new(insurance, area) };
        if let Some(person) = known {
            let present = &state.persons[person];
            if !enrolment.check(state, caller, person)?.new_area_keeps_account() {
                record.account = present.account;
            }
            record.wallet_active = present.wallet_active;
            record.wallet_closed = present.wallet_closed;
            let mut suspensions = state.suspensions(present);
            suspensions
                .account
                .take_if(|_| record.paying_area().province() != present.paying_area().province());
            // This preview has no moves, so only a late time keeps the suspension from counting as the
            // account's.
            if state.rule_level() >= level::SUSPENSIONS_KEEP_KIND {
                suspensions.person.iter_mut().for_each(|suspension| suspension.since = Stamp(u64::MAX));
            }
            record.set_suspensions(suspensions);
        }
        let id = known.map_or(id, |person| state.current_id(person));
        Ok(CandidateParty { id, number: None, record: Cow::Owned(record), enrolment: Some(enrolment) })
    }
}

/// Carries out the enrolment of a candidate.
pub(super) fn enrol_provisionally(
    state: &mut State,
    caller: &Caller,
    enrolment: &EnrolPerson,
    events: &mut Events,
) {
    let &EnrolPerson { person, insurance, area, .. } = enrolment;
    let position = state.position;
    if let Some(known) = state.find_person(person) {
        // Check again, because moving the other party may have released a hold that involves both.
        let replacement = enrolment.check(state, caller, known);
        events.extend(enrolment.replace(
            state,
            known,
            replacement.expect("`Candidate::find` has checked it"),
        ));
        state.persons[known].change_optional_details(|life| life.provisional = Some(position));
    } else {
        let mut record = PersonRecord::new(insurance, area);
        record.change_optional_details(|life| life.provisional = Some(position));
        state.add_person(person, record);
        events.push(Event::PersonEnrolled { person, insurance, area });
    }
    events.push(Event::EnrolledProvisionally { person });
}
