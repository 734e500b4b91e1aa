//! An institution is designated (定点).

use super::replace_institution::end_succession;
use super::{RuleResult, Verb, done, ensure};
use crate::command::{Caller, InstitutionKind};
use crate::decision::{Event, Refusal};
use crate::id::{Area, Institution};
use crate::state::{InstitutionRecord, State};
use serde::{Deserialize, Serialize};

/// Designates an institution, or changes whether it accepts the wallet. The kind cannot change, and
/// only [`MoveInstitution`](super::MoveInstitution) changes the area. A code that accepts the wallet has no
/// successor any more (rule `institution-succession-end`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterInstitution {
    /// Its code.
    pub institution: Institution,
    /// Hospital or pharmacy.
    pub kind: InstitutionKind,
    /// Its area.
    pub area: Area,
    /// True if it accepts the wallet (`businessLvWlt`).
    pub wallet_open: bool,
}

impl Verb for RegisterInstitution {
    fn permits(&self, caller: &Caller) -> bool {
        let province = self.area.province();
        *caller == Caller::Province(province) && self.institution.province() == Some(province)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &RegisterInstitution { institution, kind, area, wallet_open } = self;
        ensure(state.areas.get(area).is_some(), Refusal::AreaUnknown)?;
        let existing = state.institutions.find(institution);
        let area = state.effective_area(area);
        if let Some(existing) = existing {
            let record = &state.institutions[existing];
            ensure(
                record.kind == kind && state.effective_area(record.area) == area,
                Refusal::InstitutionDiffers,
            )?;
        }

        // From here on the designation must succeed.
        match existing {
            Some(existing) => state.institutions[existing].wallet_open = wallet_open,
            None => {
                let record = InstitutionRecord { kind, area, wallet_open, suspended: None, lineage: None };
                state.institutions.add(institution, record);
            }
        }
        if wallet_open {
            end_succession(state, institution);
        }
        done(Event::InstitutionRegistered { institution, kind, wallet_open })
    }
}
