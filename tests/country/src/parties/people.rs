//! The insured, and the relations between them.

use crate::deployment::ledger::Role;
use gateway::PersonKey;

/// The national key for persons' ids.
pub const PERSON_KEY: &str = "a-made-up-key-for-the-persons-of-this-test";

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

/// A real person. Everything else names one by the index in the country's list, whatever the ids are.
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
    pub is_alive: bool,
}

impl Person {
    pub fn app(&self) -> Role {
        Role::App(self.id.clone())
    }

    pub fn agency(&self) -> Role {
        Role::Agency(self.area)
    }
}

#[derive(Clone, Debug)]
pub struct Relation {
    pub id: String,
    pub donor: usize,
    pub beneficiary: usize,
    pub is_active: bool,
}
