//! Records of governance: provinces, areas, institutions, calendars and prices. Also the ledger's own
//! metadata.

use super::{PersonNo, PersonRecord, RunProgress, State, Suspension};
use crate::codec;
use crate::command::{AreaTerms, InstitutionKind, Keeping, KinshipScope, ProvinceTerms, Tariff};
use crate::id::{Area, Institution, Position, Province};
use crate::level;
use crate::stamp::{Day, Month, Stamp};
use alloc::boxed::Box;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Inserts a version that applies from a date on, after any versions of the same date.
pub(crate) fn add_version<T>(versions: &mut Vec<(Stamp, T)>, from: Stamp, value: T) {
    let index = versions.partition_point(|(date, _)| *date <= from);
    versions.insert(index, (from, value));
}

/// The last value that applies at this moment.
pub(super) fn in_force<T: Copy>(versions: &[(Stamp, T)], at: Stamp) -> Option<T> {
    versions.iter().rev().find(|(from, _)| *from <= at).map(|(_, value)| *value)
}

impl State {
    /// True if money may move between two areas now. Within a province it always may, and
    /// otherwise both areas must be open (rule `payment-across-provinces`).
    pub(crate) fn is_open_between(&self, first: Area, second: Area) -> bool {
        let is_open = |area| {
            self.areas.get(self.effective_area(area)).is_some_and(|record| record.is_open_at(self.now))
        };
        first.province() == second.province() || is_open(first) && is_open(second)
    }

    /// The terms of an area that are in force.
    pub(crate) fn area_terms(&self, area: Area) -> AreaTerms {
        self.areas.get(self.effective_area(area)).map(|record| record.terms_at(self.now)).unwrap_or_default()
    }

    /// The terms of a province that are in force.
    pub(crate) fn province_terms(&self, province: Province) -> ProvinceTerms {
        self.provinces.get(province).map(|record| record.terms_at(self.now)).unwrap_or_default()
    }

    /// The activation that has put a rule level into force. Only those from [`level::ACTIVATIONS`] on are
    /// known.
    pub(crate) fn activation_of(&self, level: u16) -> Option<Activation> {
        self.activations.iter().find(|(activated, _)| **activated >= level).map(|(_, activation)| *activation)
    }

    /// True if a province has yet to choose who keeps its accounts (rule `outside-choice`).
    pub(crate) fn lacks_account_keeping(&self, province: Province) -> bool {
        self.rule_level() >= level::KEEPING_IS_CHOSEN
            && self
                .provinces
                .get(province)
                .is_none_or(|record| record.changeovers().all(|from| from > self.now))
    }

    /// True if the accounts of an area are externally held at this moment (rule `outside-changeover`).
    pub fn is_area_externally_held(&self, area: Area, at: Stamp) -> bool {
        self.provinces.get(area.province()).is_some_and(|record| record.account_keeping_at(at).outside)
    }

    /// True if the accounts of an area were externally held for the transaction with this time and position.
    /// Later transactions never change the answer, even if they have the same time or, after time was set
    /// back, an earlier one.
    pub(crate) fn was_externally_held(&self, area: Area, at: Stamp, position: Position) -> bool {
        let versions = self.provinces.get(area.province()).and_then(|record| record.keeping.as_deref());
        let version = versions
            .unwrap_or_default()
            .iter()
            .rfind(|(from, keeping)| *from <= at && keeping.set < position);
        version.is_some_and(|(_, keeping)| keeping.outside)
    }

    /// True if the person's account is externally held now.
    pub(crate) fn is_externally_held(&self, person: PersonNo) -> bool {
        self.persons[person]
            .account
            .is_some_and(|account| self.is_area_externally_held(account.area, self.now))
    }

    /// True if the account's quotas do not pay, because the province's book does not cover them (rule
    /// `outside-coverage`).
    pub fn is_uncovered(&self, person: &PersonRecord) -> bool {
        person.life().uncovered.is_some() && self.is_area_externally_held(person.paying_area(), self.time())
    }

    /// True if a beneficiary may draw on a donor's account directly: the accounts belong to one province,
    /// which allows it, and the ledger keeps them (rules `direct-aid` and `outside-spending`).
    pub(crate) fn allows_direct_aid(&self, donor: &PersonRecord, beneficiary: &PersonRecord) -> bool {
        let province = donor.paying_area().province();
        province == beneficiary.area.province()
            && self.province_terms(province).direct_aid
            && !donor.account.is_some_and(|account| self.is_area_externally_held(account.area, self.now))
    }
}

/// The ledger's own metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LedgerRecord {
    /// The id of the cluster in which the ledger began. It stays the same if the ledger is
    /// restored in another cluster.
    #[serde(with = "crate::codec::sixteen")]
    pub cluster: [u8; 16],
    /// Ledger time.
    pub now: Stamp,
    /// The moment of genesis. Its month is the first to be closed.
    pub begun: Stamp,
    /// The next month to close.
    pub clearing: Month,
    /// The day of the last entry.
    pub day: Day,
    /// The number of relations that were accepted so far.
    pub accepted: u64,
    /// Request ids with an earlier time are expired, unless they are still remembered, in
    /// milliseconds. This is the latest value of `now` less the window. It never decreases, so
    /// a forgotten id stays expired even if a new policy makes the window longer.
    pub forgotten_before_ms: u64,
    /// The rule level in force, beginning with 1.
    pub rule_level: u16,
}

/// The moment at which a rule level was put into force.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Activation {
    /// The log index.
    pub index: u64,
    /// Ledger time.
    pub at: Stamp,
}

/// Facts that are needed after ledger time was set back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeSetBackRecord {
    /// Request ids of this time or later, in milliseconds, were never forgotten.
    pub forgotten_until_ms: u64,
    /// The latest ledger time that was ever set back, or 0.
    pub latest: Stamp,
    /// The index of the first log entry whose time was set back.
    pub since: u64,
}

/// A province of the scheme.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProvinceRecord {
    /// The scopes of relatives inside the province, each with its effective date. They are
    /// sorted by date, and later versions come last.
    pub scopes: Vec<(Stamp, KinshipScope)>,
    /// The terms for the province's donors, in the same order.
    pub terms: Vec<(Stamp, ProvinceTerms)>,
    /// The settings of where the province's accounts are kept, in the same order, once there is one.
    #[serde(with = "codec::later")]
    pub keeping: Option<Vec<(Stamp, Keeping)>>,
    /// The progress of the ticks that end its direct aid after a changeover, once they have begun.
    #[serde(with = "codec::later")]
    pub direct_sweep: Option<DirectAidSweep>,
    /// Its progress after restores (rule `restore-catch-up`).
    #[serde(with = "codec::later")]
    pub catch_up: Option<CatchUp>,
}

/// A province's reports that it has caught up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CatchUp {
    /// The last report, unless it was withdrawn.
    pub reported: Option<Moment>,
    /// The last withdrawal.
    pub withdrawn: Option<Moment>,
}

/// The log position and the time of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Moment {
    /// The log position.
    pub position: Position,
    /// Its time.
    pub at: Stamp,
}

/// The progress of the search for a province's direct aid (rule `outside-direct-aid`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum DirectAidSweep {
    /// This number of relations has been examined, from the oldest one on.
    Examined(u64),
    /// No direct aid is left.
    Done,
}

impl ProvinceRecord {
    /// The scope in force at this moment. Without one, it is narrow (rule `relation-kinship`).
    pub fn kinship_scope_at(&self, at: Stamp) -> KinshipScope {
        in_force(&self.scopes, at).unwrap_or(KinshipScope::Narrow)
    }

    /// The terms in force at this moment.
    pub fn terms_at(&self, at: Stamp) -> ProvinceTerms {
        in_force(&self.terms, at).unwrap_or_default()
    }

    /// The setting of where the accounts are kept at this moment.
    pub fn account_keeping_at(&self, at: Stamp) -> Keeping {
        self.keeping.as_deref().and_then(|versions| in_force(versions, at)).unwrap_or_default()
    }

    /// The dates of the settings of where the accounts are kept, in order.
    pub(crate) fn changeovers(&self) -> impl Iterator<Item = Stamp> {
        self.keeping.iter().flatten().map(|(from, _)| *from)
    }
}

/// A pooling area.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AreaRecord {
    /// The times at which the area opens and closes for cross-province aid. They are sorted by
    /// opening, and later versions come last.
    pub openings: Vec<(Stamp, Option<Stamp>)>,
    /// The terms for quotas, each with its effective date. They are sorted by date, and later
    /// versions come last.
    pub terms: Vec<(Stamp, AreaTerms)>,
    /// Its latest payment run, from `level::PAYMENT_RUNS` on.
    #[serde(with = "codec::later")]
    pub payment_run: Option<RunProgress>,
}

impl AreaRecord {
    /// True if the area is open for cross-province aid at this moment. The opening that started
    /// last decides. So a later opening replaces an earlier one from its own start on.
    pub fn is_open_at(&self, at: Stamp) -> bool {
        in_force(&self.openings, at).is_some_and(|until| until.is_none_or(|until| at < until))
    }

    /// The terms in force at this moment.
    pub fn terms_at(&self, at: Stamp) -> AreaTerms {
        in_force(&self.terms, at).unwrap_or_default()
    }
}

/// A designated institution.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstitutionRecord {
    /// Hospital or pharmacy.
    pub kind: InstitutionKind,
    /// The institution's area.
    pub area: Area,
    /// True if it accepts the wallet.
    pub wallet_open: bool,
    /// Set while a supervisor has suspended the institution.
    pub suspended: Option<Suspension>,
    /// Set once it has moved, or has a code before or after its own.
    #[serde(with = "codec::later")]
    pub lineage: Option<Box<Lineage>>,
    /// Its last report that it has caught up. A new institution begins with its province's last report.
    #[serde(with = "codec::later")]
    pub caught_up: Option<Moment>,
}

/// The changes of an institution.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    /// The areas that it has left, each once.
    pub left: Vec<Area>,
    /// All codes that it has succeeded, also through others.
    pub predecessors: Vec<Institution>,
    /// The code that has succeeded it.
    pub successor: Option<Institution>,
    /// The kind as which it was registered by mistake. Payments of that time keep their use.
    #[serde(with = "codec::later")]
    pub former_kind: Option<InstitutionKind>,
}

/// A year's exceptions to the normal working week.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CalendarRecord {
    /// Weekdays that are holidays, in order.
    pub holidays: Vec<Day>,
    /// Weekend days that are working days, in order.
    pub workdays: Vec<Day>,
}

impl CalendarRecord {
    /// True if this day of the year is a working day.
    pub fn is_working_day(&self, day: Day) -> bool {
        if day.is_weekend() {
            self.workdays.binary_search(&day).is_ok()
        } else {
            self.holidays.binary_search(&day).is_err()
        }
    }
}

/// The prices of a premium in an area and a year.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TariffRecord {
    /// The prices, each with its effective date. They are sorted by date, and later versions come last.
    pub versions: Vec<(Stamp, Tariff)>,
}

impl TariffRecord {
    /// The price in force at this moment, if there is one. It is the last version that was effective by then.
    pub fn in_force(&self, at: Stamp) -> Option<Tariff> {
        in_force(&self.versions, at)
    }
}
