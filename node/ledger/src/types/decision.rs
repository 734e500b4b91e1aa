//! Answers: an [`Outcome`] is either the events that happened or a [`Refusal`].

pub use super::event::{
    CaseStep, Event, LegPaid, LegRefunded, Legs, Original, ProvinceSpent, ReleaseCause, Retained, Skipped,
};
pub use super::refusal::Refusal;

use crate::codec;
use crate::id::{Position, RelationId};
use crate::money::Fen;
use crate::stamp::Stamp;
use alloc::boxed::Box;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

/// The events of a transaction. Most transactions have one, which is stored inline without an allocation.
pub type Events = SmallVec<Event, 1>;

/// The answer to a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// The position of the decision in the log. For a repeated request, this is the first decision.
    pub position: Position,
    /// The decision.
    pub outcome: Outcome,
    /// True if this is the remembered answer to an earlier request with this id. Nothing happened now.
    pub repeated: bool,
    /// The position of the request's reversal, if there was one. The request has no effect then.
    pub reversed_by: Option<Position>,
    /// The first request with this id, if the id is refused as reused or expired and the first
    /// one is still known.
    pub first: Option<Box<First>>,
}

/// The decision on an earlier request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct First {
    /// The position of the decision in the log.
    pub position: Position,
    /// The outcome: done or refused.
    pub outcome: Outcome,
    /// The position of its reversal, if there was one.
    pub reversed_by: Option<Position>,
}

impl From<First> for Answer {
    /// The answer to a repeated request.
    fn from(First { position, outcome, reversed_by }: First) -> Answer {
        Answer { repeated: true, reversed_by, ..Answer::new(position, outcome) }
    }
}

impl Answer {
    /// The answer to a new request.
    pub const fn new(position: Position, outcome: Outcome) -> Answer {
        Answer { position, outcome, repeated: false, reversed_by: None, first: None }
    }
}

/// The decision on a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    /// It was done. These events happened, in this order.
    Done(#[serde(deserialize_with = "codec::list")] Events),
    /// It was refused. Nothing changed, but the refusal is remembered.
    Refused(Refusal, Option<Hint>),
}

/// A hint with a refusal: the nearest request that would have been accepted, or the records that prevent this
/// one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Hint {
    /// The largest amount that would have been accepted.
    AtMost(Fen),
    /// The only amount that would have been accepted.
    Exactly(Fen),
    /// The amount that was missing, and the relations with money that were skipped.
    Missing(Fen, Vec<Skipped>),
    /// The moment from which the request is possible.
    From(Stamp),
    /// The earlier payments, holds, relations or bookings.
    Earlier(Vec<Position>),
    /// The largest debit that would have been accepted, and the relations that hold the rest of the account.
    Frozen(Fen, Vec<RelationId>),
    /// The party of a new relation who is not enrolled.
    Unknown(UnknownParty),
}

/// The party of a new relation whom the ledger does not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UnknownParty {
    /// The donor.
    Donor,
    /// The beneficiary.
    Beneficiary,
    /// Both of them.
    Both,
}
