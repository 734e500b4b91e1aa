//! A fault-injecting proxy between a platform and the test ledger.

use super::call::{Call, Method};
use super::cases::Case;
use super::export::ExportedBill;
use super::faults;
use super::judge::{Evidence, Verdict};
use super::keys::Keys;
use super::notes::{CallLog, Entry, InjectedFault};
use super::reply::{Answer, Reply};
use super::restores::RestoreTimes;
use super::steps::Step;
use super::test_ledger::{TestHospital, TestLedger};
use crate::cli_error::CliError;
use crate::show;
use axum::body::{Body, to_bytes};
use axum::http::header::HOST;
use axum::http::{Request, Response, Version, request};
use bytes::Bytes;
use node::host::clock::time_of_day;
use parking_lot::Mutex;
use spreadsheet::yuan;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};
use time::OffsetDateTime;
use tokio::sync::{Notify, RwLock, mpsc, watch};
use tonic::codegen::Service;
use tonic::transport::Channel;
use uuid::Uuid;

const MAX_REQUEST_BYTES: usize = 4 << 20;
/// How long an unanswered call stays open.
const MAX_SILENCE: Duration = Duration::from_secs(20);
const SLOW_REPLY_DELAY: Duration = Duration::from_millis(1_200);
/// The time that the platform's own node gets to close its port, before the platform retries there.
const PORT_CLOSE_DELAY: Duration = Duration::from_millis(100);
/// The `age_ms` of a stale answer. Compared as text, it wrongly sorts below the limit of 2000.
const STALE_ANSWER_AGE_MS: u64 = 100_000;
/// The bits of a UUIDv7 that follow its time.
const RANDOM_BITS: u32 = 80;
const BEIJING_UTC_OFFSET: Duration = Duration::from_secs(8 * 3_600);

pub struct FaultProxy {
    /// Calls read-lock it, so a restore or restart waits for them.
    ledger: Arc<RwLock<TestLedger>>,
    /// The connection to the node, with the platform's certificate.
    node: Channel,
    keys: Arc<Keys>,
    place: TestHospital,
    notes: Mutex<CallLog>,
    restore_times: Mutex<RestoreTimes>,
    /// Notified after a restore, to close all connections as the old nodes would.
    pub restored: Notify,
    /// True while the platform's own node refuses connections.
    pub refuses: watch::Sender<bool>,
    /// Takes the errors after which the check cannot go on.
    failures: mpsc::UnboundedSender<CliError>,
}

/// A call that is under way. It ends with its reply, or when the platform hangs up.
struct InFlightCall<'a> {
    line: &'a FaultProxy,
    number: usize,
}

impl Drop for InFlightCall<'_> {
    fn drop(&mut self) {
        let mut notes = self.line.notes.lock();
        let now = Instant::now();
        notes.calls[self.number].ended = Some(now);
        self.line.refuses.send_replace(faults::outage(&notes, now) == Some(Case::RefusingNode));
    }
}

impl FaultProxy {
    pub fn new(
        ledger: TestLedger,
        failures: mpsc::UnboundedSender<CliError>,
    ) -> Result<Arc<FaultProxy>, CliError> {
        Ok(Arc::new(FaultProxy {
            node: ledger.channel()?,
            keys: ledger.keys.clone(),
            place: ledger.place.clone(),
            ledger: Arc::new(RwLock::new(ledger)),
            notes: Mutex::default(),
            restore_times: Mutex::default(),
            restored: Notify::new(),
            refuses: watch::Sender::new(false),
            failures,
        }))
    }

    /// Forwards a request that arrived at the address of `node`, and returns the reply. An error closes the
    /// connection.
    pub async fn handle_request(
        self: Arc<FaultProxy>,
        node: usize,
        request: Request<Body>,
    ) -> io::Result<Response<Body>> {
        let (head, body) = request.into_parts();
        let Some(method) = Method::of(&head) else { return self.forward(head, body).await };
        let body = to_bytes(body, MAX_REQUEST_BYTES).await.map_err(io::Error::other)?;
        let (open, entry) = self.record_call(node, Call::read(method, &head, &body), &body);
        let reply = self.reply(&entry, head, body).await?;
        let answer = reply.answer(&entry.call);
        narrate(&entry, &answer);
        self.notes.lock().calls[open.number].answer = Some(answer.clone());
        if let Some(case) = entry.case()
            && entry.is(Method::Submit)
            && answer.revised.is_some_and(|(_, aid)| aid > 0)
        {
            self.change_ledger_after_aid(case, &entry.call, answer.index).await;
        }
        Ok(reply.into())
    }

    /// Records a call, and chooses its fault.
    fn record_call(&self, node: usize, call: Call, body: &[u8]) -> (InFlightCall<'_>, Entry) {
        let patient = self.keys.patient_in(body);
        let today = OffsetDateTime::from(time_of_day() + BEIJING_UTC_OFFSET).date().to_string();
        let mut notes = self.notes.lock();
        let number = notes.calls.len();
        let is_nightly = call.method == Method::Submit && notes.is_reconciling();
        let at = Instant::now();
        notes.calls.push(Entry {
            call,
            node,
            patient,
            at,
            today,
            ended: None,
            fate: InjectedFault::Answered,
            answer: None,
            is_nightly,
        });
        notes.calls[number].fate = faults::choose_fault(&notes);
        (InFlightCall { line: self, number }, notes.calls[number].clone())
    }

    async fn reply(&self, entry: &Entry, head: request::Parts, mut body: Bytes) -> io::Result<Reply> {
        let call = &entry.call;
        match entry.fate {
            InjectedFault::Error(reason) => return Ok(Reply::error(call, reason)),
            InjectedFault::Proxy => return Ok(Reply::proxy_error_page()),
            InjectedFault::Refused(reason) => return Ok(Reply::refused(call, reason)),
            InjectedFault::Forgotten => return Ok(Reply::done(call)),
            InjectedFault::LostRequest if entry.case() == Some(Case::RefusingNode) => {
                self.refuses.send_replace(true);
                tokio::time::sleep(PORT_CLOSE_DELAY).await;
                return Err(io::ErrorKind::ConnectionReset.into());
            }
            InjectedFault::LostRequest => return Err(io::ErrorKind::ConnectionReset.into()),
            InjectedFault::Silence => return stay_silent().await,
            InjectedFault::Slow => tokio::time::sleep(SLOW_REPLY_DELAY).await,
            // Get a real "no quota" answer by swapping the patient.
            InjectedFault::Behind | InjectedFault::CutOff | InjectedFault::Unbound => {
                let patient = entry.case().map(|case| self.keys.patient(case)).unwrap_or_default();
                body = replace(body, &patient, &self.keys.patient(Case::NoDonors));
            }
            InjectedFault::Answered
            | InjectedFault::Stale
            | InjectedFault::BeforeRestore
            | InjectedFault::Hung
            | InjectedFault::LostAnswer => {}
        }
        if let Some(case) = entry.case().filter(|_| entry.is(Method::Submit)) {
            self.change_ledger_before_revision(case).await;
        }
        let reply = self.forward_with_time_shift(entry, head, body).await?;
        // An injected fault must not hide an error in the request.
        match entry.fate {
            _ if reply.answer(call).error.is_some() => Ok(reply),
            InjectedFault::LostAnswer => Err(io::ErrorKind::ConnectionReset.into()),
            InjectedFault::Hung => stay_silent().await,
            _ => Ok(reply),
        }
    }

    /// Changes the ledger between a case's dry run and its revision.
    async fn change_ledger_before_revision(&self, case: Case) {
        let ledger = self.ledger.read().await;
        match case {
            Case::Refusal if self.claim_one_time_change(case) => self.report(ledger.suspend(case).await),
            Case::SmallQuota if self.claim_one_time_change(case) => {
                self.report(ledger.pay_elsewhere(case).await)
            }
            _ => {}
        }
    }

    /// Changes the ledger after a case's first bill got aid at `index`.
    async fn change_ledger_after_aid(self: &Arc<FaultProxy>, case: Case, call: &Call, index: u64) {
        if case.plan().steps.contains(&Step::Wait) {
            return self.restore_or_close_month(case, index).await;
        }
        let ledger = self.ledger.read().await;
        match case {
            Case::Recovery if self.claim_one_time_change(case) => {
                self.report(ledger.recover(&call.revision.bill).await)
            }
            Case::HigherRevision if self.claim_one_time_change(case) => {
                self.report(ledger.send_higher_revision(call, call.fen()).await)
            }
            Case::NightChanged if self.claim_one_time_change(case) => {
                self.report(ledger.send_higher_revision(call, call.fen() / 3).await)
            }
            _ => {}
        }
    }

    /// Begins to restore the ledger or to close the month. Calls wait until that is done.
    async fn restore_or_close_month(self: &Arc<FaultProxy>, case: Case, index: u64) {
        let mut ledger = self.ledger.clone().write_owned().await;
        // A restore time in next month would not match the platform's clock.
        if !ledger.ahead.is_zero() || !self.claim_one_time_change(case) {
            return;
        }
        let first_lost = case.restores().then(|| self.begin_restore(case, index));
        let line = self.clone();
        tokio::spawn(async move {
            let (done, news) = match first_lost {
                Some(index) => (ledger.restore_before(index).await, tr!("the ledger was restored: go on")),
                None => (ledger.close_month().await, tr!("the month is closed: go on")),
            };
            if first_lost.is_some() {
                line.restored.notify_waiters();
            }
            line.report(done.map(|()| show::line(format!("{}: {news}", case.name()))));
        });
    }

    /// Records a restore, and returns the first log index that it discards.
    fn begin_restore(&self, case: Case, index: u64) -> u64 {
        self.restore_times.lock().begin(case, time_of_day());
        let mut notes = self.notes.lock();
        notes.restores.push((case, Instant::now()));
        let earlier = [Case::LostRefund, Case::LostBill].into_iter();
        let earlier = earlier.filter_map(|case| Some(notes.lost_revision(case)?.answer.as_ref()?.index));
        match case {
            Case::KeptBill => index + 1,
            Case::StaleRestore => earlier.min().unwrap_or(index),
            _ => index,
        }
    }

    /// Returns true only on the first call for a case.
    fn claim_one_time_change(&self, case: Case) -> bool {
        self.notes.lock().happened.insert(case)
    }

    /// Ends the check at a failure.
    pub fn report(&self, done: Result<(), CliError>) {
        if let Err(failure) = done {
            self.failures.send(failure).ok();
        }
    }

    /// Sends a call to the node, shifting the request id's time to the ledger's clock, and back in the reply.
    async fn forward_with_time_shift(
        &self,
        entry: &Entry,
        head: request::Parts,
        body: Bytes,
    ) -> io::Result<Reply> {
        let ledger = self.ledger.read().await;
        let own = &entry.call.transaction.request_id;
        let later =
            |id: Uuid| Uuid::from_u128(id.as_u128().wrapping_add(ledger.ahead.as_millis() << RANDOM_BITS));
        let shifted = own.parse().map_or(own.clone(), |id| later(id).to_string());
        let mut reply =
            Reply::collect(self.forward(head, replace(body, own, &shifted).into()).await?).await?;
        reply.body = replace(reply.body, &shifted, &own.to_lowercase());
        if matches!(
            entry.call.method,
            Method::CheckDonors | Method::Forecast | Method::Restore | Method::Bill
        ) {
            reply.change_header(&entry.call, |header| {
                let mut times = self.restore_times.lock();
                times.show(header);
                match entry.fate {
                    InjectedFault::Stale | InjectedFault::CutOff => header.age_ms = STALE_ANSWER_AGE_MS,
                    InjectedFault::BeforeRestore => times.write_previous_to_header(header),
                    _ => {}
                }
            });
        }
        Ok(reply)
    }

    async fn forward(&self, mut head: request::Parts, body: Body) -> io::Result<Response<Body>> {
        head.version = Version::HTTP_2;
        head.headers.remove(HOST);
        let mut node = self.node.clone();
        poll_fn(|context| node.poll_ready(context)).await.map_err(io::Error::other)?;
        let response = node.call(Request::from_parts(head, tonic::body::Body::new(body))).await;
        Ok(response.map_err(io::Error::other)?.map(Body::new))
    }

    /// Delivers the held-back request, and judges all cases.
    pub async fn judge(&self, export: &[ExportedBill]) -> Result<Vec<(Case, Verdict)>, CliError> {
        let test_ledger = self.ledger.read().await;
        let late =
            self.notes.lock().revisions(Case::LateRequest).next().map(|sent| sent.call.transaction.clone());
        if let Some(transaction) = late {
            // The verdict reports a malformed request.
            test_ledger.decide(transaction).await.ok();
        }
        let mut verdicts = Vec::new();
        for &case in Case::ALL {
            let bills: Vec<&ExportedBill> = export.iter().filter(|bill| bill.case == case).collect();
            let mut ledger: BTreeMap<String, i128> =
                bills.iter().map(|bill| (bill.number.clone(), 0)).collect();
            ledger.extend(self.notes.lock().revisions(case).map(|sent| (sent.bill().to_owned(), 0)));
            for (number, aid) in &mut ledger {
                *aid = test_ledger.aid(case, number).await?;
            }
            let notes = &self.notes.lock();
            let evidence = Evidence {
                case,
                notes,
                keys: &self.keys,
                place: &self.place,
                bills: &bills,
                ledger: &ledger,
            };
            verdicts.push((case, evidence.verdict()));
        }
        Ok(verdicts)
    }
}

async fn stay_silent() -> io::Result<Reply> {
    tokio::time::sleep(MAX_SILENCE).await;
    Err(io::ErrorKind::TimedOut.into())
}

/// Prints the answer to a revision, and each error that a retry at another node would not fix.
fn narrate(entry: &Entry, answer: &Answer) {
    let call = &entry.call;
    match (&answer.error, entry.case()) {
        (Some(error), _) if error.is_final && entry.fate == InjectedFault::Answered => {
            show::warning(format!("{}: {} {}", call.path, error.status, error.message));
        }
        (None, Some(case)) if entry.is(Method::Submit) => show::line(tr!(
            "{case}: revision {number} of {bill} asks for {amount}: {outcome}",
            case.name(),
            call.revision.revision,
            call.revision.bill,
            call.revision.amount,
            answer
                .revised
                .map_or(answer.reason.as_str_name().into(), |(_, aid)| tr!("{} of aid", yuan::text(aid)))
        )),
        (None, None) if entry.is(Method::CheckDonors) => {
            show::warning(tr!("a call names no test patient: compute the ids with the check's key"));
        }
        _ => {}
    }
}

/// Replaces a text in a message with one of the same length, which keeps both JSON and protobuf well-formed.
fn replace(message: Bytes, old: &str, new: &str) -> Bytes {
    if old.is_empty() || old.len() != new.len() {
        return message;
    }
    let mut bytes = message.to_vec();
    if let Some(start) = bytes.windows(old.len()).position(|window| window == old.as_bytes()) {
        bytes[start..start + old.len()].copy_from_slice(new.as_bytes());
    }
    bytes.into()
}
