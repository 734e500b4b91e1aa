//! A province gives the name of an institution (rule `institution-name`).

use super::{RuleResult, TransactionType, ensure};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::{Institution, InstitutionName};
use crate::level;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Sets or replaces the name by which pages and statements show an institution. No rule reads it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameInstitution {
    /// Its code.
    pub institution: Institution,
    /// Its name.
    pub name: InstitutionName,
}

impl TransactionType for NameInstitution {
    fn permits(&self, caller: &Caller) -> bool {
        self.institution.province().map(Caller::Province) == Some(*caller)
    }

    fn level(&self) -> u16 {
        level::PAYMENT_RUNS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        ensure(state.institutions.get(self.institution).is_some(), Refusal::InstitutionUnknown)?;
        state.institution_names.set(self.institution, self.name.clone());
        Ok(Events::new())
    }
}
