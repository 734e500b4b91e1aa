//! The members of staff, and their roles.

use crate::error::{Error, Result};
use client::trust::{Job, Name, Office};
use program::tr;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// What a member of staff may do. Everybody may read what the ledger shows to their office.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Only reads.
    Viewer,
    /// Serves citizens.
    Counter,
    /// Clears months.
    Finance,
    /// Approves the items of others.
    Approver,
    /// Only reads, also the work of the whole office and the risk report.
    Auditor,
}

/// The roles that see the work of their whole office, and the risk report.
pub const SUPERVISORS: &[Role] = &[Role::Approver, Role::Auditor];

/// A member of staff.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Clerk {
    pub login: String,
    /// The name for pages and slips. It is the login if the settings have none.
    pub name: String,
    pub office: Office,
    pub roles: BTreeSet<Role>,
    /// The common name of the personal certificate.
    pub common_name: String,
}

impl Clerk {
    /// The name under which the nodes know this person.
    pub fn ledger_name(&self) -> Name {
        staff_name(self.office, &self.login)
    }

    pub fn has(&self, role: Role) -> bool {
        self.roles.contains(&role)
    }

    /// Refuses a person who has none of these roles. Returns the first one that she has.
    pub fn require_any(&self, roles: &[Role]) -> Result<Role> {
        let role = roles.iter().copied().find(|role| self.has(*role));
        role.ok_or_else(|| Error::forbidden("WRONG_ROLE", || tr!("your role does not allow this")))
    }
}

/// A name such as `staff/320500/li.na`.
pub fn staff_name(office: Office, login: &str) -> Name {
    Name::Job(Job::Staff { office, person: login.to_owned() })
}
