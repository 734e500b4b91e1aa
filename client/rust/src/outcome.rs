//! Outcomes of transactions.

use crate::error::Error;
use crate::request::RequestId;
use proto::Text;
use proto::catalogue::{self, ReasonText};
use proto::v1::event::Kind;
use proto::v1::{self as pb, Reason};
use std::fmt;
use std::time::Duration;

/// The outcome of a transaction.
///
/// There will be no other one, so a `match` needs no `_`, and the compiler names the outcome that a program
/// forgets.
#[derive(Clone, Debug, PartialEq)]
#[must_use = "a transaction may have been refused, or its outcome may be unknown"]
pub enum Outcome {
    /// The transaction was done. This is final.
    Done(Success),
    /// The transaction was done and later reversed, so it has no effect any more. This is final.
    /// Only a request that is sent or looked up again can get this outcome.
    Reversed {
        /// The events of the transaction, which no longer count.
        success: Success,
        /// The log position of the reversal: "INDEX-PLACE".
        by: String,
    },
    /// A rule refused the transaction, and nothing changed. This is final, except for three reasons
    /// that the ledger does not remember (see [`Refused::is_final`]). Those say nothing about other
    /// copies with the same request id:
    ///
    /// - `RequestTooEarly`: this machine's clock was ahead when the id was made. An earlier copy
    ///   that is still on its way may be done once ledger time comes near the id. So treat it like
    ///   [`Outcome::Unknown`]: send the same call again later, and no other call instead. It is
    ///   never done twice.
    /// - `RequestExpired`: the ledger no longer remembers ids that are this old. An earlier copy
    ///   may have been done. See [`Refused::first`], and look for the payment's reference in the
    ///   reconciliation of the day. If the id is new, this machine's clock is behind.
    /// - `NotBegun`: the ledger has not begun. A copy that is still on its way may be done after it begins.
    Refused(Refused),
    /// The transaction was sent, but no reply came in time. It may have been done or not.
    ///
    /// Send the same call again, or use [`ask_again`](crate::Client::ask_again) with the id. It is
    /// never done twice. If it is no longer wanted, [`reverse`](crate::Client::reverse) it.
    Unknown(RequestId),
}

/// The error of a transaction that was not done, or that may not have been done.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum NotDone {
    /// The transaction was refused.
    #[error("{0}")]
    Refused(Refused),
    /// The transaction was done and later reversed.
    #[error("request {request} was done, and later reversed at {by}")]
    Reversed {
        /// The request id.
        request: RequestId,
        /// The log position of the reversal: "INDEX-PLACE".
        by: String,
    },
    /// The outcome is unknown.
    #[error("the outcome of request {0} is unknown: send it again with the same id, or ask for its receipt")]
    Unknown(RequestId),
}

impl Outcome {
    /// Returns the result if the transaction was done and not reversed.
    pub fn done(self) -> Result<Success, NotDone> {
        match self {
            Outcome::Done(success) => Ok(success),
            Outcome::Reversed { success, by } => Err(NotDone::Reversed { request: success.request_id, by }),
            Outcome::Refused(refused) => Err(NotDone::Refused(refused)),
            Outcome::Unknown(request) => Err(NotDone::Unknown(request)),
        }
    }

    /// The transaction's request id.
    pub fn request_id(&self) -> RequestId {
        match self {
            Outcome::Done(success) | Outcome::Reversed { success, .. } => success.request_id,
            Outcome::Refused(refused) => refused.request_id,
            Outcome::Unknown(request) => *request,
        }
    }
}

/// The result of a successful transaction: its events and its position in the log.
#[derive(Clone, Debug, PartialEq)]
pub struct Success {
    /// The transaction's request id.
    pub request_id: RequestId,
    /// The index of its log entry. To see your own writes, read with
    /// [`Consistency::AtLeast`](crate::Consistency) this index.
    pub index: u64,
    /// The position within the log entry, from 0.
    pub place: u32,
    /// True if the ledger remembered this answer from an earlier request with the same id.
    pub repeated: bool,
    /// The events, in order.
    pub events: Vec<pb::Event>,
}

/// The effect of a successful request for quota. Only `InForce` lets the beneficiary pay.
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum Raise<'a> {
    /// The quota is in force.
    InForce(&'a pb::QuotaSet),
    /// The money is frozen, and waits until the beneficiary accepts the offer.
    Offered(&'a pb::OfferMade),
    /// Nothing is frozen yet. The donor's account is externally held, and its province funds or declines the
    /// application. [`Client::application`](crate::Client::application) and the feed have the answer. Over
    /// HTTP, this is the outcome `OUTCOME_PENDING`.
    Applied(&'a pb::ApplicationMade),
}

impl Success {
    /// The effect of a request for quota or of a funding: a quota, an offer or an application. None for other
    /// transactions, and for quota imported from the earlier wallet system (医保钱包 1.0).
    pub fn raise(&self) -> Option<Raise<'_>> {
        self.kinds().find_map(|kind| match kind {
            Kind::QuotaSet(event) => Some(Raise::InForce(event)),
            Kind::OfferMade(event) => Some(Raise::Offered(event)),
            Kind::ApplicationMade(event) => Some(Raise::Applied(event)),
            _ => None,
        })
    }

    /// The id of the application that was made.
    pub fn application(&self) -> Option<&str> {
        match self.raise()? {
            Raise::Applied(made) => Some(&made.application),
            Raise::InForce(_) | Raise::Offered(_) => None,
        }
    }

    /// The debit: its amount, and the balance afterwards.
    pub fn debited(&self) -> Option<&pb::AccountDebited> {
        self.kinds().find_map(|kind| match kind {
            Kind::AccountDebited(event) => Some(event),
            _ => None,
        })
    }

    /// The id of the proposed or imported relation.
    pub fn relation(&self) -> Option<&str> {
        self.kinds().find_map(|kind| match kind {
            Kind::RelationProposed(event) => Some(event.relation.as_str()),
            _ => None,
        })
    }

    /// The id of the offer.
    pub fn offer(&self) -> Option<&str> {
        self.kinds().find_map(|kind| match kind {
            Kind::OfferMade(event) => Some(event.offer.as_str()),
            _ => None,
        })
    }

    /// The id of the transfer case.
    pub fn case(&self) -> Option<&str> {
        self.kinds().find_map(|kind| match kind {
            Kind::TransferApplied(event) => Some(event.case.as_str()),
            _ => None,
        })
    }

    /// The spending hold: its id and the shares of all payers.
    pub fn authorised(&self) -> Option<&pb::SpendAuthorised> {
        self.kinds().find_map(|kind| match kind {
            Kind::SpendAuthorised(event) => Some(event),
            _ => None,
        })
    }

    /// The reversal: the part of the original that it undid.
    pub fn reversed(&self) -> Option<&pb::Reversed> {
        self.kinds().find_map(|kind| match kind {
            Kind::Reversed(event) => Some(event),
            _ => None,
        })
    }

    /// The state of a bill after a revision.
    pub fn bill_revised(&self) -> Option<&pb::BillRevised> {
        self.kinds().find_map(|kind| match kind {
            Kind::BillRevised(event) => Some(event),
            _ => None,
        })
    }

    /// The reversal of a payment by its reference.
    pub fn payment_reversed(&self) -> Option<&pb::PaymentReversed> {
        self.kinds().find_map(|kind| match kind {
            Kind::PaymentReversed(event) => Some(event),
            _ => None,
        })
    }

    /// The settlement: its id and the shares of all payers.
    pub fn settled(&self) -> Option<&pb::Settled> {
        self.kinds().find_map(|kind| match kind {
            Kind::Settled(event) => Some(event),
            _ => None,
        })
    }

    /// The refund: the amounts that went back to each payer.
    pub fn refunded(&self) -> Option<&pb::Refunded> {
        self.kinds().find_map(|kind| match kind {
            Kind::Refunded(event) => Some(event),
            _ => None,
        })
    }

    fn kinds(&self) -> impl Iterator<Item = &Kind> {
        self.events.iter().filter_map(|event| event.kind.as_ref())
    }
}

/// A refusal: its reason and its position in the log.
#[derive(Clone, Debug, PartialEq)]
pub struct Refused {
    /// The transaction's request id.
    pub request_id: RequestId,
    /// The reason. [`Reason::Unspecified`] stands for a number that this version of the SDK does not know.
    pub reason: Reason,
    /// The reason's number in the catalogue.
    pub number: i32,
    /// The index of the log entry.
    pub index: u64,
    /// The position within the log entry, from 0.
    pub place: u32,
    /// True if the ledger remembered this answer from an earlier request with the same id.
    pub repeated: bool,
    /// For `RequestReused` and `RequestExpired`: the outcome of the first transaction with this id,
    /// if the ledger still knows it. It may have been done, so check this before you use a new id.
    pub first: Option<Box<Outcome>>,
    /// The log position ("INDEX-PLACE") at which the sender reversed this request, if it did.
    pub reversed_by: Option<String>,
    /// The closest request that would have succeeded, or the records that blocked this one. Only for some
    /// reasons. Its `to_string` says "at most 300.00 yuan".
    pub hint: Option<Box<pb::Hint>>,
}

impl Refused {
    /// True if the same call was not done and never will be. False for `RequestTooEarly`, `RequestExpired`
    /// and `NotBegun`, which the ledger does not remember. See [`Outcome::Refused`].
    pub const fn is_final(&self) -> bool {
        !matches!(self.reason, Reason::RequestTooEarly | Reason::RequestExpired | Reason::NotBegun)
    }

    /// The catalogue's explanation and advice, in Chinese and in English.
    pub fn text(&self) -> &'static ReasonText {
        catalogue::text(self.reason)
    }

    /// The explanation in Chinese.
    pub fn zh(&self) -> &'static str {
        self.text().zh
    }
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.text();
        write!(f, "refused ({} {}): {}", self.number, text.name, text.en)?;
        if let Some(hint) = self.hint.as_ref().filter(|hint| hint.kind.is_some()) {
            write!(f, ": {hint}")?;
        }
        write!(f, ". {}", text.hint_en)?;
        match self.first.as_deref() {
            Some(Outcome::Done(first)) => {
                write!(f, ". The first one was done at {}-{}", first.index, first.place)
            }
            Some(Outcome::Reversed { success, by }) => {
                write!(
                    f,
                    ". The first one was done at {}-{} and reversed at {by}",
                    success.index, success.place
                )
            }
            Some(Outcome::Refused(first)) => {
                write!(
                    f,
                    ". The first one was refused at {}-{}: {}",
                    first.index,
                    first.place,
                    first.text().en
                )
            }
            Some(Outcome::Unknown(_)) | None => Ok(()),
        }
    }
}

/// A server's result for one transaction of a batch.
pub(crate) enum ItemResult {
    /// The transaction is decided.
    Final(Outcome),
    /// The transaction is malformed and never entered the log.
    Malformed(Error),
    /// The transaction may not be decided, for this reason. Retry, after the delay if the node names one.
    Undecided(Reason, Option<Duration>),
}

/// Reads an encoded result, like [`from_proto`].
pub(crate) fn decode(request: RequestId, bytes: &[u8]) -> Option<ItemResult> {
    // Most results have one event, and an empty `Vec` would grow to a capacity of four.
    let mut result = pb::Result { events: Vec::with_capacity(1), ..pb::Result::default() };
    prost::Message::merge(&mut result, bytes).ok()?;
    from_proto(request, result)
}

/// Reads a result. Returns none if it belongs to another request, or if this version does not understand it.
pub(crate) fn from_proto(request: RequestId, result: pb::Result) -> Option<ItemResult> {
    let mut buffer = [0; uuid::fmt::Hyphenated::LENGTH];
    if result.request_id != *request.uuid().hyphenated().encode_lower(&mut buffer) {
        return None;
    }
    let outcome = result.outcome();
    let success = |result: pb::Result| Success {
        request_id: request,
        index: result.index,
        place: result.place,
        repeated: result.repeated,
        events: result.events,
    };
    Some(match outcome {
        pb::Outcome::Done => ItemResult::Final(Outcome::Done(success(result))),
        pb::Outcome::Reversed => {
            let by = result.reversed_by.clone();
            ItemResult::Final(Outcome::Reversed { success: success(result), by })
        }
        pb::Outcome::Refused => {
            let reason = result.reason();
            let number = result.reason;
            let first = match result.first.and_then(|first| from_proto(request, *first)) {
                Some(ItemResult::Final(first)) => Some(Box::new(first)),
                Some(ItemResult::Malformed(_) | ItemResult::Undecided(..)) | None => None,
            };
            let index = result.index;
            let place = result.place;
            let repeated = result.repeated;
            let reversed_by = Some(result.reversed_by).filter(|by| !by.is_empty());
            let refused = Refused {
                request_id: request,
                reason,
                number,
                index,
                place,
                repeated,
                first,
                reversed_by,
                hint: result.hint.map(Box::new),
            };
            ItemResult::Final(Outcome::Refused(refused))
        }
        pb::Outcome::Malformed => {
            let problem = Text::received(result.problem, result.problem_text);
            ItemResult::Malformed(Error::Malformed { field: result.field, problem })
        }
        pb::Outcome::Unknown => {
            let retry_after =
                result.retry_after_ms.map(|retry_after| Duration::from_millis(retry_after.into()));
            ItemResult::Undecided(result.reason(), retry_after)
        }
        pb::Outcome::Unspecified => return None,
    })
}
