//! Settlements are cancelled, and messages are reversed. The ledger goes first.
//!
//! The gateway tells the ledger each step of a cancellation, and the ledger decides where the aid is. So copies may
//! pass several gateways at once. Below rule level 5, the gateway refunds, and takes the refund back.

use super::patience::LEDGER;
use super::pay::{settlement, show_aid};
use super::{Front, Passage, later, not_done, sums};
use crate::counter::{Counter, Parts, is_standing};
use crate::failure::Failure;
use crate::fields::{Fields, yuan};
use crate::ids;
use crate::incidents::{Incident, note};
use crate::message::{Money, Request, plain};
use crate::upstream::Answer;
use client::v1::{Cancellation, CancellationStep as Step, Payment, TrackCancellation};
use client::{Outcome, Reason, RequestId};

/// A cancellation of a payment in the ledger.
#[derive(Clone)]
struct Tracked {
    counter: Counter,
    step: TrackCancellation,
}

impl Tracked {
    /// The name of a cancellation. Two patients' messages may have the same id.
    fn name(counter: &Counter, msgid: &str) -> String {
        format!("{}/{}", ids::reference(msgid), ids::hex(&counter.hash("cancel", msgid)[..4]))
    }

    fn new(counter: &Counter, payment: &Payment, msgid: &str) -> Tracked {
        let payment = payment.payment.clone();
        let reference = Tracked::name(counter, msgid);
        Tracked {
            counter: counter.clone(),
            step: TrackCancellation { payment, reference, ..Default::default() },
        }
    }

    /// Adds the platform's id and day of the cancellation.
    fn answered(mut self, info: &Fields) -> Tracked {
        self.step.number = info.text("setl_id").map(|id| ids::bill(&id)).unwrap_or_default();
        self.step.booked_on = sums::booked_on(info);
        self
    }

    /// Notes a step with a request id. Returns false if the rules in force are older than level 5.
    async fn note_as(&self, request: RequestId, step: Step) -> Result<bool, Failure> {
        let step = TrackCancellation { step: step.into(), ..self.step.clone() };
        Ok(self.counter.track(request, step).await?.is_some())
    }

    async fn note(&self, step: Step) -> Result<bool, Failure> {
        self.note_as(RequestId::fresh(), step).await
    }

    /// Notes that a copy is sent. The first one has the message's own request id, so that a reversal can keep it out.
    async fn send(&self, id: RequestId, payment: &Payment) -> Result<bool, Failure> {
        if self.within(payment).is_none() {
            // This step ignores the number. With it, the ledger takes no other copy for a repetition of this one.
            let mut first = self.clone();
            first.step.number = RequestId::fresh().to_string();
            match first.note_as(id, Step::Sent).await {
                Err(failure) if failure.is(Reason::RequestReused) => {}
                noted => return noted,
            }
        }
        self.note(Step::Sent).await
    }

    /// The cancellation as a payment shows it.
    fn within(&self, payment: &Payment) -> Option<Cancellation> {
        payment.cancellations.iter().find(|one| one.reference == self.step.reference).cloned()
    }

    /// Notes that the platform has not reversed the cancellation. `before` is its state before the withdrawal.
    async fn restore(mut self, request: &Request, before: &Cancellation) -> Result<(), Failure> {
        let payment = self.counter.payment(&self.step.payment).await.map_err(|_| Failure::Unknown)?;
        let now = payment.and_then(|payment| self.within(&payment)).unwrap_or_default();
        if now.confirmed {
            return Ok(());
        }
        // Another gateway may have confirmed it just before the withdrawal.
        if before.confirmed || now.number != before.number {
            self.step.number = now.number;
            self.step.booked_on = now.booked_on;
            return after_platform(request, self.note(Step::Confirmed).await);
        }
        if !now.reversed && !now.number.is_empty() {
            note(Incident::AidAstray, request, "an earlier reversal had no answer, and counts as done", None);
        } else if before.unanswered > 0 {
            let what = "a cancellation had no answer and is not reversed, so it counts as not done";
            note(Incident::AidAstray, request, what, None);
        }
        Ok(())
    }

    /// Follows a cancellation that the platform has done without the ledger.
    async fn catch_up(&self) -> Result<(), Failure> {
        match self.note(Step::Sent).await? {
            true => self.note(Step::Confirmed).await.map(drop),
            false => self.counter.refund(RequestId::fresh(), &self.step.payment).await.map(drop),
        }
    }

    /// The payment, if its aid has gone back.
    async fn returned(&self) -> Result<Option<Payment>, Failure> {
        Ok(self.counter.payment(&self.step.payment).await?.filter(|payment| !is_standing(payment)))
    }
}

/// The payment of a settlement, unless it was reversed.
async fn paid(counter: &Counter, bill: &str) -> Result<Option<Payment>, Failure> {
    Ok(counter.find(bill).await?.into_iter().find(|payment| payment.bill == bill && !payment.reversed))
}

fn is_unreachable(failure: &Failure) -> bool {
    matches!(failure, Failure::NotSent | Failure::Unknown)
}

/// Turns a refusal of the ledger into an incident, because the platform has decided already.
fn after_platform(request: &Request, noted: Result<bool, Failure>) -> Result<(), Failure> {
    match noted {
        Err(failure) if is_unreachable(&failure) => return Err(Failure::Unknown),
        Err(failure) => {
            note(Incident::AidAstray, request, "the ledger does not follow the platform", Some(&failure))
        }
        Ok(_) => {}
    }
    Ok(())
}

/// True if the platform has certainly not done a message.
fn has_failed(sent: &Result<Answer, Failure>) -> bool {
    sent.as_ref().map_or_else(|failure| *failure == Failure::NotSent, Answer::is_refused)
}

/// The refusal of a cancellation whose aid is not known. The till would pay that out in cash.
pub(super) fn waits() -> Failure {
    Failure::refused("共济账本暂时无法连接，不能确定该结算的共济支付，本次未办理，请稍后重试")
}

impl Front {
    /// Refunds the aid, and cancels the settlement. If the platform refuses, the refund is undone.
    pub(super) async fn cancel(&self, passage: &Passage<'_>) -> Result<Answer, Failure> {
        let request = passage.request;
        let counter = &passage.counter;
        let Some(bill) = passage.data.text("setl_id").map(|setl_id| ids::bill(&setl_id)) else {
            return self.unexamined(passage).await;
        };
        let message = counter.hash(&request.infno, &request.msgid);
        let found = paid(counter, &bill).await;
        self.patience.note(!found.as_ref().is_err_and(is_unreachable));
        let is_unaided = match &found {
            Ok(payment) => payment.is_none(),
            Err(_) => self.unaided.has(settlement(counter, &bill)),
        };
        self.unaided.note(message, is_unaided);
        let payment = match found {
            Ok(Some(payment)) => payment,
            Ok(None) => return self.forward(passage).await,
            Err(_) if is_unaided => return self.cancel_alone(passage, bill).await,
            Err(failure) if is_unreachable(&failure) => return Err(waits()),
            Err(refusal) => return Err(refusal),
        };
        let tracked = Tracked::new(counter, &payment, &request.msgid);
        let id = counter.request(&request.infno, &request.msgid);
        if !tracked.send(id, &payment).await? {
            return self.cancel_untracked(passage, id, &payment).await;
        }
        let sent = self.send(passage).await;
        if has_failed(&sent) {
            after_platform(request, tracked.note(Step::Failed).await)?;
            return refused(sent, tracked.returned().await.map_err(|_| Failure::Unknown)?.as_ref());
        }
        let mut answer = sent?;
        if answer.is_done() {
            let tracked = tracked.answered(&answer.output("setlinfo").unwrap_or_default());
            after_platform(request, tracked.note(Step::Confirmed).await)?;
            show_aid(passage, &mut answer, &payment, true);
        }
        Ok(answer)
    }

    /// Cancels a settlement with aid below rule level 5.
    async fn cancel_untracked(
        &self,
        passage: &Passage<'_>,
        id: RequestId,
        payment: &Payment,
    ) -> Result<Answer, Failure> {
        let counter = &passage.counter;
        let refunds = is_standing(payment);
        if refunds {
            counter.refund(id, &payment.payment).await?;
        }
        let sent = self.send(passage).await;
        if has_failed(&sent) {
            // An earlier message may have refunded it. The platform may not have received that one.
            let is_returned = !refunds
                || match counter.take_back(id).await {
                    Ok(Outcome::Done(_) | Outcome::Reversed { .. }) => false,
                    Ok(Outcome::Refused(_)) => true,
                    Ok(Outcome::Unknown(_)) | Err(_) => return Err(Failure::Unknown),
                };
            return refused(sent, Some(payment).filter(|_| is_returned));
        }
        let mut answer = sent?;
        if answer.is_done() {
            if !refunds {
                // An earlier message has refunded it. If that is reversed, this one has still cancelled it.
                counter.keep_refunded(id, payment).await?;
            }
            show_aid(passage, &mut answer, payment, true);
        }
        Ok(answer)
    }

    /// Cancels a settlement without aid while the ledger cannot be reached. If another gateway has given aid to a copy
    /// of the settlement, that goes back later.
    async fn cancel_alone(&self, passage: &Passage<'_>, bill: String) -> Result<Answer, Failure> {
        let what = "a cancellation without aid passes while the ledger cannot be reached";
        note(Incident::Unexamined, passage.request, what, None);
        let answer = self.forward(passage).await?;
        if answer.is_done() {
            let counter = passage.counter.clone().with_patience(LEDGER);
            let kept =
                (counter, bill, passage.request.clone(), answer.output("setlinfo").unwrap_or_default());
            later(move || {
                let (counter, bill, request, info) = kept.clone();
                async move {
                    let done = async {
                        let Some(payment) = paid(&counter, &bill).await?.filter(is_standing) else {
                            return Ok(());
                        };
                        Tracked::new(&counter, &payment, &request.msgid).answered(&info).catch_up().await?;
                        let what = "aid has gone back that the hospital saw as cash";
                        note(Incident::AidAstray, &request, what, None);
                        Ok(())
                    };
                    is_over(&request, done.await)
                }
            });
        }
        Ok(answer)
    }

    /// Reverses a transaction in the ledger, and then at the platform.
    pub(super) async fn reverse(&self, passage: &Passage<'_>) -> Result<Answer, Failure> {
        let request = passage.request;
        let counter = &passage.counter;
        let Some((original, infno)) = passage.data.text("omsgid").zip(passage.data.text("oinfno")) else {
            return self.unexamined(passage).await;
        };
        let infno = plain(&infno);
        // The ledger has nothing of other transactions.
        let Some(money @ (Money::Settle | Money::Cancel)) = Money::of(infno) else {
            return self.forward(passage).await;
        };
        let reversed = counter.reverse(infno, &original).await;
        match reversed {
            Err(failure) if is_unreachable(&failure) && self.unaided.has(counter.hash(infno, &original)) => {
                let what = "a reversal without aid passes while the ledger cannot be reached";
                note(Incident::Unexamined, request, what, None);
                if money == Money::Settle {
                    // Another gateway may have given aid to a copy.
                    let kept =
                        (counter.clone().with_patience(LEDGER), request.clone(), infno.to_owned(), original);
                    later(move || {
                        let (counter, request, infno, original) = kept.clone();
                        async move { is_over(&request, counter.reverse(&infno, &original).await) }
                    });
                }
                self.send_reversal(passage).await
            }
            Err(failure) if is_unreachable(&failure) => Err(failure),
            reversed if money == Money::Settle => self.reverse_settlement(passage, &original, reversed).await,
            reversed => self.reverse_cancellation(passage, &original, reversed).await,
        }
    }

    /// Sends a reversal. The ledger has undone its part, so the hospital must ask until the platform answers.
    async fn send_reversal(&self, passage: &Passage<'_>) -> Result<Answer, Failure> {
        self.send(passage).await.map_err(|_| Failure::Unknown)
    }

    /// Reverses a settlement at the platform. `reversed` is the ledger's answer.
    async fn reverse_settlement(
        &self,
        passage: &Passage<'_>,
        original: &str,
        reversed: Result<(), Failure>,
    ) -> Result<Answer, Failure> {
        let counter = &passage.counter;
        if let Err(refusal) = reversed {
            if counter.paid_by(original).await?.iter().any(is_standing) {
                return Err(refusal);
            }
            let what = "a reversal without aid passes, though the ledger refuses it";
            note(Incident::Unexamined, passage.request, what, Some(&refusal));
        }
        let mut answer = self.send_reversal(passage).await?;
        if answer.is_refused() {
            let paid = counter.paid_by(original).await?;
            if !paid.is_empty() {
                let what = "the platform refuses a reversal whose aid has gone back";
                note(Incident::AidAstray, passage.request, what, None);
            }
            say_returned(&mut answer, paid.first());
        }
        // The platform may have found the settlement by `omsgid` alone.
        if answer.is_done()
            && counter
                .find(&ids::reference(original))
                .await
                .is_ok_and(|payments| payments.iter().any(is_standing))
        {
            answer.say("warn_msg", "另一位患者的共济支付也使用此 msgid，未冲正。请核对 psn_no");
        }
        Ok(answer)
    }

    /// Reverses a cancellation. `reversed` is the ledger's answer to the reversal of its request.
    async fn reverse_cancellation(
        &self,
        passage: &Passage<'_>,
        original: &str,
        reversed: Result<(), Failure>,
    ) -> Result<Answer, Failure> {
        let request = passage.request;
        let counter = &passage.counter;
        let found = counter.find(&Tracked::name(counter, original)).await?.into_iter().find_map(|payment| {
            let tracked = Tracked::new(counter, &payment, original);
            tracked.within(&payment).map(|before| (tracked, before))
        });
        let Some((tracked, before)) = found else {
            match reversed {
                // Below rule level 5, the ledger has forgotten if it was a refund.
                Err(refusal)
                    if refusal.is(Reason::OriginalOutOfWindow) || refusal.is(Reason::Unspecified) =>
                {
                    let what = "the reversal of a cancellation that the ledger does not know passes";
                    note(Incident::Unexamined, request, what, Some(&refusal));
                }
                reversed => reversed?,
            }
            return self.send_reversal(passage).await;
        };
        tracked.note(Step::Withdrawn).await?;
        let sent = self.send(passage).await;
        if has_failed(&sent) {
            tracked.restore(request, &before).await?;
            return sent.map_err(|_| Failure::Unknown);
        }
        let mut answer = sent?;
        if answer.is_done() {
            after_platform(request, tracked.note(Step::Reversed).await)?;
            if let Some(payment) = tracked.returned().await.map_err(|_| Failure::Unknown)? {
                let what = "a settlement stands again, and its aid stays refunded";
                note(Incident::AidAstray, request, what, None);
                answer.say("warn_msg", &returned(&payment));
            }
        }
        Ok(answer)
    }
}

/// True if work in the background needs no further attempt.
fn is_over(request: &Request, done: Result<(), Failure>) -> bool {
    after_platform(request, done.map(|()| true)).is_ok()
}

/// The answer to a cancellation that was not done. `payment` is there if its aid has gone back all the same.
fn refused(sent: Result<Answer, Failure>, payment: Option<&Payment>) -> Result<Answer, Failure> {
    let mut answer = sent.map_err(|failure| if payment.is_none() { not_done(failure) } else { failure })?;
    say_returned(&mut answer, payment);
    Ok(answer)
}

/// Says that the aid of a payment has gone back, because its settlement may stand.
fn say_returned(answer: &mut Answer, payment: Option<&Payment>) {
    if let Some(payment) = payment.filter(|payment| Parts::from(*payment).aid > 0) {
        answer.say("err_msg", &returned(payment));
    }
}

fn returned(payment: &Payment) -> String {
    format!("共济支付 {} 元已退回，如结算仍有效，此部分应收现金", yuan(Parts::from(payment).aid))
}
