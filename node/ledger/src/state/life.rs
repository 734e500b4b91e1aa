//! The optional details that few persons have, such as later ids or a death. They are boxed, so that the
//! records of all other persons stay small.

use super::{IdHistory, PersonNo, Retention, Suspension};
use crate::codec;
use crate::command::{InsuranceStatus, Termination};
use crate::id::{Person, Position};
use crate::stamp::{Day, Stamp};
use alloc::boxed::Box;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The optional details of a person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OptionalDetails {
    /// The changes of the id, each with the position of its transaction, the oldest first (rule
    /// `correction-id`).
    pub ids: Vec<(Position, Person)>,
    /// All records that were joined to this one, or to one of them.
    pub joined: Vec<PersonNo>,
    /// Other days on which the person set quotas under a daily limit, with the number of times (rule
    /// `time-set-back`).
    pub raises: Vec<(Day, u16)>,
    /// The position of the join and the surviving record, if this record is joined to another one. No rule
    /// changes it while that lasts.
    pub joined_to: Option<(Position, PersonNo)>,
    /// The reason for which the insurance is terminated (rule `account-payout`).
    pub termination: Option<Termination>,
    /// The death (rule `death-last-bills`).
    pub death: Option<Death>,
    /// Set while the province's book does not cover the account's quotas: the position at which the province
    /// said so (rule `outside-coverage`).
    #[serde(with = "codec::later")]
    pub uncovered: Option<Position>,
    /// Set until the insuring province confirms the enrolment: the position of the binding that enrolled the
    /// person (rule `person-provisional`).
    #[serde(with = "codec::later")]
    pub provisional: Option<Position>,
    /// The refunds whose money the account retains, the oldest first (rule `retention-time`).
    #[serde(with = "codec::later")]
    pub retentions: Option<Vec<Retention>>,
    /// Set once an id was freed, or a join was undone.
    #[serde(with = "codec::later")]
    pub id_history: Option<Box<IdHistory>>,
    /// When an employee's insurance was first stopped or in arrears since it was last normal (rule
    /// `person-between-jobs`).
    #[serde(with = "codec::later")]
    pub gap_since: Option<Stamp>,
    /// Set while the agency that keeps the account has suspended it (rule `suspension-account`).
    #[serde(with = "codec::later")]
    pub account_stop: Option<Box<Suspension>>,
}

/// The details of a person who has none.
pub(super) static EMPTY_LIFE: OptionalDetails = OptionalDetails {
    ids: Vec::new(),
    joined: Vec::new(),
    raises: Vec::new(),
    joined_to: None,
    termination: None,
    death: None,
    uncovered: None,
    provisional: None,
    retentions: None,
    id_history: None,
    gap_since: None,
    account_stop: None,
};

/// A registered death.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Death {
    /// The day on which the person died.
    pub day: Day,
    /// The status of the insurance before the registration.
    pub before: InsuranceStatus,
}
