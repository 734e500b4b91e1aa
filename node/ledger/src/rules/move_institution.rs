//! An institution moves to another area of its province.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{Area, FileNumber, Institution};
use crate::level;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Moves an institution. The new area is paid from now on. Earlier payments and holds, and their refunds,
/// stay with the old one (rule `institution-move`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveInstitution {
    /// Its code.
    pub institution: Institution,
    /// The new area.
    pub area: Area,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for MoveInstitution {
    fn permits(&self, caller: &Caller) -> bool {
        let province = self.area.province();
        *caller == Caller::Province(province) && self.institution.province() == Some(province)
    }

    fn level(&self) -> u16 {
        level::REORGANISATIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &MoveInstitution { institution, area, file } = self;
        ensure(state.areas.get(area).is_some(), Refusal::AreaUnknown)?;
        let number = state.institutions.find(institution).ok_or(Refusal::InstitutionUnknown)?;
        let from = state.office(state.institutions[number].area);
        let to = state.office(area);
        ensure(from != to, Refusal::SameArea)?;

        // From here on the move must succeed.
        let record = &mut state.institutions[number];
        let previous_area = core::mem::replace(&mut record.area, to);
        let lineage = record.lineage.get_or_insert_default();
        if !lineage.left.contains(&previous_area) {
            lineage.left.push(previous_area);
        }
        done(Event::InstitutionMoved { institution, from, to, file })
    }
}
