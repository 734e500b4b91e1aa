//! An institution is designated (定点).

use super::replace_institution::end_succession;
use super::{RuleResult, TransactionType, done, ensure};
use crate::command::{Caller, InstitutionKind};
use crate::decision::{Event, Refusal};
use crate::id::{Area, Institution};
use crate::level;
use crate::state::{InstitutionRecord, State};
use serde::{Deserialize, Serialize};

/// Designates an institution, or changes whether it accepts the wallet. The kind can only be corrected to
/// match the code's first letter, and only [`MoveInstitution`](super::MoveInstitution) changes the area. A
/// code that accepts the wallet loses its successor (rule `institution-succession-end`).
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

impl TransactionType for RegisterInstitution {
    fn permits(&self, caller: &Caller) -> bool {
        let province = self.area.province();
        *caller == Caller::Province(province) && self.institution.province() == Some(province)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &RegisterInstitution { institution, kind, area, wallet_open } = self;
        ensure(state.areas.get(area).is_some(), Refusal::AreaUnknown)?;
        let existing = state.institutions.find(institution);
        let area = state.office(area);
        if let Some(existing) = existing {
            let record = &state.institutions[existing];
            let corrects_kind =
                state.rule_level() >= level::KIND_CORRECTIONS && kind == kind_of_code(institution);
            ensure(
                (record.kind == kind || corrects_kind)
                    && state.effective_area(record.area) == state.effective_area(area),
                Refusal::InstitutionDiffers,
            )?;
        }

        // From here on the designation must succeed.
        match existing {
            Some(existing) => {
                let record = &mut state.institutions[existing];
                record.wallet_open = wallet_open;
                if record.kind != kind {
                    record.lineage.get_or_insert_default().former_kind = Some(record.kind);
                    record.kind = kind;
                }
            }
            None => {
                let caught_up =
                    state.provinces.get(area.province()).and_then(|record| record.catch_up?.reported);
                let record =
                    InstitutionRecord { kind, area, wallet_open, suspended: None, lineage: None, caught_up };
                state.add_institution(institution, record);
            }
        }
        if wallet_open {
            end_succession(state, institution);
        }
        done(Event::InstitutionRegistered { institution, kind, wallet_open })
    }
}

/// The kind that the first letter of a code stands for.
fn kind_of_code(institution: Institution) -> InstitutionKind {
    if institution.as_str().starts_with('P') { InstitutionKind::Pharmacy } else { InstitutionKind::Hospital }
}
