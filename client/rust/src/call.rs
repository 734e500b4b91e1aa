//! A transaction that is being built: its payload, its request id and its deadline.

mod transaction_types;

use crate::connect::Client;
use crate::error::Error;
use crate::outcome::Outcome;
use crate::query::Read;
use crate::request::{Prepared, RequestId};
use prost_types::Timestamp;
use proto::v1 as pb;
use proto::v1::transaction::Call as PbCall;
use std::time::{Duration, SystemTime};

/// A transaction that is being built.
///
/// Its request id exists before it is sent, so you can write it down first. Sending the call again
/// sends the same id and the same bytes, so it is never done twice.
#[derive(Clone, Debug)]
#[must_use = "a call does nothing until it is sent"]
pub struct Call<V> {
    client: Client,
    request: RequestId,
    not_after: Option<SystemTime>,
    pub(crate) payload: V,
}

/// A transaction type: one of the messages of [`v1::transaction::Call`](pb::transaction::Call).
pub trait TransactionType: Clone {
    /// Wraps the payload in its variant of the API's `Call`.
    fn into_call(self) -> PbCall;
}

impl Client {
    /// Prepares any transaction from its message. Most have a method of their own, such as
    /// [`Client::settle`].
    pub fn call<V: TransactionType>(&self, payload: V) -> Call<V> {
        Call::new(self, payload)
    }
}

impl<V: TransactionType> Call<V> {
    pub(crate) fn new(client: &Client, payload: V) -> Call<V> {
        Call { client: client.clone(), request: RequestId::fresh(), not_after: None, payload }
    }

    /// The transaction's request id, for your own records.
    pub const fn request_id(&self) -> RequestId {
        self.request
    }

    /// Uses a request id that was made earlier.
    pub fn with_request_id(mut self, request: RequestId) -> Call<V> {
        self.request = request;
        self
    }

    /// Changes fields that have no method of their own.
    pub fn with(mut self, change: impl FnOnce(&mut V)) -> Call<V> {
        change(&mut self.payload);
        self
    }

    /// Has the ledger refuse the transaction after this ledger time. Then a lost reply cannot
    /// become a late payment.
    pub fn not_after(mut self, moment: SystemTime) -> Call<V> {
        self.not_after = Some(moment);
        self
    }

    /// Sets the deadline for sending. The default is the client's.
    pub fn within(mut self, deadline: Duration) -> Call<V> {
        self.client = self.client.within(deadline);
        self
    }

    /// The transaction as a message.
    pub fn transaction(&self) -> pb::Transaction {
        pb::Transaction {
            request_id: self.request.to_string(),
            caller: self.client.caller.as_ref().map(pb::Caller::from),
            not_after: self.not_after.map(Timestamp::from),
            signature: bytes::Bytes::new(),
            call: Some(self.payload.clone().into_call()),
        }
    }

    /// Encodes the transaction, for a [`Submitter`](crate::Submitter).
    pub fn prepare(&self) -> Prepared {
        Prepared::of(self.request, &self.transaction())
    }

    /// Sends the transaction until its outcome is known or the deadline passes. It sends the same
    /// bytes each time, to one node after the other.
    pub async fn send(&self) -> Result<Outcome, Error> {
        self.client.submit(&self.prepare()).await
    }

    /// A dry run (预结算): returns the outcome that the transaction would have now, without changing anything.
    ///
    /// The outcome may differ when the transaction is sent. Ids and log positions in the answer are not real.
    pub async fn forecast(&self) -> Result<Read<Outcome>, Error> {
        self.client.forecast(&self.prepare()).await
    }
}

impl<V: TransactionType> From<Call<V>> for Prepared {
    fn from(call: Call<V>) -> Prepared {
        call.prepare()
    }
}

impl<V: TransactionType> From<&Call<V>> for Prepared {
    fn from(call: &Call<V>) -> Prepared {
        call.prepare()
    }
}
