//! The node's third port: a page for browsers with its data, and metrics for monitoring.
//!
//! ```text
//! /                            the page: the files in `client/web/`, which the program contains
//! /v1/…                        the page's data: the gRPC services, as JSON (`service::rest`)
//! /sign-in                     the links of `gongji console`
//! /verify.html                 a page that checks receipts, also without this node
//! /livez, /readyz, /metrics    for monitoring
//! ```
//!
//! Everybody who can reach the port may open the page, which shows nothing by itself, and the addresses for
//! monitoring. Data needs a certificate: the browser's own, or that of a login link (`listener::Sessions`).
//! From there on, all checks are those of gRPC.

mod verify;

pub use verify::page as verify_page;

use crate::health::fitness;
use crate::listener::{self, Connection, ConnectionInfo, LimitedRoutes, Sessions};
use crate::service::shared::{NodeContext, until_stop};
use crate::service::{metrics, rest};
use crate::trust::identity::Identity;
use axum::extract::Request;
use axum::middleware;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use client::trust::Keys;
use futures::Stream;
use std::path::PathBuf;
use std::sync::Arc;
use tonic::codegen::http::StatusCode;

/// The flow-control window of a connection, in bytes.
pub(crate) const WINDOW_BYTES: u32 = 256 << 10;

/// The settings of the console's port.
#[derive(Clone, Debug, Default)]
pub struct ConsoleSettings {
    /// `host:port` for browsers and monitoring. Port 0 takes a free port.
    pub listen: String,
    /// A folder with the page's files, which replaces those in the program.
    pub files: Option<PathBuf>,
    /// For `gongji demo`: `POST /drill` creates this file. The console is then open to everybody on this
    /// machine.
    pub drill: Option<PathBuf>,
}

/// Serves browsers until the node stops.
pub(crate) async fn serve(
    shared: Arc<NodeContext>,
    services: LimitedRoutes,
    settings: ConsoleSettings,
    connections: impl Stream<Item = Connection>,
) {
    let stop = until_stop(shared.stopping.clone());
    // Each handler owns a clone.
    let for_sign_in = shared.clone();
    let for_receipts = shared.clone();
    let for_readiness = shared.clone();
    let for_metrics = shared.clone();
    let for_cookies = shared.clone();
    let ConsoleSettings { files, drill, .. } = settings;
    let mut routes = rest::routes(&services)
        .route("/sign-in", get(async move |request: Request| sign_in(&for_sign_in, &request)))
        .route("/verify.html", get(async move || receipt_page(&for_receipts).await))
        .route("/livez", get(async || "ok\n"))
        .route("/readyz", get(async move || readiness(&for_readiness).await))
        .route(
            "/metrics",
            get(async move || {
                ([("content-type", metrics::OPEN_METRICS_CONTENT_TYPE)], metrics::render(&for_metrics).await)
            }),
        );
    if let Some(file) = drill {
        let start = async move || match std::fs::write(file, "") {
            Ok(()) => StatusCode::NO_CONTENT,
            Err(_) => StatusCode::INTERNAL_SERVER_ERROR,
        };
        routes = routes.route("/drill", get(async || StatusCode::NO_CONTENT).post(start));
    }
    let routes = routes
        .fallback(async move |request: Request| {
            program::pages::serve_file(files.as_deref(), "index.html", &request)
        })
        .layer(middleware::from_fn(program::pages::compress_status))
        .layer(middleware::map_request(move |request| {
            std::future::ready(authenticate(&for_cookies, request))
        }))
        .layer(middleware::map_response(program::pages::with_security_headers));
    listener::serve(routes, connections, WINDOW_BYTES, services.response_budgets(), stop).await;
}

/// The page that checks receipts. It has inline scripts, and its own stricter content security policy.
async fn receipt_page(shared: &Arc<NodeContext>) -> Response {
    let Some(witnesses) = shared.tasks.heads.witnesses().await else {
        let message = "this node does not know the keys of all nodes yet: try again in a minute\n";
        return (StatusCode::SERVICE_UNAVAILABLE, message).into_response();
    };
    let headers =
        [("content-type", "text/html; charset=utf-8"), ("content-security-policy", "frame-ancestors 'none'")];
    (headers, verify_page(&witnesses)).into_response()
}

async fn readiness(shared: &NodeContext) -> (StatusCode, String) {
    if shared.is_ready().await {
        return (StatusCode::OK, "ready\n".into());
    }
    let reason =
        fitness::reason(shared.tasks.health.fitness()).unwrap_or("no leader, or this node is behind");
    (StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n"))
}

/// The name of the cookie. Nodes on the same machine have different ones.
fn cookie_name(shared: &NodeContext) -> String {
    format!("__Host-gongji-{}", shared.pool.node())
}

/// The sessions, and the certificates that the node uses now.
fn sessions(shared: &NodeContext) -> Option<(&Sessions, Arc<Keys>)> {
    shared.sessions.as_ref().zip(shared.pool.certificate().map(|certificate| certificate.keyring().keys()))
}

/// Opens a link of `gongji console`.
fn sign_in(shared: &NodeContext, request: &Request) -> Response {
    let link = request.uri().query().and_then(|query| query.strip_prefix("link="));
    let secret =
        sessions(shared).zip(link).and_then(|((sessions, keys), link)| sessions.sign_in(link, &keys));
    let Some(secret) = secret else {
        let message = "This link was used before, or is too old. Get a new one: gongji console\n";
        return (StatusCode::FORBIDDEN, message).into_response();
    };
    let name = cookie_name(shared);
    let seconds = listener::SESSION_LIFETIME.as_secs();
    let cookie = format!("{name}={secret}; Path=/; Max-Age={seconds}; Secure; HttpOnly; SameSite=Strict");
    (StatusCode::SEE_OTHER, [("location", "/"), ("set-cookie", &cookie)]).into_response()
}

/// Gives a request without a certificate the identity of its session cookie. Refuses foreign host names (DNS
/// rebinding) if the console is open to everybody on this machine.
fn authenticate(shared: &NodeContext, mut request: Request) -> Result<Request, (StatusCode, &'static str)> {
    let connection = request.extensions().get::<ConnectionInfo>();
    let connection = connection.ok_or((StatusCode::UNAUTHORIZED, "nobody is known to ask\n"))?;
    match connection.identity {
        Identity::Anyone if !rest::has_trusted_host(&request) => {
            return Err((StatusCode::FORBIDDEN, "use the address 127.0.0.1 or localhost\n"));
        }
        Identity::Anyone | Identity::Named(_) => return Ok(request),
        Identity::Nobody => {}
    }
    let origin = connection.origin;
    let name = cookie_name(shared);
    let cookies = request.headers().get_all("cookie").iter().filter_map(|cookies| cookies.to_str().ok());
    let mut cookies = cookies.flat_map(|cookies| cookies.split("; ")).filter_map(|pair| pair.split_once('='));
    let secret = cookies.find(|(found, _)| *found == name).map(|(_, secret)| secret);
    let holder =
        sessions(shared).zip(secret).and_then(|((sessions, keys), secret)| sessions.holder(secret, &keys));
    if let Some(holder) = holder {
        request.extensions_mut().insert(ConnectionInfo::of_holder(origin, holder));
    }
    Ok(request)
}
