//! Submits the transactions of many concurrent callers over one stream.
//!
//! One task serves all callers. When it is idle, it sends a transaction at once. While batches are
//! in flight, further transactions gather in the next one. When the stream breaks, or its node cannot
//! decide, the unanswered transactions are sent again to the next node, with the same bytes.

use crate::connect::Client;
use crate::endpoints::Target;
use crate::endpoints::succession::Cluster;
use crate::error::{Error, may_be_decided};
use crate::outcome::{self, ItemResult, Outcome};
use crate::request::{Prepared, TRANSACTION_BYTES_MAX};
use crate::retry::{Backoff, describe};
use crate::unary::MAX_RESPONSE_BYTES;
use proto::Text;
use proto::encoded::{EncodedStreamBatch, EncodedStreamResults};
use proto::v1::Reason;
use proto::{catalogue, status};
use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::select;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};
use tokio::task::yield_now;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until, timeout_at};
use tokio_stream::wrappers::ReceiverStream;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Request, Status, Streaming};
use tonic_prost::ProstCodec;

/// The maximum number of transactions in one message. In larger ones, callers would wait too long for one
/// another.
const MAX_STREAM_BATCH: usize = 1_000;
const MAX_IN_FLIGHT_BATCHES: usize = 8;
/// The default capacity of the queue. When it is full, callers get backpressure, and wait.
const DEFAULT_QUEUE_CAPACITY: usize = 16 * MAX_STREAM_BATCH;
const DEADLINE_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Submits transactions for many concurrent callers over one stream.
///
/// Clones are cheap. The task behind them ends when the last clone is dropped and every transaction
/// is answered.
#[derive(Clone, Debug)]
pub struct Submitter {
    queue: mpsc::Sender<Job>,
    deadline: Duration,
}

/// A transaction whose caller waits for the outcome.
#[derive(Debug)]
struct Job {
    prepared: Prepared,
    deadline: Instant,
    /// True once the transaction may have reached a server.
    may_have_reached: bool,
    reply: oneshot::Sender<Result<Outcome, Error>>,
}

/// A batch that has been sent. Transactions past their deadline have been answered and removed.
struct InFlightBatch {
    sequence: u64,
    sent_at: Instant,
    jobs: Vec<Option<Job>>,
}

impl Client {
    /// Starts a submitter. Must be called within a Tokio runtime.
    pub fn submitter(&self) -> Submitter {
        self.submitter_of(DEFAULT_QUEUE_CAPACITY)
    }

    /// Starts a submitter whose queue holds a certain number of waiting transactions.
    pub fn submitter_of(&self, queue_capacity: usize) -> Submitter {
        let queue_capacity = queue_capacity.max(1);
        let (queue, jobs) = mpsc::channel(queue_capacity);
        let driver = Driver {
            client: self.clone(),
            jobs,
            queue_capacity,
            receive_buffer: Vec::with_capacity(MAX_STREAM_BATCH),
            waiting: VecDeque::new(),
            in_flight: VecDeque::new(),
            window: MAX_IN_FLIGHT_BATCHES,
            sequence: 0,
            retry_at: None,
            backoff: Backoff::new(),
            failures: 0,
            unresponsive_count: 0,
            last_error: "no attempt was made".into(),
        };
        tokio::spawn(driver.run());
        Submitter { queue, deadline: self.settings.deadline }
    }
}

impl Submitter {
    /// Submits one transaction and waits for its outcome, at most until the client's deadline.
    ///
    /// After the deadline, the result is [`Outcome::Unknown`] if the transaction may have reached a
    /// server, and [`Error::NotSent`] if it certainly did not. A transaction larger than
    /// [`TRANSACTION_BYTES_MAX`] is malformed and is not sent.
    pub async fn submit(&self, call: impl Into<Prepared>) -> Result<Outcome, Error> {
        let prepared = call.into();
        prepared.check_size()?;
        let request = prepared.request;
        let deadline = Instant::now() + self.deadline;
        let (reply, outcome) = oneshot::channel();
        match self.queue.try_send(Job { prepared, deadline, may_have_reached: false, reply }) {
            Ok(()) => {}
            Err(TrySendError::Full(job)) => match timeout_at(deadline, self.queue.send(job)).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return Err(stopped_error()),
                Err(_) => return Err(Error::NotSent { cause: "too many transactions were waiting".into() }),
            },
            Err(TrySendError::Closed(_)) => return Err(stopped_error()),
        }
        // The task drops a transaction without an answer only if the runtime stops.
        outcome.await.unwrap_or(Ok(Outcome::Unknown(request)))
    }
}

fn stopped_error() -> Error {
    Error::NotSent { cause: "the submitter has stopped".into() }
}

impl Job {
    fn complete(self, result: Result<Outcome, Error>) {
        // The caller may have given up waiting.
        let _ = self.reply.send(result);
    }

    /// Completes a job whose deadline has passed.
    fn expire(self, last_error: &Text) {
        let result = if self.may_have_reached {
            Ok(Outcome::Unknown(self.prepared.request))
        } else {
            Err(Error::NotSent { cause: last_error.clone() })
        };
        self.complete(result);
    }
}

enum StreamEnd {
    /// All callers are gone, and all transactions are answered.
    Finished,
    /// The stream broke, or its node cannot decide.
    Broken(Status),
    /// The stream brought no answer in time.
    Unresponsive(Status),
}

/// The task behind a submitter.
struct Driver {
    client: Client,
    jobs: mpsc::Receiver<Job>,
    queue_capacity: usize,
    receive_buffer: Vec<Job>,
    /// Transactions that are sent next, before those in the queue.
    waiting: VecDeque<Job>,
    in_flight: VecDeque<InFlightBatch>,
    /// The current limit of batches in flight. It is halved at each refusal for overload, and grows by one
    /// with each success.
    window: usize,
    sequence: u64,
    /// Nothing is sent before this time.
    retry_at: Option<Instant>,
    backoff: Backoff,
    /// The number of streams that broke in a row.
    failures: usize,
    /// The number of those whose node was unresponsive.
    unresponsive_count: u32,
    /// A description of the last failure.
    last_error: Text,
}

impl Driver {
    async fn run(mut self) {
        loop {
            // Opens a stream only when there is something to send.
            if self.waiting.is_empty()
                && self.jobs.recv_many(&mut self.receive_buffer, MAX_STREAM_BATCH).await == 0
            {
                return;
            }
            self.waiting.extend(self.receive_buffer.drain(..));
            let target = self.client.endpoints.preferred();
            let slot = target.slot;
            match self.serve_stream(target).await {
                StreamEnd::Finished => return,
                StreamEnd::Broken(status) => self.handle_failure(slot, &status),
                StreamEnd::Unresponsive(status) => {
                    self.unresponsive_count += 1;
                    self.client.endpoints.reconnect(slot);
                    self.handle_failure(slot, &status);
                }
            }
        }
    }

    /// Serves callers over one stream until it ends.
    ///
    /// Nothing is sent before the node has accepted the stream. A batch that waited for a connection could
    /// still leave after its callers were told that it was not sent.
    async fn serve_stream(&mut self, target: Target) -> StreamEnd {
        let client = self.client.clone();
        let mut watchdog = pin!(client.wait_until_unresponsive(
            target.channel.clone(),
            target.mark.clone(),
            self.unresponsive_count
        ));
        let (sender, receiver) = mpsc::channel(MAX_IN_FLIGHT_BATCHES);
        let mut opening = pin!(open_stream(&client, &target, ReceiverStream::new(receiver)));
        let mut cluster: Arc<Cluster> = Arc::default();
        let mut responses: Option<Streaming<EncodedStreamResults>> = None;
        let mut deadline_timer = interval(DEADLINE_CHECK_INTERVAL);
        deadline_timer.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut closed = false;
        let started = self.retry_at.unwrap_or_else(Instant::now).max(Instant::now());
        loop {
            let retry_at = self.retry_at.filter(|until| *until > Instant::now());
            let can_send = responses.is_some() && self.in_flight.len() < self.window && retry_at.is_none();
            if can_send && !self.waiting.is_empty() {
                if let Err(status) =
                    client.nodes.succession.check(&cluster).and_then(|()| self.send_batch(&sender))
                {
                    return StreamEnd::Broken(status);
                }
                continue;
            }
            if closed && self.waiting.is_empty() && self.in_flight.is_empty() {
                return StreamEnd::Finished;
            }

            let opening_since = if responses.is_none() { Some(started) } else { None };
            let has_work = opening_since.is_some() || !self.waiting.is_empty() || !self.in_flight.is_empty();
            select! {
                biased;
                // After a broken connection, the next one is made after a backoff.
                opened = &mut opening, if responses.is_none() && retry_at.is_none() => match opened {
                    Ok((stream, admitted)) => {
                        responses = Some(stream);
                        cluster = admitted;
                    }
                    Err(status) => return StreamEnd::Broken(status),
                },
                response = next_response(&mut responses), if responses.is_some() => match response {
                    Ok(response) => {
                        if let Err(status) = self.handle_response(response) {
                            return StreamEnd::Broken(status);
                        }
                        // Callers that were just answered run first, so that their next
                        // transactions share a message. If there are none, this returns at once.
                        yield_now().await;
                    }
                    Err(status) => return StreamEnd::Broken(status),
                },
                received = self.jobs.recv_many(&mut self.receive_buffer, MAX_STREAM_BATCH), if can_send && !closed => {
                    closed = received == 0;
                    self.waiting.extend(self.receive_buffer.drain(..));
                }
                () = sleep_until_some(retry_at), if retry_at.is_some() => {}
                status = &mut watchdog, if has_work && retry_at.is_none() => return StreamEnd::Unresponsive(status),
                _ = deadline_timer.tick(), if has_work => if let Err(status) = self.check_deadlines(opening_since) {
                    return StreamEnd::Unresponsive(status);
                },
            }
        }
    }

    fn send_batch(&mut self, sender: &mpsc::Sender<EncodedStreamBatch>) -> Result<(), Status> {
        let mut jobs = Vec::with_capacity(self.waiting.len().min(MAX_STREAM_BATCH));
        let mut transactions = Vec::with_capacity(jobs.capacity());
        let mut bytes = 0;
        while let Some(job) = self.waiting.front() {
            let is_full =
                jobs.len() == MAX_STREAM_BATCH || bytes + job.prepared.bytes.len() > TRANSACTION_BYTES_MAX;
            if is_full && !jobs.is_empty() {
                break;
            }
            let Some(job) = self.waiting.pop_front() else { break };
            if job.reply.is_closed() {
                continue; // the caller no longer waits
            }
            bytes += job.prepared.bytes.len();
            transactions.push(job.prepared.bytes.clone());
            jobs.push(Some(job));
        }
        if jobs.is_empty() {
            return Ok(());
        }

        self.sequence += 1;
        let sequence = self.sequence;
        self.in_flight.push_back(InFlightBatch { sequence, sent_at: Instant::now(), jobs });
        let seal = self.client.endpoints.seal(&mut transactions);
        let sent = sender.try_send(EncodedStreamBatch { sequence, transactions, seal });
        sent.map_err(|_| Status::unavailable("the stream accepts no more batches"))
    }

    /// Answers the callers of a batch. Undecided transactions go back into the queue. Fails if the next
    /// node should get them.
    fn handle_response(&mut self, response: EncodedStreamResults) -> Result<(), Status> {
        let position = self.in_flight.iter().position(|batch| batch.sequence == response.sequence);
        let Some(batch) = position.and_then(|at| self.in_flight.remove(at)) else {
            return Err(Status::unknown("an answer to a batch that was not sent"));
        };
        if batch.jobs.len() != response.results.len() {
            self.in_flight.push_front(batch);
            return Err(Status::unknown("an answer that does not fit its batch"));
        }

        let mut has_undecided = false;
        let mut retry_after = None;
        let mut is_mismatched = false;
        let mut reason_to_leave = None;
        for (job, result) in batch.jobs.into_iter().zip(response.results) {
            let Some(mut job) = job else { continue };
            match outcome::decode(job.prepared.request, &result) {
                Some(ItemResult::Final(outcome)) => job.complete(Ok(outcome)),
                Some(ItemResult::Malformed(error)) => job.complete(Err(error)),
                Some(ItemResult::Undecided(reason, delay)) => {
                    if reason == Reason::SealMissing {
                        self.client.endpoints.begin_signing();
                    } else if delay.is_none() {
                        reason_to_leave = Some(reason);
                    }
                    self.last_error = catalogue::text(reason).en.into();
                    job.may_have_reached |= may_be_decided(reason);
                    self.waiting.push_back(job);
                    has_undecided = true;
                    retry_after = delay;
                }
                None => {
                    job.may_have_reached = true;
                    self.waiting.push_back(job);
                    is_mismatched = true;
                }
            }
        }

        if is_mismatched {
            return Err(Status::unknown("an answer about another transaction"));
        }
        // A node that is cut off from the others answers in time, so no timeout would end its stream.
        if let Some(reason) = reason_to_leave.filter(|_| self.client.endpoints.len() > 1) {
            return Err(status::status(reason, ""));
        }
        if has_undecided {
            self.retry_at = Some(Instant::now() + self.backoff.next_delay_at_least(retry_after));
            if retry_after.is_some() {
                self.window = self.window.div_ceil(2);
            }
        } else {
            self.backoff.reset();
            self.failures = 0;
            self.unresponsive_count = 0;
            self.window = (self.window + 1).min(MAX_IN_FLIGHT_BATCHES);
        }
        Ok(())
    }

    /// Answers callers whose deadline has passed. Fails if the stream or the oldest batch has waited
    /// too long for its answer.
    fn check_deadlines(&mut self, opening_since: Option<Instant>) -> Result<(), Status> {
        let now = Instant::now();
        for job in self.in_flight.iter_mut().flat_map(|batch| &mut batch.jobs) {
            if let Some(mut expired) = job.take_if(|job| job.deadline <= now) {
                expired.may_have_reached = true;
                expired.expire(&self.last_error);
            }
        }
        self.expire_waiting(now);
        match opening_since.or(self.in_flight.front().map(|batch| batch.sent_at)) {
            Some(since) if now.duration_since(since) > self.client.settings.attempt_timeout => {
                Err(Status::unavailable("no answer on the stream in time"))
            }
            _ => Ok(()),
        }
    }

    /// Empties the queue, and answers callers whose deadline has passed there.
    fn expire_waiting(&mut self, now: Instant) {
        while self.waiting.len() < self.queue_capacity {
            match self.jobs.try_recv() {
                Ok(job) => self.waiting.push_back(job),
                Err(_) => break,
            }
        }
        if self.waiting.iter().all(|job| job.deadline > now) {
            return;
        }
        for job in std::mem::take(&mut self.waiting) {
            if job.deadline <= now { job.expire(&self.last_error) } else { self.waiting.push_back(job) }
        }
    }

    /// Takes back the transactions that have no answer. They are sent again to the next node.
    fn handle_failure(&mut self, slot: usize, status: &Status) {
        self.last_error = describe(status);
        // The status belongs to the stream, not to a batch. The server may have begun to work on any of them.
        let in_flight = std::mem::take(&mut self.in_flight);
        for mut job in in_flight.into_iter().rev().flat_map(|batch| batch.jobs.into_iter().rev()).flatten() {
            job.may_have_reached = true;
            self.waiting.push_front(job);
        }
        if matches!(status::reason_of(status), Some(Reason::MethodNotYours | Reason::WrongPersonKey)) {
            // The certificate or the key does not allow such a stream.
            for job in std::mem::take(&mut self.waiting) {
                if job.may_have_reached {
                    job.expire(&self.last_error)
                } else {
                    job.complete(Err(Error::of(status)))
                }
            }
        }
        self.client.endpoints.prefer_next(slot);
        self.failures += 1;
        if self.client.endpoints.should_back_off(self.failures, status) {
            self.retry_at = Some(Instant::now() + self.backoff.next_delay());
        }
        self.expire_waiting(Instant::now());
    }
}

async fn open_stream(
    client: &Client,
    target: &Target,
    batches: ReceiverStream<EncodedStreamBatch>,
) -> Result<(Streaming<EncodedStreamResults>, Arc<Cluster>), Status> {
    let cluster = client.nodes.succession.admit(&client.nodes.addresses[target.slot], target).await?;
    let batches = client.metadata.add_to(Request::new(batches));
    let mut grpc = Grpc::new(target.channel.clone()).max_decoding_message_size(MAX_RESPONSE_BYTES);
    grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
    let codec = ProstCodec::<EncodedStreamBatch, EncodedStreamResults>::default();
    let path = PathAndQuery::from_static("/gongji.v1.Ledger/SubmitStream");
    Ok((grpc.streaming(batches, path, codec).await?.into_inner(), cluster))
}

async fn next_response(
    responses: &mut Option<Streaming<EncodedStreamResults>>,
) -> Result<EncodedStreamResults, Status> {
    match responses {
        Some(stream) => {
            stream.message().await?.ok_or_else(|| Status::unavailable("the server ended the stream"))
        }
        None => std::future::pending().await,
    }
}

/// Waits until a time, or for ever without one.
async fn sleep_until_some(until: Option<Instant>) {
    match until {
        Some(until) => sleep_until(until).await,
        None => std::future::pending().await,
    }
}
