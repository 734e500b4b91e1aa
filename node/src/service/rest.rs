//! Answers HTTP requests with JSON, by calling the gRPC services of this node.
//!
//! The API's methods declare their paths in the protobuf options `get` and `post`. Each path or query
//! parameter sets the request's field of the same name, and the response is converted to JSON. The call
//! passes the same checks and limits as that of a gRPC client.
//!
//! ```text
//! GET /v2/months/2026-10/obligations?payer_province=32
//!     Query.ListObligations { month: "2026-10", payer_province: "32" }
//! ```
//!
//! Each route exists below `/v1`, as declared in the options, and below `/v2`. Both answer alike.
//! `docs/openapi.json` describes `/v2`. The tests generate it from the same options.

mod applications;
mod call;
mod feed_page;
#[cfg(test)]
mod limits;
#[cfg(test)]
mod openapi;
#[cfg(test)]
mod operations;
mod response;
mod stream;

use crate::listener::{ConnectionInfo, LimitedRoutes, Origin};
use crate::trust::identity::Identity;
use axum::Router;
use axum::extract::{RawPathParams, Request};
use axum::response::Response;
use axum::routing::{MethodRouter, get, post};
use futures::future::BoxFuture;
use percent_encoding::percent_decode_str;
use prost_reflect::{DynamicMessage, Kind, MessageDescriptor, MethodDescriptor, ReflectMessage, Value};
use proto::status;
use proto::v1::Reason;
use serde_json::json;
use std::convert::Infallible;
use std::net::IpAddr;
use std::task::{Context, Poll};
use tonic::body::Body;
use tonic::codegen::http::StatusCode;
use tonic::codegen::http::uri::Authority;
use tonic::codegen::{Service, http};
use tonic::{Code, Status};
use uuid::Uuid;
use wire::json::{self, JsonCodec, Malformed};

/// The header that may carry the request id, in place of the body.
const IDEMPOTENCY_KEY_HEADER: &str = "idempotency-key";
/// The header with which a client resumes server-sent events.
const LAST_EVENT_ID_HEADER: &str = "last-event-id";
/// The path that makes request ids.
const REQUEST_ID_PATH: &str = "/v1/request-id";
/// The path of the paginated feed, for clients that cannot read a streaming response.
const FEED_PAGE_PATH: &str = "/v1/events";
/// The text for a transaction without a request id.
const MISSING_REQUEST_ID_MESSAGE: &str = "is missing: GET /v1/request-id makes one. Store it before you send the transaction, and send the \
                     same one whenever you try again. Then nothing is paid twice";

/// The suffixes of removed gRPC and HTTP paths, each with a message that names the replacement.
const REMOVED_PATHS: [(&str, &str); 2] = [
    ("/gongji.v1.Query/ListRisks", "ListRisks was removed: use ListAid"),
    ("/risks", "this path was removed: use /v2/months/{month}/aid"),
];

/// The description of all routes.
const OPENAPI_DOCUMENT: &str = include_str!("../../../docs/openapi.json");

/// Creates the routes for reading. Their requests must come through a port, which authenticates the client.
pub(crate) fn routes(services: &LimitedRoutes) -> Router {
    let unknown = async |uri: http::Uri| {
        let detail = removed_path_advice(&uri)
            .unwrap_or("there is nothing at this path: /openapi.json has all of them");
        response::error_response(&Status::not_found(detail))
    };
    let description = async || ([("content-type", "application/json")], OPENAPI_DOCUMENT);
    let new_id = async || {
        let id = json!({"request_id": Uuid::now_v7().to_string()});
        response::json_response(StatusCode::OK, &id)
    };
    let for_feed = services.clone();
    let feed_page = async move |request: Request| {
        let page = handle_feed_page(for_feed, request).await;
        page.unwrap_or_else(|status| response::error_response(&status))
    };
    let router = Router::new().route("/openapi.json", get(description));
    let router = with_versioned_route(router, "/v1/{*path}", get(unknown));
    let router = with_versioned_route(router, REQUEST_ID_PATH, get(new_id));
    let router = with_versioned_route(router, FEED_PAGE_PATH, get(feed_page));
    paths("get").into_iter().fold(router, |router, (path, method)| {
        let services = services.clone();
        let handler = async move |parameters: RawPathParams, request: Request| {
            let response = handle_get(services, &method, &parameters, request).await;
            response.unwrap_or_else(|status| response::error_response(&status))
        };
        with_versioned_route(router, &path, get(handler))
    })
}

/// The advice for a removed path.
fn removed_path_advice(uri: &http::Uri) -> Option<&'static str> {
    REMOVED_PATHS.iter().find(|(end, _)| uri.path().ends_with(end)).map(|(_, step)| *step)
}

/// Adds a route below each version's prefix.
fn with_versioned_route(router: Router, path: &str, handler: MethodRouter) -> Router {
    router.route(path, handler.clone()).route(&to_v2_path(path), handler)
}

/// Returns the path below `/v2` for one below `/v1`.
fn to_v2_path(path: &str) -> String {
    path.replacen("/v1/", "/v2/", 1)
}

/// Everything that clients may ask: gRPC, the routes for reading, and those for transactions.
#[derive(Clone)]
pub(crate) struct ClientRoutes {
    grpc: LimitedRoutes,
    json: Router,
}

impl ClientRoutes {
    pub(crate) fn new(services: LimitedRoutes) -> ClientRoutes {
        let json = paths("post").into_iter().fold(routes(&services), |router, (path, method)| {
            let services = services.clone();
            let handler = async move |request: Request| {
                let response = handle_post(services, &method, request).await;
                response.unwrap_or_else(|status| response::error_response(&status))
            };
            with_versioned_route(router, &path, post(handler))
        });
        let json = json.fallback(unknown_path).method_not_allowed_fallback(unknown_method);
        ClientRoutes { grpc: services, json }
    }
}

async fn unknown_path(request: Request) -> Response {
    let detail = format!("{} {} does not exist: see /openapi.json", request.method(), request.uri().path());
    response::error_response(&Status::not_found(detail))
}

async fn unknown_method(parameters: RawPathParams, request: Request) -> Response {
    // Only the route for unknown paths has this parameter.
    if parameters.iter().any(|(name, _)| name == "path") {
        return unknown_path(request).await;
    }
    let detail = format!("{} {} is not allowed: see /openapi.json", request.method(), request.uri().path());
    response::method_not_allowed(&detail)
}

impl Service<http::Request<Body>> for ClientRoutes {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<http::Response<Body>, Infallible>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.grpc.poll_ready(cx)
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let content_type = request.headers().get("content-type");
        if content_type.is_some_and(|content_type| content_type.as_bytes().starts_with(b"application/grpc")) {
            return match removed_path_advice(request.uri()) {
                Some(step) => Box::pin(std::future::ready(Ok(Status::unimplemented(step).into_http()))),
                None => self.grpc.call(request),
            };
        }
        let ClientRoutes { grpc, mut json } = self.clone();
        Box::pin(async move {
            // Some clients lose an answer that comes before they have sent their whole body.
            let (head, body) = request.into_parts();
            let body = match grpc.read_body(Origin::of(&head.extensions), body).await {
                Ok(body) => body,
                Err(status) => return Ok(response::error_response(&status).map(Body::new)),
            };
            let request = http::Request::from_parts(head, axum::body::Body::from(body));
            // A web page must not use the client certificate in its visitor's browser. Only browsers send
            // `Origin`.
            if request.headers().contains_key("origin") || !has_trusted_host(&request) {
                let refused = Status::permission_denied("pages in browsers must use the port of the console");
                return Ok(response::error_response(&refused).map(Body::new));
            }
            Service::call(&mut json, request).await.map(|response| response.map(Body::new))
        })
    }
}

/// True if the request's host is an IP address or localhost, or the client has a certificate. Any other host
/// name may belong to an attacker's page that points it at this machine to read the responses (DNS
/// rebinding).
pub(crate) fn has_trusted_host<B>(request: &http::Request<B>) -> bool {
    let connection = request.extensions().get::<ConnectionInfo>();
    if !connection.is_some_and(|connection| matches!(connection.identity, Identity::Anyone)) {
        return true;
    }
    let header = request.headers().get("host").and_then(|host| host.to_str().ok()?.parse().ok());
    let authority: Option<Authority> = header.or_else(|| request.uri().authority().cloned());
    authority.is_some_and(|authority| {
        let host = authority.host().trim_matches(['[', ']']);
        host == "localhost" || host.parse::<IpAddr>().is_ok()
    })
}

/// The HTTP paths that the protobuf option `get` or `post` declares, each with its method.
fn paths(option: &str) -> Vec<(String, MethodDescriptor)> {
    let option = json::POOL
        .get_extension_by_name(&format!("gongji.v1.{option}"))
        .expect("the API defines this option for methods");
    let methods = json::POOL.services().flat_map(|service| service.methods().collect::<Vec<_>>());
    let paths = |method: MethodDescriptor| {
        let paths = method.options().get_extension(&option).into_owned();
        let paths = paths.as_list().unwrap_or_default().iter().filter_map(Value::as_str);
        paths.map(|path| (path.to_owned(), method.clone())).collect::<Vec<_>>()
    };
    methods.flat_map(paths).collect()
}

/// Calls a method with the parameters of a request.
async fn handle_get(
    services: LimitedRoutes,
    method: &MethodDescriptor,
    parameters: &RawPathParams,
    request: Request,
) -> Result<Response, Status> {
    let mut message = DynamicMessage::new(method.input());
    for (name, detail) in parameters {
        set_field(&mut message, name, detail)?;
    }
    set_fields_from_query(&mut message, request.uri())?;

    let is_subscription = matches!(method.name(), "Watch" | "Feed");
    let last = request.headers().get(LAST_EVENT_ID_HEADER).filter(|_| is_subscription);
    let last = last.map(|last| stream::ResumePosition::parse(last, method.name() == "Feed")).transpose()?;
    if let Some(last) = last {
        message.set_field_by_name("from_index", Value::U64(last.from_index));
    }
    let messages = call::call(services, method, &message, request.into_parts().0).await?;

    if !method.is_server_streaming() {
        let is_receipt = method.name() == "GetReceipt";
        let respond = move |response: DynamicMessage| {
            if is_receipt && !response.has_field_by_name("result") {
                let detail = "no decision is known: the transaction may still be on its way. Send it again with the same id";
                return Err(status::status(Reason::OutcomeUnknown, detail));
            }
            Ok(response::respond(&response))
        };
        return messages.convert_only_message(respond).await?;
    }
    match method.name() {
        "Watch" => stream::watch(messages).await,
        "Feed" => stream::feed(messages, last).await,
        _ => stream::rows(messages).await,
    }
}

fn feed_method() -> MethodDescriptor {
    let service = json::POOL.get_service_by_name("gongji.v1.Ledger");
    let method = service.and_then(|service| service.methods().find(|method| method.name() == "Feed"));
    method.expect("the API has a feed")
}

/// Opens the feed, and closes it after one page.
async fn handle_feed_page(services: LimitedRoutes, request: Request) -> Result<Response, Status> {
    let method = feed_method();
    let mut message = DynamicMessage::new(method.input());
    set_fields_from_query(&mut message, request.uri())?;
    let messages = call::call(services, &method, &message, request.into_parts().0).await?;
    feed_page::read(messages).await
}

/// Calls a method with the transactions in the body of a request. A single transaction is the whole body.
async fn handle_post(
    services: LimitedRoutes,
    method: &MethodDescriptor,
    request: Request,
) -> Result<Response, Status> {
    let mut message = DynamicMessage::new(method.input());
    set_fields_from_query(&mut message, request.uri())?;
    let (head, body) = request.into_parts();
    let body = axum::body::to_bytes(body, usize::MAX).await;
    let body = body.map_err(|error| Status::internal(error.to_string()))?;
    let body = std::str::from_utf8(&body).map_err(|_| status::bad_field("body", "is not UTF-8"))?;
    let body = body.trim_start_matches('\u{feff}');

    let key = head
        .headers
        .get(IDEMPOTENCY_KEY_HEADER)
        .map(|key| key.to_str().unwrap_or_default().trim_matches('"').to_owned());
    match method.input().get_field_by_name("transaction") {
        Some(field) => {
            let mut transaction = parse(
                &field.kind().as_message().expect("each transaction type's field is a message").clone(),
                body,
            )?;
            set_request_id(&mut transaction, key, method.name() == "Submit")?;
            message.set_field(&field, Value::Message(transaction));
        }
        None if key.is_some() => {
            return Err(status::bad_field(
                "Idempotency-Key",
                "is for single transactions: give each a request_id",
            ));
        }
        None => message = parse(&method.input(), body)?,
    }
    let response = async {
        call::call(services, method, &message, head)
            .await?
            .convert_only_message(move |message| response::respond(&message))
            .await
    };
    response.await.map_err(|status| match status::field_of(&status) {
        // The body is the transaction, so field names lose that prefix.
        Some((field, problem)) => {
            status::bad_field(field.strip_prefix("transaction.").unwrap_or(&field), problem)
        }
        // An error without a reason does not say if the transaction was proposed.
        None if status::reason_of(&status).is_none() && status.code() != Code::Unauthenticated => {
            status::status(Reason::OutcomeUnknown, "")
        }
        None => status,
    })
}

fn parse(kind: &MessageDescriptor, text: &str) -> Result<DynamicMessage, Status> {
    JsonCodec::new(kind.clone()).read_request(text).map_err(|Malformed { field, problem }| {
        status::bad_field(if field.is_empty() { "body" } else { &field }, problem)
    })
}

/// Takes the request id of a transaction from the header if the body has none.
fn set_request_id(
    transaction: &mut DynamicMessage,
    key: Option<String>,
    required: bool,
) -> Result<(), Status> {
    let id = transaction.get_field_by_name("request_id");
    let id = id.as_deref().and_then(Value::as_str).unwrap_or_default().to_owned();
    match key {
        Some(key) if id.is_empty() => transaction.set_field_by_name("request_id", Value::String(key)),
        Some(key) if key != id => {
            return Err(status::bad_field("Idempotency-Key", "differs from the request_id in the body"));
        }
        None if id.is_empty() && required => {
            return Err(status::bad_field("request_id", MISSING_REQUEST_ID_MESSAGE));
        }
        _ => {}
    }
    Ok(())
}

/// Sets the fields of a request from the query string of a URI.
fn set_fields_from_query(message: &mut DynamicMessage, uri: &http::Uri) -> Result<(), Status> {
    for pair in uri.query().unwrap_or_default().split('&').filter(|pair| !pair.is_empty()) {
        let (name, text) = pair.split_once('=').unwrap_or((pair, ""));
        let text = text.replace('+', " ");
        let text = percent_decode_str(&text).decode_utf8();
        set_field(message, name, &text.map_err(|_| status::bad_field(name, "is not UTF-8"))?)?;
    }
    Ok(())
}

/// Sets a field to the value of a text. `a.b` is the field `b` in the message `a`.
fn set_field(message: &mut DynamicMessage, name: &str, text: &str) -> Result<(), Status> {
    let (first, inner_name) = match name.split_once('.') {
        Some((first, inner_name)) => (first, Some(inner_name)),
        None => (name, None),
    };
    let field = message.descriptor().get_field_by_name(first);
    let field =
        field.filter(|field| !field.is_list()).ok_or_else(|| status::bad_field(name, "is unknown"))?;
    if let Some(inner_name) = inner_name {
        let inner = message.get_field_mut(&field).as_message_mut();
        return set_field(inner.ok_or_else(|| status::bad_field(name, "is unknown"))?, inner_name, text);
    }
    let value = match field.kind() {
        Kind::String => Some(Value::String(text.into())),
        Kind::Bool => text.parse().ok().map(Value::Bool),
        Kind::Uint32 => text.parse().ok().map(Value::U32),
        Kind::Uint64 => text.parse().ok().map(Value::U64),
        Kind::Enum(enumeration) => {
            enumeration.get_value_by_name(text).map(|variant| Value::EnumNumber(variant.number()))
        }
        // `consistency.local=` sets an empty message.
        Kind::Message(inner) if text.is_empty() => Some(Value::Message(DynamicMessage::new(inner))),
        _ => None,
    };
    message.set_field(&field, value.ok_or_else(|| status::bad_field(name, "has a wrong format"))?);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_path_names_fields_of_its_request() {
        for (path, method) in paths("get") {
            assert!(!method.is_client_streaming(), "{path}");
            let parts = path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
            for field in parts {
                let kind = method.input().get_field_by_name(field).map(|field| field.kind());
                assert!(kind.is_some_and(|kind| !matches!(kind, Kind::Message(_))), "{field} in {path}");
            }
        }
    }

    #[test]
    fn texts_become_values_of_the_field() {
        let request = json::POOL.get_message_by_name("gongji.v1.ListRelationsRequest");
        let mut message = DynamicMessage::new(request.expect("the message"));
        for (name, text) in [
            ("person", "p"),
            ("side", "SIDE_DONOR"),
            ("page_size", "7"),
            ("consistency.at_least", "18446744073709551615"),
        ] {
            set_field(&mut message, name, text).unwrap_or_else(|status| panic!("{name}: {status}"));
        }
        let expected = json!({
            "person": "p", "side": "SIDE_DONOR", "page_size": 7,
            "consistency": {"at_least": "18446744073709551615"},
        });
        assert_eq!(json::write(&message, true), expected);
        set_field(&mut message, "consistency.local", "").expect("an empty message");
        assert_eq!(json::write(&message, true)["consistency"], json!({"local": {}}));
        for (name, text) in [
            ("persons", "p"),
            ("side", "DONOR"),
            ("page_size", "-1"),
            ("person.x", "p"),
            ("consistency", "x"),
        ] {
            let status = set_field(&mut message, name, text).expect_err(name);
            assert_eq!(status::field_of(&status).map(|(field, _)| field).as_deref(), Some(name));
        }
    }
}
