//! Submits the transactions of many concurrent callers over one stream.
//!
//! One task serves all callers. When it is idle, it sends a transaction at once. While batches are
//! in flight, further transactions gather in the next one. When the stream breaks, the unanswered
//! transactions are sent again to the next node, with the same bytes.

use crate::connect::{ANSWER_BYTES_MAX, Client};
use crate::connector::Moment;
use crate::error::{Error, may_be_decided};
use crate::outcome::{self, ItemResult, Outcome};
use crate::request::{Prepared, TRANSACTION_BYTES_MAX};
use crate::retry::{Backoff, describe};
use proto::encoded::{EncodedStreamBatch, EncodedStreamResults};
use proto::v1::Reason;
use proto::{catalogue, status};
use std::collections::VecDeque;
use std::pin::pin;
use std::time::Duration;
use tokio::select;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};
use tokio::task::yield_now;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep_until, timeout_at};
use tokio_stream::wrappers::ReceiverStream;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Request, Status, Streaming};
use tonic_prost::ProstCodec;

/// The most transactions of one message. In larger ones, callers would wait too long for one
/// another.
const BATCH_MAX: usize = 1_000;
/// The most batches in flight.
const IN_FLIGHT_MAX: usize = 8;
/// The usual limit of transactions that wait for a batch. Further callers wait until there is room.
const QUEUE_MAX: usize = 16 * BATCH_MAX;
/// The interval at which deadlines are checked.
const CHECK_EVERY: Duration = Duration::from_millis(20);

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
    reached: bool,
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
        self.submitter_of(QUEUE_MAX)
    }

    /// Starts a submitter with room for a certain number of waiting transactions.
    pub fn submitter_of(&self, queue_max: usize) -> Submitter {
        let queue_max = queue_max.max(1);
        let (queue, jobs) = mpsc::channel(queue_max);
        let driver = Driver {
            client: self.clone(),
            jobs,
            queue_max,
            gathered: Vec::with_capacity(BATCH_MAX),
            waiting: VecDeque::new(),
            in_flight: VecDeque::new(),
            window: IN_FLIGHT_MAX,
            sequence: 0,
            retry_at: None,
            backoff: Backoff::new(),
            failures: 0,
            silences: 0,
            last: "no attempt was made".to_owned(),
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
        let (reply, answer) = oneshot::channel();
        match self.queue.try_send(Job { prepared, deadline, reached: false, reply }) {
            Ok(()) => {}
            Err(TrySendError::Full(job)) => match timeout_at(deadline, self.queue.send(job)).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return Err(stopped()),
                Err(_) => return Err(Error::NotSent { cause: "too many transactions were waiting".into() }),
            },
            Err(TrySendError::Closed(_)) => return Err(stopped()),
        }
        // The task drops a transaction without an answer only if the runtime stops.
        answer.await.unwrap_or(Ok(Outcome::Unknown(request)))
    }
}

fn stopped() -> Error {
    Error::NotSent { cause: "the submitter has stopped".into() }
}

impl Job {
    fn answer(self, result: Result<Outcome, Error>) {
        // The caller may have given up waiting.
        let _ = self.reply.send(result);
    }

    fn expire(self, last: &str) {
        let result = match self.reached {
            true => Ok(Outcome::Unknown(self.prepared.request)),
            false => Err(Error::NotSent { cause: last.to_owned() }),
        };
        self.answer(result);
    }
}

/// The reason why a stream ended.
enum End {
    /// All callers are gone, and all transactions are answered.
    Finished,
    /// The stream broke.
    Broken(Status),
    /// The stream brought no answer in time.
    Silent(Status),
}

/// The task behind a submitter.
struct Driver {
    client: Client,
    jobs: mpsc::Receiver<Job>,
    queue_max: usize,
    gathered: Vec<Job>,
    /// Transactions that are sent next, before those in the queue.
    waiting: VecDeque<Job>,
    in_flight: VecDeque<InFlightBatch>,
    /// The most batches in flight now. It is halved whenever a node has too much work.
    window: usize,
    sequence: u64,
    /// Nothing is sent before this time.
    retry_at: Option<Instant>,
    backoff: Backoff,
    /// The number of streams that broke in a row.
    failures: usize,
    /// The number of those that were silent.
    silences: u32,
    /// A description of the last failure.
    last: String,
}

impl Driver {
    async fn run(mut self) {
        loop {
            // Opens a stream only when there is something to send.
            if self.waiting.is_empty() && self.jobs.recv_many(&mut self.gathered, BATCH_MAX).await == 0 {
                return;
            }
            self.waiting.extend(self.gathered.drain(..));
            let (slot, channel, node) = self.client.endpoints.preferred();
            match self.stream(channel, node).await {
                End::Finished => return,
                End::Broken(status) => self.handle_failure(slot, &status),
                End::Silent(status) => {
                    self.silences += 1;
                    self.client.endpoints.reconnect(slot);
                    self.handle_failure(slot, &status);
                }
            }
        }
    }

    /// Serves callers over one stream until it ends.
    ///
    /// Nothing is sent before the node has accepted the stream. A batch that waited for a connection could still leave after
    /// its callers were told that it was not sent.
    async fn stream(&mut self, channel: Channel, node: Moment) -> End {
        let client = self.client.clone();
        let mut silence = pin!(client.silence(channel.clone(), node, self.silences));
        let (sender, receiver) = mpsc::channel(IN_FLIGHT_MAX);
        let mut opening = pin!(open(channel, receiver));
        let mut answers: Option<Streaming<EncodedStreamResults>> = None;
        let mut check = interval(CHECK_EVERY);
        check.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut closed = false;
        let begun = self.retry_at.unwrap_or_else(Instant::now).max(Instant::now());
        loop {
            let retry_at = self.retry_at.filter(|until| *until > Instant::now());
            let room = answers.is_some() && self.in_flight.len() < self.window && retry_at.is_none();
            if room && !self.waiting.is_empty() {
                if let Err(status) = self.send(&sender) {
                    return End::Broken(status);
                }
                continue;
            }
            if closed && self.waiting.is_empty() && self.in_flight.is_empty() {
                return End::Finished;
            }
            let opening_since = answers.is_none().then_some(begun);
            let busy = opening_since.is_some() || !self.waiting.is_empty() || !self.in_flight.is_empty();
            select! {
                biased;
                // After a broken connection, the next one is made after a pause.
                opened = &mut opening, if answers.is_none() && retry_at.is_none() => match opened {
                    Ok(stream) => answers = Some(stream),
                    Err(status) => return End::Broken(status),
                },
                answer = next(&mut answers), if answers.is_some() => match answer {
                    Ok(answer) => {
                        if let Err(status) = self.handle_response(answer) {
                            return End::Broken(status);
                        }
                        // Callers that were just answered run first, so that their next
                        // transactions share a message. If there are none, this returns at once.
                        yield_now().await;
                    }
                    Err(status) => return End::Broken(status),
                },
                found = self.jobs.recv_many(&mut self.gathered, BATCH_MAX), if room && !closed => {
                    closed = found == 0;
                    self.waiting.extend(self.gathered.drain(..));
                }
                () = wait(retry_at), if retry_at.is_some() => {}
                status = &mut silence, if busy && retry_at.is_none() => return End::Silent(status),
                _ = check.tick(), if busy => if let Err(status) = self.check(opening_since) {
                    return End::Silent(status);
                },
            }
        }
    }

    /// Sends the next batch of waiting transactions.
    fn send(&mut self, sender: &mpsc::Sender<EncodedStreamBatch>) -> Result<(), Status> {
        let mut jobs = Vec::with_capacity(self.waiting.len().min(BATCH_MAX));
        let mut transactions = Vec::with_capacity(jobs.capacity());
        let mut bytes = 0;
        while let Some(job) = self.waiting.front() {
            let full = jobs.len() == BATCH_MAX || bytes + job.prepared.bytes.len() > TRANSACTION_BYTES_MAX;
            if full && !jobs.is_empty() {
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

    /// Answers the callers of a batch. Undecided transactions go back into the queue.
    fn handle_response(&mut self, answer: EncodedStreamResults) -> Result<(), Status> {
        let found = self.in_flight.iter().position(|batch| batch.sequence == answer.sequence);
        let Some(batch) = found.and_then(|at| self.in_flight.remove(at)) else {
            return Err(Status::unknown("an answer to a batch that was not sent"));
        };
        if batch.jobs.len() != answer.results.len() {
            self.in_flight.push_front(batch);
            return Err(Status::unknown("an answer that does not fit its batch"));
        }
        let mut undecided = false;
        let mut asked = None;
        let mut misfit = false;
        for (job, result) in batch.jobs.into_iter().zip(answer.results) {
            let Some(mut job) = job else { continue };
            match outcome::decode(job.prepared.request, &result) {
                Some(ItemResult::Final(outcome)) => job.answer(Ok(outcome)),
                Some(ItemResult::Malformed(error)) => job.answer(Err(error)),
                Some(ItemResult::Undecided(reason, pause)) => {
                    if reason == Reason::SealMissing {
                        self.client.endpoints.begin_sealing();
                    }
                    catalogue::text(reason).en.clone_into(&mut self.last);
                    job.reached |= may_be_decided(reason);
                    self.waiting.push_back(job);
                    undecided = true;
                    asked = pause;
                }
                None => {
                    job.reached = true;
                    self.waiting.push_back(job);
                    misfit = true;
                }
            }
        }
        if misfit {
            return Err(Status::unknown("an answer about another transaction"));
        }
        if undecided {
            self.retry_at = Some(Instant::now() + self.backoff.pause_for(asked));
            if asked.is_some() {
                self.window = self.window.div_ceil(2);
            }
        } else {
            self.backoff.reset();
            self.failures = 0;
            self.silences = 0;
            self.window = (self.window + 1).min(IN_FLIGHT_MAX);
        }
        Ok(())
    }

    /// Answers callers whose deadline has passed. Fails if the stream or the oldest batch has waited
    /// too long for its answer.
    fn check(&mut self, opening_since: Option<Instant>) -> Result<(), Status> {
        let now = Instant::now();
        for job in self.in_flight.iter_mut().flat_map(|batch| &mut batch.jobs) {
            if let Some(mut late) = job.take_if(|job| job.deadline <= now) {
                late.reached = true;
                late.expire(&self.last);
            }
        }
        self.expire_waiting(now);
        match opening_since.or(self.in_flight.front().map(|batch| batch.sent_at)) {
            Some(since) if now.duration_since(since) > self.client.settings.attempt => {
                Err(Status::unavailable("no answer on the stream in time"))
            }
            _ => Ok(()),
        }
    }

    /// Empties the queue, and answers callers whose deadline has passed there.
    fn expire_waiting(&mut self, now: Instant) {
        while self.waiting.len() < self.queue_max {
            match self.jobs.try_recv() {
                Ok(job) => self.waiting.push_back(job),
                Err(_) => break,
            }
        }
        if self.waiting.iter().all(|job| job.deadline > now) {
            return;
        }
        for job in std::mem::take(&mut self.waiting) {
            if job.deadline <= now { job.expire(&self.last) } else { self.waiting.push_back(job) }
        }
    }

    /// Takes back the transactions that have no answer. They are sent again to the next node.
    fn handle_failure(&mut self, slot: usize, status: &Status) {
        self.last = describe(status);
        // The status belongs to the stream, not to a batch. The server may have begun to work on
        // any of them.
        let in_flight = std::mem::take(&mut self.in_flight);
        for mut job in in_flight.into_iter().rev().flat_map(|batch| batch.jobs.into_iter().rev()).flatten() {
            job.reached = true;
            self.waiting.push_front(job);
        }
        if status::reason_of(status) == Some(Reason::MethodNotYours) {
            // The certificate does not allow such a stream.
            for job in std::mem::take(&mut self.waiting) {
                if job.reached { job.expire(&self.last) } else { job.answer(Err(Error::of(status))) }
            }
        }
        self.client.endpoints.prefer_next(slot);
        self.failures += 1;
        if self.client.endpoints.is_pause_due(self.failures, status) {
            self.retry_at = Some(Instant::now() + self.backoff.pause());
        }
        self.expire_waiting(Instant::now());
    }
}

/// Opens a stream.
async fn open(
    channel: Channel,
    batches: mpsc::Receiver<EncodedStreamBatch>,
) -> Result<Streaming<EncodedStreamResults>, Status> {
    let mut grpc = Grpc::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX);
    grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
    let codec = ProstCodec::<EncodedStreamBatch, EncodedStreamResults>::default();
    let path = PathAndQuery::from_static("/gongji.v1.Ledger/SubmitStream");
    Ok(grpc.streaming(Request::new(ReceiverStream::new(batches)), path, codec).await?.into_inner())
}

/// The next answer on an open stream.
async fn next(answers: &mut Option<Streaming<EncodedStreamResults>>) -> Result<EncodedStreamResults, Status> {
    match answers {
        Some(stream) => {
            stream.message().await?.ok_or_else(|| Status::unavailable("the server ended the stream"))
        }
        None => std::future::pending().await,
    }
}

/// Waits until a time, or for ever without one.
async fn wait(until: Option<Instant>) {
    match until {
        Some(until) => sleep_until(until).await,
        None => std::future::pending().await,
    }
}
