//! The hospital in Zhengzhou. Its program speaks the national interface with Henan's gateway, which stands in
//! front of the platform.

use super::local::{self, HttpClient, quote_path_for_toml, text};
use super::platform::{self, INFNO_CANCEL, INFNO_REVERSE, SETTLE, time_in_china};
use super::roles::{GATEWAY, ZHENGZHOU};
use crate::cli_error::{CliError, Exit};
use axum::http::{Request, StatusCode};
use client::Yuan;
use gateway::signature::{Family, Key, XCa};
use gateway::{Gateway, Settings};
use node::host::clock::time_of_day;
use program::tls::Connector;
use serde_json::{Value, json};
use spreadsheet::yuan;
use std::sync::atomic::{AtomicU32, Ordering};
use testbed::cluster::{CONVERGE_TIMEOUT, Cluster};

/// The pseudonymisation key. The gateway's sandbox uses the same one.
pub const PERSON_KEY: &str = "sandbox";
/// The last part of a message's id has four digits.
const MESSAGE_NUMBER_MODULUS: u32 = 10_000;

/// The program at the hospital's counter.
pub struct Hospital {
    /// The hospital's code, and the secret with which it signs requests.
    key: Key,
    gateway_url: String,
    http: HttpClient,
    sent: AtomicU32,
}

/// What the counter learns from the answer to a settlement or a cancellation. Amounts are fen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TillAnswer {
    pub setl_id: String,
    /// The part that relatives have paid.
    pub aid: i128,
    pub cash: i128,
}

impl Hospital {
    /// Starts Henan's platform and its gateway.
    pub async fn connect(cluster: &Cluster) -> Result<Hospital, CliError> {
        let folder = cluster.settings.folder.join("gateway");
        let key = Key { id: workload::hospital(ZHENGZHOU), secret: uuid::Uuid::now_v7().to_string() };
        let (listener, address) = local::listen().await?;
        let settings = format!(
            "listen = '{address}'\nupstream = '{}'\nperson_key_file = {}\n\n\
             [institution.{}]\nsignature = 'x-ca'\nsecret_file = {}\n",
            local::serve(platform::routes()).await?,
            quote_path_for_toml(&local::write(&folder, "person.key", PERSON_KEY)?),
            key.id,
            quote_path_for_toml(&local::write(&folder, "hospital.key", &key.secret)?),
        );
        let settings = Settings::read(&local::write(&folder, "gateway.toml", &settings)?)?;
        let gateway = Gateway::new(GATEWAY.client(cluster)?, &settings)?;
        tokio::spawn(gateway.serve(listener, std::future::pending()));
        Ok(Hospital {
            key,
            gateway_url: format!("http://{address}/fsi/api"),
            http: HttpClient::new(Connector::new(None)),
            sent: AtomicU32::new(0),
        })
    }

    /// The id for a new message: the hospital's code, the time, and a number.
    pub fn new_msgid(&self) -> String {
        let time = time_in_china(time_of_day()).replace(['-', ' ', ':'], "");
        let number = self.sent.fetch_add(1, Ordering::Relaxed) % MESSAGE_NUMBER_MODULUS;
        format!("{}{time}{number:04}", self.key.id)
    }

    /// Settles the fee of the patient with this card. None if refused or reversed.
    pub async fn settle(&self, msgid: &str, card: &str, fee: Yuan) -> Result<Option<TillAnswer>, CliError> {
        let data = json!({"psn_no": card, "medfee_sumamt": fee.to_string()});
        self.send_or_reverse(SETTLE, msgid, data).await
    }

    /// Cancels a settlement. None if refused or reversed.
    pub async fn cancel(&self, card: &str, setl_id: &str) -> Result<Option<TillAnswer>, CliError> {
        self.send_or_reverse(INFNO_CANCEL, &self.new_msgid(), json!({"psn_no": card, "setl_id": setl_id}))
            .await
    }

    /// Sends a message. If its outcome is unknown, it is reversed, as `docs/alternatives/gateway-sandbox.md`
    /// demands.
    async fn send_or_reverse(
        &self,
        infno: &str,
        msgid: &str,
        data: Value,
    ) -> Result<Option<TillAnswer>, CliError> {
        if let Some(answer) = self.send(infno, msgid, &data).await {
            let info = &answer["output"]["setlinfo"];
            let bill = TillAnswer {
                setl_id: text(&info["setl_id"]).to_owned(),
                aid: fen(&info["acct_mulaid_pay"]),
                cash: fen(&info["psn_cash_pay"]),
            };
            return Ok((answer["infcode"] == 0).then_some(bill));
        }
        let original = json!({"psn_no": data["psn_no"], "omsgid": msgid, "oinfno": infno});
        let reverse = async || self.send(INFNO_REVERSE, &self.new_msgid(), &original).await;
        match testbed::poll(CONVERGE_TIMEOUT, reverse).await {
            Some(answer) if answer["infcode"] == 0 => Ok(None),
            _ => Err(CliError::new(Exit::Unknown, tr!("how request {request} ended is unknown", msgid))),
        }
    }

    /// Returns none if the outcome is unknown.
    async fn send(&self, infno: &str, msgid: &str, data: &Value) -> Option<Value> {
        let body = json!({
            "infno": infno,
            "msgid": msgid,
            "mdtrtarea_admvs": ZHENGZHOU,
            "fixmedins_code": self.key.id,
            "input": {"data": data},
        });
        let body = body.to_string();
        let mut request = Request::post(&self.gateway_url);
        for (name, value) in XCa.sign(&self.key, body.as_bytes(), time_of_day(), msgid) {
            request = request.header(name, value);
        }
        let (status, answer) = self.http.json(request.body(body.into()).ok()?).await?;
        (status == StatusCode::OK).then_some(answer)
    }
}

/// Reads an amount, which the interface writes as a number or as a text. An absent one is zero.
fn fen(amount: &Value) -> i128 {
    yuan::parse(amount.to_string().trim_matches('"')).unwrap_or(0)
}
