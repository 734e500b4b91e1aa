//! An area sets the price of a premium.

use super::{RuleResult, TransactionType, done, ensure, require_unmerged_area};
use crate::command::{Caller, Premium, Tariff};
use crate::decision::{Event, Refusal};
use crate::id::Area;
use crate::level;
use crate::limits::MAX_SETTING_VERSIONS;
use crate::stamp::Stamp;
use crate::state::{State, add_version};
use serde::{Deserialize, Serialize};

/// Sets the price of a premium for a year, from a date on. Versions for later dates stay as they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetTariff {
    /// The area.
    pub area: Area,
    /// The kind of premium.
    pub premium: Premium,
    /// The year of the premium.
    pub year: u16,
    /// The price applies from this moment, which is not in the past.
    pub effective: Stamp,
    /// The price.
    pub tariff: Tariff,
}

impl TransactionType for SetTariff {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        *caller == Caller::Province(self.area.province())
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        *caller == Caller::National || state.rule_level() >= level::TARIFFS_BIND
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &SetTariff { area, premium, year, effective, tariff } = self;
        ensure(effective >= state.now, Refusal::EffectiveInPast)?;
        require_unmerged_area(state, area)?;
        let key = (area, premium, year);
        let versions = state.tariffs.get(key).map_or(0, |record| record.versions.len());
        ensure(versions < MAX_SETTING_VERSIONS, Refusal::PoliciesFull)?;

        // From here on the setting must succeed.
        add_version(&mut state.tariffs.get_or_default(key).versions, effective, tariff);
        done(Event::TariffSet { area, premium, year })
    }
}
