//! A person gets a new id, or two ids of one person are joined.

use super::hold::{ensure_no_open_hold, release_expired};
use super::{RuleResult, TransactionType, coverage, ensure, is_agency, is_insurer_of, release};
use crate::command::{Caller, InsuranceStatus};
use crate::decision::{Event, Events, Refusal, ReleaseCause};
use crate::id::{FileNumber, Person};
use crate::level;
use crate::limits::MAX_ID_CHANGES;
use crate::money::Fen;
use crate::state::{Account, HoldNo, PersonNo, PersonRecord, State};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Gives a person a new id. The person keeps everything, and all former ids still resolve to the person
/// (rules `correction-id` and `correction-join`).
///
/// If the new id is already enrolled, the two records are joined. One of them must be idle. The other one
/// survives, and its insurance must be at least as active. If either could survive, the record of `person`
/// does. The caller must insure both, or be the national agency.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplaceId {
    /// The person, by any id.
    pub person: Person,
    /// The id from now on.
    pub new_id: Person,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for ReplaceId {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller) || *caller == Caller::National
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        may_change_id(state, caller, self.person)
    }

    fn level(&self) -> u16 {
        level::ID_REPLACEMENT
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &ReplaceId { person, new_id, file } = self;
        let person = state.require_person(person)?;
        let former = state.current_id(person);
        let known = state.find_person(new_id);
        let other = known.filter(|other| *other != person);
        ensure(new_id != former, Refusal::StatusUnchanged)?;
        let join = other.map(|other| self.check_join(state, caller, person, other)).transpose()?;
        ensure(id_change_count(state, person) < MAX_ID_CHANGES, Refusal::IdsFull)?;

        // From here on the change must succeed.
        let absorbed = join.as_ref().map(|join| join.absorbed);
        let mut events = join.map(|join| join.apply(state)).unwrap_or_default();
        let person = state.owner(person);
        let position = state.position;
        if known.is_none() {
            state.assign_id(new_id, person);
        }
        if state.current_id(person) != new_id {
            state.persons[person].change_optional_details(|life| life.ids.push((position, new_id)));
        }
        events.push(Event::IdReplaced { person: new_id, former, joined: other.is_some(), file });
        events.extend(absorbed.and_then(|absorbed| coverage::pass_on(state, absorbed)));
        Ok(events)
    }
}

impl ReplaceId {
    /// Checks that the record of the new id can be joined with the person's.
    fn check_join(
        &self,
        state: &State,
        caller: &Caller,
        person: PersonNo,
        other: PersonNo,
    ) -> RuleResult<PersonRecordJoin> {
        // A former id of somebody else is never given away.
        ensure(
            may_change_id(state, caller, self.new_id) && state.current_id(other) == self.new_id,
            Refusal::PersonEnrolled,
        )?;
        let both = [&state.persons[person], &state.persons[other]];
        ensure(
            both.iter().all(|record| record.status != InsuranceStatus::Deceased),
            Refusal::PersonDeceased,
        )?;

        let try_join = |absorbed, survivor| {
            let ends_insurance = state.rule_level() >= level::JOIN_KEEPS_INSURANCE
                && insurance_activity(&state.persons[absorbed])
                    > insurance_activity(&state.persons[survivor]);
            let expired_holds = expired_holds_if_idle(state, absorbed).filter(|_| !ends_insurance)?;
            Some(PersonRecordJoin { absorbed, survivor, expired_holds })
        };
        let join =
            try_join(other, person).or_else(|| try_join(person, other)).ok_or(Refusal::BothIdsInUse)?;
        ensure(
            id_change_count(state, person) + id_change_count(state, other) < MAX_ID_CHANGES,
            Refusal::IdsFull,
        )?;
        let [credited, other_credited] =
            both.map(|record| record.account.map_or(Fen::ZERO, |account| account.credited));
        ensure(credited.checked_add(other_credited).is_some(), Refusal::AmountOverflow)?;
        // The join would drop the absorbed record's suspension.
        ensure(!state.persons[join.absorbed].is_suspended(), Refusal::PersonSuspended)?;
        Ok(join)
    }
}

/// How active an insurance is, ascending.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum InsuranceActivity {
    Ended,
    Stopped,
    InForce,
}

fn insurance_activity(record: &PersonRecord) -> InsuranceActivity {
    match record.status {
        InsuranceStatus::Terminated | InsuranceStatus::Deceased => InsuranceActivity::Ended,
        InsuranceStatus::Stopped => InsuranceActivity::Stopped,
        InsuranceStatus::Normal | InsuranceStatus::Arrears | InsuranceStatus::Frozen => {
            InsuranceActivity::InForce
        }
    }
}

/// True if the caller may change the person's id.
pub(super) fn may_change_id(state: &State, caller: &Caller, person: Person) -> bool {
    *caller == Caller::National || is_insurer_of(state, caller, person)
}

/// The number of a person's changes of id, joined records and undone joins.
fn id_change_count(state: &State, person: PersonNo) -> usize {
    let record = &state.persons[person];
    record.life().ids.len() + record.life().joined.len() + record.separations().len()
}

/// Returns none unless a record is idle: without money, an open hold, an open transfer and a live relation.
/// For an idle record, it returns the expired holds that no tick has released yet.
fn expired_holds_if_idle(state: &State, person: PersonNo) -> Option<Vec<HoldNo>> {
    let record = &state.persons[person];
    let is_inactive = record.transfer.is_none()
        && record.releasing.is_none()
        && release::has_no_live_relation(state, person);
    let has_no_money = record.account.is_none_or(|account| account.is_empty());
    if !is_inactive || !has_no_money {
        return None;
    }
    ensure_no_open_hold(state, person).ok()
}

/// Two records of one person.
struct PersonRecordJoin {
    /// The idle record, which is joined to the other one.
    absorbed: PersonNo,
    survivor: PersonNo,
    /// The expired holds of the idle record that no tick has released yet.
    expired_holds: Vec<HoldNo>,
}

impl PersonRecordJoin {
    fn apply(self, state: &mut State) -> Events {
        let PersonRecordJoin { absorbed, survivor, expired_holds } = self;
        let mut events = release_expired(state, expired_holds);
        release::end_all_relations(state, absorbed, ReleaseCause::InsuranceChange, &mut events);

        // Refunds of its payments will reach the other account, so their credits go there, too.
        if let Some(account) = state.persons[absorbed].account {
            let previous_areas = state.persons[survivor].areas();
            state.persons[absorbed].account = Some(Account::empty(account.area));
            state.persons[survivor]
                .account
                .get_or_insert(Account::empty(account.area))
                .merge_totals(&account);
            state.record_move(survivor, previous_areas);
        }
        let position = state.position;
        let records: Vec<PersonNo> = state.records_of(absorbed).collect();
        state.persons[survivor].change_optional_details(|life| life.joined.extend(records));
        state.corrected_persons.add(survivor);
        state.persons[absorbed].change_optional_details(|life| life.joined_to = Some((position, survivor)));
        events
    }
}
