//! Finds the outcomes of a file's older request ids in the journal.

use super::super::refusal;
use super::{CallerRequest, RequestIds};
use crate::cli_error::{CliError, Exit};
use crate::remote::events::JOURNAL_IDLE_TIMEOUT;
use client::{Caller, Client, Decision, Outcome, Reason, Refused, Success};
use std::fmt::Display;
use tokio::time::timeout;

impl RequestIds {
    pub(super) async fn read_journal(&mut self, client: &Client, until: u64) -> Result<(), CliError> {
        if self.journal_index >= until {
            return Ok(());
        }
        let from = self.journal_index + 1;
        let file = self.path.with_extension("");
        let journal_error = |cause: &dyn Display| {
            CliError::new(
                Exit::Unknown,
                tr!("cannot tell what was booked when {} was sent before", file.display()),
            )
            .because(tr!("the journal cannot be read from index {from} on: {why}", from, cause))
            .because(tr!("lines that may have been done were not sent again"))
            .next(tr!("the same with --addr of a node that keeps the journal from there"))
        };
        let mut watch = client.watch(from);
        loop {
            let entry = timeout(JOURNAL_IDLE_TIMEOUT, watch.next_until(until)).await;
            let entry = entry
                .map_err(|_| journal_error(&tr!("nothing came for {} s", JOURNAL_IDLE_TIMEOUT.as_secs())))?;
            // Transactions that a restore has taken back are not booked, and may be sent again.
            if let Some(lost) = watch.lost() {
                watch = client.watch(lost.end);
                continue;
            }
            let Some(entry) = entry.map_err(|error| journal_error(&error))? else { break };
            for Decision { caller, outcome, .. } in entry.decisions {
                self.record_outcome(Some(&caller), outcome);
            }
        }
        self.journal_index = until;
        Ok(())
    }

    /// Records a decision about one of the old ids, or its reversal.
    pub(super) fn record_outcome(&mut self, caller: Option<&Caller>, outcome: Outcome) {
        let key = |request_id| CallerRequest { request_id, caller: caller.cloned() };
        match outcome {
            Outcome::Done(success) | Outcome::Reversed { success, .. } => {
                let reversed = success.reversed().and_then(|reversed| reversed.original.parse().ok());
                if let Some(original) = reversed.filter(|request| self.is_from_earlier_run(*request)) {
                    self.record_reversal(key(original), &success);
                }
                if self.is_from_earlier_run(success.request_id) {
                    let done = Outcome::Done(Success { repeated: true, ..success.clone() });
                    self.outcomes.entry(key(success.request_id)).or_insert(done);
                }
            }
            // If the id was reused for another transaction, the refusal says nothing about the first one.
            Outcome::Refused(refused)
                if refused.is_final()
                    && refused.reason != Reason::RequestReused
                    && self.is_from_earlier_run(refused.request_id) =>
            {
                self.outcomes.entry(key(refused.request_id)).or_insert(Outcome::Refused(refused));
            }
            Outcome::Refused(_) | Outcome::Unknown(_) => {}
        }
    }

    /// Records that a caller has reversed a request, before or after it was decided.
    fn record_reversal(&mut self, original: CallerRequest, reversal: &Success) {
        let by = format!("{}-{}", reversal.index, reversal.place);
        let outcome = match self.outcomes.remove(&original) {
            Some(Outcome::Done(success)) => Outcome::Reversed { success, by },
            Some(Outcome::Refused(refused)) => Outcome::Refused(Refused { reversed_by: Some(by), ..refused }),
            Some(outcome) => outcome,
            None => {
                let refused = refusal(
                    original.request_id,
                    Reason::ReversedBeforeArrival,
                    reversal.index,
                    reversal.place,
                );
                Outcome::Refused(Refused { repeated: true, reversed_by: Some(by), ..refused })
            }
        };
        self.outcomes.insert(original, outcome);
    }
}
