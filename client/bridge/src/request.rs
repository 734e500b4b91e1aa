//! The bridge's requests to the ledger.
//!
//! No request id is remembered, and sending a request twice does no harm. An application ends once, whatever
//! is sent, and a debit takes only what is available.

use crate::call::{DEBIT_PREFIX, funding_reference};
use crate::ledger::{Ledger, LedgerStatus};
use client::v1::{
    DebitAccount, DebitReason, DeclineApplication, DeclineReason, FundApplication, SetCoverage,
};
use client::{Error, Outcome, Prepared, Reason, Refused, RequestId, Submitter};
use std::time::{Duration, SystemTime};

/// A debit expires this long after the accounts were last seen to be externally held. A debit takes all
/// available money, so none may arrive after the hand-back.
pub const DEBIT_WINDOW: Duration = Duration::from_secs(5);

/// A request to the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LedgerRequest {
    Fund(String),
    Decline(String, DeclineReason),
    Debit {
        person: String,
        /// The index at which the money became available.
        since: i64,
    },
    /// Stops the quotas of an account, or lets them pay again.
    Coverage {
        person: String,
        covered: bool,
    },
}

/// The result of a request to the ledger.
pub enum RequestResult {
    /// The feed will show its effect.
    Answered,
    /// Nothing could be debited at this index, although a refund may be retained. The feed has no event for
    /// that.
    Empty(i64),
    /// It must be sent again.
    Failed(String),
}

/// The time after which the ledger must refuse a debit that is sent now.
pub fn debit_deadline(status: &LedgerStatus) -> SystemTime {
    let deadline = status.time + DEBIT_WINDOW;
    status.until().map_or(deadline, |changeover| changeover.min(deadline))
}

/// Returns the refusal if it is final, or none if the transaction was done.
fn final_refusal(outcome: Result<Outcome, Error>) -> Result<Option<Refused>, String> {
    match outcome {
        Ok(Outcome::Done(_) | Outcome::Reversed { .. }) => Ok(None),
        Ok(Outcome::Refused(refused)) if refused.is_final() => Ok(Some(refused)),
        Ok(Outcome::Refused(refused)) => Err(refusal_log_text("a request", refused.reason)),
        Ok(Outcome::Unknown(_)) => Err("the outcome of a request is unknown".into()),
        Err(error) => Err(crate::ledger::ledger_error(error).for_log().summary()),
    }
}

async fn submit(submitter: &Submitter, call: impl Into<Prepared>) -> Result<Option<Refused>, String> {
    final_refusal(submitter.submit(call).await)
}

/// Sets the coverage of an account. Below rule level 6, nodes reject this transaction type as malformed.
async fn set_coverage(ledger: &Ledger, person: &str, covered: bool) -> Result<RequestResult, String> {
    let outcome = ledger.client.call(SetCoverage { person: person.into(), covered }).send().await;
    if matches!(outcome, Err(Error::Malformed { .. })) {
        tracing::warn!("an uncovered quota goes on paying, because the ledger lacks the rules of level 6");
        return Ok(RequestResult::Answered);
    }
    match final_refusal(outcome)?.map(|refused| refused.reason) {
        // The last two mean that the account has left the province or is kept by the ledger again, so
        // coverage does not matter.
        None | Some(Reason::StatusUnchanged | Reason::NotPermitted | Reason::AccountInside) => {
            Ok(RequestResult::Answered)
        }
        Some(reason) => Err(refusal_log_text("a change of coverage", reason)),
    }
}

fn refusal_log_text(what: &str, reason: Reason) -> String {
    let text = client::explain(reason);
    format!("the ledger has refused {what} ({}): {}", text.name, text.en)
}

/// Sends a request. A funding that the ledger refuses becomes a decline. An error is the text for the log.
pub async fn execute(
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
                Some(Refused { reason, .. }) => Err(refusal_log_text("a debit", reason)),
            };
        }
        LedgerRequest::Coverage { person, covered } => return set_coverage(ledger, person, *covered).await,
        LedgerRequest::Fund(application) => {
            let fund = FundApplication {
                application: application.clone(),
                reference: funding_reference(application),
            };
            match submit(submitter, ledger.client.call(fund)).await? {
                None | Some(Refused { reason: Reason::ApplicationNotOpen, .. }) => {
                    return Ok(RequestResult::Answered);
                }
                // Declining is safe even after `ReferenceUsed`: if an earlier attempt has funded the
                // application, the decline is refused.
                Some(Refused { reason, .. }) => {
                    tracing::debug!(application, "{}", refusal_log_text("a funding", reason));
                    (application, DeclineReason::Other)
                }
            }
        }
        LedgerRequest::Decline(application, reason) => (application, *reason),
    };
    let decline = DeclineApplication { application: application.clone(), reason: reason.into() };
    match submit(submitter, ledger.client.call(decline)).await? {
        None | Some(Refused { reason: Reason::ApplicationNotOpen, .. }) => Ok(RequestResult::Answered),
        Some(Refused { reason, .. }) => Err(refusal_log_text("a decline", reason)),
    }
}
