//! A pooling area joins the scheme.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::Area;
use crate::state::{AreaRecord, State};
use serde::{Deserialize, Serialize};

/// A pooling area joins the scheme. It is closed for cross-province aid until it is opened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisterArea {
    /// The area.
    pub area: Area,
}

impl TransactionType for RegisterArea {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let area = self.area;
        ensure(state.provinces.get(area.province()).is_some(), Refusal::ProvinceUnknown)?;
        ensure(state.areas.get(area).is_none(), Refusal::AreaExists)?;

        // From here on the registration must succeed.
        state.areas.set(area, AreaRecord::default());
        done(Event::AreaRegistered { area })
    }
}
