//! A province says that it has entered again what a restore has lost.

use super::{RuleResult, Verb, ensure};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::Province;
use crate::level;
use crate::state::{CatchUp, State};
use serde::{Deserialize, Serialize};

/// Ends the province's catching up with all restores so far, or resumes it (rule `restore-catch-up`). From an institution, it
/// only says that a file of its till was entered. No other rule depends on it: [`crate::query::catch_up`] tells the gateways.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportCaughtUp {
    /// The province.
    pub province: Province,
    /// True if an earlier report was too early.
    pub withdrawn: bool,
    /// True if the province has no file of a till to enter.
    pub no_files: bool,
}

impl Verb for ReportCaughtUp {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::National | Caller::Institution(_))
            || *caller == Caller::Province(self.province)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        let &Caller::Institution(institution) = caller else { return true };
        state.institutions.get(institution).is_some_and(|record| record.area.province() == self.province)
    }

    fn level(&self) -> u16 {
        level::CATCH_UP
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let record = state.provinces.get(self.province).ok_or(Refusal::ProvinceUnknown)?;
        let mut progress = record.catch_up.unwrap_or_default();
        if matches!(caller, Caller::Institution(_)) {
            progress.has_files = true;
        } else if self.withdrawn {
            progress = CatchUp { reported: None, has_files: false, changed_at: Some(state.now) };
        } else {
            ensure(progress.has_files || self.no_files, Refusal::TillsNotEntered)?;
            progress =
                CatchUp { reported: Some(state.position), has_files: false, changed_at: Some(state.now) };
        }

        // From here on the report must succeed.
        state.provinces.get_or_default(self.province).catch_up = Some(progress);
        Ok(Events::new())
    }
}
