//! Sends what the tables ask of the ledger: fundings, declines, debits and coverage. The feed then says what
//! has happened, and removes the request from the tables.

use super::account::Coverage;
use super::database::{Connection, Parameter};
use super::plan::Stage;
use super::store::{AccountChange, Batch};
use crate::call::reason_of;
use crate::error::Result;
use crate::ledger::{Ledger, LedgerStatus};
use crate::monitor::{Monitor, Progress};
use crate::request::{LedgerRequest, RequestResult, debit_deadline, execute};
use client::Submitter;
use client::v1::DeclineReason;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

/// The limit of requests of each kind that are read from the tables at once. Twice as many may be in flight.
const MAX_PENDING_REQUESTS: usize = 2_000;
/// The time after which a change of coverage is resent if the feed does not show it. The ledger refuses it
/// below rule level 6.
const COVERAGE_RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// An account whose debit the ledger has refused, because no money was available.
#[derive(Clone, Debug)]
pub struct EmptyAccount {
    pub person: String,
    /// The index of that decision.
    pub index: i64,
}

pub struct Outbox {
    ledger: Ledger,
    submitter: Submitter,
    monitor: Arc<Monitor>,
    tasks: JoinSet<(LedgerRequest, RequestResult)>,
    in_flight: HashSet<LedgerRequest>,
    /// Answered requests that the tables still have, because the feed lags.
    answered: HashSet<LedgerRequest>,
    /// The time at which the answers for coverage were last forgotten.
    coverage_retried_at: Instant,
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
            coverage_retried_at: Instant::now(),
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

    /// True while a change of coverage is in flight.
    pub fn is_sending_coverage(&self) -> bool {
        self.in_flight.iter().any(is_coverage)
    }

    /// Sends the requests that follow from a transaction. Call it only after the commit, so that the ledger
    /// never funds a freeze that could be rolled back.
    pub fn send_new(&mut self, batch: &Batch, status: &LedgerStatus) {
        let mut applications: Vec<_> = batch.plan.applications.iter().collect();
        applications.sort_by_key(|(_, application)| application.index);
        let mut requests = Vec::new();
        for (id, application) in applications {
            requests.extend(request_for_application(id, application.stage, application.reason));
        }
        for AccountChange { person, previous, current } in batch.changed() {
            if current.coverage != previous.coverage
                && let Some(request) = request_for_coverage(person, current.coverage)
            {
                // An answer to the same request belongs to an earlier change.
                self.answered.remove(&request);
                requests.push(request);
            }
            if current.debit_index > previous.debit_index {
                requests.push(LedgerRequest::Debit { person: person.clone(), since: current.debit_index });
            }
        }
        self.send(requests, status);
    }

    /// Sends the requests that the tables have, and forgets the answers for all others.
    pub fn send_pending(&mut self, pending: Vec<LedgerRequest>, status: &LedgerStatus) {
        if self.coverage_retried_at.elapsed() >= COVERAGE_RETRY_INTERVAL {
            self.coverage_retried_at = Instant::now();
            self.answered.retain(|request| !is_coverage(request));
        }
        let open: HashSet<&LedgerRequest> = pending.iter().collect();
        self.answered.retain(|request| open.contains(request));
        self.send(pending, status);
    }

    /// Sends requests, unless they were sent already. Those beyond the limit are read from the tables later.
    fn send(&mut self, requests: Vec<LedgerRequest>, status: &LedgerStatus) {
        let debit_until = debit_deadline(status);
        let may_debit = status.is_externally_held() && status.now() < debit_until;
        for request in requests {
            // Debits may use only half of the capacity, so that applications never wait for them.
            let has_capacity = match request {
                LedgerRequest::Debit { .. } => may_debit && self.in_flight.len() < MAX_PENDING_REQUESTS,
                LedgerRequest::Coverage { .. } if !status.is_externally_held() => false,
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

fn is_coverage(request: &LedgerRequest) -> bool {
    matches!(request, LedgerRequest::Coverage { .. })
}

fn request_for_coverage(person: &str, coverage: Coverage) -> Option<LedgerRequest> {
    coverage.due().map(|covered| LedgerRequest::Coverage { person: person.into(), covered })
}

fn request_for_application(
    application: &str,
    stage: Stage,
    reason: Option<DeclineReason>,
) -> Option<LedgerRequest> {
    match stage {
        Stage::Frozen => Some(LedgerRequest::Fund(application.into())),
        Stage::Declining => {
            Some(LedgerRequest::Decline(application.into(), reason.unwrap_or(DeclineReason::Other)))
        }
        _ => None,
    }
}

/// Reads the oldest requests that are due, and records the counts in `progress`.
pub async fn read_pending(database: &mut Connection, progress: &mut Progress) -> Result<Vec<LedgerRequest>> {
    let limit = [Parameter::Number(MAX_PENDING_REQUESTS as i64)];
    let sql = "SELECT application, state, reason FROM gongji_applications WHERE state IN ('frozen', 'declining') \
             ORDER BY log_index LIMIT ?";
    let mut open = Vec::new();
    for row in database.query(sql, &limit).await? {
        open.extend(request_for_application(&row.text(0), Stage::of(&row.text(1))?, reason_of(&row.text(2))));
    }
    progress.applications = open.len();
    let sql =
        "SELECT person, debit_index FROM gongji_accounts WHERE debit_index > 0 ORDER BY debit_index LIMIT ?";
    let debits = database.query(sql, &limit).await?;
    progress.debits = debits.len();
    progress.oldest_debit = debits.first().map(|row| row.number(1)).transpose()?;
    for row in debits {
        open.push(LedgerRequest::Debit { person: row.text(0), since: row.number(1)? });
    }
    let sql =
        "SELECT person, coverage FROM gongji_accounts WHERE coverage IN ('stopping', 'resuming') LIMIT ?";
    for row in database.query(sql, &limit).await? {
        open.extend(request_for_coverage(&row.text(0), Coverage::of(&row.text(1))?));
    }
    let sql = "SELECT COUNT(*) FROM (SELECT person FROM gongji_accounts WHERE coverage IN ('stopping', 'stopped') \
         LIMIT 100000) AS uncovered";
    progress.uncovered = database.row(sql, &[]).await?.number(0)?;
    let sql = "SELECT COUNT(*) FROM gongji_accounts WHERE id_state = 'freed'";
    progress.freed_ids = database.row(sql, &[]).await?.number(0)?;
    Ok(open)
}
