//! The ids that a person has lost, and the joins that were undone (rules `correction-wrong-id` and
//! `correction-wrong-join`).

use super::PersonNo;
use crate::id::{Person, Position};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The corrections of a record's ids and joins.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IdHistory {
    /// The id under which the person was enrolled, if that was a freed id. The record's key is then a
    /// substitute, which is never shown.
    pub first_id: Option<Person>,
    /// True if the key may not resolve to this record. The key's alias names its holder.
    pub is_key_freed: bool,
    /// The ids that the person has lost, the oldest first.
    pub lost: Vec<LostId>,
    /// The joins that were undone, with this record on either side.
    pub separations: Vec<UndoneJoin>,
}

/// An id that has stopped leading to a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LostId {
    /// The position of the transaction.
    pub position: Position,
    /// The id.
    pub id: Person,
    /// True if the id went to the other record when a join was undone, and false if it was freed.
    pub join_undone: bool,
}

/// A join that was undone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndoneJoin {
    /// The record that was joined to the other one.
    pub absorbed: PersonNo,
    /// The surviving record.
    pub survivor: PersonNo,
    /// The position of the join.
    pub joined: Position,
    /// The position of its undoing.
    pub undone: Position,
}
