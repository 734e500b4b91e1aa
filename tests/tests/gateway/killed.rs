//! A hospital whose gateway is killed again and again.

use super::hospital::{killed_after, message, msgid, outstanding_aid, started};
use super::platform::Platform;
use super::send;
use client::Client;
use gateway::Settings;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

/// The maximum number of steps after which a gateway is killed. A settlement takes about as many.
const MAX_STEPS: u32 = 9;

/// A bill as the hospital knows it.
#[derive(Clone, Debug)]
pub struct Bill {
    pub msgid: String,
    pub stands: bool,
    /// The aid in fen, if the hospital had an answer.
    pub aid: Option<u64>,
}

/// A clerk at a service desk of the hospital.
pub struct Clerk<'a> {
    pub client: &'a Client,
    pub settings: &'a Settings,
    pub number: &'a AtomicU32,
    /// Counts the kills of a gateway by who had the payment then: nobody, the platform, or both the
    /// platform and the ledger.
    pub killed: &'a [AtomicU64; 3],
    pub platform: &'a Platform,
    pub rng: StdRng,
    pub patient: String,
}

impl Clerk<'_> {
    /// A new id of a message. No two of a second are the same.
    fn msgid(&self) -> String {
        msgid(self.number.fetch_add(1, Ordering::Relaxed) % 10_000)
    }

    /// Sends a message to a new gateway, which may be killed at any step. Returns none without an answer.
    async fn send(&mut self, infno: &str, msgid: &str, data: Value) -> Option<Value> {
        let gateway = started(self.client, self.settings);
        let steps = self.rng.random_bool(0.7).then(|| self.rng.random_range(1..MAX_STEPS));
        let answer = killed_after(steps, send(&gateway, &message(infno, msgid, &data))).await;
        serde_json::from_str(&answer?).ok()
    }

    /// Reverses a message until there is an answer.
    async fn reverse(&mut self, infno: &str, original: &str) {
        let data = json!({"omsgid": original, "oinfno": infno});
        loop {
            let msgid = self.msgid();
            if self.send("2601", &msgid, data.clone()).await.is_some() {
                return;
            }
        }
    }

    /// Settles a bill, and sometimes cancels it. Whatever has no answer is reversed.
    pub async fn serve(&mut self) -> Bill {
        let msgid = self.msgid();
        let fee = self.rng.random_range(1..20) * 2;
        let data = json!({"mdtrt_cert_no": self.patient, "medfee_sumamt": fee});
        let Some(answer) = self.send("2207", &msgid, data).await else {
            let books = [self.platform.stands(&msgid), outstanding_aid(self.client, &msgid).await > 0];
            let count = books.into_iter().filter(|paid| *paid).count();
            self.killed[count].fetch_add(1, Ordering::Relaxed);
            self.reverse("2207", &msgid).await;
            return Bill { msgid, stands: false, aid: None };
        };
        let info = &answer["output"]["setlinfo"];
        let fen = |name: &str| {
            let yuan = info[name].as_f64().unwrap_or_else(|| panic!("{name} in {answer}"));
            yuan.mul_add(100.0, 0.5) as u64
        };
        assert_eq!(fen("acct_mulaid_pay") + fen("psn_cash_pay"), fee * 50, "{answer}");
        let mut bill = Bill { msgid, stands: true, aid: Some(fen("acct_mulaid_pay")) };
        if self.rng.random_bool(0.5) {
            let msgid = self.msgid();
            match self.send("2208", &msgid, json!({"setl_id": info["setl_id"]})).await {
                Some(answer) => bill.stands = answer["infcode"] != 0,
                None => self.reverse("2208", &msgid).await,
            }
        }
        bill
    }
}
