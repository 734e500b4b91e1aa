//! A platform without mutual aid. The fund pays half of each fee, and the rest is the patient's cash.

use axum::Router;
use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;

/// The time that a refusal takes. A bridge usually sees the refund before it is undone.
const REFUSAL_LATENCY: Duration = Duration::from_millis(200);

struct Settlement {
    msgid: String,
    certno: String,
    share_fen: i64,
    /// The messages that have cancelled it, also those that were reversed.
    cancellations: BTreeSet<String>,
}

#[derive(Default)]
struct Book {
    /// The settlements by their ids, which are those of the visits.
    settlements: BTreeMap<String, Settlement>,
    /// The messages that were reversed, even before they arrived.
    reversed: BTreeSet<String>,
    /// The cancellations that will be refused.
    unwelcome: BTreeSet<String>,
}

#[derive(Clone, Default)]
pub struct Platform(Arc<Mutex<Book>>);

/// An amount as a number of JSON.
pub fn yuan(fen: i64) -> Value {
    let sign = if fen < 0 { "-" } else { "" };
    format!("{sign}{}", workload::yuan(fen.unsigned_abs())).parse().expect("a number")
}

/// An amount of a message in fen.
pub fn fen(yuan: &Value) -> i64 {
    (yuan.as_f64().unwrap_or_else(|| panic!("{yuan} is no amount")) * 100.0).round() as i64
}

fn setlinfo(setl_id: &str, certno: &str, share_fen: i64) -> Value {
    json!({"setlinfo": {
        "setl_id": setl_id,
        "psn_cert_type": "01",
        "certno": certno,
        "medfee_sumamt": yuan(2 * share_fen),
        "fund_pay_sumamt": yuan(share_fen),
        "acct_pay": 0,
        "acct_mulaid_pay": 0,
        "psn_cash_pay": yuan(share_fen),
    }})
}

impl Book {
    /// Returns the output of a message, or none if it is refused.
    fn decide(&mut self, message: &Value) -> Option<Value> {
        let text = |value: &Value| value.as_str().expect("a text").to_owned();
        let data = &message["input"]["data"];
        let msgid = text(&message["msgid"]);
        if self.reversed.contains(&msgid) || self.unwelcome.contains(&msgid) {
            return None;
        }
        match text(&message["infno"]).as_str() {
            "2207" => {
                let setl_id = text(&data["mdtrt_id"]);
                let certno = text(&data["mdtrt_cert_no"]);
                let share_fen = fen(&data["medfee_sumamt"]) / 2;
                let output = setlinfo(&setl_id, &certno, share_fen);
                let settlement = Settlement { msgid, certno, share_fen, cancellations: BTreeSet::new() };
                self.settlements.insert(setl_id, settlement);
                Some(output)
            }
            "2208" => {
                let settlement = self.settlements.get_mut(&text(&data["setl_id"]))?;
                let output = setlinfo(&format!("C{msgid}"), &settlement.certno, -settlement.share_fen);
                settlement.cancellations.insert(msgid);
                Some(output)
            }
            "2601" => {
                self.reversed.insert(text(&data["omsgid"]));
                Some(Value::Null)
            }
            other => panic!("{other} is not sent"),
        }
    }
}

impl Platform {
    /// Listens for gateways. Returns the address.
    pub async fn serve(&self) -> String {
        let platform = self.clone();
        let routes = Router::new().fallback(async move |body: Bytes| {
            // A health check has no message.
            let Ok(message) = serde_json::from_slice(&body) else { return String::new() };
            let output = platform.0.lock().decide(&message);
            if let Some(output) = output {
                return json!({"infcode": 0, "output": output}).to_string();
            }
            tokio::time::sleep(REFUSAL_LATENCY).await;
            json!({"infcode": -1, "err_msg": "不能办理", "output": null}).to_string()
        });
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = format!("http://{}", listener.local_addr().expect("an address"));
        tokio::spawn(axum::serve(listener, routes).into_future());
        address
    }

    pub fn refuse(&self, msgid: &str) {
        self.0.lock().unwelcome.insert(msgid.to_owned());
    }

    /// True if a settlement was made, and is neither reversed nor cancelled.
    pub fn stands(&self, setl_id: &str) -> bool {
        let book = self.0.lock();
        book.settlements.get(setl_id).is_some_and(|settlement| {
            !book.reversed.contains(&settlement.msgid) && settlement.cancellations.is_subset(&book.reversed)
        })
    }
}
