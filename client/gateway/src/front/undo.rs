//! Cancels settlements, and reverses messages: first in the ledger, then at the platform.
//!
//! The gateway records each step of a cancellation in the ledger, and the ledger decides where the aid is.
//! Copies of a message may therefore pass several gateways at once.

use super::already_cancelled::{Verdict, verdict};
use super::key_check::cancellation_needs_key;
use super::pay::{AnswerSubject, settlement_key, show_aid};
use super::read_timeout::{FAIL_FAST_TIMEOUT, LEDGER_TIMEOUT};
use super::rule_check::old_rules_error;
use super::tracked::{TrackedCancellation, tolerate_refusal};
use super::unaided::AidStatus;
use super::{Exchange, Front, refuse_if_not_sent, retry_in_background};
use crate::answer::Answer;
use crate::error::GatewayError;
use crate::fields::{Fields, yuan};
use crate::ids;
use crate::incidents::{Incident, report};
use crate::ledger::{BillRecord, LedgerClient};
use crate::message::{MoneyTransaction, Request, base_infno};
use crate::payment::{Parts, has_confirmed_cancellation, is_outstanding};
use crate::settings::Settings;
use client::Reason;
use client::v1::{CancellationStep as Step, Payment};
use std::collections::HashSet;

/// The settings about cancellations.
#[derive(Debug)]
pub(super) struct CancellationSettings {
    held_bills: HashSet<String>,
    already_cancelled: Vec<String>,
}

impl From<&Settings> for CancellationSettings {
    fn from(settings: &Settings) -> CancellationSettings {
        CancellationSettings {
            held_bills: settings.hold_cancellations.iter().map(|setl_id| ids::bill(setl_id)).collect(),
            already_cancelled: settings.already_cancelled.clone(),
        }
    }
}

/// The payment of a settlement, unless it was reversed.
fn unreversed_payment(payments: Vec<Payment>, bill: &str) -> Option<Payment> {
    payments.into_iter().find(|payment| payment.bill == bill && !payment.reversed)
}

/// True if the message led to a payment whose settlement the platform has cancelled since. False if the
/// ledger does not answer.
async fn is_cancelled(ledger: &LedgerClient, msgid: &str) -> bool {
    let payments = ledger.payments_of_message(msgid).await.unwrap_or_default();
    !payments.is_empty()
        && payments.iter().all(|payment| !payment.reversed && has_confirmed_cancellation(payment))
}

/// Warns that the platform has undone a message of another institution code, which the ledger does not list
/// as a predecessor of this institution.
fn warn_of_foreign_code(exchange: &Exchange<'_>, answer: &mut Answer, code: &str) {
    let message = "the platform has undone a message of another code, and its aid has not followed";
    report(Incident::AidAstray, exchange.request, message, None);
    let text = format!(
        "原交易属于机构编码 {code}，共济账本未登记本机构承继该编码，其共济支付（如有）未随之变动。请勿按现金处理，并联系经办机构"
    );
    answer.append_message("warn_msg", &text);
}

/// True if the platform has certainly not done a message.
fn was_not_executed(result: &Result<Answer, GatewayError>) -> bool {
    result.as_ref().map_or_else(
        |error| *error == GatewayError::NotSent,
        |answer| answer.is_refused() || answer.is_retry_redirect(),
    )
}

/// Turns an unreadable answer to a cancellation into an unknown outcome. A till that could read it would pay
/// the aid out in cash.
fn fail_if_unreadable(answer: Answer) -> Result<Answer, GatewayError> {
    if !answer.may_hide_outcome() {
        return Ok(answer);
    }
    tracing::warn!(
        status = answer.status.as_u16(),
        "the platform's answer to a cancellation is a redirect or cannot be read"
    );
    Err(GatewayError::Unknown)
}

/// The error for a cancellation whose aid cannot be looked up. If it were forwarded, the hospital would pay
/// the aid out in cash.
pub(super) fn ledger_unreachable() -> GatewayError {
    GatewayError::refused("共济账本暂时无法连接，不能确定该结算的共济支付，本次未办理，请稍后重试")
}

/// The refusal of a cancellation whose payment a restored ledger may have lost.
pub(super) fn payment_lost_error() -> GatewayError {
    GatewayError::refused(
        "共济账本恢复后尚未补记该结算，不能确定其共济支付，本次未办理。请联系经办机构，并提交本机构的收费记录",
    )
}

impl Front {
    /// True if a settlement may have had aid, although the ledger has no payment for it.
    fn payment_may_be_lost(&self, bill: &str, record: &BillRecord, status: Option<AidStatus>) -> bool {
        let may_have_had_aid = match status {
            Some(AidStatus::Unaided | AidStatus::NoDonors) => false,
            Some(AidStatus::Aided) => !record.is_revised,
            Some(AidStatus::PossiblyAided) | None => record.may_be_lost,
        };
        record.payments.is_empty()
            && (may_have_had_aid || self.cancellation_settings.read().held_bills.contains(bill))
    }

    /// True if the platform has refused a cancellation because it has cancelled the settlement before.
    fn is_cancelled_already(&self, request: &Request, result: &Result<Answer, GatewayError>) -> bool {
        let Some(text) = result.as_ref().ok().and_then(Answer::refusal) else { return false };
        let verdict = verdict(&text, &self.cancellation_settings.read().already_cancelled);
        if verdict == Verdict::Unclear {
            let message = "the platform refuses a cancellation, and may have cancelled the settlement before";
            report(Incident::AidAstray, request, message, None);
        }
        verdict == Verdict::Cancelled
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
        let record = if status == Some(AidStatus::NoDonors) {
            ledger.clone().with_read_timeout(FAIL_FAST_TIMEOUT).bill(&bill).await
        } else {
            let record = ledger.bill(&bill).await;
            self.read_timeout.record(&record);
            record
        };
        if record.as_ref().is_ok_and(|record| self.payment_may_be_lost(&bill, record, status)) {
            return Err(payment_lost_error());
        }
        let found = match record.map(|record| unreversed_payment(record.payments, &bill)) {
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
            Ok(Some(_)) if self.key_check.is_foreign() => return Err(cancellation_needs_key()),
            Ok(Some(_)) if self.rule_check.is_too_old() => return Err(old_rules_error()),
            Ok(Some(payment)) => payment,
            Ok(None) => return self.cancel_without_payment(exchange, &bill).await,
            Err(_) if is_unaided => return self.cancel_without_ledger(exchange, bill).await,
            Err(error) if error.is_unreachable() => return Err(ledger_unreachable()),
            Err(refusal) => return Err(refusal),
        };

        let tracked = TrackedCancellation::new(ledger, &payment, &request.msgid);
        let id = ledger.request(&request.infno, &request.msgid);
        tracked.send(id, &payment).await?;

        let result = self.send(exchange).await;
        if was_not_executed(&result) {
            let is_cancelled = self.is_cancelled_already(request, &result);
            if is_cancelled {
                tolerate_refusal(request, tracked.infer_cancellation(&payment).await)?;
            }
            tolerate_refusal(request, tracked.record(Step::Failed).await)?;
            return match tracked.returned().await.map_err(|_| GatewayError::Unknown)? {
                Some(payment) if is_cancelled => Ok(repeated_cancellation(result?, &payment)),
                returned => refused_cancellation(result, returned.as_ref()),
            };
        }
        let mut answer = fail_if_unreadable(result?)?;
        if answer.is_done() {
            let tracked = tracked.answered(&answer.output("setlinfo").unwrap_or_default());
            tolerate_refusal(request, tracked.record(Step::Confirmed).await)?;
            show_aid(exchange, &mut answer, &payment, AnswerSubject::Cancellation);
        }
        Ok(answer)
    }

    /// Cancels a settlement for which the ledger has no payment under this institution. Nearly always, it had
    /// no aid. But the institution may have a new code that only the platform knows, so the patient's own
    /// payments are searched too.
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
            if let Some(payment) = exchange.ledger.other_institution_payment(&person.to_string(), bill).await
            {
                show_aid(exchange, &mut answer, &payment, AnswerSubject::Cancellation);
                warn_of_foreign_code(exchange, &mut answer, &payment.institution);
                break;
            }
        }
        Ok(answer)
    }

    /// Cancels a settlement without aid while the ledger cannot be reached. If another gateway has paid aid
    /// for a copy of the settlement, a background task refunds it later.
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
                let work = refund_missed_aid(ledger.clone(), request.clone(), bill.clone(), info.clone());
                let request = request.clone();
                async move { needs_no_retry(&request, work.await) }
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
        // Other transactions never reach the ledger.
        let Some(money @ (MoneyTransaction::Settle | MoneyTransaction::Cancel)) = MoneyTransaction::of(infno)
        else {
            return self.forward(exchange).await;
        };

        let mut answer = self.reverse_message(exchange, money, infno, original.clone()).await?;
        if answer.is_done()
            && !self.unaided.is_unaided(exchange.ledger.hash(infno, &original))
            && let Err(error) = exchange.ledger.keep_reversal(&original).await
        {
            let message =
                "the ledger has not kept a reversal; after a restore, use only newer files of this till";
            report(Incident::Unexamined, exchange.request, message, Some(&error));
        }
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
        // A patient without donors should not wait for an unreachable ledger.
        if money == MoneyTransaction::Settle
            && self.unaided.get(ledger.hash(infno, &original)) == Some(AidStatus::NoDonors)
        {
            let quick = ledger.clone().with_read_timeout(FAIL_FAST_TIMEOUT);
            if quick.payments_of_message(&original).await.is_err_and(|error| error.is_unreachable()) {
                reverse_later(ledger, request, infno, original);
                return self.send_reversal(exchange).await;
            }
        }

        // Platforms refuse to reverse a cancelled settlement, and its aid is already refunded, so the
        // platform is asked first. Reversing in the ledger first would drop the payment from the totals, and
        // make its cancellation impossible to reverse.
        if money == MoneyTransaction::Settle && is_cancelled(ledger, &original).await {
            let answer = self.send_reversal(exchange).await?;
            if answer.is_done() {
                tolerate_refusal(request, ledger.reverse(infno, &original).await)?;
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

    /// Sends a reversal. Any failure is an unknown outcome: the ledger has undone its part, so the hospital
    /// must retry.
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
            // If the aid was recovered, the institution has already paid it back. Its till must not also
            // refund it to the patient.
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
                // Below rule level 5, the ledger may have forgotten whether the original request was a
                // refund.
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
        if was_not_executed(&result) {
            tracked.restore(request, &before).await?;
            return result.map_err(|_| GatewayError::Unknown);
        }
        let mut answer = result?;
        if answer.is_done() {
            tolerate_refusal(request, tracked.record(Step::Reversed).await)?;
            tolerate_refusal(request, tracked.withdraw_inferred_cancellations().await)?;
            if let Some(payment) = tracked.returned().await.map_err(|_| GatewayError::Unknown)? {
                let message = "a settlement stands again, and its aid stays refunded";
                report(Incident::AidAstray, request, message, None);
                answer.append_message("warn_msg", &returned(&payment));
            }
        }
        Ok(answer)
    }
}

/// Refunds aid that another gateway has paid for a settlement that was cancelled while the ledger was
/// unreachable. `info` is the platform's answer to that cancellation.
async fn refund_missed_aid(
    ledger: LedgerClient,
    request: Request,
    bill: String,
    info: Fields,
) -> Result<(), GatewayError> {
    let Some(payment) = unreversed_payment(ledger.find(&bill).await?, &bill).filter(is_outstanding) else {
        return Ok(());
    };
    // Skip `Sent`, so that a crash cannot leave an unanswered cancellation.
    TrackedCancellation::new(&ledger, &payment, &request.msgid)
        .answered(&info)
        .record(Step::Confirmed)
        .await?;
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
        async move { needs_no_retry(&request, ledger.reverse(&infno, &original).await) }
    });
}

/// True if work in the background needs no further attempt.
fn needs_no_retry(request: &Request, done: Result<(), GatewayError>) -> bool {
    tolerate_refusal(request, done).is_ok()
}

/// The answer to a cancellation that the platform has not executed. `payment` is set if its aid was refunded
/// nevertheless.
fn refused_cancellation(
    result: Result<Answer, GatewayError>,
    payment: Option<&Payment>,
) -> Result<Answer, GatewayError> {
    let mut answer =
        result.map_err(|error| if payment.is_none() { refuse_if_not_sent(error) } else { error })?;
    append_aid_returned(&mut answer, payment);
    Ok(answer)
}

/// The answer to a cancellation that the platform has done before. Tills take this refusal for a success.
fn repeated_cancellation(mut answer: Answer, payment: &Payment) -> Answer {
    let aid = yuan(Parts::from(payment).aid);
    answer.append_message("err_msg", &format!("共济支付 {aid} 元已退回共济人，此部分不应退还现金"));
    answer
}

/// Adds to `err_msg` that a payment's aid has been refunded, because the settlement may still be valid.
fn append_aid_returned(answer: &mut Answer, payment: Option<&Payment>) {
    if let Some(payment) = payment.filter(|payment| Parts::from(*payment).aid > 0) {
        answer.append_message("err_msg", &returned(payment));
    }
}

fn returned(payment: &Payment) -> String {
    let aid = yuan(Parts::from(payment).aid);
    // Reversing the earlier cancellation restores the aid, so collecting cash would pay that part twice.
    if crate::payment::is_cancelled(payment) {
        return format!(
            "共济支付 {aid} 元已退回，因为此前另有撤销。如结算仍有效，请冲正（2601）该撤销，不要为此收取现金"
        );
    }
    format!("共济支付 {aid} 元已退回，如结算仍有效，此部分应收现金")
}
