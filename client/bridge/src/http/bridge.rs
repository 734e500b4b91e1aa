//! The two connections that every command uses.

use super::book::{Answer, Book, Call};
use super::parties::Parties;
use crate::error::Result;
use crate::ledger::{Ledger, LedgerStatus};
use crate::monitor::{BookKind, Monitor};
use crate::request::{self, LedgerRequest, debit_deadline};
use crate::settings::{BookSettings, Settings};
use client::Submitter;
use std::sync::Arc;
use std::time::Instant;

/// The connections to the book and the ledger.
#[derive(Clone)]
pub struct Bridge {
    pub settings: Arc<BookSettings>,
    pub book: Book,
    pub ledger: Ledger,
    pub monitor: Arc<Monitor>,
    submitter: Submitter,
}

impl Bridge {
    pub fn new(settings: &Settings, book: &BookSettings) -> Result<Bridge> {
        let ledger = Ledger::open(settings)?;
        Ok(Bridge {
            settings: Arc::new(book.clone()),
            book: Book::open(book)?,
            monitor: Arc::new(Monitor::new(
                &ledger.province,
                &ledger.client,
                BookKind::Http,
                settings.monitor.max_lag(),
            )),
            submitter: ledger.client.submitter(),
            ledger,
        })
    }
}

impl Parties for Bridge {
    async fn call(&self, call: &Call) -> Result<Answer> {
        let started = Instant::now();
        let answer = self.book.call(call).await;
        self.monitor.call_durations.observe(started.elapsed().as_secs_f64());
        answer.inspect_err(|error| self.monitor.count_error("book", &error.for_log().summary()))
    }

    async fn request(&self, request: LedgerRequest) -> bool {
        let Some(status) = self.monitor.state.lock().ledger_status.clone() else { return false };
        if matches!(request, LedgerRequest::Debit { .. }) && !status.is_externally_held() {
            return false;
        }
        let result = request::execute(&request, &self.ledger, &self.submitter, debit_deadline(&status)).await;
        result.inspect_err(|message| self.monitor.count_error("outbox", message)).is_ok()
    }

    async fn is_beyond_ledger(&self, index: u64) -> bool {
        let is_behind = |status: &LedgerStatus| status.index.cast_unsigned() < index;
        let may_be_behind = self.monitor.state.lock().ledger_status.as_ref().is_none_or(is_behind);
        may_be_behind && self.ledger.status().await.is_ok_and(|status| is_behind(&status))
    }
}
