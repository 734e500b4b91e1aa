//! A hospital or a pharmacy, and its line to the gateways of its province.

use super::platform::Treatment;
use super::rows::{self, Row};
use crate::calendar::Clock;
use crate::deployment::https;
use crate::deployment::ledger::Role;
use bytes::Bytes;
use gateway::signature::{Family, Key};
use hyper::{Request, StatusCode};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use testbed::cluster::READY_TIMEOUT;
use tests::harness::wait_for;

/// The most codes that an institution has in its life.
const MAX_CODES: usize = 4;

/// The load balancer in front of a province's gateways.
#[derive(Clone, Default)]
pub struct Balancer(Arc<Mutex<Backends>>);

#[derive(Default)]
struct Backends {
    addresses: Vec<String>,
    client: Option<https::Client>,
}

impl Balancer {
    pub fn trust(&self, cert_file: &Path) {
        self.0.lock().client = Some(https::Client::new(cert_file, None));
    }

    pub fn add(&self, address: &str) {
        self.0.lock().addresses.push(address.to_owned());
    }

    pub fn remove(&self, address: &str) {
        self.0.lock().addresses.retain(|other| other != address);
    }

    /// Takes the running gateways in turn.
    fn next(&self) -> Option<(https::Client, String)> {
        let mut backends = self.0.lock();
        let address = backends.addresses.pop()?;
        backends.addresses.insert(0, address.clone());
        Some((backends.client.clone()?, address))
    }
}

/// A message of the national interface.
pub struct Message {
    pub infno: &'static str,
    pub code: String,
    pub msgid: String,
    pub input: Value,
}

impl Message {
    pub fn json(&self, area: &str) -> Value {
        let Message { infno, code, msgid, input } = self;
        json!({"infno": infno, "msgid": msgid, "mdtrtarea_admvs": area, "fixmedins_code": code, "input": input})
    }

    /// A message that an institution sends now. `serial` has the last four digits of its id.
    pub fn new(clock: &Clock, code: &str, serial: &str, infno: &'static str, input: Value) -> Message {
        let time = clock.date_time().replace(['-', ' ', ':'], "");
        Message { infno, code: code.to_owned(), msgid: format!("{code}{time}{serial}"), input }
    }
}

pub struct Hospital {
    pub area: &'static str,
    /// Its codes so far. The last one is in use.
    pub codes: Vec<String>,
    /// True while the ledger has a successor for the code in use, which therefore gets no aid.
    pub is_closed: bool,
    pub treatments: &'static [Treatment],
    /// None in a province without a platform, whose hospitals call the ledger themselves.
    pub gateways: Option<Balancer>,
    /// The name and the family of its signatures.
    pub signature: (&'static str, &'static dyn Family),
    /// What its program sends as `REFD_SETL_FLAG`.
    pub refund_flag: Option<&'static str>,
    /// The book of its tills, with the answers that they got from the gateways.
    pub rows: Vec<Row>,
    /// The time of the ledger's refund in UTC, for each cancellation that may have kept that of a reversed
    /// one at a restore.
    pub earlier_refunds: HashMap<String, String>,
    /// The ledger's rows of the days that are over, by the path from which the hospital has fetched them.
    pub filed_days: RefCell<HashMap<String, Vec<Value>>>,
}

impl Hospital {
    pub fn code(&self) -> &str {
        self.codes.last().expect("it has a code")
    }

    pub fn role(&self) -> Role {
        Role::Institution(self.code().to_owned())
    }

    pub fn kind(&self) -> &'static str {
        if self.code().starts_with('P') { "INSTITUTION_KIND_PHARMACY" } else { "INSTITUTION_KIND_HOSPITAL" }
    }

    pub fn possible_codes(&self) -> Vec<String> {
        (1..=MAX_CODES).map(|number| format!("{}{number}", rows::institution(self.code()))).collect()
    }

    pub fn secret(code: &str) -> String {
        format!("made-up-secret-of-{code}")
    }

    /// Sends a message once. Returns the body of the answer, or none if the outcome is unknown.
    pub async fn send(&self, clock: &Clock, message: &Message) -> Option<Bytes> {
        let Message { code, msgid, .. } = message;
        let gateways = self.gateways.as_ref().expect("its province has a platform");
        let (client, address) = wait_for(READY_TIMEOUT, "a gateway", async || gateways.next()).await;
        let body = Bytes::from(message.json(self.area).to_string());
        let key = Key { id: code.clone(), secret: Hospital::secret(code) };
        let mut request = Request::post(format!("https://{address}/fsi/api"));
        for (name, value) in self.signature.1.sign(&key, &body, clock.now(), msgid) {
            request = request.header(name, value);
        }
        let (status, answer) = client.send(request.body(body).expect("a request")).await?;
        assert!(
            matches!(status, StatusCode::OK | StatusCode::GATEWAY_TIMEOUT),
            "{msgid}: {status} {answer:?}"
        );
        (status == StatusCode::OK).then_some(answer)
    }
}
