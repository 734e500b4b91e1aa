//! The values in requests, and the parties that send them.

pub use super::insurance::{
    CancellationStep, Credential, CredentialKind, CreditKind, DebitReason, DeclineReason, DirectLimits,
    DisputeReason, Enrolment, Expiry, ExportTable, InstitutionKind, Insurance, InsuranceStatus, Invoice,
    Kinship, KinshipScope, Party, PayoutReason, Premium, Spend, SuspensionReason, Tariff, Termination,
};
pub use super::parameters::{AreaTerms, FundLevel, Keeping, Policy, ProvinceTerms};

use crate::id::{Area, Institution, Person, Province};
use serde::{Deserialize, Serialize};

/// The party that sends a request (rule `rights-table`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Caller {
    /// The national agency.
    National,
    /// A province's agency.
    Province(Province),
    /// The agency of one pooling area.
    Agency(Area),
    /// A designated institution.
    Institution(Institution),
    /// The platform (app), on behalf of a person who has logged in.
    Person(Person),
    /// An auditor, who reads everything and writes nothing.
    Auditor,
    /// A node of the cluster.
    Node,
}

impl Caller {
    /// The caller itself, if it is the agency of an area or a province.
    pub(crate) fn agency(&self) -> Option<Caller> {
        matches!(self, Caller::Agency(_) | Caller::Province(_)).then_some(*self)
    }
}
