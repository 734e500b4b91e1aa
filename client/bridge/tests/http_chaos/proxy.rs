//! A bad network between a bridge and its book. It takes plain HTTP, and calls the book with the bridge's
//! certificate.

use crate::example::ExampleBook;
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::header::CONTENT_TYPE;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::client::legacy::Client;
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::{Mutex, MutexGuard};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio::time::sleep;

/// The longest delay of a late call. It is longer than the bridge waits.
const MAX_DELAY_MS: u64 = 3_000;
/// The share of lost calls and answers for which the connection stays silent, instead of breaking.
const SILENT_RATIO: f64 = 0.1;
/// Answers that the contract does not allow.
const NONSENSE: [(u16, &str); 10] = [
    (200, ""),
    (200, "<html>系统维护中</html>"),
    (200, "{}"),
    (200, r#"{"result":"OK"}"#),
    (200, r#"{"result":"BALANCE_EXCEEDED"}"#),
    (200, r#"{"result":"OK","account":{"balance":1"#),
    (200, r#"{"result":"OK","account":{"balance":1.5,"frozen":"0","spent":null,"version":7}}"#),
    (200, r#"{"result":"VERSION_DIFFERS","account":{"balance":0,"frozen":-1,"spent":0,"version":""}}"#),
    (404, r#"{"result":"ACCOUNT_UNKNOWN"}"#),
    (500, r#"{"result":"OK","account":{"balance":0,"frozen":0,"spent":0,"version":""}}"#),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mishap {
    LostCall,
    LostAnswer,
    /// The book gets a call twice at the same time.
    Doubled,
    /// The bridge's connection breaks, and the book gets the call later.
    Late,
    Nonsense,
}

impl Mishap {
    pub const ALL: [Mishap; 5] =
        [Mishap::LostCall, Mishap::LostAnswer, Mishap::Doubled, Mishap::Late, Mishap::Nonsense];
}

/// What the proxy has seen.
#[derive(Debug, Default)]
pub struct Seen {
    /// The mishaps of calls that would move money.
    pub mishaps: BTreeMap<Mishap, u64>,
    /// The calls that have not reached the book.
    pub unreachable: u64,
    /// The calls that the book has answered with 503, by person.
    pub unavailable: BTreeMap<String, u64>,
    /// The late calls that are still on their way.
    pub delayed: u64,
    /// The different calls that the book has answered with `OK`, by reference.
    pub done: BTreeMap<String, Vec<Movement>>,
}

/// What a call does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement {
    action: String,
    person: String,
    amount: u64,
}

#[derive(Deserialize)]
struct Fields {
    person: String,
    amount: u64,
    reference: String,
}

struct Call {
    movement: Movement,
    reference: String,
    body: Bytes,
}

struct Answer {
    status: StatusCode,
    body: Bytes,
}

impl Answer {
    fn is_done(&self) -> bool {
        serde_json::from_slice::<serde_json::Value>(&self.body).is_ok_and(|answer| answer["result"] == "OK")
    }
}

struct Plan {
    mishaps: Vec<Mishap>,
    /// The share of calls that have one of them.
    ratio: f64,
    rng: StdRng,
}

struct Relay {
    client: Client<program::tls::Connector, Full<Bytes>>,
    book_url: String,
    plan: Mutex<Plan>,
    seen: Mutex<Seen>,
}

fn client(book: &ExampleBook, certificate: Option<&str>) -> Client<program::tls::Connector, Full<Bytes>> {
    let connector = program::tls::Connector::new(Some(Arc::new(book.client_tls(certificate)).into()));
    Client::builder(TokioExecutor::new()).build(connector)
}

/// True if the book answers a client that shows this certificate, or none.
pub async fn is_admitted(book: &ExampleBook, certificate: Option<&str>) -> bool {
    let request = Request::post(format!("{}/freeze", book.url())).body(Full::default());
    client(book, certificate).request(request.expect("a request")).await.is_ok()
}

impl Relay {
    async fn deliver(&self, call: &Call) -> io::Result<Answer> {
        let request = Request::post(format!("{}/{}", self.book_url, call.movement.action));
        let request = request.header(CONTENT_TYPE, "application/json").body(Full::new(call.body.clone()));
        let response = self.client.request(request.expect("a request")).await.map_err(|error| {
            self.seen.lock().unreachable += 1;
            io::Error::other(error)
        })?;
        let status = response.status();
        let body = response.collect().await.map_err(io::Error::other)?.to_bytes();
        let answer = Answer { status, body };

        let mut seen = self.seen.lock();
        if status == StatusCode::SERVICE_UNAVAILABLE {
            *seen.unavailable.entry(call.movement.person.clone()).or_default() += 1;
        }
        if answer.is_done() {
            let movements = seen.done.entry(call.reference.clone()).or_default();
            if !movements.contains(&call.movement) {
                movements.push(call.movement.clone());
            }
        }
        Ok(answer)
    }

    fn count(&self, mishap: Mishap, call: &Call) {
        *self.seen.lock().mishaps.entry(mishap).or_default() += u64::from(call.movement.amount > 0);
    }

    fn draw<T>(&self, draw: impl FnOnce(&mut StdRng) -> T) -> T {
        draw(&mut self.plan.lock().rng)
    }

    /// Breaks the bridge's connection, or stays silent until the bridge gives up.
    async fn no_answer(&self) -> io::Result<Answer> {
        if self.draw(|rng| rng.random_bool(SILENT_RATIO)) {
            std::future::pending::<()>().await;
        }
        Err(io::ErrorKind::ConnectionReset.into())
    }

    fn deliver_late(self: Arc<Relay>, call: Call) {
        let delay = Duration::from_millis(self.draw(|rng| rng.random_range(0..MAX_DELAY_MS)));
        self.seen.lock().delayed += 1;
        tokio::spawn(async move {
            sleep(delay).await;
            if self.deliver(&call).await.is_ok() {
                self.count(Mishap::Late, &call);
            }
            self.seen.lock().delayed -= 1;
        });
    }

    async fn pass(self: Arc<Relay>, call: Call) -> io::Result<Answer> {
        let mishap = {
            let Plan { mishaps, ratio, rng } = &mut *self.plan.lock();
            mishaps.choose(rng).copied().filter(|_| rng.random_bool(*ratio))
        };
        match mishap {
            None => self.deliver(&call).await,
            Some(Mishap::LostCall) => {
                self.count(Mishap::LostCall, &call);
                self.no_answer().await
            }
            Some(Mishap::LostAnswer) => {
                if self.deliver(&call).await?.is_done() {
                    self.count(Mishap::LostAnswer, &call);
                }
                self.no_answer().await
            }
            Some(Mishap::Doubled) => {
                let (first, second) = tokio::join!(self.deliver(&call), self.deliver(&call));
                if first?.is_done() {
                    self.count(Mishap::Doubled, &call);
                }
                second
            }
            Some(Mishap::Late) => {
                self.deliver_late(call);
                Err(io::ErrorKind::ConnectionReset.into())
            }
            Some(Mishap::Nonsense) => {
                if self.draw(|rng| rng.random_bool(0.5)) {
                    self.deliver(&call).await?;
                }
                self.count(Mishap::Nonsense, &call);
                let (status, body) = self.draw(|rng| *NONSENSE.choose(rng).expect("nonsense"));
                Ok(Answer { status: StatusCode::from_u16(status).expect("a status"), body: body.into() })
            }
        }
    }

    async fn answer(self: Arc<Relay>, request: Request<Incoming>) -> io::Result<Response<Full<Bytes>>> {
        let action = request.uri().path().trim_start_matches("/gongji/").to_owned();
        let body = request.collect().await.map_err(io::Error::other)?.to_bytes();
        let Fields { person, amount, reference } = serde_json::from_slice(&body)?;
        let answer =
            self.pass(Call { movement: Movement { action, person, amount }, reference, body }).await?;
        let response = Response::builder().status(answer.status).header(CONTENT_TYPE, "application/json");
        response.body(Full::new(answer.body)).map_err(io::Error::other)
    }
}

pub struct Proxy {
    pub url: String,
    relay: Arc<Relay>,
    listening: JoinHandle<()>,
}

impl Proxy {
    pub async fn start(book: &ExampleBook, rng: StdRng) -> Proxy {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}/gongji", listener.local_addr().expect("an address"));
        let relay = Arc::new(Relay {
            client: client(book, Some("bridge")),
            book_url: book.url(),
            plan: Mutex::new(Plan { mishaps: Vec::new(), ratio: 0.0, rng }),
            seen: Mutex::default(),
        });
        let shared = relay.clone();
        let listening = tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.expect("a connection");
                let relay = shared.clone();
                let service = service_fn(move |request| relay.clone().answer(request));
                // An error of the service breaks the connection.
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
            }
        });
        Proxy { url, relay, listening }
    }

    /// From now on, this share of the calls has one of these mishaps.
    pub fn disturb(&self, mishaps: &[Mishap], ratio: f64) {
        let mut plan = self.relay.plan.lock();
        plan.mishaps = mishaps.to_vec();
        plan.ratio = ratio;
    }

    pub fn calm(&self) {
        self.disturb(&[], 0.0);
    }

    pub fn seen(&self) -> MutexGuard<'_, Seen> {
        self.relay.seen.lock()
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.listening.abort();
    }
}
