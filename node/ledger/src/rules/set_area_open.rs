//! An area opens for cross-province aid.

use super::{RuleResult, TransactionType, done, ensure, require_unmerged_area};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::Area;
use crate::limits::MAX_OPENINGS;
use crate::stamp::Stamp;
use crate::state::{State, add_version};
use serde::{Deserialize, Serialize};

/// Opens an area for cross-province aid at a date, and may close it at a later one. From its start
/// on, it replaces all openings that started earlier. To close an area early, set an opening from
/// now until the closing date.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetAreaOpen {
    /// The area.
    pub area: Area,
    /// The area is open from this moment, which is not in the past.
    pub from: Stamp,
    /// The area is closed again from this moment.
    pub until: Option<Stamp>,
}

impl TransactionType for SetAreaOpen {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &SetAreaOpen { area, from, until } = self;
        ensure(from >= state.now, Refusal::EffectiveInPast)?;
        ensure(until.is_none_or(|until| from < until), Refusal::PeriodEmpty)?;
        let record = require_unmerged_area(state, area)?;
        ensure(record.openings.len() < MAX_OPENINGS, Refusal::OpeningsFull)?;

        // From here on the setting must succeed.
        let openings = &mut state.areas.get_mut(area).expect("the area is registered").openings;
        add_version(openings, from, until);
        done(Event::AreaOpeningSet { area, from, until })
    }
}
