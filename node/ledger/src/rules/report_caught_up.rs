//! A province reports that it has re-entered the data that was lost in a restore.

use super::{RuleResult, TransactionType};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::Province;
use crate::level;
use crate::state::{CatchUp, Moment, State};
use serde::{Deserialize, Serialize};

/// Marks the province as caught up with all restores so far, or withdraws that report (rule
/// `restore-catch-up`). An institution's report stands in for a successful reconciliation of its totals. No
/// other rule depends on it: gateways read it through [`crate::query::catch_up`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportCaughtUp {
    /// The province.
    pub province: Province,
    /// True to withdraw an earlier report that was premature.
    pub withdrawn: bool,
}

impl TransactionType for ReportCaughtUp {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::National | Caller::Institution(_))
            || *caller == Caller::Province(self.province)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        let &Caller::Institution(institution) = caller else { return true };
        state.institutions.get(institution).is_some_and(|record| record.area.province() == self.province)
    }

    fn level(&self) -> u16 {
        level::RESTORE_CATCH_UP
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let record = state.provinces.get(self.province).ok_or(Refusal::ProvinceUnknown)?;
        let before = record.catch_up.unwrap_or_default();
        let now = Some(Moment { position: state.position, at: state.now });

        // From here on the report must succeed.
        if let &Caller::Institution(institution) = caller {
            let number = state.institutions.find(institution).ok_or(Refusal::InstitutionUnknown)?;
            state.institutions[number].caught_up = now;
        } else if self.withdrawn {
            state.provinces.get_or_default(self.province).catch_up =
                Some(CatchUp { reported: None, withdrawn: now });
        } else {
            state.provinces.get_or_default(self.province).catch_up =
                Some(CatchUp { reported: now, ..before });
        }
        Ok(Events::new())
    }
}
