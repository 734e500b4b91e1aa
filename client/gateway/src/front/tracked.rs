//! Records the steps of a cancellation in the ledger, which decides from them where the aid is.

use super::sums;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::ids;
use crate::incidents::{Incident, report};
use crate::ledger::LedgerClient;
use crate::message::Request;
use crate::payment::{has_confirmed_cancellation, is_returned_by_institution};
use client::v1::{Cancellation, CancellationStep as Step, Payment, TrackCancellation};
use client::{Reason, RequestId};
use std::time::SystemTime;

/// The name suffix of an inferred cancellation, which the gateway knows of only because the platform refused
/// a second one.
const INFERRED_SUFFIX: &str = "/earlier";

/// A cancellation of a payment in the ledger.
#[derive(Clone)]
pub struct TrackedCancellation {
    ledger: LedgerClient,
    step: TrackCancellation,
    /// The timestamp in its `msgid`, if it is being sent.
    sent_at: Option<SystemTime>,
}

impl TrackedCancellation {
    pub fn new(ledger: &LedgerClient, payment: &Payment, msgid: &str) -> TrackedCancellation {
        let named = TrackedCancellation::named(ledger, payment, ledger.cancellation_name(msgid));
        TrackedCancellation { sent_at: ids::timestamp(msgid), ..named }
    }

    /// Finds the cancellation of an earlier message, with its present state. The message may have been sent
    /// under a former code, or without `psn_no`.
    pub async fn find(
        ledger: &LedgerClient,
        msgid: &str,
    ) -> Result<Option<(TrackedCancellation, Cancellation)>, GatewayError> {
        for code in ledger.codes().await? {
            let sender = ledger.under_code(&code);
            for sender in [sender.clone(), sender.for_patient(None)] {
                let name = sender.cancellation_name(msgid);
                for payment in ledger.find(&name).await? {
                    let tracked = TrackedCancellation::named(ledger, &payment, name.clone());
                    if let Some(state) = tracked.find_in(&payment) {
                        return Ok(Some((tracked, state)));
                    }
                }
            }
        }
        Ok(None)
    }

    fn named(ledger: &LedgerClient, payment: &Payment, reference: String) -> TrackedCancellation {
        let payment = payment.payment.clone();
        TrackedCancellation {
            ledger: ledger.clone(),
            step: TrackCancellation { payment, reference, ..Default::default() },
            sent_at: None,
        }
    }

    /// Adds the platform's id and day of the cancellation.
    pub fn answered(mut self, info: &Fields) -> TrackedCancellation {
        self.step.number = info.text("setl_id").map(|id| ids::bill(&id)).unwrap_or_default();
        self.step.booked_on = sums::settlement_day(info);
        self
    }

    async fn record_with_id(&self, request: RequestId, step: Step) -> Result<(), GatewayError> {
        let step = TrackCancellation { step: step.into(), ..self.step.clone() };
        self.ledger.track(request, step).await
    }

    pub async fn record(&self, step: Step) -> Result<(), GatewayError> {
        match (self.record_with_id(RequestId::fresh(), step).await, self.sent_at) {
            // The gateway's clock is ahead. The first step was accepted with the message's timestamp, so the
            // later steps use that too.
            (Err(error), Some(at)) if error.is(Reason::RequestTooEarly) => {
                self.record_with_id(RequestId::at(at), step).await
            }
            (result, _) => result,
        }
    }

    /// Records that a copy of the cancellation is being sent. The first copy uses the message's own request
    /// id, so that a reversal that arrives first blocks it.
    pub async fn send(&self, id: RequestId, payment: &Payment) -> Result<(), GatewayError> {
        if self.find_in(payment).is_none() {
            // The ledger ignores the number in this step. A random one makes each copy a different request,
            // so that a second copy with the same id is refused, and not taken for a retry of the first.
            let mut first = self.clone();
            first.step.number = RequestId::fresh().to_string();
            match first.record_with_id(id, Step::Sent).await {
                Err(error) if error.is(Reason::RequestReused) => {}
                result => return result,
            }
        }
        self.record(Step::Sent).await
    }

    /// This cancellation's entry in `payment`.
    fn find_in(&self, payment: &Payment) -> Option<Cancellation> {
        payment
            .cancellations
            .iter()
            .find(|cancellation| cancellation.reference == self.step.reference)
            .cloned()
    }

    /// Records that the platform has not reversed the cancellation. `before` is its state before the
    /// withdrawal.
    pub async fn restore(mut self, request: &Request, before: &Cancellation) -> Result<(), GatewayError> {
        let payment = self.ledger.payment(&self.step.payment).await.map_err(|_| GatewayError::Unknown)?;
        let now = payment.and_then(|payment| self.find_in(&payment)).unwrap_or_default();
        if now.confirmed {
            return Ok(());
        }
        // Another gateway may have confirmed it just before the withdrawal.
        if before.confirmed || now.number != before.number {
            self.step.number = now.number;
            self.step.booked_on = now.booked_on;
            return tolerate_refusal(request, self.record(Step::Confirmed).await);
        }
        if !now.reversed && !now.number.is_empty() {
            report(
                Incident::AidAstray,
                request,
                "an earlier reversal had no answer, and counts as done",
                None,
            );
        } else if before.unanswered > 0 {
            let message = "a cancellation had no answer and is not reversed, so it counts as not done";
            report(Incident::AidAstray, request, message, None);
        }
        Ok(())
    }

    /// Records that the platform has refused this cancellation because some earlier message has already
    /// cancelled the settlement. `before` is the payment as it was when this one was sent.
    ///
    /// The inferred cancellation is recorded under its own name. It must not overwrite the platform's id that
    /// another copy has recorded, and must survive a reversal of this message, which had no effect.
    pub async fn infer_cancellation(&self, before: &Payment) -> Result<(), GatewayError> {
        let Some(now) = self.ledger.payment(&self.step.payment).await? else { return Ok(()) };
        let reversals =
            |payment: &Payment| payment.cancellations.iter().filter(|known| known.reversed).count();
        // A reversal may have overtaken the platform's answer.
        if has_confirmed_cancellation(&now) || reversals(&now) != reversals(before) {
            return Ok(());
        }
        let name = format!("{}{INFERRED_SUFFIX}", self.step.reference);
        TrackedCancellation::named(&self.ledger, &now, name).record(Step::Confirmed).await
    }

    /// Withdraws the [inferred](Self::infer_cancellation) cancellations of a settlement that is valid again.
    pub async fn withdraw_inferred_cancellations(&self) -> Result<(), GatewayError> {
        let Some(payment) = self.ledger.payment(&self.step.payment).await? else { return Ok(()) };
        for known in &payment.cancellations {
            if known.confirmed && known.reference.ends_with(INFERRED_SUFFIX) {
                let inferred = TrackedCancellation::named(&self.ledger, &payment, known.reference.clone());
                inferred.record(Step::Withdrawn).await?;
            }
        }
        Ok(())
    }

    /// The payment, if its aid has been refunded.
    pub async fn returned(&self) -> Result<Option<Payment>, GatewayError> {
        Ok(self.ledger.payment(&self.step.payment).await?.filter(is_returned_by_institution))
    }
}

/// Reports a ledger refusal as an incident and succeeds, because the platform has already acted.
pub fn tolerate_refusal(request: &Request, result: Result<(), GatewayError>) -> Result<(), GatewayError> {
    match result {
        Err(error) if error.is_unreachable() => return Err(GatewayError::Unknown),
        Err(error) => {
            report(Incident::AidAstray, request, "the ledger does not follow the platform", Some(&error))
        }
        Ok(()) => {}
    }
    Ok(())
}
