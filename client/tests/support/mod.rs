//! Scripted servers with real gRPC on 127.0.0.1. Several of them can share one memory, like the
//! nodes of a cluster.
#![allow(dead_code)] // each test file uses a part of it

mod clock;
mod messages;
mod queries;

#[allow(unused_imports)] // not every test file asks for the time
pub use clock::{still, until};
#[allow(unused_imports)] // not every test file watches
pub use messages::entry;

use client::{Call, Caller, Client, Prepared, v1 as pb};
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
pub enum Act {
    /// Decides and never answers.
    Lose,
    /// Decides, and breaks the call or the stream.
    Break,
    /// Does not decide, and returns this status.
    Say(Status),
    /// Refuses the transaction, and remembers that.
    Refuse(Reason),
    /// Answers a batch with "unknown", without deciding it.
    Unknown(Reason),
    /// Answers a batch with "overloaded" and this pause, without deciding it.
    Busy(Duration),
    /// Answers with the result of another transaction.
    Mistake,
    /// Decides, does not answer, and takes the next batch of the stream.
    Mute,
    /// Decides, and answers with more bytes than a client accepts.
    Bloat,
    /// Delays the transaction until [`Book::catch_up`], and never answers.
    Delay,
}

/// The memory of a cluster.
#[derive(Default)]
pub struct Book {
    decided: Mutex<HashMap<String, pb::Result>>,
    /// The bytes of all transactions that arrived, in order.
    pub arrived: Mutex<Vec<(String, Vec<u8>)>>,
    /// The entries for watches.
    pub entries: Mutex<Vec<pb::Entry>>,
    /// The delayed transactions.
    delayed: Mutex<Vec<pb::Transaction>>,
}

impl Book {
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
        // The real ledger does not remember refusals because of the id's time, or before it has
        // begun.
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
pub struct Fake {
    pub address: String,
    pub book: Arc<Book>,
    acts: Arc<Mutex<VecDeque<Act>>>,
    pub watch: Arc<Mutex<WatchScript>>,
    /// The consistency of all queries that arrived.
    pub asked: Arc<Mutex<Vec<pb::Consistency>>>,
    /// The number of calls and batches that arrived.
    pub calls: Arc<Mutex<usize>>,
    /// The number of connections that were made.
    pub connection: Arc<AtomicUsize>,
}

impl Fake {
    /// Starts a server with a memory and a script.
    pub async fn start(book: &Arc<Book>, acts: impl IntoIterator<Item = Act>) -> Fake {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = format!("http://{}", listener.local_addr().expect("bound"));
        let fake = Fake {
            address,
            book: book.clone(),
            acts: Arc::new(Mutex::new(acts.into_iter().collect())),
            watch: Arc::default(),
            asked: Arc::default(),
            calls: Arc::default(),
            connection: Arc::default(),
        };
        let connection = fake.connection.clone();
        let dials = TcpListenerStream::new(listener).map(move |dial| {
            connection.fetch_add(1, Ordering::Relaxed);
            dial
        });
        let server = Server::builder()
            .add_service(LedgerServer::new(fake.clone()))
            .add_service(QueryServer::new(fake.clone()))
            .serve_with_incoming(dials);
        tokio::spawn(server);
        fake
    }

    fn act(&self) -> Option<Act> {
        *self.calls.lock().expect("not poisoned") += 1;
        self.acts.lock().expect("not poisoned").pop_front()
    }

    pub fn calls(&self) -> usize {
        *self.calls.lock().expect("not poisoned")
    }

    fn each(&self, transactions: &[pb::Transaction], refuse: Option<Reason>) -> Vec<pb::Result> {
        let one = |transaction: &pb::Transaction| match &transaction.call {
            // This is a small part of a real server's checks, but enough for these tests.
            Some(pb::transaction::Call::Settle(settle)) if settle.institution.is_empty() => pb::Result {
                request_id: transaction.request_id.clone(),
                outcome: pb::Outcome::Malformed as i32,
                reason: Reason::InvalidArgument as i32,
                field: "settle.institution".into(),
                problem: "is empty".into(),
                ..pb::Result::default()
            },
            _ => self.book.decide(transaction, refuse),
        };
        transactions.iter().map(one).collect()
    }

    /// Follows the script. Returns none if the call should break.
    async fn batch(&self, transactions: &[pb::Transaction]) -> Option<Result<Vec<pb::Result>, Status>> {
        transactions.iter().for_each(|transaction| self.book.arrive(transaction));
        let act = self.act();
        let refuse = match &act {
            Some(Act::Say(status)) => return Some(Err(status.clone())),
            Some(Act::Delay) => {
                self.book.delayed.lock().expect("not poisoned").extend_from_slice(transactions);
                return pending().await;
            }
            Some(act @ (Act::Unknown(_) | Act::Busy(_))) => {
                let reason = if let Act::Unknown(reason) = act { reason } else { &Reason::Overloaded };
                let pause = if let Act::Busy(pause) = act { Some(pause.as_millis() as u32) } else { None };
                let unknown = |transaction: &pb::Transaction| pb::Result {
                    request_id: transaction.request_id.clone(),
                    outcome: pb::Outcome::Unknown as i32,
                    reason: *reason as i32,
                    retry_after_ms: pause,
                    ..pb::Result::default()
                };
                return Some(Ok(transactions.iter().map(unknown).collect()));
            }
            Some(Act::Refuse(reason)) => Some(*reason),
            _ => None,
        };
        let mut results = self.each(transactions, refuse);
        match act {
            Some(Act::Lose) => return pending().await,
            Some(Act::Break) => return None,
            Some(Act::Mute) => results.clear(),
            Some(Act::Bloat) => results[0].problem = "x".repeat(17 << 20),
            Some(Act::Mistake) => {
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
pub fn quick(addresses: &[&str]) -> Client {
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
pub fn sized(client: &Client, bytes: usize) -> Prepared {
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
pub fn nobody() -> String {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
    let address = socket.local_addr().expect("bound");
    // The port stays taken until the process ends, and the socket never listens.
    std::mem::forget(socket);
    format!("http://{address}")
}

type Answers<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl Ledger for Fake {
    async fn submit(
        &self,
        request: Request<pb::SubmitRequest>,
    ) -> Result<Response<pb::SubmitResponse>, Status> {
        let transaction = request.into_inner().transaction.expect("a transaction");
        match self.batch(&[transaction]).await {
            Some(Ok(mut results)) => {
                let result = results.pop().expect("one");
                if result.outcome() == pb::Outcome::Malformed {
                    return Err(status::bad_field(&result.field, &result.problem));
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

    type SubmitStreamStream = Answers<pb::SubmitStreamResponse>;

    async fn submit_stream(
        &self,
        request: Request<Streaming<pb::SubmitStreamRequest>>,
    ) -> Result<Response<Self::SubmitStreamStream>, Status> {
        let mut batches = request.into_inner();
        let (answers, stream) = mpsc::channel(16);
        let fake = self.clone();
        tokio::spawn(async move {
            while let Some(batch) = batches.next().await {
                // A real server also ends the stream when it cannot read a message.
                let batch = match batch {
                    Ok(batch) => batch,
                    Err(status) => {
                        let _ = answers.send(Err(status)).await;
                        return;
                    }
                };
                let answer = match fake.batch(&batch.transactions).await {
                    Some(Ok(results)) if results.is_empty() => continue,
                    Some(Ok(results)) => Ok(pb::SubmitStreamResponse { sequence: batch.sequence, results }),
                    Some(Err(status)) => Err(status),
                    None => return,
                };
                if answers.send(answer).await.is_err() {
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
        if let Some(Act::Say(status)) = self.act() {
            return Err(status);
        }
        let decided = self.book.decided.lock().expect("not poisoned");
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

    type FeedStream = Answers<pb::FeedResponse>;

    async fn feed(&self, request: Request<pb::FeedRequest>) -> Result<Response<Self::FeedStream>, Status> {
        if let Some(Act::Say(status)) = self.act() {
            return Err(status);
        }
        let script = &mut self.watch.lock().expect("not poisoned");
        let entries = self.book.entries.lock().expect("not poisoned");
        Ok(Response::new(messages::feed(&entries, request.into_inner().from_index.unwrap_or(1), script)))
    }

    type WatchStream = Answers<pb::WatchResponse>;

    async fn watch(&self, request: Request<pb::WatchRequest>) -> Result<Response<Self::WatchStream>, Status> {
        self.act();
        let mut script = self.watch.lock().expect("not poisoned");
        let asked = request.into_inner();
        let from = asked.from_index.unwrap_or(1);
        if from < script.oldest {
            let oldest = script.oldest.to_string();
            return Err(status::with_metadata(Reason::IndexCompacted, "", &[("oldest", &oldest)]));
        }
        let entries = self.book.entries.lock().expect("not poisoned");
        let start = from.saturating_sub(script.repeat);
        let mut messages: Vec<Result<pb::WatchResponse, Status>> =
            vec![Ok(heartbeat(entries.len() as u64, from))];
        messages.extend(
            entries
                .iter()
                .filter(|entry| entry.index >= start)
                .cloned()
                .map(|entry| if asked.with_transactions { with_transactions(entry) } else { entry })
                .map(|entry| Ok(pb::WatchResponse { kind: Some(pb::watch_response::Kind::Entry(entry)) })),
        );
        match script.break_after.pop_front() {
            Some(most) => {
                messages.truncate(most + 1);
                messages.push(Err(Status::unavailable("the connection broke")));
                Ok(Response::new(Box::pin(tokio_stream::iter(messages))))
            }
            None => Ok(Response::new(Box::pin(tokio_stream::iter(messages).chain(tokio_stream::pending())))),
        }
    }
}
