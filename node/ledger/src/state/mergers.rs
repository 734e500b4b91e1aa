//! Areas that are merged into others (rule `area-merger`).
//!
//! A merger changes no person and no institution. Their records keep the old area, and every reader looks up
//! its effective area: the pool into which it was merged. A merger begins with a month in which nothing was
//! decided yet, so the effective area of a month with decisions never changes.
//!
//! The effective area pays and clears. The area in a record is the *office*, which goes on acting for its
//! persons (rule `area-office`).

use super::{Areas, PersonNo, State};
use crate::id::Area;
use crate::level;
use crate::stamp::Month;
use core::iter::successors;
use serde::{Deserialize, Serialize};

/// The merger of an area.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergerRecord {
    /// The area of the same province that absorbs the merged one.
    pub pool: Area,
    /// The first month in which the merged area counts as `pool`.
    pub month: Month,
}

impl State {
    /// The effective area in a month: the area itself, or the pool into which it was merged by then.
    pub fn effective_area_in(&self, area: Area, month: Month) -> Area {
        self.mergers_from(area)
            .take_while(|merger| merger.month <= month)
            .last()
            .map_or(area, |merger| merger.pool)
    }

    /// The effective area at the current ledger time.
    pub fn effective_area(&self, area: Area) -> Area {
        if self.mergers.is_empty() { area } else { self.effective_area_in(area, self.time().month()) }
    }

    /// The office of an area. Below `level::MERGERS_KEEP_OFFICES`, a pool replaces it.
    pub fn office(&self, area: Area) -> Area {
        if self.rule_level() >= level::MERGERS_KEEP_OFFICES { area } else { self.effective_area(area) }
    }

    /// The offices that insure a person and keep the account.
    pub fn offices(&self, person: PersonNo) -> Areas {
        let Areas { insurance, account } = self.persons[person].areas();
        Areas { insurance: self.office(insurance), account: self.office(account) }
    }

    /// The office meant by a request that names an area for a known person. Naming the person's own pool
    /// keeps the current office.
    pub(crate) fn resolve_office(&self, person: PersonNo, named: Area) -> Area {
        if named == self.home_area(person) { self.offices(person).insurance } else { self.office(named) }
    }

    /// The areas whose agencies act for the persons and institutions of an area: its office and its pool.
    pub fn agencies_of(&self, area: Area) -> [Area; 2] {
        [self.office(area), self.effective_area(area)]
    }

    /// An area, and all pools into which it was or will be merged.
    pub(crate) fn pools_of(&self, area: Area) -> impl Iterator<Item = Area> {
        core::iter::once(area).chain(self.mergers_from(area).map(|merger| merger.pool))
    }

    /// The merger of an area, that of its pool, and so on. The audit also calls this on corrupt states, so
    /// the length is limited in case they form a cycle.
    fn mergers_from(&self, area: Area) -> impl Iterator<Item = &MergerRecord> {
        successors(self.mergers.get(area), |merger| self.mergers.get(merger.pool)).take(self.mergers.len())
    }

    /// The area that insures a person now.
    pub fn home_area(&self, person: PersonNo) -> Area {
        self.effective_area(self.persons[person].area)
    }

    /// The area that keeps a person's account now, or that of the insurance if there is no account.
    pub fn account_area(&self, person: PersonNo) -> Area {
        self.effective_area(self.persons[person].paying_area())
    }

    /// The effective areas of a person's insurance and account in a month.
    pub(crate) fn effective_areas_in(&self, areas: Areas, month: Month) -> Areas {
        Areas {
            insurance: self.effective_area_in(areas.insurance, month),
            account: self.effective_area_in(areas.account, month),
        }
    }
}
