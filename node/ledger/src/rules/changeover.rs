//! Ends a province's direct aid when its accounts become externally held (rule `outside-direct-aid`).
//!
//! No index lists the relations of direct aid, so ticks examine all relations in steps. A relation that they
//! have not reached yet pays nothing, and a new relation can replace it at once.
//!
//! This file defines no transaction type. `Tick` takes the steps. `ProposeRelation` and `ImportRelation`
//! replace a relation.

use super::release;
use crate::decision::{Events, ReleaseCause};
use crate::id::Province;
use crate::level;
use crate::limits::SWEPT_RELATIONS_PER_TICK;
use crate::stamp::Stamp;
use crate::state::{DirectAidSweep, PersonNo, RelationNo, RelationState, State};
use alloc::vec::Vec;

/// True if the date of a changeover has come, and ledger time has not reached it. A tick is then due.
pub fn changeover_due(state: &State, now: Stamp) -> bool {
    let mut dates = state.provinces.iter().flat_map(|(_, record)| record.changeovers());
    state.rule_level() >= level::CHANGEOVER_TICKS && dates.any(|date| state.time() < date && date <= now)
}

/// True if a province may have direct aid left that must end.
pub(super) fn is_direct_aid_sweep_due(state: &State, now: Stamp) -> bool {
    unswept_provinces(state, now).next().is_some()
}

/// True for direct aid, active or proposed, whose donor's account is externally held.
pub(super) fn has_ended(state: &State, relation: RelationNo) -> bool {
    let record = &state.relations[relation];
    state.rule_level() >= level::CHANGEOVER_ENDS_DIRECT_AID
        && record.direct.is_some()
        && matches!(record.state, RelationState::Active | RelationState::Proposed { .. })
        && state.is_externally_held(record.donor)
}

/// Examines the next relations, and ends those that a changeover has ended. All provinces share one pass.
pub(super) fn continue_direct_aid_sweep(state: &mut State, events: &mut Events) {
    let provinces: Vec<(Province, u64)> = unswept_provinces(state, state.now).collect();
    let Some(first) = provinces.iter().map(|(_, examined)| *examined as usize).min() else { return };
    let end = state.relations.len().min(first + SWEPT_RELATIONS_PER_TICK);

    let direct = state.relations.within(first..end).filter(|(.., record)| record.direct.is_some());
    let (relations, donors): (Vec<RelationNo>, Vec<PersonNo>) =
        direct.map(|(relation, _, record)| (relation, record.donor)).unzip();
    state.persons.prefetch_numbers(&donors);
    for relation in relations {
        if has_ended(state, relation) {
            release::end_relation_or_proposal(state, relation, ReleaseCause::Changeover, None, events);
        }
    }

    let is_done = end == state.relations.len();
    for (province, examined) in provinces {
        let progress =
            if is_done { DirectAidSweep::Done } else { DirectAidSweep::Examined(examined.max(end as u64)) };
        state.provinces.get_or_default(province).direct_sweep = Some(progress);
    }
}

/// Notes that a donor's province has direct aid again, so that its next changeover examines all relations.
pub(super) fn reset_direct_aid_sweep(state: &mut State, donor: PersonNo) {
    let province = state.persons[donor].paying_area().province();
    if state.provinces.get(province).is_some_and(|record| record.direct_sweep.is_some()) {
        state.provinces.get_or_default(province).direct_sweep = None;
    }
}

/// The provinces with externally held accounts that may have direct aid left, each with the number of
/// relations examined for it so far.
fn unswept_provinces(state: &State, now: Stamp) -> impl Iterator<Item = (Province, u64)> {
    let is_in_force = state.rule_level() >= level::CHANGEOVER_ENDS_DIRECT_AID;
    let affected = state.provinces.iter().filter(move |(_, record)| {
        is_in_force
            && record.account_keeping_at(now).outside
            && record.terms.iter().any(|(_, terms)| terms.direct_aid)
    });
    affected.filter_map(|(province, record)| match record.direct_sweep {
        None => Some((*province, 0)),
        Some(DirectAidSweep::Examined(count)) => Some((*province, count)),
        Some(DirectAidSweep::Done) => None,
    })
}
