//! The line between a platform and the test ledger, on which the faults happen.

use super::call::{Answer, Call, Method};
use super::cases::Case;
use super::export::Bill;
use super::judge::{Evidence, Verdict};
use super::notes::{Fate, Notes};
use super::test_ledger::TestLedger;
use crate::cli_error::CliError;
use axum::body::{Body, to_bytes};
use axum::http::header::{CONTENT_LENGTH, HOST};
use axum::http::{HeaderMap, Request, Response, Version, request, response};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use operator::show;
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};
use spreadsheet::yuan;
use std::collections::BTreeMap;
use std::future::{poll_fn, ready};
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::{Notify, RwLock, mpsc};
use tonic::codegen::Service;
use tonic::transport::Channel;
use uuid::Uuid;

const MAX_REQUEST_BYTES: usize = 4 << 20;
/// The time after which a silent line breaks.
const MAX_SILENCE: Duration = Duration::from_secs(20);
/// The age of a stale answer.
const STALE_MS: u64 = 600_000;
/// The bits of a UUIDv7 that follow its time.
const RANDOM_BITS: u32 = 80;

pub struct Line {
    /// Calls share it. Whatever replaces the node waits for them.
    ledger: Arc<RwLock<TestLedger>>,
    /// The connection to the node, with the platform's certificate.
    node: Channel,
    /// The cases by the ids of their patients.
    cases: BTreeMap<String, Case>,
    notes: Mutex<BTreeMap<Case, Notes>>,
    /// A restore ends all connections, as the old nodes would.
    pub restored: Notify,
    /// Takes the errors after which the check cannot go on.
    failures: mpsc::UnboundedSender<CliError>,
}

/// A whole answer of the node.
struct Reply {
    head: response::Parts,
    body: Bytes,
    trailers: Option<HeaderMap>,
}

/// Measures a wait, which ends when the platform hangs up.
struct Wait<'a> {
    line: &'a Line,
    case: Case,
    since: Instant,
}

impl Drop for Wait<'_> {
    fn drop(&mut self) {
        let mut notes = self.line.notes(self.case);
        notes.longest_wait = notes.longest_wait.max(self.since.elapsed());
    }
}

impl Line {
    pub fn new(ledger: TestLedger, failures: mpsc::UnboundedSender<CliError>) -> Result<Arc<Line>, CliError> {
        Ok(Arc::new(Line {
            node: ledger.channel()?,
            ledger: Arc::new(RwLock::new(ledger)),
            cases: Case::ALL.into_iter().map(|case| (case.patient(), case)).collect(),
            notes: Mutex::default(),
            restored: Notify::new(),
            failures,
        }))
    }

    fn notes(&self, case: Case) -> MappedMutexGuard<'_, Notes> {
        MutexGuard::map(self.notes.lock(), |notes| notes.entry(case).or_default())
    }

    /// Carries a request to the node, and its answer back. An error breaks the connection.
    pub async fn carry(self: Arc<Line>, request: Request<Body>) -> io::Result<Response<Body>> {
        let (head, body) = request.into_parts();
        let Some(method) = Method::of(head.uri.path()) else { return self.forward(head, body).await };
        let body = to_bytes(body, MAX_REQUEST_BYTES).await.map_err(io::Error::other)?;
        let Some(call) = Call::read(method, &head.uri, &body) else {
            show::warning(tr!("a call of {} is malformed, or has no revise_bill", head.uri.path()));
            return self.forward(head, body.into()).await;
        };
        let Some(&case) = self.cases.get(&call.patient) else {
            show::warning(tr!("a call names no test patient: compute the ids with the check's key"));
            return self.forward(head, body.into()).await;
        };

        let fate = self.notes(case).take(case, &call, Instant::now());
        if fate != Fate::Answered && method == Method::Submit && self.notes(case).tries(&call).count() == 1 {
            narrate(case, &call, &tr!("no answer"));
        }
        match fate {
            Fate::Answered if method == Method::Submit => self.revise(case, &call, head, body).await,
            Fate::Answered => Ok(self.exchange(&call, head, body).await?.into()),
            Fate::Stale => {
                let reply = self.exchange(&call, head, body).await?;
                Ok(Reply { body: call.aged(&reply.body, STALE_MS).unwrap_or(reply.body), ..reply }.into())
            }
            Fate::Behind => {
                // The node's own answer for a patient without a quota.
                let body = replace(body, &call.revision.beneficiary, &Case::NoDonors.patient());
                Ok(self.exchange(&call, head, body).await?.into())
            }
            Fate::Silence(since) => {
                let _wait = Wait { line: &self, case, since };
                tokio::time::sleep(MAX_SILENCE).await;
                Err(io::ErrorKind::TimedOut.into())
            }
            Fate::LostRequest | Fate::LostAnswer => {
                if fate == Fate::LostAnswer {
                    self.exchange(&call, head, body).await?;
                }
                Err(io::ErrorKind::ConnectionReset.into())
            }
        }
    }

    /// Carries a revision and its answer, and lets happen to the ledger what the case is about.
    async fn revise(
        self: Arc<Line>,
        case: Case,
        call: &Call,
        head: request::Parts,
        body: Bytes,
    ) -> io::Result<Response<Body>> {
        if case == Case::Refusal && self.is_due(case) {
            self.report(self.ledger.read().await.suspend(case).await);
        } else if case == Case::SmallQuota && self.is_due(case) {
            self.report(self.ledger.read().await.pay_elsewhere(case).await);
        }
        let reply = self.exchange(call, head, body).await?;
        let Answer { index, aid, cause } = call.answer(&reply.body);
        narrate(case, call, &aid.map_or(cause, |aid| tr!("{} of aid", yuan::text(aid))));
        self.notes(case).tries(call).for_each(|sent| sent.told = sent.told.or(aid));

        let has_aid = aid > Some(0);
        if has_aid {
            self.notes(case).paid_at.get_or_insert(index);
        }
        if case == Case::Recovery && has_aid && self.is_due(case) {
            self.report(self.ledger.read().await.recover(&call.revision.bill).await);
        } else if matches!(case, Case::Restore | Case::ClosedMonth) && has_aid {
            let mut ledger = self.ledger.clone().write_owned().await;
            // In the next month, the time of a restore would mean nothing to the platform.
            if ledger.ahead.is_zero() && self.is_due(case) {
                let first_lost = if case == Case::Restore { self.lose_earlier_bill() } else { None };
                tokio::spawn(async move {
                    let (done, news) = match case {
                        Case::Restore => (
                            ledger.restore_before(first_lost.unwrap_or(index)).await,
                            tr!("the ledger was restored without this bill: go on"),
                        ),
                        _ => (ledger.close_month().await, tr!("the month is closed: go on")),
                    };
                    if case == Case::Restore {
                        self.restored.notify_waiters();
                    }
                    self.report(done.map(|()| show::line(format!("{}: {news}", case.name()))));
                });
            }
        }
        Ok(reply.into())
    }

    /// The log index of the bill that a restore loses besides its own, if that has got aid.
    fn lose_earlier_bill(&self) -> Option<u64> {
        let mut notes = self.notes(Case::LostBill);
        notes.has_happened = notes.paid_at.is_some();
        notes.paid_at
    }

    /// True the first time that it is asked about a case.
    fn is_due(&self, case: Case) -> bool {
        !std::mem::replace(&mut self.notes(case).has_happened, true)
    }

    fn report(&self, done: Result<(), CliError>) {
        if let Err(failure) = done {
            self.failures.send(failure).ok();
        }
    }

    /// Sends a call to the node. If the ledger's clock is ahead, so is the request id while it is there.
    async fn exchange(&self, call: &Call, head: request::Parts, body: Bytes) -> io::Result<Reply> {
        let ledger = self.ledger.read().await;
        let own = &call.transaction.request_id;
        let later =
            |id: Uuid| Uuid::from_u128(id.as_u128().wrapping_add(ledger.ahead.as_millis() << RANDOM_BITS));
        let shifted = own.parse().map(later).unwrap_or_default().to_string();
        let (head, body) = self.forward(head, replace(body, own, &shifted).into()).await?.into_parts();
        let body = body.collect().await.map_err(io::Error::other)?;
        let trailers = body.trailers().cloned();
        Ok(Reply { head, body: replace(body.to_bytes(), &shifted, &own.to_lowercase()), trailers })
    }

    async fn forward(&self, mut head: request::Parts, body: Body) -> io::Result<Response<Body>> {
        head.version = Version::HTTP_2;
        head.headers.remove(HOST);
        let mut node = self.node.clone();
        poll_fn(|context| node.poll_ready(context)).await.map_err(io::Error::other)?;
        let response = node.call(Request::from_parts(head, tonic::body::Body::new(body))).await;
        Ok(response.map_err(io::Error::other)?.map(Body::new))
    }

    /// Lets the late request arrive, and judges all cases.
    pub async fn judge(&self, export: &[Bill]) -> Result<Vec<(Case, Verdict)>, CliError> {
        let test_ledger = self.ledger.read().await;
        let late = self.notes(Case::LateRequest).late.take();
        if let Some(transaction) = late {
            drop(test_ledger.decide(transaction).await?);
        }
        let mut verdicts = Vec::new();
        for case in Case::ALL {
            let bills: Vec<&Bill> = export.iter().filter(|bill| bill.case == case).collect();
            let sent: Vec<String> = self.notes(case).revisions.iter().map(|sent| sent.bill.clone()).collect();
            let mut ledger = BTreeMap::new();
            for number in bills.iter().map(|bill| bill.number.clone()).chain(sent) {
                ledger.insert(number.clone(), test_ledger.aid(case, &number).await?);
            }
            verdicts.push((
                case,
                Evidence { case, notes: &self.notes(case), bills: &bills, ledger: &ledger }.verdict(),
            ));
        }
        Ok(verdicts)
    }
}

impl From<Reply> for Response<Body> {
    fn from(Reply { mut head, body, trailers }: Reply) -> Response<Body> {
        head.headers.remove(CONTENT_LENGTH);
        let body = match trailers {
            Some(trailers) => Body::new(Full::new(body).with_trailers(ready(Some(Ok(trailers))))),
            None => Body::from(body),
        };
        Response::from_parts(head, body)
    }
}

fn narrate(case: Case, call: &Call, outcome: &str) {
    let revision = &call.revision;
    show::line(tr!(
        "{case}: revision {number} of {bill} asks for {amount}: {outcome}",
        case.name(),
        revision.revision,
        revision.bill,
        revision.amount,
        outcome
    ));
}

/// Replaces a text in a message with one of the same length, which keeps both JSON and protobuf well-formed.
fn replace(message: Bytes, old: &str, new: &str) -> Bytes {
    if old.len() != new.len() {
        return message;
    }
    let mut bytes = message.to_vec();
    if let Some(start) = bytes.windows(old.len()).position(|window| window == old.as_bytes()) {
        bytes[start..start + old.len()].copy_from_slice(new.as_bytes());
    }
    bytes.into()
}
