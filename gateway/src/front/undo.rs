//! Cancels settlements, and reverses messages: first in the ledger, then at the platform.
//!
//! The gateway records each step of a cancellation in the ledger, and the ledger decides where the aid is. Copies of a
//! message may therefore pass several gateways at once. Below rule level 5, the ledger cannot track cancellations. There,
//! the gateway refunds the aid first, and reverses the refund if the platform refuses.

use super::pay::{AnswerSubject, settlement_key, show_aid};
use super::read_timeout::{FAIL_FAST_TIMEOUT, LEDGER_TIMEOUT};
use super::unaided::AidStatus;
use super::{Exchange, Front, refuse_if_not_sent, retry_in_background, sums};
use crate::answer::Answer;
use crate::error::GatewayError;
use crate::fields::{Fields, yuan};
use crate::ids;
use crate::incidents::{Incident, report};
use crate::ledger::{LedgerClient, Parts, has_confirmed_cancellation, is_outstanding};
use crate::message::{MoneyTransaction, Request, base_infno};
use client::v1::{Cancellation, CancellationStep as Step, Payment, TrackCancellation};
use client::{Outcome, Reason, RequestId};
use std::time::SystemTime;

/// A cancellation of a payment in the ledger.
#[derive(Clone)]
struct TrackedCancellation {
    ledger: LedgerClient,
    step: TrackCancellation,
    /// The time in the id of its message, if that is being sent.
    sent_at: Option<SystemTime>,
}

impl TrackedCancellation {
    fn new(ledger: &LedgerClient, payment: &Payment, msgid: &str) -> TrackedCancellation {
        let named = TrackedCancellation::named(ledger, payment, ledger.cancellation_name(msgid));
        TrackedCancellation { sent_at: ids::timestamp(msgid), ..named }
    }

    /// Finds the cancellation of an earlier message, with its present state. The message may have been sent under a former
    /// code, or without `psn_no`.
    async fn find(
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
    fn answered(mut self, info: &Fields) -> TrackedCancellation {
        self.step.number = info.text("setl_id").map(|id| ids::bill(&id)).unwrap_or_default();
        self.step.booked_on = sums::booked_on(info);
        self
    }

    /// Records a step with a request id. Returns false if the rules in force are older than level 5.
    async fn record_as(&self, request: RequestId, step: Step) -> Result<bool, GatewayError> {
        let step = TrackCancellation { step: step.into(), ..self.step.clone() };
        Ok(self.ledger.track(request, step).await?.is_some())
    }

    async fn record(&self, step: Step) -> Result<bool, GatewayError> {
        match (self.record_as(RequestId::fresh(), step).await, self.sent_at) {
            // The gateway's clock is ahead. The first step had the message's time, and must not stay the only one.
            (Err(error), Some(at)) if error.is(Reason::RequestTooEarly) => {
                self.record_as(RequestId::at(at), step).await
            }
            (result, _) => result,
        }
    }

    /// Records that a copy is sent. The first one has the message's own request id, so that a reversal that overtakes it blocks it.
    async fn send(&self, id: RequestId, payment: &Payment) -> Result<bool, GatewayError> {
        if self.find_in(payment).is_none() {
            // The ledger ignores the number in this step. A random one makes each copy a different request, so that a
            // second copy with the same id is refused, and not taken for a retry of the first.
            let mut first = self.clone();
            first.step.number = RequestId::fresh().to_string();
            match first.record_as(id, Step::Sent).await {
                Err(error) if error.is(Reason::RequestReused) => {}
                result => return result,
            }
        }
        self.record(Step::Sent).await
    }

    /// The cancellation as a payment shows it.
    fn find_in(&self, payment: &Payment) -> Option<Cancellation> {
        payment
            .cancellations
            .iter()
            .find(|cancellation| cancellation.reference == self.step.reference)
            .cloned()
    }

    /// Records that the platform has not reversed the cancellation. `before` is its state before the withdrawal.
    async fn restore(mut self, request: &Request, before: &Cancellation) -> Result<(), GatewayError> {
        let payment = self.ledger.payment(&self.step.payment).await.map_err(|_| GatewayError::Unknown)?;
        let now = payment.and_then(|payment| self.find_in(&payment)).unwrap_or_default();
        if now.confirmed {
            return Ok(());
        }
        // Another gateway may have confirmed it just before the withdrawal.
        if before.confirmed || now.number != before.number {
            self.step.number = now.number;
            self.step.booked_on = now.booked_on;
            return after_platform(request, self.record(Step::Confirmed).await);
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

    /// Follows a cancellation that the platform has done without the ledger. It takes one step, so that no copy is left without
    /// an answer if the gateway stops.
    async fn catch_up(&self) -> Result<(), GatewayError> {
        let is_tracked = self.record(Step::Confirmed).await?;
        if !is_tracked {
            self.ledger.refund(RequestId::fresh(), &self.step.payment).await?;
        }
        Ok(())
    }

    /// The payment, if its aid has gone back.
    async fn returned(&self) -> Result<Option<Payment>, GatewayError> {
        Ok(self.ledger.payment(&self.step.payment).await?.filter(|payment| !is_outstanding(payment)))
    }
}

/// The payment of a settlement, unless it was reversed.
async fn paid(ledger: &LedgerClient, bill: &str) -> Result<Option<Payment>, GatewayError> {
    Ok(ledger.find(bill).await?.into_iter().find(|payment| payment.bill == bill && !payment.reversed))
}

/// True if a message has paid, and the platform has cancelled its settlement. False if the ledger does not answer.
async fn is_cancelled(ledger: &LedgerClient, msgid: &str) -> bool {
    let payments = ledger.payments_of_message(msgid).await.unwrap_or_default();
    !payments.is_empty()
        && payments.iter().all(|payment| !payment.reversed && has_confirmed_cancellation(payment))
}

/// Warns that the platform has undone a message of a code that, for the ledger, this institution has not succeeded.
fn warn_of_foreign_code(exchange: &Exchange<'_>, answer: &mut Answer, code: &str) {
    let message = "the platform has undone a message of another code, and its aid has not followed";
    report(Incident::AidAstray, exchange.request, message, None);
    let text = format!(
        "原交易属于机构编码 {code}，共济账本未登记本机构承继该编码，其共济支付（如有）未随之变动。请勿按现金处理，并联系经办机构"
    );
    answer.append_message("warn_msg", &text);
}

/// Turns a refusal of the ledger into an incident, because the platform has decided already.
fn after_platform(request: &Request, result: Result<bool, GatewayError>) -> Result<(), GatewayError> {
    match result {
        Err(error) if error.is_unreachable() => return Err(GatewayError::Unknown),
        Err(error) => {
            report(Incident::AidAstray, request, "the ledger does not follow the platform", Some(&error))
        }
        Ok(_) => {}
    }
    Ok(())
}

/// True if the platform has certainly not done a message.
fn is_certainly_not_done(result: &Result<Answer, GatewayError>) -> bool {
    result.as_ref().map_or_else(
        |error| *error == GatewayError::NotSent,
        |answer| answer.is_refused() || answer.is_moved(),
    )
}

/// Withholds an answer to a cancellation with aid that only the hospital may understand. Its till would pay the aid out in cash.
fn withhold_unread(answer: Answer) -> Result<Answer, GatewayError> {
    if !answer.may_hide_outcome() {
        return Ok(answer);
    }
    tracing::warn!(
        status = answer.status.as_u16(),
        "the platform's answer to a cancellation is a redirect or cannot be read"
    );
    Err(GatewayError::Unknown)
}

/// The refusal of a cancellation whose aid is not known. If it passed, the hospital would pay the aid out in cash.
pub(super) fn ledger_unreachable() -> GatewayError {
    GatewayError::refused("共济账本暂时无法连接，不能确定该结算的共济支付，本次未办理，请稍后重试")
}

/// The refusal of a cancellation whose payment a restored ledger may have lost.
pub(super) fn payment_lost() -> GatewayError {
    GatewayError::refused("共济账本恢复后尚未补记该结算，不能确定其共济支付，本次未办理，请联系经办机构")
}

impl Front {
    /// True if a settlement may have had aid, although the ledger has no payment for it.
    fn may_be_lost(&self, bill: &str, status: Option<AidStatus>) -> bool {
        let had_no_aid = matches!(status, Some(AidStatus::Unaided | AidStatus::NoDonors));
        status == Some(AidStatus::Aided)
            || self
                .hold_cancellations
                .iter()
                .any(|held| held == "*" && !had_no_aid || ids::bill(held) == bill)
    }

    /// Refunds the aid, and cancels the settlement. If the platform refuses, the refund is undone.
    pub(super) async fn cancel(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        let request = exchange.request;
        let ledger = &exchange.ledger;
        let Some(bill) = exchange.data.text("setl_id").map(|setl_id| ids::bill(&setl_id)) else {
            return self.forward_unexamined(exchange).await;
        };
        let message = ledger.hash(&request.infno, &request.msgid);
        let status = self.unaided.get(settlement_key(ledger, &bill));
        let found = if status == Some(AidStatus::NoDonors) {
            paid(&ledger.clone().with_read_timeout(FAIL_FAST_TIMEOUT), &bill).await
        } else {
            let found = paid(ledger, &bill).await;
            self.read_timeout.record(&found);
            found
        };
        if matches!(found, Ok(None))
            && self.may_be_lost(&bill, status)
            && ledger.find(&bill).await.map_err(|_| ledger_unreachable())?.is_empty()
        {
            return Err(payment_lost());
        }
        let found = match found {
            Ok(None) if !self.unaided.is_unaided(settlement_key(ledger, &bill)) => {
                ledger.check_access().await.map(|()| None)
            }
            found => found,
        };
        let is_unaided = match &found {
            Ok(payment) => payment.is_none(),
            Err(_) => self.unaided.is_unaided(settlement_key(ledger, &bill)),
        };
        self.unaided.record(message, if is_unaided { AidStatus::Unaided } else { AidStatus::PossiblyAided });
        let payment = match found {
            Ok(Some(payment)) => payment,
            Ok(None) => return self.cancel_without_payment(exchange, &bill).await,
            Err(_) if is_unaided => return self.cancel_without_ledger(exchange, bill).await,
            Err(error) if error.is_unreachable() => return Err(ledger_unreachable()),
            Err(refusal) => return Err(refusal),
        };

        let tracked = TrackedCancellation::new(ledger, &payment, &request.msgid);
        let id = ledger.request(&request.infno, &request.msgid);
        if !tracked.send(id, &payment).await? {
            return self.cancel_untracked(exchange, id, &payment).await;
        }

        let result = self.send(exchange).await;
        if is_certainly_not_done(&result) {
            after_platform(request, tracked.record(Step::Failed).await)?;
            return refused_cancellation(
                result,
                tracked.returned().await.map_err(|_| GatewayError::Unknown)?.as_ref(),
            );
        }
        let mut answer = withhold_unread(result?)?;
        if answer.is_done() {
            let tracked = tracked.answered(&answer.output("setlinfo").unwrap_or_default());
            after_platform(request, tracked.record(Step::Confirmed).await)?;
            show_aid(exchange, &mut answer, &payment, AnswerSubject::Cancellation);
        }
        Ok(answer)
    }

    /// Cancels a settlement for which the institution has no payment. Nearly always, it had no aid. But the platform may know of a
    /// new code that the ledger does not, so the patient's own payments are searched, too.
    async fn cancel_without_payment(
        &self,
        exchange: &Exchange<'_>,
        bill: &str,
    ) -> Result<Answer, GatewayError> {
        let mut answer = self.forward(exchange).await?;
        if !answer.is_done() || self.unaided.is_unaided(settlement_key(&exchange.ledger, bill)) {
            return Ok(answer);
        }
        let info = answer.output("setlinfo").unwrap_or_default();
        let psn_no = info.text("psn_no").or_else(|| exchange.data.text("psn_no"));
        let ids = self.persons.identify(&info, psn_no).map(|patient| patient.ids).unwrap_or_default();
        for person in ids {
            if let Some(payment) = exchange.ledger.foreign_payment(&person.to_string(), bill).await {
                show_aid(exchange, &mut answer, &payment, AnswerSubject::Cancellation);
                warn_of_foreign_code(exchange, &mut answer, &payment.institution);
                break;
            }
        }
        Ok(answer)
    }

    /// Cancels a settlement with aid below rule level 5.
    async fn cancel_untracked(
        &self,
        exchange: &Exchange<'_>,
        id: RequestId,
        payment: &Payment,
    ) -> Result<Answer, GatewayError> {
        let ledger = &exchange.ledger;
        let needs_refund = is_outstanding(payment);
        if needs_refund {
            ledger.refund(id, &payment.payment).await?;
        }

        let result = self.send(exchange).await;
        if is_certainly_not_done(&result) {
            // An earlier message may have refunded it. The platform may not have received that one.
            let is_returned = !needs_refund
                || match ledger.reverse_request(id).await {
                    Ok(Outcome::Done(_) | Outcome::Reversed { .. }) => false,
                    Ok(Outcome::Refused(_)) => true,
                    Ok(Outcome::Unknown(_)) | Err(_) => return Err(GatewayError::Unknown),
                };
            return refused_cancellation(result, if is_returned { Some(payment) } else { None });
        }
        let mut answer = withhold_unread(result?)?;
        if answer.is_done() {
            if !needs_refund {
                // An earlier message has refunded it. If that is reversed, this one has still cancelled it.
                ledger.make_refund_final(id, payment).await?;
            }
            show_aid(exchange, &mut answer, payment, AnswerSubject::Cancellation);
        }
        Ok(answer)
    }

    /// Cancels a settlement without aid while the ledger cannot be reached. If another gateway has given aid to a copy
    /// of the settlement, that goes back later.
    async fn cancel_without_ledger(
        &self,
        exchange: &Exchange<'_>,
        bill: String,
    ) -> Result<Answer, GatewayError> {
        let message = "a cancellation without aid passes while the ledger cannot be reached";
        report(Incident::Unexamined, exchange.request, message, None);
        let answer = self.forward(exchange).await?;
        if answer.is_done() {
            let ledger = exchange.ledger.clone().with_read_timeout(LEDGER_TIMEOUT);
            let request = exchange.request.clone();
            let info = answer.output("setlinfo").unwrap_or_default();
            retry_in_background(move || {
                let work = return_late_aid(ledger.clone(), request.clone(), bill.clone(), info.clone());
                let request = request.clone();
                async move { is_finished(&request, work.await) }
            });
        }
        Ok(answer)
    }

    /// Reverses a transaction in the ledger, and then at the platform.
    pub(super) async fn reverse(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        let Some((original, infno)) = exchange.data.text("omsgid").zip(exchange.data.text("oinfno")) else {
            return self.forward_unexamined(exchange).await;
        };
        let infno = base_infno(&infno);
        // The ledger has nothing of other transactions.
        let Some(money @ (MoneyTransaction::Settle | MoneyTransaction::Cancel)) = MoneyTransaction::of(infno)
        else {
            return self.forward(exchange).await;
        };

        let mut answer = self.reverse_message(exchange, money, infno, original.clone()).await?;
        if let Some(code) = ids::institution(&original)
            && answer.is_done()
            && Some(code) != ids::institution(&exchange.request.msgid)
            && code != exchange.request.institution
            && !exchange.ledger.codes().await.is_ok_and(|codes| codes.iter().any(|own| own == code))
        {
            warn_of_foreign_code(exchange, &mut answer, code);
        }
        Ok(answer)
    }

    /// Reverses a settlement or a cancellation. `original` is the id of its message.
    async fn reverse_message(
        &self,
        exchange: &Exchange<'_>,
        money: MoneyTransaction,
        infno: &str,
        original: String,
    ) -> Result<Answer, GatewayError> {
        let request = exchange.request;
        let ledger = &exchange.ledger;
        // A patient without donors does not wait for a ledger that is away.
        if money == MoneyTransaction::Settle
            && self.unaided.get(ledger.hash(infno, &original)) == Some(AidStatus::NoDonors)
        {
            let quick = ledger.clone().with_read_timeout(FAIL_FAST_TIMEOUT);
            if quick.payments_of_message(&original).await.is_err_and(|error| error.is_unreachable()) {
                reverse_later(ledger, request, infno, original);
                return self.send_reversal(exchange).await;
            }
        }

        // Platforms refuse to reverse a settlement that is cancelled. Its aid has gone back already, so the platform goes first.
        // Otherwise, the payment would vanish from the sums, and its cancellation could no longer be reversed.
        if money == MoneyTransaction::Settle && is_cancelled(ledger, &original).await {
            let answer = self.send_reversal(exchange).await?;
            if answer.is_done() {
                after_platform(request, ledger.reverse(infno, &original).await.map(|()| true))?;
            }
            return Ok(answer);
        }

        let reversed = ledger.reverse(infno, &original).await;
        if reversed.as_ref().is_err_and(|error| error.is(Reason::CallerNotYours))
            && !self.unaided.is_unaided(ledger.hash(infno, &original))
        {
            ledger.check_access().await?;
        }
        match reversed {
            Err(error)
                if error.is_unreachable() && self.unaided.is_unaided(ledger.hash(infno, &original)) =>
            {
                let message = "a reversal without aid passes while the ledger cannot be reached";
                report(Incident::Unexamined, request, message, None);
                if money == MoneyTransaction::Settle {
                    // Another gateway may have given aid to a copy.
                    reverse_later(ledger, request, infno, original);
                }
                self.send_reversal(exchange).await
            }
            Err(error) if error.is_unreachable() => Err(error),
            reversed if money == MoneyTransaction::Settle => {
                self.reverse_settlement(exchange, &original, reversed).await
            }
            reversed => self.reverse_cancellation(exchange, &original, reversed).await,
        }
    }

    /// Sends a reversal. The ledger has undone its part, so the hospital must ask until the platform answers.
    async fn send_reversal(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        self.send(exchange).await.map_err(|_| GatewayError::Unknown)
    }

    /// Reverses a settlement at the platform. `reversed` is the ledger's answer.
    async fn reverse_settlement(
        &self,
        exchange: &Exchange<'_>,
        original: &str,
        reversed: Result<(), GatewayError>,
    ) -> Result<Answer, GatewayError> {
        let ledger = &exchange.ledger;
        if let Err(refusal) = reversed {
            // The institution has paid recovered aid back. Its till must not give it to the patient too.
            if refusal.is(Reason::BillRecovered)
                || ledger.payments_of_message(original).await?.iter().any(is_outstanding)
            {
                return Err(refusal);
            }
            let message = "a reversal without aid passes, though the ledger refuses it";
            report(Incident::Unexamined, exchange.request, message, Some(&refusal));
        }
        let mut answer = self.send_reversal(exchange).await?;
        if answer.is_refused() {
            let paid = ledger.payments_of_message(original).await?;
            if !paid.is_empty() {
                let message = "the platform refuses a reversal whose aid has gone back";
                report(Incident::AidAstray, exchange.request, message, None);
            }
            append_aid_returned(&mut answer, paid.first());
        }
        // The platform may have found the settlement by `omsgid` alone.
        if answer.is_done()
            && ledger
                .find(&ids::reference(original))
                .await
                .is_ok_and(|payments| payments.iter().any(is_outstanding))
        {
            answer.append_message("warn_msg", "另一位患者的共济支付也使用此 msgid，未冲正。请核对 psn_no");
        }
        Ok(answer)
    }

    /// Reverses a cancellation. `reversed` is the ledger's answer to the reversal of its request.
    async fn reverse_cancellation(
        &self,
        exchange: &Exchange<'_>,
        original: &str,
        reversed: Result<(), GatewayError>,
    ) -> Result<Answer, GatewayError> {
        let request = exchange.request;
        let ledger = &exchange.ledger;
        let Some((tracked, before)) = TrackedCancellation::find(ledger, original).await? else {
            match reversed {
                // Below rule level 5, the ledger has forgotten if it was a refund.
                Err(refusal)
                    if refusal.is(Reason::OriginalOutOfWindow)
                        || refusal.is(Reason::CallerNotYours)
                        || refusal.is(Reason::Unspecified) =>
                {
                    let message = "the reversal of a cancellation that the ledger does not know passes";
                    report(Incident::Unexamined, request, message, Some(&refusal));
                }
                reversed => reversed?,
            }
            return self.send_reversal(exchange).await;
        };

        tracked.record(Step::Withdrawn).await?;

        let result = self.send(exchange).await;
        if is_certainly_not_done(&result) {
            tracked.restore(request, &before).await?;
            return result.map_err(|_| GatewayError::Unknown);
        }
        let mut answer = result?;
        if answer.is_done() {
            after_platform(request, tracked.record(Step::Reversed).await)?;
            if let Some(payment) = tracked.returned().await.map_err(|_| GatewayError::Unknown)? {
                let message = "a settlement stands again, and its aid stays refunded";
                report(Incident::AidAstray, request, message, None);
                answer.append_message("warn_msg", &returned(&payment));
            }
        }
        Ok(answer)
    }
}

/// Returns the aid that another gateway has given to a settlement, which the platform has cancelled without the ledger.
/// `info` is the platform's answer to that cancellation.
async fn return_late_aid(
    ledger: LedgerClient,
    request: Request,
    bill: String,
    info: Fields,
) -> Result<(), GatewayError> {
    let Some(payment) = paid(&ledger, &bill).await?.filter(is_outstanding) else { return Ok(()) };
    TrackedCancellation::new(&ledger, &payment, &request.msgid).answered(&info).catch_up().await?;
    report(Incident::AidAstray, &request, "aid has gone back that the hospital saw as cash", None);
    Ok(())
}

/// Reverses a message in the ledger, once that can be reached.
fn reverse_later(ledger: &LedgerClient, request: &Request, infno: &str, original: String) {
    let ledger = ledger.clone().with_read_timeout(LEDGER_TIMEOUT);
    let request = request.clone();
    let infno = infno.to_owned();
    retry_in_background(move || {
        let ledger = ledger.clone();
        let request = request.clone();
        let infno = infno.clone();
        let original = original.clone();
        async move { is_finished(&request, ledger.reverse(&infno, &original).await) }
    });
}

/// True if work in the background needs no further attempt.
fn is_finished(request: &Request, done: Result<(), GatewayError>) -> bool {
    after_platform(request, done.map(|()| true)).is_ok()
}

/// The answer to a cancellation that was not done. `payment` is there if its aid has gone back all the same.
fn refused_cancellation(
    result: Result<Answer, GatewayError>,
    payment: Option<&Payment>,
) -> Result<Answer, GatewayError> {
    let mut answer =
        result.map_err(|error| if payment.is_none() { refuse_if_not_sent(error) } else { error })?;
    append_aid_returned(&mut answer, payment);
    Ok(answer)
}

/// Adds to `err_msg` that the aid of a payment has gone back, because its settlement may stand.
fn append_aid_returned(answer: &mut Answer, payment: Option<&Payment>) {
    if let Some(payment) = payment.filter(|payment| Parts::from(*payment).aid > 0) {
        answer.append_message("err_msg", &returned(payment));
    }
}

fn returned(payment: &Payment) -> String {
    format!("共济支付 {} 元已退回，如结算仍有效，此部分应收现金", yuan(Parts::from(payment).aid))
}
