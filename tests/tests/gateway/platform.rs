//! A platform without mutual aid, which stands behind the gateway.

use axum::Router;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::IntoResponse;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::Notify;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;

/// Serves HTTP at a free port. Returns the address.
pub async fn listen(routes: Router) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("an address"));
    let server = Server::builder().accept_http1(true);
    tokio::spawn(async move { server.serve_with_incoming(routes, TcpIncoming::from(listener)).await });
    address
}

/// An address at which nobody listens, and the socket that keeps it so.
pub fn closed_port() -> (String, TcpSocket) {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    (format!("http://{}", socket.local_addr().expect("an address")), socket)
}

/// A settlement of the platform.
#[derive(Clone, Debug, Default)]
struct Settlement {
    setl_id: String,
    /// The share of the patient in yuan.
    cash: u64,
    stands: bool,
    /// The message that has cancelled it.
    cancelled_by: Option<String>,
}

/// A platform for some gateways.
#[derive(Clone, Debug, Default)]
pub struct Platform {
    /// The settlements by the ids of their messages. Reversed messages that had not arrived have an empty
    /// one.
    settlements: Arc<Mutex<BTreeMap<String, Settlement>>>,
    /// Each message to the path `/late` waits for a notice.
    pub late: Arc<Notify>,
}

impl Platform {
    /// Listens for gateways. Returns the address.
    pub async fn serve(&self) -> String {
        let platform = self.clone();
        let routes = Router::new().fallback(async move |request: Request| {
            // These never arrive.
            if request.uri().path().starts_with("/lost") {
                return StatusCode::BAD_GATEWAY.into_response();
            }
            if request.uri().path().starts_with("/late") {
                platform.late.notified().await;
            }
            let body = axum::body::to_bytes(request.into_body(), 1 << 20).await.expect("a body");
            let message = serde_json::from_slice(&body).expect("a message");
            platform.answer(&message).to_string().into_response()
        });
        listen(routes).await
    }

    /// True if a message has settled a bill that still stands.
    pub fn stands(&self, msgid: &str) -> bool {
        self.settlements.lock().get(msgid).is_some_and(|settlement| settlement.stands)
    }

    fn answer(&self, message: &Value) -> Value {
        let text = |name: &str| message[name].as_str().unwrap_or_default().to_owned();
        let data = &message["input"]["data"];
        let field = |name: &str| data[name].as_str().unwrap_or_default().to_owned();
        let msgid = text("msgid");
        let mut all = self.settlements.lock();
        let refused = json!({"infcode": -1, "err_msg": "不能办理", "output": null});
        let settlement = match text("infno").as_str() {
            "2207" => {
                // A visit has one settlement, whatever message asks for it.
                let visit = field("mdtrt_id");
                let first = all.iter().find(|(_, first)| !visit.is_empty() && first.setl_id == visit);
                let msgid = first.map_or(msgid, |(msgid, _)| msgid.clone());
                let setl_id = if visit.is_empty() { format!("S{}", all.len()) } else { visit };
                let settlement = all.entry(msgid).or_insert_with(|| Settlement {
                    setl_id,
                    cash: data["medfee_sumamt"].as_u64().expect("a fee") / 2,
                    stands: true,
                    cancelled_by: None,
                });
                if !settlement.stands {
                    return refused;
                }
                settlement
            }
            "2208" => {
                let wanted = field("setl_id");
                let found = all.values_mut().find(|settlement| settlement.setl_id == wanted);
                // Some settlements are too old to be cancelled.
                let Some(found) = found.filter(|found| found.stands && !wanted.ends_with('7')) else {
                    return refused;
                };
                found.stands = false;
                found.cancelled_by = Some(msgid);
                found
            }
            "2601" if field("oinfno") == "2208" => {
                let by = Some(field("omsgid"));
                let Some(found) = all.values_mut().find(|settlement| settlement.cancelled_by == by) else {
                    return refused;
                };
                found.stands = true;
                found.cancelled_by = None;
                return json!({"infcode": 0, "output": null});
            }
            "2601" => {
                let found = all.entry(field("omsgid")).or_default();
                let was = std::mem::take(&mut found.stands);
                return if was { json!({"infcode": 0, "output": null}) } else { refused };
            }
            other => panic!("{other} is not asked"),
        };
        let info = json!({
            "setl_id": settlement.setl_id,
            "psn_cert_type": "01",
            "certno": field("mdtrt_cert_no"),
            "medfee_sumamt": settlement.cash * 2,
            "fund_pay_sumamt": settlement.cash,
            "acct_mulaid_pay": 0,
            "psn_cash_pay": settlement.cash,
        });
        json!({"infcode": 0, "output": {"setlinfo": info}})
    }
}
