//! A province joins the scheme, or changes its scope of relatives.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::{Caller, KinshipScope};
use crate::decision::{Event, Refusal};
use crate::id::Province;
use crate::limits::MAX_SETTING_VERSIONS;
use crate::stamp::Stamp;
use crate::state::{State, add_version};
use serde::{Deserialize, Serialize};

/// A province joins the scheme, or changes the scope of relatives for relations inside it. A
/// narrower scope does not end existing relations (rule `relation-kinship`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterProvince {
    /// The province.
    pub province: Province,
    /// The scope of relatives for relations inside the province.
    pub kinship: KinshipScope,
    /// The scope applies from this moment, which is not in the past. None means now.
    pub effective: Option<Stamp>,
}

impl TransactionType for RegisterProvince {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let province = self.province;
        let effective = self.effective.unwrap_or(state.now);
        ensure(effective >= state.now, Refusal::EffectiveInPast)?;
        let versions = state.provinces.get(province).map_or(0, |record| record.scopes.len());
        ensure(versions < MAX_SETTING_VERSIONS, Refusal::PoliciesFull)?;

        // From here on the registration must succeed.
        add_version(&mut state.provinces.get_or_default(province).scopes, effective, self.kinship);
        done(Event::ProvinceRegistered { province })
    }
}
