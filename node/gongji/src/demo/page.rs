//! The page on which a visitor lives the family's story: her phone and the counter of a hospital. Each of its buttons
//! sends a real transaction to the cluster. Only `gongji demo` serves it.

use super::replicas::{self, Replicas};
use super::story::{SUZHOU, ZHENGZHOU, done};
use crate::cli_error::CliError;
use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use client::v1::{self, Side};
use client::{Caller, Client, Error, Insurance, Outcome, Prepared, RequestId};
use country::{hospital, month_of};
use node::wire::json::JsonCodec;
use serde_json::{Value, json};
use spreadsheet::yuan;
use std::fmt::Display;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};

/// The balance of a new daughter.
const CREDIT: &str = "5000.00";
/// The most time for a transaction. An election is over long before.
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Files of the page, and those that it shares with the console.
const FILES: &[(&str, &str, &str)] = &[
    ("/", "text/html; charset=utf-8", include_str!("page/index.html")),
    ("/story.js", "text/javascript; charset=utf-8", include_str!("page/story.js")),
    ("/stage.js", "text/javascript; charset=utf-8", include_str!("page/stage.js")),
    ("/words.js", "text/javascript; charset=utf-8", include_str!("page/words.js")),
    ("/story.css", "text/css; charset=utf-8", include_str!("page/story.css")),
    ("/console/dom.js", "text/javascript; charset=utf-8", include_str!("../../../console/dom.js")),
    ("/console/typed.js", "text/javascript; charset=utf-8", include_str!("../../../console/typed.js")),
    ("/console.css", "text/css; charset=utf-8", include_str!("../../../console/console.css")),
    ("/icon.svg", "image/svg+xml", include_str!("../../../console/icon.svg")),
];

/// A request to kill the leader. The reply is the id of the killed node.
pub type KillRequest = oneshot::Sender<u64>;

/// The page of a demo.
pub struct StoryPage {
    pub client: Client,
    pub replicas: Replicas,
    /// The address of a console.
    pub console: String,
    pub kill_requests: mpsc::Sender<KillRequest>,
}

impl StoryPage {
    /// Serves the page for as long as the demo runs.
    pub async fn serve(self, listener: TcpListener) {
        let page = Arc::new(StoryPage { client: self.client.within(SUBMIT_TIMEOUT), ..self });
        let files = FILES.iter().fold(Router::new(), |router, (path, kind, text)| {
            router
                .route(path, get(async || ([("content-type", *kind), ("cache-control", "no-cache")], *text)))
        });
        let routes = files
            .route("/family", post(family))
            .route("/send", post(send))
            .route("/stop", post(stop))
            .route("/people/{daughter}/{father}", get(people))
            .route("/nodes/{father}", get(nodes))
            .route("/receipt/{index}/{place}", get(receipt))
            .with_state(page);
        axum::serve(listener, routes).await.ok();
    }
}

/// Guards against cross-site requests. A page of another origin needs a CORS preflight to send JSON,
/// and this server grants none.
fn is_same_origin(headers: &HeaderMap) -> bool {
    headers.get("content-type").is_some_and(|kind| kind == "application/json")
}

fn reply(result: Result<Value, impl Display>) -> Response {
    match result {
        Ok(value) => ([("content-type", "application/json")], value.to_string()).into_response(),
        Err(error) => (StatusCode::SERVICE_UNAVAILABLE, error.to_string()).into_response(),
    }
}

/// Enrols a new daughter and her father. Neither has a wallet yet.
async fn family(State(page): State<Arc<StoryPage>>) -> Response {
    let [daughter, father] = [(); 2].map(|()| uuid::Uuid::now_v7().to_string());
    let month = month_of(node::platform::clock::time_of_day());
    let enrol = async {
        let suzhou = page.client.acting_as(Caller::agency(SUZHOU));
        let henan = page.client.acting_as(Caller::agency(ZHENGZHOU));
        done(suzhou.enrol_person(&daughter, Insurance::Employee, SUZHOU)).await?;
        done(suzhou.credit_account(&daughter, CREDIT.parse().expect("CREDIT is a valid amount"), &month))
            .await?;
        done(henan.enrol_person(&father, Insurance::Resident, ZHENGZHOU)).await?;
        Ok::<_, CliError>(json!({
            "daughter": daughter,
            "father": father,
            "month": month,
            "hospital": hospital(ZHENGZHOU),
            "console": page.console,
        }))
    };
    reply(enrol.await)
}

/// Sends a transaction, and answers with what became of it.
async fn send(State(page): State<Arc<StoryPage>>, headers: HeaderMap, body: String) -> Response {
    if !is_same_origin(&headers) {
        return StatusCode::UNSUPPORTED_MEDIA_TYPE.into_response();
    }
    let mut transaction: v1::Transaction = match JsonCodec::of("Transaction").read(&body) {
        Ok(transaction) => transaction,
        Err(malformed) => {
            return reply(Ok::<_, Error>(
                json!({"malformed": format!("{} {}", malformed.field, malformed.problem)}),
            ));
        }
    };
    transaction.request_id = RequestId::fresh().to_string();
    let started = Instant::now();
    let outcome = match Prepared::new(&transaction) {
        Ok(prepared) => page.client.submit(&prepared).await,
        Err(error) => Err(error),
    };
    reply(match outcome {
        Ok(Outcome::Done(receipt) | Outcome::Reversed { receipt, .. }) => {
            let shape = JsonCodec::of("Event");
            let events: Vec<Value> = receipt.events.iter().map(|event| shape.write(event)).collect();
            Ok(json!({"events": events, "waited_ms": started.elapsed().as_millis() as u64}))
        }
        Ok(Outcome::Refused(refused)) => {
            let text = refused.text();
            Ok(json!({"refused": {
                "name": text.name,
                "zh": text.zh, "en": text.en, "hint_zh": text.hint_zh, "hint_en": text.hint_en,
            }}))
        }
        Ok(Outcome::Unknown(_)) => Ok(json!({"unknown": true})),
        Err(Error::Malformed { field, problem }) => Ok(json!({"malformed": format!("{field} {problem}")})),
        Err(error) => Err(error),
    })
}

/// Her account, their relation, his payments with the newest first, and the sum that her quotas have paid.
async fn people(
    State(page): State<Arc<StoryPage>>,
    Path((daughter, father)): Path<(String, String)>,
) -> Response {
    let query = async {
        let relations = page.client.relations(&father, Side::Beneficiary).all().await?;
        let relation = relations.iter().find(|relation| relation.state() == v1::RelationState::Active);
        let payments = page.client.payments(&father, Side::Beneficiary).all().await?;
        let fen = |amount: &str| yuan::parse(amount).unwrap_or_default();
        let legs = payments.iter().flat_map(|payment| &payment.legs);
        let spent: i128 = legs.map(|leg| fen(&leg.amount) - fen(&leg.refunded)).sum();
        let balances = page.client.balances(&daughter).await?.value;
        let shape = JsonCodec::of("Payment");
        Ok::<_, Error>(json!({
            "available": balances.available,
            "unused": relation.map_or("0.00", |relation| relation.unused.as_str()),
            "spent": country::yuan(spent as u64).to_string(),
            "relation": relation.map(|relation| &relation.relation),
            "payments": payments.iter().map(|payment| shape.write(payment)).collect::<Vec<_>>(),
        }))
    };
    reply(query.await)
}

/// The voters, each with the father's quota in its own replica.
async fn nodes(State(page): State<Arc<StoryPage>>, Path(father): Path<String>) -> Response {
    reply(Ok::<_, Error>(page.replicas.describe(&father).await))
}

/// The receipt of a decision, as a file to keep.
async fn receipt(State(page): State<Arc<StoryPage>>, Path((index, place)): Path<(u64, u32)>) -> Response {
    match page.client.prove(index, place).await {
        Ok(proof) => {
            let name = format!("attachment; filename=\"{index}-{place}.tlog-proof\"");
            ([("content-disposition", name)], proof.to_string()).into_response()
        }
        Err(error) => reply(Err(error)),
    }
}

/// Kills the leader. There is no answer while an earlier one is still down.
async fn stop(State(page): State<Arc<StoryPage>>, headers: HeaderMap) -> Response {
    let (reply_sender, killed) = oneshot::channel();
    if !is_same_origin(&headers) || page.kill_requests.try_send(reply_sender).is_err() {
        return reply(Ok::<_, Error>(json!({})));
    }
    reply(Ok::<_, Error>(json!({"leader": killed.await.ok().map(replicas::name)})))
}
