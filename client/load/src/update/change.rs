//! The changes that an update makes to a person. Each is one transaction.

use super::by_number;
use client::v1::transaction::Call;
use client::{Insurance, InsuranceStatus as Status, v1};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The case number that the load gives when it sets a day of death or replaces an id.
const CASE_NUMBER: &str = "gongji-load";

/// The kinds by which changes are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub enum ChangeKind {
    IdReplaced,
    Enrolled,
    /// A provisional enrolment is confirmed or corrected.
    Confirmed,
    /// The insurance replaces one of another agency that is not in force.
    Arrived,
    InsuredAgain,
    InsuranceChanged,
    Moved,
    Resumed,
    Stopped,
    Arrears,
    Frozen,
    Retired,
    Working,
    Terminated,
    Deceased,
    DeathDated,
}

impl ChangeKind {
    /// Its name in JSON.
    pub fn key(self) -> &'static str {
        match self {
            ChangeKind::IdReplaced => "id_replaced",
            ChangeKind::Enrolled => "enrolled",
            ChangeKind::Confirmed => "confirmed",
            ChangeKind::Arrived => "arrived",
            ChangeKind::InsuredAgain => "insured_again",
            ChangeKind::InsuranceChanged => "insurance_changed",
            ChangeKind::Moved => "moved",
            ChangeKind::Resumed => "resumed",
            ChangeKind::Stopped => "stopped",
            ChangeKind::Arrears => "arrears",
            ChangeKind::Frozen => "frozen",
            ChangeKind::Retired => "retired",
            ChangeKind::Working => "working",
            ChangeKind::Terminated => "terminated",
            ChangeKind::Deceased => "deceased",
            ChangeKind::DeathDated => "death_dated",
        }
    }

    /// Its translated label.
    pub fn label(self) -> String {
        match self {
            ChangeKind::IdReplaced => tr!("new identity document"),
            ChangeKind::Enrolled => tr!("new enrolment"),
            ChangeKind::Confirmed => tr!("provisional enrolment replaced"),
            ChangeKind::Arrived => tr!("move from another agency"),
            ChangeKind::InsuredAgain => tr!("enrolment after a termination"),
            ChangeKind::InsuranceChanged => tr!("other kind of insurance"),
            ChangeKind::Moved => tr!("move to another area"),
            ChangeKind::Resumed => tr!("insurance resumed"),
            ChangeKind::Stopped => tr!("insurance stopped"),
            ChangeKind::Arrears => tr!("insurance in arrears"),
            ChangeKind::Frozen => tr!("insurance frozen"),
            ChangeKind::Retired => tr!("retirement"),
            ChangeKind::Working => tr!("no longer retired"),
            ChangeKind::Terminated => tr!("insurance terminated"),
            ChangeKind::Deceased => tr!("death registered"),
            ChangeKind::DeathDated => tr!("day of the death"),
        }
    }

    /// True if it ends an insurance, and its relations for good.
    pub(super) fn ends_insurance(self) -> bool {
        matches!(self, ChangeKind::InsuranceChanged | ChangeKind::Terminated | ChangeKind::Deceased)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub enum Change {
    /// The record of a former document gets the person's id.
    ReplaceId {
        former: uuid::Bytes,
    },
    /// An enrolment. `kind` says what it means for this person.
    Enrol {
        kind: ChangeKind,
        #[serde(with = "by_number")]
        insurance: Insurance,
        area: String,
        retired: bool,
    },
    Move {
        to: String,
    },
    /// A status that is neither terminated nor deceased.
    SetStatus(#[serde(with = "by_number")] Status),
    SetRetired(bool),
    Terminate,
    RegisterDeath,
    DateDeath {
        day: String,
    },
}

impl Change {
    pub fn kind(&self) -> ChangeKind {
        match self {
            Change::ReplaceId { .. } => ChangeKind::IdReplaced,
            Change::Enrol { kind, .. } => *kind,
            Change::Move { .. } => ChangeKind::Moved,
            Change::SetStatus(Status::Stopped) => ChangeKind::Stopped,
            Change::SetStatus(Status::Arrears) => ChangeKind::Arrears,
            Change::SetStatus(Status::Frozen) => ChangeKind::Frozen,
            Change::SetStatus(_) => ChangeKind::Resumed,
            Change::SetRetired(true) => ChangeKind::Retired,
            Change::SetRetired(false) => ChangeKind::Working,
            Change::Terminate => ChangeKind::Terminated,
            Change::RegisterDeath => ChangeKind::Deceased,
            Change::DateDeath { .. } => ChangeKind::DeathDated,
        }
    }

    /// True if these changes stop a person's aid without ending the insurance.
    pub(super) fn suspends_aid(changes: &[Change]) -> bool {
        matches!(changes.first(), Some(Change::SetStatus(status)) if *status != Status::Normal)
    }

    /// The former id, or the new insurance, area or day, if its kind does not say everything.
    pub fn value(&self) -> Option<String> {
        match self {
            Change::Enrol { insurance, area, .. } => Some(format!("{} {area}", i32::from(*insurance))),
            Change::ReplaceId { former } => Some(Uuid::from_bytes(*former).to_string()),
            Change::Move { to } => Some(to.clone()),
            Change::DateDeath { day } => Some(day.clone()),
            Change::SetStatus(_) | Change::SetRetired(_) | Change::Terminate | Change::RegisterDeath => None,
        }
    }

    pub(super) fn call(&self, person: Uuid) -> Call {
        let person = person.to_string();
        match self.clone() {
            Change::ReplaceId { former } => Call::ReplaceId(v1::ReplaceId {
                person: Uuid::from_bytes(former).to_string(),
                new_id: person,
                file: CASE_NUMBER.to_owned(),
            }),
            Change::Enrol { insurance, area, retired, .. } => {
                Call::EnrolPerson(v1::EnrolPerson { person, insurance: insurance.into(), area, retired })
            }
            Change::Move { to } => Call::MoveWithinProvince(v1::MoveWithinProvince { person, to }),
            Change::SetStatus(status) => {
                Call::SetInsuranceStatus(v1::SetInsuranceStatus { person, status: status.into() })
            }
            Change::SetRetired(retired) => Call::SetRetired(v1::SetRetired { person, retired }),
            Change::Terminate => Call::TerminateInsurance(v1::TerminateInsurance {
                person,
                reason: v1::Termination::Other.into(),
            }),
            Change::RegisterDeath => Call::RegisterDeath(v1::RegisterDeath { person }),
            Change::DateDeath { day } => {
                Call::DateDeath(v1::DateDeath { person, day, file: CASE_NUMBER.to_owned() })
            }
        }
    }
}

/// A person who differs from the file. Such persons are ordered by their lines.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub struct ChangedPerson {
    /// The line of the row that takes precedence.
    pub line: u64,
    /// The lines of the person's other rows.
    pub(super) other_lines: Vec<u64>,
    pub(super) person: uuid::Bytes,
    /// The changes, in an order that the rules accept.
    pub changes: Vec<Change>,
}

impl ChangedPerson {
    pub fn person(&self) -> Uuid {
        Uuid::from_bytes(self.person)
    }
}
