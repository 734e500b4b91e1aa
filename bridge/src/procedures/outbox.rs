//! Sends what the tables ask of the ledger: fundings, declines and debits. The feed then says what has happened, and
//! removes the request from the tables.

use crate::ledger::{Ledger, LedgerStatus};
use crate::monitor::Monitor;
use crate::request::{LedgerRequest, RequestResult, debit_deadline, execute};
use client::Submitter;
use std::collections::HashSet;
use std::sync::Arc;
use tokio::task::JoinSet;

/// The limit of requests of each kind that are read from the tables at once. Twice as many may be in flight.
pub const MAX_PENDING_REQUESTS: usize = 2_000;

/// An account that had nothing available when its debit was decided.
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
        let debit_until = debit_deadline(status);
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
