//! Handles a hospital's request: authenticates it, passes it to the front or the sandbox, and writes the
//! answer. It also holds the settings in force, and reloads them.

use crate::budget::MemoryBudget;
use crate::clock;
use crate::content::Content;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::front::Front;
use crate::incidents::{Incident, report, report_non_national, report_unread_transaction};
use crate::members::{ListedInstitutions, Sender};
use crate::message::{self, Charset, Output, Quirks, Request};
use crate::monitor::Monitor;
use crate::person::Persons;
use crate::refusal::Refusal;
use crate::sandbox::{Fault, Reply, Sandbox};
use crate::settings::{ListedInstitution, Settings};
use crate::trace;
use crate::upstream::Upstream;
use axum::body::to_bytes;
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use client::Client;
use futures::future::BoxFuture;
use parking_lot::RwLock;
use program::CliError;
use program::monitor::{PROBE_TIMEOUT, Probe};
use program::tls::{Identity, ServerCertificate};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime};
use tokio_rustls::TlsConnector;

/// The time that [`Fault::Slow`] takes.
const SLOW_FAULT_DELAY: Duration = Duration::from_secs(60);

/// The address from which a request has come.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peer(pub IpAddr);

/// The secrets and certificates, which can be replaced while the gateway runs.
pub(crate) struct Credentials {
    pub members: ListedInstitutions,
    pub certificate: Option<ServerCertificate>,
    pub authorities: Option<TlsConnector>,
}

impl Credentials {
    /// Checks the settings, and reads their files.
    pub fn read(settings: &Settings) -> Result<Credentials, CliError> {
        settings.check()?;
        let pair = settings.tls_cert_file.as_deref().zip(settings.tls_key_file.as_deref());
        let certificate =
            pair.map(|(cert_file, key_file)| ServerCertificate::read(Identity { cert_file, key_file }, &[]));
        let upstream =
            settings.upstream_ca_file.as_deref().map(|file| program::tls::client_config(file, None));
        let unusable = |why| crate::settings::invalid(program::i18n::translate(&why));
        Ok(Credentials {
            members: ListedInstitutions::read(settings)?,
            certificate: certificate.transpose().map_err(unusable)?,
            authorities: upstream.transpose().map_err(unusable)?.map(|config| Arc::new(config).into()),
        })
    }
}

#[derive(Debug)]
enum Platform {
    Front { front: Box<Front>, upstream: Box<Upstream> },
    Sandbox(Box<Sandbox>),
}

/// A gateway between hospitals and the ledger.
pub struct Gateway {
    /// The settings at the start.
    pub(crate) settings: Settings,
    /// False while the last reload has been refused.
    pub(crate) has_current_settings: AtomicBool,
    pub(crate) monitor: Arc<Monitor>,
    pub(crate) budget: MemoryBudget,
    credentials: RwLock<Arc<Credentials>>,
    platform: Platform,
    pub(crate) client: Client,
    platform_probe: Probe,
    ledger_probe: Probe,
}

impl Gateway {
    /// Creates a gateway. `client` must be allowed to act as the institutions, and in a sandbox as everybody.
    ///
    /// # Errors
    /// A setting is wrong, or a file with a secret cannot be read.
    pub fn new(client: Client, settings: &Settings) -> Result<Gateway, CliError> {
        let credentials = Credentials::read(settings)?;
        let monitor = Arc::new(Monitor::new());
        let budget = MemoryBudget::new(settings.max_request_bytes());
        let platform = match &settings.upstream {
            Some(address) => {
                let persons = Persons::new(settings.person_key()?);
                let upstream =
                    Upstream::new(address, credentials.authorities.clone(), budget.clone(), monitor.clone());
                let front = Front::new(client.clone(), upstream.clone(), persons, budget.clone(), settings)?;
                Platform::Front { front: Box::new(front), upstream: Box::new(upstream) }
            }
            None => Platform::Sandbox(Box::new(Sandbox::new(client.clone(), budget.clone()))),
        };
        Ok(Gateway {
            settings: settings.clone(),
            has_current_settings: AtomicBool::new(true),
            monitor,
            budget,
            credentials: RwLock::new(Arc::new(credentials)),
            platform,
            client: client.within(PROBE_TIMEOUT),
            platform_probe: Probe::new("platform"),
            ledger_probe: Probe::new("ledger"),
        })
    }

    /// Takes the institutions, secrets, certificates and held bills of the settings that `read` returns: all
    /// or none. Logs the result.
    pub fn reload(&self, read: impl FnOnce() -> Result<Settings, CliError>) {
        let result = program::i18n::in_english(|| {
            let new = read()?;
            self.new_credentials(&new).map(|credentials| (new, credentials))
        });
        self.has_current_settings.store(result.is_ok(), Ordering::Relaxed);
        let (new, credentials) = match result {
            Ok(loaded) => loaded,
            Err(error) => {
                tracing::error!(why = %error.summary(), "the settings are not reloaded; the former ones stay in force");
                return;
            }
        };

        if let Platform::Front { front, upstream } = &self.platform {
            front.reload(&new);
            if let Some(authorities) = &credentials.authorities {
                upstream.connector.trust(authorities.clone());
            }
        }
        let institutions = credentials.members.listed.len();
        *self.credentials.write() = Arc::new(credentials);
        tracing::info!(institutions, "the settings are reloaded");
    }

    /// Reads the credentials of new settings, unless these differ in something that a reload cannot change.
    fn new_credentials(&self, new: &Settings) -> Result<Credentials, CliError> {
        // These errors go only to the log, so they have no Chinese.
        let refusal = |what: String| CliError::new(program::Exit::Usage, what);
        if let Some(name) = self.settings.needs_restart(new) {
            return Err(refusal(format!("a change of {name} needs a restart")));
        }
        if new.institution.is_empty() && !self.credentials().members.listed.is_empty() {
            return Err(refusal("without institutions, everybody would be let in".into()));
        }
        Credentials::read(new)
    }

    pub(crate) fn credentials(&self) -> Arc<Credentials> {
        self.credentials.read().clone()
    }

    /// The fingerprint of the key for persons. A sandbox has none.
    pub fn person_key(&self) -> Option<String> {
        self.front().map(Front::person_key)
    }

    /// The gateway in front of a platform. None for a sandbox.
    pub(crate) fn front(&self) -> Option<&Front> {
        match &self.platform {
            Platform::Front { front, .. } => Some(front),
            Platform::Sandbox(_) => None,
        }
    }

    /// True if the platform answers. A sandbox has none.
    pub(crate) async fn platform_is_up(&self) -> Option<bool> {
        let Platform::Front { upstream, .. } = &self.platform else { return None };
        Some(self.platform_probe.is_up(upstream.probe()).await)
    }

    /// True if the ledger answers a read that needs a quorum.
    pub(crate) async fn ledger_is_up(&self) -> bool {
        let check = async { self.client.policy().await.map(drop).map_err(|error| error.to_string()) };
        self.ledger_probe.is_up(check).await
    }

    /// Asks the ledger now about the key for persons, and about its rules. A gateway that serves does so at
    /// intervals.
    pub async fn refresh_checks(&self) {
        if let Some(front) = self.front() {
            front.refresh_checks().await;
        }
    }

    /// Follows the settings in the ledger that must fit a gateway in front of a platform.
    pub(crate) async fn watch_ledger(self: Arc<Self>) {
        if let Some(front) = self.front() {
            front.watch_ledger(self.settings.institution.keys()).await;
        }
    }

    /// Answers one request. If the returned future is dropped, the outcome is unknown, and the hospital
    /// reverses the transaction.
    pub fn answer<'a>(&'a self, head: &'a Parts, body: Bytes) -> BoxFuture<'a, Response> {
        Box::pin(self.monitor.incidents.clone().count_in(self.admit_and_answer(head, body)))
    }

    /// The number of incidents of each kind so far.
    pub fn incidents(&self) -> Vec<(&'static str, u64)> {
        self.monitor.incidents.counts()
    }

    async fn admit_and_answer(&self, head: &Parts, body: Bytes) -> Response {
        let received = clock::now();
        let started = Instant::now();
        let credentials = self.credentials();
        let peer = head.extensions.get::<Peer>().map(|peer| peer.0);

        let refuse_unreadable = |error| {
            self.monitor.refused(Refusal::Unreadable, peer, None, None);
            self.write_answer(None, "", received, Err(error))
        };
        let limit = usize::try_from(self.settings.max_request_bytes()).unwrap_or(usize::MAX);
        let body = match Content::decode(&head.headers, body, limit, &self.budget).await {
            Ok(body) => body,
            Err(error) => return refuse_unreadable(error),
        };

        // Files are not decoded as text.
        let read = message::may_be_message(&body.decoded).then(|| Request::decode(&body.decoded));
        // A malformed national message is not forwarded, because the platform might read a cancellation in
        // it.
        if !matches!(read, Some(Ok(_)))
            && let Platform::Front { upstream, .. } = &self.platform
            && !message::is_national(&body.decoded)
            && credentials.members.admits_non_national(&head.headers, &body.encoded, received)
        {
            return self.forward_non_national(upstream, head, body, peer).await;
        }
        let mut request = match read.unwrap_or_else(|| Request::decode(&body.decoded)) {
            Ok(request) => request,
            Err(error) => return refuse_unreadable(error),
        };
        let sender = match credentials.members.admit(&mut request, &head.headers, &body.encoded, received) {
            Ok(sender) => sender,
            Err(refusal) => {
                self.monitor.refused(refusal, peer, Some(&request), None);
                return refusal.into_response();
            }
        };

        let (answer, trace) =
            trace::collect(Box::pin(self.dispatch(&request, sender, head, body, received))).await;
        self.monitor.answered(&request, answer.status().as_u16(), started.elapsed(), trace);
        answer
    }

    /// Forwards a request that is not a message of the national interface, and returns its answer unchanged.
    async fn forward_non_national(
        &self,
        upstream: &Upstream,
        head: &Parts,
        body: Content,
        peer: Option<IpAddr>,
    ) -> Response {
        let is_reported = report_non_national(head.uri.query(), &body.decoded, peer);
        self.monitor.count_non_national();
        match upstream.forward(head, body.encoded, Charset::Utf8).await {
            Ok(answer) => {
                if !is_reported && answer.is_national_result() {
                    report_unread_transaction(peer);
                }
                answer.into_response()
            }
            Err(_) => StatusCode::GATEWAY_TIMEOUT.into_response(),
        }
    }

    async fn dispatch(
        &self,
        request: &Request,
        sender: Sender<'_>,
        head: &Parts,
        body: Content,
        received: SystemTime,
    ) -> Response {
        let member = if let Sender::Listed(member) = sender { Some(member) } else { None };
        let answer = match (&self.platform, sender) {
            (Platform::Front { front, .. }, Sender::Unlisted) => {
                front.pass_unlisted(request, head, body).await
            }
            (Platform::Front { front, .. }, _) => front.answer(request, member, head, body).await,
            (Platform::Sandbox(sandbox), _) => {
                return self.answer_from_sandbox(sandbox, request, member, received).await;
            }
        };
        match answer {
            Ok(answer) => answer.into_response(),
            Err(error) => self.write_answer(member, &request.area, received, Err(error)),
        }
    }

    async fn answer_from_sandbox(
        &self,
        sandbox: &Sandbox,
        request: &Request,
        member: Option<&ListedInstitution>,
        received: SystemTime,
    ) -> Response {
        let (result, fault) = match sandbox.answer(request, quirks(member), received).await {
            Reply::Message { result, fault } => (result, fault),
            Reply::File(bytes) => {
                return ([(header::CONTENT_TYPE, "application/octet-stream")], bytes).into_response();
            }
            Reply::UnknownInfno => {
                report(Incident::Refused, request, "the sandbox does not know the transaction", None);
                return self.unknown_infno(member, received);
            }
        };
        match &result {
            Ok(_) => {}
            Err(error @ GatewayError::Refused { .. }) => {
                report(Incident::Refused, request, "a message is refused", Some(error))
            }
            Err(error) => {
                report(Incident::OutcomeUnknown, request, "the hospital gets no outcome", Some(error))
            }
        }
        let answer = self.write_answer(member, &request.area, received, result);
        match fault {
            Some(fault) => inject_fault(fault, answer).await,
            None => answer,
        }
    }

    fn write_answer(
        &self,
        member: Option<&ListedInstitution>,
        area: &str,
        received: SystemTime,
        result: Result<Output, GatewayError>,
    ) -> Response {
        let result = match &result {
            Ok(done) => Ok(done.clone()),
            Err(GatewayError::Refused { text, .. }) => Err(text.as_str()),
            Err(GatewayError::Unknown | GatewayError::NotSent) => {
                return StatusCode::GATEWAY_TIMEOUT.into_response();
            }
        };
        json_response(member, &message::answer(result, quirks(member), area, received, clock::now()))
    }

    /// The platform answers an unknown transaction in a form of its own.
    fn unknown_infno(&self, member: Option<&ListedInstitution>, received: SystemTime) -> Response {
        let number = clock::seconds(received);
        let text = format!("FSI-FSI-交易报文不正确：未知交易编号！,异常流水号:{number}");
        json_response(
            member,
            &Fields::default().with("type", "error").with("infcode", -1).with("err_msg", text),
        )
    }
}

/// A settlement of 120 yuan by a test person, as a hospital would send it now.
pub fn example() -> String {
    let timestamp = &clock::digits(clock::now())[..clock::TIME_DIGITS];
    let fee = Fields::default()
        .with("psn_no", "410100TEST-ID-0001")
        .with("mdtrt_cert_type", "02")
        .with("mdtrt_cert_no", "TEST-ID-0001")
        .with("medfee_sumamt", "120.00")
        .with("mdtrt_id", timestamp)
        .with("chrg_bchno", "1");
    let message = Fields::default()
        .with("infno", "2207")
        .with("msgid", format!("H41010000001{timestamp}0001"))
        .with("mdtrtarea_admvs", "410100")
        .with("fixmedins_code", "H41010000001")
        .with("input", Fields::default().with("data", fee));
    message.to_string()
}

fn quirks(member: Option<&ListedInstitution>) -> Quirks {
    member.map(|member| member.quirks).unwrap_or_default()
}

fn json_response(member: Option<&ListedInstitution>, message: &Fields) -> Response {
    let charset = quirks(member).charset;
    let kind = format!("application/json; charset={}", charset.name());
    ([(header::CONTENT_TYPE, kind)], charset.write(message.to_string())).into_response()
}

/// Injects a test person's fault into an answer, after the money has moved.
async fn inject_fault(fault: Fault, answer: Response) -> Response {
    match fault {
        Fault::Slow => {
            tokio::time::sleep(SLOW_FAULT_DELAY).await;
            answer
        }
        Fault::Http500 => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        Fault::BrokenJson => {
            let (head, body) = answer.into_parts();
            let body = to_bytes(body, usize::MAX).await.unwrap_or_default();
            let mut half = Response::new(body.slice(..body.len() / 2).into());
            half.headers_mut().extend(
                head.headers.into_iter().filter(|(name, _)| name.as_ref() == Some(&header::CONTENT_TYPE)),
            );
            half
        }
    }
}
