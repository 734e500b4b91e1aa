//! A province says that it has entered again what a restore has lost.

use super::{RuleResult, Verb, ensure};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::Province;
use crate::level;
use crate::state::State;
use serde::{Deserialize, Serialize};

/// Ends the province's catching up with all restores so far, or resumes it (rule `restore-catch-up`). No rule depends on it:
/// [`crate::query::catch_up`] tells the gateways.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportCaughtUp {
    /// The province.
    pub province: Province,
    /// True if an earlier report was too early.
    pub withdrawn: bool,
}

impl Verb for ReportCaughtUp {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National || *caller == Caller::Province(self.province)
    }

    fn level(&self) -> u16 {
        level::CATCH_UP
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        ensure(state.provinces.get(self.province).is_some(), Refusal::ProvinceUnknown)?;

        // From here on the report must succeed.
        state.provinces.get_or_default(self.province).caught_up = (!self.withdrawn).then_some(state.position);
        Ok(Events::new())
    }
}
