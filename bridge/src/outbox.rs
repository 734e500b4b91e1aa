//! Sends what the tables ask of the ledger: fundings, declines and debits.
//!
//! No request id is remembered. An application ends once, whatever is sent, and a debit takes only what is available.
//! The feed then says what has happened, and removes the request from the tables.

use crate::ledger::{Ledger, LedgerStatus};
use crate::monitor::Monitor;
use crate::plan::{DEBIT_PREFIX, funding_reference};
use client::v1::{DebitAccount, DebitReason, DeclineApplication, DeclineReason, FundApplication};
use client::{Outcome, Prepared, Reason, Refused, RequestId, Submitter};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::task::JoinSet;

/// The limit of requests of each kind that are read from the tables at once. Twice as many may be in flight.
pub const MAX_PENDING_REQUESTS: usize = 2_000;

/// The ledger refuses a debit this long after the accounts were last seen outside. A debit takes all that is available,
/// so none may arrive after the hand-back.
pub const DEBIT_WINDOW: Duration = Duration::from_secs(5);

/// A request to the ledger that a committed transaction has made due.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LedgerRequest {
    Fund(String),
    Decline(String, DeclineReason),
    Debit {
        person: String,
        /// The index at which the money became available.
        since: i64,
    },
}

/// An account that had nothing available when its debit was decided.
#[derive(Clone, Debug)]
pub struct EmptyAccount {
    pub person: String,
    /// The index of that decision.
    pub index: i64,
}

enum RequestResult {
    /// The feed will show its effect.
    Answered,
    /// Nothing was available at this index. The feed has no event for that.
    Empty(i64),
    /// It must be sent again.
    Failed(String),
}

pub struct Outbox {
    ledger: Ledger,
    submitter: Submitter,
    monitor: Arc<Monitor>,
    tasks: JoinSet<(LedgerRequest, RequestResult)>,
    in_flight: HashSet<LedgerRequest>,
    /// Answered requests that the tables still have, because the feed lags.
    answered: HashSet<LedgerRequest>,
    pub emptied: Vec<EmptyAccount>,
}

impl Outbox {
    pub fn new(ledger: &Ledger, monitor: &Arc<Monitor>) -> Outbox {
        Outbox {
            ledger: ledger.clone(),
            submitter: ledger.client.submitter(),
            monitor: monitor.clone(),
            tasks: JoinSet::new(),
            in_flight: HashSet::new(),
            answered: HashSet::new(),
            emptied: Vec::new(),
        }
    }

    /// Takes the results that have arrived.
    pub fn collect(&mut self) {
        while let Some(ended) = self.tasks.try_join_next() {
            let (request, result) =
                ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
            self.in_flight.remove(&request);
            match (&result, &request) {
                (RequestResult::Failed(message), _) => {
                    self.monitor.record_error("outbox", message);
                    continue;
                }
                (RequestResult::Empty(index), LedgerRequest::Debit { person, .. }) => {
                    self.emptied.push(EmptyAccount { person: person.clone(), index: *index })
                }
                _ => {}
            }
            self.answered.insert(request);
        }
    }

    /// Forgets the answers for requests that the tables no longer have.
    pub fn retain_answered(&mut self, open: &[LedgerRequest]) {
        let open: HashSet<&LedgerRequest> = open.iter().collect();
        self.answered.retain(|request| open.contains(request));
    }

    /// Sends requests, unless they were sent already. Those beyond the limit are read from the tables later.
    pub fn send(&mut self, requests: Vec<LedgerRequest>, status: &LedgerStatus) {
        let debit_until =
            (status.time + DEBIT_WINDOW).min(status.until().unwrap_or(status.time + DEBIT_WINDOW));
        let may_debit = status.is_outside() && status.now() < debit_until;
        for request in requests {
            // Debits may use only half of the capacity, so that applications never wait for them.
            let has_capacity = match request {
                LedgerRequest::Debit { .. } => may_debit && self.in_flight.len() < MAX_PENDING_REQUESTS,
                _ => self.in_flight.len() < 2 * MAX_PENDING_REQUESTS,
            };
            if has_capacity && !self.answered.contains(&request) && self.in_flight.insert(request.clone()) {
                let ledger = self.ledger.clone();
                let submitter = self.submitter.clone();
                self.tasks.spawn(async move {
                    let result = execute(&request, &ledger, &submitter, debit_until).await;
                    (request, result.unwrap_or_else(RequestResult::Failed))
                });
            }
        }
    }
}

/// Returns the refusal if it is final, or none if the transaction was done.
async fn submit(submitter: &Submitter, call: impl Into<Prepared>) -> Result<Option<Refused>, String> {
    match submitter.submit(call).await {
        Ok(Outcome::Done(_) | Outcome::Reversed { .. }) => Ok(None),
        Ok(Outcome::Refused(refused)) if refused.is_final() => Ok(Some(refused)),
        Ok(Outcome::Refused(refused)) => Err(refusal("a request", refused.reason)),
        Ok(Outcome::Unknown(_)) => Err("the outcome of a request is unknown".into()),
        Err(error) => Err(crate::ledger::ledger_error(error).for_log().summary()),
    }
}

fn refusal(what: &str, reason: Reason) -> String {
    let text = client::explain(reason);
    format!("the ledger has refused {what} ({}): {}", text.name, text.en)
}

/// Sends a request. A funding that the ledger refuses becomes a decline. An error is the text for the log.
async fn execute(
    request: &LedgerRequest,
    ledger: &Ledger,
    submitter: &Submitter,
    debit_until: SystemTime,
) -> Result<RequestResult, String> {
    let (application, reason) = match request {
        LedgerRequest::Debit { person, .. } => {
            let reference = format!("{DEBIT_PREFIX}{}", RequestId::fresh());
            let debit = DebitAccount {
                person: person.clone(),
                amount: None,
                reason: DebitReason::Returned.into(),
                reference,
            };
            return match submit(submitter, ledger.client.call(debit).not_after(debit_until)).await? {
                None => Ok(RequestResult::Answered),
                Some(Refused { reason: Reason::BalanceExceeded, index, .. }) => {
                    Ok(RequestResult::Empty(index.cast_signed()))
                }
                Some(Refused { reason, .. }) => Err(refusal("a debit", reason)),
            };
        }
        LedgerRequest::Fund(application) => {
            let fund = FundApplication {
                application: application.clone(),
                reference: funding_reference(application),
            };
            match submit(submitter, ledger.client.call(fund)).await? {
                None | Some(Refused { reason: Reason::ApplicationNotOpen, .. }) => {
                    return Ok(RequestResult::Answered);
                }
                // Also after `ReferenceUsed`: if an earlier copy has funded it, the decline is refused.
                Some(Refused { reason, .. }) => {
                    tracing::debug!(application, "{}", refusal("a funding", reason));
                    (application, DeclineReason::Other)
                }
            }
        }
        LedgerRequest::Decline(application, reason) => (application, *reason),
    };
    let decline = DeclineApplication { application: application.clone(), reason: reason.into() };
    match submit(submitter, ledger.client.call(decline)).await? {
        None | Some(Refused { reason: Reason::ApplicationNotOpen, .. }) => Ok(RequestResult::Answered),
        Some(Refused { reason, .. }) => Err(refusal("a decline", reason)),
    }
}
