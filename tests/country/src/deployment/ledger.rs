//! The ledger as a party reaches it: by HTTP and JSON, with the certificate of its own role.

use super::certificates::{Certificates, KeyPair, PERSON_KEY};
use super::https;
use crate::calendar::Clock;
use crate::money::{fen, items, text};
use bytes::Bytes;
use client::RequestId;
use gateway::PersonKey;
use hyper::{Method, Request, StatusCode};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tests::harness::wait_for;

/// The longest wait for an answer. It only ends a test that hangs.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(120);
/// The time after which a party leaves a node that does not answer.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    Nation,
    Province(&'static str),
    Agency(&'static str),
    /// An agency's own system.
    System(&'static str),
    Institution(String),
    /// The platform of a province, for the institution with this code.
    Platform(String),
    /// The same, for the premiums of an area.
    Insurer(&'static str),
    /// The app, for a person who has logged in.
    App(String),
}

impl Role {
    /// The name in the certificate with which it sends. Agencies have one for what their desks do not offer.
    pub fn name(&self) -> String {
        match self {
            Role::Nation => "staff/national/clerk".into(),
            Role::Province(code) | Role::Agency(code) => format!("staff/{code}/clerk"),
            Role::System(area) => format!("agency/{area}"),
            Role::Institution(code) => format!("institution/{code}"),
            Role::Platform(code) => format!("gateway/{}", &code[1..3]),
            Role::Insurer(area) => format!("gateway/{}", &area[..2]),
            Role::App(_) => "platform".into(),
        }
    }

    /// The name in the certificate with which it reads.
    pub fn reader_name(&self) -> String {
        match self {
            Role::Nation => "auditor".into(),
            Role::Province(code) | Role::Agency(code) => format!("reader/{code}"),
            Role::System(_) | Role::Institution(_) | Role::Platform(_) | Role::Insurer(_) | Role::App(_) => {
                self.name()
            }
        }
    }

    fn caller(&self) -> Value {
        match self {
            Role::Nation => json!({"national": {}}),
            Role::Province(code) => json!({"province": code}),
            Role::Agency(area) | Role::System(area) | Role::Insurer(area) => json!({"agency": area}),
            Role::Institution(code) | Role::Platform(code) => json!({"institution": code}),
            Role::App(person) => json!({"person": person}),
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Role::App(person) => write!(f, "the app of {person}"),
            role => f.write_str(&role.name()),
        }
    }
}

/// The result of a transaction that was done.
#[derive(Clone, Debug)]
pub struct Done(Value);

impl Done {
    /// Reads a result. The error is the reason of a refusal.
    pub fn of(result: Value) -> Result<Done, String> {
        if result["outcome"] == "OUTCOME_DONE" || result["outcome"] == "OUTCOME_PENDING" {
            Ok(Done(result))
        } else {
            Err(text(&result["reason"]).into())
        }
    }

    pub fn request_id(&self) -> &str {
        text(&self.0["request_id"])
    }

    /// Its index and its place in the log.
    pub fn position(&self) -> (Option<u64>, Option<u64>) {
        (text(&self.0["index"]).parse().ok(), self.0["place"].as_u64())
    }

    pub fn find(&self, event: &str) -> Option<&Value> {
        items(&self.0["events"]).iter().find_map(|found| found.get(event))
    }

    pub fn event(&self, event: &str) -> &Value {
        self.find(event).unwrap_or_else(|| panic!("no event {event} in {}", self.0))
    }
}

pub struct Ledger {
    pub certificates: Certificates,
    pub addresses: Vec<String>,
    /// The address of a node that the test has stopped. The parties must find that out by themselves.
    pub hanging: Option<String>,
    clock: Clock,
    clients: Mutex<HashMap<String, https::Client>>,
    /// The number of requests so far. Each goes to the next node.
    requests: AtomicUsize,
    /// The address that has last failed to answer in time. Requests pass it over, unless it is the only one.
    pub silent: Mutex<Option<String>>,
}

impl Ledger {
    pub fn new(certificates: Certificates, addresses: Vec<String>, clock: Clock) -> Ledger {
        let (clients, requests, silent) = Default::default();
        Ledger { certificates, addresses, hanging: None, clock, clients, requests, silent }
    }

    /// Sends a transaction until it is decided. The error is the reason of a refusal.
    pub async fn submit(&self, role: &Role, transaction_type: &str, fields: &Value) -> Result<Done, String> {
        let request_id = RequestId::at(self.clock.now()).to_string();
        let transaction =
            json!({"request_id": request_id, "caller": role.caller(), transaction_type: fields});
        let answer = self.exchange(role, Method::POST, "/v1/transactions", transaction.to_string()).await;
        let mut answer = answer.unwrap_or_else(|error| panic!("{transaction}: {error}"));
        Done::of(answer["result"].take())
    }

    /// Asks the node alone first, and the leader only if that gives no aid, as the guide has it.
    pub async fn has_aid(&self, role: &Role, revision: &Value) -> bool {
        let transaction = json!({"caller": role.caller(), "revise_bill": revision});
        for path in ["/v1/transactions:forecast?consistency.local=", "/v1/transactions:forecast"] {
            let forecast = Done::of(self.post(role, path, &transaction).await["result"].take());
            if forecast.is_ok_and(|done| fen(&done.event("bill_revised")["aid"]) > 0) {
                return true;
            }
        }
        false
    }

    /// Sends a query that has a body.
    pub async fn post(&self, role: &Role, path: &str, body: &Value) -> Value {
        self.exchange(role, Method::POST, path, body.to_string())
            .await
            .unwrap_or_else(|error| panic!("{path} {body}: {error}"))
    }

    /// Stands for the seconds that a patient needs to reach a till, in which every running node learns of a
    /// first donor.
    pub async fn let_nodes_catch_up(&self) {
        let client = self.client(Role::Nation.reader_name());
        let running = self.addresses.iter().filter(|address| Some(*address) != self.hanging.as_ref());
        let reads = running.map(|address| {
            client.send(
                Request::get(format!("https://{address}/v1/policy")).body(Bytes::new()).expect("a request"),
            )
        });
        futures::future::join_all(reads).await;
    }

    fn answering(&self) -> Vec<&String> {
        let silent = self.silent.lock().clone().filter(|_| self.addresses.len() > 1);
        self.addresses.iter().filter(|address| Some(*address) != silent.as_ref()).collect()
    }

    /// Reads a record or a list. The error says why there is none.
    pub async fn get(&self, role: &Role, path: &str) -> Result<Value, String> {
        let answer = self.exchange(role, Method::GET, path, String::new()).await;
        answer.map_err(|error| format!("{role} cannot read {path}: {error}"))
    }

    async fn exchange(&self, role: &Role, method: Method, path: &str, body: String) -> Result<Value, String> {
        let client = self.client(if method == Method::GET { role.reader_name() } else { role.name() });
        let attempt = async || {
            let addresses = self.answering();
            let address = addresses[self.requests.fetch_add(1, Ordering::Relaxed) % addresses.len()];
            let mut request = Request::builder().method(&method).uri(format!("https://{address}{path}"));
            if let Role::App(person) = role {
                request = request.header(proto::PERSON, person);
            }
            if matches!(role, Role::App(_) | Role::Institution(_) | Role::Platform(_) | Role::Insurer(_)) {
                request = request.header(proto::KEY_FINGERPRINT, PersonKey::new(PERSON_KEY).fingerprint());
            }
            let sent = client.send(request.body(Bytes::from(body.clone())).expect("a request"));
            let Ok(answer) = tokio::time::timeout(ATTEMPT_TIMEOUT, sent).await else {
                *self.silent.lock() = Some(address.clone());
                return None;
            };
            let (status, answer) = answer?;
            let answer: Value = serde_json::from_slice(&answer).expect("JSON");
            // In the morning, a node's clock may not have jumped yet.
            let is_early = answer["error"]["reason"] == "REASON_REQUEST_TOO_EARLY";
            match status {
                StatusCode::OK => Some(Ok(answer)),
                _ if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS || is_early => None,
                _ => Some(Err(format!("{status} {}", answer["error"]["message"]))),
            }
        };
        wait_for(ANSWER_TIMEOUT, format!("an answer to {path} {body}"), attempt).await
    }

    fn client(&self, name: String) -> https::Client {
        let connect = |name: &String| {
            let folder = self.certificates.folder_of(name);
            https::Client::new(&folder.join("ca.crt"), Some(&KeyPair::of_client(&folder)))
        };
        self.clients.lock().entry(name).or_insert_with_key(connect).clone()
    }
}
