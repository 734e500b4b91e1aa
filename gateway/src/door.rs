//! The door for hospitals: HTTP, signatures, and the form of answers.

use crate::clock;
use crate::failure::Failure;
use crate::fields::Fields;
use crate::front::Front;
use crate::message::{self, Charset, Done, Habits, Request};
use crate::person::Persons;
use crate::sandbox::{Fault, Reply, Sandbox};
use crate::settings::{BadSettings, Member, Settings};
use crate::signature::FAMILIES;
use crate::upstream::Upstream;
use axum::body::to_bytes;
use axum::http::request::Parts;
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use client::Client;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::server::graceful::GracefulShutdown;
use hyper_util::service::TowerToHyperService;
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::net::TcpListener;

/// The most bytes of a request. Files with the payments of a month are the largest.
const BODY_BYTES_MAX: usize = 16 << 20;
/// The most time in which a request must arrive.
const ARRIVE: Duration = Duration::from_secs(30);
/// The longest time between two requests of a connection. Programs of hospitals keep theirs open, and some cannot
/// cope with a connection that ends just when they need it.
const IDLE_MAX: Duration = Duration::from_secs(3_600);
/// The pause after a connection could not be accepted.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
/// The time that [`Fault::Slow`] takes.
const SLOW: Duration = Duration::from_secs(60);
/// The secrets with which requests to a sandbox may be signed.
const SANDBOX_SECRETS: [(&str, &str); 3] =
    [("tif", "made-up-token"), ("csb", "made-up-sk"), ("x-ca", "made-up-secret")];

/// The platform behind the door.
#[derive(Debug)]
enum Platform {
    Front(Box<Front>),
    Sandbox(Box<Sandbox>),
}

/// A gateway between hospitals and the ledger.
pub struct Gateway {
    members: BTreeMap<String, Member>,
    platform: Platform,
}

impl Gateway {
    /// Creates a gateway. `client` must be allowed to act as the institutions, and in a sandbox as everybody.
    ///
    /// # Errors
    /// A setting is wrong, or a file with a secret cannot be read.
    pub fn new(client: Client, settings: &Settings) -> Result<Gateway, BadSettings> {
        let platform = match &settings.upstream {
            Some(address) if !address.starts_with("http://") => {
                return Err(BadSettings::new("upstream must begin with http://", ""));
            }
            Some(address) => {
                let persons = Persons::new(settings.person_key()?);
                Platform::Front(Box::new(Front::new(client, Upstream::new(address), persons)))
            }
            None => Platform::Sandbox(Box::new(Sandbox::new(client))),
        };
        Ok(Gateway { members: settings.members()?, platform })
    }

    /// The fingerprint of the key for persons. A sandbox has none.
    pub fn person_key(&self) -> Option<String> {
        match &self.platform {
            Platform::Front(front) => Some(front.person_key()),
            Platform::Sandbox(_) => None,
        }
    }

    /// Serves hospitals until `stop` ends, and then until the last one has its answer.
    pub async fn serve(self, listener: TcpListener, stop: impl Future<Output = ()>) {
        let gateway = Arc::new(self);
        let warning = tokio::spawn(gateway.clone().warn());
        let routes = axum::Router::new().fallback(async move |request: axum::extract::Request| {
            let (head, body) = request.into_parts();
            // Load balancers ask like this if the gateway is there.
            if head.method != Method::POST {
                return "POST a message of the national interface\n".into_response();
            }
            match tokio::time::timeout(ARRIVE, to_bytes(body, BODY_BYTES_MAX)).await {
                // It is finished even if the hospital has hung up, so that less is left to reverse.
                Ok(Ok(body)) => {
                    let gateway = gateway.clone();
                    let answer = tokio::spawn(async move { gateway.answer(&head, body).await });
                    answer.await.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
                }
                Ok(Err(_)) => StatusCode::PAYLOAD_TOO_LARGE.into_response(),
                Err(_) => StatusCode::REQUEST_TIMEOUT.into_response(),
            }
        });
        let mut server = auto::Builder::new(TokioExecutor::new());
        server.http1().timer(TokioTimer::new()).header_read_timeout(IDLE_MAX);
        let (ending, mut stop) = (GracefulShutdown::new(), pin!(stop));
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                () = &mut stop => break,
            };
            let Ok((stream, _)) = accepted else {
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            };
            // Without this, answers are only slower.
            stream.set_nodelay(true).ok();
            let service = TowerToHyperService::new(routes.clone());
            let served = server.serve_connection(TokioIo::new(stream), service).into_owned();
            // A connection that breaks has nobody who would hear of it.
            tokio::spawn(ending.watch(served));
        }
        warning.abort();
        ending.shutdown().await;
    }

    /// Warns of settings in the ledger that do not fit a gateway in front of a platform.
    async fn warn(self: Arc<Self>) {
        if let Platform::Front(front) = &self.platform {
            front.warn_of_double_spending(self.members.keys()).await;
        }
    }

    /// Answers one request. If the returned future is dropped, the outcome is unknown, and the hospital
    /// reverses the transaction.
    pub async fn answer(&self, head: &Parts, body: Bytes) -> Response {
        let received = clock::now();
        let Some(text) = Charset::read(&body) else {
            return self.write(
                None,
                "",
                received,
                Err(Failure::refused("报文不正确：既不是 UTF-8 也不是 GBK")),
            );
        };
        let request = match Request::read(&text) {
            Ok(request) => request,
            Err(failure) => return self.write(None, "", received, Err(failure)),
        };
        let member = self.members.get(&request.institution);
        if !self.may_send(member, &head.headers, &body, received) {
            return unsigned(member.is_some() || self.members.is_empty());
        }
        let result = match &self.platform {
            Platform::Front(front) => match front.answer(&request, member, head, body.clone()).await {
                Ok(answer) => return answer.into_response(),
                Err(failure) => Err(failure),
            },
            Platform::Sandbox(sandbox) => match sandbox.answer(&request, habits(member), received).await {
                Reply::Message(result, None) => result,
                Reply::Message(result, Some(fault)) => {
                    return broken(fault, self.write(member, &request.area, received, result)).await;
                }
                Reply::File(bytes) => {
                    return ([(header::CONTENT_TYPE, "application/octet-stream")], bytes).into_response();
                }
                Reply::UnknownInfno => return self.unknown_infno(member, received),
            },
        };
        if matches!(result, Err(Failure::Unknown | Failure::NotSent)) {
            tracing::warn!(infno = %request.infno, institution = %request.institution, "the outcome is unknown");
        }
        self.write(member, &request.area, received, result)
    }

    /// True if a request has the signature that its institution needs. All others are for the platform.
    fn may_send(&self, member: Option<&Member>, headers: &HeaderMap, body: &[u8], now: SystemTime) -> bool {
        match (member, &self.platform) {
            (Some(Member { signs: Some((family, key)), .. }), _) => {
                family.key(headers) == Some(key.id.as_str()) && family.check(&key.secret, headers, body, now)
            }
            (Some(_), _) => true,
            (None, _) if !self.members.is_empty() => false,
            (None, Platform::Front(_)) => true,
            (None, Platform::Sandbox(_)) => {
                let family = FAMILIES.into_iter().find(|family| family.key(headers).is_some());
                family.is_none_or(|family| {
                    let secret = SANDBOX_SECRETS.iter().find(|(name, _)| *name == family.name());
                    secret.is_some_and(|(_, secret)| family.check(secret, headers, body, now))
                })
            }
        }
    }

    fn write(
        &self,
        member: Option<&Member>,
        area: &str,
        received: SystemTime,
        result: Result<Done, Failure>,
    ) -> Response {
        let result = match &result {
            Ok(done) => Ok(done.clone()),
            Err(Failure::Refused { text, .. }) => Err(text.as_str()),
            Err(Failure::Unknown | Failure::NotSent) => return StatusCode::GATEWAY_TIMEOUT.into_response(),
        };
        json(member, &message::answer(result, habits(member), area, received, clock::now()))
    }

    /// The platform answers an unknown transaction in a form of its own.
    fn unknown_infno(&self, member: Option<&Member>, received: SystemTime) -> Response {
        let number = clock::seconds(received);
        let text = format!("FSI-FSI-交易报文不正确：未知交易编号！,异常流水号:{number}");
        json(member, &Fields::default().with("type", "error").with("infcode", -1).with("err_msg", text))
    }
}

/// A settlement of 120 yuan by a test person, as a hospital would send it now.
pub fn example() -> String {
    let moment = &clock::digits(clock::now())[..14];
    let fee = Fields::default()
        .with("psn_no", "410100TEST-ID-0001")
        .with("mdtrt_cert_type", "02")
        .with("mdtrt_cert_no", "TEST-ID-0001")
        .with("medfee_sumamt", "120.00")
        .with("mdtrt_id", moment)
        .with("chrg_bchno", "1");
    let message = Fields::default()
        .with("infno", "2207")
        .with("msgid", format!("H41010000001{moment}0001"))
        .with("mdtrtarea_admvs", "410100")
        .with("fixmedins_code", "H41010000001")
        .with("input", Fields::default().with("data", fee));
    message.to_string()
}

fn habits(member: Option<&Member>) -> Habits {
    member.map(|member| member.habits).unwrap_or_default()
}

fn json(member: Option<&Member>, message: &Fields) -> Response {
    let charset = habits(member).charset;
    let kind = format!("application/json; charset={}", charset.name());
    ([(header::CONTENT_TYPE, kind)], charset.write(message.to_string())).into_response()
}

fn unsigned(is_known: bool) -> Response {
    let text = match is_known {
        true => "签名不正确、已过期，或该机构无权使用此密钥：请检查密钥、签名的原文和本机时钟\n",
        false => "网关的配置中没有该机构（fixmedins_code）\n",
    };
    (StatusCode::UNAUTHORIZED, text).into_response()
}

/// Spoils an answer after the money has moved.
async fn broken(fault: Fault, answer: Response) -> Response {
    match fault {
        Fault::Slow => {
            tokio::time::sleep(SLOW).await;
            answer
        }
        Fault::Http500 => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        Fault::BrokenJson => {
            let (head, body) = answer.into_parts();
            let body = to_bytes(body, BODY_BYTES_MAX).await.unwrap_or_default();
            let mut half = Response::new(body.slice(..body.len() / 2).into());
            half.headers_mut().extend(
                head.headers.into_iter().filter(|(name, _)| name.as_ref() == Some(&header::CONTENT_TYPE)),
            );
            half
        }
    }
}
