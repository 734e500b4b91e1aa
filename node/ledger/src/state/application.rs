//! Applications for quota (共济申请), in provinces with externally held accounts.

use super::{ApplicationNo, RecordNo, RelationNo, State};
use crate::command::{Caller, DeclineReason, Expiry};
use crate::id::Area;
use crate::money::Fen;
use crate::stamp::Stamp;
use serde::{Deserialize, Serialize};

/// A donor's request for quota. It spends nothing until the province funds it (rule `outside-application`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApplicationRecord {
    /// The relation.
    pub relation: RelationNo,
    /// The amount.
    pub amount: Fen,
    /// The change to the quota's expiry when the application is funded.
    pub expiry: Expiry,
    /// The moment at which it was made.
    pub made: Stamp,
    /// From this moment on, it cannot be answered.
    pub lapses: Stamp,
    /// The state of the application.
    pub state: ApplicationState,
    /// The agency that made it at its counter.
    pub agency: Option<Caller>,
}

impl ApplicationRecord {
    /// True if it can still be answered. A late one cannot, even before a tick closes it (rule
    /// `time-expiry`).
    pub fn is_open(&self, now: Stamp) -> bool {
        self.state == ApplicationState::Open && now < self.lapses
    }
}

/// The state of an application.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ApplicationState {
    /// It waits for the donor's province.
    Open,
    /// The province has funded it.
    Funded,
    /// The province has declined it.
    Declined(DeclineReason),
    /// Its time has passed, or its relation has ended.
    Lapsed,
}

impl State {
    /// The area that kept the donor's account when an application was made. Its province must answer it.
    pub(crate) fn area_applied_to(&self, application: ApplicationNo) -> Area {
        let donor = self.relations[self.applications[application].relation].donor;
        self.areas_before(donor, self.applications.key(application).0).account
    }

    /// The open applications of a relation, the oldest first. Some may be expired.
    pub fn applications_of(&self, relation: RelationNo) -> impl Iterator<Item = ApplicationNo> {
        let range = (relation, RecordNo::MIN)..=(relation, RecordNo::MAX);
        self.applications_by_relation.range(range).map(|(_, application)| application)
    }
}
