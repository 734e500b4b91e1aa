//! The till of a hospital for one patient. It knows only what the gateways have answered.

use super::platform::{Platform, fen, yuan};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::{Request, StatusCode};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use serde_json::{Value, json};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::process::Command;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use std::time::Duration;

/// The largest share of a patient.
pub const MAX_SHARE_FEN: i64 = 2_000;
/// The time before a message without an answer is followed by the next one.
const BACKOFF: Duration = Duration::from_millis(100);

/// The addresses of the gateways that take messages.
#[derive(Clone, Default)]
pub struct Balancer(Arc<Mutex<BTreeMap<usize, String>>>);

impl Balancer {
    pub fn add(&self, gateway: usize, address: &str) {
        self.0.lock().insert(gateway, format!("http://{address}/fsi/api"));
    }

    pub fn remove(&self, gateway: usize) {
        self.0.lock().remove(&gateway);
    }

    fn choose(&self, rng: &mut StdRng) -> String {
        self.0.lock().values().choose(rng).expect("one gateway always runs").clone()
    }
}

#[derive(Debug)]
pub struct Bill {
    pub msgid: String,
    /// The id of the visit and of its settlement.
    pub setl_id: String,
    /// The aid that the answer has named, in fen.
    pub aid: i64,
    pub stands: bool,
    /// The number of times that it was cancelled, even if that was undone.
    pub cancellations: u32,
}

/// What a till does when a cancellation has no answer.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Unanswered {
    Reverse,
    Repeat,
}

/// A cancellation that was done.
pub struct Cancellation {
    bill: usize,
    msgid: String,
}

/// The work of a till so far. A step is a message that has had its intended result.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Progress {
    round: u32,
    step: u32,
}

impl Progress {
    /// True if each step of a round has begun and ended since an earlier moment.
    pub fn is_a_round_after(self, earlier: Progress) -> bool {
        self > Progress { round: earlier.round + 1, ..earlier }
    }
}

pub struct Till {
    pub progress: Rc<Cell<Progress>>,
    pub hospital: String,
    pub platform: Platform,
    /// Methods name a bill by its index in this list.
    pub bills: Vec<Bill>,
    /// The number of messages that had no answer.
    pub unanswered: usize,
    /// The patient's identity number.
    certno: String,
    balancer: Balancer,
    http: Client<HttpConnector, Full<Bytes>>,
    rng: StdRng,
}

impl Till {
    pub fn new(
        hospital: String,
        certno: String,
        platform: Platform,
        balancer: Balancer,
        rng: StdRng,
    ) -> Till {
        let http = Client::builder(TokioExecutor::new()).build_http();
        Till {
            progress: Rc::default(),
            hospital,
            platform,
            bills: Vec::new(),
            unanswered: 0,
            certno,
            balancer,
            http,
            rng,
        }
    }

    /// A new id of a message: the hospital, a time in China, and a number. The time is read again when the
    /// numbers run out.
    fn msgid(&self) -> String {
        static CLOCK: Mutex<String> = Mutex::new(String::new());
        static SENT: AtomicU32 = AtomicU32::new(0);
        let mut time = CLOCK.lock();
        let number = SENT.fetch_add(1, Relaxed) % 10_000;
        if number == 0 {
            let date =
                Command::new("date").arg("+%Y%m%d%H%M%S").env("TZ", "UTC-8").output().expect("date runs");
            *time = String::from_utf8_lossy(&date.stdout).trim().to_owned();
        }
        format!("{}{time}{number:04}", self.hospital)
    }

    fn end_step(&self) {
        self.progress.update(|progress| Progress { step: progress.step + 1, ..progress });
    }

    pub fn end_round(&self) {
        self.progress.update(|progress| Progress { round: progress.round + 1, step: 0 });
    }

    async fn post(&mut self, message: &Value) -> Option<Value> {
        let request = Request::post(self.balancer.choose(&mut self.rng));
        let request = request.body(Full::from(message.to_string())).expect("a request");
        let answer = self.http.request(request).await.ok()?;
        let status = answer.status();
        let body = answer.into_body().collect().await.ok()?.to_bytes();
        assert!(matches!(status, StatusCode::OK | StatusCode::GATEWAY_TIMEOUT), "{status} {body:?}");
        (status == StatusCode::OK).then(|| serde_json::from_slice(&body).expect("JSON"))
    }

    /// Sends a message to any gateway. Returns none if its outcome is unknown.
    async fn send(&mut self, infno: &str, msgid: &str, mut data: Value) -> Option<Value> {
        data["psn_no"] = format!("P{}", self.certno).into();
        let input = json!({"data": data});
        let message =
            json!({"infno": infno, "msgid": msgid, "fixmedins_code": self.hospital, "input": input});
        let answer = self.post(&message).await;
        if answer.is_none() {
            self.unanswered += 1;
            tokio::time::sleep(BACKOFF).await;
        }
        answer
    }

    /// Reverses a message until there is an answer.
    async fn reverse(&mut self, infno: &str, original: &str) {
        loop {
            let data = json!({"omsgid": original, "oinfno": infno});
            if let Some(answer) = self.send("2601", &self.msgid(), data).await {
                let is_done = answer["infcode"] == 0 && answer["warn_msg"].is_null();
                return assert!(is_done, "the reversal of {infno} {original}: {answer}");
            }
        }
    }

    /// Settles bills until one gets aid, and returns that one.
    pub async fn settle(&mut self) -> usize {
        loop {
            let msgid = self.msgid();
            let setl_id = format!("V{msgid}");
            let share = self.rng.random_range(1..=MAX_SHARE_FEN);
            let data =
                json!({"mdtrt_id": setl_id, "mdtrt_cert_no": self.certno, "medfee_sumamt": yuan(2 * share)});
            let mut bill = Bill { msgid, setl_id, aid: 0, stands: false, cancellations: 0 };
            match self.send("2207", &bill.msgid, data).await {
                Some(answer) => {
                    assert_eq!(answer["infcode"], 0, "{bill:?}: {answer}");
                    let info = &answer["output"]["setlinfo"];
                    bill.aid = fen(&info["acct_mulaid_pay"]);
                    bill.stands = true;
                    assert_eq!(bill.aid + fen(&info["psn_cash_pay"]), share, "{answer}");
                }
                None => self.reverse("2207", &bill.msgid).await,
            }
            let has_aid = bill.aid > 0;
            self.bills.push(bill);
            if has_aid {
                self.end_step();
                return self.bills.len() - 1;
            }
        }
    }

    pub async fn reverse_settlement(&mut self, bill: usize) {
        self.reverse("2207", &self.bills[bill].msgid.clone()).await;
        self.bills[bill].stands = false;
        self.end_step();
    }

    /// Sends one cancellation. Returns true if it was done.
    async fn try_to_cancel(&mut self, bill: usize, msgid: &str, unanswered: Unanswered) -> bool {
        let data = json!({"setl_id": self.bills[bill].setl_id});
        self.bills[bill].cancellations += 1;
        let answer = loop {
            match self.send("2208", msgid, data.clone()).await {
                Some(answer) => break answer,
                None if unanswered == Unanswered::Repeat => {}
                None => {
                    self.reverse("2208", msgid).await;
                    return false;
                }
            }
        };
        let bill = &mut self.bills[bill];
        if answer["infcode"] == 0 {
            let returned = -fen(&answer["output"]["setlinfo"]["acct_mulaid_pay"]);
            assert_eq!(returned, bill.aid, "the till would pay aid out in cash for {bill:?}: {answer}");
            bill.stands = false;
        }
        !bill.stands
    }

    /// Sends cancellations until one is done.
    pub async fn cancel(&mut self, bill: usize, unanswered: Unanswered) -> Cancellation {
        loop {
            let msgid = self.msgid();
            if self.try_to_cancel(bill, &msgid, unanswered).await {
                self.end_step();
                return Cancellation { bill, msgid };
            }
        }
    }

    /// Sends a cancellation that the platform refuses.
    pub async fn fail_to_cancel(&mut self, bill: usize) {
        let msgid = self.msgid();
        self.platform.refuse(&msgid);
        assert!(!self.try_to_cancel(bill, &msgid, Unanswered::Reverse).await, "{msgid} was done");
        self.end_step();
    }

    pub async fn reverse_cancellation(&mut self, cancellation: Cancellation) {
        self.reverse("2208", &cancellation.msgid).await;
        self.bills[cancellation.bill].stands = true;
        self.end_step();
    }

    /// Any bill with aid that stands, and that was never cancelled. Other versions may have settled it.
    pub fn earlier_bill(&mut self) -> usize {
        let is_fit = |bill: &Bill| bill.stands && bill.aid > 0 && bill.cancellations == 0;
        let fit = self.bills.iter().enumerate().filter(|(_, bill)| is_fit(bill));
        fit.map(|(index, _)| index).choose(&mut self.rng).expect("more bills are settled than cancelled")
    }
}
