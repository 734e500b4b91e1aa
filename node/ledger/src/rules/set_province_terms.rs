//! The terms of a province change.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::{Caller, ProvinceTerms};
use crate::decision::{Event, Refusal};
use crate::id::Province;
use crate::limits::MAX_SETTING_VERSIONS;
use crate::stamp::Stamp;
use crate::state::{State, add_version};
use serde::{Deserialize, Serialize};

/// Sets the terms for a province's donors from a date on. Versions for later dates stay as they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetProvinceTerms {
    /// The province.
    pub province: Province,
    /// The terms apply from this moment, which is not in the past.
    pub effective: Stamp,
    /// All terms.
    pub terms: ProvinceTerms,
}

impl TransactionType for SetProvinceTerms {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National || *caller == Caller::Province(self.province)
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &SetProvinceTerms { province, effective, terms } = self;
        ensure(effective >= state.now, Refusal::EffectiveInPast)?;
        let record = state.provinces.get(province).ok_or(Refusal::ProvinceUnknown)?;
        ensure(record.terms.len() < MAX_SETTING_VERSIONS, Refusal::PoliciesFull)?;

        // From here on the setting must succeed.
        add_version(&mut state.provinces.get_or_default(province).terms, effective, terms);
        done(Event::ProvinceTermsSet { province, effective })
    }
}
