//! The gateway as a proxy in front of a platform.
//!
//! The platform settles first. Then the ledger pays the share that the patient would otherwise pay in cash
//! (`pay`). Undoing runs in the opposite order (`undo`). If the ledger refuses or cannot be reached, the
//! patient pays cash, because treatment never waits for aid. If the gateway is killed in between, the
//! hospital gets no answer and reverses the transaction (2601), which undoes both parts.
//!
//! The platform knows nothing of the aid. So the gateway subtracts it from the totals and files that
//! hospitals send for reconciliation, and adds it to the answers (`reconciliation`, `files`). A claim is
//! refused unless its aid can be subtracted (`claims`).

mod already_cancelled;
mod claims;
mod donors;
mod double_spending;
mod files;
mod key_check;
mod pay;
mod read_timeout;
mod reconciliation;
mod rows;
pub(crate) mod rule_check;
mod sums;
mod tracked;
mod unaided;
mod undo;

pub use double_spending::is_kept_by_ledger;

use crate::answer::Answer;
use crate::budget::MemoryBudget;
use crate::content::Content;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::incidents::{Incident, Incidents, report};
use crate::ledger::LedgerClient;
use crate::message::{Charset, MoneyTransaction, Quirks, REVERSAL, Request};
use crate::patient_locks::PatientLocks;
use crate::person::Persons;
use crate::settings::{ListedInstitution, Settings, Signing};
use crate::signature::FAMILIES;
use crate::upstream::Upstream;
use crate::{clock, trace};
use axum::http::HeaderValue;
use axum::http::request::Parts;
use bytes::Bytes;
use client::{Client, KeyStatus};
use donors::DonorChecks;
use double_spending::DoubleSpendingCheck;
use key_check::{KEY_CHECK_INTERVAL, KEY_CHECK_TIMEOUT, KeyCheck};
use parking_lot::RwLock;
use read_timeout::{LEDGER_TIMEOUT, ReadTimeout};
use rule_check::RuleLevelCheck;
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use unaided::UnaidedCache;
use undo::CancellationSettings;

/// The interval of retries in the background while the ledger cannot be reached.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

// The numbers (`infno`) of the transactions that the gateway inspects, besides those that move money.
const PERSON_QUERY_INFNO: &str = "1101";
const SETTLEMENT_LIST_INFNO: &str = "4101";
const SETTLEMENT_QUERY_INFNO: &str = "5203";
const FILE_UPLOAD_INFNO: &str = "9101";
const FILE_DOWNLOAD_INFNO: &str = "9102";
/// The application for clearing, by which a hospital is paid.
const CLAIM_INFNO: &str = "3203";
/// The reconciliation of totals, and that of rows. Both have sums.
const RECONCILIATION_INFNOS: [&str; 2] = ["3201", "3202"];

const CLAIM_REFUSED_MESSAGE: &str =
    "a claim is refused, because its aid is not known or cannot be subtracted";

/// The proxy that adds aid to a platform's answers.
#[derive(Debug)]
pub struct Front {
    client: Client,
    donors: DonorChecks,
    cancellation_settings: RwLock<CancellationSettings>,
    upstream: Upstream,
    persons: Persons,
    budget: MemoryBudget,
    patient_locks: PatientLocks,
    unaided: UnaidedCache,
    read_timeout: ReadTimeout,
    double_spending: DoubleSpendingCheck,
    key_check: KeyCheck,
    rule_check: RuleLevelCheck,
    unlisted_claims: Semaphore,
}

struct Exchange<'a> {
    request: &'a Request,
    /// The object in `input` about the patient.
    data: Fields,
    head: &'a Parts,
    body: Content,
    member: Option<&'a ListedInstitution>,
    ledger: LedgerClient,
}

impl Exchange<'_> {
    /// Returns the request's head and body after applying `change` to the object `name` in `input`. Returns
    /// none if the request's signature covers the body and the gateway has no key to sign it again.
    fn rewritten_request(
        &self,
        name: &str,
        change: impl FnOnce(&mut Fields) -> Result<(), GatewayError>,
    ) -> Result<Option<(Parts, Bytes)>, GatewayError> {
        let charset = Charset::of(&self.body.decoded);
        let text = Charset::read(&self.body.decoded);
        let mut message = Fields::parse(&text).unwrap_or_default();
        let mut input = message.object("input").unwrap_or_default();
        let mut data = input.object(name).unwrap_or_default();
        change(&mut data)?;
        input.set(name, data);
        message.set("input", input);

        let mut head = self.head.clone();
        let body = self.body.replaced(charset.write(message.to_string()).into(), &mut head.headers).encoded;
        if FAMILIES.iter().any(|family| family.signs_body() && family.key(&head.headers).is_some()) {
            let Some(Signing { family, key }) = self.member.and_then(|member| member.signing.as_ref()) else {
                return Ok(None);
            };
            for (name, value) in family.sign(key, &body, clock::now(), &self.request.msgid) {
                let value =
                    HeaderValue::from_str(&value).map_err(|_| GatewayError::invalid_field(name, "不正确"))?;
                head.headers.insert(name, value);
            }
        }
        Ok(Some((head, body)))
    }

    fn quirks(&self) -> Quirks {
        self.member.map(|member| member.quirks).unwrap_or_default()
    }

    /// The charset for text that the gateway adds to an answer whose own charset cannot be detected.
    fn charset(&self) -> Charset {
        match self.quirks().charset {
            Charset::Utf8 => Charset::of(&self.body.decoded),
            charset => charset,
        }
    }
}

impl Front {
    /// Creates a gateway in front of a platform.
    pub fn new(
        client: Client,
        upstream: Upstream,
        persons: Persons,
        budget: MemoryBudget,
        settings: &Settings,
    ) -> Result<Front, client::Error> {
        Ok(Front {
            client: client.within(LEDGER_TIMEOUT),
            donors: DonorChecks::new(&client, persons.key.fingerprint())?,
            cancellation_settings: RwLock::new(settings.into()),
            upstream,
            persons,
            budget,
            patient_locks: PatientLocks::default(),
            unaided: UnaidedCache::default(),
            read_timeout: ReadTimeout::default(),
            double_spending: DoubleSpendingCheck::default(),
            key_check: KeyCheck::default(),
            rule_check: RuleLevelCheck::default(),
            unlisted_claims: Semaphore::new(claims::MAX_UNLISTED_CLAIMS),
        })
    }

    /// Takes the settings that may change while the gateway runs.
    pub fn reload(&self, settings: &Settings) {
        *self.cancellation_settings.write() = settings.into();
    }

    /// The fingerprint of the key for persons.
    pub fn person_key(&self) -> String {
        self.persons.key.fingerprint()
    }

    /// The last known status of the person key. None until the ledger has answered.
    pub fn key_status(&self) -> Option<KeyStatus> {
        self.key_check.status()
    }

    /// Checks the ledger's person key and rule level again.
    pub async fn refresh_checks(&self) {
        let client = self.client.within(KEY_CHECK_TIMEOUT);
        tokio::join!(self.key_check.refresh(&client, &self.persons.key), self.rule_check.refresh(&client));
    }

    /// True while the ledger keeps the accounts of an institution's province, because the platform can spend
    /// the same money.
    pub fn can_double_spend(&self) -> bool {
        self.double_spending.is_possible()
    }

    /// Periodically checks the ledger's key and rule level, and who keeps the accounts for these institutions
    /// and for any other that sends a request. Never returns.
    pub async fn watch_ledger(&self, institutions: impl Iterator<Item = &String>) {
        institutions.for_each(|institution| self.double_spending.add_institution(institution));
        let watch_key = async {
            loop {
                tokio::time::sleep(KEY_CHECK_INTERVAL).await;
                self.refresh_checks().await;
            }
        };
        tokio::select! {
            () = self.double_spending.watch(&self.client) => {}
            () = watch_key => {}
        }
    }

    /// Answers a request.
    pub async fn answer(
        &self,
        request: &Request,
        member: Option<&ListedInstitution>,
        head: &Parts,
        body: Content,
    ) -> Result<Answer, GatewayError> {
        let answer = self.dispatch(request, member, head, body).await;
        if let Ok(answer) = &answer {
            report_if_unreadable(request, answer);
        }
        if let Err(error) = &answer {
            let report = |incident, message| report(incident, request, message, Some(error));
            if error.is_unreachable() {
                report(Incident::OutcomeUnknown, "the hospital gets no outcome");
            } else if *error == undo::ledger_unreachable() {
                report(Incident::CancellationWaits, "a cancellation waits for the ledger");
            } else if *error == undo::payment_lost_error() {
                report(
                    Incident::CancellationWaits,
                    "a cancellation waits for a payment that a restore may have lost",
                );
            } else if *error == key_check::cancellation_needs_key() {
                report(Incident::CancellationWaits, "a cancellation waits for the ledger's key");
            } else if *error == refuse_if_not_sent(GatewayError::NotSent) {
                report(Incident::Refused, "the platform cannot be reached");
            } else if request.infno == CLAIM_INFNO {
                report(Incident::ClaimWaits, CLAIM_REFUSED_MESSAGE);
            } else {
                report(Incident::Refused, "a message is refused");
            }
        }
        answer
    }

    /// Forwards, unchanged and without aid, a message from an institution that has no section in the
    /// settings.
    pub async fn pass_unlisted(
        &self,
        request: &Request,
        head: &Parts,
        body: Content,
    ) -> Result<Answer, GatewayError> {
        if request.infno == CLAIM_INFNO {
            let checked = self.check_unlisted_claim(request).await;
            checked.inspect_err(|error| {
                report(Incident::ClaimWaits, request, CLAIM_REFUSED_MESSAGE, Some(error))
            })?;
        }
        self.upstream.forward(head, body.encoded, Charset::Utf8).await
    }

    async fn dispatch(
        &self,
        request: &Request,
        member: Option<&ListedInstitution>,
        head: &Parts,
        body: Content,
    ) -> Result<Answer, GatewayError> {
        self.double_spending.add_institution(&request.institution);
        let input = request.check_head().and_then(|()| request.input(&["data", "druginfo"]));
        let is_readable = input.is_ok();
        let data = input.unwrap_or_default();
        let ledger = LedgerClient::new(&self.client, &request.institution).for_patient(data.text("psn_no"));
        let ledger = ledger.with_read_timeout(self.read_timeout.get());
        let exchange = Exchange { request, data, head, body, member, ledger };

        // `infno` is the number of the transaction in the national interface.
        let infno = request.infno.as_str();
        let money = MoneyTransaction::of(infno);
        let moves_money = moves_money(infno);
        // A settlement that cannot be read gets no aid, because its cancellation could not return it.
        if !is_readable && (moves_money || money.is_some() || RECONCILIATION_INFNOS.contains(&infno)) {
            let mut answer = self.forward_unexamined(&exchange).await?;
            if request.has_quoted_input
                && matches!(money, Some(MoneyTransaction::DryRun | MoneyTransaction::Settle))
            {
                pay::warn_no_aid(&mut answer, &GatewayError::refused("input 应为对象，不能是字符串"));
            }
            return Ok(answer);
        }
        let arrived = Instant::now();
        let patient_guard = if moves_money { Some(self.patient_locks.lock(request).await) } else { None };
        trace::note(|trace| trace.queued = arrived.elapsed());
        let _patient_guard = patient_guard.transpose()?;
        if money == Some(MoneyTransaction::Settle) {
            self.unaided.record_unaided_if_absent(exchange.ledger.hash(infno, &request.msgid));
        }

        match infno {
            _ if money == Some(MoneyTransaction::Cancel) => self.cancel(&exchange).await,
            REVERSAL => self.reverse(&exchange).await,
            CLAIM_INFNO => self.forward_claim(&exchange).await,
            _ if RECONCILIATION_INFNOS.contains(&infno) => self.sums(&exchange).await,
            SETTLEMENT_LIST_INFNO => self.forward_settlement_list(&exchange).await,
            FILE_UPLOAD_INFNO => self.upload(&exchange).await,
            _ => self.forward_and_add_aid(&exchange).await,
        }
    }

    /// Forwards a request for which the platform goes first, and then adds the aid to its answer.
    async fn forward_and_add_aid(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        let mut answer = self.forward(exchange).await?;
        match exchange.request.infno.as_str() {
            FILE_DOWNLOAD_INFNO => self.download(exchange, &mut answer).await?,
            _ if !answer.is_done() => {}
            infno if MoneyTransaction::of(infno).is_some() => self.pay(exchange, &mut answer).await?,
            PERSON_QUERY_INFNO => {
                if let Some(person) = answer.output("baseinfo") {
                    self.persons.identify(&person, person.text("psn_no"));
                }
            }
            SETTLEMENT_QUERY_INFNO => self.show_settlement_aid(exchange, &mut answer).await,
            _ => {}
        }
        Ok(answer)
    }

    /// Forwards a request about money that the gateway cannot parse, and reports an incident.
    async fn forward_unexamined(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        report(
            Incident::Unexamined,
            exchange.request,
            "a message that cannot be read passes without the ledger",
            None,
        );
        self.forward(exchange).await
    }

    /// Sends a request to the platform as it is, when the ledger has done nothing for it yet.
    async fn forward(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        self.send(exchange).await.map_err(refuse_if_not_sent)
    }

    /// Sends a request to the platform as it is.
    async fn send(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        let mut answer =
            self.upstream.forward(exchange.head, exchange.body.encoded.clone(), exchange.charset()).await?;
        // An answer about money must not pass unread, because it would show the aid as cash.
        let infno = &exchange.request.infno;
        if infno == REVERSAL || MoneyTransaction::of(infno).is_some() {
            self.upstream.refuse_bypass(&answer)?;
            self.upstream.read_rest(&mut answer).await?;
            trace::note(|trace| trace.has_failed |= !answer.is_done());
            if !answer.is_whole() {
                return Err(GatewayError::Unknown);
            }
        }
        Ok(answer)
    }
}

/// Reports an incident if an answer that may concern aid is neither a success nor a refusal.
fn report_if_unreadable(request: &Request, answer: &Answer) {
    if answer.is_done() || answer.is_refused() {
        return;
    }
    let infno = request.infno.as_str();
    let shows_books =
        RECONCILIATION_INFNOS.contains(&infno) || infno == CLAIM_INFNO || infno == SETTLEMENT_QUERY_INFNO;
    if moves_money(infno) && answer.may_hide_outcome() {
        report(
            Incident::Unexamined,
            request,
            "an answer that cannot be read passes without the ledger",
            None,
        );
    } else if moves_money(infno) {
        report(
            Incident::OutcomeUnknown,
            request,
            "the platform answers with an HTTP error or a redirect",
            None,
        );
    } else if answer.leads_elsewhere && (shows_books || infno == FILE_DOWNLOAD_INFNO) {
        report(Incident::BooksUncertain, request, "a redirect leads past the gateway", None);
    } else if shows_books && answer.may_hide_outcome() {
        report(Incident::BooksUncertain, request, "an answer that cannot be read passes without aid", None);
    }
}

fn moves_money(infno: &str) -> bool {
    infno == REVERSAL
        || matches!(MoneyTransaction::of(infno), Some(MoneyTransaction::Settle | MoneyTransaction::Cancel))
}

/// Turns an unreachable platform into a refusal. This is only right if the ledger has done nothing for the
/// request.
fn refuse_if_not_sent(error: GatewayError) -> GatewayError {
    match error {
        GatewayError::NotSent => GatewayError::refused("医保平台无法连接，本次未办理，请稍后重试"),
        error => error,
    }
}

fn retry_in_background<F: Future<Output = bool> + Send>(work: impl Fn() -> F + Send + 'static) {
    tokio::spawn(Incidents::current().count_in(async move {
        loop {
            let attempt = work();
            if attempt.await {
                return;
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }));
}
