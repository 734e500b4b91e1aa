//! The province or area for which a load acts.

use client::{Caller, Keeper};

/// The length of a province's code, with which the codes of its areas begin.
const PROVINCE_DIGITS: usize = 2;

/// A province or an area.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scope {
    /// The two digits of the province, or the six of the area.
    pub code: String,
}

impl Scope {
    pub fn province(&self) -> &str {
        &self.code[..PROVINCE_DIGITS]
    }

    /// False for an area.
    pub fn is_province(&self) -> bool {
        self.code.len() == PROVINCE_DIGITS
    }

    /// True for the area itself, or for an area of the province.
    pub fn contains(&self, area: &str) -> bool {
        area.starts_with(&self.code)
    }

    /// True if the scope contains the person's office, or the pooling area into which that office was merged.
    pub fn insures(&self, person: &client::v1::Person) -> bool {
        self.contains(&person.area) || self.contains(&person.office)
    }

    /// The scope as the keeper of accounts.
    pub fn keeper(&self) -> Keeper {
        if self.is_province() { Keeper::Province(self.code.clone()) } else { Keeper::Area(self.code.clone()) }
    }

    /// The scope's agency.
    pub fn caller(&self) -> Caller {
        if self.is_province() { Caller::province(&self.code) } else { Caller::agency(&self.code) }
    }
}
