//! Submits transactions, one by one or in batches, and looks up their results.

use crate::caller::Caller;
use crate::connect::{Client, ConnectSettings};
use crate::error::{Error, may_be_decided};
use crate::outcome::{self, ItemResult, Outcome};
use crate::query::reply_index;
use crate::request::{Prepared, RequestId, TRANSACTION_BYTES_MAX};
use crate::retry::{Backoff, RetryError, describe};
use crate::unary::{unary, with_timeout};
use bytes::Bytes;
use proto::Text;
use proto::counted::SHORT_MAX;
use proto::encoded::{EncodedBatch, EncodedResults};
use proto::v1::{self as pb, Reason};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::{Request, Status};

/// The maximum number of transactions in one message.
pub const BATCH_MAX: usize = 8_190;
/// The maximum size of the transactions in one message. The largest transaction fits.
const MAX_BATCH_BYTES: usize = 3 * TRANSACTION_BYTES_MAX;

/// `SubmitRequest` with a transaction that is already encoded. It has the same bytes on the wire.
#[derive(Clone, PartialEq, prost::Message)]
struct EncodedRequest {
    #[prost(bytes = "bytes", tag = "1")]
    transaction: Bytes,
    #[prost(message, optional, tag = "2")]
    seal: Option<pb::Seal>,
}

impl Client {
    /// Sends a transaction until its outcome is known or the deadline passes. It sends the same
    /// bytes each time, to one node after the other.
    ///
    /// A transaction larger than [`TRANSACTION_BYTES_MAX`] is malformed and is not sent.
    pub async fn submit(&self, prepared: &Prepared) -> Result<Outcome, Error> {
        prepared.check_size()?;
        let deadline = Instant::now() + self.settings.deadline;
        let request = prepared.request;
        let bytes = &prepared.bytes;
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            let mut transactions = [bytes.clone()];
            let seal = self.endpoints.seal(&mut transactions);
            let [transaction] = transactions;
            let message = EncodedRequest { transaction, seal };
            let response: pb::SubmitResponse = unary(
                channel,
                "/gongji.v1.Ledger/Submit",
                self.metadata.add_to(with_timeout(message, timeout)),
            )
            .await?;
            match response.result.and_then(|result| outcome::from_proto(request, result)) {
                Some(result) => Ok(result),
                None => Err(Status::unknown("the answer is not about this transaction")),
            }
        });
        match attempts.await {
            Ok(ItemResult::Final(outcome)) => Ok(outcome),
            Ok(ItemResult::Malformed(error)) => Err(error),
            Ok(ItemResult::Undecided(..)) => Ok(Outcome::Unknown(request)),
            Err(retry_error) => outcome_without_response(request, retry_error),
        }
    }

    /// Sends transactions in as few messages as possible, with up to [`BATCH_MAX`] transactions each.
    /// Undecided transactions are sent again with the same bytes. While the cluster is overloaded, long
    /// messages of this client and its clones get backpressure, and wait for one another.
    ///
    /// Returns one result for each transaction, in the same order. No transaction affects the result of
    /// another. A transaction larger than [`TRANSACTION_BYTES_MAX`] is malformed and is not sent.
    pub async fn submit_batch(&self, batch: &[Prepared]) -> Vec<Result<Outcome, Error>> {
        let deadline = Instant::now() + self.settings.deadline;
        // None stands for a transaction that is still undecided.
        let mut results: Vec<Option<Result<Outcome, Error>>> =
            batch.iter().map(|prepared| prepared.check_size().err().map(Err)).collect();
        let mut may_have_reached = false;
        let mut backoff = Backoff::new();
        let mut was_overloaded = false;

        // The loop ends with the reason why some transactions are still undecided.
        let cause: Text = loop {
            let undecided = (0..batch.len()).filter(|position| results[*position].is_none());
            let pending = fill_message(batch, undecided);
            if pending.is_empty() {
                break "".into();
            }

            // A long message waits for capacity in the window.
            let is_bulk = pending.len() > SHORT_MAX;
            let mut permit = None;
            if is_bulk {
                let acquire = self.endpoints.window.acquire(pending.len(), was_overloaded);
                let Ok(acquired) = timeout_at(deadline, acquire).await else {
                    break "too many transactions were waiting".into();
                };
                permit = Some(acquired);
            }

            let slot = self.endpoints.preferred_slot();
            let sender = Client { settings: ConnectSettings { is_bulk, ..self.settings }, ..self.clone() };
            let item_results = match sender.send_batch(deadline, batch, &pending).await {
                Ok(item_results) => item_results,
                Err(failed) => {
                    may_have_reached |= failed.may_have_reached;
                    if !failed.is_permanent || may_have_reached {
                        break describe(&failed.status);
                    }
                    let error = Error::of(&failed.status);
                    return results.into_iter().map(|result| result.unwrap_or(Err(error.clone()))).collect();
                }
            };

            let mut has_undecided = false;
            let mut retry_after = None;
            for (position, result) in pending.into_iter().zip(item_results) {
                match result {
                    ItemResult::Final(outcome) => results[position] = Some(Ok(outcome)),
                    ItemResult::Malformed(error) => results[position] = Some(Err(error)),
                    ItemResult::Undecided(reason, delay) => {
                        if reason == Reason::SealMissing {
                            self.endpoints.begin_signing();
                        }
                        has_undecided = true;
                        retry_after = delay;
                        may_have_reached |= may_be_decided(reason);
                    }
                }
            }
            match permit {
                Some(permit) if retry_after.is_some() => permit.release_overloaded(),
                Some(permit) if !has_undecided => permit.release_decided(),
                permit => drop(permit),
            }
            if !has_undecided {
                continue;
            }

            // This node may be partitioned, so the next one is tried. But if it is overloaded, the others are
            // likely to be, too. Then it is left only at its second refusal.
            if retry_after.is_none() || was_overloaded {
                self.endpoints.prefer_next(slot);
            }
            was_overloaded |= retry_after.is_some();
            let delay = backoff.next_delay_at_least(retry_after);
            if Instant::now() + delay >= deadline {
                break "no decision in time".into();
            }
            sleep(delay).await;
        };

        let finished = results.into_iter().zip(batch).map(|(result, prepared)| match result {
            Some(result) => result,
            None if may_have_reached => Ok(Outcome::Unknown(prepared.request)),
            None => Err(Error::NotSent { cause: cause.clone() }),
        });
        finished.collect()
    }

    /// Sends the transactions at the `pending` positions of a batch in one message.
    async fn send_batch(
        &self,
        deadline: Instant,
        batch: &[Prepared],
        pending: &[usize],
    ) -> Result<Vec<ItemResult>, RetryError> {
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            let mut transactions: Vec<Bytes> =
                pending.iter().map(|position| batch[*position].bytes.clone()).collect();
            let seal = self.endpoints.seal(&mut transactions);
            let message = EncodedBatch { transactions, seal };
            let response: EncodedResults = unary(
                channel,
                "/gongji.v1.Ledger/SubmitBatch",
                self.metadata.add_to(with_timeout(message, timeout)),
            )
            .await?;
            let requests = pending.iter().map(|position| batch[*position].request);
            match decode_results(requests, response.results) {
                Some(result) => Ok(result),
                None => Err(Status::unknown("the answer is not about this batch")),
            }
        });
        attempts.await
    }

    /// Returns the outcome of an earlier request of this client's caller, if the ledger remembers one.
    ///
    /// None means that the request was not decided yet, or so long ago that the ledger has
    /// forgotten it. A copy that is still on its way may be decided later.
    pub async fn receipt(&self, request: RequestId) -> Result<Option<Outcome>, Error> {
        let deadline = Instant::now() + self.settings.deadline;
        self.look_up_outcome(request, deadline).await
    }

    /// Asks for the outcome of a request id until it is known or the deadline passes. This is for
    /// programs that have kept only the id. With the whole call, it is better to send it again.
    pub async fn ask_again(&self, request: RequestId) -> Result<Outcome, Error> {
        let deadline = Instant::now() + self.settings.deadline;
        let mut backoff = Backoff::new();
        let mut answered = false;
        loop {
            match self.look_up_outcome(request, deadline).await {
                Ok(Some(outcome)) => return Ok(outcome),
                Ok(None) => answered = true,
                Err(Error::NoAnswer { .. }) if answered => return Ok(Outcome::Unknown(request)),
                Err(error) => return Err(error),
            }
            let delay = backoff.next_delay();
            if Instant::now() + delay >= deadline {
                return Ok(Outcome::Unknown(request));
            }
            sleep(delay).await;
        }
    }

    async fn look_up_outcome(&self, request: RequestId, deadline: Instant) -> Result<Option<Outcome>, Error> {
        let query = pb::GetReceiptRequest {
            request_id: request.to_string(),
            caller: self.caller.as_ref().map(pb::Caller::from),
            consistency: self.consistency.into(),
        };
        let attempts = self.call_with_retries(deadline, async |channel, timeout| {
            let mut client = pb::ledger_client::LedgerClient::new(channel);
            let response = client.get_receipt(self.request(query.clone(), timeout)).await?.into_inner();
            match response.result.map(|result| outcome::from_proto(request, result)) {
                None => Ok(None),
                Some(Some(ItemResult::Final(outcome))) => Ok(Some(outcome)),
                Some(_) => Err(Status::unknown(format!(
                    "the answer at index {} is not about this request",
                    reply_index(response.header.as_ref())
                ))),
            }
        });
        attempts.await.map_err(RetryError::into_error)
    }

    /// The caller that this client acts as.
    pub fn caller(&self) -> Option<&Caller> {
        self.caller.as_ref()
    }

    /// Builds a query with a timeout, and with the person for whom the platform or a desk asks.
    pub(crate) fn request<T>(&self, message: T, timeout: Duration) -> Request<T> {
        let mut request = self.metadata.add_to(with_timeout(message, timeout));
        if let Some(Caller::Person(person)) = &self.caller {
            // An invalid id is sent as `?`, so that the node refuses it. Omitting it would give the app the
            // events of all persons.
            let person = person.parse().unwrap_or(tonic::metadata::MetadataValue::from_static("?"));
            request.metadata_mut().insert(proto::PERSON, person);
        }
        request
    }
}

fn outcome_without_response(request: RequestId, retry_error: RetryError) -> Result<Outcome, Error> {
    let error = Error::of(&retry_error.status);
    match error {
        // Malformed bytes are malformed on every node, so no attempt can have brought them into the log.
        Error::Malformed { .. } if retry_error.is_permanent => Err(error),
        _ if retry_error.may_have_reached => Ok(Outcome::Unknown(request)),
        _ if retry_error.is_permanent => Err(error),
        _ => Err(Error::NotSent { cause: describe(&retry_error.status) }),
    }
}

/// Returns as many of the pending transactions as fit into one message.
fn fill_message(batch: &[Prepared], pending: impl Iterator<Item = usize>) -> Vec<usize> {
    let mut bytes = 0;
    let fits = |position: &usize| {
        bytes += batch[*position].bytes.len();
        bytes <= MAX_BATCH_BYTES
    };
    pending.take(BATCH_MAX).take_while(fits).collect()
}

/// Reads the results of a batch. Returns none if they do not belong to it.
fn decode_results(
    requests: impl ExactSizeIterator<Item = RequestId>,
    results: Vec<Bytes>,
) -> Option<Vec<ItemResult>> {
    if requests.len() != results.len() {
        return None;
    }
    let mut decoded = Vec::with_capacity(results.len());
    for (request, result) in requests.zip(&results) {
        decoded.push(outcome::decode(request, result)?);
    }
    Some(decoded)
}
