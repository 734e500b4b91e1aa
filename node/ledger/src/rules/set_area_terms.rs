//! The terms of an area change.

use super::{RuleResult, TransactionType, done, ensure, require_unmerged_area};
use crate::command::{AreaTerms, Caller};
use crate::decision::{Event, Refusal};
use crate::id::Area;
use crate::limits::MAX_SETTING_VERSIONS;
use crate::stamp::Stamp;
use crate::state::{State, add_version};
use serde::{Deserialize, Serialize};

/// Sets the terms for quotas in an area from a date on. Versions for later dates stay as they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetAreaTerms {
    /// The area.
    pub area: Area,
    /// The terms apply from this moment, which is not in the past.
    pub effective: Stamp,
    /// All terms.
    pub terms: AreaTerms,
}

impl TransactionType for SetAreaTerms {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National || *caller == Caller::Province(self.area.province())
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &SetAreaTerms { area, effective, terms } = self;
        ensure(effective >= state.now, Refusal::EffectiveInPast)?;
        let record = require_unmerged_area(state, area)?;
        ensure(record.terms.len() < MAX_SETTING_VERSIONS, Refusal::PoliciesFull)?;

        // From here on the setting must succeed.
        add_version(&mut state.areas.get_or_default(area).terms, effective, terms);
        done(Event::AreaTermsSet { area, effective })
    }
}
