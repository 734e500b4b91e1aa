//! Scripted servers with real gRPC on 127.0.0.1. Several of them can share one fake ledger, like the
//! nodes of a cluster.
#![allow(dead_code)] // each test file uses a part of it

mod clock;
mod cluster;
mod messages;
mod queries;

#[allow(unused_imports)] // not every test file asks for the time
pub use clock::{with_frozen_clock, yield_until};
#[allow(unused_imports)] // not every test file watches
pub use messages::entry;

use gongji_client::{Call, Caller, Client, Prepared, v1 as pb};
use messages::{heartbeat, with_transactions};
use prost::Message;
use proto::status;
use proto::v1::Reason;
use proto::v1::ledger_server::{Ledger, LedgerServer};
use proto::v1::query_server::QueryServer;
use std::collections::{HashMap, VecDeque};
use std::future::pending;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::mpsc;
use tokio_stream::wrappers::{ReceiverStream, TcpListenerStream};
use tokio_stream::{Stream, StreamExt};
use tonic::transport::Server;
use tonic::{Request, Response, Status, Streaming};

/// The reaction of a server to the next call, or to the next batch of a stream.
#[derive(Clone, Debug)]
pub enum Reaction {
    /// Decides and never answers.
    NeverReply,
    /// Decides, and breaks the call or the stream.
    Break,
    /// Does not decide, and returns this status.
    Fail(Status),
    /// Refuses the transaction, and remembers that.
    Refuse(Reason),
    /// Answers a batch with "unknown", without deciding it.
    Unknown(Reason),
    /// Answers a batch with "overloaded" and this delay for the retry, without deciding it.
    Overloaded(Duration),
    /// Answers with the result of another transaction.
    WrongResult,
    /// Decides, does not answer, and takes the next batch of the stream.
    SkipReply,
    /// Decides, and answers with more bytes than a client accepts.
    OversizedReply,
    /// Delays the transaction until [`FakeLedger::catch_up`], and never answers.
    Delay,
}

/// The decisions that the nodes of a cluster share.
#[derive(Default)]
pub struct FakeLedger {
    decided: Mutex<HashMap<String, pb::Result>>,
    /// The bytes of all transactions that arrived, in order.
    pub arrived: Mutex<Vec<(String, Vec<u8>)>>,
    /// The entries for watches.
    pub entries: Mutex<Vec<pb::Entry>>,
    /// The delayed transactions.
    delayed: Mutex<Vec<pb::Transaction>>,
}

impl FakeLedger {
    /// The number of decided transactions.
    pub fn len(&self) -> usize {
        self.decided.lock().expect("not poisoned").len()
    }

    /// The bytes that arrived with a request id.
    pub fn bytes_of(&self, request: &str) -> Vec<Vec<u8>> {
        let arrived = self.arrived.lock().expect("not poisoned");
        arrived.iter().filter(|(id, _)| id == request).map(|(_, bytes)| bytes.clone()).collect()
    }

    fn arrive(&self, transaction: &pb::Transaction) {
        let bytes = transaction.encode_to_vec();
        self.arrived.lock().expect("not poisoned").push((transaction.request_id.clone(), bytes));
    }

    fn decide(&self, transaction: &pb::Transaction, refuse: Option<Reason>) -> pb::Result {
        let mut decided = self.decided.lock().expect("not poisoned");
        if let Some(result) = decided.get(&transaction.request_id) {
            return pb::Result { repeated: true, ..result.clone() };
        }
        let outcome = if refuse.is_some() { pb::Outcome::Refused } else { pb::Outcome::Done };
        let result = pb::Result {
            request_id: transaction.request_id.clone(),
            outcome: outcome as i32,
            reason: refuse.map_or(0, |reason| reason as i32),
            index: decided.len() as u64 + 1,
            ..pb::Result::default()
        };
        // The real ledger does not remember refusals because of the id's time, or before it has begun.
        if !matches!(refuse, Some(Reason::RequestTooEarly | Reason::RequestExpired | Reason::NotBegun)) {
            decided.insert(transaction.request_id.clone(), result.clone());
        }
        result
    }

    /// Decides the delayed transactions.
    pub fn catch_up(&self) {
        for transaction in self.delayed.lock().expect("not poisoned").drain(..) {
            self.decide(&transaction, None);
        }
    }
}

/// The script for the watches of a server.
#[derive(Clone, Debug, Default)]
pub struct WatchScript {
    /// The numbers of entries after which the streams break. Each watch takes one number. The last
    /// watch has none.
    pub break_after: VecDeque<usize>,
    /// The number of entries that are repeated at the start.
    pub repeat: u64,
    /// The oldest entry that the server keeps.
    pub oldest: u64,
}

/// A scripted server.
#[derive(Clone)]
pub struct FakeNode {
    pub address: String,
    pub ledger: Arc<FakeLedger>,
    reactions: Arc<Mutex<VecDeque<Reaction>>>,
    pub watch: Arc<Mutex<WatchScript>>,
    /// The consistency of all queries that arrived.
    pub consistencies: Arc<Mutex<Vec<pb::Consistency>>>,
    /// The number of calls and batches that arrived.
    pub calls: Arc<Mutex<usize>>,
    /// The number of connections that were made.
    pub connections: Arc<AtomicUsize>,
    /// Its answer about itself and its cluster.
    pub info: Arc<Mutex<pb::ServerInfoResponse>>,
}

impl FakeNode {
    /// Starts a server with a ledger and a script.
    pub async fn start(ledger: &Arc<FakeLedger>, reactions: impl IntoIterator<Item = Reaction>) -> FakeNode {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = format!("http://{}", listener.local_addr().expect("bound"));
        let fake = FakeNode {
            address,
            ledger: ledger.clone(),
            reactions: Arc::new(Mutex::new(reactions.into_iter().collect())),
            watch: Arc::default(),
            consistencies: Arc::default(),
            calls: Arc::default(),
            connections: Arc::default(),
            info: Arc::default(),
        };
        let connections = fake.connections.clone();
        let dials = TcpListenerStream::new(listener).map(move |dial| {
            connections.fetch_add(1, Ordering::Relaxed);
            dial
        });
        let server = Server::builder()
            .add_service(LedgerServer::new(fake.clone()))
            .add_service(QueryServer::new(fake.clone()))
            .add_service(cluster::ServerInfo(fake.clone()))
            .serve_with_incoming(dials);
        tokio::spawn(server);
        fake
    }

    fn reaction(&self) -> Option<Reaction> {
        *self.calls.lock().expect("not poisoned") += 1;
        self.reactions.lock().expect("not poisoned").pop_front()
    }

    pub fn calls(&self) -> usize {
        *self.calls.lock().expect("not poisoned")
    }

    fn decide_all(&self, transactions: &[pb::Transaction], refuse: Option<Reason>) -> Vec<pb::Result> {
        let decide = |transaction: &pb::Transaction| match &transaction.call {
            // This is a small part of a real server's checks, but enough for these tests.
            Some(pb::transaction::Call::Settle(settle)) if settle.institution.is_empty() => pb::Result {
                request_id: transaction.request_id.clone(),
                outcome: pb::Outcome::Malformed as i32,
                reason: Reason::InvalidArgument as i32,
                field: "settle.institution".into(),
                problem: "is empty".into(),
                ..pb::Result::default()
            },
            _ => self.ledger.decide(transaction, refuse),
        };
        transactions.iter().map(decide).collect()
    }

    /// Follows the script. Returns none if the call should break.
    async fn batch(&self, transactions: &[pb::Transaction]) -> Option<Result<Vec<pb::Result>, Status>> {
        transactions.iter().for_each(|transaction| self.ledger.arrive(transaction));
        let reaction = self.reaction();
        let refuse = match &reaction {
            Some(Reaction::Fail(status)) => return Some(Err(status.clone())),
            Some(Reaction::Delay) => {
                self.ledger.delayed.lock().expect("not poisoned").extend_from_slice(transactions);
                return pending().await;
            }
            Some(reaction @ (Reaction::Unknown(_) | Reaction::Overloaded(_))) => {
                let reason =
                    if let Reaction::Unknown(reason) = reaction { reason } else { &Reason::Overloaded };
                let retry_after = if let Reaction::Overloaded(retry_after) = reaction {
                    Some(retry_after.as_millis() as u32)
                } else {
                    None
                };
                let unknown = |transaction: &pb::Transaction| pb::Result {
                    request_id: transaction.request_id.clone(),
                    outcome: pb::Outcome::Unknown as i32,
                    reason: *reason as i32,
                    retry_after_ms: retry_after,
                    ..pb::Result::default()
                };
                return Some(Ok(transactions.iter().map(unknown).collect()));
            }
            Some(Reaction::Refuse(reason)) => Some(*reason),
            _ => None,
        };
        let mut results = self.decide_all(transactions, refuse);
        match reaction {
            Some(Reaction::NeverReply) => return pending().await,
            Some(Reaction::Break) => return None,
            Some(Reaction::SkipReply) => results.clear(),
            Some(Reaction::OversizedReply) => results[0].problem = "x".repeat(17 << 20),
            Some(Reaction::WrongResult) => {
                let another = "0193f5a0-0000-7000-8000-000000000001";
                results.iter_mut().for_each(|result| result.request_id = another.into());
            }
            _ => {}
        }
        Some(Ok(results))
    }
}

pub const FATHER: &str = "6f9619ff-8b86-4011-b42d-00c04fc964ff";
pub const HOSPITAL: &str = "H41010000001";

/// A hospital's client with short deadlines.
pub fn impatient_client(addresses: &[&str]) -> Client {
    let client = Client::connect_lazy(addresses).expect("addresses");
    client
        .acting_as(Caller::institution(HOSPITAL))
        .within(Duration::from_secs(5))
        .attempting(Duration::from_millis(300))
}

/// The hospital asks for a personal share.
pub fn payment(client: &Client) -> Call<pb::Settle> {
    client.settle(FATHER, HOSPITAL, "98.60".parse().expect("an amount")).all_or_nothing()
}

/// A payment of exactly this many bytes.
pub fn payment_of_size(client: &Client, bytes: usize) -> Prepared {
    let amount = "98.60".parse().expect("an amount");
    let of = |institution: String| client.settle("father", institution, amount).transaction();
    // The encoded lengths grow with their contents, so this takes a few steps.
    let mut fill = bytes;
    loop {
        let transaction = of("x".repeat(fill));
        match transaction.encoded_len() {
            length if length == bytes => return Prepared::new(&transaction).expect("an id"),
            length => fill = fill + bytes - length,
        }
    }
}

/// An address where every connection is refused. No other test gets its port.
pub fn refusing_address() -> String {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
    let address = socket.local_addr().expect("bound");
    // The port stays taken until the process ends, and the socket never listens.
    std::mem::forget(socket);
    format!("http://{address}")
}

type ResponseStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl Ledger for FakeNode {
    async fn submit(
        &self,
        request: Request<pb::SubmitRequest>,
    ) -> Result<Response<pb::SubmitResponse>, Status> {
        let transaction = request.into_inner().transaction.expect("a transaction");
        match self.batch(&[transaction]).await {
            Some(Ok(mut results)) => {
                let result = results.pop().expect("one");
                if result.outcome() == pb::Outcome::Malformed {
                    return Err(status::bad_field(&result.field, result.problem));
                }
                Ok(Response::new(pb::SubmitResponse { result: Some(result) }))
            }
            Some(Err(status)) => Err(status),
            None => Err(Status::unavailable("the connection broke")),
        }
    }

    async fn submit_batch(
        &self,
        request: Request<pb::SubmitBatchRequest>,
    ) -> Result<Response<pb::SubmitBatchResponse>, Status> {
        match self.batch(&request.into_inner().transactions).await {
            Some(results) => Ok(Response::new(pb::SubmitBatchResponse { results: results? })),
            None => Err(Status::unavailable("the connection broke")),
        }
    }

    type SubmitStreamStream = ResponseStream<pb::SubmitStreamResponse>;

    async fn submit_stream(
        &self,
        request: Request<Streaming<pb::SubmitStreamRequest>>,
    ) -> Result<Response<Self::SubmitStreamStream>, Status> {
        let mut batches = request.into_inner();
        let (responses, stream) = mpsc::channel(16);
        let fake = self.clone();
        tokio::spawn(async move {
            while let Some(batch) = batches.next().await {
                // A real server also ends the stream when it cannot read a message.
                let batch = match batch {
                    Ok(batch) => batch,
                    Err(status) => {
                        let _ = responses.send(Err(status)).await;
                        return;
                    }
                };
                let response = match fake.batch(&batch.transactions).await {
                    Some(Ok(results)) if results.is_empty() => continue,
                    Some(Ok(results)) => Ok(pb::SubmitStreamResponse { sequence: batch.sequence, results }),
                    Some(Err(status)) => Err(status),
                    None => return,
                };
                if responses.send(response).await.is_err() {
                    return;
                }
            }
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(stream))))
    }

    async fn get_receipt(
        &self,
        request: Request<pb::GetReceiptRequest>,
    ) -> Result<Response<pb::GetReceiptResponse>, Status> {
        if let Some(Reaction::Fail(status)) = self.reaction() {
            return Err(status);
        }
        let decided = self.ledger.decided.lock().expect("not poisoned");
        let result = decided.get(&request.into_inner().request_id).cloned();
        let result = result.map(|result| pb::Result { repeated: true, ..result });
        Ok(Response::new(pb::GetReceiptResponse { result, header: None }))
    }

    async fn prove(
        &self,
        _request: Request<pb::ProveRequest>,
    ) -> Result<Response<pb::ProveResponse>, Status> {
        Err(status::status(Reason::NotProvedYet, ""))
    }

    async fn get_head(
        &self,
        _request: Request<pb::GetHeadRequest>,
    ) -> Result<Response<pb::GetHeadResponse>, Status> {
        Err(status::status(Reason::NotProvedYet, ""))
    }

    type FeedStream = ResponseStream<pb::FeedResponse>;

    async fn feed(&self, request: Request<pb::FeedRequest>) -> Result<Response<Self::FeedStream>, Status> {
        if let Some(Reaction::Fail(status)) = self.reaction() {
            return Err(status);
        }
        let script = &mut self.watch.lock().expect("not poisoned");
        let entries = self.ledger.entries.lock().expect("not poisoned");
        Ok(Response::new(messages::feed(&entries, request.into_inner().from_index.unwrap_or(1), script)))
    }

    type WatchStream = ResponseStream<pb::WatchResponse>;

    async fn watch(&self, request: Request<pb::WatchRequest>) -> Result<Response<Self::WatchStream>, Status> {
        self.reaction();
        let mut script = self.watch.lock().expect("not poisoned");
        let options = request.into_inner();
        let from = options.from_index.unwrap_or(1);
        if from < script.oldest {
            let oldest = script.oldest.to_string();
            return Err(status::with_metadata(Reason::IndexCompacted, "", &[("oldest", &oldest)]));
        }
        let entries = self.ledger.entries.lock().expect("not poisoned");
        let start = from.saturating_sub(script.repeat);
        let mut messages: Vec<Result<pb::WatchResponse, Status>> =
            vec![Ok(heartbeat(entries.len() as u64, from))];
        messages.extend(
            entries
                .iter()
                .filter(|entry| entry.index >= start)
                .cloned()
                .map(|entry| if options.with_transactions { with_transactions(entry) } else { entry })
                .map(|entry| Ok(pb::WatchResponse { kind: Some(pb::watch_response::Kind::Entry(entry)) })),
        );
        match script.break_after.pop_front() {
            Some(count) => {
                messages.truncate(count + 1);
                messages.push(Err(Status::unavailable("the connection broke")));
                Ok(Response::new(Box::pin(tokio_stream::iter(messages))))
            }
            None => Ok(Response::new(Box::pin(tokio_stream::iter(messages).chain(tokio_stream::pending())))),
        }
    }
}
