//! The optional details that few persons have, such as later ids or a death. They are boxed, so that the
//! records of all other persons stay small.

use super::PersonNo;
use crate::codec;
use crate::command::{InsuranceStatus, Termination};
use crate::id::{Person, Position};
use crate::stamp::Day;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The optional details of a person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Life {
    /// The changes of the id, each with the position of its transaction, the oldest first (rule `correction-id`).
    pub ids: Vec<(Position, Person)>,
    /// All records that were joined to this one, or to one of them.
    pub joined: Vec<PersonNo>,
    /// Other days on which the person set quotas under a daily limit, with the number of times (rule `time-set-back`).
    pub raises: Vec<(Day, u16)>,
    /// The position of the join and the surviving record, if this record was joined to another one. No rule
    /// changes it after that.
    pub joined_to: Option<(Position, PersonNo)>,
    /// The reason for which the insurance is terminated (rule `account-payout`).
    pub termination: Option<Termination>,
    /// The death (rule `death-last-bills`).
    pub death: Option<Death>,
    /// Set while the province's book does not cover the account's quotas: the position at which the province
    /// said so (rule `outside-coverage`).
    #[serde(with = "codec::later")]
    pub uncovered: Option<Position>,
    /// Set until the insuring province speaks of the person: the position of the binding that has enrolled
    /// the person (rule `person-provisional`).
    #[serde(with = "codec::later")]
    pub provisional: Option<Position>,
}

/// The details of a person who has none.
pub(super) static EMPTY_LIFE: Life = Life {
    ids: Vec::new(),
    joined: Vec::new(),
    raises: Vec::new(),
    joined_to: None,
    termination: None,
    death: None,
    uncovered: None,
    provisional: None,
};

/// A registered death.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Death {
    /// The day on which the person died.
    pub day: Day,
    /// The status of the insurance before the registration.
    pub before: InsuranceStatus,
}
