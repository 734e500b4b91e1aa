//! The insured.

use crate::deployment::certificates::PERSON_KEY;
use crate::deployment::ledger::Role;
use crate::money::Fen;
use gateway::PersonKey;
use time::Date;

/// The ledger's id for the number of an identity card.
pub fn id_of(number: &str) -> String {
    PersonKey::new(PERSON_KEY).person("01", number)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Insurance {
    Employee,
    Resident,
}

impl Insurance {
    pub fn name(self) -> &'static str {
        match self {
            Insurance::Employee => "INSURANCE_EMPLOYEE",
            Insurance::Resident => "INSURANCE_RESIDENT",
        }
    }

    pub fn insutype(self) -> &'static str {
        match self {
            Insurance::Employee => "310",
            Insurance::Resident => "390",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    NotEnrolled,
    Provisional,
    Normal,
    Arrears,
    Stopped,
    Terminated,
    Deceased,
}

/// A person as the ledger must have him or her, after all that it was told. The provinces' registers are
/// ahead of that. Everything else names a person by the index in the country's list, whatever the ids are.
#[derive(Clone, Debug)]
pub struct Person {
    pub family: usize,
    /// The number on the card that the person shows, and the id that follows from it.
    pub number: String,
    pub id: String,
    pub insurance: Insurance,
    pub area: &'static str,
    /// The area that keeps the personal account, if there is one.
    pub account_area: Option<&'static str>,
    pub status: Status,
    /// The refusal while the person is suspended or in a transfer.
    pub barred: Option<&'static str>,
    /// True while the book cannot freeze all of the person's quotas.
    pub is_uncovered: bool,
    /// What the account has paid while the ledger kept it, less the refunds.
    pub spent_inside: Fen,
    /// The last day on which money may have come back to the account or to its quotas.
    pub refunded_on: Option<Date>,
    /// The day on which an employee's stop or arrears have begun.
    pub gap_since: Option<Date>,
}

impl Person {
    pub fn new(family: usize, number: String, insurance: Insurance, area: &'static str) -> Person {
        Person {
            family,
            id: id_of(&number),
            number,
            insurance,
            area,
            account_area: None,
            status: Status::NotEnrolled,
            barred: None,
            is_uncovered: false,
            spent_inside: 0,
            refunded_on: None,
            gap_since: None,
        }
    }

    /// The reason for which the ledger pays no bill of this person.
    pub fn why_no_patient(&self) -> Option<&'static str> {
        match self.status {
            Status::NotEnrolled => Some("PERSON_UNKNOWN"),
            Status::Terminated => Some("INSURANCE_TERMINATED"),
            Status::Deceased => Some("PERSON_DECEASED"),
            Status::Provisional | Status::Normal | Status::Arrears | Status::Stopped => self.barred,
        }
    }

    pub fn app(&self) -> Role {
        Role::App(self.id.clone())
    }

    pub fn agency(&self) -> Role {
        Role::Agency(self.area)
    }
}
