//! The web page on which a visitor plays through the family's story, with the daughter's phone, a hospital's
//! counter and Jiangsu's desk. Each button sends what that party would send. Only `gongji demo` serves it.

use super::drill::KillRequest;
use super::family::{Family, wait_for_decision};
use super::hospital::TillAnswer;
use super::local::{self, text};
use super::parties::Parties;
use super::replicas::{self, Replicas};
use super::roles::{SUZHOU, ZHENGZHOU};
use super::{clearing, records};
use crate::cli_error::CliError;
use axum::Router;
use axum::extract::{Path, Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use client::v1::{self, ApplicationState};
use client::{Error, Outcome, Prepared, RequestId};
use node::wire::json::JsonCodec;
use proto::amount::format_signed;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, Instant};
use testbed::cluster::Cluster;
use tokio::sync::{mpsc, oneshot};

/// The timeout of a transaction. It is much longer than an election.
const SUBMIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Files of the page, and those that it shares with the console.
const FILES: &[(&str, &str, &str)] = &[
    ("/", "text/html; charset=utf-8", include_str!("page/index.html")),
    ("/story.js", "text/javascript; charset=utf-8", include_str!("page/story.js")),
    ("/stage.js", "text/javascript; charset=utf-8", include_str!("page/stage.js")),
    ("/records.js", "text/javascript; charset=utf-8", include_str!("page/records.js")),
    ("/words.js", "text/javascript; charset=utf-8", include_str!("page/words.js")),
    ("/story.css", "text/css; charset=utf-8", include_str!("page/story.css")),
    ("/client/web/dom.js", "text/javascript; charset=utf-8", include_str!("../../../../client/web/dom.js")),
    (
        "/client/web/typed.js",
        "text/javascript; charset=utf-8",
        include_str!("../../../../client/web/typed.js"),
    ),
    ("/console.css", "text/css; charset=utf-8", include_str!("../../../../client/web/console.css")),
    ("/icon.svg", "image/svg+xml", include_str!("../../../../client/web/icon.svg")),
];

/// The page of a demo.
pub struct StoryPage {
    parties: Parties,
    replicas: Replicas,
    /// The month that is being cleared.
    last_month: String,
    /// Data for all visitors: the addresses of the console and the desk, and the donor of the terminal's
    /// sample payment.
    site: Value,
    kill_requests: mpsc::Sender<KillRequest>,
}

type PageState = State<Arc<StoryPage>>;
/// An answer in JSON.
type Reply = Result<String, Failure>;

struct Failure(CliError);

impl From<CliError> for Failure {
    fn from(error: CliError) -> Failure {
        Failure(error)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure(error.into())
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        (StatusCode::SERVICE_UNAVAILABLE, self.0.to_string()).into_response()
    }
}

impl StoryPage {
    /// `own_family` is the family of the sample payment command in the terminal.
    pub async fn new(
        cluster: &Cluster,
        parties: Parties,
        last_month: String,
        own_family: &Family,
        kill_requests: mpsc::Sender<KillRequest>,
    ) -> Result<StoryPage, CliError> {
        let site = json!({
            "console": format!("http://{}", cluster.nodes[0].console),
            "maker": parties.jiangsu_office.maker.start_browser_proxy().await?,
            "approver": parties.jiangsu_office.approver.start_browser_proxy().await?,
            "terminal_donor": own_family.daughter,
        });
        Ok(StoryPage { parties, replicas: Replicas::of(cluster), last_month, site, kill_requests })
    }

    /// The other sites to which the page links.
    pub fn links(&self) -> Vec<String> {
        ["console", "maker", "approver"]
            .iter()
            .filter_map(|name| self.site[name].as_str())
            .map(String::from)
            .collect()
    }

    /// Serves the page for as long as the demo runs. Returns its URL.
    pub async fn serve(self) -> Result<String, CliError> {
        let files = FILES.iter().fold(Router::new(), |router, (path, kind, text)| {
            router
                .route(path, get(async || ([("content-type", *kind), ("cache-control", "no-cache")], *text)))
        });
        let routes = files
            .route("/site", get(async |State(page): PageState| page.site.to_string()))
            .route("/family", post(family))
            .route("/send", post(send))
            .route("/settle", post(settle))
            .route("/cancel", post(cancel))
            .route("/stop", post(stop))
            .route("/submit", post(submit))
            .route("/approve", post(approve))
            .route("/records/{daughter}/{father}", get(records))
            .route("/movements", get(movements))
            .route("/nodes/{father}", get(nodes))
            .route("/receipt/{index}/{place}", get(success))
            .layer(from_fn(refuse_cross_site_posts))
            .with_state(Arc::new(self));
        local::serve(routes).await
    }
}

/// Guards against cross-site requests. A page of another origin needs a CORS preflight to send JSON,
/// and this server grants none.
async fn refuse_cross_site_posts(request: Request, next: Next) -> Response {
    let is_json = request.headers().get("content-type").is_some_and(|kind| kind == "application/json");
    if request.method() == Method::POST && !is_json {
        return StatusCode::UNSUPPORTED_MEDIA_TYPE.into_response();
    }
    next.run(request).await
}

/// Parses a JSON body. An invalid one gives null.
fn fields(body: &str) -> Value {
    serde_json::from_str(body).unwrap_or_default()
}

fn malformed() -> Reply {
    Ok(json!({"malformed": true}).to_string())
}

/// Enrols a new daughter and her father.
async fn family(State(page): PageState) -> Reply {
    let Family { daughter, father, card, .. } = Family::enrol(&page.parties).await?;
    Ok(json!({"daughter": daughter, "father": father, "card": card}).to_string())
}

/// Sends a transaction of the app. After an application for quota, it waits for Jiangsu's answer.
async fn send(State(page): PageState, body: String) -> Reply {
    let Ok(transaction) = JsonCodec::of("Transaction").read::<v1::Transaction>(&body) else {
        return malformed();
    };
    let prepared =
        Prepared::new(&v1::Transaction { request_id: RequestId::fresh().to_string(), ..transaction })?;
    let answer = match page.parties.app.within(SUBMIT_TIMEOUT).submit(&prepared).await {
        Ok(Outcome::Done(success) | Outcome::Reversed { success, .. }) => match success.application() {
            Some(application) => {
                let answer = wait_for_decision(&page.parties.auditor, application).await?;
                let is_funded = answer.state() == ApplicationState::Funded;
                json!({"done": is_funded, "declined": !is_funded})
            }
            None => json!({"done": true}),
        },
        Ok(Outcome::Refused(refused)) => {
            let text = refused.text();
            json!({"refused": {"zh": text.zh, "en": text.en}})
        }
        Ok(Outcome::Unknown(_)) => json!({}),
        Err(Error::Malformed { .. }) => return malformed(),
        Err(error) => return Err(error.into()),
    };
    Ok(answer.to_string())
}

/// The hospital settles a fee. With the `msgid` of an earlier message, it sends that one again.
async fn settle(State(page): PageState, body: String) -> Reply {
    let fields = fields(&body);
    let Ok(fee) = text(&fields["fee"]).parse() else { return malformed() };
    let hospital = &page.parties.hospital;
    let msgid = fields["msgid"].as_str().map_or_else(|| hospital.new_msgid(), str::to_owned);
    let started = Instant::now();
    let bill = hospital.settle(&msgid, text(&fields["card"]), fee).await?;
    let describe = |TillAnswer { setl_id, aid, cash }| json!({"msgid": msgid, "setl_id": setl_id, "aid": format_signed(aid), "cash": format_signed(cash)});
    Ok(json!({"bill": bill.map(describe), "waited_ms": started.elapsed().as_millis() as u64}).to_string())
}

async fn cancel(State(page): PageState, body: String) -> Reply {
    let fields = fields(&body);
    let bill = page.parties.hospital.cancel(text(&fields["card"]), text(&fields["setl_id"])).await?;
    Ok(json!({"done": bill.is_some()}).to_string())
}

/// Kills the leader, and returns its name, or null during an earlier drill.
async fn stop(State(page): PageState) -> String {
    let (reply_sender, killed) = oneshot::channel();
    // A full queue drops the request, which ends the wait below.
    _ = page.kill_requests.try_send(reply_sender);
    json!({"leader": killed.await.ok().map(replicas::name)}).to_string()
}

/// Jiangsu's maker submits a payment of last month's debt to Zhengzhou. Returns the desk's answer.
async fn submit(State(page): PageState, body: String) -> Reply {
    let line = clearing::line(&page.parties, &page.last_month, SUZHOU, ZHENGZHOU).await?;
    let payment = clearing::about(&line, "pay_clearing", text(&fields(&body)["amount"]));
    Ok(page.parties.jiangsu_office.maker.submit(&[payment]).await?.to_string())
}

/// One of Jiangsu's clerks approves an item. The answer is the desk's.
async fn approve(State(page): PageState, body: String) -> Reply {
    let fields = fields(&body);
    let Ok(item) = text(&fields["item"]).parse::<uuid::Uuid>() else { return malformed() };
    let office = &page.parties.jiangsu_office;
    let clerk = if fields["clerk"] == "maker" { &office.maker } else { &office.approver };
    Ok(clerk.approve(&item.to_string()).await?.to_string())
}

async fn records(State(page): PageState, Path((daughter, father)): Path<(String, String)>) -> Reply {
    let StoryPage { parties, last_month, .. } = &*page;
    let records = json!({
        "book": records::book(parties, &daughter),
        "family": records::family(parties, &father).await?,
        "desk": records::desk(parties, last_month).await?,
        "month": records::open_month_debt(parties).await?,
    });
    Ok(records.to_string())
}

async fn movements(State(page): PageState) -> Reply {
    Ok(records::movements(&page.parties).await?.to_string())
}

/// Lists the voters, each with the father's quota as its own replica shows it.
async fn nodes(State(page): PageState, Path(father): Path<String>) -> String {
    page.replicas.describe(&father).await.to_string()
}

/// The receipt of a decision, as a file to keep.
async fn success(
    State(page): PageState,
    Path((index, place)): Path<(u64, u32)>,
) -> Result<Response, Failure> {
    let proof = page.parties.auditor.prove(index, place).await?;
    let name = format!("attachment; filename=\"{index}-{place}.tlog-proof\"");
    Ok(([("content-disposition", name)], proof.to_string()).into_response())
}
