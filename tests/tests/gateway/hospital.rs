//! The hospital's side: messages, and gateways in front of a platform.

use super::messages::folder;
use super::{message_time, sandbox, send};
use client::{Client, Yuan, v1};
use gateway::{Gateway, Settings};
use serde_json::{Value, json};
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

pub const HOSPITAL: &str = "H41010000001";

/// Settings with these sections for institutions.
pub fn settings(upstream: &str, institutions: &str) -> Settings {
    // A sandbox enrols the patients, so this is its key.
    let key = folder().join("person.key");
    let text = format!("upstream = '{upstream}'\nperson_key_file = '{}'\n{institutions}", key.display());
    Settings::parse(&text).expect("settings")
}

/// A gateway that has just been started.
pub fn gateway_for(client: &Client, upstream: &str) -> Gateway {
    started(client, &settings(upstream, ""))
}

pub fn started(client: &Client, settings: &Settings) -> Gateway {
    Gateway::new(client.clone(), settings).expect("the settings are right")
}

/// A sandbox enrols a patient with a relative who helps.
pub async fn enrol(client: &Client, certificate: &str) {
    send(&sandbox(client), &message("1101", "1", &json!({"certno": certificate}))).await;
}

pub fn message(infno: &str, msgid: &str, data: &Value) -> String {
    json!({"infno": infno, "msgid": msgid, "fixmedins_code": HOSPITAL, "input": {"data": data}}).to_string()
}

/// The id of a message that is sent now.
pub fn msgid(number: u32) -> String {
    format!("{HOSPITAL}{}{number:04}", message_time())
}

/// Waits for an answer. The gateway is killed after so many steps, and then there is none.
pub async fn killed_after<T>(mut steps: Option<u32>, answer: impl Future<Output = T>) -> Option<T> {
    let mut answer = pin!(answer);
    poll_fn(|context| match &mut steps {
        Some(0) => Poll::Ready(None),
        left => {
            left.iter_mut().for_each(|left| *left -= 1);
            answer.as_mut().poll(context).map(Some)
        }
    })
    .await
}

/// The aid for a message that was not refunded, in fen.
pub async fn outstanding_aid(client: &Client, msgid: &str) -> u64 {
    aid(&client.find_payment(HOSPITAL, msgid).await.expect("an answer").value)
}

/// The aid in fen that was not given back.
pub fn aid<'a>(payments: impl IntoIterator<Item = &'a v1::Payment>) -> u64 {
    let fen = |amount: &str| amount.parse::<Yuan>().expect("an amount").fen();
    let legs = payments.into_iter().flat_map(|payment| &payment.legs);
    legs.map(|leg| fen(&leg.amount) - fen(&leg.refunded)).sum()
}
