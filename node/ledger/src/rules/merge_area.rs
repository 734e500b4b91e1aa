//! A pooling area is merged into another one of its province.

use super::{RuleResult, TransactionType, done, ensure, ensure_no_refusal};
use crate::command::{Caller, Premium, Tariff};
use crate::decision::{Event, Refusal};
use crate::id::{Area, FileNumber};
use crate::level;
use crate::stamp::Month;
use crate::state::{MergerRecord, State};
use serde::{Deserialize, Serialize};

/// From the first day of a month on, the persons and institutions of an area count as the pool's, and so do
/// later refunds. The pool's openings, terms and tariffs apply to them (rule `area-merger`). Until then, the
/// merger can be changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergeArea {
    /// The area that ends.
    pub area: Area,
    /// The area that absorbs it. Naming `area` itself withdraws a merger that has not begun.
    pub pool: Area,
    /// The first month of the merger. Ledger time must never have reached it.
    pub month: Month,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for MergeArea {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::National || *caller == Caller::Province(self.area.province())
    }

    fn level(&self) -> u16 {
        level::REORGANISATIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &MergeArea { area, pool, month, file } = self;
        let latest = state.latest_month();
        ensure(month > latest, Refusal::EffectiveInPast)?;
        ensure(state.areas.get(area).and(state.areas.get(pool)).is_some(), Refusal::AreaUnknown)?;
        let planned = state.mergers.get(area);
        ensure(planned.is_none_or(|merger| merger.month > latest), Refusal::AreaMerged)?;
        // A pool has no merger of its own yet, so mergers cannot form a cycle.
        ensure(pool == area || state.mergers.get(pool).is_none(), Refusal::AreaMerged)?;
        ensure(pool != area || planned.is_some(), Refusal::SameArea)?;
        ensure(pool.province() == area.province(), Refusal::OtherProvince)?;
        if state.rule_level() >= level::MERGERS_KEEP_OFFICES {
            self.ensure_aid_continues(state)?;
        }

        // From here on the merger must succeed.
        if pool == area {
            state.mergers.remove(area);
        } else {
            state.mergers.set(area, MergerRecord { pool, month });
        }
        done(Event::AreaMergerSet { area, pool, month, file })
    }
}

impl MergeArea {
    /// Refuses unless the pool will allow, on the first day, all aid that the area would.
    fn ensure_aid_continues(&self, state: &State) -> RuleResult<()> {
        let start = self.month.start();
        let allowed = |area| {
            let record = state.areas.get(area).expect("both areas are registered");
            let terms = record.terms_at(start);
            let offers = |premium, years_ahead| {
                let tariffs = state.tariffs.get((area, premium, self.month.year.saturating_add(years_ahead)));
                let tariff = tariffs.and_then(|tariffs| tariffs.in_force(start));
                tariff.map_or(premium == Premium::Resident, |tariff| tariff != Tariff::NotOffered)
            };
            [
                (record.is_open_at(start), Refusal::AreaClosed),
                (terms.pays_here, Refusal::QuotaClosed),
                (terms.pays_elsewhere, Refusal::QuotaClosed),
                (terms.pays_premiums, Refusal::QuotaClosed),
                (offers(Premium::Resident, 0), Refusal::PremiumNotOffered),
                (offers(Premium::Resident, 1), Refusal::PremiumNotOffered),
                (offers(Premium::Care, 0), Refusal::PremiumNotOffered),
                (offers(Premium::Care, 1), Refusal::PremiumNotOffered),
            ]
        };
        let both = allowed(self.area).into_iter().zip(allowed(self.pool));
        let lost = both.map(|((before, _), (after, reason))| (before && !after).then_some(reason));
        ensure_no_refusal(&lost.collect::<alloc::vec::Vec<_>>())
    }
}
